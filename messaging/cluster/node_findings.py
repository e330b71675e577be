"""Judges Kafka's nodes by their containers and their answers. Pure."""

from collections.abc import Mapping, Sequence
from functools import partial
from typing import Protocol

from messaging.cluster import availability
from messaging.cluster.findings import Finding, Severity, command
from messaging.cluster.roll import MISSING, NodeContainer, NodeFacts, Probe
from messaging.kafka.model import NO_LEADER, Quorum, View
from messaging.texts.phrases import phrase, stack_key

_KILLED = 137
MOUNT_ADVICE = (
    "Mount its disk, and do not create the folder; for a lost disk, see docs/runbooks/disks.md#a-disk-is-lost"
)


class DeclaredNode(Protocol):
    """A node as the stack declares it."""

    @property
    def id(self) -> int:
        """Kafka's id of the node."""

    @property
    def name(self) -> str:
        """The name of its container."""

    @property
    def broker(self) -> bool:
        """Whether it is a broker; otherwise it is only a controller."""


def judge_nodes(
    nodes: Sequence[DeclaredNode], facts: Mapping[str, NodeFacts], *, stack: str, platform: str = ""
) -> list[Finding]:
    """Returns at most one finding for each node: the first cause, not what follows from it."""
    repair = command("repair", stack, platform)
    view, quorum = newest(nodes, facts)
    findings = []
    for node in nodes:
        container = facts[node.name].container
        finding = container and judge_container(node.name, container, repair)
        if finding := finding or _judge_answers(node, facts[node.name], view, quorum, repair):
            findings.append(finding)
    return findings


def newest(
    nodes: Sequence[DeclaredNode], facts: Mapping[str, NodeFacts]
) -> tuple[View | None, Quorum | None]:
    """Returns the most recent view and quorum: a node that is cut off still answers with old ones."""
    led = {
        name: fact.quorum
        for name, fact in facts.items()
        if isinstance(fact.quorum, Quorum) and fact.quorum.leader_id != NO_LEADER
    }
    quorum = max(
        led.values(), key=lambda quorum: (quorum.epoch, max(quorum.voters.values(), default=0)), default=None
    )
    leader = next((node.name for node in nodes if quorum and node.id == quorum.leader_id), "")
    views = {name: fact.view for name, fact in facts.items() if isinstance(fact.view, View)}
    outdated = outdated_partitions(views)
    best = min(views, key=lambda name: (outdated[name], name not in led, name != leader), default="")
    return views.get(best), quorum


def outdated_partitions(views: Mapping[str, View]) -> dict[str, int]:
    """Counts for each view the partitions of which another one knows a later leader."""
    latest: dict[tuple[str, int], int] = {}
    for view in views.values():
        latest |= {part.key: max(part.epoch, latest.get(part.key, part.epoch)) for part in view.partitions}
    return {name: sum(part.epoch < latest[part.key] for part in views[name].partitions) for name in views}


def judge_container(name: str, container: NodeContainer, repair: str) -> Finding | None:
    """Returns the fault that a container's Docker state shows, if any. `repair` is the command to advise."""
    finding = partial(Finding, subject=name, cure=repair)
    if container.state == MISSING:
        return finding(kind="gone", cause=f"{name} is missing")
    if container.state == "paused":
        return finding(kind="paused", cause=f"{name} is paused")
    if container.lacking_room:
        advice = (
            "Free space on the disk of its volume, or enlarge that disk, and Kafka starts by itself; "
            "delete no file of Kafka's: see docs/runbooks/disks.md#a-disk-is-full"
        )
        cause = f"{name} is out of disk space: {container.lacking_room}"
        return finding(kind="out-of-disk", cause=cause, advice=advice, cure="")  # no repair makes room
    if container.is_out_of_disk:
        advice = "Free space on the disk of its volume first, or enlarge that disk; delete no file of Kafka's"
        cure = "" if container.state == "running" else repair
        return finding(kind="out-of-disk", cause=f"{name} is out of disk space", advice=advice, cure=cure)
    if container.state != "running":
        cause = f"{name} is {container.state}"
        advice = f"`docker logs {name} --tail 50` says why it ended"
        if container.missing_folder:
            cause = not_started(name, container.missing_folder)
            advice = MOUNT_ADVICE
        elif container.exceeded_memory:
            # Docker keeps no record of the limit at the time of the kill, and a limit changes in place.
            cause += (
                ": it was killed because it needed more than its memory limit, "
                f"which is now {container.exceeded_memory} MiB"
            )
            advice = phrase(
                "If you have raised the limit since, its next start uses it. "
                "Otherwise give it more, or a smaller heap: ",
                stack_key("cluster"),
                " in the stack's file (memory, heap)",
            )
        elif container.exit_code == _KILLED:
            cause += ": it was killed, by a person, or because the host ran out of memory"
        kind = "killed" if container.exceeded_memory or container.exit_code == _KILLED else "stopped"
        kind = "no-disk" if container.missing_folder else kind
        # Docker itself keeps starting a container that crashes.
        return finding(
            kind=kind, cause=cause, advice=advice, cure="" if container.state == "restarting" else repair
        )
    if container.is_off_network:
        return finding(kind="off-network", cause=f"{name} is disconnected from its Docker network")
    return None


def not_started(name: str, folder: str) -> str:
    """Says that Docker did not start a node without its disk."""
    return f"{name} did not start, because its data folder {folder} was missing"


def not_ready(name: str, container: NodeContainer) -> Finding:
    """Returns the finding for a container that runs and does not listen yet."""
    logs = f"`docker logs {name} --tail 50`"
    if container.restarts:
        # A container in a crash loop is starting most of the time, and waiting does not help.
        cause = f"{name} has crashed and is starting again (restart {container.restarts})"
        return Finding(kind="crashed", subject=name, cause=cause, advice=f"{logs} says why it ended")
    advice = f"Wait; {logs} shows its progress"
    return Finding(kind="starting", subject=name, cause=f"{name} is starting", advice=advice)


def restart_obstacle(node: DeclaredNode, fact: NodeFacts, view: View | None, quorum: Quorum | None) -> str:
    """Says why a restart of a node that is at fault could make things worse; empty if it cannot."""
    if view is None or quorum is None:
        # A process that does not even answer inside its container serves no partition and casts no vote.
        hangs = fact.container and fact.container.probe is Probe.HANGS
        return "" if hangs else "the other nodes do not say whether the cluster can do without it"
    for partition in view.partitions:
        if (
            not partition.is_canary
            and node.id in partition.in_sync
            and len(partition.in_sync) <= partition.min_in_sync
        ):
            return f"{partition.name} needs it for its minimum of in-sync replicas"
    return "" if node.id in quorum.behind else availability.quorum_obstacle(quorum, node.id) or ""


def _judge_answers(
    node: DeclaredNode, fact: NodeFacts, view: View | None, quorum: Quorum | None, repair: str
) -> Finding | None:
    name = node.name
    if not (kind := _kind(node, fact, view, quorum)):
        return None
    if kind == "starting" and fact.container:
        return not_ready(name, fact.container)
    logs = f"`docker logs {name} --tail 50`"
    why = fact.view if fact.container else "its Docker host does not answer"
    cause, advice = {
        "unknown": (f"the state of {name} is unknown: {why}", ""),
        "behind": (f"{name} is behind the leader of the controllers", f"If that lasts, read {logs}"),
        "unreachable": (
            f"{name} runs, but this machine cannot reach it: {fact.view}",
            phrase(
                "If all else is well, set ",
                stack_key("listeners.advertisedHost"),
                " to a name that clients can reach",
            ),
        ),
        "hangs": (f"{name} runs but does not answer", ""),
        "cut-off": (
            f"{name} is cut off from its peers: it does not reach the active controller",
            "Check firewalls and routes between the nodes",
        ),
        "fenced": (f"{name} is fenced: it has not joined the cluster, or its heartbeats are late", ""),
    }[kind]
    finding = partial(Finding, kind=kind, subject=name, cause=cause)
    if kind not in {"hangs", "cut-off", "fenced"}:
        return finding(advice=advice, status=Severity.UNKNOWN if kind == "unknown" else Severity.DEGRADED)
    if obstacle := restart_obstacle(node, fact, view, quorum):
        return finding(advice=f"Do not restart it now: {obstacle}. Read {logs}")
    return finding(cure=repair, advice=advice)


def _kind(node: DeclaredNode, fact: NodeFacts, view: View | None, quorum: Quorum | None) -> str:
    """Returns the fault of a node whose container shows none; empty if it is well."""
    container = fact.container
    probe = container.probe if container else None
    is_behind = quorum is not None and node.id in quorum.behind
    is_out = view is not None and node.id not in view.broker_ids if node.broker else is_behind
    is_silent = not fact.answers if node.broker else probe is Probe.HANGS
    if not is_out and not is_silent:
        return "behind" if is_behind else ""
    # A node listens only after it has recovered its logs, and a restart would begin that again.
    is_closed = (probe is Probe.FAILS and not node.broker) or fact.is_closed
    is_late = fact.is_late
    first_match = (
        (container is None, "unknown"),
        (container is not None and container.health == "starting" and probe is not Probe.ANSWERS, "starting"),
        (is_silent and probe is Probe.HANGS, "hangs"),
        (is_silent and not is_out and probe is Probe.ANSWERS and fact.is_slow, "unknown"),
        (is_silent and not is_out and probe is Probe.ANSWERS and not is_late, "unreachable"),
        (is_silent and not is_out and (view is not None or is_late), "unknown"),
        (is_closed and probe is not Probe.ANSWERS, "starting"),
        (is_silent and probe is not Probe.ANSWERS, "hangs"),
        (is_behind or not isinstance(fact.quorum, Quorum), "cut-off"),
    )
    return next((kind for applies, kind in first_match if applies), "fenced")
