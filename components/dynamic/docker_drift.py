"""Finds Docker objects that differ from the state in a way that an update would fail on, or overlook.

Pulumi asks Docker only in a refresh. The preflight check has the hosts' objects at hand, and compares them
with what the program could read of the state. That lacks ids and unfinished steps, so a difference is only a
suspicion, which the exported state then decides.
"""

import os
from collections.abc import Iterator, Mapping, Sequence
from typing import Any, Final

from messaging.components.dynamic.advice import docker
from messaging.components.dynamic.provider import notify
from messaging.components.dynamic.refreshing import has_refreshed
from messaging.components.plan.host_requirements import HostFacts
from messaging.conventions.naming import BROKER, BUILT_FROM_LABEL, CONTROLLER, REPAIRING, Owner, data_volume
from messaging.conventions.urns import Urn
from messaging.errors import CommandError
from messaging.texts.text import short_list

DECLARED: Final = "declared"
"""A check-only input: the ``stack``'s full name, and its ``objects``.

Each has ``kind``, ``name``, ``role`` and ``isRecorded``. A recorded container also has its deployed
fingerprint ``builtFrom``, its ``id`` if the plugin has saved that, and whether it ``stays`` in this update.
"""
_Declared = Mapping[str, Any]
_NODES = {BROKER, CONTROLLER}


def refusals(declared: Mapping[str, Any], owner: Owner, hosts: Sequence[HostFacts]) -> list[str]:
    """Refuse an update over objects that were renamed or removed by hand, or that the state lacks."""
    objects = declared.get("objects", ())
    if renamed := [text for item in objects for text in _renamed(item, owner, hosts)]:
        return renamed
    if os.environ.get(REPAIRING):
        return []
    nodes = {data_volume(item["name"]) for item in objects if item["role"] in _NODES}
    # A refresh makes the update create what is missing. Only a repair first asks what a node's volume held.
    absent = [
        item for item in objects if _is_absent(item, hosts) and (item["name"] in nodes or not has_refreshed())
    ]
    strays = [item for item in objects if _may_be_stray(item, owner, hosts)]
    return [*_confirmed(absent, strays, declared["stack"], hosts)] if absent or strays else []


def _is_absent(item: _Declared, hosts: Sequence[HostFacts]) -> bool:
    """Whether the state has it, no host has it, and the update would not replace it anyway."""
    is_there = any((item["kind"], item["name"]) in facts.labels for facts in hosts)
    return bool(item["isRecorded"] and item.get("stays", True) and not is_there)


def _may_be_stray(item: _Declared, owner: Owner, hosts: Sequence[HostFacts]) -> bool:
    """Whether the stack's object with this name may not be the state's. Plugins take a volume over."""
    key = item["kind"], item["name"]
    return item["kind"] != "volume" and any(
        not item["isRecorded"]
        or facts.labels[key].get(BUILT_FROM_LABEL) != item.get("builtFrom")
        or item.get("id", facts.ids[key]) != facts.ids[key]
        for facts in hosts
        if owner.owns(facts.labels.get(key))
    )


def _renamed(item: _Declared, owner: Owner, hosts: Sequence[HostFacts]) -> Iterator[str]:
    """Yield a refusal if a container has another name now. A gate would take its node for gone."""
    wanted = item["name"]
    for facts in hosts:
        if "builtFrom" not in item or ("container", wanted) in facts.labels:
            continue
        for (_, name), labels in facts.labels.items():
            if owner.owns(labels) and labels.get(BUILT_FROM_LABEL) == item["builtFrom"]:
                command = f"{docker(facts.address if len(hosts) > 1 else '')} rename {name} {wanted}"
                yield f"the container {wanted} was renamed to {name}. Take that back: `{command}`"


def _confirmed(
    absent: Sequence[_Declared], strays: Sequence[_Declared], stack: str, hosts: Sequence[HostFacts]
) -> Iterator[str]:
    """Yield the refusals that the exported state confirms; only warn if it cannot be exported."""
    from messaging.stack import state  # few runs need it

    try:
        recorded = state.read(stack).objects
    except (CommandError, OSError) as error:
        names = short_list([f"the {item['kind']} {item['name']}" for item in (*absent, *strays)])
        notify(f"warning: Docker and the state may differ in {names}, but the state cannot be read: {error}")
        return
    known = {item.id for item in recorded}
    unrecorded = {key for facts in hosts for key, found in facts.ids.items() if found not in known}
    if any(item.kind == "network" and item.id and item.key[:2] in unrecorded for item in recorded):
        return  # another stack of this name, which the engine's guard refuses
    if unknown := [item for item in strays if (item["kind"], item["name"]) in unrecorded]:
        names = short_list([f"the {item['kind']} {item['name']}" for item in unknown])
        if sum(item["role"] in _NODES for item in unknown) > 1:  # a repair would stop the cluster
            notify(
                f"warning: the state does not know {names}. If a killed run has left them, `messaging "
                "repair` removes them, and keeps the data. If the state is an old copy, restore a newer one"
            )
        else:
            yield (
                f"the state does not know {names}, as after a killed run. `messaging repair` removes what is "
                "in the way, and keeps the data"
            )
        return
    keys = {(item["kind"], item["name"]) for item in absent}
    gone = [item for item in recorded if item.key[:2] in keys and item.id and not item.is_being_replaced]
    if not gone:
        return
    problem = f"Docker no longer has {short_list([f'the {item.kind} {item.name}' for item in gone])}"
    if any(item.kind != "container" for item in gone):
        yield f"{problem}. Run `messaging repair`: it says first whether data is lost"
        return
    targets = " ".join(f"--target '**::{Urn(item.urn).name}'" for item in gone)
    yield (
        f"{problem}. Run `messaging repair`. Or, to deploy this checkout's changes in the same run: "
        f"`pulumi refresh --yes {targets}`, and then `pulumi up`"
    )
