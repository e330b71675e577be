"""Brings the times in a payload to the unit of their fields, and refuses those in another unit. Pure.

`messaging topic produce` checks its input with the same code.
"""

import math
import re
from collections.abc import Iterable
from decimal import Decimal
from functools import cached_property, lru_cache
from typing import Any

from messaging.languages.interface import Coder, WireError
from messaging.languages.shape import Kind, Shape
from messaging.streams.devices.reading import time_for
from messaging.streams.model import PayloadRules
from messaging.texts.text import shown

_NS_PER_MS = 10**6
_NS_PER_UNIT = {"seconds": 10**9, "milliseconds": _NS_PER_MS, "microseconds": 10**3, "nanoseconds": 1}
_TODAY_NS = (10**18, 10**19)
"""From 2001 to 2286. Each of these times lies in 1970 if read in a finer unit, and else after 9999."""
_LAST_NS = 253_402_300_800 * 10**9
"""The end of the year 9999."""
_NEVER = 2**63 - 1
"""The largest long, which programs send for a time that never comes."""
_LAST_DAY = 2_932_896
"""The last day of the year 9999."""
_NEVER_DAY = 2**31 - 1
_DIGITS = re.compile(r"[0-9]{1,20}(\.[0-9]{1,9})?")


class TimeError(WireError):
    """A number would be stored as another time than was meant."""

    def __init__(self, problem: str, for_devices: str, unit: str = "", meant: int = 0) -> None:
        """`unit` is the one that the number probably has, and `meant` that time in the field's unit."""
        super().__init__(f"{problem}. {for_devices}")
        self.problem = problem
        self.unit = unit
        self.meant = meant


def checked(content: Any, message: Shape, unit: str = "") -> Any:
    """Converts timestamps at any depth from `unit`, if one is given; raises a TimeError for a wrong time."""
    return _of_value(content, _position((message,)), unit, "") if message.has_times else content


def in_field_units(content: Any, rules: PayloadRules, coder: Coder) -> Any:
    """Converts the numbers in timestamps, at any depth, and in the field of ``arrivalTime``."""
    message = coder.shape
    content = checked(content, message, rules.time_unit)
    name = rules.arrival_time
    field = message.fields.get(name)
    if field and not field.has_timestamps and isinstance(content, dict):
        for spelling in content:
            if coder.field_of(spelling) == name:
                content[spelling] = _of_plain_field(content[spelling], message, name, rules.time_unit)
    if isinstance(content, dict):
        for spelling in message.time_text_fields:
            _refuse_number(content.get(spelling), coder.field_of(spelling), rules)
    return content


def _refuse_number(value: Any, name: str, rules: PayloadRules) -> None:
    """Names the settings that turn a number into a field's ISO text, unless another field has them."""
    number = _from_digits(value)
    if _is_number(number) and rules.arrival_time in ("", name):
        unit = _likely_unit(number) or "UNIT"
        raise WireError(
            f"{name} is {shown(value)}, but takes a time with its zone. To convert numbers, set "
            f"mqtt.timeUnit: {unit} with mqtt.arrivalTime: {name}"
        )


class _Position:
    """What the shapes at one position of a payload say about times."""

    def __init__(self, shapes: Iterable[Shape]) -> None:
        self.parts = [part for shape in shapes for part in shape.with_parts]
        self.has_times = any(part.has_times for part in self.parts)
        # In a union with a plain number, a number need not be a time.
        numeric = [part for part in self.parts if Kind.NUMBER in part.kinds and not part.parts]
        self.is_date = bool(numeric) and all(part.is_date for part in numeric)
        ticks = {part.timestamp_ticks_per_ms for part in numeric}
        self.ticks_per_ms = min(ticks) if len(ticks) == 1 else 0
        self._fields: dict[str, _Position] = {}

    @cached_property
    def items(self) -> "_Position":
        """The position of an array's items."""
        return _position(frozenset(part.items for part in self.parts if part.items))

    def member(self, name: str, *, is_alone: bool) -> "_Position":
        """Returns the position of an object's member. One that is alone may name a union's branch."""
        if not is_alone and name in self._fields:
            return self._fields[name]
        shapes = [shape for part in self.parts for shape in part.of_member(name)]
        if is_alone:
            shapes += [part.branches[name] for part in self.parts if name in part.branches]
        position = _position(frozenset(shapes))
        if not is_alone and any(name in part.fields for part in self.parts):  # a map has any number of names
            self._fields[name] = position
        return position


_position = lru_cache(1024)(_Position)


def _of_value(value: Any, position: _Position, unit: str, path: str) -> Any:
    if not position.has_times:
        return value
    if isinstance(value, list):
        return [_of_value(item, position.items, unit, path) for item in value]
    if isinstance(value, dict):
        converted = dict(value)
        is_alone = len(value) == 1
        for name, member in value.items():
            if (inner := position.member(name, is_alone=is_alone)).has_times:
                converted[name] = _of_value(member, inner, unit, f"{path}.{name}" if path else name)
        return converted
    if position.is_date:
        return _days(value, path)
    if not position.ticks_per_ms:
        return value
    if isinstance(value, str):
        others = (part for part in position.parts if not part.has_timestamps)
        number = _from_digits(value)
        if not _is_number(number) or any(part.kinds & {Kind.TEXT, Kind.NOTATION} for part in others):
            return value
        # Other digits may be a date, such as 20260131120000.
        value = number if unit or _likely_unit(number) else value
    return _ticks(value, position.ticks_per_ms, unit, path)


def _of_plain_field(value: Any, message: Shape, name: str, unit: str) -> Any:
    """The time of arrival fills this field, too: with milliseconds, or else with text."""
    takes_number = isinstance(time_for(message, name, 0), int)
    number = _from_digits(value)
    if takes_number:
        takes_text = Kind.TEXT in message.fields[name].kinds
        is_converted = unit or (type(number) is int and not takes_text)
        return _ticks(number if is_converted else value, 1, unit, name)
    if unit and _is_number(number):
        milliseconds, nanoseconds = divmod(_ticks(number, _NS_PER_MS, unit, name), _NS_PER_MS)
        finer = f"{nanoseconds:06}".removesuffix("000").removesuffix("000")
        return str(time_for(message, name, milliseconds)).replace("Z", f"{finer}Z")
    return value


def _from_digits(value: Any) -> Any:
    """The number that a text spells; any other value as it is."""
    if isinstance(value, str) and _DIGITS.fullmatch(value):
        return Decimal(value) if "." in value else int(value)
    return value


def _likely_unit(number: Any) -> str:
    """The unit in which a number is a time of our days; empty if there is none."""
    first, last = _TODAY_NS
    for unit, factor in _NS_PER_UNIT.items():
        if first <= number * factor < last:
            return unit
    return ""


def _days(value: Any, path: str) -> Any:
    if _is_number(value) and value > _LAST_DAY and value != _NEVER_DAY:
        raise TimeError(
            f"{path or 'it'} is {shown(value)}, which would be stored as a date after the year 9999",
            'Devices must send the days since 1970, or text such as "2026-01-31"',
        )
    return value


def _ticks(value: Any, ticks_per_ms: int, unit: str, path: str) -> Any:
    if not _is_number(value) or (value == _NEVER and not unit):
        return value
    ns_per_tick = _NS_PER_MS // ticks_per_ms
    ns_per_unit = _NS_PER_UNIT[unit] if unit else ns_per_tick
    if unit and not 0 <= value * ns_per_unit < _LAST_NS:
        raise TimeError(
            f"{path or 'it'} is {shown(value)}, which in {unit} is not a time from 1970 to 9999",
            "All devices of a stream must send the unit in its mqtt.timeUnit",
        )
    if (guess := _likely_unit(value)) and _NS_PER_UNIT[guess] != ns_per_unit:
        when = "in 1970" if _NS_PER_UNIT[guess] > ns_per_unit else "after the year 9999"
        raise TimeError(
            f"{path or 'it'} is {value}, which would be stored as a time {when}",
            f"If devices send {guess}, set mqtt.timeUnit: {guess}",
            guess,
            round(Decimal(str(value)) * _NS_PER_UNIT[guess] / ns_per_tick),
        )
    if value * ns_per_unit >= _LAST_NS:
        raise TimeError(
            f"{path or 'it'} is {shown(value)}, which would be stored as a time after the year 9999",
            "Devices must count from 1970, in the unit of the field or of mqtt.timeUnit",
        )
    return round(Decimal(str(value)) * ns_per_unit / ns_per_tick) if unit else value


def _is_number(value: Any) -> bool:
    return type(value) is int or (isinstance(value, float | Decimal) and math.isfinite(value))
