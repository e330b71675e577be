"""Decides whether nodes can be stopped together for maintenance, and whether they have recovered. Pure.

Unlike in a rolling restart, partitions without a spare replica block the stop: they would be unavailable
throughout.
"""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace

from messaging.cluster import availability, roll
from messaging.cluster.roll import NodeFacts, RollNode, Verdict
from messaging.kafka.model import Quorum, View
from messaging.texts.text import counted, short_list

_LEAST_QUORUM = 3
"""The smallest quorum that survives the loss of one controller."""
_NEVER = -1
_ANOTHER = "another"
"""Matches no container's hash, so a node with it counts as due for replacement."""


def may_stop(
    names: Collection[str], nodes: Sequence[RollNode], facts: Mapping[str, NodeFacts], *, behind: int = 0
) -> Verdict:
    """Whether clients and the quorum can do without all of these nodes.

    ``behind`` is the number of bytes that replicas out of sync still have to fetch, as far as known.
    """
    verdicts = []
    declared = nodes
    for target in [node for node in nodes if node.name in names and facts[node.name].runs]:
        verdicts.append(_may_stop(target, nodes, facts, behind, declared))
        # Judge the next node as if this one had already stopped.
        nodes = [node for node in nodes if node != target]
        facts = {node.name: _without(target.id, facts[node.name]) for node in nodes}
    refusals = [verdict for verdict in verdicts if not verdict.passes]
    return Verdict(
        passes=not refusals,
        reasons=tuple(dict.fromkeys(reason for refusal in refusals for reason in refusal.reasons)),
        hopeless=any(refusal.hopeless for refusal in refusals),
        progress=tuple(map(sum, zip(*(refusal.progress for refusal in refusals), strict=True))),
    )


def may_replace(
    names: Collection[str], nodes: Sequence[RollNode], facts: Mapping[str, NodeFacts], *, behind: int = 0
) -> Verdict:
    """Whether a rolling restart could replace this one node now. Nodes that are down may come after it."""
    nodes = [
        replace(node, wanted=_ANOTHER) if node.name in names or not facts[node.name].runs else node
        for node in nodes
    ]
    (target,) = (node for node in nodes if node.name in names)
    return roll.decide(target, nodes, facts, behind=behind)


def restart_order(nodes: Sequence[RollNode], facts: Mapping[str, NodeFacts]) -> list[str]:
    """Return the nodes' names in the order of a restart without a change.

    Brokers that do not answer come first, because no other node may stop before they are back. The active
    controller comes last, so that there is only one election.
    """
    leaders = {fact.quorum.leader_id for fact in facts.values() if isinstance(fact.quorum, Quorum)}

    def position(node: RollNode) -> tuple[bool, bool, int]:
        return not node.broker or facts[node.name].answers, node.id in leaders, node.id

    return [node.name for node in sorted(nodes, key=position)]


def _may_stop(
    target: RollNode,
    nodes: Sequence[RollNode],
    facts: Mapping[str, NodeFacts],
    behind: int,
    declared: Sequence[RollNode],
) -> Verdict:
    # `decide` passes an up-to-date container unchecked, because no update stops it.
    verdict = roll.decide(replace(target, wanted=_ANOTHER), nodes, facts, behind=behind)
    views = [fact.view for fact in facts.values() if isinstance(fact.view, View)]
    single = {name for view in views for name in availability.interrupted(view.partitions, target.id)}
    reasons = []
    if single:
        least = 1 + max(part.min_in_sync for view in views for part in view.partitions if part.name in single)
        reasons.append(
            f"{counted(len(single), 'partition')} with no spare replica would be unavailable "
            f"without {target.name}: {short_list(sorted(single))}. "
            f"{roll.how_to_add_replicas(least, declared)}"
        )
    quorums = [fact.quorum for fact in facts.values() if isinstance(fact.quorum, Quorum)]
    if any(target.id in quorum.voters and len(quorum.voters) < _LEAST_QUORUM for quorum in quorums):
        reasons.append(f"the controllers cannot do without {target.name}: it takes three to spare one")
    if not (verdict.passes and reasons):
        return verdict
    return Verdict(passes=False, reasons=tuple(reasons), hopeless=True, progress=verdict.progress)


def _without(node: int, fact: NodeFacts) -> NodeFacts:
    """Return a node's facts as they would be with another node stopped."""
    view = fact.view
    quorum = fact.quorum
    if isinstance(view, View):
        partitions = tuple(
            replace(partition, in_sync=tuple(broker for broker in partition.in_sync if broker != node))
            for partition in view.partitions
        )
        view = replace(view, partitions=partitions)
    if isinstance(quorum, Quorum) and node in quorum.voters:
        quorum = replace(quorum, voters={**quorum.voters, node: _NEVER})
    return replace(fact, view=view, quorum=quorum)


def have_caught_up(
    names: Collection[str], nodes: Sequence[RollNode], facts: Mapping[str, NodeFacts], *, behind: int = 0
) -> Verdict:
    """Whether these nodes have caught up; ``behind`` is the number of bytes that they still lack."""
    restarted = [node for node in nodes if node.name in names]
    brokers = {node.id for node in restarted if node.broker}
    silent = [
        f"{node.name} does not answer yet"
        for node in restarted
        if node.broker and not facts[node.name].answers
    ]
    views = [fact.view for fact in facts.values() if isinstance(fact.view, View)]
    out_of_sync = {
        partition.name
        for view in views
        for partition in view.partitions
        if not brokers.isdisjoint(partition.missing)
    }
    quorums = [fact.quorum for fact in facts.values() if isinstance(fact.quorum, Quorum)]
    voters = {node.id for node in restarted if node.voter}.intersection(
        *(quorum.behind for quorum in quorums[:1])
    )
    reasons = list(silent)
    if out_of_sync:
        reasons.append(
            f"{len(out_of_sync)} partitions are not in sync yet: {short_list(sorted(out_of_sync))}"
        )
    reasons += [f"controller {voter} is behind the leader" for voter in sorted(voters)]
    return Verdict(
        passes=bool(views) and not reasons,
        reasons=tuple(reasons),
        progress=(len(silent), len(voters), len(out_of_sync), behind),
    )
