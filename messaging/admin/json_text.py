"""Writes decoded messages as JSON. Pure.

Bytes become Latin-1 text, NaN and infinity become strings, and lone surrogates are escaped.
"""

import json
import math
import re
from decimal import Decimal
from typing import Any

from pydantic_core import PydanticSerializationError, to_json

_SPECIAL_NUMBER = re.compile(r"(NaN|-?Infinity|-?[0-9.]+e-[0-9]+)$")
"""The numbers that Python spells differently from `json_line`."""


def json_line(content: object) -> str:
    """Return a decoded message, or a part of it, on one line, to be shown or searched."""
    try:
        line = to_json(content, inf_nan_mode="strings")
        # It reads bytes as UTF-8, which is the same as Latin-1 only for ASCII.
        if line.isascii() or line == to_json(content, inf_nan_mode="strings", bytes_mode="hex"):
            return line.decode()
    except PydanticSerializationError:
        pass
    try:
        return to_json(_plain(content)).decode()
    except (PydanticSerializationError, RecursionError):  # a lone surrogate, or hundreds of levels
        return payload_json(content)


def payload_json(content: object) -> str:
    """Return the JSON that is written to Kafka, also of what a user has given.

    Its spelling never changes, such as 1e-07: a saved record without a schema must give the same bytes again.
    """
    try:
        text = _ON_ONE_LINE.encode(content)
    except ValueError:
        text = _ON_ONE_LINE.encode(_plain(content))
    return text if text.isascii() else text.encode(errors="backslashreplace").decode()


def indented(content: object, most: int) -> str:
    """Return JSON on several lines, cut off soon after `most` characters."""
    size = 0
    parts = []
    for part in _ON_LINES.iterencode(content):
        is_string = part.endswith('"')
        parts.append(part if is_string else _SPECIAL_NUMBER.sub(lambda it: json_line(float(it[0])), part))
        size += len(part)
        if size > most:  # indentation grows with the square of the depth
            break
    return "".join(parts).encode(errors="backslashreplace").decode()


def _plain(value: Any) -> Any:
    """Return the value with only the types that JSON has."""
    if isinstance(value, dict):
        return {name: _plain(inner) for name, inner in value.items()}
    if isinstance(value, list):
        return [_plain(inner) for inner in value]
    if isinstance(value, float) and not math.isfinite(value):
        if math.isnan(value):
            return "NaN"
        return "Infinity" if value > 0 else "-Infinity"
    return _scalar(value) if isinstance(value, bytes) else value


def _scalar(value: bytes | Decimal) -> str | float:
    return float(value) if isinstance(value, Decimal) else value.decode("latin-1")


_ON_ONE_LINE = json.JSONEncoder(
    ensure_ascii=False, check_circular=False, allow_nan=False, separators=(",", ":"), default=_scalar
)
_ON_LINES = json.JSONEncoder(ensure_ascii=False, indent=2, default=_scalar)
