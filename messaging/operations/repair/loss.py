"""Works out which data is lost with missing volumes, and describes it. Pure."""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, replace

from messaging.cluster.findings import command
from messaging.conventions.naming import SCHEMAS_TOPIC, data_volume
from messaging.kafka.model import NO_BROKER, Partition, View
from messaging.stack.declared import Declared
from messaging.texts.text import counted, short_list

Key = tuple[str, int]


@dataclass(frozen=True, kw_only=True, slots=True)
class Loss:
    """Data that a repair cannot restore: it was on missing volumes, or was lost earlier."""

    volumes: tuple[str, ...] = ()
    folders: tuple[str, ...] = ()
    """The folders on chosen disks in which the volumes had their data."""
    brokers: frozenset[int] = frozenset()
    may_be_more: bool = False
    """Whether more may be lost: no broker answers, or most controllers have lost their metadata."""
    partitions: frozenset[Key] = frozenset()
    """Partitions whose only complete replica was on the volumes, including internal ones."""
    topics: tuple[str, ...] = ()
    subjects: tuple[str, ...] = ()
    leaderless: frozenset[Key] = frozenset()
    """Partitions without an eligible leader, although all their brokers run."""
    missing_topics: tuple[str, ...] = ()
    not_created: tuple[str, ...] = ()
    """Those of the missing topics that the state lacks, too: no update has created them, or a refresh ran."""

    @property
    def is_new(self) -> bool:
        """Whether data is lost, or may be, with the volumes that are missing now."""
        return bool(self.may_be_more or self.partitions or self.topics or self.subjects)

    def __bool__(self) -> bool:
        """Whether anything is lost."""
        return bool(self.is_new or self.leaderless or self.missing_topics)


def assess(
    declared: Declared,
    volumes: Collection[str],
    view: View | None,
    eligible: Mapping[Key, Collection[int]],
    *,
    keeps_schemas: bool,
) -> Loss:
    """Returns the data whose only copy was on these missing volumes, and what an earlier loss has left.

    Without a `view`, a topic counts as lost if all its replicas may have been there. `eligible` has Kafka's
    eligible leader replicas. `keeps_schemas` says whether this cluster stores the subjects.
    """
    owners = {data_volume(name): name for name in declared.nodes}
    nodes = {owners[volume] for volume in volumes if volume in owners}
    brokers = frozenset(broker for broker, name in declared.brokers.items() if name in nodes)
    folders = tuple(folder.path for volume, folder in declared.folders.items() if volume in volumes)
    loss = Loss(folders=folders, volumes=tuple(sorted(owners.keys() & set(volumes))), brokers=brokers)
    schemas = tuple(sorted(declared.subjects)) if keeps_schemas else ()
    # If most controllers lose their metadata, Kafka forgets all topics, even those whose records survive.
    forgets = declared.complete and len(declared.voters & nodes) > (len(declared.voters) - 1) // 2
    if forgets or view is None:
        topics = sorted(name for name, copies in declared.topics.items() if forgets or copies <= len(brokers))
        may_be_more = declared.complete and (forgets or bool(brokers))
        return replace(
            loss, may_be_more=may_be_more, topics=tuple(topics), subjects=schemas if topics or forgets else ()
        )
    partitions = {
        (partition.topic, partition.number): partition
        for partition in view.partitions
        if not partition.is_canary
    }
    lost = frozenset(key for key in partitions if _is_lost(partitions[key], brokers, eligible.get(key, ())))
    lost_topics = {topic for topic, _ in lost}
    return replace(
        loss,
        partitions=lost,
        topics=tuple(sorted(lost_topics - {SCHEMAS_TOPIC})),
        subjects=schemas if SCHEMAS_TOPIC in lost_topics else (),
        leaderless=leaderless(view),
        missing_topics=tuple(sorted(declared.wanted_topics - {topic for topic, _ in partitions})),
    )


def _is_lost(partition: Partition, brokers: Collection[int], eligible: Collection[int]) -> bool:
    """Whether no other broker has all acknowledged messages."""
    if holders := {*(partition.in_sync or eligible)}:
        return holders.issubset(brokers)
    # Kafka empties the ISR when its last member goes, so any replica may have been the complete one.
    return not set(brokers).isdisjoint(partition.replicas)


def leaderless(view: View) -> frozenset[Key]:
    """Returns the partitions without an eligible leader, although all their brokers run."""
    return frozenset(
        (partition.topic, partition.number)
        for partition in view.partitions
        if partition.leader == NO_BROKER
        and not partition.in_sync
        and view.broker_ids >= {*partition.replicas}
    )


def electable(view: View, *, emptied: Collection[int]) -> set[Key]:
    """Returns the offline partitions whose surviving replicas, or else all replicas, are running."""
    return {
        (partition.topic, partition.number)
        for partition in view.partitions
        if partition.leader == NO_BROKER
        and view.broker_ids.issuperset(set(partition.replicas) - set(emptied) or partition.replicas)
    }


def explain(loss: Loss, stack: str, platform: str = "") -> str:
    """Says what is lost, and what the user can do."""
    problems = []
    advice = []
    if loss.is_new:
        more = ", and maybe more: start the stopped nodes to find out" if loss.may_be_more else ""
        data = summary(loss.topics, loss.subjects)
        problems.append(f"{' and '.join(loss.volumes)} had the only copy of {data}{more}")
        if loss.folders:
            advice.append(f"First check that the disk of {short_list(loss.folders)} is mounted")
        advice.append("Restore it from a backup and run the repair again")
    if loss.leaderless:
        topics = summary(sorted({topic for topic, _ in loss.leaderless}))
        problems.append(f"there is no leader for {counted(len(loss.leaderless), 'partition')} of {topics}")
        advice.append("Kafka may still elect the last leader, which takes up to five minutes")
    if deleted := [topic for topic in loss.missing_topics if topic not in loss.not_created]:
        problems.append(f"Kafka lacks {summary(deleted)}")
    if not problems:
        return (
            f"neither Kafka nor the state has {summary(loss.not_created)}. `pulumi up --stack {stack}` "
            "creates them. If they existed before, restore their messages before applications write"
        )
    accept = f"`{command('repair --accept-loss', stack, platform)}`"
    how = f"{accept} creates the topics again, empty, and registers the subjects"
    advice.append(f"{'Or accept' if advice else 'To accept'} the loss: {how}")
    if loss.subjects:
        advice.append("If a backup has the subjects, add --without-schemas: a restore then keeps their ids")
    return ". ".join(("; ".join(problems), *advice))


def summary(topics: Sequence[str], subjects: Sequence[str] = ()) -> str:
    """Counts and names topics and subjects."""
    kinds = (("topic", topics), ("subject", subjects))
    text = " and ".join(
        f"{counted(len(names), kind)} ({short_list(names)})" for kind, names in kinds if names
    )
    return text or "data that the stack does not declare"
