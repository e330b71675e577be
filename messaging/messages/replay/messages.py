"""Turns a dead letter back into its message. Pure."""

from collections.abc import Collection, Mapping, Sequence
from enum import Enum
from itertools import chain
from typing import Any, NamedTuple

import cramjam

from messaging.admin.model import Record
from messaging.streams.dead_letters import MQTT_TOPIC_HEADER

COUNT_HEADER = "dlq.replays"
"""How often a message was replayed; clients keep it like any other header."""
ARRIVAL_HEADER = "mqtt.arrived"
"""On the records of a replayed MQTT payload: when the bridge got it, in milliseconds."""
OFFSET_HEADER = "mqtt.dlq.offset"
"""On the same records. It orders payloads that arrived in one millisecond."""
SEQUENCE_HEADER = "mqtt.sequence"
"""Does so in place of the offset, and across partitions, if the dead letter has a sequence number."""
OWN_HEADERS = "dlq."
TARGET_HEADERS = ("dlq.group", "dlq.source.topic")
"""Kept on a message for a single consumer group: the platform's clients of other groups skip it."""
_FRAME, _HEADER_FRAME = 100, 10
"""Bytes that Kafka's format adds at most to a batch with one record, and to each of its headers."""


class Fate(Enum):
    """What a replay does with a dead letter. The values appear in the command's JSON."""

    REPLAYED = "goes"
    REPLAYED_WITH_OTHER = "done: replayed for all groups with another letter"
    COPY = "done: a copy of another dead letter"
    COPY_OF_UNCHOSEN = "stays: a copy of a dead letter that is not chosen"
    DISMISSED = "is dismissed"
    NOT_CHOSEN = "stays: not chosen"
    TOO_OFTEN = "skipped: replayed {replays} times already"
    PAYLOAD = "stays: a rejected MQTT payload is no message of the stream"
    MISFIT = "stays: the MQTT payload still does not fit"
    CUT = "stays: only the beginning of the MQTT payload or topic was kept"
    NO_KEY = "stays: a compacted stream needs a key"
    OUTDATED = "stays: its key has a later record"
    DELETED = "stays: its key was deleted from the stream"
    UNDECIDED = "stays: its key was just written"

    @property
    def is_done(self) -> bool:
        """Whether the ledger records the dead letter as done, so that no replay sends it."""
        return self in (Fate.REPLAYED, Fate.REPLAYED_WITH_OTHER, Fate.COPY, Fate.DISMISSED)


class Decision(NamedTuple):
    """A dead letter, its fate, and the messages that it is replayed as: one, unless it is an MQTT payload."""

    record: Record
    fate: Fate
    messages: Sequence[Mapping[str, Any]] = ()


def is_payload(record: Record) -> bool:
    """Return whether a dead letter is an MQTT payload that the bridge has rejected."""
    return record.header(MQTT_TOPIC_HEADER) is not None


def replays(record: Record) -> int:
    """Return how often a message was replayed."""
    count = record.header(COUNT_HEADER) or b""
    return int(count) if count.isdigit() else 0


def group_of(record: Record, readers: Collection[str]) -> str:
    """Return the consumer group that failed on a message, if it still reads the stream."""
    group = (record.header("dlq.group") or b"").decode(errors="replace")
    return group if group in readers else ""


def message(record: Record, partitions: int, readers: Collection[str] = ()) -> dict[str, Any]:
    """The original message of a dead letter, with a count of replays instead of headers about its failure."""
    target = TARGET_HEADERS if group_of(record, readers) else ()
    kept = [
        (name, value) for name, value in record.headers if name in target or not name.startswith(OWN_HEADERS)
    ]
    source = record.header("dlq.source.partition") or b""
    number = int(source) if source.isdigit() else partitions
    return {
        "key": record.key,
        "value": record.value,
        "headers": [*kept, (COUNT_HEADER, str(replays(record) + 1).encode())],
        **({"partition": number} if number < partitions else {}),
    }


def needed_limit(message: Mapping[str, Any], limit: int) -> int:
    """Return the `max.message.bytes` that a topic needs for a message: its present limit, or more.

    A replayed message has one header more than the original, and may be compressed differently.
    """
    headers = message["headers"]
    parts = [message["key"], message["value"], *chain.from_iterable(headers)]
    content = b"".join([part.encode() if isinstance(part, str) else part or b"" for part in parts])
    frame = _FRAME + _HEADER_FRAME * len(headers)
    if len(content) + frame <= limit:
        return limit
    packed = len(cramjam.snappy.compress_raw(content)) * 11 // 10  # libraries differ by a few percent
    size = min(len(content), packed) + frame
    return limit if size <= limit else -(-size // 1024) * 1024
