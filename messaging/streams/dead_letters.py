"""Dead letter queues: their classes and names, and the headers of dead letters. Pure.

docs/reference/dead-letters.md has the contract for everybody who writes or reads dead letters.
"""

from collections.abc import Iterable
from enum import StrEnum

SUFFIX = ".dlq"
"""The suffix of a stream's dead letter queues."""
MQTT_TOPIC_HEADER = "dlq.mqtt.topic"
"""Marks a payload that the bridge has rejected, and that never was a message of its stream."""
TRACEBACK_HEADER = "dlq.error.traceback"


class DeadLetterClass(StrEnum):
    """Why a message could not be processed; each class has a queue."""

    GENERAL = ""
    """No other class fits, or retries were used up."""
    VALIDATION_ERROR = "validation_error"
    """The message does not match its schema or breaks a rule about its content."""
    PROCESSING_ERROR = "processing_error"
    """The message is valid, but its processing failed."""
    POISON = "poison"
    """The message cannot be decoded, or crashes the consumer."""


def queue_name(stream: str, error_class: DeadLetterClass) -> str:
    """The name of a stream's dead letter queue for a class."""
    return f"{stream}{SUFFIX}.{error_class}" if error_class else f"{stream}{SUFFIX}"


def stream_of(topic: str) -> tuple[str, str] | None:
    """The stream and class (or ``general``) of a dead letter queue; None for other topics."""
    for error_class in DeadLetterClass:
        stream = topic.removesuffix(queue_name("", error_class))
        if stream not in ("", topic):
            return stream, error_class or "general"
    return None


def queue_names(stream: str, classes: Iterable[DeadLetterClass] = DeadLetterClass) -> tuple[str, ...]:
    """The names of a stream's queues for these classes, by default all four."""
    return tuple(queue_name(stream, error_class) for error_class in classes)
