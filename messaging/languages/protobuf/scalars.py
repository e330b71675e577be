"""Encodes single Protobuf values: numbers, strings, bytes and symbols, each within the range of its type."""

import base64
import math
import re
import struct
from collections.abc import Callable
from ctypes import c_float
from decimal import Decimal
from enum import Enum
from functools import lru_cache
from typing import Any, LiteralString, NamedTuple

from google.protobuf.descriptor import FieldDescriptor as Field

from messaging.languages.protobuf.faults import Fault, misfit
from messaging.languages.source import Case, Source
from messaging.languages.varints import varint
from messaging.texts.numbers import EXACT_BELOW, is_lost_in_double
from messaging.texts.text import shown

type Encode = Callable[[bytearray, Any, int], list[Fault] | None]
"""Appends a value that is nested so deeply to the data, or returns its faults."""

VARINT, FIXED_64, SIZED, GROUP_START, GROUP_END, FIXED_32 = range(6)
"""The wire types."""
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
_IN_RANGE: dict[str, LiteralString] = {
    "d": "type(part) is float",
    "f": "type(part) is float and -1e38 < part < 1e38",
    **dict.fromkeys(("i", "I"), "type(part) is int and 0 <= part < 2**31"),
    **dict.fromkeys(("q", "Q"), "type(part) is int and 0 <= part < 2**63"),
}
_SMALL_NUMBER: tuple[LiteralString, LiteralString] = (
    "type(part) is int and 0 <= part < 128",
    "out += $small[part]",
)
_ANY_NUMBER: LiteralString = "out += $tag\nout += $varint(part)"
_CASES: dict[int, list[tuple[LiteralString, LiteralString]]] = {
    Field.TYPE_BOOL: [("type(part) is bool", "out += $small[part]")],
    Field.TYPE_BYTES: [
        ("type(part) is bytes and (size := len(part)) < 128", "out += $small[size]\nout += part")
    ],
    Field.TYPE_STRING: [
        (
            "type(part) is str and part.isascii() and (size := len(part)) < 128",
            "out += $small[size]\nout += part.encode()",
        )
    ],
    **{
        kind: [_SMALL_NUMBER, ("type(part) is int and 0 < part < 2**31", _ANY_NUMBER)]
        for kind in (Field.TYPE_INT32, Field.TYPE_UINT32)
    },
    **{
        kind: [_SMALL_NUMBER, ("type(part) is int and 0 < part < 2**63", _ANY_NUMBER)]
        for kind in (Field.TYPE_INT64, Field.TYPE_UINT64)
    },
}
"""Conditions and statements."""


class _Wire(NamedTuple):
    """How a type is written."""

    wire_type: int
    python_type: type
    """Values of exactly this type need no conversion."""
    to_bytes: Callable[[Any], bytes]
    """Raises for a value out of range."""
    layout: str = ""
    """The code of `struct` for a type with a fixed size."""


def wire_type_of(field: Any) -> int:
    """The wire type of one value of a field."""
    if field.message_type:
        return GROUP_START if field.type == Field.TYPE_GROUP else SIZED
    return _WIRES[field.type].wire_type


def tag_of(field: Any, wire_type: int | None = None) -> bytes:
    """The bytes before a field's value."""
    return varint(field.number << 3 | (wire_type_of(field) if wire_type is None else wire_type))


def encoder(field: Any, tag: bytes, *, omits_zero: bool, is_json: bool) -> Encode:
    """Encodes a scalar behind a tag. With `is_json`, bytes are base64 and numbers may be text."""
    _, python_type, to_bytes, _ = _WIRES[field.type]
    expected = _expected(field, is_json=is_json)
    omitted = to_bytes(python_type()) if omits_zero else None
    if field.enum_type and field.enum_type.is_closed:
        to_bytes = {number: to_bytes(number) for number in field.enum_type.values_by_number}.__getitem__

    def encode(out: bytearray, value: Any, _: int) -> list[Fault] | None:
        try:
            data = to_bytes(
                value if type(value) is python_type else _converted(field, value, is_json=is_json)
            )
        except (TypeError, ValueError, OverflowError, KeyError, struct.error):
            return misfit(value, expected)
        if data != omitted:
            out += tag + data
        return None

    return encode


def key_encoder(field: Any, *, is_json: bool) -> Encode:
    """Encodes the key of a map. It may be text, too: JSON and JavaScript's objects have no other keys."""
    encode_scalar = encoder(field, tag_of(field), omits_zero=False, is_json=is_json)

    def encode(out: bytearray, name: Any, depth: int) -> list[Fault] | None:
        if encode_scalar(out, name if field.type == Field.TYPE_STRING else _numeric_key(name), depth):
            expected = _expected(field, is_json=is_json)
            return [lambda path: f"a key of {path} is {shown(name)}, and takes {expected}"]
        return None

    return encode


def _numeric_key(name: Any) -> Any:
    if not isinstance(name, str):
        return name
    return int(name) if _WHOLE.fullmatch(name) else {"true": True, "false": False}.get(name, name)


def map_order(field: Any) -> Callable[[Any], Any]:
    """Sorts a map's entries as Protobuf's library does, so that equal values have equal bytes."""

    def rank(entry: Any) -> Any:
        """Texts ascend, but come after those that begin with them. Numbers descend."""
        return entry[0] + "\U0010ffff" if field.type == Field.TYPE_STRING else -_numeric_key(entry[0])

    def in_order(items: Any) -> Any:
        try:
            return sorted(items.items(), key=rank)
        except TypeError:  # the key's encoder says what is wrong
            return items.items()

    return in_order


def common_cases(field: Any, tag: bytes, *, omits_zero: bool) -> list[Case]:
    """The values of `part` that need no call of their `encoder`. A case never refuses a value."""
    wire = _WIRES[field.type]
    if wire.layout:
        condition = Source(_IN_RANGE[wire.layout])
        if omits_zero:  # -0.0 is written, and a tiny number may become zero in 32 bits
            condition = Source("$condition and (part > 1e-44 or part < -1e-44)", condition=condition)
        pack = struct.Struct(f"<{len(tag)}s{wire.layout}").pack
        return [Case(condition, Source("out += $pack($tag, part)", pack=pack, tag=tag))]
    if field.enum_type:
        symbols = {
            symbol.name: tag + wire.to_bytes(symbol.number) if symbol.number or not omits_zero else b""
            for symbol in field.enum_type.values
        }
        condition = Source("type(part) is str and part in $symbols", symbols=symbols)
        return [Case(condition, Source("out += $symbols[part]", symbols=symbols))]
    small = _with_one_byte(tag, omits_zero=omits_zero)
    return [
        Case(Source(condition), Source(statements, small=small, tag=tag, varint=varint))
        for condition, statements in _CASES.get(field.type, ())
    ]


def packed_cases(field: Any) -> list[Case]:
    """The same for all `items` of a packed field at once."""
    if field.type not in (Field.TYPE_DOUBLE, Field.TYPE_FLOAT):
        return []
    condition = Source("len(items) > 4 and {*map(type, items)} == {float}")
    if field.type == Field.TYPE_FLOAT:
        condition = Source("$condition and sum(map(abs, items)) < 1e38", condition=condition)
    layout = f"<%d{_WIRES[field.type].layout}"
    return [
        Case(condition, Source("out += $pack($layout % len(items), *items)", pack=struct.pack, layout=layout))
    ]


@lru_cache(1024)
def _with_one_byte(tag: bytes, *, omits_zero: bool) -> tuple[bytes, ...]:
    """A tag with each number that takes one byte."""
    return (b"" if omits_zero else tag + b"\0", *(tag + varint(number) for number in range(1, 128)))


def _converted(field: Any, value: Any, *, is_json: bool) -> Any:
    """The value in the Python type of its field, in any range; raises a TypeError or a ValueError."""
    kind = field.cpp_type
    is_text = isinstance(value, str)
    if isinstance(value, bool) != (kind == Field.CPPTYPE_BOOL):
        raise TypeError
    if field.type == Field.TYPE_BYTES and is_text and is_json:
        standard = value.replace("-", "+").replace("_", "/")  # Protobuf's JSON allows both alphabets
        return base64.b64decode(standard + "=" * (-len(value) % 4), validate=True)
    if kind == Field.CPPTYPE_STRING:
        if not isinstance(value, bytes | bytearray | memoryview if field.type == Field.TYPE_BYTES else str):
            raise TypeError
        return value if isinstance(value, str) else bytes(value)
    # Check `isidentifier` first: the lookup fails on a lone surrogate, and ends a name at a zero byte.
    if is_text and field.enum_type and value.isidentifier() and value in field.enum_type.values_by_name:
        return field.enum_type.values_by_name[value].number
    if is_text and is_json and (_NUMBER.fullmatch(value) or value in _NOT_FINITE):
        value = Decimal(value)
    if kind in (Field.CPPTYPE_FLOAT, Field.CPPTYPE_DOUBLE):
        return _float(value, is_single=kind == Field.CPPTYPE_FLOAT)
    if type(value) is int:
        return value
    if field.enum_type and isinstance(value, Enum):
        return _number_of(field.enum_type, value)
    return _integer(value)


def _expected(field: Any, *, is_json: bool) -> str:
    if field.enum_type:
        return f"one of {', '.join(value.name for value in field.enum_type.values)}"
    if field.type == Field.TYPE_BYTES:
        return "bytes as base64" if is_json else "bytes"
    return _EXPECTED.get(field.cpp_type, "text")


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


def _varints(start: int, end: int, *, is_zigzag: bool = False) -> _Wire:
    def to_bytes(number: int) -> bytes:
        if not start <= number < end:
            raise OverflowError
        if is_zigzag:
            return varint(number + number if number >= 0 else ~(number + number))
        return varint(number if number >= 0 else number + 2**64)

    return _Wire(VARINT, int, to_bytes)


def _fixed(python_type: type, layout: str) -> _Wire:
    packing = struct.Struct(f"<{layout}")
    return _Wire({4: FIXED_32, 8: FIXED_64}[packing.size], python_type, packing.pack, layout)


def _text(text: str) -> bytes:
    data = str.encode(text)
    return varint(len(data)) + data


_WIRES = {
    Field.TYPE_BOOL: _Wire(VARINT, bool, varint),
    Field.TYPE_BYTES: _Wire(SIZED, bytes, lambda data: varint(len(data)) + data),
    Field.TYPE_DOUBLE: _fixed(float, "d"),
    Field.TYPE_ENUM: _varints(-(2**31), 2**31),
    Field.TYPE_FIXED32: _fixed(int, "I"),
    Field.TYPE_FIXED64: _fixed(int, "Q"),
    Field.TYPE_FLOAT: _fixed(float, "f"),
    Field.TYPE_INT32: _varints(-(2**31), 2**31),
    Field.TYPE_INT64: _varints(-(2**63), 2**63),
    Field.TYPE_SFIXED32: _fixed(int, "i"),
    Field.TYPE_SFIXED64: _fixed(int, "q"),
    Field.TYPE_SINT32: _varints(-(2**31), 2**31, is_zigzag=True),
    Field.TYPE_SINT64: _varints(-(2**63), 2**63, is_zigzag=True),
    Field.TYPE_STRING: _Wire(SIZED, str, _text),
    Field.TYPE_UINT32: _varints(0, 2**32),
    Field.TYPE_UINT64: _varints(0, 2**64),
}
