"""Turns records that other tools print as JSON into documents of `messaging.admin.record`.

A line is refused if its tool lost part of the message, because a different message would be written.
"""

import base64
import json
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from messaging.admin.json_text import payload_json
from messaging.admin.record import MOST_EXACT, RecordDocumentError, parse_json
from messaging.registry.wire import WireCodec, id_of

_INSTEAD = "Copy with `messaging topic consume -o json` instead"
_POSITION = {"partition", "offset"}
_OF_RPK = {"topic", *_POSITION, "timestamp", "key", "value", "headers"}


@dataclass(frozen=True, kw_only=True)
class _Line:
    """A record as another tool prints it: texts, or Avro's JSON for parts with a schema."""

    tool: str
    key: Any
    value: Any
    headers: Sequence[tuple[Any, Any]]
    timestamp: Any
    key_schema: int | None = None
    value_schema: int | None = None


def document(content: Any, codec: WireCodec | None) -> Any:
    """Return the document for a line of kcat, kaf, kafkactl or rpk; other content is returned unchanged."""
    try:
        message = _line(content) if isinstance(content, dict) else None
    except (AttributeError, KeyError, TypeError, ValueError):
        raise RecordDocumentError(
            f"this resembles another tool's record, but a field is missing or invalid. {_INSTEAD}"
        ) from None
    if message is None:
        return content
    pairs = [(_text(message, name), _text(message, value)) for name, value in message.headers]
    key = _part(message, "key", message.key, message.key_schema, codec)
    value = _part(message, "value", message.value, message.value_schema, codec)
    headers = [{"name": name, "value": text} for name, text in pairs]
    return key | value | {"headers": headers, "timestamp": message.timestamp}


def _line(content: Mapping[str, Any]) -> _Line | None:
    if content.keys() >= {*_POSITION, "payload"}:
        is_of_kcat = bool(content.keys() & {"tstype", "ts", "broker"})
        return _of_kcat(content) if is_of_kcat else _of_kaf(content)
    if content.keys() >= {"Partition", "Offset", "Value"}:
        return _of_kafkactl(content)
    return _of_rpk(content) if _is_of_rpk(content) else None


def _of_kcat(content: Mapping[str, Any]) -> _Line:
    headers = content.get("headers") or []
    if isinstance(headers, dict):
        pairs = [(name, value) for name, values in headers.items() for value in values]
    else:
        pairs = list(zip(headers[::2], headers[1::2], strict=True))
    return _Line(
        tool="kcat",
        key=content.get("key"),
        value=content["payload"],
        headers=pairs,
        timestamp=content.get("ts") if content.get("tstype") != "unknown" else None,
        key_schema=content.get("key_schema_id"),
        value_schema=content.get("value_schema_id"),
    )


def _of_kaf(content: Mapping[str, Any]) -> _Line:
    payload = content["payload"]
    if payload is None or payload == "":
        raise RecordDocumentError(f"kaf prints a message without a value like an empty one. {_INSTEAD}")
    if not isinstance(payload, str):
        payload = payload_json(payload)
        try:
            json.loads(payload, parse_int=_exact)
        except OverflowError:
            raise RecordDocumentError(
                f"kaf rounds numbers as large as those in this message. {_INSTEAD}"
            ) from None
    headers = [
        (_decoded(header["Key"]), _decoded(header.get("Value")))
        if "Key" in header
        else (header["key"], header.get("value"))
        for header in content.get("headers") or ()
    ]
    key = content.get("key") or None
    timestamp = content.get("timestamp")
    return _Line(tool="kaf", key=key, value=payload, headers=headers, timestamp=timestamp)


def _of_kafkactl(content: Mapping[str, Any]) -> _Line:
    key = content.get("Key")
    value = content["Value"]
    if key is None and value is None:
        raise RecordDocumentError("this has neither key nor value: kafkactl prints keys with --print-keys")
    key_schema = content.get("keySchemaId")
    value_schema = content.get("valueSchemaId")
    return _Line(
        tool="kafkactl",
        key=key if key is None or key_schema is None else parse_json(key),
        value=value if value is None or value_schema is None else parse_json(value),
        headers=list((content.get("Headers") or {}).items()),
        timestamp=content.get("Timestamp"),
        key_schema=key_schema,
        value_schema=value_schema,
    )


def _is_of_rpk(content: Mapping[str, Any]) -> bool:
    has_keys = any(isinstance(header, dict) and "key" in header for header in content.get("headers") or ())
    has_form = {"topic", *_POSITION} <= content.keys() <= _OF_RPK and isinstance(
        content.get("timestamp"), int
    )
    return has_keys or "value_size" in content or (has_form and isinstance(content.get("value"), str))


def _of_rpk(content: Mapping[str, Any]) -> _Line:
    if "value" not in content:
        raise RecordDocumentError('this has no value. If it is a tombstone, add "value": null')
    headers = [(header["key"], header.get("value")) for header in content.get("headers") or ()]
    key = content.get("key")
    timestamp = content.get("timestamp")
    return _Line(tool="rpk", key=key, value=content["value"], headers=headers, timestamp=timestamp)


def _part(
    message: _Line, name: str, value: Any, schema: int | None, codec: WireCodec | None
) -> dict[str, Any]:
    if schema is None or value is None:
        return {name: _text(message, value)}
    if codec is None:
        raise RecordDocumentError(f"the schema of the {name} needs a Schema Registry")
    data = codec.schema(schema).write_standard(value)
    return {f"{name}Base64": base64.b64encode(data).decode()}


def _text(message: _Line, text: Any) -> str | None:
    if text is None:
        return None
    if not isinstance(text, str):
        raise RecordDocumentError(
            f"this is not a line of {message.tool}: {payload_json(text)[:80]} is not text"
        )
    if "\ufffd" in text or id_of(text.encode(errors="replace")):
        raise RecordDocumentError(
            f"this message is not text, and {message.tool} has lost some of its bytes. {_INSTEAD}"
        )
    return text


def _decoded(text: str | None) -> str | None:
    return None if text is None else base64.b64decode(text, validate=True).decode()


def _exact(text: str) -> int:
    number = int(text)
    if abs(number) > MOST_EXACT:
        raise OverflowError
    return number
