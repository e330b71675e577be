"""Passes librdkafka's events to the assigned partitions, and pauses those that cannot take more."""

import logging
from collections.abc import Callable, Iterable, Mapping
from itertools import groupby
from typing import Any

from confluent_kafka import KafkaError, KafkaException, TopicPartition

from messaging.client.partition import PARTITION_END, AssignedPartition
from messaging.kafka.damaged_batches import is_damage

log = logging.getLogger("messaging.client")

_FATAL_ERRORS = (
    KafkaError._FATAL,  # noqa: SLF001 - librdkafka's own codes begin like this
    KafkaError.TOPIC_AUTHORIZATION_FAILED,
    KafkaError.GROUP_AUTHORIZATION_FAILED,
    KafkaError.INVALID_GROUP_ID,
    KafkaError.INVALID_SESSION_TIMEOUT,
)
"""Errors after which a consumer would never receive messages again."""
Partitions = Mapping[tuple[str, int], AssignedPartition]


def hand_out(events: Iterable[Any], partitions: Partitions, brokers: Mapping[tuple[str, int], int]) -> None:
    """Passes records to their partitions, in order; `brokers` says where each partition is fetched from."""
    for topic_partition, run in groupby(events, _topic_partition):
        if topic_partition is None:
            for event in run:
                if not is_damage(event):
                    _raise_or_log(event.error())
                elif (damaged := (event.topic(), event.partition())) in partitions:
                    partitions[damaged].gate.close(event, brokers.get(damaged))
        elif (partition := partitions.get(topic_partition)) and partition.gate.admit(records := list(run)):
            partition.put(records)


def pause_or_resume(consumer: Any, partitions: Partitions, brokers: Mapping[tuple[str, int], int]) -> None:
    """Pauses each partition that is full or waits at a damaged batch, and resumes it afterwards."""
    for topic_partition, partition in partitions.items():
        partition.gate.warn_of_silence(
            topic_partition, brokers.get(topic_partition), is_paused=partition.paused
        )
        _pause_or_resume(consumer, topic_partition, partition)


def _pause_or_resume(consumer: Any, topic_partition: tuple[str, int], partition: AssignedPartition) -> None:
    if not partition.paused:
        if partition.holds() or partition.gate.is_closed:
            _call_twice(consumer.pause, topic_partition)
            partition.paused = True
    elif not partition.holds(0.25):
        if partition.gate.is_due:
            partition.gate.reopen(consumer)
        if not partition.gate.is_closed:
            _call_twice(consumer.resume, topic_partition)
            partition.paused = False


def _call_twice(method: Callable[[list[TopicPartition]], None], topic_partition: tuple[str, int]) -> None:
    """Pauses or resumes a partition. librdkafka drops such a call if a rebalance begins just then."""
    for _ in range(2):
        method([TopicPartition(*topic_partition)])


def _topic_partition(record: Any) -> tuple[str, int] | None:
    """The partition of a record or of an end-of-partition event; None for an error."""
    error = record.error()
    return None if error and error.code() != PARTITION_END else (record.topic(), record.partition())


def _raise_or_log(error: Any) -> None:
    if error.fatal() or error.code() in _FATAL_ERRORS:
        raise KafkaException(error)
    log.warning("Kafka: %s", error.str())
