"""Judges a Kafka cluster as a whole: its quorum, its partitions, and what the stack declares in it. Pure."""

from collections.abc import Iterator, Mapping, Sequence
from collections.abc import Set as AbstractSet
from functools import partial

from messaging.cluster.findings import Finding, Severity
from messaging.cluster.release import unfinalized_features
from messaging.conventions.naming import BACKUP, OFFSETS_TOPIC, RESTORE_GROUP
from messaging.kafka.model import NO_BROKER, Partition, Quorum, View
from messaging.operations.health import durability
from messaging.operations.health.answers import Answers
from messaging.texts.text import counted, short_list

_of_kafka = partial(Finding, subject="Kafka")


def troubled(view: View | None) -> dict[str, list[Partition]]:
    """Returns the unhealthy partitions by kind of fault. The keys are those of the JSON output."""
    partitions = view.partitions if view else ()
    return {
        "offline": [partition for partition in partitions if partition.leader == NO_BROKER],
        "underMinInSync": [partition for partition in partitions if partition.is_under_min],
        "atMinInSync": [partition for partition in partitions if partition.is_at_min],
        "underReplicated": [partition for partition in partitions if partition.missing],
    }


def present(answers: Answers, view: View | None) -> tuple[AbstractSet[str], AbstractSet[str]]:
    """Returns the topics and the subjects that exist. Without an answer, nothing counts as missing."""
    declared = answers.declared
    subjects = answers.subjects
    topics = {partition.topic for partition in view.partitions} if view else declared.wanted_topics
    return topics, subjects if isinstance(subjects, frozenset) else declared.wanted_subjects


def judge_cluster(answers: Answers, view: View | None, quorum: Quorum | None) -> Iterator[Finding]:
    """Yields the cluster's faults. An existing cluster is judged only by what its clients notice."""
    if answers.nodes and not view:
        status, when = (Severity.UNKNOWN, " in time") if answers.is_late else (Severity.CRITICAL, "")
        yield _of_kafka(kind="no-broker", status=status, cause=f"no broker answers{when}")
    if view and answers.is_own and not quorum:
        cause = "the controllers have no leader: nothing can be changed"
        yield _of_kafka(kind="quorum", status=Severity.CRITICAL, cause=cause)
    if not answers.is_own:
        yield from _of_existing(answers, quorum)
    kinds = troubled(view)
    for kind, status, what in (
        ("offline", Severity.CRITICAL, "without a leader"),
        ("underMinInSync", Severity.CRITICAL, "below min ISR: acks=all is refused"),
        ("atMinInSync", Severity.DEGRADED, "at min ISR: no broker with them may stop"),
        ("underReplicated", Severity.DEGRADED, "with replicas out of sync"),
    ):
        if kinds[kind]:
            yield _of_kafka(kind="partitions", status=status, cause=_listed(kinds[kind], what))
    if view:
        yield from _of_replicas(answers, view)
    yield from _unfinished_restore(answers)
    if answers.moving:
        cause = f"moving {counted(len(answers.moving), 'partition')} to other brokers"
        yield _of_kafka(kind="moving", cause=cause)
    if levels := unfinalized_features(answers.features, answers.released):
        text = ", ".join(
            f"{name} is {present} and could be {possible}" for name, (present, possible) in levels.items()
        )
        yield _of_kafka(
            kind="upgrade",
            cause=f"the upgrade is not finished: {text}",
            advice="Finish it when everything works: there is no way back",
            cure=answers.command("upgrade-metadata"),
        )
    declared = answers.declared
    (topics, subjects) = present(answers, view)
    yield from _absent(answers, "topic", declared.topics.keys(), declared.wanted_topics - topics)
    yield from _absent(answers, "subject", declared.subjects, declared.wanted_subjects - subjects)


def _of_existing(answers: Answers, quorum: Quorum | None) -> Iterator[Finding]:
    advice = "Have its operators advertise a name that clients can reach, or open the firewall"
    for name, fact in answers.facts.items():
        if not fact.answers:
            cause = f"{name} does not answer: {fact.view}"
            yield Finding(kind="unreachable", subject=name, cause=cause, advice=advice)
    if quorum:
        for voter in quorum.behind:
            yield _of_kafka(kind="behind", cause=f"controller {voter} is behind the leader")


def _of_replicas(answers: Answers, view: View) -> Iterator[Finding]:
    """Reports topics with too few replicas, and on production those with too low a min ISR."""
    named: set[str] = set()
    if answers.is_own:
        declared = answers.declared.topics
        managed = _default_replicas_of_managed_topics(answers, view)
        advice = "Set the replication factor to -1 in the application that creates them"
        yield from _few_replicas(answers, view)
        yield from _fewer_replicas(answers, view, declared, "with fewer replicas than declared")
        yield from _fewer_replicas(answers, view, managed, "with fewer replicas than the default", advice)
        named = {part.topic for part in view.partitions if len(part.replicas) < part.min_in_sync}
        named |= _short_of(answers, view, {**declared, **managed}).keys()
    yield from durability.judge(answers, view, named)


def _few_replicas(answers: Answers, view: View) -> Iterator[Finding]:
    if few := [partition for partition in view.partitions if len(partition.replicas) < partition.min_in_sync]:
        least = max(partition.min_in_sync for partition in few)
        brokers = sum(node.broker for node in answers.nodes)
        cure = f"{answers.command('rebalance')} --copies {min(least + 1, brokers)} --execute"
        if least > brokers:
            cure = f"{answers.command(f'topic config {few[0].topic}')} --set min.insync.replicas={brokers}"
        cause = _listed(few, "with fewer replicas than min ISR: each of them is needed")
        yield _of_kafka(kind="few-replicas", cause=cause, cure=cure)


def _default_replicas_of_managed_topics(answers: Answers, view: View) -> dict[str, int]:
    """An application's state must be as safe as its offsets, whose topic has the brokers' default."""
    offsets = (len(partition.replicas) for partition in view.partitions if partition.topic == OFFSETS_TOPIC)
    default = min(offsets, default=max(answers.declared.topics.values(), default=0))
    undeclared = {partition.topic for partition in view.partitions} - answers.declared.topics.keys()
    return {topic: default for topic in undeclared if topic.startswith(answers.managed_prefixes)}


def _short_of(answers: Answers, view: View, wanted: Mapping[str, int]) -> dict[str, int]:
    """Returns the replicas of the topics that have fewer than wanted; none while partitions move."""
    if answers.moving:
        return {}
    brokers = sum(node.broker for node in answers.nodes)
    return {
        partition.topic: len(partition.replicas)
        for partition in view.partitions
        if len(partition.replicas) < wanted.get(partition.topic, 0) <= brokers
    }


def _fewer_replicas(
    answers: Answers, view: View, wanted: Mapping[str, int], what: str, advice: str = ""
) -> Iterator[Finding]:
    if not (few := _short_of(answers, view, wanted)):
        return
    copies = max(wanted[topic] for topic in few)
    names = short_list([f"{topic} ({count} of {wanted[topic]})" for topic, count in few.items()])
    yield _of_kafka(
        kind="few-replicas",
        cause=f"{counted(len(few), 'topic')} {what}: {names}",
        advice=". ".join(filter(None, (advice, durability.also_raised(answers, copies)))),
        cure=f"{answers.command('rebalance')} --copies {copies} --execute",
    )


def _unfinished_restore(answers: Answers) -> Iterator[Finding]:
    declared = answers.declared.wanted_topics
    if topics := [topic for topic in answers.partly_restored if answers.is_own or topic in declared]:
        yield Finding(
            kind="restore-unfinished",
            subject="topics",
            cause=f"a restore is not finished: saved messages are missing in {short_list(topics)}",
            advice=(
                "If it has stopped, run the same `messaging restore` again. To give up all unfinished "
                f"restores, run `{answers.command(f'group delete {RESTORE_GROUP}')}`"
            ),
        )
    if answers.blocked:
        yield Finding(
            kind="writes-blocked",
            subject="topics",
            status=Severity.CRITICAL,
            cause=f"a restore keeps applications from writing to {short_list(answers.blocked)}",
            advice=(
                "If it has stopped, run the same `messaging restore` again. To go on without the saved "
                f"messages, run `{answers.command('resume')}`"
            ),
        )


def _absent(
    answers: Answers, kind: str, created: AbstractSet[str], absent: AbstractSet[str]
) -> Iterator[Finding]:
    """Reports topics or subjects that are missing, or that were never created."""
    up = f"pulumi up --stack {answers.stack}"
    if lost := sorted(absent & created):
        runbook = "see docs/restore.md#a-topic-was-deleted"
        cure = answers.command("repair --accept-loss") if answers.is_own else f"{up} --refresh"
        advice = (
            f"If you have a backup or a copy of a lost volume, restore first: {runbook}. "
            "Otherwise create them again, empty"
        )
        if kind == "topic" and BACKUP in answers.services:
            advice = (
                f"Restore from the stack's backup: `{answers.command(f'restore -t {lost[0]}')}` names the "
                f"last restore point with that topic; {runbook}. "
                f"Only if you do not need the messages, `{cure}` "
                "creates the topics again, empty"
            )
            cure = ""
        yield Finding(
            kind="missing",
            subject=f"{kind}s",
            status=Severity.CRITICAL,
            cause=f"missing: {counted(len(lost), kind)} of the stack ({short_list(lost)})",
            advice=advice,
            cure=cure,
        )
    if pending := sorted(absent - created):
        cause = f"not created: {counted(len(pending), kind)} of the stack ({short_list(pending)})"
        first = "If a backup has them, run `messaging restore` first, so that they keep their ids"
        advice = first if kind == "subject" else ""
        yield Finding(kind="not-created", subject=f"{kind}s", cause=cause, advice=advice, cure=up)


def _listed(partitions: Sequence[Partition], what: str) -> str:
    names = [partition.name for partition in partitions]
    return f"{counted(len(names), 'partition')} {what}: {short_list(names)}"
