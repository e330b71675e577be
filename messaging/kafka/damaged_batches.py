"""Recognises librdkafka's errors about a record batch whose stored bytes have changed.

After such an error, librdkafka means to go on behind the batch, and may take its bytes for another batch with
any offset. So a reader must drop all that follows from that partition, and trust only the first error.
"""

from contextlib import suppress
from typing import Any

from confluent_kafka import KafkaError, KafkaException, TopicPartition

RUNBOOK = "docs/runbooks/disks.md#a-batch-is-damaged"
_END_SECONDS = 2.0
_CODES = (
    KafkaError._BAD_MSG,  # noqa: SLF001 - a wrong checksum; librdkafka's own codes begin like this
    KafkaError._BAD_COMPRESSION,  # noqa: SLF001
    KafkaError._NOT_IMPLEMENTED,  # noqa: SLF001 - an unknown format or compression
    KafkaError.INVALID_MSG,  # the broker itself cannot read its log there
)


def is_damage(event: Any) -> bool:
    """Returns whether an event of a consumer reports a damaged batch."""
    error = event.error()
    return error is not None and error.code() in _CODES and event.topic() is not None


def description(event: Any, broker: int | None) -> str:
    """Returns where the damaged batch is, and what to do."""
    return located((event.topic(), event.partition()), event.offset(), broker, event.error().str())


def located(partition: tuple[str, int], offset: int | None, broker: int | None, damage: str) -> str:
    """Returns where a batch with this damage is, and what to do."""
    topic, number = partition
    return (
        f"{topic}-{number} has a damaged batch{_where(offset, broker)} ({damage}). "
        f"Rebuild that replica: see {RUNBOOK}"
    )


def log_end(consumer: Any, partition: tuple[str, int], *, cached: bool) -> int | None:
    """Returns the high watermark of the last fetch, or else asks the leader; None if it is unknown."""
    with suppress(KafkaException):
        marks = consumer.get_watermark_offsets(TopicPartition(*partition), _END_SECONDS, cached)
        if marks and marks[1] >= 0:
            return int(marks[1])
    return None


def silence(partition: tuple[str, int], offset: int | None, broker: int | None, seconds: float) -> str:
    """Returns what to do about a partition that gives neither records nor its end."""
    topic, number = partition
    return (
        f"Kafka gave no records of {topic}-{number}{_where(offset, broker)} for {seconds:.0f} s. "
        f"If `messaging health` finds no fault, that replica may be damaged: see {RUNBOOK}"
    )


def _where(offset: int | None, broker: int | None) -> str:
    at_offset = "" if offset is None else f" at offset {offset}"
    return at_offset + ("" if broker is None else f" on broker {broker}")
