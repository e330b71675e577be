"""Positions in partitions, as people type them. Pure.

``start``, ``end``, an offset, ``+N`` after the start, ``-N`` before the end, ``@TIME`` for the first record
from then on; ``FROM:TO`` is a range.
"""

import re
from contextlib import suppress
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta

from messaging.admin.model import Watermarks
from messaging.errors import MessagingError

GRAMMAR = "start, end, 42, +5, -5, @2026-01-31T12:00 (UTC), @-1h"
_AGO = re.compile(r"-(\d{1,9})(s|m|h|d)")
_SECONDS = {"s": 1, "m": 60, "h": 3600, "d": 86_400}
_NUMBER = re.compile(r"[+-]?\d{1,18}")
_MILLISECONDS = re.compile(r"\d{12,15}")


class PositionError(MessagingError):
    """The text is not a valid position."""


@dataclass(frozen=True, kw_only=True)
class Position:
    """A position that applies to every partition."""

    base: str
    """``start``, ``end``, ``offset`` or ``time``."""
    number: int = 0
    """What is added to the base, the offset, or ms since 1970."""

    def offset(self, marks: Watermarks, from_time: int | None = None) -> int:
        """The offset in a partition, limited to existing ones; `from_time` is the first one at that time."""
        if self.base == "time":
            target = marks.high if from_time is None else from_time
        else:
            target = {"start": marks.low, "end": marks.high, "offset": 0}[self.base] + self.number
        return min(max(target, marks.low), marks.high)


START, END = Position(base="start"), Position(base="end")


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
    raise PositionError(f"{text!r} is no position. There are: {GRAMMAR}")


def stretch(text: str) -> tuple[Position, Position]:
    """Parses a range; without an end, it goes to the end of the partition."""
    for colon in (len(text), *(index for index, char in enumerate(text) if char == ":")):
        with suppress(PositionError):  # times contain colons, too
            return position(text[:colon] or "start"), position(text[colon + 1 :] or "end")
    return position(text), END  # reports the valid forms


def moment(text: str) -> int:
    """Parses a time into ms since 1970: a date (UTC by default), ``-1h`` for an hour ago, or the number."""
    if _MILLISECONDS.fullmatch(text):
        return int(text)
    if ago := _AGO.fullmatch(text):
        when = datetime.now(UTC) - timedelta(seconds=int(ago[1]) * _SECONDS[ago[2]])
    else:
        try:
            when = datetime.fromisoformat(text)
        except ValueError:
            raise PositionError(f"{text!r} is no time. There are: 2026-01-31T12:00 (UTC), -1h") from None
        when = when if when.tzinfo else when.replace(tzinfo=UTC)
    return max(0, int(when.timestamp() * 1000))
