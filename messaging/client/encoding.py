"""Encodes a program's values and keys with a given schema. Pure."""

from collections.abc import Mapping
from enum import Enum
from typing import Any

from messaging.client.errors import InvalidMessage
from messaging.languages import objects
from messaging.languages.interface import Coder, WireError


def key_bytes(schema: Coder | None, key: Any, value: Any) -> bytes | None:
    """Encodes a key. A missing record is taken from the value's fields. Raises InvalidMessage."""
    if schema is None:
        data = key.encode() if isinstance(key, str) else key
        if data is None or isinstance(data, bytes):
            return data
        if isinstance(key, Enum):
            return key_bytes(None, key.value if isinstance(key.value, str | bytes) else key.name, value)
        raise InvalidMessage(f"the key is {key!r}, and takes text or bytes: it has no schema")
    if schema.fields is None:
        return encode(schema, key, "the key is missing: " if key is None else "the key: ")
    if key is None:
        fields = _fields(value) or {}
        key = {name: fields[name] for name in schema.fields if name in fields}
        if schema.fields and not key:  # defaults alone would give all such messages the same key
            raise InvalidMessage(
                f"the key is missing: give key=…, or a value with {', '.join(schema.fields)}"
            )
    elif len(schema.fields) == 1 and _fields(key) is None:
        key = {schema.fields[0]: key}
    return encode(schema, key, "the key: ")


def _fields(value: Any) -> Mapping[str, Any] | None:
    """The fields of a mapping, a dataclass or a model; None for other values."""
    if type(value) is dict:
        return value
    if isinstance(value, (str, int)):
        return None
    try:
        fields = value if isinstance(value, Mapping) else objects.members_of(value)
    except RecursionError:
        return None
    return fields if isinstance(fields, Mapping) else None


def encode(schema: Coder, value: Any, prefix: str = "") -> bytes:
    """Encodes a value, which may hold objects. Raises InvalidMessage."""
    refusal: object
    try:
        is_direct = type(value) is dict or not schema.ignores_classes
        return schema.write(value if is_direct else objects.first_form(value))
    except WireError as error:
        refusal = error.with_traceback(None)
    except RecursionError:
        refusal = "the message is nested too deeply"
    try:  # only now, as it takes long to find all forms of each object
        if objects.has_objects(parts := objects.unpacked(value)):
            return schema.write(schema.plain(parts))
    except WireError as error:
        refusal = error.with_traceback(None)
    except RecursionError:
        pass
    raise InvalidMessage(f"{prefix}{refusal}")
