"""Encodes single Avro values: numbers, strings, bytes and symbols, each within the range of its type."""

import json
import math
import operator
import re
import struct
from collections import Counter
from collections.abc import Callable, Mapping
from decimal import Decimal
from typing import Any

from messaging.languages import varints
from messaging.languages.avro.logical import family, logical_type, unit_of
from messaging.texts.numbers import EXACT_BELOW, LongNumber, is_lost_in_double

type Encode = Callable[[bytearray, Any], None]
"""Appends a value to the data."""

NAMED = ("record", "enum", "fixed")
INSIDE = {"array": "items", "map": "values"}
NUMBER = re.compile(r"[+-]?\d+(\.\d+)?([eE][+-]?\d+)?", re.ASCII)
_INTEGER = re.compile(r"[+-]?\d+", re.ASCII)
_DIGITS = bytes.maketrans(bytes(range(10)), b"0123456789")
_ONE_BYTE = 64
"""Smaller lengths take one byte, and are written without a call."""
_LONGEST_SHOWN = 100
_EARLIEST_NS = 10**17
"""March 1973. A smaller number with a fraction is no time in its field's unit: it may be seconds."""


class MisfitError(ValueError):
    """A value does not fit its type; ``faults`` has path and problem of each part that does not fit."""

    def __init__(self, *faults: tuple[str, str]) -> None:
        super().__init__("; ".join(f"{path or 'the message'} {problem}" for path, problem in faults))
        self.faults = faults

    def at(self, path: object) -> list[tuple[str, str]]:
        """Returns the faults with this value's path as a prefix."""
        return [(f"{path}.{inner}" if inner else str(path), problem) for inner, problem in self.faults]


def misfit(value: Any, type_: Any, advice: str = "") -> MisfitError:
    """The error for a value of the wrong type."""
    try:
        text = (
            str(value)
            if isinstance(value, LongNumber)
            else json.dumps(value, default=str, ensure_ascii=False)
        )[:_LONGEST_SHOWN]
    except (TypeError, ValueError):  # keys that are no text, or a number with thousands of digits
        text = f"of the type {type(value).__name__}"
    shown = text.encode(errors="backslashreplace").decode()  # lone surrogates cannot be printed
    return MisfitError(("", f"is {shown}, and takes {type_description(type_)}{advice}"))


def type_description(type_: Any) -> str:
    """Describes a type for error messages."""
    if isinstance(type_, list):
        return " or ".join(map(type_description, type_))
    if not isinstance(type_, Mapping):
        return str(type_)
    if is_decimal(type_):
        return f"decimal({type_['precision']}, {type_.get('scale', 0)})"
    if type_["type"] == "enum":
        return f"one of {', '.join(type_['symbols'])}"
    return logical_type(type_) or name_of(type_)


def name_of(type_: Any) -> str:
    """The name of a union's branch: its full name, or its type."""
    if isinstance(type_, str):
        return type_
    return str(type_["name" if type_["type"] in NAMED else "type"])


def branch_numbers(types: list[Any]) -> dict[str, int]:
    """The branches of a union by full name, and by short name unless another branch has it, too."""
    numbers = {name_of(type_): number for number, type_ in enumerate(types)}
    counts = Counter(name.rpartition(".")[2] for name in numbers)
    short = {name.rpartition(".")[2]: number for name, number in numbers.items()}
    return {name: number for name, number in short.items() if counts[name] == 1} | numbers


def definition(type_: Any, named: Mapping[str, Any]) -> Any:
    """A type as a dict, or a union as a list; ``named`` are the named types by full name."""
    return named.get(type_) or {"type": type_} if isinstance(type_, str) else type_


def is_decimal(type_: Any) -> bool:
    """Whether the type's values are decimal numbers; those of an invalid decimal are bytes."""
    return logical_type(type_) == "decimal"


def varint(number: int) -> bytes:
    """An integer in Avro's variable-length encoding."""
    return varints.varint(number + number if number >= 0 else ~(number + number))


def constant(type_: Mapping[str, Any]) -> Encode:
    """Encodes null and booleans."""
    values: dict[bool | None, bytes] = {None: b""} if type_["type"] == "null" else {False: b"\0", True: b"\1"}

    def encode(out: bytearray, value: Any) -> None:
        if not isinstance(value, bool | None) or value not in values:
            raise misfit(value, type_)
        out += values[value]

    return encode


def integer(type_: Mapping[str, Any]) -> Encode:
    """Encodes int and long. Fractions are refused, but a timestamp is cut to its unit, like a datetime."""
    end = 2**31 if type_["type"] == "int" else 2**63
    start = -end
    earliest = _EARLIEST_NS // unit_of(type_) if family(type_).endswith("timestamp") else end

    def encode(out: bytearray, value: Any) -> None:
        if type(value) is not int:
            if isinstance(value, bool):
                raise misfit(value, type_)
            try:
                value = (
                    _whole(value, earliest, end)
                    if isinstance(value, float | Decimal)
                    else operator.index(value)
                )
            except TypeError:
                raise misfit(value, type_) from None
            except ValueError as reason:
                raise misfit(value, type_, f": {reason}") from None
        if not start <= value < end:
            raise misfit(value, type_)
        out += varints.varint(value + value if value >= 0 else ~(value + value))

    return encode


def _whole(value: float | Decimal, earliest_time: int, end: int) -> int:
    """Raises a TypeError for a number out of range, and a ValueError that says why another one is refused."""
    if (
        not (math.isfinite(value) if isinstance(value, float) else value.is_finite())
        or not -end <= value < end
    ):
        raise TypeError
    whole = math.floor(value)
    if value >= earliest_time:
        return whole
    if whole != value:
        raise ValueError("round it, or use a type with fractions")
    if isinstance(value, float) and abs(value) >= EXACT_BELOW:
        raise ValueError("from 2^53 on, a number with a point or an exponent may have been rounded")
    return whole


def floating(type_: Mapping[str, Any]) -> Encode:
    """Encodes float and double. JSON has no NaN, so a string may stand for it."""
    pack = struct.Struct("<f" if type_["type"] == "float" else "<d").pack

    def encode(out: bytearray, value: Any) -> None:
        try:
            out += pack(value if type(value) is float else _as_float(value))
        except (struct.error, OverflowError, ValueError):
            raise misfit(value, type_) from None

    return encode


def _as_float(value: Any) -> Any:
    """Raises an OverflowError for a finite number that would become infinite, or another integer."""
    if type(value) is int and abs(value) <= EXACT_BELOW:
        return value
    if isinstance(value, bool):
        raise ValueError("it is no number")  # noqa: TRY004 - as for any text that is no number
    if is_lost_in_double(Decimal(value) if isinstance(value, str) and _INTEGER.fullmatch(value) else value):
        raise OverflowError
    number = float(value) if isinstance(value, str | Decimal) else value
    if isinstance(value, str | Decimal) and math.isinf(number) and "inf" not in str(value).lower():
        raise OverflowError
    return number


def string(type_: Mapping[str, Any]) -> Encode:
    """Encodes strings."""

    def encode(out: bytearray, value: Any) -> None:
        try:
            data = str.encode(value)
        except (TypeError, UnicodeEncodeError):
            raise misfit(value, type_) from None
        if len(data) < _ONE_BYTE:
            out.append(len(data) << 1)
        else:
            out += varints.varint(len(data) << 1)
        out += data

    return encode


def binary(type_: Mapping[str, Any]) -> Encode:
    """Encodes bytes and fixed. In JSON they are strings with one character for each byte."""
    size = type_["size"] if type_["type"] == "fixed" else None

    def encode(out: bytearray, value: Any) -> None:
        try:
            data = value.encode("latin-1") if isinstance(value, str) else bytes(memoryview(value))
        except (TypeError, UnicodeEncodeError):
            raise misfit(value, type_) from None
        if size is None:
            out += varints.varint(len(data) << 1)
        elif len(data) != size:
            raise MisfitError(("", f"has {len(data)} bytes, and takes {size}"))
        out += data

    return encode


def symbol(type_: Mapping[str, Any]) -> Encode:
    """Encodes enums."""
    numbers = {name: varint(number) for number, name in enumerate(type_["symbols"])}

    def encode(out: bytearray, value: Any) -> None:
        if not isinstance(value, str) or value not in numbers:
            raise misfit(value, type_)
        out += numbers[value]

    return encode


def decimal(type_: Mapping[str, Any]) -> Encode:
    """Encodes decimals, from any exact number or from their bytes. Text is always a number."""
    plain = binary(type_)
    fixed = type_["size"] if type_["type"] == "fixed" else 0

    def encode(out: bytearray, value: Any) -> None:
        if not isinstance(value, bytes | bytearray):
            try:
                number = _stored(value, type_["precision"], type_.get("scale", 0))
            except (ValueError, ArithmeticError):
                raise misfit(value, type_) from None
            size = fixed or (number if number >= 0 else ~number).bit_length() // 8 + 1
            value = number.to_bytes(size, "big", signed=True)
        plain(out, value)

    return encode


def _stored(value: Any, precision: int, scale: int) -> int:
    try:
        return _unscaled(_exact(value), precision, scale)
    except ValueError:
        if isinstance(value, LongNumber) and value.is_printed_double:
            return _unscaled(_exact(float(value)), precision, scale)
        raise


def _exact(value: Any) -> Decimal:
    """A number as people write it; for a float, the shortest text with the same value."""
    if isinstance(value, float) and abs(value) < EXACT_BELOW:
        return Decimal(float.__repr__(value))
    if isinstance(value, Decimal) or (isinstance(value, int) and not isinstance(value, bool)):
        return Decimal(value)
    if isinstance(value, str) and NUMBER.fullmatch(value):
        return Decimal(value)
    raise ValueError


def _unscaled(value: Decimal, precision: int, scale: int) -> int:
    """A number without its decimal point. A ValueError if it has more digits than allowed."""
    sign, digits, exponent = value.as_tuple()
    if not isinstance(exponent, int):
        raise ValueError("it is infinite, or no number")  # noqa: TRY004 - the type is right
    text = bytes(digits).translate(_DIGITS).decode().lstrip("0")
    significant = text.rstrip("0")
    if not significant:
        return 0
    zeros = len(text) - len(significant) + exponent + scale
    if zeros < 0 or len(significant) + zeros > precision:
        raise ValueError("it has too many digits")
    return int(Decimal(f"{'-' * sign}{significant}E{zeros}"))


BY_TYPE: Mapping[str, Callable[[Mapping[str, Any]], Encode]] = {
    "null": constant,
    "boolean": constant,
    "int": integer,
    "long": integer,
    "float": floating,
    "double": floating,
    "string": string,
    "bytes": binary,
    "fixed": binary,
    "enum": symbol,
}
"""Creates the function that encodes values of a type, whatever its logical type."""
