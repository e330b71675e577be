"""Fills the well-known types that have a notation of their own in JSON, such as a Timestamp or a Struct.

Each Protobuf library accepts different malformed texts, and writes values that it cannot read back. So this
module checks them, and the Node.js client has the same checks.
"""

import math
import re
from collections.abc import Mapping
from datetime import UTC, datetime, timedelta
from decimal import Decimal
from typing import Any

from google.protobuf import json_format

from messaging.texts.numbers import is_lost_in_double
from messaging.texts.text import shown

_EPOCH = datetime(1970, 1, 1, tzinfo=UTC)
_SECONDS = range(-62_135_596_800, 253_402_300_800)
"""The years 1 to 9999."""
_HOUR_AND_MINUTE = r"([01]\d|2[0-3]):[0-5]\d"
_NOTATIONS = {
    "Timestamp": rf"\d{{4}}-\d\d-\d\dT{_HOUR_AND_MINUTE}:[0-5]\d(\.\d{{1,9}})?(Z|[+-]{_HOUR_AND_MINUTE})",
    "Duration": r"-?\d+(\.\d{1,9})?s",
    "FieldMask": r"[^_\x80-\U0010ffff]*",
}
_EXPECTED = {
    "Timestamp": 'a time with its zone, such as "2026-01-31T12:00:00Z"',
    "Duration": 'seconds as text, such as "1.5s"',
    "FieldMask": 'paths in camel case, such as "id,place.roomName"',
}


class _RoundedError(ValueError):
    """A double cannot hold an integer exactly."""


def time_of(timestamp: Any) -> datetime:
    """A Timestamp as a time in UTC; raises a ValueError if it is invalid."""
    seconds, nanos = timestamp.seconds, timestamp.nanos
    if seconds not in _SECONDS or not 0 <= nanos < 10**9:
        timestamp.ToDatetime()  # says what is wrong; for a valid one it takes three times as long
    return _EPOCH + timedelta(0, seconds, nanos // 1000)


def fields_of_time(time: datetime) -> dict[str, int] | None:
    """The fields of a time's Timestamp; None if it has no zone, or is out of range in UTC."""
    if time.utcoffset() is None:
        return None
    since = time - _EPOCH
    seconds = since.days * 86400 + since.seconds
    return {"seconds": seconds, "nanos": since.microseconds * 1000} if seconds in _SECONDS else None


def fill(message: Any, value: Any, levels: int, *, is_json: bool) -> str:
    """Returns what is wrong with the value, if anything; raises a RecursionError past so many `levels`.

    JSON from people and devices may have each notation that Python's library tolerates.
    """
    name = message.DESCRIPTOR.name
    try:
        if is_json or name not in _NOTATIONS or re.fullmatch(_NOTATIONS[name], value, re.ASCII):
            json_format.ParseDict(_plain(value, levels), message)
            return ""
    except _RoundedError:
        return f"has a whole number beyond 2^53, which a {name} would round"
    except (json_format.Error, TypeError, ValueError, AttributeError, OverflowError):
        pass
    return f"is {shown(value)}, and takes {_EXPECTED.get(name, f'the JSON of a {name}')}"


def _plain(value: Any, levels: int) -> Any:
    """Returns JSON with doubles; raises a TypeError or a ValueError for what could not be read back."""
    if levels < 0:
        raise RecursionError
    if isinstance(value, Mapping):
        return {_plain(name, levels): _plain(part, levels - 1) for name, part in value.items()}
    if isinstance(value, list | tuple):
        return [_plain(part, levels - 1) for part in value]
    if (isinstance(value, int) and float(value) != value) or is_lost_in_double(value):
        raise _RoundedError
    if isinstance(value, str):
        value.encode()  # refuses half a surrogate pair
    elif isinstance(value, float | Decimal) and math.isfinite(value):
        return float(value)
    elif not isinstance(value, int | None):
        raise TypeError
    return value
