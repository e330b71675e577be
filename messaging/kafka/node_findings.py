"""Judges Kafka's nodes by their containers and their answers. Pure."""

from collections.abc import Mapping, Sequence
from functools import partial
from typing import Protocol

from messaging.kafka import availability
from messaging.kafka.availability import NO_LEADER, Quorum
from messaging.kafka.cluster import View
from messaging.kafka.findings import Finding, Status, command
from messaging.kafka.roll import MISSING, Container, Fact

_KILLED = 137
_NOT_LISTENING = ("closed the connection", "Connection refused")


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
    nodes: Sequence[DeclaredNode], facts: Mapping[str, Fact], *, stack: str, platform: str = ""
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


def newest(nodes: Sequence[DeclaredNode], facts: Mapping[str, Fact]) -> tuple[View | None, Quorum | None]:
    """Returns the most recent view and quorum: a node that is cut off still answers with old ones."""
    led = {
        name: fact.quorum
        for name, fact in facts.items()
        if isinstance(fact.quorum, Quorum) and fact.quorum.leader_id != NO_LEADER
    }
    quorum = max(led.values(), key=lambda quorum: max(quorum.voters.values(), default=0), default=None)
    leader = next((node.name for node in nodes if quorum and node.id == quorum.leader_id), "")
    views = {name: fact.view for name, fact in facts.items() if isinstance(fact.view, View)}
    best = min(views, key=lambda name: (name not in led, name != leader), default="")
    return views.get(best), quorum


def judge_container(name: str, container: Container, repair: str) -> Finding | None:
    """Returns what Docker alone shows to be wrong with any container; `repair` is that command."""
    found = partial(Finding, subject=name, cure=repair)
    if container.state == MISSING:
        return found(kind="gone", cause=f"{name} is missing")
    if container.state == "paused":
        return found(kind="paused", cause=f"{name} is paused")
    if container.is_out_of_disk:
        advice = "Free space on the disk of its volume first, or enlarge that disk; delete no file of Kafka's"
        return found(kind="out-of-disk", cause=f"{name} is out of disk space", advice=advice)
    if container.state != "running":
        cause, advice = f"{name} is {container.state}", f"`docker logs {name} --tail 50` says why it ended"
        if container.exceeded_memory:
            cause += (
                f": it was killed because it needed more than its {container.exceeded_memory} MiB of memory"
            )
            advice = "Give it more, or a smaller heap: messaging:cluster in the stack's file (memory, heap)"
        elif container.exit_code == _KILLED:
            cause += ": it was killed, by a person, or because the host ran out of memory"
        return found(kind="stopped", cause=cause, advice=advice)
    if container.is_off_network:
        return found(kind="off-network", cause=f"{name} is disconnected from its Docker network")
    return None


def restart_obstacle(node: DeclaredNode, view: View | None, quorum: Quorum | None) -> str:
    """Says why a restart of the node could make things worse; empty if it cannot."""
    if view is None or quorum is None:
        return "the other nodes do not say whether the cluster can do without it"
    reasons = [
        availability.quorum_obstacle(quorum, node.id),
        *availability.obstacles(view.partitions, node.id).values(),
    ]
    return next(filter(None, reasons), "")


def _judge_answers(
    node: DeclaredNode, fact: Fact, view: View | None, quorum: Quorum | None, repair: str
) -> Finding | None:
    name, container = node.name, fact.container
    found, logs = partial(Finding, subject=name), f"`docker logs {name} --tail 50`"
    is_behind = quorum is not None and node.id in quorum.behind
    is_out = view is not None and node.id not in view.broker_ids if node.broker else is_behind
    if container is None and (is_out or (node.broker and not fact.answers)):
        cause = f"the state of {name} is unknown: its Docker host does not answer"
        return found(kind="unknown", status=Status.UNKNOWN, cause=cause)
    if not is_out and (fact.answers or not node.broker):
        cause = f"{name} is behind the leader of the controllers"
        return found(kind="behind", cause=cause, advice=f"If that lasts, read {logs}") if is_behind else None
    is_silent = node.broker and not fact.answers
    if container and container.health == "starting":
        return found(kind="starting", cause=f"{name} is starting", advice=f"Wait; {logs} shows its progress")
    if is_silent and view and not is_out:
        cause = f"{name} is in the cluster, but does not answer this machine: {fact.view}"
        advice = "If that lasts, set messaging:listeners.advertisedHost to a name that clients can reach"
        return found(kind="unreachable", cause=cause, advice=advice)
    if is_silent and any(words in str(fact.view) for words in _NOT_LISTENING):
        # A restart would begin the recovery of its logs again.
        cause = f"{name} runs but does not listen yet: {fact.view}"
        return found(kind="starting", cause=cause, advice=f"Wait; {logs} shows its progress")
    if is_silent:
        kind, cause = "hangs", f"{name} runs but does not answer: {fact.view}"
    elif is_behind or not isinstance(fact.quorum, Quorum):
        kind, cause = "cut-off", f"{name} is cut off from its peers: it does not reach the active controller"
    else:
        kind, cause = "fenced", f"{name} is fenced: it has not joined the cluster, or its heartbeats are late"
    if obstacle := restart_obstacle(node, view, quorum):
        return found(kind=kind, cause=cause, advice=f"Do not restart it now: {obstacle}. Read {logs}")
    advice = "Check firewalls and routes between the nodes" if kind == "cut-off" else ""
    return found(kind=kind, cause=cause, cure=repair, advice=advice)
