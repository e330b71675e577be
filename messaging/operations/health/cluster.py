"""Judges the health of a Kafka cluster by its nodes' answers. Pure."""

import enum
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from collections.abc import Set as AbstractSet
from dataclasses import dataclass
from functools import partial
from typing import Any

from messaging.kafka.availability import NO_BROKER, NO_LEADER, Partition, Quorum
from messaging.kafka.cluster import METADATA_VERSION, Features, View
from messaging.kafka.release import unfinished
from messaging.kafka.roll import Fact
from messaging.stack.declared import NOTHING, SCHEMAS_TOPIC, Declared
from messaging.text import counted, some


class Status(enum.IntEnum):
    """The severity of a problem."""

    HEALTHY = 0
    DEGRADED = 1
    """Everything is available, but with reduced redundancy."""
    CRITICAL = 2
    """Something is unavailable."""


@dataclass(frozen=True, slots=True)
class Problem:
    """A fault and its severity."""

    status: Status
    text: str


@dataclass(frozen=True, kw_only=True, slots=True)
class Schemas:
    """The Schema Registry's answer."""

    subjects: frozenset[str] = frozenset()
    error: str = ""
    """Why there is no answer; empty if there is one."""
    containers: Sequence[str] = ()
    """The registries that store their subjects in this cluster."""


@dataclass(frozen=True, kw_only=True, slots=True)
class Report:
    """The cluster at one moment."""

    problems: tuple[Problem, ...]
    facts: Mapping[str, Any]
    summary: Sequence[str]
    """The facts as lines for people."""

    @property
    def status(self) -> Status:
        """The worst of the problems."""
        return max((problem.status for problem in self.problems), default=Status.HEALTHY)

    def plain(self) -> dict[str, Any]:
        """Returns the report for JSON."""
        problems = [
            {"status": problem.status.name.lower(), "text": problem.text} for problem in self.problems
        ]
        return {"status": self.status.name.lower(), "problems": problems, **self.facts}


def judge(
    facts: Mapping[str, Fact],
    brokers: Mapping[str, int],
    *,
    stack: str,
    features: Sequence[Features] = (),
    released: Mapping[str, int] | None = None,
    moving: Sequence[str] = (),
    declared: Declared = NOTHING,
    schemas: Schemas | None = None,
    is_own: bool = True,
) -> Report:
    """Compares the nodes' answers with what the stack declares.

    `released` has the feature levels of the brokers' release, `moving` the partitions that are being
    reassigned. An existing cluster is judged only by what its clients notice.
    """
    views = {name: fact.view for name, fact in facts.items() if isinstance(fact.view, View)}
    quorums = [fact.quorum for fact in facts.values() if isinstance(fact.quorum, Quorum)]
    quorum = next((answer for answer in quorums if answer.leader_id != NO_LEADER), None)
    leader = quorum.leader_id if quorum else None
    # The active controller has the newest view.
    first = min(views, key=lambda name: brokers.get(name) != leader, default="")
    view = views.get(first)
    partitions = view.partitions if view else ()
    kinds = {
        "offline": [partition for partition in partitions if partition.leader == NO_BROKER],
        "underMinInSync": [partition for partition in partitions if partition.is_under_min],
        "atMinInSync": [partition for partition in partitions if partition.is_at_min],
        "underReplicated": [partition for partition in partitions if partition.missing],
    }
    # Without an answer, nothing is reported as missing.
    topics = (
        {partition.topic for partition in partitions} if view else {*declared.wanted_topics, SCHEMAS_TOPIC}
    )
    subjects = schemas.subjects if schemas and not schemas.error else declared.wanted_subjects
    silent = [
        _degraded(f"{name} does not answer: {fact.view}") for name, fact in facts.items() if not fact.answers
    ]
    problems = [
        *([] if view else [_critical("no broker answers")]),
        *(_nodes(facts, brokers, view) if is_own else silent),
        *(
            [_critical("the controllers have no leader: nothing can be changed")]
            if is_own and not quorum
            else []
        ),
        *(
            _degraded(f"controller {voter} is behind the leader")
            for voter in (quorum.behind if quorum else ())
        ),
        *_listed(Status.CRITICAL, kinds["offline"], "without a leader"),
        *_listed(Status.CRITICAL, kinds["underMinInSync"], "below min ISR: acks=all is refused"),
        *_listed(Status.DEGRADED, kinds["atMinInSync"], "at min ISR: no broker with them may stop"),
        *(_few(partitions, len(brokers), stack) if is_own else ()),
        *_listed(Status.DEGRADED, kinds["underReplicated"], "with replicas out of sync"),
        *([_degraded(f"moving {counted(len(moving), 'partition')} to other brokers")] if moving else []),
        *_upgrade(unfinished(features, released or {}), stack),
        *(_registry(schemas, topics) if schemas else ()),
        *_absent("topic", declared.topics.keys(), declared.wanted_topics, topics),
        *_absent("subject", declared.subjects, declared.wanted_subjects, subjects),
    ]
    nodes, summary = [], []
    for name, fact in facts.items():
        broker = brokers.get(name)
        state = fact.container.state if fact.container else "unknown" if is_own else None
        nodes.append({"name": name, "broker": broker, "container": state, "answers": fact.answers})
        active = ", active controller" if broker == leader else ""
        role = "" if broker is None else f", broker {broker}{active}"
        summary.append(f"{name}: {state or ('answers' if fact.answers else 'does not answer')}{role}")
    if view:
        under_replicated = len(kinds["underReplicated"])
        summary.append(f"{counted(len(partitions), 'partition')}, {under_replicated} under-replicated")
    return Report(
        summary=summary,
        problems=tuple(sorted(problems, key=lambda problem: -problem.status)),
        facts={
            "nodes": nodes,
            "quorumLeader": leader,
            "partitions": {
                "total": len(partitions),
                **{kind: [partition.name for partition in kinds[kind]] for kind in kinds},
                "moving": list(moving),
            },
            "missing": {
                "topics": sorted(declared.topics.keys() - topics),
                "subjects": sorted(declared.subjects - subjects),
            },
            "metadataVersion": {
                "finalized": max((feature.finalized[METADATA_VERSION] for feature in features), default=None),
                "supported": min((feature.supported[METADATA_VERSION] for feature in features), default=None),
            },
        },
    )


_critical = partial(Problem, Status.CRITICAL)
_degraded = partial(Problem, Status.DEGRADED)


def _nodes(facts: Mapping[str, Fact], brokers: Mapping[str, int], view: View | None) -> Iterator[Problem]:
    for name, fact in facts.items():
        if fact.container is None:
            continue  # its host does not answer, which is a problem of its own
        if not fact.runs:
            yield _degraded(f"{name} is {fact.container.state}: `messaging repair` brings it back")
        elif name in brokers and not fact.answers:
            yield _degraded(f"{name} runs but does not answer: {fact.view}")
        if view and name in brokers and brokers[name] not in view.broker_ids:
            yield _degraded(f"{name} has not joined the cluster")


def _few(partitions: Iterable[Partition], brokers: int, stack: str) -> list[Problem]:
    """Reports partitions with fewer replicas than their min.insync.replicas."""
    few = [partition for partition in partitions if len(partition.replicas) < partition.min_in_sync]
    least = max((partition.min_in_sync for partition in few), default=0)
    advice = f"`messaging rebalance --stack {stack} --copies {min(least + 1, brokers)} --execute` adds some"
    if least > brokers:
        fewer = f"--set min.insync.replicas={brokers}"
        advice = f"`messaging topic config {few[0].topic} --stack {stack} {fewer}` asks for fewer"
    what = "with fewer replicas than min ISR: each of them is needed"
    return _listed(Status.DEGRADED, few, what, f". {advice}")


def _upgrade(levels: Mapping[str, tuple[int, int]], stack: str) -> Iterator[Problem]:
    if levels:
        text = ", ".join(f"{name} is {now} and could be {then}" for name, (now, then) in levels.items())
        advice = f"`messaging upgrade-metadata --stack {stack}`"
        yield _degraded(f"the upgrade is not finished: {text}. Finish it: {advice}")


def _registry(schemas: Schemas, topics: Collection[str]) -> Iterator[Problem]:
    if schemas.error:
        yield _critical(f"schemas are unavailable: {schemas.error}")
    elif schemas.containers and SCHEMAS_TOPIC not in topics:
        text = f"the topic {SCHEMAS_TOPIC} is missing: the registry answers from memory and is read-only"
        yield _critical(f"{text}. `docker restart {' '.join(schemas.containers)}` first")


def _absent(
    kind: str, created: AbstractSet[str], wanted: AbstractSet[str], present: AbstractSet[str]
) -> Iterator[Problem]:
    """Reports topics or subjects that are missing, or that were never created."""
    if lost := sorted(created - present):
        advice = "`pulumi refresh`, then `pulumi up`, creates them again, without messages"
        yield _critical(f"missing: {counted(len(lost), kind)} of the stack ({some(lost)}). {advice}")
    if pending := sorted(wanted - present - created):
        names = f"{counted(len(pending), kind)} of the stack ({some(pending)})"
        yield _degraded(f"not created: {names}. `pulumi up` creates them")


def _listed(status: Status, partitions: Sequence[Partition], what: str, advice: str = "") -> list[Problem]:
    names = [partition.name for partition in partitions]
    return (
        [Problem(status, f"{counted(len(names), 'partition')} {what}: {some(names)}{advice}")]
        if names
        else []
    )
