"""Encodes JSON as Avro data: JSON written by people, saved records, and JSON by Avro's specification."""

import re
from collections.abc import Callable, Mapping
from datetime import UTC, datetime, time, timedelta
from typing import Any

from messaging.languages.avro import scalars
from messaging.languages.avro.encoder import Encoder, prepared
from messaging.languages.avro.logical import logical_type
from messaging.languages.avro.scalars import Encode, MisfitError, branch_numbers, misfit, name_of, varint
from messaging.languages.source import Case

_AMOUNT = re.compile(r"\d[.,]\d\d", re.ASCII)
"""Matches amounts such as "£12.34", and hardly ever a decimal's bytes."""
_NO_TIME = re.compile(r"[\d.,]+\Z|\d{9}|\d{4}-\d\d-\d\d[\d+]", re.ASCII)
"""Text that Python misreads as ISO 8601: a plain number, or a date with a digit or + in place of the T."""
_BELOW_MICROSECONDS = re.compile(r"[.,]\d{6}(\d{1,3})", re.ASCII)


class JsonEncoder(Encoder):
    """For JSON written by people: dates and times may be ISO strings."""

    def _defined(self, type_: Mapping[str, Any]) -> Encode:
        encode = super()._defined(type_)
        if parse := _TIMES.get(logical_type(type_)):
            return prepared(type_, lambda value: parse(value) if _may_be_iso(value) else value, encode)
        return encode


class NamedBranchEncoder(JsonEncoder):
    """The same, but any value of a union may name its branch, as in Avro's own JSON: {"string": "hall"}.

    That JSON writes a decimal as its bytes, so a text that may be either is refused.
    """

    def _defined(self, type_: Mapping[str, Any]) -> Encode:
        encode = super()._defined(type_)
        return _saved_decimal(type_, encode) if scalars.is_decimal(type_) else encode

    def _branch_finder(self, types: list[Any]) -> Callable[[Any], tuple[str, Any]]:
        numbers = branch_numbers(types)
        find_record = super()._branch_finder(types)

        def find(value: Any) -> tuple[str, Any]:
            if isinstance(value, dict) and len(value) == 1:
                ((name, inner),) = value.items()
                if name in numbers:
                    return name_of(types[numbers[name]]), inner
            return find_record(value)

        return find


class SavedEncoder(JsonEncoder):
    """For saved records, whose decimals may be bytes, as in files of an earlier release."""

    def _defined(self, type_: Mapping[str, Any]) -> Encode:
        if logical_type(type_) == "uuid":  # a copy keeps whatever text the original has
            return scalars.string(type_)
        encode = super()._defined(type_)
        return _saved_decimal(type_, encode) if scalars.is_decimal(type_) else encode


class AvroJsonEncoder(Encoder):
    """For JSON by Avro's specification: unions name their branch, and decimals are bytes."""

    def _defined(self, type_: Mapping[str, Any]) -> Encode:
        return scalars.binary(type_) if scalars.is_decimal(type_) else super()._defined(type_)

    def _common_cases(self, type_: Any) -> list[Case]:
        return [] if isinstance(type_, list) else super()._common_cases(type_)

    def _union(self, types: list[Any]) -> Encode:
        branches = [(varint(number), self.of(type_)) for number, type_ in enumerate(types)]
        # Avro's C library leaves out namespaces
        named = {name: branches[number] for name, number in branch_numbers(types).items()}

        def encode(out: bytearray, value: Any) -> None:
            name = "null"
            inner = value
            if isinstance(value, dict) and len(value) == 1:
                ((name, inner),) = value.items()
            if name not in named:
                raise misfit(value, types)
            number, encode_inner = named[name]
            out += number
            encode_inner(out, inner)

        return encode


def _may_be_iso(value: Any) -> bool:
    return isinstance(value, str) and not _NO_TIME.match(value)


def _utc(text: str) -> datetime:
    when = datetime.fromisoformat(text)
    return when if when.tzinfo else when.replace(tzinfo=UTC)


def _nanoseconds(text: str, when: datetime) -> int:
    """Counts from 1970, with the three digits of the text that a datetime lacks."""
    digits = _BELOW_MICROSECONDS.search(text)
    microseconds = (when - datetime(1970, 1, 1, tzinfo=UTC)) // timedelta(microseconds=1)
    return microseconds * 1000 + (int(digits[1].ljust(3, "0")) if digits else 0)


_TIMES: Mapping[str, Callable[[str], datetime | time | int]] = {
    "time-millis": time.fromisoformat,
    "time-micros": time.fromisoformat,
    "timestamp-millis": _utc,
    "timestamp-micros": _utc,
    "timestamp-nanos": lambda text: _nanoseconds(text, _utc(text)),
    "local-timestamp-millis": datetime.fromisoformat,
    "local-timestamp-micros": datetime.fromisoformat,
    "local-timestamp-nanos": lambda text: _nanoseconds(text, _utc(text).replace(tzinfo=UTC)),
}


def _saved_decimal(type_: Mapping[str, Any], encode: Encode) -> Encode:
    """Encodes a saved decimal: a number as text, or one character per byte, as earlier releases wrote it.

    A text that could be either is refused, unless it has exactly the form that is written today; without
    decimal places, that form is too short to decide.
    """
    binary = scalars.binary(type_)
    scale = type_.get("scale", 0)
    size = type_.get("size")
    saved_today = re.compile(rf"-?\d+\.\d{{{scale}}}", re.ASCII)

    def may_be_bytes(text: str) -> bool:
        try:
            data = text.encode("latin-1")
        except UnicodeEncodeError:
            return False
        number = abs(int.from_bytes(data, "big", signed=True))
        return len(data) == (size or len(data) or 1) and number < 10 ** type_["precision"]

    def encode_saved(out: bytearray, value: Any) -> None:
        if not isinstance(value, str) or not may_be_bytes(value) or (scale and saved_today.fullmatch(value)):
            encode(out, value)
        elif scalars.NUMBER.fullmatch(value):
            problem = f'is "{value}", a number or its bytes: for the number, write {value} without quotes'
            raise MisfitError(("", problem))
        elif _AMOUNT.search(value):
            raise misfit(value, type_)
        else:
            binary(out, value)

    return encode_saved
