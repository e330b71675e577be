"""Finds the dead letter queues of a stream, and counts what they hold."""

import logging
import time
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any, NamedTuple

from confluent_kafka import KafkaException

from messaging.admin import dead_letters, formats, ledger, lookup
from messaging.admin.cluster import KafkaReader
from messaging.admin.lookup import deadline
from messaging.admin.model import Offsets, Record, Watermarks
from messaging.admin.positions import parse_range
from messaging.admin.scan import scan
from messaging.errors import CommandError, MessagingError
from messaging.kafka.model import PartitionId, TopicMetadata
from messaging.messages.replay.copies import Readers

log = logging.getLogger(__name__)

_HOUR_MS = 3_600_000


def find(cluster: KafkaReader, name: str, classes: Sequence[str] = ()) -> list[TopicMetadata]:
    """Return the queue with this name, or the queues of the stream with this name."""
    topics = cluster.metadata(deadline()).topics
    queues = {kind: queue for kind, queue in dead_letters.queue_names(name).items() if queue in topics}
    if dead_letters.stream_of(name) or not (queues or name in topics):
        return [lookup.topic(cluster, name)]
    missing = ", ".join(kind for kind in classes if kind and kind not in queues)
    if missing or not queues:
        known = ", ".join(queues) or "none"
        raise CommandError(f"{name} has no dead letters of class {missing or 'any'}. There are: {known}")
    return [topics[queue] for kind, queue in queues.items() if kind in classes or not any(classes)]


def summaries(cluster: KafkaReader, *, empty: bool) -> Iterator[dict[str, Any]]:
    """Yield each queue's number of messages, in all and in the last hour."""
    topics = cluster.metadata(deadline()).topics.values()
    lookup.watermarks(
        cluster,
        [
            partition
            for topic in topics
            if dead_letters.stream_of(topic.name)
            for partition in topic.partition_ids
        ],
    )
    summary = dead_letters.summarize(cluster, deadline())
    an_hour_ago = int(time.time() * 1000) - _HOUR_MS
    for queue in (queue for stream in summary["streams"] for queue in stream["queues"]):
        if queue["exists"] and (empty or queue["messages"]):
            partitions = lookup.partitions(cluster, queue["name"])
            bounds = lookup.watermarks(cluster, partitions)
            recent = cluster.offsets_at(partitions, an_hour_ago, deadline())
            last_hour = sum(bounds[partition].high - first for partition, first in recent.items())
            row = {"queue": queue["name"], "class": queue["error_class"], "messages": queue["messages"]}
            yield row | {"lastHour": last_hour, "newest": formats.iso(queue["newest"])}
    if summary["problem"]:
        log.info(summary["problem"])


def read_ledger(
    cluster: KafkaReader, queue: TopicMetadata
) -> tuple[Mapping[PartitionId, Watermarks], ledger.QueueLedger]:
    """Return a queue's offsets, and which of its messages were replayed."""
    bounds = lookup.watermarks(cluster, queue.partition_ids)
    starts = {partition: partition_bounds.low for partition, partition_bounds in bounds.items()}
    return bounds, ledger.read(cluster, queue.name, starts)


def everything(cluster: KafkaReader, stream: str) -> Iterator[tuple[Record, bool]]:
    """Yield the dead letters of all queues of a stream, each with whether it was replayed or dismissed."""
    for queue in find(cluster, stream):
        bounds, replays = read_ledger(cluster, queue)
        starts = {partition: partition_bounds.low for partition, partition_bounds in bounds.items()}
        ends = {partition: partition_bounds.high for partition, partition_bounds in bounds.items()}
        for record in scan(cluster.client, starts, ends):
            yield record, replays.partitions[record.topic, record.partition].was_replayed(record.offset)


def with_done(
    cluster: KafkaReader, queue: TopicMetadata, letters: Iterable[Mapping[str, Any]]
) -> list[dict[str, Any]]:
    """Add `done` to decoded dead letters: whether they were replayed or dismissed, or None if unknown."""
    marked: list[dict[str, Any]] = [{**letter, "done": None} for letter in letters]
    if not marked:
        return marked
    try:
        replays = ledger.read(cluster, queue.name, dict.fromkeys(queue.partition_ids, 0), waits=False)
    except (MessagingError, KafkaException, ValueError) as error:
        log.warning("dead letters that were replayed or dismissed are not marked: %s", error)
        return marked
    for letter in marked:
        letter["done"] = replays.partitions[queue.name, letter["partition"]].was_replayed(letter["offset"])
    return marked


def ranges(
    cluster: KafkaReader, queue: TopicMetadata, offset: str, partitions: str
) -> dict[PartitionId, range]:
    """Return the offsets that `--offset` and `--partition` choose in a queue."""
    bounds = lookup.watermarks(cluster, lookup.partitions(cluster, queue.name, partitions))
    begin, end = (lookup.offsets(cluster, bounds, position) for position in parse_range(offset))
    return {partition: range(begin[partition], end[partition]) for partition in bounds}


class Purge(NamedTuple):
    """Which dead letters a purge deletes."""

    ends: Offsets
    """It deletes all before these."""
    messages: int
    stops: Offsets
    """The dead letters at which it stops, because they were neither replayed nor dismissed."""


def plan_purge(cluster: KafkaReader, name: str, classes: Sequence[str], *, replayed: bool) -> Purge:
    """Plan to delete all dead letters, or with `replayed` those before the first one that is not done."""
    ends = {}
    stops = {}
    count = 0
    for queue in find(cluster, name, classes):
        bounds, replays = read_ledger(cluster, queue)
        for partition, partition_bounds in bounds.items():
            ends[partition] = replays.partitions[partition].first if replayed else partition_bounds.high
            count += ends[partition] - partition_bounds.low
            if ends[partition] < partition_bounds.high:
                stops[partition] = ends[partition]
    return Purge(ends, count, stops)


def readers(cluster: KafkaReader, stream: str, *, is_needed: bool) -> Readers:
    """Return the groups that read a stream or its queues. Unless `is_needed`, some may be missing."""
    try:
        listed, problems = lookup.listed_groups(cluster)
        names = [group.id for group in listed]
        committed = cluster.committed(names, deadline())
    except MessagingError:
        if is_needed:
            raise
        return Readers()
    if is_needed:
        lookup.require_all_groups(problems)
    if is_needed and (silent := sorted(set(names) - committed.keys())):
        raise CommandError(
            f"cannot read whether {', '.join(silent)} read {stream}, so messages might go to the "
            "wrong consumer groups. Try again, or replay them for all groups with --all-groups"
        )
    topics = {name: {topic for topic, _ in offsets} for name, offsets in committed.items()}
    queues = dead_letters.queue_names(stream).values()
    return Readers(
        of_stream={name for name, read in topics.items() if stream in read},
        of_queues={name for name, read in topics.items() if not read.isdisjoint(queues)},
    )
