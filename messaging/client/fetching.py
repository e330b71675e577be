"""Passes librdkafka's events to the assigned partitions, and pauses those that cannot take more."""

import logging
from collections.abc import Callable, Mapping, Sequence
from typing import Any, Protocol

from confluent_kafka import KafkaError, KafkaException, TopicPartition

from messaging.client.damage import DamageGate, Source
from messaging.client.partition import PARTITION_END
from messaging.kafka.damaged_batches import is_damage
from messaging.kafka.offset_order import runs

log = logging.getLogger("messaging.client")

BATCH = 500
"""How many events a consumer takes from librdkafka at once."""
_FATAL_ERRORS = (
    KafkaError._FATAL,  # noqa: SLF001 - librdkafka's own codes begin like this
    KafkaError.TOPIC_AUTHORIZATION_FAILED,
    KafkaError.GROUP_AUTHORIZATION_FAILED,
    KafkaError.INVALID_GROUP_ID,
    KafkaError.INVALID_SESSION_TIMEOUT,
)


class Receiver(Protocol):
    """A partition of a consumer or of a table, as `Partition` documents it."""

    gate: DamageGate
    paused: bool

    @property
    def has_room(self) -> bool:
        """Whether a paused partition is worth fetching again."""

    def holds(self) -> bool:
        """Whether it is full."""

    def put(self, records: list[Any], /) -> None:
        """Takes fetched records, or an end-of-partition event."""


type Partitions = Mapping[tuple[str, int], Receiver]


def hand_out(
    consumer: Any, events: Sequence[Any], partitions: Partitions, brokers: Mapping[tuple[str, int], int]
) -> None:
    """Passes records to their partitions, in order; `brokers` says where each partition is fetched from."""
    holding = [key for key, partition in partitions.items() if partition.gate.is_holding]
    for key, run, is_cut in runs(events, holding, has_more=len(events) >= BATCH):
        if key is None:
            for event in run:
                _hand_out_error(event, partitions, brokers)
        elif partition := partitions.get(key):
            passed = partition.gate.admit(run, Source(consumer, key, brokers.get(key)), is_cut=is_cut)
            if passed:
                partition.put(passed)


def _hand_out_error(event: Any, partitions: Partitions, brokers: Mapping[tuple[str, int], int]) -> None:
    key = (event.topic(), event.partition())
    if event.error().code() == PARTITION_END:
        if key in partitions and partitions[key].gate.admit_end(event):
            partitions[key].put([event])
    elif not is_damage(event):
        _raise_or_log(event.error())
    elif key in partitions:
        partitions[key].gate.close(event, brokers.get(key))


def pause_or_resume(consumer: Any, partitions: Partitions, brokers: Mapping[tuple[str, int], int]) -> None:
    """Pauses each partition that is full or waits at a damaged batch, and resumes it afterwards."""
    for topic_partition, partition in partitions.items():
        partition.gate.warn_of_silence(
            topic_partition, brokers.get(topic_partition), is_paused=partition.paused
        )
        _pause_or_resume(consumer, topic_partition, partition)


def _pause_or_resume(consumer: Any, topic_partition: tuple[str, int], partition: Receiver) -> None:
    if not partition.paused:
        if partition.holds() or partition.gate.is_closed:
            _call_twice(consumer.pause, topic_partition)
            partition.paused = True
            partition.gate.note_pause()
    elif partition.has_room:
        if partition.gate.is_due:
            partition.gate.reopen(consumer, topic_partition)
        if not partition.gate.is_closed:
            _call_twice(consumer.resume, topic_partition)
            partition.paused = False


def _call_twice(method: Callable[[list[TopicPartition]], None], topic_partition: tuple[str, int]) -> None:
    """Pauses or resumes a partition. librdkafka drops such a call if a rebalance begins just then."""
    for _ in range(2):
        method([TopicPartition(*topic_partition)])


def discard(consumer: Any, seconds: float) -> None:
    """Runs the callbacks that wait or come within `seconds`. Records are left to the next consumer."""
    consumer.pause(consumer.assignment())
    while consumer.consume(BATCH, seconds):
        consumer.pause(consumer.assignment())
        seconds = 0


def is_fatal(error: Any) -> bool:
    """Whether a consumer would never receive messages again after this error."""
    return bool(error.fatal() or error.code() in _FATAL_ERRORS)


def _raise_or_log(error: Any) -> None:
    if is_fatal(error):
        raise KafkaException(error)
    log.warning("Kafka: %s", error.str())
