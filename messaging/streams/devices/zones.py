"""Gives the times in a payload that name no zone the zone of their devices. Pure."""

import re
from collections.abc import Sequence
from contextlib import suppress
from datetime import datetime
from typing import Any
from zoneinfo import ZoneInfo

from messaging.languages.shape import Kind, Shape

_WITHOUT_ZONE = re.compile(r"\d{4}-?\d\d-?\d\d([Tt ][\d:.,]+)?", re.ASCII)


def takes_zone(shape: Shape) -> bool:
    """Whether a type holds a point in time. Avro's local timestamps do not."""
    return shape.is_time_text or bool(shape.ticks_per_ms and shape.timestamp_ticks_per_ms)


def with_zone(value: Any, shapes: Sequence[Shape], zone: ZoneInfo) -> Any:
    """Adds the zone's offset to each such time, at any depth.

    A time that a change of the clocks repeats or skips gets the offset from before the change.
    """
    parts = [part for shape in shapes for part in shape.with_parts]
    if isinstance(value, list) and (items := [part.items for part in parts if part.items]):
        return [with_zone(item, items, zone) for item in value]
    if isinstance(value, dict) and parts:
        return {
            name: with_zone(member, [shape for part in parts for shape in part.of_member(name)], zone)
            for name, member in value.items()
        }
    # In a union with a string, a text need not be a time.
    is_time = any(map(takes_zone, parts)) and not any(Kind.TEXT in part.kinds for part in parts)
    if is_time and isinstance(value, str) and not value.isdigit() and _WITHOUT_ZONE.fullmatch(value):
        with suppress(ValueError):  # the schema refuses it, with a better message
            when = datetime.fromisoformat(value).replace(tzinfo=zone)
            # A datetime would lose nanoseconds.
            fraction = re.search(r"[.,](\d+)$", value)
            text = when.isoformat(timespec="seconds")
            return f"{text[:19]}.{fraction[1]}{text[19:]}" if fraction else text
    return value
