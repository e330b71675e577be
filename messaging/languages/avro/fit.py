"""Rates how well a Python value fits an Avro type, to choose the branch of a union. Pure."""

import math
import re
import struct
from collections.abc import Callable, Mapping
from datetime import datetime, time
from decimal import Decimal
from enum import IntEnum
from typing import Any

from messaging.languages.avro import logical as avro_logical

_PYTHON: Mapping[str, type] = {
    "null": type(None),
    "boolean": bool,
    "int": int,
    "long": int,
    "float": float,
    "double": float,
    "string": str,
    "enum": str,
    "bytes": bytes,
    "fixed": bytes,
    "array": list,
    "map": dict,
    "record": dict,
}
_CLEARLY_A_TIME = re.compile(r"\d{4}-\d\d-\d\d|\d\d:\d\d")
"""ISO 8601 also takes "12.34" and "20260131", which are more likely something else."""
_EXACT_UP_TO = {"float": 2**24, "double": 2**53}


class Fit(IntEnum):
    """From the best fit to the worst. A record fits as well as its worst field."""

    COMPLETE = 0
    """Each value has its type's own Python type, and no field is missing."""
    EXACT = 1
    """The same, with defaults for missing fields."""
    EQUAL = 2
    """A value changes its type and stays equal: 5 becomes 5.0, "12.34" a decimal."""
    ANY = 3
    """A value changes: a time is cut to its unit, "007" becomes 7.0."""


def python_type(type_: Mapping[str, Any]) -> type:
    """The Python type of an Avro type's values."""
    return avro_logical.PYTHON.get(avro_logical.family(type_)) or _PYTHON[type_["type"]]


def fit_of(type_: Mapping[str, Any]) -> Callable[[Any], Fit]:
    """Returns a function that rates how well a value fits a scalar type, assuming it can be encoded."""
    kind = type_["type"]
    logical = avro_logical.logical_type(type_)
    own = python_type(type_)
    exact = own if logical == "decimal" else (own, _PYTHON[kind])

    def fit(value: Any) -> Fit:
        if isinstance(value, datetime | time):
            return _fit_of_time(value, logical)
        if isinstance(value, exact):
            return Fit.EQUAL if kind == "float" and _is_rounded(value) else Fit.COMPLETE
        if kind in {"int", "long"} and isinstance(value, float | Decimal | str):
            is_equal = bool(_CLEARLY_A_TIME.match(value)) if isinstance(value, str) else _is_whole(value)
            return Fit.EQUAL if is_equal else Fit.ANY
        if kind in _EXACT_UP_TO:
            is_equal = isinstance(value, int) and abs(value) <= _EXACT_UP_TO[kind]
            is_equal |= kind == "double" and isinstance(value, Decimal)  # a timestamp would cut it
            is_named = isinstance(value, str) and value in {"NaN", "Infinity", "-Infinity"}
            return Fit.EQUAL if is_equal or is_named else Fit.ANY
        return Fit.EQUAL

    return fit


def _fit_of_time(value: datetime | time, logical: str) -> Fit:
    if logical == "date" or (logical.endswith("millis") and value.microsecond % 1000):
        return Fit.ANY
    if isinstance(value, datetime) and logical.startswith("local") == bool(value.tzinfo):
        return Fit.ANY  # it would lose its time zone, or get one
    return Fit.EQUAL if logical.endswith("nanos") else Fit.COMPLETE


def _is_whole(value: float | Decimal) -> bool:
    return (
        value.is_integer()
        if isinstance(value, float)
        else value.is_finite() and value == value.to_integral_value()
    )


def _is_rounded(value: Any) -> bool:
    """Whether a float of 32 bits cannot hold the number."""
    try:
        return not math.isnan(value) and struct.unpack("<f", struct.pack("<f", value))[0] != value
    except OverflowError:
        return True
