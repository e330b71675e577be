"""One deployed stack: its files, its state, its containers and the connection to its Kafka.

The clients of Kafka and Docker, and the reader of whole states, are imported late: every command and shell
completion wait for this module.
"""

from __future__ import annotations

import json
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from functools import cached_property
from pathlib import Path
from typing import TYPE_CHECKING, Any

from messaging.conventions import tokens
from messaging.errors import CommandError
from messaging.stack import platforms, pulumi_cli, renaming, state_file
from messaging.stack.project import StackFiles, declares_platform

if TYPE_CHECKING:
    from messaging.stack.connection import ClusterAccess, ClusterConnection
    from messaging.stack.containers import StackContainers
    from messaging.stack.outline import Outline
    from messaging.stack.state import StackState


class Stack(StackFiles):
    """A stack's configuration and deployed state. Each property is read once."""

    def __init__(self, folder: Path, name: str, platform: str = "") -> None:
        super().__init__(folder, name)
        self._wanted = platform
        self._given_brokers = ""
        self.outline: Outline | None = None
        """What a user's program declares now, if a command has asked it. It counts instead of the state."""

    def outlined(self, outline: Outline) -> Stack:
        """Return the stack with this platform of its program."""
        stack = Stack(self.folder, self.name, outline.component)
        stack.outline = outline
        deployed = platforms.names(self.all_resources)
        # The state may have it under a former name.
        is_renamed = len(deployed) == 1 and outline.component not in deployed
        is_renamed = is_renamed and Stack(self.folder, self.name).owner.instance == outline.config["instance"]
        stack.component = deployed[0] if is_renamed else outline.component
        return stack

    @cached_property
    def _state_file(self) -> platforms.Resources | None:
        """A state file is read directly, because starting Pulumi takes longer than most commands."""
        return state_file.read_file(self.folder, self.name)

    @cached_property
    def all_resources(self) -> platforms.Resources:
        """The resources in the state; empty if the stack was never deployed."""
        if self._state_file is not None:
            return self._state_file
        if not declares_platform(self.folder):
            super().require_file()
        return (pulumi_cli.deployment(self.name) or {}).get("resources") or ()

    @cached_property
    def component(self) -> str:
        """The name of the `KafkaPlatform` in a user's own program; empty if the stack's file is used."""
        # The platform's own program always has an environment. Its commands work without a state, too.
        is_configured = "environment" in self._file_config or not self.file.exists()
        may_skip = self._state_file is None and is_configured and not declares_platform(self.folder)
        return platforms.choose(() if may_skip else self.all_resources, self._wanted, self.name)

    @cached_property
    def resources(self) -> platforms.Resources:
        """The platform's resources in the state. Raises for a renamed stack, whose data would seem lost."""
        claims = (item.get("inputs") or {} for item in self.all_resources if item["type"] == tokens.PREFLIGHT)
        if refusal := renaming.refusal(claims, str(self._project.get("name")), self.name):
            raise CommandError(refusal)
        return platforms.part(self.all_resources, self.component)

    @property
    def config(self) -> Mapping[str, Any]:
        """The platform's settings; for a `KafkaPlatform`, those that can be derived from the state."""
        if self.outline:
            return self.outline.config
        return self._state_config if self.component else self._checked_config

    @property
    def lacks_login(self) -> bool:
        """Whether the platform is a `KafkaPlatform` on an existing cluster, with the login in its program."""
        if self._given_brokers or not self.component:
            return False
        return any(resource["type"] == tokens.EXISTING_CLUSTER for resource in self.resources)

    def use_login(self, connection: ClusterConnection) -> None:
        """Reach such a platform with a client's settings; raise an error if they are another cluster's."""
        from messaging.admin.lookup import deadline

        brokers = connection.platform.brokers
        actual = connection.cluster.metadata(deadline()).cluster_id
        if (expected := self.outputs.get("clusterId", actual)) != actual:
            raise CommandError(
                f"{brokers} belongs to the Kafka cluster {actual}, but the platform {self.component} uses "
                f"{expected}. Correct --brokers or --client-config"
            )
        self._given_brokers = brokers
        self.platform = connection.platform

    @cached_property
    def _state_config(self) -> Mapping[str, Any]:
        if self.lacks_login:
            raise CommandError(
                f"the platform {self.component} uses a cluster that somebody else runs, and only the program "
                "has its login. Name the cluster with --brokers and --client-config"
            )
        from messaging.stack import state as states

        hosts = {name: host.address for name, host in states.hosts_in(self.resources).items()}
        return {
            "environment": self.outputs.get("environment"),
            "instance": self.outputs["instance"],
            "docker": {"host": hosts.pop("", "")},
            "hosts": {name: {"docker": address} for name, address in hosts.items()},
        } | ({"kafka": {"brokers": self._given_brokers}} if self._given_brokers else {})

    def require_file(self) -> None:
        """Raise an error unless the stack has a file, or a `KafkaPlatform`, which needs none."""
        if not self.component:
            super().require_file()

    def secret_output(self, name: str) -> Any:
        """Return a decrypted output."""
        if not self.component:
            options = ("--show-secrets", "--stack", self.name)
            return json.loads(pulumi_cli.ask("stack", "output", name, "--json", *options))
        resources = pulumi_cli.export_state_with_secrets(self.name)["deployment"]["resources"]
        return state_file.revealed(state_file.outputs_in(platforms.part(resources, self.component))[name])

    @cached_property
    def outputs(self) -> Mapping[str, Any]:
        """The outputs; empty if the stack was never deployed."""
        return state_file.outputs_in(self.resources)

    @cached_property
    def state(self) -> StackState:
        """The state as Pulumi exports it, with the operations that a run has left pending."""
        from messaging.stack import state as states

        return states.read(self.name, self.component)

    def read_unlocked(self) -> StackState:
        """Read the state anew; raise an error if a run holds the stack's lock."""
        from messaging.stack import state as states

        return states.read_unlocked(self.name, self.owner.project, self.component)

    def reloaded(self) -> Stack:
        """Return the same stack with nothing cached but its secrets."""
        stack = Stack(self.folder, self.name, self._wanted)
        if "secrets" in vars(self):
            stack.secrets = self.secrets
        return stack

    @cached_property
    def platform(self) -> ClusterAccess:
        """The addresses and logins of the stack's Kafka and Schema Registry."""
        from messaging.stack.connection import ClusterAccess

        return ClusterAccess.of_stack(self, self.outputs)

    def connect(self) -> ClusterConnection:
        """Connect to the stack's Kafka."""
        return self.platform.connect()

    @contextmanager
    def containers(self, *, partly: bool = False) -> Iterator[StackContainers]:
        """Connect to the stack's Docker hosts. All must answer, unless the caller can work `partly`."""
        from messaging.stack import containers, engines

        owner = self.owner
        if self.uses_existing_cluster:
            raise CommandError(
                f"the brokers of the stack {self.name} are run by somebody else (messaging:kafka.brokers). "
                "Ask the cluster's operator to do this. `messaging health` shows its status"
            )
        # A stack on one host needs no state for this.
        addresses = engines.addresses(self, self.resources if self.section("hosts") else ())
        with engines.connected_to(addresses) as (connected, silent):
            if silent and not partly:
                raise CommandError("; ".join(containers.unanswered(silent)))
            yield containers.StackContainers(connected, owner, silent, self.name)
