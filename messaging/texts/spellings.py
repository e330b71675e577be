"""Durations, sizes and times as people type them. A text is read whole, or not at all. Pure."""

import re
import time
from collections.abc import Mapping
from datetime import UTC, datetime
from decimal import Decimal

DURATION_SECONDS = {"s": 1, "m": 60, "h": 3_600, "d": 86_400}
"""The units in which durations are written."""
DURATION_MS = {"ms": 1} | {unit: 1000 * length for unit, length in DURATION_SECONDS.items()}
"""The same for Kafka's settings."""
SIZE_MIB = {"m": 1, "g": 1024}
"""The units in which sizes are written."""


def any_case(pattern: str) -> str:
    """Make a pattern match letters in either case. JSON Schema has no flag for that."""
    return re.sub("[A-Za-z]", lambda letter: f"[{letter[0].upper()}{letter[0].lower()}]", pattern)


_DAY = DURATION_SECONDS["d"]
# There is no `M`: some tools read it as months, others as minutes.
_DURATION_UNITS = {
    any_case("s(?:ec(?:ond)?s?)?"): 1,
    "m|" + any_case("min(?:ute)?s?"): 60,
    any_case("h(?:(?:ou)?rs?)?"): 3_600,
    any_case("d(?:ays?)?"): _DAY,
    any_case("w(?:eeks?)?"): 7 * _DAY,
}
_SIZE_UNITS = {any_case("mi?b?"): 1, any_case("gi?b?"): 1024}
_INEXACT_UNITS = {"M|" + any_case("mo(?:nths?)?"): 31 * _DAY, any_case("y(?:(?:ea)?rs?)?"): 366 * _DAY}
"""Months and years are refused. The suggestion uses the longest duration that each can mean."""


def _part(units: Mapping[str, int]) -> str:
    return f"[0-9]{{1,9}} ?(?:{'|'.join(units)})"


DURATION = f"{_part(_DURATION_UNITS)}(?: ?{_part(_DURATION_UNITS)}){{0,4}}"
SIZE = _part(_SIZE_UNITS)
"""Patterns that Python and JSON Schema read alike."""

_AMOUNT = re.compile(r"([0-9]{1,9}(?:[.,][0-9]{1,2})?) ?([A-Za-z]+) ?")
_AGO = re.compile(r"-(.+)|(.+) ago")
_ISO = re.compile(
    r"""(?P<day>\d{4}-?(?:\d\d-?\d\d|W\d\d(?:-?\d)?))
    (?:[^\d+-](?P<clock>\d\d(?::?\d\d(?::?\d\d(?:[.,]\d+)?)?)?)(?:\ ?(?P<zone>[+-]\d\d(?::?\d\d){0,2}))?)?
    (?(zone)|(?:\ ?(?:Z|UTC|GMT))?)""",
    re.ASCII | re.IGNORECASE | re.VERBOSE,
)
_DIGITS_OF_DATE = re.compile(r"(20\d{6})((?:\d\d){1,3})", re.ASCII)
_DIGITS_OF_SECONDS = re.compile(r"[0-9]{10}")
_DIGITS_OF_MILLISECONDS = re.compile(r"[0-9]{12,13}")


def seconds(text: str) -> int | None:
    """Read a duration, such as ``30s``, ``1h30m`` or ``2 weeks``."""
    return _amount(text, _DURATION_UNITS) if re.fullmatch(DURATION, text) else None


def mebibytes(text: str) -> int | None:
    """Read a size, such as ``512m`` or ``2 GiB``. All units are binary, as Docker's are."""
    return _amount(text, _SIZE_UNITS) if re.fullmatch(SIZE, text) else None


def suggest_duration(text: str) -> str:
    """Suggest a valid spelling of a duration such as ``1.5h`` or ``6 months``; empty if there is none."""
    if re.search("[0-9] ?[HhSs]", text):
        text = re.sub(r"M(?![A-Za-z])", "m", text)  # beside hours or seconds, it is no month
    return format_amount(_amount(text.strip(), _DURATION_UNITS | _INEXACT_UNITS) or 0, DURATION_SECONDS)


def suggest_size(text: str) -> str:
    """Suggest a valid spelling of a size such as ``1.5g``; empty if there is none."""
    return format_amount(_amount(text.strip(), _SIZE_UNITS | {any_case("ti?b?"): 2**20}) or 0, SIZE_MIB)


def for_kafka(setting: str, text: str) -> str:
    """Spell a duration or a size as the number that one of Kafka's settings takes; empty if it is none."""
    if setting.endswith(".ms") and (duration := seconds(text)):
        return str(duration * 1000)
    return str(size * 2**20) if setting.endswith(".bytes") and (size := mebibytes(text)) else ""


def format_amount(amount: int, units: Mapping[str, int]) -> str:
    """Write an amount in the largest unit that divides it; empty for 0."""
    unit = next(unit for unit in reversed(list(units)) if not amount % units[unit])
    return f"{amount // units[unit]}{unit}" if amount else ""


def rounded_duration(seconds: float) -> str:
    """Write a measured time in the largest unit that it has twice: ``90 s``, ``12 min``, ``2.5 h``."""
    for unit, length, digits in (("days", _DAY, 1), ("h", 3_600, 1), ("min", 60, 0)):
        if round(seconds / length, 1) >= 2:  # noqa: PLR2004
            return f"{round(seconds / length, digits):g} {unit}"
    return f"{max(seconds, 1):.0f} s"


def moment(text: str) -> int | None:
    """Read a time as ms since 1970: a date (UTC unless it has a zone), ``-1h``, or Unix time in s or ms."""
    if ago := _AGO.fullmatch("-0s" if text == "now" else text):
        age = seconds(ago[1] or ago[2])
        return None if age is None else max(0, int((time.time() - age) * 1000))
    if (digits := _DIGITS_OF_DATE.fullmatch(text)) and (when := _iso(f"{digits[1]}T{digits[2]}")):
        return when
    if _DIGITS_OF_SECONDS.fullmatch(text):
        return int(text) * 1000
    return int(text) if _DIGITS_OF_MILLISECONDS.fullmatch(text) else _iso(text)


def _iso(text: str) -> int | None:
    # Python alone would read the zone of `2026-01-31+02:00` as a time of day, and `12.30` as 12:00:00.3.
    if not (parts := _ISO.fullmatch(text)):
        return None
    try:
        when = datetime.fromisoformat(f"{parts['day']}T{parts['clock'] or '00'}{parts['zone'] or 'Z'}")
    except ValueError:
        return None
    since_1970 = when - datetime.fromtimestamp(0, UTC)
    return max(0, since_1970 // (1000 * since_1970.resolution))


def _amount(text: str, units: Mapping[str, int]) -> int | None:
    if not re.fullmatch(f"(?:{_AMOUNT.pattern}){{1,5}}", text):
        return None
    total = Decimal(0)
    for number, word in _AMOUNT.findall(text):
        factor = next((factor for unit, factor in units.items() if re.fullmatch(unit, word)), None)
        if factor is None:
            return None
        total += Decimal(number.replace(",", ".")) * factor
    return int(total)
