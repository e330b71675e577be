"""What a stack claims of its Docker hosts, and what of that a host cannot give. Pure.

A claim is the preflight resource's inputs, as a state keeps them: numbers may have become floats. Looking at
a host is done in :mod:`components.dynamic.preflight_facts`.
"""

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from components.plan.platform import Platform
from messaging import ports as numbers
from messaging.config.hosts import Host
from messaging.config.keys import LOCAL
from messaging.naming import LOAD_BALANCER, Owner, data_volume
from messaging.stack_engine import Finding, StackEngine, is_elsewhere, is_given_up

Claim = Mapping[str, Any]

_WILDCARDS = frozenset({"", "0.0.0.0", "::"})  # noqa: S104 - compared with, not bound to
_CLOCK_WARNING_SECONDS = 1
_CLOCK_FAULT_SECONDS = 30
_FIREWALL = 'docs/hosts.md, "Before the first `pulumi up`"'


class Port(NamedTuple):
    """A port of the host that a container publishes."""

    address: str
    number: int

    def clashes(self, other: "Port") -> bool:
        """Whether the two cannot be bound at the same time."""
        everywhere = not _WILDCARDS.isdisjoint((self.address, other.address))
        return self.number == other.number and (everywhere or self.address == other.address)


@dataclass(frozen=True, kw_only=True, slots=True)
class HostFacts:
    """What a Docker host has and holds, as far as it matters to one claim."""

    engine: str = ""
    address: str = ""
    labels: Mapping[tuple[str, str], Mapping[str, str]] = field(default_factory=dict)
    """Of containers, networks and volumes, by kind and name."""
    published: Mapping[str, tuple[Port, ...]] = field(default_factory=dict)
    held: frozenset[Port] = frozenset()
    """Claimed ports that something else than a container has."""
    free: frozenset[Port] = frozenset()
    """Claimed ports that nobody has."""
    missing_images: frozenset[str] = frozenset()
    """Those that `pulumi up` does not bring there either."""
    memory_mib: int = 0
    data_root: str = ""
    free_disk_mib: int | None = None
    """None if the engine's disk cannot be seen from here."""
    clock: tuple[float, float] | None = None
    """By how many seconds its clock is ahead of this machine's: at least, and at most."""
    can_probe: bool = False
    """Whether the image is there with which :mod:`components.dynamic.preflight_probe` looks around."""
    unseen: str = ""
    """Why it failed to do so."""


def claim(planned: Platform, host: Host | None = None) -> dict[str, Any]:
    """What a platform wants of one of its hosts: of its first one unless given."""
    settings, owner = planned.settings, planned.settings.owner
    host = host or settings.host
    containers = [blueprint for blueprint in planned.containers if blueprint.host.name == host.name]
    return {
        # A stack with a single host gives it no name.
        **({"host": host.name} if host.name else {}),
        "project": owner.project,
        "stack": owner.stack,
        "instance": owner.instance,
        "dockerHost": host.engine,
        "containers": [container.name for container in containers],
        "networks": [planned.topology.network],
        "volumes": [container.data_volume for container in containers if container.data_volume],
        "published": {
            container.name: [
                {"address": address, "port": port}
                for address, ports in container.published
                for port in ports.values()
            ]
            for container in containers
        },
        "localImages": images(planned, host) if settings.images.source == LOCAL else [],
        "memoryMib": {container.name: container.memory_mib for container in containers},
        "cpus": max((container.cpus for container in containers), default=0),
        "freeDiskMib": settings.free_disk_mib,
        "engine": "",  # the id of the one that the stack was made on, once somebody has looked
        **(_between_hosts(planned, host) if host.name else {}),
    }


def images(planned: Platform, host: Host) -> list[str]:
    """What runs on a host, and on each of several what looks around there and writes files for Kafka."""
    helping = {planned.settings.images.kafka} if host.name and planned.nodes else set()
    return sorted(helping | {one.image for one in planned.containers if one.host.name == host.name})


def _between_hosts(planned: Platform, host: Host) -> dict[str, Any]:
    """What other hosts want of one: the ports that they must reach there. And which Kafka nodes it has."""
    nodes = [node for node in planned.nodes if node.host.name == host.name]
    reached = {port for node in nodes for port in node.ports.values()}
    shared = numbers.BETWEEN_HOSTS + planned.settings.port_offset
    for balancer in planned.containers_of(LOAD_BALANCER):
        if balancer.host.name == host.name:
            reached |= {shared} & set(balancer.ports.values())
    return {"address": host.address, "nodes": [node.name for node in nodes], "reached": sorted(reached)}


def held_claim(wanted: Claim, olds: Claim) -> Claim | None:
    """The claim of the same host in the inputs that the state has of the first one.

    It is empty for a host that the stack had not yet, and None for a new stack. A stack that has got several
    hosts, or has only one again, has its first one where it was.
    """
    if not olds:
        return None
    name = wanted.get("host")
    for held in (olds, *olds.get("others", ())):
        if held.get("host") == name:
            return dict(held)
    is_first = "others" in wanted or name is None
    return olds if is_first and not (name and olds.get("host")) else {}


def ports(wanted: Claim) -> list[tuple[Port, str]]:
    """All ports that are claimed, each with its container."""
    return [
        (Port(one["address"], int(one["port"])), name)
        for name, published in wanted["published"].items()
        for one in published
    ]


def open_ports(facts: HostFacts) -> set[int]:
    """The claimed ports of a host that are published, or can be: not those of a container that restarts."""
    published = (port for ports in facts.published.values() for port in ports)
    return {port.number for port in (*facts.free, *published)}


def is_at_home(held: Claim, facts: HostFacts) -> bool:
    """Whether this is the engine that a stack was made on, as far as anybody knows.

    One that was set up anew on the old data has another id, and some engines have another one in each answer:
    so what is there of the stack counts as well.
    """
    return held["engine"] in {"", facts.engine} or has_any(held, facts)


def has_any(claimed: Claim, facts: HostFacts) -> bool:
    """Whether anything that is claimed is there, and the stack's own."""
    return any(_owner(claimed).owns(labels) for _, _, labels in _named(claimed, facts))


def faults(wanted: Claim, held: Claim | None, facts: HostFacts) -> list[str]:
    """Everything that the host cannot give, as sentences; ``held`` is the claim in the state, if any."""
    return [
        *_names(wanted, held, facts),
        *_old_copies(wanted, held, facts),
        *_ports(wanted, held, facts),
        *_room(wanted, held, facts),
    ]


def was_replaced(wanted: Claim, held: Claim | None, facts: HostFacts) -> bool:
    """Whether one of several hosts is another machine than before, with nothing of the stack."""
    if not (held and held.get("host") and wanted.get("host")):
        return False
    # A socket of the operator's own machine leads to another engine for each operator.
    return is_elsewhere(wanted["dockerHost"]) and not is_at_home(held, facts)


def clocks_apart(clocks: Mapping[str, tuple[float, float]]) -> tuple[list[str], list[str]]:
    """Which hosts' clocks differ too much, and which only more than they should, as sentences.

    ``clocks`` are as in :class:`HostFacts`, by host. Each is compared with the one in the middle.
    """
    usual = sorted(clocks, key=lambda name: sum(clocks[name]))[len(clocks) // 2] if clocks else ""
    refused: list[str] = []
    warned: list[str] = []
    for name, (least, most) in clocks.items():
        ahead, behind = least - clocks[usual][1], clocks[usual][0] - most
        seconds = max(ahead, behind)
        if seconds <= _CLOCK_WARNING_SECONDS:
            continue
        told = (
            f"the clock of host {name} is {seconds:.0f} s {'ahead of' if ahead > 0 else 'behind'} that of "
            f"host {usual}. Synchronize both by NTP: `timedatectl` shows whether they are"
        )
        (refused if seconds > _CLOCK_FAULT_SECONDS else warned).append(told)
    return refused, warned


def unreached(claims: Iterable[Claim], filtered: Mapping[str, Iterable[tuple[str, int]]]) -> list[str]:
    """Which hosts get no answer from others, as sentences; ``filtered`` are addresses and ports by host."""
    found = []
    addresses = {claim["address"]: claim["host"] for claim in claims}
    for name, places in filtered.items():
        silent: dict[str, list[int]] = {}
        for address, port in places:
            silent.setdefault(address, []).append(port)
        for address, closed in silent.items():
            found.append(
                f"host {name} gets no answer from host {addresses[address]} at {address}, TCP ports "
                f"{', '.join(map(str, sorted(closed)))}. Open them in the firewalls between the two "
                f"({_FIREWALL}), and check that hosts.{addresses[address]}.address is right"
            )
    return found


def _owner(wanted: Claim) -> Owner:
    return Owner(project=wanted["project"], stack=wanted["stack"], instance=wanted["instance"])


def _named(wanted: Claim, facts: HostFacts) -> Iterator[tuple[str, str, Mapping[str, str]]]:
    """Kind, name and labels of everything on the host that has a claimed name."""
    for kind in ("container", "network", "volume"):
        for name in wanted[f"{kind}s"]:
            if (kind, name) in facts.labels:
                yield kind, name, facts.labels[kind, name]


def _names(wanted: Claim, held: Claim | None, facts: HostFacts) -> Iterator[str]:
    stack = wanted["stack"]
    if held and not (is_at_home(held, facts) or was_replaced(wanted, held, facts) or is_given_up(stack)):
        # The caller names the host.
        yield StackEngine(owner=_owner(wanted), address=wanted["dockerHost"]).refusal(Finding.EMPTY)
    ours = []
    for kind, name, labels in _named(wanted, facts):
        if _owner(wanted).owns(labels):
            ours.append(f"{kind} {name}")
            continue
        remove = "docker rm -f" if kind == "container" else f"docker {kind} rm"
        yield (
            f"the {kind} {name} already exists and does not belong to this stack. If nobody needs it: "
            f"`{remove} {name}`; otherwise choose other names for this stack: `pulumi config set "
            "messaging:instance NAME`"
        )
    if ours and held is None:
        data = " VOLUMES=yes`, which takes the data with them" if "volume " in " ".join(ours) else "`"
        yield (
            f"{', '.join(ours)} already exist, but this stack's state does not know them: another "
            "checkout created them, or the state was lost. Choose other names for this stack: "
            "`pulumi config set messaging:instance NAME`. Or restore the state, or remove them: "
            f"`make reclaim STACK={stack}{data}"
        )


def _old_copies(wanted: Claim, held: Claim | None, facts: HostFacts) -> Iterator[str]:
    """A node that comes back to a host would begin with what it left there."""
    if held is None:
        return  # no state knows any of it
    claimed = {data_volume(node) for node in wanted.get("nodes", ())}
    for name in sorted(claimed.difference(held.get("volumes", ()))):
        if _owner(wanted).owns(facts.labels.get(("volume", name))):
            yield (
                f"the volume {name} is an old copy, which stayed when its Kafka node moved to another host. "
                "Remove it, the node then gets everything from the others: `messaging reclaim --volumes`"
            )


def _ports(wanted: Claim, held: Claim | None, facts: HostFacts) -> Iterator[str]:
    # A stack that is renamed still has its containers under the old name; what that means, others say.
    owners = [_owner(one) for one in (wanted, held) if one]
    strangers = {
        name: published
        for name, published in facts.published.items()
        if not any(owner.owns(facts.labels["container", name]) for owner in owners)
    }
    shift = "or use other ports for this stack: `pulumi config set messaging:portOffset NUMBER`"
    claimed = ports(wanted)
    for place, (port, name) in enumerate(claimed):
        taken = f"port {port.number} on {port.address} is taken by"
        if port in facts.held:
            yield f"{taken} another process: `ss -ltnp` shows which. End it, {shift}"
        for other, published in strangers.items():
            if other != name and any(port.clashes(one) for one in published):
                yield f"{taken} the container {other}. Stop it: `docker stop {other}`, {shift}"
        if twice := [other for one, other in claimed[:place] if port.clashes(one)]:
            yield f"{taken} both {twice[0]} and {name}. Change one of them in messaging:cluster.nodes"


def _room(wanted: Claim, held: Claim | None, facts: HostFacts) -> Iterator[str]:
    for image in sorted(facts.missing_images.intersection(wanted["localImages"])):
        build = "`MESSAGING_IMAGE_SOURCE=local messaging ready`"
        yield f"the image {image} is not on the Docker host, nor in a registry. Build it: {build}"
    memory = {name: int(limit) for name, limit in wanted["memoryMib"].items()}
    if (total := sum(memory.values())) > facts.memory_mib:
        size = "{} MiB".format if _gib(total) == _gib(facts.memory_mib) else _gib
        each = ", ".join(f"{name} {_gib(limit)}" for name, limit in memory.items())
        yield (
            f"the containers' memory limits add up to {size(total)} ({each}), but the Docker host has "
            f"{size(facts.memory_mib)}. If Docker runs in a virtual machine, give that more memory (Docker "
            "Desktop: Settings > Resources; `colima start --memory GIB`; `podman machine set --memory MIB`). "
            "Or lower messaging:cluster.memory"
        )
    # Only for new volumes: a platform whose disk filled up must still be able to shrink what fills it.
    is_new = set(wanted["volumes"]) - set(held["volumes"] if held else ())
    if is_new and facts.free_disk_mib is not None and facts.free_disk_mib < wanted["freeDiskMib"]:
        yield (
            f"{facts.data_root} has {_gib(facts.free_disk_mib)} of free disk space, but "
            f"messaging:docker.freeDisk requires {_gib(wanted['freeDiskMib'])}: free some, or lower "
            "that setting"
        )


def _gib(mib: float) -> str:
    return f"{mib / 1024:.1f} GiB"
