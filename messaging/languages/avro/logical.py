"""Avro's logical types: which ones are valid, and their values in Python. Pure.

As the specification says, a logical type that is unknown or invalid is ignored. A value that Python's own
type cannot hold, such as the year 10000, stays the number or text that it is in Avro.
"""

import math
from collections.abc import Callable, Mapping
from datetime import UTC, date, datetime, time, timedelta
from decimal import MAX_EMAX, MAX_PREC, MIN_EMIN, Context, Decimal
from typing import Any
from uuid import UUID

Convert = Callable[[Any], Any]

_EPOCH = datetime(1970, 1, 1, tzinfo=UTC)
_LOCAL_EPOCH = _EPOCH.replace(tzinfo=None)
_EPOCH_DAY = _EPOCH.toordinal()
_MICROSECOND = timedelta(microseconds=1)
_NANOSECONDS = {"millis": 10**6, "micros": 10**3, "nanos": 1}
_EXACT = Context(prec=MAX_PREC, Emax=MAX_EMAX, Emin=MIN_EMIN)
_UNDERLYING = {
    "uuid": "string",
    "date": "int",
    "time-millis": "int",
    "time-micros": "long",
    **{f"{zone}timestamp-{unit}": "long" for zone in ("", "local-") for unit in _NANOSECONDS},
}
PYTHON: Mapping[str, type] = {
    "decimal": Decimal,
    "uuid": UUID,
    "date": date,
    "time": time,
    "timestamp": datetime,
    "local-timestamp": datetime,
}
"""The Python type of each family of logical types."""


class NoUuid(str):
    """Text that was read from a uuid field, but is not a UUID. The encoder accepts it again unchanged."""

    __slots__ = ()


def logical_type(type_: Any) -> str:
    """The name of a type's logical type; empty if it has none that is known and valid."""
    name = type_.get("logicalType") if isinstance(type_, dict) else None
    if name == "decimal":
        return "decimal" if _is_valid_decimal(type_) else ""
    return name if isinstance(name, str) and _UNDERLYING.get(name, "") == type_["type"] else ""


def _is_valid_decimal(type_: Mapping[str, Any]) -> bool:
    precision = type_.get("precision")
    scale = type_.get("scale", 0)
    size = type_.get("size")
    if type(precision) is not int or type(scale) is not int or not 0 <= scale <= precision or not precision:
        return False
    if type_["type"] == "fixed" and isinstance(size, int):
        return precision <= (8 * size - 1) * math.log10(2)
    return bool(type_["type"] == "bytes")


def family(type_: Any) -> str:
    """A type's logical type without its unit."""
    name = logical_type(type_)
    return name.rpartition("-")[0] or name


def to_python(type_: Mapping[str, Any]) -> Convert | None:
    """Returns the converter from the underlying value to Python's; None if none is needed."""
    kind = family(type_)
    step = unit_of(type_) // 1000
    if kind == "decimal":
        exponent = -type_.get("scale", 0)
        return lambda data: Decimal(int.from_bytes(data, "big", signed=True)).scaleb(exponent, _EXACT)
    if kind in {"uuid", "date"}:
        return _uuid if kind == "uuid" else _date
    if not step:  # Python has no nanoseconds
        return None
    epoch = _EPOCH if kind == "timestamp" else _LOCAL_EPOCH
    unit = _MICROSECOND * step
    per_day = timedelta(days=1) // unit

    def moment(number: int) -> datetime | int:
        try:
            return epoch + unit * number
        except OverflowError:
            return number

    def time_of_day(number: int) -> time | int:
        return (epoch + unit * number).time() if 0 <= number < per_day else number

    return time_of_day if kind == "time" else moment


class DecimalText(str):
    """A decimal in JSON. A search compares it as a number, unlike other text."""

    __slots__ = ()


def to_json(type_: Mapping[str, Any]) -> Convert | None:
    """Like `to_python`, for JSON: a decimal becomes text, all else stays."""
    exact = to_python(type_) if family(type_) == "decimal" else None
    return (lambda data: DecimalText(format(exact(data), "f"))) if exact else None


def from_python(type_: Mapping[str, Any]) -> Convert | None:
    """Returns the converter from a time, date or UUID to the underlying value; None for other types.

    It leaves numbers as they are, and raises a ValueError or OverflowError for an invalid value.
    """
    kind = family(type_)
    step = unit_of(type_)
    if kind in {"uuid", "date"}:
        return _uuid_text if kind == "uuid" else _days

    def to_ticks(value: Any) -> Any:
        if kind == "time" and isinstance(value, time):
            elapsed = datetime.combine(_LOCAL_EPOCH, value, None) - _LOCAL_EPOCH
        elif kind == "timestamp" and isinstance(value, datetime):
            elapsed = (value if value.tzinfo else value.astimezone()) - _EPOCH
        elif kind == "local-timestamp" and isinstance(value, datetime):
            elapsed = value.replace(tzinfo=None) - _LOCAL_EPOCH
        else:
            return value
        return ((elapsed.days * 86_400 + elapsed.seconds) * 10**6 + elapsed.microseconds) * 1000 // step

    return to_ticks if step else None


def unit_of(type_: Mapping[str, Any]) -> int:
    """The unit of a time in nanoseconds; 0 for other types."""
    return _NANOSECONDS.get(logical_type(type_).rpartition("-")[2], 0)


def _uuid(text: str) -> UUID | str:
    try:
        return UUID(text)
    except ValueError:
        return NoUuid(text)


def _uuid_text(value: Any) -> str:
    """Checks that the value is a UUID, and keeps its spelling."""
    if not isinstance(value, UUID | NoUuid):
        UUID(str(value))
    return str(value)


def _date(days: int) -> date | int:
    try:
        return date.fromordinal(days + _EPOCH_DAY)
    except (ValueError, OverflowError):
        return days


def _days(value: Any) -> Any:
    if isinstance(value, str) and value[:8].isdigit() and value[8:]:
        raise ValueError(value)  # Python would read the first eight digits of Unix seconds as a date
    day = date.fromisoformat(value) if isinstance(value, str) else value
    return day.toordinal() - _EPOCH_DAY if isinstance(day, date) else day
