"""Keys, values and headers as pages show them: like `messaging topic consume`, but shortened.

No payload may make a page fail or slow. Pure: the caller provides the schemas.
"""

import codecs
import re
from collections.abc import Callable
from dataclasses import dataclass
from functools import lru_cache
from typing import Any, NamedTuple

from messaging.admin.codec import readable
from messaging.admin.json_text import indented, json_line
from messaging.admin.model import Record
from messaging.admin.record import name_of
from messaging.registry.wire import HEADER, Coder, WireError, id_of

MAX_TEXT = 16 * 1024
# Larger payloads are not parsed: the Python objects would need many times their size.
MAX_PARSED_BYTES = 128 * 1024

_TOO_LARGE = f"too large to decode: more than {MAX_PARSED_BYTES} bytes"
_MAX_PREVIEW = 200
_MAX_CHARACTER_BYTES = 4
_BINARY_CONTROLS = bytes(set(range(32)) - {9, 10, 13})
_SPACE_IN_JSON = re.compile(r"(?<=[,:]) ")


@dataclass(frozen=True, kw_only=True)
class Decoded:
    """Readable text; `size` is the number of original bytes."""

    format: str
    """``avro``, ``protobuf``, ``json``, ``text``, ``hex``, ``empty`` (no bytes) or ``null`` (a tombstone)."""
    text: str
    size: int
    schema_id: int | None = None
    truncated: bool = False
    note: str | None = None
    """Why the bytes could not be decoded further."""
    preview: str = ""
    """The text on one line; for a key with a single field, that field's value."""


SchemaLookup = Callable[[int], tuple[Coder | None, str | None]]
"""Returns the schema with an id, or the reason why there is none."""


class TopicSchemas(NamedTuple):
    """How a topic's keys and values are decoded; None where they have no wire format."""

    of_key: Callable[[Record], SchemaLookup | None] = lambda _: None
    of_values: SchemaLookup | None = None


class _Content(NamedTuple):
    format: str
    value: Any = None
    schema_id: int | None = None
    note: str | None = None


def decode(
    data: bytes | None, schemas: SchemaLookup | None = None, *, most: int = MAX_TEXT, is_key: bool = False
) -> Decoded:
    """Return `data` in at most `most` characters; without `schemas`, it has no wire format."""
    if not data:
        return Decoded(format="null" if data is None else "empty", text="", size=0)
    content = _content(data, schemas, most)
    if content.format == "hex":
        text = data[: most // 8].hex(" ")
        is_cut = len(data) > most // 8
    else:
        text = _text(content.value, most, quoted=content.schema_id is not None)
        is_cut = len(text) > most
    short = _text(name_of(content.value), 2 * _MAX_PREVIEW) if is_key and content.value is not None else text
    return Decoded(
        format=content.format,
        text=text[:most],
        size=len(data),
        schema_id=content.schema_id,
        truncated=is_cut,
        note=content.note and content.note[:300],
        preview=" ".join(short[: 2 * _MAX_PREVIEW].split())[:_MAX_PREVIEW],
    )


def contains_text(
    data: bytes | None, query: str, schemas: SchemaLookup | None = None, problems: set[str] | None = None
) -> bool:
    """Whether the text of `data` contains `query`; spaces after commas and colons in JSON do not matter.

    `problems` gets the reason if only the raw bytes could be searched.
    """
    if not data:
        return False
    content = _content(data, schemas) if len(data) <= MAX_PARSED_BYTES else _Content("hex")
    if content.format == "hex":
        if content.note and problems == set():  # one reason is enough
            problems.add(content.note)
        return query.encode(errors="replace") in data or query in data[:MAX_PARSED_BYTES].hex(" ")
    try:
        text = content.value if isinstance(content.value, str) else json_line(content.value)
    except RecursionError:
        return query.encode(errors="replace") in data
    return query in text or _without_spaces(query) in text


@lru_cache(16)
def _without_spaces(query: str) -> str:
    return _SPACE_IN_JSON.sub("", query)


def whole_value(data: bytes | None, schemas: SchemaLookup | None, problems: set[str]) -> Any:
    """Return the value of `data`, or None; `problems` gets the reason if it could not be decoded."""
    if not data:
        return None
    content = _content(data, schemas) if len(data) <= MAX_PARSED_BYTES else _Content("hex", note=_TOO_LARGE)
    if content.note and not problems:  # one reason is enough
        problems.add(content.note)
    return content.value


def _content(data: bytes, schemas: SchemaLookup | None, most: int = MAX_TEXT) -> _Content:
    """Return the bytes by their schema, or as JSON, text or hex."""
    number = id_of(data) if schemas else None
    schema, note = schemas(number) if schemas and number else (None, None)
    if schema and len(data) > MAX_PARSED_BYTES:
        return _Content("hex", None, number, _TOO_LARGE)
    try:
        if schema:
            return _Content(schema.kind.lower(), readable(data, schema), number)
        value = _plain(data[HEADER:] if number else data, most)
    except (WireError, RecursionError) as error:
        return _Content("hex", None, number, str(error))
    if value is None or (number and isinstance(value, str)):  # short bytes may look like anything
        return _Content("hex", None, number, note)
    return _Content("text" if isinstance(value, str) else "json", value, number)


def _plain(data: bytes, most: int) -> Any:
    """Return `data` as text or JSON; None if it is neither. A shortened text is longer than `most`."""
    head = data[: max(MAX_PARSED_BYTES, _MAX_CHARACTER_BYTES * (most + 2))]
    if len(head.translate(None, _BINARY_CONTROLS)) < len(head):
        return None
    try:
        return readable(data, None) if len(data) <= MAX_PARSED_BYTES else codecs.utf_8_decode(head)[0]
    except UnicodeDecodeError:
        return None


def _text(value: Any, most: int, *, quoted: bool = False) -> str:
    """Return the beginning of a value's text; strings are `quoted` on request, as in JSON."""
    if isinstance(value, str) and not quoted:
        return value[: most + 1].encode(errors="backslashreplace").decode()
    return indented(value, most)
