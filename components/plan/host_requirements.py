"""Lists the names, ports, memory, disk and images that a stack needs, and which of them a host lacks.

A claim is the inputs of a preflight resource; in a state, its numbers may have become floats. ``wanted`` is
the new claim, ``held`` the one in the state. :mod:`messaging.components.dynamic.preflight_facts` inspects the
host.
"""

from collections.abc import Collection, Iterable, Iterator, Mapping
from dataclasses import dataclass, field, replace
from itertools import product
from typing import Any, NamedTuple

from messaging.components.plan.platform import PlatformPlan
from messaging.config.hosts import Host
from messaging.config.keys import LOCAL
from messaging.conventions import ports as numbers
from messaging.conventions import recovered
from messaging.conventions.naming import (
    CLUSTER_LABEL,
    LOAD_BALANCER,
    PROJECT_LABEL,
    STACK_LABEL,
    Owner,
    data_volume,
)
from messaging.docker.stack_engine import EngineMatch, StackEngine, is_given_up, is_remote
from messaging.texts.phrases import phrase, stack_key

Claim = Mapping[str, Any]

_WILDCARDS = frozenset({"", "0.0.0.0", "::"})  # noqa: S104 - compared with, not bound to
_BUILT = "iot-platform/"
"""The beginning of the names of the images that this project builds."""


class Port(NamedTuple):
    """A port of the host that a container publishes."""

    address: str
    number: int

    def clashes(self, other: Port) -> bool:
        """Returns whether the two ports cannot be bound at the same time."""
        everywhere = not _WILDCARDS.isdisjoint((self.address, other.address))
        return self.number == other.number and (everywhere or self.address == other.address)


@dataclass(frozen=True, kw_only=True, slots=True)
class HostFacts:
    """The facts about a Docker host that matter to one claim."""

    engine: str = ""
    address: str = ""
    labels: Mapping[tuple[str, str], Mapping[str, str]] = field(default_factory=dict)
    """The labels of containers, networks and volumes, by kind and name."""
    ids: Mapping[tuple[str, str], str] = field(default_factory=dict)
    """Docker's ids of these; empty for a volume."""
    running: frozenset[str] = frozenset()
    """The names of the containers that run, and are on a network."""
    published: Mapping[str, tuple[Port, ...]] = field(default_factory=dict)
    held: frozenset[Port] = frozenset()
    """Claimed ports that a process outside Docker uses."""
    free: frozenset[Port] = frozenset()
    """Claimed ports that are not in use."""
    missing_images: frozenset[str] = frozenset()
    """Images that the host lacks and that `pulumi up` does not copy there."""
    memory_mib: int = 0
    data_root: str = ""
    free_disk_mib: int | None = None
    """None if the engine's disk cannot be seen from here."""
    clock: tuple[float, float] | None = None
    """Lower and upper bound of the seconds by which its clock is ahead of this machine's."""
    can_probe: bool = False
    """Whether the host has the image that :mod:`messaging.components.dynamic.preflight_probe` runs."""
    unseen: str = ""
    """Why the probe failed."""
    lacks_live_restore: bool = False
    """Whether a restart of the engine stops its containers."""


def claim(plan: PlatformPlan, host: Host | None = None) -> dict[str, Any]:
    """Returns what a platform needs from a host, by default from its first one."""
    settings = plan.settings
    owner = plan.settings.owner
    host = host or settings.host
    containers = [blueprint for blueprint in plan.containers if blueprint.host.name == host.name]
    folders = {container.name: container.data_path for container in containers if container.data_path}
    return {
        # A stack with a single host gives it no name.
        **({"host": host.name} if host.name else {}),
        "project": owner.project,
        "stack": owner.stack,
        "instance": owner.instance,
        **({"recoveredId": owner.recovered_id} if owner.recovered_id else {}),
        "dockerHost": host.engine,
        "containers": [container.name for container in containers],
        "networks": [plan.topology.network],
        "volumes": [container.data_volume for container in containers if container.data_volume],
        **({"folders": folders} if folders else {}),
        "published": {
            container.name: [
                {"address": address, "port": port}
                for address, ports in container.published
                for port in ports.values()
            ]
            for container in containers
        },
        "localImages": images(plan, host) if settings.images.source == LOCAL else [],
        "memoryMib": {container.name: container.memory_mib for container in containers},
        "cpus": max((container.cpus for container in containers), default=0),
        "freeDiskMib": settings.free_disk_mib,
        "engine": "",  # the preflight check fills in the engine's id
        **(_between_hosts(plan, host) if host.name else {}),
    }


def images(plan: PlatformPlan, host: Host) -> list[str]:
    """Returns a host's images. On several hosts, each needs Kafka's for the probe and the hosts files."""
    tools = {plan.settings.images.kafka} if host.name and plan.nodes else set()
    return sorted(
        tools | {blueprint.image for blueprint in plan.containers if blueprint.host.name == host.name}
    )


def _between_hosts(plan: PlatformPlan, host: Host) -> dict[str, Any]:
    """Returns a host's address, its Kafka nodes, and the ports that other hosts must reach there."""
    nodes = [node for node in plan.nodes if node.host.name == host.name]
    reached = {port for node in nodes for port in node.ports.values()}
    shared = numbers.BETWEEN_HOSTS + plan.settings.port_offset
    for balancer in plan.containers_of(LOAD_BALANCER):
        if balancer.host.name == host.name:
            reached |= {shared} & set(balancer.ports.values())
    return {"address": host.address, "nodes": [node.name for node in nodes], "reached": sorted(reached)}


def held_claim(wanted: Claim, olds: Claim) -> Claim | None:
    """Finds the same host's claim in the old inputs of the first host's preflight check.

    Returns None for a new stack, and an empty claim for a new host. When a stack goes from one host to
    several or back, its first host stays the same.
    """
    if not olds:
        return None
    name = wanted.get("host")
    for held in (olds, *olds.get("others", ())):
        if held.get("host") == name:
            return dict(held)
    is_first = "others" in wanted or name is None
    return olds if is_first and not (name and olds.get("host")) else {}


def reassigned(olds: Claim, news: Claim) -> Iterator[str]:
    """Yields a message for each machine that would be renamed, or would start or stop being the first host.

    Both are part of its resources' names, so Pulumi would change and delete them on the wrong machine.
    """
    if not olds or is_given_up(news["stack"]):
        return
    for old, new in product(*((claim, *claim.get("others", ())) for claim in (olds, news))):
        if not any(old.get(key) and old[key] == new.get(key) for key in ("dockerHost", "address")):
            continue
        machine = new["dockerHost"]
        if "host" in old and "host" in new and old["host"] != new["host"]:
            yield phrase(
                f"{machine} is host {old['host']} and would become host {new['host']}, but a machine keeps "
                "its name. Put ",
                stack_key("hosts"),
                " back; ",
                stack_key("cluster.nodes.N.host"),
                " moves a broker",
            )
        elif (old is olds) != (new is news):
            yield phrase(
                f"{machine} would {'no longer be' if old is olds else 'become'} the stack's first host, "
                f"which cannot change. Keep {olds['dockerHost']} in ",
                stack_key("hosts"),
                ", and set ",
                stack_key("docker.host"),
                " to it",
            )


def ports(wanted: Claim) -> list[tuple[Port, str]]:
    """Returns all claimed ports, each with its container's name."""
    return [
        (Port(port["address"], int(port["port"])), name)
        for name, published in wanted["published"].items()
        for port in published
    ]


def open_ports(facts: HostFacts) -> set[int]:
    """Returns the claimed ports that are published or free. A restarting container's are neither."""
    published = (port for ports in facts.published.values() for port in ports)
    return {port.number for port in (*facts.free, *published)}


def is_at_home(held: Claim, facts: HostFacts) -> bool:
    """Returns whether the stack was created on this engine, as far as that is known.

    An engine's id changes when it is reinstalled, and some engines report a new id in every answer. So
    finding the stack's resources there counts, too.
    """
    return held["engine"] in {"", facts.engine} or has_any(held, facts)


def has_any(claimed: Claim, facts: HostFacts) -> bool:
    """Returns whether the host has a claimed container, network or volume that belongs to the stack."""
    return any(_owner(claimed).owns(labels) for _, _, labels in _named(claimed, facts))


def volumes_left(claimed: Claim, facts: HostFacts) -> list[str]:
    """Returns the stack's claimed volumes, if the host has none of its containers and networks."""
    ours = [(kind, name) for kind, name, labels in _named(claimed, facts) if _owner(claimed).owns(labels)]
    return [name for _, name in ours] if all(kind == "volume" for kind, _ in ours) else []


def faults(
    wanted: Claim,
    held: Claim | None,
    facts: HostFacts,
    *,
    joining: Collection[str] = (),
    others: Collection[HostFacts] = (),
) -> list[str]:
    """Returns a message for each requirement that the host does not meet; `others` are the other hosts."""
    return [
        *_names(wanted, held, facts),
        *_old_copies(wanted, held, facts, joining, others),
        *_ports(wanted, held, facts),
        *_capacity(wanted, held, facts),
    ]


def was_replaced(wanted: Claim, held: Claim | None, facts: HostFacts) -> bool:
    """Returns whether one of several hosts is a new machine that has none of the stack's resources."""
    if not (held and held.get("host") and wanted.get("host")):
        return False
    # A socket of the operator's own machine leads to another engine for each operator.
    return is_remote(wanted["dockerHost"]) and not is_at_home(held, facts)


def _owner(wanted: Claim) -> Owner:
    return Owner(
        project=wanted["project"],
        stack=wanted["stack"],
        instance=wanted["instance"],
        recovered_id=wanted.get("recoveredId", ""),
    )


def _named(wanted: Claim, facts: HostFacts) -> Iterator[tuple[str, str, Mapping[str, str]]]:
    """Yields kind, name and labels of everything on the host that has a claimed name."""
    for kind in ("container", "network", "volume"):
        for name in wanted[f"{kind}s"]:
            if (kind, name) in facts.labels:
                yield kind, name, facts.labels[kind, name]


def _containers(wanted: Claim, hosts: Iterable[HostFacts]) -> set[str]:
    """Returns the claimed containers that the stack has on any of these hosts."""
    named = (item for facts in hosts for item in _named(wanted, facts))
    return {name for kind, name, labels in named if kind == "container" and _owner(wanted).owns(labels)}


def _names(wanted: Claim, held: Claim | None, facts: HostFacts) -> Iterator[str]:
    stack = wanted["stack"]
    if held and not (is_at_home(held, facts) or was_replaced(wanted, held, facts) or is_given_up(stack)):
        # The caller names the host.
        yield StackEngine(owner=_owner(wanted), address=wanted["dockerHost"]).refusal(EngineMatch.EMPTY)
    yield from _other_clusters(wanted, facts)
    ours = []
    for kind, name, labels in _named(wanted, facts):
        if _owner(wanted).owns(labels):
            ours.append((kind, name))
            continue
        remove = "docker rm -f" if kind == "container" else f"docker {kind} rm"
        advice = f"If nobody needs it: `{remove} {name}`; otherwise"
        if kind == "volume" and STACK_LABEL in labels:
            advice = f"It has the data of the stack {labels.get(PROJECT_LABEL)}/{labels[STACK_LABEL]}, so"
        yield phrase(
            f"the {kind} {name} already exists and does not belong to this stack. {advice} choose other "
            "names for this stack: `pulumi config set ",
            stack_key("instance"),
            " NAME`",
        )
    if ours and held is None:
        data = " --volumes`, which takes the data with them" if "volume" in dict(ours) else "`"
        listed = ", ".join(f"{kind} {name}" for kind, name in ours)
        yield phrase(
            f"{listed} already exist, but this stack's state does not know them. If the state was lost, "
            "docs/runbooks/state.md#the-state-was-lost says how to keep the data. If another checkout "
            "created them, choose other names for this stack: `pulumi config set ",
            stack_key("instance"),
            f" NAME`. If nobody needs them, remove them: `messaging reclaim --stack {stack}{data}",
        )


def _other_clusters(wanted: Claim, facts: HostFacts) -> Iterator[str]:
    """Yields a message if a node's volume is from before or after the recovery in the stack's file."""
    owner = _owner(wanted)
    for name in map(data_volume, wanted.get("nodes", ())):
        labels = facts.labels.get(("volume", name)) or {}
        if owner.owns(labels) and (actual := labels.get(CLUSTER_LABEL, "")) != owner.recovered_id:
            problem = recovered.mismatch(owner, replace(owner, recovered_id=actual).cluster_id())
            yield f"the volume {name} cannot be used: {problem}"
            return


def _old_copies(
    wanted: Claim,
    held: Claim | None,
    facts: HostFacts,
    joining: Collection[str],
    others: Collection[HostFacts],
) -> Iterator[str]:
    """Yields a message for each stale volume, with which a node that moves back would start.

    A `joining` broker may reuse its volume: it has no replicas yet, so no partition depends on what is there.
    """
    if held is None:
        return  # a new stack has moved no node
    # A run records its claims first. If it was then refused or interrupted, the node has never left.
    stayed = _containers(wanted, [facts]) - _containers(wanted, others) if held else set()
    claimed = {data_volume(node) for node in set(wanted.get("nodes", ())).difference(joining, stayed)}
    for name in sorted(claimed.difference(held.get("volumes", ()))):
        if _owner(wanted).owns(facts.labels.get(("volume", name))):
            yield (
                f"the volume {name} is out of date: an earlier move of its Kafka node has left it behind. "
                "Remove it, the node then gets everything from the others: `messaging reclaim --volumes`. "
                "If that does not list it, the move was interrupted: finish it before you take it back"
            )


def _ports(wanted: Claim, held: Claim | None, facts: HostFacts) -> Iterator[str]:
    # A renamed stack still owns the containers with its old name. Another check reports that.
    owners = [_owner(version) for version in (wanted, held) if version]
    other_containers = {
        name: published
        for name, published in facts.published.items()
        if not any(owner.owns(facts.labels["container", name]) for owner in owners)
    }
    advice = phrase(
        "or use other ports for this stack: `pulumi config set ", stack_key("portOffset"), " NUMBER`"
    )
    claimed = ports(wanted)
    for index, (port, name) in enumerate(claimed):
        taken = f"port {port.number} on {port.address} is taken by"
        if port in facts.held:
            yield phrase(f"{taken} another process: `ss -ltnp` shows which. End it, ", advice)
        for other, published in other_containers.items():
            if other != name and any(map(port.clashes, published)):
                yield phrase(f"{taken} the container {other}. Stop it: `docker stop {other}`, ", advice)
        if twice := [other for earlier, other in claimed[:index] if port.clashes(earlier)]:
            yield phrase(
                f"{taken} both {twice[0]} and {name}. Change one of them in ", stack_key("cluster.nodes")
            )


def _capacity(wanted: Claim, held: Claim | None, facts: HostFacts) -> Iterator[str]:
    for image in sorted(facts.missing_images.intersection(wanted["localImages"])):
        if not image.startswith(_BUILT):  # the stack names it, and this project does not build it
            yield f"the image {image} is not on the Docker host. Pull it: `docker pull {image}`"
            continue
        build = "`MESSAGING_IMAGE_SOURCE=local messaging ready`"
        yield f"the image {image} is not on the Docker host, nor in a registry. Build it: {build}"
    memory = {name: int(limit) for name, limit in wanted["memoryMib"].items()}
    if (total := sum(memory.values())) > facts.memory_mib:
        size = "{} MiB".format if _gib(total) == _gib(facts.memory_mib) else _gib
        each = ", ".join(f"{name} {_gib(limit)}" for name, limit in memory.items())
        yield phrase(
            f"the containers' memory limits add up to {size(total)} ({each}), but the Docker host has "
            f"{size(facts.memory_mib)}. If Docker runs in a virtual machine, give that more memory (Docker "
            "Desktop: Settings > Resources; `colima start --memory GIB`; `podman machine set --memory "
            "MIB`). Or lower ",
            stack_key("cluster.memory"),
        )
    # Check the disk only for new volumes: an update must still be able to free a full disk.
    is_new = set(wanted["volumes"]) - set(held["volumes"] if held else ())
    if is_new and facts.free_disk_mib is not None and facts.free_disk_mib < wanted["freeDiskMib"]:
        yield phrase(
            f"{facts.data_root} has {_gib(facts.free_disk_mib)} of free disk space, but ",
            stack_key("docker.freeDisk"),
            f" requires {_gib(wanted['freeDiskMib'])}: free some, or lower that setting",
        )


def _gib(mib: float) -> str:
    return f"{mib / 1024:.1f} GiB"
