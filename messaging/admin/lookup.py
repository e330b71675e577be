"""Finds the topics, partitions, offsets and consumer groups that a user names."""

from collections.abc import Mapping

from messaging.admin import groups
from messaging.admin.alter.results import SECONDS
from messaging.admin.cluster import KafkaReader
from messaging.admin.model import Offsets, PartitionId, Topic, Watermarks
from messaging.admin.positions import Position
from messaging.admin.timed_reads import Deadline
from messaging.errors import CommandError, unknown


def deadline() -> Deadline:
    """Return the deadline for one request of a command."""
    return Deadline(SECONDS)


def topic(cluster: KafkaReader, name: str) -> Topic:
    """Return a topic, or raise an error that suggests similar names."""
    topics = cluster.metadata(deadline()).topics
    if name not in topics:
        raise unknown("topic", name, topics)
    return topics[name]


def group(cluster: KafkaReader, name: str, *, new: bool = False) -> groups.GroupLag:
    """Return a consumer group with its lag. It must exist, unless it may be `new`."""
    names = [group.id for group in cluster.groups(deadline())[0]]
    if name not in names and not new:
        raise unknown("group", name, names)
    return groups.lag_of(cluster, name, deadline())


def partitions(cluster: KafkaReader, name: str, numbers: str = "") -> list[PartitionId]:
    """Return the partitions of a topic that a list such as ``0,2`` names; all by default."""
    online = {str(partition[1]): partition for partition in topic(cluster, name).online_partitions}
    chosen = [number.strip() for number in numbers.split(",") if number.strip()]
    if missing := [number for number in chosen if number not in online]:
        raise CommandError(f"{name} has no partition {', '.join(missing)}. There are: {', '.join(online)}")
    return [online[number] for number in chosen or online]


def offsets(cluster: KafkaReader, marks: Mapping[PartitionId, Watermarks], position: Position) -> Offsets:
    """Resolve a position to an offset in each partition."""
    times = cluster.offsets_at(list(marks), position.number, deadline()) if position.base == "time" else {}
    return {partition: position.offset(mark, times.get(partition)) for partition, mark in marks.items()}
