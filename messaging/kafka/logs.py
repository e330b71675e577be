"""The requests that read and write the logs of partitions, and for their sizes."""

from collections.abc import Iterable, Mapping
from typing import Any, NamedTuple
from uuid import UUID

from messaging.kafka.model import PartitionId
from messaging.kafka.protocol import Node, Reply
from messaging.kafka.raw import by_topic, call, classes, reply

EARLIEST, LATEST = -2, -1
"""As a timestamp: the first offset of a log, and the one after its last record."""
NO_EPOCH = -1
_BY_ID = 13
"""The first version of Fetch that names topics by their ids."""
_ALL_IN_SYNC = -1


class FetchPosition(NamedTuple):
    """Where to continue reading a partition."""

    offset: int
    epoch: int = NO_EPOCH
    """The leader epoch of the batch before the offset. Kafka uses it to detect log truncation."""


class LogPiece(NamedTuple):
    """A broker's answer to a fetch, for one partition."""

    code: int
    """Kafka's error code."""
    records: bytes
    """Stored batches. The last one may be cut off."""
    low: int
    stable: int
    """Where the first open transaction begins."""
    high: int
    aborted: tuple[tuple[int, int], ...]
    """The producer and the first offset of each aborted transaction."""
    has_diverged: bool
    is_redirected: bool
    """Whether the broker names another replica to read from."""


class FetchAnswer(NamedTuple):
    """A broker's answer to a fetch."""

    code: int
    pieces: dict[PartitionId, LogPiece]
    """Empty while a quota throttles the client."""
    is_by_id: bool
    """Whether topics were named by their ids. Otherwise a name may belong to another topic by now."""


class LogFolder(NamedTuple):
    """A folder in which a broker keeps logs. Sizes are in bytes."""

    code: int
    logs: list[tuple[PartitionId, int, bool]]
    """Partition, size, and whether the log is still being copied from another folder."""
    free: int
    total: int
    """Of its disk; -1 if that was not asked for, or the broker does not say."""


def list_offsets(
    node: Node, partitions: Iterable[PartitionId], timestamp: int, *, committed: bool = False
) -> dict[PartitionId, Reply[int]]:
    """Return each partition's offset at a timestamp; with `committed`, logs end at an open transaction."""
    kind = classes("ListOffsets")[0].ListOffsetsTopic
    asked = (
        (key, kind.ListOffsetsPartition(partition_index=key[1], timestamp=timestamp)) for key in partitions
    )
    topics = [kind(name=name, partitions=parts) for name, parts in by_topic(asked)]
    answer = call(
        node, "ListOffsets", replica_id=-1, isolation_level=int(committed), topics=topics, version=5
    )
    return {
        (topic.name, partition.partition_index): reply(partition, partition.offset)
        for topic in answer.topics
        for partition in topic.partitions
    }


def fetch(
    node: Node,
    positions: Mapping[PartitionId, FetchPosition],
    *,
    most: int,
    most_of_each: int,
    committed: bool = False,
    ids: Mapping[str, UUID | None] | None = None,
) -> FetchAnswer:
    """Read partitions in their order, up to `most` bytes or one batch, without waiting for new records."""
    request_class, response = classes("Fetch")
    kind = request_class.FetchTopic
    topic_ids = {name: ids[name] if ids else None for name, _ in positions}
    asked = (
        (
            key,
            kind.FetchPartition(
                partition=key[1],
                fetch_offset=at.offset,
                last_fetched_epoch=at.epoch,
                partition_max_bytes=most_of_each,
            ),
        )
        for key, at in positions.items()
    )
    request = request_class(
        max_wait_ms=0,
        min_bytes=1,
        max_bytes=most,
        isolation_level=int(committed),
        topics=[
            kind(topic=name, topic_id=topic_ids[name], partitions=parts) for name, parts in by_topic(asked)
        ],
        version=_BY_ID if all(topic_ids.values()) else _BY_ID - 1,
    )
    answer = node.ask(request, response)
    is_by_id = request.version >= _BY_ID  # the version that was sent
    names = {topic_id: name for name, topic_id in topic_ids.items()}
    pieces = {
        (names[topic.topic_id] if is_by_id else topic.topic, partition.partition_index): _piece(partition)
        for topic in answer.responses
        for partition in topic.partitions
    }
    return FetchAnswer(answer.error_code, pieces, is_by_id)


def _piece(answer: Any) -> LogPiece:
    return LogPiece(
        code=answer.error_code,
        records=bytes(answer.records or b""),
        low=answer.log_start_offset,
        stable=answer.last_stable_offset,
        high=answer.high_watermark,
        aborted=tuple((each.producer_id, each.first_offset) for each in answer.aborted_transactions or ()),
        has_diverged=bool(answer.diverging_epoch and answer.diverging_epoch.end_offset >= 0),
        is_redirected=answer.preferred_read_replica >= 0,
    )


def produce(node: Node, partition: PartitionId, batch: bytes, *, timeout_ms: int) -> Reply[int]:
    """Append one batch, acknowledged by all in-sync replicas, and return its first offset."""
    records = [(partition[0], [(partition[1], batch)])]
    answer = call(node, "Produce", acks=_ALL_IN_SYNC, timeout_ms=timeout_ms, topic_data=records, version=8)
    (result,) = answer.responses[0].partition_responses
    return reply(result, result.base_offset)


def new_producer(node: Node) -> Reply[int]:
    """Return the id for a new producer without transactions."""
    answer = call(node, "InitProducerId", transactional_id=None, transaction_timeout_ms=60_000, version=1)
    return reply(answer, answer.producer_id)


def folders(node: Node, *, with_logs: bool, with_disks: bool) -> list[LogFolder]:
    """Return a broker's log folders."""
    answer = call(node, "DescribeLogDirs", topics=None if with_logs else [], version=4 if with_disks else 2)
    return [
        LogFolder(
            code=folder.error_code,
            logs=[
                ((topic.name, log.partition_index), log.partition_size, log.is_future_key)
                for topic in folder.topics
                for log in topic.partitions
            ],
            free=folder.usable_bytes,
            total=folder.total_bytes,
        )
        for folder in answer.results
    ]
