"""Finds the brokers that followers or applications cannot reach, although Kafka counts on them. Pure."""

from collections.abc import Iterator, Mapping, Sequence
from functools import partial

from messaging.cluster import availability, demotion, routes
from messaging.cluster.findings import Finding, Severity
from messaging.cluster.node_findings import restart_obstacle
from messaging.cluster.roll import Probe
from messaging.cluster.routes import Route
from messaging.kafka.model import Quorum, View
from messaging.operations.health.answers import Answers, SurveyedNode
from messaging.texts.text import counted, short_list

NO_FOLLOWERS = "no-followers"
NO_CLIENTS = "no-clients"
CANNOT_FOLLOW = "cannot-follow"
DEMOTED = "demoted"
UNREACHED = frozenset({NO_FOLLOWERS, NO_CLIENTS})
_RUNBOOK = "docs/runbooks/brokers.md#followers-or-applications-cannot-reach-a-broker"
_OPEN = f"Open that port in the firewalls on the way: see {_RUNBOOK}"
_SILENT_HERE = frozenset({"unknown", "unreachable"})
"""The findings of a broker whose port for applications is closed, if the diagnosis uses that port, too."""


def judge(
    answers: Answers, view: View | None, quorum: Quorum | None, node_findings: Sequence[Finding]
) -> list[Finding]:
    """Returns `node_findings`, and the findings about the working brokers that cannot be reached."""
    kinds = {finding.subject: finding.kind for finding in node_findings}
    working = {node.name: node for node in answers.nodes if _works(node, answers, view, kinds)}
    is_open = {
        route: works
        for route, works in answers.routes.items()
        if route.target in working and route.source in {*working, routes.THIS_MACHINE}
    }
    findings = [*_unreached(answers, view, quorum, working, is_open)]
    closed_to_clients = {finding.subject for finding in findings if finding.kind == NO_CLIENTS}
    at_fault = {finding.subject for finding in (*node_findings, *findings)}
    tried = {route.target for route in is_open if route.is_for_followers}
    return [
        *(
            each
            for each in node_findings
            if not (each.kind in _SILENT_HERE and each.subject in closed_to_clients)
        ),
        *findings,
        *(_demoted(name, answers) for name in sorted(answers.demoted & tried - at_fault)),
    ]


def _works(node: SurveyedNode, answers: Answers, view: View | None, kinds: Mapping[str, str]) -> bool:
    """Returns whether a broker is in the cluster, and has no fault that explains a closed port."""
    container = answers.facts[node.name].container
    if not node.broker or (view and node.id not in view.broker_ids):
        return False
    if kinds.get(node.name) in _SILENT_HERE:
        return container is not None and container.probe is Probe.ANSWERS
    return kinds.get(node.name, "behind") == "behind"


def _unreached(
    answers: Answers,
    view: View | None,
    quorum: Quorum | None,
    working: Mapping[str, SurveyedNode],
    is_open: Mapping[Route, bool],
) -> Iterator[Finding]:
    closed = routes.closed_by_target(is_open)
    blind = routes.blind_followers(is_open)
    partitions = view.partitions if view else ()
    staying = [part for part in partitions if part.name not in answers.moving]
    fresh = {name for name, seen in answers.containers.items() if seen.has_just_started}
    lonely = routes.left_alone(staying, {node.id for name, node in working.items() if name not in fresh})
    # Without eligible replicas, its followers may only be catching up after a crash.
    eligible = answers.eligible or {}
    lonely &= {part.leader for part in staying if {*eligible.get(part.key, ())} - {*part.in_sync}}
    alone = {name for name, node in working.items() if node.id in lonely}
    unreached = alone | {route.target for route in closed}
    successors = {node.id for name, node in working.items() if name not in unreached}
    for name, node in working.items():
        own = [route for route in closed if route.target == name]
        of_followers = [route for route in own if route.is_for_followers]
        if view and (of_followers or name in alone):
            yield _no_followers(node, of_followers, successors, answers, view=view, quorum=quorum)
        if of_clients := [route for route in own if not route.is_for_followers]:
            yield _no_clients(node, of_clients, successors, answers, view)
        if name in blind:
            obstacle = restart_obstacle(node, answers.facts[name], view, quorum)
            advice = f"Check the firewalls and routes of its host: see {_RUNBOOK}"
            yield Finding(
                kind=CANNOT_FOLLOW,
                subject=name,
                cause=f"{name} cannot reach the replication port of any other broker",
                advice=f"{advice}. Do not restart it now: {obstacle}" if obstacle else advice,
                cure="" if obstacle else answers.command("repair"),
            )


def _no_followers(
    node: SurveyedNode,
    closed: Sequence[Route],
    successors: set[int],
    answers: Answers,
    *,
    view: View,
    quorum: Quorum | None,
) -> Finding:
    led = demotion.led_by(view.partitions, node.id)
    cause = f"no follower keeps up with {node.name}, although they keep up with other leaders"
    advice = f"Check its network and its disk: see {_RUNBOOK}"
    if closed:
        followers = short_list(sorted(route.source for route in closed))
        cause = f"{followers} cannot reach the replication port of {node.name}, {closed[0]}"
        advice = _OPEN
    stopped = [part for part in led if successors.isdisjoint(part.in_sync) and part.min_in_sync > 1]
    if stopped:
        cause += f": it leads {counted(len(stopped), 'partition')} in which acks=all is refused"
    finding = partial(
        Finding,
        kind=NO_FOLLOWERS,
        subject=node.name,
        cause=cause,
        # Writes stop at once, but followers count as in sync for another half minute.
        status=Severity.CRITICAL
        if stopped or (led and len(closed) >= len(successors))
        else Severity.DEGRADED,
    )
    obstacle = handover_obstacle(node.id, successors, view, quorum, answers.eligible or {})
    if obstacle and answers.eligible is None:
        # No cure: a repair takes a cure for the proof that a stop is safe.
        return finding(
            advice="Do not stop it yet: Kafka has not said which brokers have all acknowledged messages. "
            f"`{answers.command('repair')}` asks again, and takes it out if that is safe. {advice}"
        )
    if obstacle:
        return finding(advice=f"It cannot be taken out, so do not stop it: {obstacle}. {advice}")
    if led or _is_preferred(node.id, successors, view):
        return finding(advice=f"{advice}. Until then, other brokers can lead", cure=answers.command("repair"))
    return finding(advice=f"It leads no partition with followers now. {advice}")


def handover_obstacle(
    broker: int,
    successors: set[int],
    view: View,
    quorum: Quorum | None,
    eligible: Mapping[demotion.Key, Sequence[int]],
) -> str:
    """Says why a leader without followers cannot hand over its partitions; empty if it can."""
    partitions = [partition for partition in view.partitions if not partition.is_canary]
    if only_here := demotion.without_successor(partitions, broker, successors, eligible):
        names = short_list([partition.name for partition in only_here])
        return f"no other broker that could lead is known to have all acknowledged messages of {names}"
    if quorum is None:
        return "the controllers have no leader that could elect other brokers"
    # Kafka elects a replica that is not in sync only when the leader stops.
    must_stop = demotion.without_successor(view.partitions, broker, successors, {})
    return (must_stop and availability.quorum_obstacle(quorum, broker)) or ""


def _no_clients(
    node: SurveyedNode, closed: Sequence[Route], successors: set[int], answers: Answers, view: View | None
) -> Finding:
    # The address that applications use says more than the port inside the container.
    route = min(closed, key=lambda route: (route.source != routes.THIS_MACHINE, route.source == route.target))
    partitions = view.partitions if view else ()
    led = [part for part in partitions if part.leader == node.id]
    is_only = sum(other.broker for other in answers.nodes) == 1
    can_hand_over = view and (
        any(successors.intersection(part.in_sync) for part in led) or _is_preferred(node.id, successors, view)
    )
    return Finding(
        kind=NO_CLIENTS,
        subject=node.name,
        status=Severity.CRITICAL if led or is_only else Severity.DEGRADED,
        cause=f"applications cannot reach {node.name} at {route}"
        + (f": it leads {counted(len(led), 'partition')}" if led else ""),
        advice=f"{_OPEN}. Until then, other brokers can lead" if can_hand_over else _OPEN,
        cure=answers.command("repair") if can_hand_over or is_only else "",
    )


def _is_preferred(broker: int, successors: set[int], view: View) -> bool:
    """Returns whether Kafka would make the broker a leader again, where another one could lead."""
    return any(
        part.replicas[:1] == (broker,) and successors.intersection(part.replicas) for part in view.partitions
    )


def _demoted(name: str, answers: Answers) -> Finding:
    return Finding(
        kind=DEMOTED,
        subject=name,
        cause=f"{name} can be reached, but other brokers still lead its partitions since a repair",
        cure=answers.command("repair"),
    )
