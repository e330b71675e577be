"""Finds production's topics that lose messages or stop writes when one broker fails, whoever made them. Pure.

It judges what the brokers report, so it also sees what no policy has: topics of applications, changes by
hand, and whatever got past a preview. The stack's state only chooses the advice.
"""

from collections import defaultdict
from collections.abc import Collection, Iterator
from dataclasses import dataclass, replace

from messaging.cluster.findings import Finding, Severity
from messaging.kafka.cluster import MIN_IN_SYNC
from messaging.kafka.model import Partition, View
from messaging.operations.health.answers import Answers
from messaging.operations.health.waivers import LEAST_MIN_ISR, MIN_ISR, REPLICATION, Waivers
from messaging.texts.text import counted, short_list

LOW_MIN_ISR = "low-min-isr"
NO_SPARE_REPLICA = "no-spare-replica"
KINDS = frozenset({LOW_MIN_ISR, NO_SPARE_REPLICA})
_LEAST_REPLICAS = LEAST_MIN_ISR + 1
_IN_DECLARATION = "in its stream or `kafka.Topic`"


@dataclass(frozen=True, kw_only=True, slots=True)
class _Topic:
    """A topic, with the numbers of its weakest partition."""

    name: str
    min_isr: int
    replicas: int
    in_sync: int
    is_moving: bool
    """Whether a reassignment runs. Its partitions then list both the old and the new replicas."""
    declared_min_isr: int | None


def judge(answers: Answers, view: View, short_of_replicas: Collection[str]) -> Iterator[Finding]:
    """Yields the findings of a production stack. Other findings name the topics ``short_of_replicas``."""
    if (waivers := answers.waivers) is None:
        return
    topics = [*_topics(answers, view)]
    low = [topic for topic in topics if topic.min_isr < LEAST_MIN_ISR]
    if _has_low_default(answers) and (heirs := [topic for topic in low if topic.declared_min_isr is None]):
        # A setting of their own would hide the cause. One that has such a setting is named after the repair.
        low = [topic for topic in low if topic.declared_min_isr is not None]
        names = short_list([topic.name for topic in heirs])
        cause = f"the brokers' default gives {counted(len(heirs), 'topic')} min ISR 1: {names}"
        yield Finding(kind=LOW_MIN_ISR, subject="Kafka", cause=cause, cure=answers.command("repair"))
    for topic in low:
        yield _unless_waived(_low_min_isr(answers, topic), waivers.reason(MIN_ISR, topic.name))
    for topic in topics:
        if topic.replicas < _needed_replicas(topic, waivers) and topic.name not in short_of_replicas:
            yield _unless_waived(_no_spare_replica(answers, topic), waivers.reason(REPLICATION, topic.name))


def also_raised(answers: Answers, copies: int) -> str:
    """Returns a warning if `messaging rebalance --copies` would change topics that declare fewer replicas."""
    smaller = sorted(topic for topic, count in answers.declared.topics.items() if count < copies)
    also = f"The command also gives {copies} replicas to topics that declare fewer: {short_list(smaller)}"
    return also if smaller else ""


def _topics(answers: Answers, view: View) -> Iterator[_Topic]:
    """Yields all topics but the canary's, and in an existing cluster only those of the stack."""
    partitions: defaultdict[str, list[Partition]] = defaultdict(list)
    for partition in view.partitions:
        if not partition.is_canary and (answers.is_own or partition.topic in answers.declared.wanted_topics):
            partitions[partition.topic].append(partition)
    declared = {topic.name: str(topic.config.get(MIN_IN_SYNC)) for topic in answers.declared.deployed_topics}
    moving = set(answers.moving)
    for name, parts in partitions.items():
        yield _Topic(
            name=name,
            min_isr=parts[0].min_in_sync,
            replicas=min(len(part.replicas) for part in parts),
            in_sync=min(len(part.in_sync) for part in parts),
            is_moving=any(part.name in moving for part in parts),
            declared_min_isr=int(declared[name]) if declared.get(name, "").isdecimal() else None,
        )


def _has_low_default(answers: Answers) -> bool:
    live = (*answers.defaults.values(), *answers.settings.values())
    return answers.declared.settings is not None and any(each.get(MIN_IN_SYNC) == "1" for each in live)


def _needed_replicas(topic: _Topic, waivers: Waivers) -> int:
    """Returns one more than the min ISR that the topic has, or should have."""
    return 1 + (topic.min_isr if waivers.reason(MIN_ISR, topic.name) else max(topic.min_isr, LEAST_MIN_ISR))


def _low_min_isr(answers: Answers, topic: _Topic) -> Finding:
    finding = Finding(
        kind=LOW_MIN_ISR,
        subject=topic.name,
        cause=f"topic {topic.name} has min ISR 1: the loss of one broker can lose acknowledged messages",
    )
    # Too early, a higher minimum would stop the topic's writers.
    if topic.replicas < _LEAST_REPLICAS:
        return replace(finding, advice=f"First give it {_LEAST_REPLICAS} replicas")
    wanted = max(topic.declared_min_isr or 0, LEAST_MIN_ISR)
    if topic.is_moving or topic.in_sync < wanted:
        return replace(finding, advice="Raise it when its replicas are in sync")
    return _with_min_isr(finding, answers, topic, wanted)


def _no_spare_replica(answers: Answers, topic: _Topic) -> Finding:
    sizes = f"{counted(topic.replicas, 'replica')} and min ISR {topic.min_isr}"
    finding = Finding(
        kind=NO_SPARE_REPLICA,
        subject=topic.name,
        cause=f"topic {topic.name} has {sizes}: too few replicas to take safe writes while a broker is down",
    )
    if topic.is_moving:
        return replace(finding, advice="Check it again when its partitions have moved")
    if topic.replicas >= _LEAST_REPLICAS:
        return _with_min_isr(finding, answers, topic, topic.replicas - 1)
    if not answers.is_own:
        advice = f"Have the cluster's operators give it {_LEAST_REPLICAS} replicas, and declare that number"
        return replace(finding, advice=advice)
    cure = f"{answers.command('rebalance')} --copies {_LEAST_REPLICAS} --execute"
    return replace(finding, advice=also_raised(answers, _LEAST_REPLICAS), cure=cure)


def _with_min_isr(finding: Finding, answers: Answers, topic: _Topic, wanted: int) -> Finding:
    """Returns the finding with the way to this min ISR. A declared value would come back with a refresh."""
    if topic.declared_min_isr == topic.min_isr:
        update = f"pulumi up --stack {answers.stack}"
        return replace(finding, advice=f"Declare min ISR {wanted} {_IN_DECLARATION}, and run `{update}`")
    return replace(
        finding, cure=f"{answers.command(f'topic config {topic.name}')} --set {MIN_IN_SYNC}={wanted}"
    )


def _unless_waived(finding: Finding, reason: str) -> Finding:
    """Returns a mere hint in place of a finding that the policies allow."""
    if not reason:
        return finding
    return replace(
        finding, status=Severity.HEALTHY, cause=f"{finding.cause}, but {reason}", advice="", cure=""
    )
