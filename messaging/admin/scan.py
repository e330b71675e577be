"""Reads partitions between offsets, or continuously. It joins no group and commits no offsets."""

import uuid
from collections.abc import Callable, Iterator, Mapping
from contextlib import suppress
from typing import Any

from confluent_kafka import TIMESTAMP_NOT_AVAILABLE, Consumer, KafkaError, KafkaException, TopicPartition

from messaging.admin.model import Offsets, PartitionId, Record
from messaging.admin.timed_reads import Deadline, ReadError
from messaging.conventions.client_timeouts import METADATA
from messaging.kafka import damaged_batches

BATCH = 500
SILENCE_SECONDS = 30.0
"""A cluster that does not answer for this long counts as unavailable."""
_POLL_SECONDS = 0.1
_LEADER_SECONDS = 1.0


class LateError(ReadError):
    """Time ran out before everything was read."""


class DamagedBatchError(ReadError):
    """The stored bytes of a record batch have changed."""


def scan(
    client: Mapping[str, object],
    begin: Offsets,
    end: Offsets | None,
    deadline: Deadline | None = None,
    most: float = float("inf"),
    *,
    until: Callable[[], bool] = lambda: False,
) -> Iterator[Record]:
    """Records of partitions, in order within each; only committed ones unless `client` says otherwise.

    `client` has librdkafka's settings for the cluster. Without an `end` it stops only once `until` is true,
    with a `deadline` it raises a LateError. It returns at most `most` records of each partition. At a damaged
    batch it raises a DamagedBatchError.
    """
    left = {partition: most for partition in begin if end is None or begin[partition] < end[partition]}
    if not left:
        return
    settings = {
        "isolation.level": "read_committed",
        "fetch.wait.max.ms": 100,
        **client,
        **METADATA,
        "check.crcs": True,
        "group.id": f"messaging-{uuid.uuid4()}",  # required by the client, but never used
        "enable.auto.commit": False,
        "enable.auto.offset.store": False,
        "enable.partition.eof": True,
        "auto.offset.reset": "earliest",
    }
    silence = Deadline(SILENCE_SECONDS)
    consumer: Consumer | None = None
    try:
        consumer = Consumer(settings)
        consumer.assign([TopicPartition(*partition, begin[partition]) for partition in sorted(left)])
        while left and not until():
            if deadline and not deadline.left():
                raise LateError("Kafka gave no records in time")
            first = consumer.poll(_POLL_SECONDS)
            if first is not None:
                silence = Deadline(SILENCE_SECONDS)
            elif end is not None and not silence.left():
                raise ReadError(_silence(consumer, min(left), begin[min(left)]))
            # The deadline is checked at each record.
            more = [] if first is None or deadline else consumer.consume(BATCH, 0)
            for message in () if first is None else (first, *more):
                partition, offset = (message.topic(), message.partition()), message.offset()
                if damaged_batches.is_damage(message):
                    if partition in left:
                        raise DamagedBatchError(
                            damaged_batches.description(message, _leader(consumer, partition))
                        )
                    continue
                if _is_recoverable(message.error()) or partition not in left:
                    continue
                is_record = message.error() is None
                if is_record and (end is None or offset < end[partition]):
                    left[partition] -= 1
                    yield _record(message)
                if not left[partition] or (
                    end is not None and (not is_record or offset >= end[partition] - 1)
                ):
                    del left[partition]
                    consumer.pause([TopicPartition(*partition)])
    except KafkaException as error:
        raise ReadError(f"Kafka did not give the records: {error.args[0].str()}") from error
    finally:
        if consumer is not None:
            consumer.close()


def _leader(consumer: Consumer, partition: PartitionId) -> int | None:
    topic, number = partition
    with suppress(KafkaException, KeyError):
        leader = consumer.list_topics(topic, _LEADER_SECONDS).topics[topic].partitions[number].leader
        return leader if leader >= 0 else None
    return None


def _silence(consumer: Consumer, partition: PartitionId, begin: int) -> str:
    (position,) = consumer.position([TopicPartition(*partition)])
    offset = max(begin, position.offset)
    return damaged_batches.silence(partition, offset, _leader(consumer, partition), SILENCE_SECONDS)


def _is_recoverable(error: KafkaError | None) -> bool:
    """Return whether the client recovers from an error by itself; the end of a partition is no error."""
    if error is None or error.code() == KafkaError._PARTITION_EOF:  # noqa: SLF001 - the client's public name
        return False
    if error.retriable() or (error.code() < 0 and not error.fatal()):
        return True
    raise ReadError(f"Kafka did not give the records: {error.str()}")


def _record(message: Any) -> Record:
    kind, timestamp = message.timestamp()
    return Record(
        topic=message.topic(),
        partition=message.partition(),
        offset=message.offset(),
        timestamp=None if kind == TIMESTAMP_NOT_AVAILABLE else timestamp,
        key=message.key(),
        value=message.value(),
        headers=tuple(message.headers() or ()),
    )
