"""What a stack's state knows of a Docker host and of Kafka: Pulumi is asked, wherever it keeps the state.

People remove what a state does not know. So only Pulumi's clear word that there is no such stack counts as a
state that knows nothing.
"""

import json
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any

from messaging.backends import FOLDER, folder_of
from messaging.naming import ROLE_LABEL
from messaging.stack import locks, pulumi_cli
from messaging.stack.declared import NOTHING, Declared
from messaging.stack.declared import read as read_declared
from messaging.stack.project import owner_of
from messaging.stack.state_file import STACK
from messaging.stack.state_hosts import KnownHost, by_provider, files_on_volumes, host_of, hosts_in
from messaging.stack_files import short_name

_KINDS = {f"docker:index/{kind}:{kind.title()}": kind for kind in ("container", "network", "volume")}


@dataclass(frozen=True, kw_only=True, slots=True, order=True)
class Item:
    """A Docker object of a stack, as its state or its host knows it."""

    kind: str
    """``container``, ``network`` or ``volume``."""
    name: str
    role: str
    """What it is for; empty if nobody says."""
    id: str
    """Docker's own; empty as long as it is only being made."""
    urn: str = ""
    is_protected: bool = False
    host: str = ""
    """The Docker host that it is on, where the stack has several."""

    @property
    def key(self) -> tuple[str, str, str]:
        """What no two objects of a stack have in common: each host may have a volume of the same name."""
        return self.kind, self.name, self.host


@dataclass(frozen=True, kw_only=True, slots=True)
class State:
    """What one state says."""

    there: bool = False
    place: str = ""
    """Where it is: a file, or a backend's address. Empty if nobody asked."""
    objects: Sequence[Item] = ()
    """The Docker objects that it holds, pending ones included."""
    declared: Declared = NOTHING
    """What it says that Kafka and the Schema Registry hold."""
    outputs: Mapping[str, Any] = field(default_factory=dict)
    is_pending: bool = False
    """Whether a run was creating something that no later run has created."""
    hosts: Mapping[str, KnownHost] = field(default_factory=dict)
    """By name; a stack's only one has none."""
    files: Mapping[str, tuple[str, str]] = field(default_factory=dict)
    """Where resources have written files, by URN: the Docker engine's address, and the volume."""

    def names(self, kind: str, *roles: str) -> list[str]:
        """Its objects of a kind with one of these roles."""
        return [part.name for part in self.objects if part.kind == kind and part.role in roles]

    def knows(self, kind: str, name: str, host: str = "") -> bool:
        """Whether it holds this object."""
        return any(item.key == (kind, name, host) for item in self.objects)

    def made(self, ids: Collection[str]) -> bool:
        """Whether any of these is its own, and not just called so: each checkout has the same names."""
        return any(part.id in ids for part in self.objects)


def read(stack: str) -> State:
    """The state as it was last written; a run may go on since."""
    state = deployment(stack)
    if state is None:
        return State()
    resources = state.get("resources") or []
    pending = [operation["resource"] for operation in state.get("pending_operations") or ()]
    providers = by_provider(resources)
    return State(
        there=True,
        objects=[
            _object(resource, providers) for resource in (*resources, *pending) if resource["type"] in _KINDS
        ],
        hosts=hosts_in(resources),
        files=files_on_volumes(resources),
        declared=read_declared(resources),
        outputs=next(
            (resource.get("outputs") or {} for resource in resources if resource["type"] == STACK), {}
        ),
        is_pending=bool(
            {resource["urn"] for resource in pending} - {resource["urn"] for resource in resources}
        ),
    )


def deployment(stack: str) -> Mapping[str, Any] | None:
    """All that Pulumi exports of a stack; None if there is no such stack."""
    try:
        exported = pulumi_cli.ask("stack", "export", "--stack", stack)
    except pulumi_cli.PulumiError as error:
        if error.code == pulumi_cli.NO_SUCH_STACK:
            return None
        raise
    return json.loads(exported).get("deployment") or {}


def settled(stack: str) -> State:
    """The state, for those who remove or make something by it; an error while a run may be changing it."""
    project = owner_of(stack).project
    backend = str(json.loads(pulumi_cli.ask("whoami", "--json", PULUMI_STACK=stack))["url"])
    locks.refuse_locked(stack, project, backend)
    if not backend.startswith(FOLDER):
        return replace(read(stack), place=pulumi_cli.public(backend))
    return replace(
        read(stack), place=str(folder_of(backend) / "stacks" / project / f"{short_name(stack)}.json")
    )


def _object(resource: Mapping[str, Any], providers: Mapping[str, str]) -> Item:
    """The Docker object of a resource, given the host on which each provider works."""
    inputs = resource.get("inputs") or {}
    # What was only looked up has no inputs.
    name = inputs.get("name") or (resource.get("outputs") or {}).get("name")
    return Item(
        kind=_KINDS[resource["type"]],
        name=str(name),
        role="".join(label["value"] for label in inputs.get("labels") or () if label["label"] == ROLE_LABEL),
        urn=resource["urn"],
        id=str(resource.get("id", "")),
        is_protected=bool(resource.get("protect")),
        host=host_of(resource, providers),
    )
