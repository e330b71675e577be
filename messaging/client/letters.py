"""Dead letters as docs/reference/dead-letters.md defines them: their queue and headers. Pure."""

from collections.abc import Container
from functools import cache
from typing import Any

from messaging.client import tracebacks
from messaging.client.errors import InvalidMessage, Unreadable
from messaging.streams import dead_letters
from messaging.streams.dead_letters import TRACEBACK_HEADER, DeadLetterClass, queue_name

Headers = list[tuple[str, bytes | None]]
LONGEST_REASON = 1000
"""In characters. A dead letter is larger than its original, and must still fit into its queue."""
_SOURCE = ("dlq.source.topic", "dlq.source.partition", "dlq.source.offset", "dlq.source.timestamp")
_ERROR = ("dlq.error.class", "dlq.error.message", TRACEBACK_HEADER)
_OWN = {*_SOURCE, *_ERROR, "dlq.attempt", "dlq.group", "dlq.service"}
_FATAL = (MemoryError, RecursionError, SystemExit)
"""Errors that would end the consumer."""


def class_of(error: BaseException) -> DeadLetterClass:
    """The dead letter class of an error."""
    if isinstance(error, (Unreadable, *_FATAL)):
        return DeadLetterClass.POISON
    if isinstance(error, InvalidMessage):
        return DeadLetterClass.VALIDATION_ERROR
    return DeadLetterClass.PROCESSING_ERROR


@cache
def stream_of(topic: str) -> str:
    """The stream of a topic: the topic itself, or the stream of a dead letter queue."""
    return (dead_letters.stream_of(topic) or (topic,))[0]


def is_queue(topic: str) -> bool:
    """Whether a topic is a dead letter queue."""
    return stream_of(topic) != topic


def queue_of(queue: str, absent: Container[str]) -> str:
    """The queue for a dead letter: the general one if its own does not exist."""
    return queue_name(stream_of(queue), DeadLetterClass.GENERAL) if queue in absent else queue


def is_for_another(record: Any, group: str) -> bool:
    """Whether a record was replayed to its stream for another consumer group.

    Dead letters and messages in other topics may have the same headers, but are for everybody who reads them.
    """
    if not (pairs := record.headers()):
        return False
    headers = dict(pairs)
    target = headers.get("dlq.group")
    if not target or target == group.encode() or "dlq.error.class" in headers:
        return False
    topic = record.topic()
    return not is_queue(topic) and headers.get("dlq.source.topic") in (None, topic.encode())


def dead_letter(record: Any, error: BaseException, attempt: int, group: str, service: str) -> dict[str, Any]:
    """Builds the dead letter for a stream's record of confluent-kafka that has failed `attempt` times."""
    headers: Headers = record.headers() or []
    topic = record.topic()
    source = (topic, record.partition(), record.offset(), record.timestamp()[1])
    dlq_headers = {name: str(value).encode() for name, value in zip(_SOURCE, source, strict=True)}
    error_class = class_of(error)
    reason = f"{type(error).__name__}: {error}"[:LONGEST_REASON]
    added = {
        "dlq.error.class": error_class or "general",
        "dlq.error.message": reason,
        "dlq.attempt": str(attempt),
        "dlq.group": group,
    } | ({"dlq.service": service} if service else {})
    dlq_headers |= {name: text.encode(errors="replace") for name, text in added.items()}
    if tracebacks.is_useful(error):
        dlq_headers[TRACEBACK_HEADER] = tracebacks.for_dead_letter(error)
    return {
        "topic": queue_name(topic, error_class),
        "key": record.key(),
        "value": record.value(),
        "headers": [header for header in headers if header[0] not in _OWN] + list(dlq_headers.items()),
    }
