"""Reads payloads as JSON or as bare values, and spells the time of arrival for a field. Pure."""

import json
import math
import re
from contextlib import suppress
from datetime import UTC, datetime, timedelta
from functools import cache
from typing import Any

from messaging.languages.interface import MOST_COLLECTIONS, TooLargeError, WireError, check_payload_limits
from messaging.languages.shape import Kind, Shape
from messaging.streams.model import PayloadRules
from messaging.texts.documents import load_json
from messaging.texts.numbers import exact_number
from messaging.texts.text import shown

MOST_ELEMENTS = 1000
"""The most elements that an array may have if it is split into records."""
_STRING_OR_MARK = re.compile(rb'"(?:[^"\\]++|\\.)*+"?|([,:])|([\[{])', re.DOTALL)
_WHOLE = re.compile(r"[-+]?[0-9]{1,40}")
_NUMBER = re.compile(r"[-+]?([0-9]++\.?[0-9]*+|\.[0-9]++)([eE][-+]?[0-9]++)?")
_NO_VALUE = ("nan", "none", "null")
_PADDING = " \t\r\n\0"
"""Stripped from a bare value. Firmware in C may send the NUL that ends its string."""
_EPOCH = datetime(1970, 1, 1, tzinfo=UTC)


def json_of(payload: bytes) -> Any:
    """Parses a payload, unless its values would take too much memory."""
    if len(payload) > MOST_COLLECTIONS:
        _count_values(payload)
    try:
        return load_json(payload.decode().removeprefix("\N{BYTE ORDER MARK}"), cls=_decoder)
    except ValueError as error:
        raise WireError(f"it is not valid JSON in UTF-8: {error}") from None


def contents(payload: bytes, rules: PayloadRules, message: Shape) -> list[Any]:
    """Parses a payload into the content of each of its records."""
    if rules.field:
        kinds = _field(message, rules.field).kinds
        text = _text(payload)
        takes_array = rules.split or Kind.LIST in kinds
        if not text.startswith(("{", "[") if takes_array else "{"):
            return [{rules.field: _bare(text, rules.field, kinds)}]
    content = json_of(payload)
    elements = content if rules.split and isinstance(content, list) else [content]
    if len(elements) > MOST_ELEMENTS:
        raise TooLargeError(f"it has {len(elements):,} elements, and may have {MOST_ELEMENTS:,}")
    return [
        {rules.field: element} if rules.field and not isinstance(element, dict) else element
        for element in elements
    ]


def time_for(message: Shape, name: str, milliseconds: int) -> int | str:
    """Returns a time in the unit of a field, or as ISO text if the field takes no such number."""
    shape = _field(message, name)
    if Kind.NUMBER in shape.kinds:
        for part in shape.with_parts:
            if part.ticks_per_ms:
                return milliseconds * part.ticks_per_ms
    moment = _EPOCH + timedelta(milliseconds=milliseconds)
    return moment.isoformat(timespec="milliseconds").replace("+00:00", "Z")


@cache
def _decoder() -> json.JSONDecoder:
    """Given `parse_float`, `json.loads` builds a decoder at each call, which takes longer than a reading."""
    return json.JSONDecoder(parse_float=exact_number)


def _field(message: Shape, name: str) -> Shape:
    if name not in message.fields:  # `pulumi up` may register the schema after it has started the bridge
        raise WireError(f"the schema has no field {name}")
    return message.fields[name]


def _count_values(payload: bytes) -> None:
    collections = payload.count(b"[") + payload.count(b"{")
    try:
        check_payload_limits(collections + payload.count(b",") + payload.count(b":"), collections)
    except TooLargeError:  # the marks may be inside strings
        counts = [0, 0, 0]
        for match in _STRING_OR_MARK.finditer(payload):
            counts[match.lastindex or 0] += 1
            strings, separators, collections = counts
            check_payload_limits(max(strings, separators + collections), collections)


def _text(payload: bytes) -> str:
    try:
        text = payload.decode("utf-8-sig").strip(_PADDING)
    except ValueError as error:
        raise WireError(f"it is not valid UTF-8: {error}") from None
    if not text:
        raise WireError("it is empty")
    return text


def _bare(text: str, name: str, kinds: set[Kind]) -> Any:
    """The field's type decides: 007 is 7 in a number, and stays 007 in a string."""
    if Kind.NUMBER in kinds and _NUMBER.fullmatch(text) and math.isfinite(float(text)):
        with suppress(ValueError):  # an exponent that no number has
            return int(text) if _WHOLE.fullmatch(text) else exact_number(text)
    if Kind.BOOLEAN in kinds and text.lower() in ("true", "false"):
        return text.lower() == "true"
    if Kind.TEXT in kinds or Kind.NOTATION in kinds:
        return text
    if Kind.NULL in kinds and text.lower() in _NO_VALUE:
        return None
    expected = " or ".join(sorted(kind.name.lower() for kind in kinds))
    raise WireError(f"it is {shown(text)}, and {name} takes: {expected}")
