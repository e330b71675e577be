"""Reads a partition from its beginning if it was added while the consumer ran.

With `auto.offset.reset=latest`, the group would skip what is written to it before the group has found it.
"""

import logging
from collections.abc import Mapping, Sequence
from typing import Any

from confluent_kafka import OFFSET_BEGINNING, KafkaException

log = logging.getLogger("messaging.client")

_ANSWER_SECONDS = 10.0


def starts_at_beginning(kafka: Mapping[str, Any]) -> bool:
    """Returns whether a consumer reads a partition from its beginning if its group has no offset there."""
    return str(kafka.get("auto.offset.reset")).lower() in ("earliest", "smallest", "beginning")


def assign(
    consumer: Any, kafka: Mapping[str, Any], assigned: Sequence[Any], counts: Mapping[str, int]
) -> None:
    """Carries out an assignment that has added partitions without offsets; leaves others to confluent-kafka.

    `counts` has the number of partitions that each topic had at the consumer's start.
    """
    if starts_at_beginning(kafka):
        return
    added = {
        (partition.topic, partition.partition): partition
        for partition in assigned
        if partition.topic in counts and partition.partition >= counts[partition.topic]
    }
    try:
        committed = consumer.committed([*added.values()], _ANSWER_SECONDS) if added else []
        unread = [(at.topic, at.partition) for at in committed if at.offset < 0]
    except KafkaException as error:  # repeating messages is better than skipping them
        log.warning("added partitions are read from their beginning: their offsets are unknown: %s", error)
        unread = [*added]
    for key in unread:
        added[key].offset = OFFSET_BEGINNING
    if unread:
        is_cooperative = "cooperative" in kafka.get("partition.assignment.strategy", "cooperative")
        (consumer.incremental_assign if is_cooperative else consumer.assign)(assigned)
