"""The W3C trace context of a device's message, from MQTT user properties to Kafka headers. Pure."""

import re
from collections.abc import Iterable

Trace = tuple[tuple[str, bytes], ...]
"""Kafka headers: none, `traceparent`, or that and `tracestate`."""
_PARENT = "traceparent"
_STATE = "tracestate"
_VALID_PARENT = re.compile(
    rb"(?!ff|00.{54})[0-9a-f]{2}-(?!0{32})[0-9a-f]{32}-(?!0{16})[0-9a-f]{16}-[0-9a-f]{2}(-[!-~]{0,200})?"
)
"""Only a later version than 00 may have more fields."""
_VALID_STATE = re.compile(rb"[ -~\t]{1,512}")
"""The standard asks to pass on 512 characters."""


def context(pairs: Iterable[tuple[str, bytes | None]]) -> Trace:
    """Returns the valid trace headers among user properties or headers. Of two parents, neither counts."""
    values: dict[str, list[bytes]] = {_PARENT: [], _STATE: []}
    for name, value in pairs:
        if value and name.lower() in values:
            values[name.lower()].append(value.strip(b" \t"))
    parents = set(values[_PARENT])
    if len(parents) != 1 or not _VALID_PARENT.fullmatch(parent := parents.pop()):
        return ()
    state = b",".join(values[_STATE])
    return ((_PARENT, parent), (_STATE, state)) if _VALID_STATE.fullmatch(state) else ((_PARENT, parent),)
