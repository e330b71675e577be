"""Whether nodes can be stopped together for longer, and whether they are back: decided from live facts. Pure.

A node that is only replaced is back within seconds. While a host is under maintenance, partitions without a
spare replica would be unavailable all the time, so they count here.
"""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace

from messaging.kafka import availability, roll
from messaging.kafka.availability import Quorum
from messaging.kafka.cluster import View
from messaging.kafka.roll import Fact, Node, Verdict
from messaging.text import some

_LEAST_QUORUM = 3
"""Controllers of which one may be missing."""
_NEVER = -1
_ANOTHER = "another"
"""Not the hash of any container."""


def may_stop(
    names: Collection[str], nodes: Sequence[Node], facts: Mapping[str, Fact], *, behind: int = 0
) -> Verdict:
    """Whether clients and the quorum can do without all of these nodes.

    ``behind`` are bytes that replicas out of sync have still to fetch, as far as anybody knows.
    """
    verdicts = []
    for target in [node for node in nodes if node.name in names and facts[node.name].runs]:
        verdicts.append(_may_stop(target, nodes, facts, behind))
        # Whether the next one may be stopped, too, is asked as if this one was stopped already.
        nodes = [node for node in nodes if node != target]
        facts = {node.name: _without(target.id, facts[node.name]) for node in nodes}
    refusals = [verdict for verdict in verdicts if not verdict.passes]
    return Verdict(
        passes=not refusals,
        reasons=tuple(dict.fromkeys(reason for refusal in refusals for reason in refusal.reasons)),
        hopeless=any(refusal.hopeless for refusal in refusals),
        progress=tuple(map(sum, zip(*(refusal.progress for refusal in refusals), strict=True))),
    )


def _may_stop(target: Node, nodes: Sequence[Node], facts: Mapping[str, Fact], behind: int) -> Verdict:
    # Of a container that is as wanted, it would say that nobody stops it.
    verdict = roll.decide(replace(target, wanted=_ANOTHER), nodes, facts, behind=behind)
    views = [fact.view for fact in facts.values() if isinstance(fact.view, View)]
    single = {name for view in views for name in availability.interrupted(view.partitions, target.id)}
    reasons = []
    if single:
        reasons.append(
            f"{len(single)} partitions have no spare replica and would be unavailable without {target.name}: "
            f"{some(sorted(single))}. `messaging rebalance --copies 3 --execute` gives them more"
        )
    quorums = [fact.quorum for fact in facts.values() if isinstance(fact.quorum, Quorum)]
    if any(target.id in quorum.voters and len(quorum.voters) < _LEAST_QUORUM for quorum in quorums):
        reasons.append(f"the controllers cannot do without {target.name}: it takes three to spare one")
    if not (verdict.passes and reasons):
        return verdict
    return Verdict(passes=False, reasons=tuple(reasons), hopeless=True, progress=verdict.progress)


def _without(node: int, fact: Fact) -> Fact:
    """What a node would say if another one was stopped."""
    view, quorum = fact.view, fact.quorum
    if isinstance(view, View):
        partitions = tuple(
            replace(partition, in_sync=tuple(broker for broker in partition.in_sync if broker != node))
            for partition in view.partitions
        )
        view = replace(view, partitions=partitions)
    if isinstance(quorum, Quorum) and node in quorum.voters:
        quorum = replace(quorum, voters={**quorum.voters, node: _NEVER})
    return replace(fact, view=view, quorum=quorum)


def are_back(
    names: Collection[str], nodes: Sequence[Node], facts: Mapping[str, Fact], *, behind: int = 0
) -> Verdict:
    """Whether these nodes have again all that they had to miss; ``behind`` are bytes that they lack."""
    own = [node for node in nodes if node.name in names]
    brokers = {node.id for node in own if node.broker}
    silent = [
        f"{node.name} does not answer yet" for node in own if node.broker and not facts[node.name].answers
    ]
    views = [fact.view for fact in facts.values() if isinstance(fact.view, View)]
    late = {
        partition.name
        for view in views
        for partition in view.partitions
        if not brokers.isdisjoint(partition.missing)
    }
    quorums = [fact.quorum for fact in facts.values() if isinstance(fact.quorum, Quorum)]
    voters = {node.id for node in own if node.voter}.intersection(*(quorum.behind for quorum in quorums[:1]))
    reasons = [
        *silent,
        *([f"{len(late)} partitions are not in sync yet: {some(sorted(late))}"] if late else []),
        *(f"controller {voter} is behind the leader" for voter in sorted(voters)),
    ]
    return Verdict(
        passes=bool(views) and not reasons,
        reasons=tuple(reasons),
        progress=(len(silent), len(voters), len(late), behind),
    )
