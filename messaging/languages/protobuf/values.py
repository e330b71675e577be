"""Converts Protobuf messages to dictionaries and back, exactly.

Protobuf's own JSON module turns 64-bit numbers and bytes into text, fails on an Any of an unknown type, and
accepts broken base64. It is used only for the well-known types that have a JSON notation of their own.
"""

import base64
import math
import re
import threading
from collections.abc import Callable, Iterator, Mapping
from ctypes import c_float
from datetime import UTC
from decimal import Decimal
from difflib import get_close_matches
from enum import Enum
from typing import Any

from google.protobuf import json_format
from google.protobuf.descriptor import FieldDescriptor as Field
from google.protobuf.message import Message

from messaging.languages.protobuf import well_known
from messaging.texts.numbers import EXACT_BELOW, is_lost_in_double
from messaging.texts.text import LONGEST_SHOWN, shown

Convert = Callable[[Any], Any]
MAX_DEPTH = 49
"""How deeply messages may be nested. Parsers stop at 100 levels, and a map takes two."""
_TIMESTAMP = "google.protobuf.Timestamp"
_ANY = "google.protobuf.Any"
_AS_JSON = frozenset(
    f"google.protobuf.{name}" for name in ("Duration", "FieldMask", "ListValue", "Struct", "Value")
)
WRAPPERS = "google/protobuf/wrappers.proto"
_WHOLE = re.compile(r"-?[0-9]{1,20}")
_NUMBER = re.compile(r"-?[0-9]+(\.[0-9]+)?([eE][+-]?[0-9]{1,4})?")
_NOT_FINITE = ("NaN", "Infinity", "-Infinity")
_EXPECTED = {
    Field.CPPTYPE_BOOL: "true or false",
    Field.CPPTYPE_DOUBLE: "a number",
    Field.CPPTYPE_FLOAT: "a number of 32 bits",
    Field.CPPTYPE_INT32: "a whole number of 32 bits",
    Field.CPPTYPE_INT64: "a whole number of 64 bits",
    Field.CPPTYPE_UINT32: "a whole number of 32 bits, from 0",
    Field.CPPTYPE_UINT64: "a whole number of 64 bits, from 0",
}


class Reader:
    """Converts messages to Python values. With `is_json`, these follow Protobuf's JSON mapping."""

    def __init__(self, *, is_json: bool) -> None:
        self._is_json = is_json
        self._known: dict[str, Convert] = {}
        self._lock = threading.RLock()

    def of(self, descriptor: Any) -> Convert:
        """Returns the function that converts messages of this type."""
        name = descriptor.full_name
        if name == _TIMESTAMP and not self._is_json:
            return lambda message: message.ToDatetime(UTC)
        if name == _TIMESTAMP or name in _AS_JSON:
            return json_format.MessageToDict
        if descriptor.file.name == WRAPPERS:
            convert = self._of_field(descriptor.fields[0])
            return lambda message: convert(message.value) if convert else message.value
        with self._lock:
            return self._known.get(name) or self._of_fields(descriptor)

    def _of_fields(self, descriptor: Any) -> Convert:
        defaults: dict[str, Any] = {}
        empty: list[tuple[str, Callable[[], Any]]] = []
        converters: dict[Any, tuple[str, Convert | None]] = {}

        def read(message: Any) -> dict[str, Any]:
            values = defaults.copy()
            for name, make in empty:
                values[name] = make()
            for field, value in message.ListFields():
                if field in converters:  # otherwise it is an extension
                    name, convert = converters[field]
                    values[name] = convert(value) if convert else value
            return {k: v for k, v in values.items() if v is not None} if self._is_json else values

        self._known[descriptor.full_name] = read  # before its fields, which may have the same type
        for field in descriptor.fields:
            convert = self._of_field(field)
            converters[field] = field.name, convert
            defaults[field.name] = None
            if holds_many(field):
                empty.append((field.name, dict if holds_map(field) else list))
            elif not field.has_presence or (field.has_default_value and not field.containing_oneof):
                defaults[field.name] = convert(field.default_value) if convert else field.default_value
        return read

    def _of_field(self, field: Any) -> Convert | None:
        if holds_map(field):
            of_value = self._of_field(field.message_type.fields_by_name["value"])
            return (lambda items: {key: of_value(items[key]) for key in items}) if of_value else dict
        convert = _TO_JSON.get(field.cpp_type) if self._is_json and field.type != Field.TYPE_STRING else None
        if field.message_type:
            convert = self.of(field.message_type)
        elif field.enum_type:
            names = {value.number: value.name for value in reversed(field.enum_type.values)}
            convert = lambda number: names.get(number, number)  # noqa: E731 - one of several
        if holds_many(field):
            return (lambda items: [*map(convert, items)]) if convert else list
        return convert


def with_notation(message: Any) -> Iterator[Any]:
    """Yields the well-known types that may parse and still be invalid, such as a time past the year 9999."""
    if message.DESCRIPTOR.full_name == _TIMESTAMP or message.DESCRIPTOR.full_name in _AS_JSON:
        yield message
        return
    for field, value in message.ListFields():
        if field.message_type:
            if holds_map(field):
                parts = value.values()
            elif holds_many(field):
                parts = value
            else:
                parts = (value,)
            for part in parts:
                if isinstance(part, Message):
                    yield from with_notation(part)


def _shortest(number: float) -> float:
    """The number with the fewest digits that is the same in 32 bits."""
    shorter = (float(f"{number:.{digits}g}") for digits in range(6, 10))
    return next((candidate for candidate in shorter if c_float(candidate).value == number), number)


_TO_JSON: dict[int, Convert] = {
    Field.CPPTYPE_INT64: str,
    Field.CPPTYPE_UINT64: str,
    Field.CPPTYPE_FLOAT: _shortest,
    Field.CPPTYPE_STRING: lambda data: base64.b64encode(data).decode(),
}


def holds_map(field: Any) -> bool:
    """Whether a field is a map."""
    return bool(field.message_type and field.message_type.GetOptions().map_entry)


def holds_many(field: Any) -> bool:
    """Whether a field is repeated. Protobuf 7 has no `label`, and Protobuf 5 no `is_repeated`."""
    return bool(field.is_repeated if hasattr(field, "is_repeated") else field.label == Field.LABEL_REPEATED)


class Writer:
    """Fills messages from values. With `is_json`, bytes are base64 and numbers may be text."""

    def __init__(self, *, is_json: bool) -> None:
        self._is_json = is_json
        self._fields: dict[Any, dict[str, tuple[Any, bool, bool]]] = {}

    def fill(self, message: Any, value: Any, path: str = "", depth: int = 0) -> Iterator[str]:
        """Fills the message from the value, and yields each fault."""
        descriptor = message.DESCRIPTOR
        if depth > MAX_DEPTH:
            raise RecursionError
        message.SetInParent()
        if descriptor.file.name == WRAPPERS:
            yield from self._set(message, "value", descriptor.fields[0], value, path, depth)
        elif descriptor.full_name == _TIMESTAMP or descriptor.full_name in _AS_JSON:
            yield from well_known.fill(message, value, path, MAX_DEPTH - depth, is_json=self._is_json)
        elif descriptor.full_name == _ANY and isinstance(value, Mapping) and "@type" in value:
            encoding = " as base64" if self._is_json else ""
            yield (
                f"{path or 'the message'} is an Any with `@type`, and takes `type_url` and `value`, the "
                f"packed message's bytes{encoding}: docs/reference/records.md#protobufs-any"
            )
        elif isinstance(value, Mapping):
            yield from self._fill_fields(message, value, f"{path}." if path else "", depth + 1)
        else:
            yield f"{path or 'the message'} is {shown(value)}, and takes the fields of {descriptor.name}"

    def _fill_fields(self, message: Any, values: Mapping[Any, Any], prefix: str, depth: int) -> Iterator[str]:
        fields = self._fields_of(message.DESCRIPTOR)
        given: dict[Any, str] = {}
        for name, value in values.items():
            path = f"{prefix}{name}"
            if name not in fields:
                close = get_close_matches(str(name)[:LONGEST_SHOWN], message.DESCRIPTOR.fields_by_name, n=1)
                yield f"there is no field {path}" + "".join(f" (did you mean {other}?)" for other in close)
                continue
            field, is_repeated, is_map = fields[name]
            if value is None:
                continue
            if given.setdefault(field.containing_oneof or field, path) != path:
                yield f"{given[field.containing_oneof or field]} and {path} exclude each other: give one"
            elif is_map:
                yield from self._fill_map(getattr(message, field.name), field, value, path, depth)
            elif is_repeated:
                yield from self._fill_list(getattr(message, field.name), field, value, path, depth)
            else:
                yield from self._set(message, field.name, field, value, path, depth)

    def _fields_of(self, descriptor: Any) -> dict[str, tuple[Any, bool, bool]]:
        if descriptor not in self._fields:
            self._fields[descriptor] = {
                getattr(field, spelling): (field, holds_many(field), holds_map(field))
                for spelling in ("json_name", "name")
                for field in descriptor.fields
            }
        return self._fields[descriptor]

    def _set(self, message: Any, name: str, field: Any, value: Any, path: str, depth: int) -> Iterator[str]:
        if field.message_type:
            yield from self.fill(getattr(message, name), value, path, depth)
            return
        try:
            setattr(message, name, self._scalar(field, value))
        except (TypeError, ValueError, OverflowError):
            yield self._misfit(field, value, path)

    def _fill_list(self, target: Any, field: Any, items: Any, path: str, depth: int) -> Iterator[str]:
        if not isinstance(items, list | tuple):
            yield f"{path} is {shown(items)}, and takes a list"
            return
        for index, item in enumerate(items):
            try:
                if field.message_type:
                    yield from self.fill(target.add(), item, f"{path}[{index}]", depth)
                else:
                    target.append(self._scalar(field, item))
            except (TypeError, ValueError, OverflowError):
                yield self._misfit(field, item, f"{path}[{index}]")

    def _fill_map(self, target: Any, field: Any, items: Any, path: str, depth: int) -> Iterator[str]:
        if not isinstance(items, Mapping):
            yield f"{path} is {shown(items)}, and takes a mapping"
            return
        key_field, value_field = field.message_type.fields
        for name, item in items.items():
            try:
                key = self._scalar(key_field, _key(key_field, name))
                slot = target[key]  # makes the entry, and checks the key's range
            except (TypeError, ValueError, OverflowError):
                yield self._misfit(key_field, name, f"a key of {path}")
                continue
            try:
                if value_field.message_type:
                    slot.Clear()  # the key may have come in another spelling
                    yield from self.fill(slot, item, f"{path}[{name!r}]", depth)
                else:
                    target[key] = self._scalar(value_field, item)
            except (TypeError, ValueError, OverflowError):
                yield self._misfit(value_field, item, f"{path}[{name!r}]")

    def _scalar(self, field: Any, value: Any) -> Any:
        """The value as Protobuf takes it; raises a TypeError or a ValueError. Protobuf checks the range."""
        kind = field.cpp_type
        is_text = isinstance(value, str)
        if isinstance(value, bool) != (kind == Field.CPPTYPE_BOOL):
            raise TypeError
        if field.type == Field.TYPE_BYTES and is_text and self._is_json:
            standard = value.replace("-", "+").replace("_", "/")  # Protobuf's JSON allows both alphabets
            return base64.b64decode(standard + "=" * (-len(value) % 4), validate=True)
        if kind == Field.CPPTYPE_STRING:
            if is_text == (field.type == Field.TYPE_BYTES):
                raise TypeError
            return bytes(value) if isinstance(value, bytearray | memoryview) else value
        # Check `isidentifier` first: the lookup fails on a lone surrogate, and ends a name at a zero byte.
        if is_text and field.enum_type and value.isidentifier() and value in field.enum_type.values_by_name:
            return field.enum_type.values_by_name[value].number
        if is_text and self._is_json and (_NUMBER.fullmatch(value) or value in _NOT_FINITE):
            value = Decimal(value)
        if kind in (Field.CPPTYPE_FLOAT, Field.CPPTYPE_DOUBLE):
            return _float(value, is_single=kind == Field.CPPTYPE_FLOAT)
        if type(value) is int:
            return value
        if field.enum_type and isinstance(value, Enum):
            return _number_of(field.enum_type, value)
        return _integer(value)

    def _misfit(self, field: Any, value: Any, path: str) -> str:
        if field.enum_type:
            expected = f"one of {', '.join(value.name for value in field.enum_type.values)}"
        elif field.type == Field.TYPE_BYTES:
            expected = "bytes as base64" if self._is_json else "bytes"
        else:
            expected = _EXPECTED.get(field.cpp_type, "text")
        return f"{path} is {shown(value)}, and takes {expected}"


def _number_of(enum: Any, member: Enum) -> int:
    """The number of a member's symbol, which may have the enum's prefix, as in `STATE_PAID`.

    `auto()` counts from 1 and Protobuf from 0, so a member's own number is the last resort of an `IntEnum`.
    """
    numbers: dict[str, int] = {symbol.name: symbol.number for symbol in enum.values}
    for text in (member.value, member.name):
        if isinstance(text, str) and text in numbers:
            return numbers[text]
    spellings = {f"{prefix}{member.name}".replace("_", "").upper() for prefix in ("", enum.name)}
    for name, number in numbers.items():
        if name.replace("_", "").upper() in spellings:
            return number
    return _integer(member)


def _key(field: Any, name: Any) -> Any:
    """Takes a map's key as text, too: JSON and JavaScript's objects have no other keys."""
    if not isinstance(name, str) or field.type == Field.TYPE_STRING:
        return name
    return int(name) if _WHOLE.fullmatch(name) else {"true": True, "false": False}.get(name, name)


def _float(value: Any, *, is_single: bool) -> float:
    if not isinstance(value, int | float | Decimal):
        raise TypeError
    if is_lost_in_double(value):
        raise OverflowError
    number = c_float(float(value)).value if is_single else float(value)
    if math.isinf(number) and value != number:
        raise OverflowError
    return number


def _integer(value: Any) -> int:
    if isinstance(value, int):
        return value
    limit = 2**64 if isinstance(value, Decimal) else EXACT_BELOW
    if not isinstance(value, float | Decimal) or math.isnan(value) or not -limit < value < limit:
        raise TypeError
    if int(value) != value:
        raise ValueError
    return int(value)
