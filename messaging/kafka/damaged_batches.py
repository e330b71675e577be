"""Recognises librdkafka's errors about a record batch whose stored bytes have changed.

After such an error, librdkafka means to go on behind the batch, and may take its bytes for another batch with
any offset. So a reader must drop all that follows from that partition, and trust only the first error.
"""

from typing import Any

from confluent_kafka import KafkaError

RUNBOOK = "docs/runbooks.md#a-batch-is-damaged"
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
    return (
        f"{event.topic()}-{event.partition()} has a damaged batch{_where(event.offset(), broker)} "
        f"({event.error().str()}). Rebuild that replica: see {RUNBOOK}"
    )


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
