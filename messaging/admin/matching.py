"""Selects decoded messages by their keys, headers and fields. Pure."""

import json
import re
import struct
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from datetime import UTC, date, datetime, time, timedelta
from decimal import Decimal, InvalidOperation
from functools import cached_property, lru_cache
from typing import Any, NamedTuple, Self

from messaging.admin.json_text import json_line
from messaging.admin.topics import matches_pattern
from messaging.errors import CommandError
from messaging.languages.avro.logical import DecimalText

_DATE = re.compile(r"\d{4}-\d\d-\d\d")
_CLOCK = re.compile(r"\d\d:\d\d")
_EPOCH = datetime(1970, 1, 1, tzinfo=UTC)
_QUOTES = ('"', "'")
_FLOAT = struct.Struct("f")


class Field(NamedTuple):
    """A field of a message's value, and the pattern that it must match."""

    path: str
    pattern: str

    @classmethod
    def parse(cls, text: str) -> Self:
        """Reads PATH=VALUE."""
        path, equals, pattern = (part.strip() for part in text.partition("="))
        if not (path and equals) or path.endswith(("<", ">", "!", "~")) or pattern.startswith("="):
            raise CommandError(
                f"the field {text!r} is not PATH=VALUE, such as unit=celsius or location.room=hall. "
                "* is a wildcard in the value; there is no other comparison"
            )
        return cls(path, pattern)

    def values_in(self, message: Mapping[str, Any]) -> list[Any]:
        """The values that a message has at this path: several, if the path leads through a list."""
        value = message.get("value")
        if isinstance(value, str):
            with suppress(ValueError, RecursionError):  # JSON without a schema is shown as text
                value = json.loads(value)
        return _values_at(value, self.path)

    def is_in(self, message: Mapping[str, Any]) -> bool:
        """Whether the message has this field with a matching value. A text may be given in quotes."""
        pattern = self.pattern
        is_quoted = pattern.startswith(_QUOTES) and pattern.endswith(pattern[0], 1)
        for value in self.values_in(message):
            if _is_value(value, pattern):
                return True
            if is_quoted and isinstance(value, str) and is_whole(value, pattern[1:-1]):
                return True
        return False


@dataclass(frozen=True, kw_only=True)
class Match:
    """What a message must match. One of the keys and one of the values is enough."""

    keys: Sequence[str] = ()
    """The whole key, or the whole value of one of its fields."""
    headers: Sequence[str] = ()
    """As NAME=PATTERN, for a header's whole value."""
    fields: Sequence[Field] = ()
    values: Sequence[str] = ()
    """A part of the value's text. Empty ones do not count."""

    @cached_property
    def parts(self) -> set[str]:
        """The parts of a message that it looks at."""
        is_used = {"key": self.keys, "headers": self.headers, "value": self.fields or any(self.values)}
        return {part for part, used in is_used.items() if used}

    def __call__(self, message: Mapping[str, Any]) -> bool:
        """Checks a decoded message."""
        if self.keys:
            key = message.get("key", message.get("keyBase64"))
            for pattern in self.keys:
                if _is_key(key, pattern):
                    break
            else:
                return False
        for header in self.headers:
            if not has_header(message, header):
                return False
        for field in self.fields:
            if not field.is_in(message):
                return False
        return not any(self.values) or has_any(text_of(message, "value"), self.values)

    def in_parts(self) -> Self:
        """The match for which a part of the key, of a header or of a field is enough."""
        headers = (header.partition("=") for header in self.headers)
        return replace(
            self,
            keys=[_anywhere(key) for key in self.keys],
            headers=[f"{name}={_anywhere(pattern)}" for name, _, pattern in headers],
            fields=[Field(path, _anywhere(pattern)) for path, pattern in self.fields],
        )


def text_of(message: Mapping[str, Any], part: str) -> str:
    """Returns the key or value of a decoded message or header as text."""
    return _text(message[part] if part in message else message.get(f"{part}Base64"))


def has_any(text: str, parts: Sequence[str]) -> bool:
    """Whether a text has one of these parts or patterns. Empty ones do not count."""
    return any(matches_pattern(text, part) for part in parts if part)


def is_whole(text: str, pattern: str) -> bool:
    """Whether a pattern matches a whole text. `*` stands for any characters, and is the only wildcard."""
    if "*" not in pattern:
        return text == pattern
    first, *middle, last = pattern.split("*")
    if not text.startswith(first):
        return False
    position = len(first)
    for part in middle:
        if (found := text.find(part, position)) < 0:
            return False
        position = found + len(part)
    return text[position:].endswith(last)


def _text(value: Any) -> str:
    return value if isinstance(value, str) else json_line(value)


def spelling(value: Any) -> str:
    """Returns a field's value as a pattern spells it: as it is shown, but bytes and NaN without quotes."""
    if isinstance(value, str):
        return value
    text = json_line(value)
    return json.loads(text) if text[0] == '"' else text


def _anywhere(pattern: str) -> str:
    return pattern and f"*{pattern.strip('*')}*"


def _is_key(key: Any, pattern: str) -> bool:
    if not isinstance(key, (dict, list)):
        return _is_value(key, pattern)
    # Only a pattern that is written as JSON is held against that: others would match the fields' names.
    if '"' in pattern and is_whole(_text(key), pattern):
        return True
    parts = key.values() if isinstance(key, dict) else key
    return any(_is_key(part, pattern) for part in parts)


def has_header(message: Mapping[str, Any], wanted: str) -> bool:
    """Whether a message has a header that matches NAME or NAME=PATTERN."""
    name, _, pattern = wanted.partition("=")
    return any(
        is_whole(header["name"], name) and is_whole(text_of(header, "value"), pattern or "*")
        for header in message.get("headers", ())
    )


def _is_value(value: Any, pattern: str) -> bool:
    """Numbers are compared as numbers, so 21 is 21.0, and times as times. No wildcard matches null."""
    if value is None:
        return pattern == "null"
    if is_whole(spelling(value), pattern) or _is_time(value, pattern):
        return True
    if type(value) not in (int, float, DecimalText):
        return False
    spellings = (str(value), _as_typed(value) if isinstance(value, float) else str(value))
    try:
        return Decimal(pattern) in map(Decimal, spellings)
    except InvalidOperation:
        return any(is_whole(text, pattern) for text in spellings)


def _as_typed(value: float) -> str:
    """The shortest number that a float of 32 bits stores as this value: 21.3 for 21.299999237060547."""
    with suppress(OverflowError):
        if _FLOAT.unpack(_FLOAT.pack(value))[0] != value:
            return str(value)
        for digits in range(1, 10):
            text = f"{value:.{digits}g}"
            if _FLOAT.unpack(_FLOAT.pack(float(text)))[0] == value:
                return str(float(text))
    return str(value)


def _is_time(value: Any, pattern: str) -> bool:
    """Whether a date or a time in ISO 8601 is this text, or this number in one of Avro's units."""
    micros = _microseconds(pattern)
    if micros is None:
        return False
    if isinstance(value, str):
        return bool(_DATE.match(value) and _DATE.match(pattern)) and _microseconds(value) == micros
    if type(value) is not int:
        return False
    if _DATE.fullmatch(pattern) and value == (date.fromisoformat(pattern) - _EPOCH.date()).days:
        return True
    return micros in (value * 1000, value) or micros * 1000 == value


@lru_cache(256)
def _microseconds(text: str) -> int | None:
    """Since 1970 for a date, which is in UTC unless it names a zone; since midnight for a time of day."""
    with suppress(ValueError):
        if _DATE.match(text):
            moment = datetime.fromisoformat(text)
        elif _CLOCK.match(text):
            moment = datetime.combine(_EPOCH, time.fromisoformat(text))
        else:
            return None
        return (moment.replace(tzinfo=moment.tzinfo or UTC) - _EPOCH) // timedelta(microseconds=1)
    return None


def _values_at(value: Any, path: str | None) -> list[Any]:
    if isinstance(value, list):
        return [inner for item in value for inner in _values_at(item, path)]
    if path is None:
        return [value]
    values = []
    if isinstance(value, dict):
        for name, rest in _first_steps(path):
            if name in value:
                values += _values_at(value[name], rest)
    return values


@lru_cache(256)
def _first_steps(path: str) -> list[tuple[str, str | None]]:
    """Each name that a path may begin with, and the path behind it: a name may have dots of its own."""
    return [*((path[:at], path[at + 1 :]) for at, letter in enumerate(path) if letter == "."), (path, None)]
