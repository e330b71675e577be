"""Reads partitions between offsets, or continuously. It joins no group and commits no offsets."""

import uuid
from bisect import bisect_right
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import suppress
from functools import partial
from operator import methodcaller
from typing import Any

from confluent_kafka import TIMESTAMP_NOT_AVAILABLE, Consumer, KafkaError, KafkaException, TopicPartition

from messaging.admin.model import Offsets, Record
from messaging.admin.timed_reads import Deadline, ReadError
from messaging.conventions.client_timeouts import METADATA
from messaging.kafka import damaged_batches
from messaging.kafka.model import PartitionId
from messaging.kafka.offset_order import OffsetOrder, runs

BATCH = 500
SILENCE_SECONDS = 30.0
"""A cluster that does not answer for this long counts as unavailable."""
_POLL_SECONDS = 0.1
_LEADER_SECONDS = 1.0
_offset = methodcaller("offset")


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
    before_waiting: Callable[[], None] = lambda: None,
    keys: Mapping[bytes | None, bool] | None = None,
) -> Iterator[Record]:
    """Records of partitions, in order within each; only committed ones unless `client` says otherwise.

    `client` has librdkafka's settings for the cluster. Without an `end` it stops only once `until` is true,
    with a `deadline` it raises a LateError. It returns at most `most` records of each partition. At a damaged
    batch it raises a DamagedBatchError. It calls `before_waiting` once all that has arrived is taken.
    It leaves out records for which `keys` has False.
    """
    left = {partition: most for partition in begin if end is None or begin[partition] < end[partition]}
    if not left:
        return
    settings = {
        "isolation.level": "read_committed",
        "fetch.wait.max.ms": 100,
        "fetch.queue.backoff.ms": 10,  # by default, a full queue stops fetching for a second
        **client,
        **METADATA,
        "check.crcs": True,
        "group.id": f"messaging-{uuid.uuid4()}",  # required by the client, but never used
        "enable.auto.commit": False,
        "enable.auto.offset.store": False,
        "enable.partition.eof": True,
        "auto.offset.reset": "earliest",
    }
    orders = {partition: OffsetOrder(begin[partition], end[partition] if end else None) for partition in left}
    silence = Deadline(SILENCE_SECONDS)
    consumer: Consumer | None = None
    try:
        consumer = Consumer(settings)
        consumer.assign([TopicPartition(*partition, begin[partition]) for partition in sorted(left)])
        while left and not until():
            _check(deadline)
            first = consumer.poll(_POLL_SECONDS)
            if first is not None:
                silence = Deadline(SILENCE_SECONDS)
            elif end is not None and not silence.left():
                raise ReadError(_silence(consumer, min(left), begin[min(left)]))
            events = () if first is None else (first, *consumer.consume(BATCH, 0))
            for partition, run in _trusted(consumer, events, orders):
                last = end[partition] - 1 if end else float("inf")
                wanted = run[: bisect_right(run, last, key=_offset)][: int(min(len(run), left[partition]))]
                left[partition] -= len(wanted)
                if keys is not None:
                    wanted = [message for message in wanted if keys[message.key()]]
                records = _records(partition, wanted)
                yield from _in_time(records, deadline) if deadline else records
                if not left[partition] or (end and (not run or run[-1].offset() >= last)):
                    del left[partition], orders[partition]
                    consumer.pause([TopicPartition(*partition)])
            before_waiting()
    except KafkaException as error:
        raise ReadError(f"Kafka did not give the records: {error.args[0].str()}") from error
    finally:
        if consumer is not None:
            consumer.close()


def _check(deadline: Deadline | None) -> None:
    if deadline and not deadline.left():
        raise LateError("Kafka gave no records in time")


def _in_time(records: list[Record], deadline: Deadline) -> Iterator[Record]:
    """The caller may take long for each record."""
    for record in records:
        _check(deadline)
        yield record


def _trusted(
    consumer: Consumer, events: Sequence[Any], orders: Mapping[PartitionId, OffsetOrder]
) -> Iterator[tuple[PartitionId, list[Any]]]:
    """Yields runs of the partitions in `orders`, which may shrink, up to damage. An empty one is an end."""
    holding = [partition for partition, order in orders.items() if order.is_holding]
    fetched_again = set()
    for partition, run, is_cut in runs(events, holding, has_more=len(events) > BATCH):
        if partition is None:
            for event in run:
                key = (event.topic(), event.partition())
                is_wanted = key in orders and key not in fetched_again
                if damaged_batches.is_damage(event):
                    if is_wanted:
                        raise DamagedBatchError(damaged_batches.description(event, _leader(consumer, key)))
                elif not _is_recoverable(event.error()) and is_wanted:
                    orders[key].reach_end(event.offset())
                    yield key, []
        elif partition in orders and partition not in fetched_again:
            order = orders[partition]
            passed, doubt = order.take(
                run, partial(damaged_batches.log_end, consumer, partition), is_cut=is_cut
            )
            if passed:
                yield partition, passed
            if doubt and partition in orders:
                if doubt.damage:
                    leader = _leader(consumer, partition)
                    raise DamagedBatchError(
                        damaged_batches.located(partition, doubt.offset, leader, doubt.damage)
                    )
                consumer.seek(TopicPartition(*partition, order.next or 0))
                fetched_again.add(partition)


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


def _records(partition: PartitionId, messages: list[Any]) -> list[Record]:
    topic, number = partition
    records = []
    for message in messages:
        kind, timestamp = message.timestamp()
        time = None if kind == TIMESTAMP_NOT_AVAILABLE else timestamp
        headers = tuple(message.headers() or ())
        records.append(Record(topic, number, message.offset(), time, message.key(), message.value(), headers))
    return records
