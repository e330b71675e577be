"""Converts a record to a JSON document for people, and the document back to the same record.

``key`` and ``value`` are readable, ``keySchema`` and ``valueSchema`` are the ids of their schemas. Where
these would not give the same bytes again, the document has the bytes as base64, too: for binary data, for a
union's value that fits an earlier branch, and for numbers that many JSON parsers round. Messages in JSON
Schema and Protobuf always have their bytes, since a value has many encodings there. ``valueMessage`` names a
Protobuf message that is not the first of its file.
"""

import base64
import json
import math
import re
from collections.abc import Mapping
from decimal import Decimal
from typing import Any

from messaging.admin import formats
from messaging.admin.codec import TopicCodec, readable
from messaging.admin.model import Record
from messaging.admin.positions import moment
from messaging.errors import MessagingError
from messaging.registry.wire import WireError, id_of
from messaging.texts.documents import load_json
from messaging.texts.numbers import exact_number
from messaging.texts.text import LimitError

_PARTS = [
    part + suffix for part in ("key", "value") for suffix in ("", "Schema", "Message", "Base64", "Problem")
]
MEMBERS = frozenset(("topic", "partition", "offset", "timestamp", "headers", *_PARTS))
"""The members that a document may have."""
MOST_EXACT = 2**53
"""JSON parsers without integers, such as JavaScript's, round larger numbers."""


class RecordDocumentError(MessagingError):
    """The document is not a record, or contradicts itself."""


def document(record: Record, codec: TopicCodec | None, *, raw: bool = False) -> dict[str, Any]:
    """Return a record as a document; `raw` keeps only the bytes of key and value."""
    members: dict[str, Any] = {
        "topic": record.topic,
        "partition": record.partition,
        "offset": record.offset,
        "timestamp": formats.iso(record.timestamp),
    }
    # A key without a schema is bytes, whatever it begins with: a 64-bit number looks like a schema id.
    is_encoded = codec and not raw and codec.has_key_schema(record)
    members |= _part("key", record.key, codec if is_encoded else None, raw=raw)
    members |= _part("value", record.value, codec, raw=raw)
    if record.headers:
        members["headers"] = [_header(name, value) for name, value in record.headers]
    return members


def producer_arguments(content: Any, codec: TopicCodec | None) -> dict[str, Any]:
    """A document's record as arguments for a producer; without a timestamp, the present time applies."""
    if not isinstance(content, dict) or not content.keys() & {"value", "valueBase64"}:
        raise RecordDocumentError('this is not a record: it has no value. A tombstone says "value": null')
    if unknown := sorted(content.keys() - MEMBERS):
        raise RecordDocumentError(f"this is not a record: a record has no {', '.join(unknown)}")
    headers = content.get("headers") or []
    if not isinstance(headers, list) or not all(
        isinstance(entry, dict) and "name" in entry for entry in headers
    ):
        raise RecordDocumentError('headers must be a list such as [{"name": "trace", "value": "7"}]')
    return {
        "key": _bytes(content, "key", codec),
        "value": _bytes(content, "value", codec),
        "headers": [(str(header["name"]), _bytes(header, "value", None)) for header in headers],
        "timestamp": _timestamp(str(content["timestamp"])) if content.get("timestamp") else 0,
    }


def name_of(key: Any) -> Any:
    """Return a short name for a readable key: the value of its only field, or the whole key."""
    return next(iter(key.values())) if isinstance(key, dict) and len(key) == 1 else key


def json_line(content: object) -> str:
    """Return JSON on one line. NaN and infinity become strings; lone surrogates are escaped."""
    try:
        text = _ON_ONE_LINE.encode(content)
    except ValueError:
        text = _ON_ONE_LINE.encode(_without_nan(content))
    return text.encode(errors="backslashreplace").decode()


def indented(content: object, most: int) -> str:
    """Return JSON on several lines, cut off soon after `most` characters."""
    size = 0
    parts = []
    for part in _ON_LINES.iterencode(content):
        # Strings end with quotes, so this is a number that JSON does not have.
        parts.append(_NOT_FINITE.sub(r'"\g<0>"', part) if part.endswith(("NaN", "Infinity")) else part)
        size += len(part)
        if size > most:  # indentation grows with the square of the depth
            break
    return "".join(parts).encode(errors="backslashreplace").decode()


def parse_json(text: str | bytes) -> Any:
    """Parses JSON without rounding numbers; raises a ValueError."""
    return load_json(text, parse_float=exact_number)


def _timestamp(text: str) -> int:
    """Parse a timestamp. A number of 12 to 15 digits is Kafka's ms, even if it could be read as a date."""
    return int(text) if re.fullmatch("[0-9]{12,15}", text) else moment(text)


def _part(name: str, data: bytes | None, codec: TopicCodec | None, *, raw: bool) -> dict[str, Any]:
    if data is None:
        return {name: None}
    as_base64 = {f"{name}Base64": base64.b64encode(data).decode()}
    if raw or (codec is None and data.startswith(b"\0")):
        return as_base64
    try:
        shown = _shown(name, data, codec)
        return shown if _round_trips(shown, name, data, codec) else shown | as_base64
    except WireError as error:
        return as_base64 | {f"{name}Problem": str(error)}
    except (RecursionError, LimitError):
        return as_base64 | {f"{name}Problem": "it is nested too deeply"}


def _shown(name: str, data: bytes, codec: TopicCodec | None) -> dict[str, Any]:
    """Return the readable members of a key or value; none for binary data."""
    number = id_of(data)
    schema = codec.schema(number) if codec is not None and number else None
    try:
        value = readable(data, schema)
    except UnicodeDecodeError:
        return {}
    if not schema:
        return {name: value}
    message = schema.message_in(data)
    return {name: value, f"{name}Schema": schema.id} | ({f"{name}Message": message} if message else {})


def _round_trips(shown: Mapping[str, Any], name: str, data: bytes, codec: TopicCodec | None) -> bool:
    """Return whether the members give the same bytes after an ordinary JSON parser has read them."""
    number = shown.get(f"{name}Schema")
    if not shown:
        return False
    text = json_line(shown)
    if number and codec and not codec.schema(number).is_canonical:
        load_json(text)  # a record that is too deep could not be read again
        return False
    try:
        return _bytes(load_json(text, parse_int=_rounded), name, codec) == data
    except LimitError:
        raise
    except (MessagingError, ValueError, OverflowError):
        return False


def _bytes(content: Mapping[str, Any], name: str, codec: TopicCodec | None) -> bytes | None:
    schema = content.get(f"{name}Schema")
    if f"{name}Base64" in content:
        try:
            data = base64.b64decode(content[f"{name}Base64"], validate=True)
        except (ValueError, TypeError):
            raise RecordDocumentError(f"{name}Base64 is not valid base64") from None
        can_compare = name in content and (codec is not None or schema is None)
        shown = _shown(name, data, None if schema is None else codec) if can_compare else {}
        if can_compare and _compared(content[name]) != _compared(shown.get(name)):
            raise RecordDocumentError(
                f"{name} and {name}Base64 are not the same: take out the one that is wrong"
            )
        return data
    value = content.get(name)
    if schema is not None:
        if codec is None:
            raise RecordDocumentError(f"{name}Schema needs a Schema Registry")
        if not re.fullmatch(r"[0-9]{1,10}", str(schema)):
            raise RecordDocumentError(f"{name}Schema is {json_line(schema)}, and takes the id of a schema")
        writer = codec.schema(int(schema))
        message = content.get(f"{name}Message")
        return (writer.for_message(str(message)) if message else writer).write_saved(value)
    if value is None:
        return None
    try:
        return (value if isinstance(value, str) else json_line(value)).encode()
    except UnicodeEncodeError:
        raise RecordDocumentError(f"{name} has half of a surrogate pair, which UTF-8 cannot encode") from None


def _compared(value: Any) -> Any:
    """Return the value with numbers rounded as an ordinary JSON parser does."""

    def number(text: str) -> tuple[float]:
        return (float(text),)

    return json.loads(json_line(value), parse_int=number, parse_float=number)


def _header(name: str, value: bytes | None) -> dict[str, Any]:
    try:
        return {"name": name, "value": None if value is None else value.decode()}
    except UnicodeDecodeError:
        return {"name": name, "valueBase64": base64.b64encode(value or b"").decode()}


def _rounded(text: str) -> int:
    number = int(text)
    return number if abs(number) <= MOST_EXACT else int(float(text))


def _plain(value: bytes | Decimal) -> str | float:
    return float(value) if isinstance(value, Decimal) else value.decode("latin-1")


_ON_ONE_LINE = json.JSONEncoder(ensure_ascii=False, separators=(",", ":"), default=_plain, allow_nan=False)
_ON_LINES = json.JSONEncoder(ensure_ascii=False, indent=2, default=_plain)
_NOT_FINITE = re.compile("(NaN|-?Infinity)$")


def _without_nan(value: Any) -> Any:
    if isinstance(value, dict):
        return {name: _without_nan(inner) for name, inner in value.items()}
    if isinstance(value, list):
        return [_without_nan(inner) for inner in value]
    if isinstance(value, float) and not math.isfinite(value):
        if math.isnan(value):
            return "NaN"
        return "Infinity" if value > 0 else "-Infinity"
    return value
