"""Fills the well-known types that have a notation of their own in JSON, such as a Timestamp or a Struct.

Each Protobuf library accepts different malformed texts, and writes values that it cannot read back. So this
module checks them, and the Node.js client has the same checks.
"""

import math
import re
from collections.abc import Iterator, Mapping
from datetime import datetime
from decimal import Decimal
from typing import Any

from google.protobuf import json_format

from messaging.texts.numbers import EXACT_BELOW, is_lost_in_double
from messaging.texts.text import shown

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


def fill(message: Any, value: Any, path: str, levels: int, *, is_json: bool) -> Iterator[str]:
    """Yields the fault, if any; raises a RecursionError if the value is more than `levels` deep.

    JSON from people and devices may have each notation that Python's library tolerates.
    """
    name = message.DESCRIPTOR.name
    try:
        if name == "Timestamp" and isinstance(value, datetime) and value.tzinfo:
            message.FromDatetime(value)
            return
        if name.endswith(("Int32Value", "Int64Value")) and isinstance(value, float | Decimal):
            _require_whole(value)
        if is_json or name not in _NOTATIONS or re.fullmatch(_NOTATIONS[name], value, re.ASCII):
            json_format.ParseDict(_plain(value, levels), message)
            return
    except _RoundedError:
        yield f"{path} has a whole number beyond 2^53, which a {name} would round"
        return
    except (json_format.Error, TypeError, ValueError, AttributeError, OverflowError):
        pass
    yield f"{path} is {shown(value)}, and takes {_EXPECTED.get(name, f'the JSON of a {name}')}"


def _require_whole(value: float | Decimal) -> None:
    if math.isfinite(value) and not -EXACT_BELOW < value < EXACT_BELOW:
        raise _RoundedError
    if value != int(value):
        raise ValueError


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
