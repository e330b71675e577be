"""Reads numbers from text without rounding them, and tells which ones a double would change. Pure."""

import math
from decimal import Decimal, InvalidOperation
from numbers import Integral

EXACT_BELOW = 2**53
"""From here on, a double cannot hold every whole number, so one may have been rounded."""
_SAFE_DIGITS = 15
"""A double holds every number with so many digits."""


class LongNumber(Decimal):
    """A number in a text that has more digits than a double holds."""

    __slots__ = ()

    def __repr__(self) -> str:
        return str(self)

    @property
    def is_printed_double(self) -> bool:
        """Whether C's `%.17g` has written it, which makes 21.899999999999999 of 21.9."""
        return Decimal(f"{float(self):.17g}") == self


def exact_number(text: str) -> float | LongNumber:
    """Returns a float if that has the same digits. Raises a ValueError."""
    number = float(text)
    if (len(text) <= _SAFE_DIGITS and "e" not in text and "E" not in text) or math.isinf(number):
        return number
    shortest = repr(number)
    try:
        return number if shortest == text or Decimal(shortest) == Decimal(text) else LongNumber(text)
    except InvalidOperation:
        raise ValueError("the exponent of a number is too large") from None


def is_lost_in_double(value: object) -> bool:
    """Whether a value is written as an integer, and a double would be read as another one."""
    if isinstance(value, Decimal) and value.as_tuple().exponent == 0:
        return value not in (Decimal(float(value)), Decimal(repr(float(value))))
    whole = int(value) if isinstance(value, Integral) else 0
    return abs(whole) > EXACT_BELOW and is_lost_in_double(Decimal(whole))
