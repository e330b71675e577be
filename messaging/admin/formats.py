"""Formats numbers, sizes, times and values. Pure.

Templates use these functions as filters, and JSON output uses :func:`plain`.
"""

import dataclasses
from collections.abc import Mapping
from datetime import datetime, timedelta
from functools import lru_cache
from typing import Any

from messaging.texts.spellings import DURATION_MS, rounded_duration

_KIBI = 1024
_SIZES = ("KiB", "MiB", "GiB", "TiB")
_TIME_UNITS = {"d": "day", "h": "hour", "m": "minute", "s": "second", "ms": "millisecond"}
_NO_LIMIT = str(2**63 - 1)
_EPOCH = datetime(1970, 1, 1)  # noqa: DTZ001 - in UTC, which `iso` writes as Z
_SECONDS = [f":{second:02}" for second in range(60)]
_FRACTIONS = [f".{millisecond:03}Z" for millisecond in range(1000)]


def number(value: int | None) -> str:
    """Return `value` with thin spaces between thousands; a dash for None."""
    return "\u2013" if value is None else f"{value:,}".replace(",", "\u202f")


def size(count: int | None) -> str:
    """Return `count` bytes with a suitable unit, a dash for None."""
    if count is None:
        return "\u2013"
    if count < _KIBI:
        return f"{count} B"
    amount = count / _KIBI
    unit = 0
    while amount >= _KIBI and unit < len(_SIZES) - 1:
        amount = amount / _KIBI
        unit = unit + 1
    return f"{amount:.1f} {_SIZES[unit]}"


def duration(milliseconds: int) -> str:
    """Return a duration in the largest unit that divides it, such as ``7 days`` or ``36 hours``."""
    unit = next(unit for unit in _TIME_UNITS if milliseconds % DURATION_MS[unit] == 0)
    count = milliseconds // DURATION_MS[unit]
    return f"{number(count)} {_TIME_UNITS[unit]}{'' if count == 1 else 's'}"


def setting(value: str | None, name: str) -> str:
    """Return the value of a topic's setting as a duration or a size; empty if it is neither."""
    if value is None or not name.endswith((".ms", ".bytes")):
        return ""
    if value == _NO_LIMIT or (value == "-1" and "retention." in name):
        return "forever" if name.endswith("retention.ms") else "no limit"
    if not value.isdecimal() or not int(value):
        return ""
    return duration(int(value)) if name.endswith(".ms") else size(int(value))


def moment(milliseconds: int | None) -> str:
    """A timestamp (ms since 1970) in UTC; the number itself if it is no valid date, a dash for None."""
    if milliseconds is None:
        return "\u2013"
    text = iso(milliseconds) or ""
    return text.replace("T", " ").removesuffix("Z")


def iso(milliseconds: int | None) -> str | None:
    """Return a timestamp in ISO 8601, or the number itself if it is no valid date; None stays None."""
    if milliseconds is None:
        return None
    minute = _minute(milliseconds // 60_000)
    if not minute:
        return str(milliseconds)
    return f"{minute}{_SECONDS[milliseconds // 1000 % 60]}{_FRACTIONS[milliseconds % 1000]}"


@lru_cache(256)
def _minute(minutes: int) -> str:
    """Messages in a row mostly have the same minute."""
    try:
        return (_EPOCH + timedelta(minutes=minutes)).isoformat(timespec="minutes")
    except OverflowError:
        return ""


def ago(milliseconds: int | None, now: float) -> str:
    """Time from a timestamp (ms) to `now` (seconds since 1970); empty if it is unknown or in the future."""
    if milliseconds is None or (seconds := int(now - milliseconds / 1000)) < 0:
        return ""
    return f"{rounded_duration(seconds)} ago" if seconds else "just now"


def plain(value: Any) -> Any:
    """Return `value` for JSON: a dataclass becomes its fields and properties, by their names."""
    if dataclasses.is_dataclass(value) and not isinstance(value, type):
        properties = [name for name, member in vars(type(value)).items() if isinstance(member, property)]
        names = [*(field.name for field in dataclasses.fields(value)), *properties]
        return {name: plain(getattr(value, name)) for name in names}
    if isinstance(value, Mapping):
        return {str(name): plain(item) for name, item in value.items()}
    if isinstance(value, list | tuple | set | frozenset):
        return [plain(item) for item in value]
    return value
