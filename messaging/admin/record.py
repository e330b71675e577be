"""Converts a record to a JSON document for people, and the document back to the same record.

``key`` and ``value`` are readable, ``keySchema`` and ``valueSchema`` are the ids of their schemas. Where
these would not give the same bytes again, the document has the bytes as base64, too: for binary data, for a
union's value that fits an earlier branch, and for numbers that many JSON parsers round. Messages in JSON
Schema and Protobuf always have their bytes, since a value has many encodings there. ``valueMessage`` names a
Protobuf message that is not the first of its file.
"""

import base64
import json
import re
from collections.abc import Collection, Iterable, Iterator, Mapping
from functools import cache, lru_cache
from typing import Any, NamedTuple, Protocol

from messaging.admin import formats
from messaging.admin.codec import TopicCodec, readable
from messaging.admin.json_text import payload_json
from messaging.admin.model import Record
from messaging.admin.positions import moment
from messaging.errors import MessagingError
from messaging.registry.wire import WireError, id_of
from messaging.texts.documents import load_json, refuse_deep
from messaging.texts.numbers import exact_number
from messaging.texts.text import LimitError


class _Names(NamedTuple):
    """The members for a key, or for a value."""

    readable: str
    schema: str
    message: str
    base64: str
    problem: str


_KEY = _Names("key", "keySchema", "keyMessage", "keyBase64", "keyProblem")
_VALUE = _Names("value", "valueSchema", "valueMessage", "valueBase64", "valueProblem")
MEMBERS = frozenset(("topic", "partition", "offset", "timestamp", "headers", *_KEY, *_VALUE))
"""The members that a document may have."""
MOST_EXACT = 2**53
"""JSON parsers without integers, such as JavaScript's, round larger numbers."""
_SHORT_KEY = 256
_MOST_KEYS = 100_000


class RecordDocumentError(MessagingError):
    """The document is not a record, or contradicts itself."""


class Selection(Protocol):
    """Chooses records by their documents."""

    @property
    def parts(self) -> Collection[str]:
        """Which of ``key``, ``value`` and ``headers`` it looks at; none if it chooses every record."""

    def __call__(self, message: Mapping[str, Any], /) -> bool:
        """Whether it chooses a document that has at least these parts."""


class KeyScreen(dict[bytes | None, bool]):
    """Tells by a key's bytes whether a selection that looks only at keys may choose a record of a topic."""

    def __init__(self, topic: str, codec: TopicCodec | None, selection: Selection, *, raw: bool) -> None:
        self._topic = topic
        self._codec = None if raw else codec
        self._selection = selection
        self._raw = raw

    def __missing__(self, key: bytes | None) -> bool:
        codec = self._codec if id_of(key) else None
        if codec and not codec.has_subject(self._topic, "key"):
            if not codec.has_subject(self._topic, "value"):
                return True  # the record's value decides whether this key has a schema
            codec = None
        is_chosen = self._selection(_key_members(key, codec, self._raw, is_exact=False))
        if len(self) < _MOST_KEYS and len(key or b"") <= _SHORT_KEY:
            self[key] = is_chosen
        return is_chosen


def document(
    record: Record, codec: TopicCodec | None, *, raw: bool = False, is_exact: bool = True
) -> dict[str, Any]:
    """Return a record as a document; `raw` keeps only the bytes of key and value.

    Unless it `is_exact`, a key or value that is readable never has its bytes, too.
    """
    members: dict[str, Any] = {
        "topic": record.topic,
        "partition": record.partition,
        "offset": record.offset,
        "timestamp": formats.iso(record.timestamp),
    }
    members |= _key(record, codec, raw, is_exact)
    _add(members, _VALUE, record.value, codec, raw, is_exact)
    if record.headers:
        members["headers"] = [_header(name, value) for name, value in record.headers]
    return members


def parts_of(
    record: Record, codec: TopicCodec | None, parts: Collection[str], *, raw: bool = False
) -> dict[str, Any]:
    """Return only these parts of a record's document, for a `Selection`."""
    members: dict[str, Any] = {}
    if "key" in parts:
        members |= _key(record, codec, raw, is_exact=False)
    if "value" in parts:
        _add(members, _VALUE, record.value, codec, raw, is_exact=False)
    if "headers" in parts:
        members["headers"] = [_header(name, value) for name, value in record.headers]
    return members


def documents(
    records: Iterable[Record],
    codec: TopicCodec | None,
    selection: Selection,
    *,
    raw: bool = False,
    is_exact: bool = True,
) -> Iterator[dict[str, Any]]:
    """Yield the documents of the chosen records. Of the others, only what decides is decoded."""
    parts = selection.parts
    for record in records:
        if not parts or selection(parts_of(record, codec, parts, raw=raw)):
            yield document(record, codec, raw=raw, is_exact=is_exact)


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


def parse_json(text: str | bytes) -> Any:
    """Parses JSON without rounding numbers; raises a ValueError."""
    return load_json(text, cls=_exact_parser)


@cache
def _exact_parser() -> json.JSONDecoder:
    """To create a parser takes as long as to parse a small message."""
    return json.JSONDecoder(parse_float=exact_number)


def _timestamp(text: str) -> int:
    """Parse a timestamp. A number of 12 to 15 digits is Kafka's ms, even if it could be read as a date."""
    return int(text) if re.fullmatch("[0-9]{12,15}", text) else moment(text)


def _key(record: Record, codec: TopicCodec | None, raw: bool, is_exact: bool) -> dict[str, Any]:
    """Return the members of a record's key, which other records may share."""
    # A key without a schema is bytes, whatever it begins with: a 64-bit number looks like a schema id.
    key = record.key
    of_key = codec if key and not key[0] and codec and not raw and codec.has_key_schema(record) else None
    members = _key_members if key and len(key) > _SHORT_KEY else _remembered_key_members
    return members(key, of_key, raw, is_exact)


def _key_members(key: bytes | None, codec: TopicCodec | None, raw: bool, is_exact: bool) -> dict[str, Any]:
    members: dict[str, Any] = {}
    _add(members, _KEY, key, codec, raw, is_exact)
    return members


_remembered_key_members = lru_cache(10_000)(_key_members)
"""Most topics have few keys, such as those of their devices."""


def _add(
    members: dict[str, Any],
    names: _Names,
    data: bytes | None,
    codec: TopicCodec | None,
    raw: bool,
    is_exact: bool,
) -> None:
    """Add the members of a key or value."""
    if data is None:
        members[names.readable] = None
        return
    problem = None
    if not raw and (codec is not None or data[:1] != b"\0"):
        try:
            if _add_readable(members, names, data, codec):
                return
            if names.readable in members:
                shown = {name: members[name] for name in names if name in members}
                if names.schema in shown:
                    refuse_deep(shown)  # such a record could not be read again
                if not is_exact or _round_trips(shown, names, data, codec):
                    return
        except (WireError, RecursionError, LimitError) as error:
            problem = str(error) if isinstance(error, WireError) else "it is nested too deeply"
            for name in names:
                members.pop(name, None)
    members[names.base64] = base64.b64encode(data).decode()
    if problem is not None:
        members[names.problem] = problem


def _add_readable(members: dict[str, Any], names: _Names, data: bytes, codec: TopicCodec | None) -> bool:
    """Add the readable members of a key or value, none for binary data; True if they are sure to do."""
    if codec is None or not (number := id_of(data)):
        try:
            value = members[names.readable] = readable(data, None)
        except UnicodeDecodeError:
            return False
        return isinstance(value, str)
    schema = codec.schema(number)
    members[names.readable], is_sure = schema.read_saved(data)
    members[names.schema] = schema.id
    if message := schema.message_in(data):
        members[names.message] = message
    return is_sure


def _round_trips(shown: Mapping[str, Any], names: _Names, data: bytes, codec: TopicCodec | None) -> bool:
    """Return whether the members give the same bytes after an ordinary JSON parser has read them."""
    number = shown.get(names.schema)
    if number and codec and not codec.schema(number).is_canonical:
        return False
    try:
        return _bytes(load_json(payload_json(shown), parse_int=_rounded), names.readable, codec) == data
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
        names = _KEY if name == "key" else _VALUE
        shown: dict[str, Any] = {}
        if can_compare and not _add_readable(shown, names, data, None if schema is None else codec):
            refuse_deep(shown)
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
            raise RecordDocumentError(f"{name}Schema is {payload_json(schema)}, and takes the id of a schema")
        writer = codec.schema(int(schema))
        message = content.get(f"{name}Message")
        return (writer.for_message(str(message)) if message else writer).write_saved(value)
    if value is None:
        return None
    try:
        return (value if isinstance(value, str) else payload_json(value)).encode()
    except UnicodeEncodeError:
        raise RecordDocumentError(f"{name} has half of a surrogate pair, which UTF-8 cannot encode") from None


def _compared(value: Any) -> Any:
    """Return the value with numbers rounded as an ordinary JSON parser does."""

    def number(text: str) -> tuple[float]:
        return (float(text),)

    return json.loads(payload_json(value), parse_int=number, parse_float=number)


def _header(name: str, value: bytes | None) -> dict[str, Any]:
    try:
        return {"name": name, "value": None if value is None else value.decode()}
    except UnicodeDecodeError:
        return {"name": name, "valueBase64": base64.b64encode(value or b"").decode()}


def _rounded(text: str) -> int:
    number = int(text)
    return number if abs(number) <= MOST_EXACT else int(float(text))
