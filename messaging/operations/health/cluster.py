"""How a Kafka cluster is, put together from what its nodes say: what is wrong, and how bad it is. Pure."""

import enum
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from collections.abc import Set as AbstractSet
from dataclasses import dataclass
from functools import partial
from typing import Any

from messaging.kafka.availability import NO_BROKER, NO_LEADER, Partition, Quorum
from messaging.kafka.cluster import METADATA_VERSION, Features, View
from messaging.kafka.release import unfinished
from messaging.kafka.roll import Fact
from messaging.stack.declared import NOTHING, SCHEMAS_TOPIC, Declared
from messaging.text import some


class Status(enum.IntEnum):
    """How bad it is."""

    HEALTHY = 0
    DEGRADED = 1
    """Everything is served, with less in reserve than there should be."""
    CRITICAL = 2
    """Something is not served."""


@dataclass(frozen=True, slots=True)
class Problem:
    """One thing that is not as it should be."""

    status: Status
    text: str


@dataclass(frozen=True, kw_only=True, slots=True)
class Schemas:
    """What the Schema Registry said."""

    subjects: frozenset[str] = frozenset()
    silence: str = ""
    """Why there is no answer; empty if there is one."""
    keepers: tuple[str, ...] = ()
    """Names of the containers of registries that keep their subjects in this cluster."""


@dataclass(frozen=True, kw_only=True, slots=True)
class Report:
    """The cluster at one moment."""

    problems: tuple[Problem, ...]
    facts: Mapping[str, Any]

    @property
    def status(self) -> Status:
        """The worst of the problems."""
        return max((problem.status for problem in self.problems), default=Status.HEALTHY)

    def plain(self) -> dict[str, Any]:
        """For machines."""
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
    """The report of a cluster, by what its nodes say, each under its name, and what the stack declares.

    ``released`` are levels of the features of the brokers' release, ``moving`` partitions on their way. Of a
    cluster that is not the stack's own, only what its clients notice is judged.
    """
    views = {name: fact.view for name, fact in facts.items() if isinstance(fact.view, View)}
    quorums = [fact.quorum for fact in facts.values() if isinstance(fact.quorum, Quorum)]
    quorum = next((one for one in quorums if one.leader_id != NO_LEADER), None)
    leader = quorum.leader_id if quorum else None
    # The leader of the controllers is the first to know; the others hear of it.
    first = min(views, key=lambda name: brokers.get(name) != leader, default="")
    view = views.get(first)
    partitions = view.partitions if view else ()
    kinds = {
        "offline": [partition for partition in partitions if partition.leader == NO_BROKER],
        "underMinInSync": [partition for partition in partitions if partition.is_under_min],
        "atMinInSync": [partition for partition in partitions if partition.is_at_min],
        "underReplicated": [partition for partition in partitions if partition.missing],
    }
    # What nobody can say counts as there.
    topics = (
        {partition.topic for partition in partitions} if view else {*declared.wanted_topics, SCHEMAS_TOPIC}
    )
    subjects = schemas.subjects if schemas and not schemas.silence else declared.wanted_subjects
    problems = [
        *(_nodes(facts, brokers, view) if is_own else _silent(facts)),
        *(
            []
            if quorum or not is_own
            else [_critical("the controllers have no leader: nothing can be changed")]
        ),
        *(
            _degraded(f"controller {voter} is behind the leader")
            for voter in (quorum.behind if quorum else ())
        ),
        *_listed(_critical, kinds["offline"], "without a leader"),
        *_listed(_critical, kinds["underMinInSync"], "below min ISR: acks=all is refused"),
        *_listed(_degraded, kinds["atMinInSync"], "at min ISR: no broker with them may stop"),
        *(_few(partitions, len(brokers), stack) if is_own else ()),
        *_listed(_degraded, kinds["underReplicated"], "with replicas out of sync"),
        *([_degraded(f"{len(moving)} partitions are being moved")] if moving else []),
        *_upgrade(unfinished(features, released or {}), stack),
        *(_registry(schemas, topics) if schemas else ()),
        *_absent("topics", declared.topics.keys(), declared.wanted_topics, topics),
        *_absent("subjects", declared.subjects, declared.wanted_subjects, subjects),
    ]
    return Report(
        problems=tuple(sorted(problems, key=lambda problem: -problem.status)),
        facts={
            "nodes": [
                {
                    "name": name,
                    "broker": brokers.get(name),
                    "container": fact.container.state if fact.container else None,
                    "answers": fact.answers,
                }
                for name, fact in facts.items()
            ],
            "quorumLeader": leader,
            "partitions": {
                "total": len(partitions),
                **{kind: [one.name for one in found] for kind, found in kinds.items()},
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
    if not view:
        yield _critical("no broker answers")
    for name, fact in facts.items():
        if fact.container is None:
            continue  # its host does not answer, which is a problem of its own
        if not fact.runs:
            yield _degraded(f"{name} is {fact.container.state}: `messaging repair` brings it back")
        elif name in brokers and not fact.answers:
            yield _degraded(f"{name} runs but does not answer: {fact.view}")
        if view and name in brokers and brokers[name] not in view.broker_ids:
            yield _degraded(f"{name} has not joined the cluster")


def _silent(facts: Mapping[str, Fact]) -> Iterator[Problem]:
    """Brokers of somebody else that do not answer."""
    if not any(fact.answers for fact in facts.values()):
        yield _critical("no broker answers")
    for name, fact in facts.items():
        if not fact.answers:
            yield _degraded(f"{name} does not answer: {fact.view}")


def _few(partitions: Iterable[Partition], brokers: int, stack: str) -> Iterator[Problem]:
    """Partitions that can do without none of their brokers, and how that is mended."""
    few = [partition for partition in partitions if len(partition.replicas) < partition.min_in_sync]
    least = max((one.min_in_sync for one in few), default=0)
    way = (
        f"`messaging rebalance --stack {stack} --copies {min(least + 1, brokers)} --execute` gives them more"
    )
    if least > brokers:
        fewer = f"--set min.insync.replicas={brokers}"
        way = f"`messaging topic config {few[0].topic} --stack {stack} {fewer}` asks for fewer"
    what = "with fewer replicas than min ISR: each of them is needed"
    yield from (_degraded(f"{one.text}. {way}") for one in _listed(_degraded, few, what))


def _upgrade(levels: Mapping[str, tuple[int, int]], stack: str) -> Iterator[Problem]:
    if levels:
        told = ", ".join(f"{name} is {now} and could be {then}" for name, (now, then) in levels.items())
        way = f"`messaging upgrade-metadata --stack {stack}`"
        yield _degraded(f"the upgrade is not finished: {told}. Finish it: {way}")


def _registry(schemas: Schemas, topics: Collection[str]) -> Iterator[Problem]:
    if schemas.silence:
        yield _critical(f"no schema can be had: {schemas.silence}")
    elif schemas.keepers and SCHEMAS_TOPIC not in topics:
        told = f"the topic {SCHEMAS_TOPIC} is missing: the registry answers from memory and takes nothing new"
        yield _critical(f"{told}. `docker restart {' '.join(schemas.keepers)}` first")


def _absent(
    kind: str, made: AbstractSet[str], wanted: AbstractSet[str], there: AbstractSet[str]
) -> Iterator[Problem]:
    """What the stack has made and is not there, and what it was to make and has not."""
    if lost := sorted(made - there):
        way = "`pulumi refresh`, then `pulumi up`, makes them again, without messages"
        yield _critical(f"{len(lost)} {kind} of the stack ({some(lost)}) are missing: {way}")
    if unmade := sorted(wanted - there - made):
        way = "`pulumi up` makes them"
        yield _degraded(f"{len(unmade)} {kind} of the stack ({some(unmade)}) are not made: {way}")


def _listed(kind: Callable[[str], Problem], partitions: Sequence[Partition], what: str) -> Iterator[Problem]:
    if partitions:
        yield kind(
            f"{len(partitions)} partitions {what}: {some([partition.name for partition in partitions])}"
        )
