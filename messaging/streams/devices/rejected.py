"""The dead letter of a rejected payload: what the bridge writes, and what a replay reads. Pure."""

import re
from collections.abc import Mapping
from typing import NamedTuple

from messaging.security import own_users
from messaging.streams.dead_letters import MQTT_TOPIC_HEADER

KEPT_BYTES = 500
"""How much of an oversized payload its dead letter keeps. It fits the smallest limit of any stream."""
_ARRIVAL_HEADER = "dlq.mqtt.arrived"
SEQUENCE_HEADER = "dlq.mqtt.sequence"
"""Orders the payloads of one millisecond, whose dead letters may be in different partitions."""
_REASON_HEADER = "dlq.error.message"
_LONGEST_REASON = 1000
_LONGEST_TOPIC = 500
_CUT = re.compile(rb"\. Its first (\d+) of (?!\1 )\d+ bytes are kept\Z")
"""The only mark of a cut payload in stored dead letters, so the words must stay."""


class Origin(NamedTuple):
    """Where and when a rejected payload arrived."""

    topic: str
    arrived_ms: int
    is_cut: bool
    """Whether the dead letter lacks the end of the payload, or may lack that of the topic."""


def headers(
    topic: str, reason: str, arrived_ms: int, cut_from: int | None, sequence: int | None
) -> dict[str, bytes]:
    """Returns a dead letter's headers. `cut_from` is the size of a payload that is not kept whole."""
    topic = topic[:_LONGEST_TOPIC]
    reason = reason[:_LONGEST_REASON]
    if cut_from is not None:
        reason += f". Its first {min(KEPT_BYTES, cut_from)} of {cut_from} bytes are kept"
    texts = {
        MQTT_TOPIC_HEADER: topic,
        _ARRIVAL_HEADER: str(arrived_ms),
        "dlq.error.class": "validation_error",
        _REASON_HEADER: f"MQTT topic {topic}: {reason}",
        "dlq.service": own_users.BRIDGE,
    }
    if sequence is not None:
        texts[SEQUENCE_HEADER] = str(sequence)
    return {name: text.encode(errors="replace") for name, text in texts.items()}


def origin(stored: Mapping[str, bytes | None], stored_ms: int) -> Origin:
    """Reads a dead letter's headers. Earlier releases wrote no arrival time, so `stored_ms` stands in."""
    topic = (stored[MQTT_TOPIC_HEADER] or b"").decode(errors="replace")
    arrived = stored.get(_ARRIVAL_HEADER) or b""
    is_cut = len(topic) >= _LONGEST_TOPIC or bool(_CUT.search(stored.get(_REASON_HEADER) or b""))
    return Origin(topic, int(arrived) if re.fullmatch(rb"\d{1,14}", arrived) else stored_ms, is_cut)
