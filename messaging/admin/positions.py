"""Positions in partitions, as people type them. Pure.

``start``, ``end``, an offset, ``+N`` after the start, ``-N`` before the end, ``@TIME`` for the first record
from then on; ``FROM:TO`` is a range.
"""

import re
import time
from contextlib import suppress
from dataclasses import dataclass

from messaging.admin import formats
from messaging.admin.model import Watermarks
from messaging.errors import CommandError, MessagingError
from messaging.texts import spellings

GRAMMAR = "start, end, 42, +5, -5, @2026-01-31T12:00 (UTC), @-1h"
_NUMBER = re.compile(r"[+-]?\d{1,18}")
_CLOCK = re.compile(r"@.{8,10}\D\d\d(:\d\d){1,2}(:|$)")
"""A date with a time of day, whose colons do not separate two positions."""
_YEARS_SECONDS = 15 * 365 * 86_400
_SKEW_MS = 60_000
"""Clocks of two machines may differ by this much."""


class PositionError(MessagingError):
    """The text is not a valid position."""


@dataclass(frozen=True, kw_only=True)
class Position:
    """A position that applies to every partition."""

    base: str
    """``start``, ``end``, ``offset`` or ``time``."""
    number: int = 0
    """The distance from the start or end, the absolute offset, or the time in ms since 1970."""

    @property
    def is_like_time(self) -> bool:
        """Whether it is an offset that could also be read as a time within 15 years of now."""
        when = spellings.moment(str(self.number)) if self.base == "offset" else None
        return when is not None and abs(when / 1000 - time.time()) < _YEARS_SECONDS

    def offset(self, marks: Watermarks, from_time: int | None = None) -> int:
        """The offset in a partition, limited to existing ones; `from_time` is the first one at that time."""
        if self.base == "time":
            target = marks.high if from_time is None else from_time
        else:
            target = {"start": marks.low, "end": marks.high, "offset": 0}[self.base] + self.number
        return min(max(target, marks.low), marks.high)


START = Position(base="start")
END = Position(base="end")


def position(text: str) -> Position:
    """Parses a position."""
    if text in ("start", "beginning", "earliest"):
        return START
    if text in ("end", "latest"):
        return END
    if _NUMBER.fullmatch(text):
        base = {"+": "start", "-": "end"}.get(text[0], "offset")
        return Position(base=base, number=int(text))
    if text.startswith("@"):
        return Position(base="time", number=moment(text[1:]))
    raise PositionError(f"{text!r} is not a position. There are: {GRAMMAR}")


def parse_range(text: str) -> tuple[Position, Position]:
    """Parses a range; without an end, it goes to the end of the partition."""
    begin, end = _split_range(text)
    if begin.base == end.base and begin.number > end.number:
        raise CommandError(f"--offset {text} ends before it begins: give FROM:TO, the earlier one first")
    return begin, end


def _split_range(text: str) -> tuple[Position, Position]:
    first = clock.start(2) if (clock := _CLOCK.match(text)) else 0
    for colon in (len(text), *(index for index, char in enumerate(text) if char == ":" and index >= first)):
        with suppress(PositionError):  # times contain colons, too
            return position(text[:colon] or "start"), position(text[colon + 1 :] or "end")
    return position(text), END  # reports the valid forms


def moment(text: str) -> int:
    """Parses a time into ms since 1970."""
    if (when := spellings.moment(text)) is not None:
        return when
    meant = spellings.suggest_duration(text.removeprefix("-").removesuffix(" ago"))
    hint = f"Did you mean -{meant}? " if meant else ""
    today = f"{time.strftime('%Y-%m-%d', time.gmtime())}T{text.zfill(len('09:18'))}"
    if ":" in text and spellings.moment(today) is not None:
        hint = f"Did you mean {today}? "
    raise PositionError(f"{text!r} is not a time. {hint}There are: 2026-01-31T12:00 (UTC), -1h, Unix time")


def explain_time(text: str) -> str:
    """Say how the time of a position is read, unless that is plain. A time in the future is refused."""
    wanted = position(text)
    if wanted.base != "time":
        return ""
    now = int(time.time() * 1000)
    if wanted.number > now + _SKEW_MS:
        raise PositionError(
            f"nothing was changed: {text[1:]} is {formats.iso(wanted.number)}, which is in the future. It is "
            f"{formats.iso(now)} now. A time without a zone is UTC: add yours, such as +01:00"
        )
    exact = formats.iso(wanted.number)
    return "" if text[1:] == exact else f"{text[1:]} is {exact}"
