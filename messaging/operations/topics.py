"""Describes topics, and counts the messages that a command would delete."""

import logging
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from contextlib import closing
from dataclasses import dataclass

from messaging.admin import dead_letters, failover, groups, lookup
from messaging.admin.cluster import KafkaReader
from messaging.admin.lookup import deadline
from messaging.admin.model import Offsets, Watermarks
from messaging.admin.positions import position
from messaging.admin.timed_reads import attempt
from messaging.admin.topics import messages_in
from messaging.conventions.naming import RESTORED_GROUP
from messaging.errors import CommandError
from messaging.kafka.model import PartitionId, TopicMetadata
from messaging.kafka.protocol import NodeError
from messaging.operations.groups import MAX_GROUPS

log = logging.getLogger(__name__)

_MAX_READ_BYTES = 64 * 1024 * 1024
"""Larger topics are counted by their offsets, because reading them would take long."""


@dataclass(frozen=True, kw_only=True)
class Description:
    """A topic with its offsets, size on disk and consumer groups."""

    topic: TopicMetadata
    marks: Mapping[PartitionId, Watermarks]
    sizes: Mapping[PartitionId, int]
    groups: Sequence[groups.GroupLag]
    exact_count: int | None
    """The number of messages, if they were read and counted."""
    unread: Sequence[str] = ()
    """Why groups may be missing."""

    @property
    def silent(self) -> list[PartitionId]:
        """The partitions that did not answer."""
        return [partition for partition in self.topic.partition_ids if partition not in self.marks]

    @property
    def messages(self) -> int | None:
        """The exact number of messages, or else the number of offsets; None if a partition is silent."""
        if self.silent:
            return None
        by_offsets = sum(mark.count for mark in self.marks.values())
        return by_offsets if self.exact_count is None else self.exact_count

    @property
    def lag(self) -> int | None:
        """The lag of all consumer groups together."""
        lags = [group.lag for group in self.groups if group.lag is not None]
        return sum(lags) if lags else None


def describe(cluster: KafkaReader, names: Sequence[str]) -> Iterator[Description]:
    """Describe the named topics, or all that are not internal. Only named topics get an exact count."""
    topics = [lookup.topic(cluster, name) for name in names] or [
        topic for topic in cluster.metadata(deadline()).topics.values() if not topic.internal
    ]
    wanted = [key for topic in topics for key in topic.partition_ids]
    all_marks = failover.read(
        cluster, lambda: lookup.reachable_watermarks(cluster, wanted), lambda marks: marks.keys() >= {*wanted}
    )
    all_sizes = _sizes(cluster)
    listing, problem = attempt(lambda: lookup.group_lags(cluster, MAX_GROUPS))
    all_groups, unread = (listing.rows, listing.problems) if listing else ((), [str(problem)])
    all_groups = [lag for lag in all_groups if lag.group.id != RESTORED_GROUP]  # it reads nothing
    for topic in topics:
        keys = topic.partition_ids
        marks = {key: all_marks[key] for key in keys if key in all_marks}
        sizes = {key: all_sizes[key] for key in keys if key in all_sizes}
        is_small = sum(sizes.values()) <= _MAX_READ_BYTES * topic.replication
        readers = [group.in_topic(topic.name) for group in all_groups if topic.name in group.topics]
        count = _count(cluster, marks) if names and is_small else None
        yield Description(
            topic=topic, marks=marks, sizes=sizes, groups=readers, exact_count=count, unread=unread
        )


def count_dead_letters(
    cluster: KafkaReader, topics: Sequence[TopicMetadata]
) -> tuple[dict[str, int | None], list[PartitionId]]:
    """Count the dead letters of each topic, None without queues; also return the silent partitions."""
    existing = cluster.metadata(deadline()).topics
    queues = {topic.name: dead_letters.queues_of(topic.name, existing) for topic in topics}
    partitions = sorted({key for own in queues.values() for queue in own for key in queue.partition_ids})
    marks = lookup.reachable_watermarks(cluster, partitions)
    counts = {name: messages_in(own, marks) for name, own in queues.items()}
    return counts, [key for key in partitions if key not in marks]


def plan_trim(cluster: KafkaReader, name: str, before: str, numbers: str = "") -> tuple[Offsets, int]:
    """Return the offsets at a position, and the number of messages before them, in some partitions or all."""
    marks = lookup.watermarks(cluster, lookup.partitions(cluster, name, numbers))
    ends = lookup.offsets(cluster, marks, position(before))
    return ends, sum(ends[partition] - mark.low for partition, mark in marks.items())


def refuse_untrimmable(cluster: KafkaReader, name: str, arguments: str) -> None:
    """Raise an error if Kafka would refuse to trim the topic because it is only compacted.

    `arguments` choose the cluster in the advised command.
    """
    settings = {entry.name: entry.value for entry in cluster.topic_config(name, deadline())}
    if settings.get("cleanup.policy") == "compact":
        raise CommandError(
            f"{name} cannot be trimmed: its cleanup.policy is compact, and Kafka needs delete in it. "
            f"To delete a key, run `messaging topic produce {name} --key KEY --tombstone{arguments}`"
        )


def _count(cluster: KafkaReader, marks: Mapping[PartitionId, Watermarks]) -> int | None:
    """Count the messages that a consumer gets; None if they cannot be read."""
    from messaging.backup.log.reader import LogReader
    from messaging.kafka import batches  # loads kafka-python

    count = 0
    with closing(LogReader(cluster, throttled_seconds=15)) as reader:
        for partition, mark in marks.items():
            offset = mark.low
            stable = mark.high
            while offset < min(mark.high, stable):
                try:
                    fetched = reader.read(partition, offset)
                except NodeError:
                    return None
                offset = fetched.following(offset)
                stable = fetched.stable
                count += sum(
                    batches.count_before(batch, mark.low, mark.high) for batch in fetched.committed()
                )
    return count


def _sizes(cluster: KafkaReader) -> dict[PartitionId, int]:
    """Sum each partition's bytes on all brokers that answer."""
    from messaging.kafka.cluster import log_sizes  # loaded late: `topic list` does not need it

    sizes: Counter[PartitionId] = Counter()
    for broker in cluster.addresses(deadline()):
        try:
            sizes.update(log_sizes(broker))
        except NodeError as error:
            log.info("one broker is missing from the sizes: %s", error)
    return sizes
