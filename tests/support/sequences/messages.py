"""The numbered messages of the sequences. Their content follows from their name, so any change shows."""

import hashlib
from collections.abc import Mapping
from typing import Any, NamedTuple

TOPIC = "sensor-data"
RATE = 30
"""Messages a second."""
KEYS = 60


class Name(NamedTuple):
    """Which message it is."""

    run: str
    number: int

    def __str__(self) -> str:
        return f"{self.run}:{self.number}"

    @property
    def key(self) -> int:
        return self.number % KEYS


def content(run: str, number: int) -> dict[str, Any]:
    """Returns the value of a message."""
    name = Name(run, number)
    return {
        "sensor_id": f"sensor-{name.key}",
        "timestamp": number,
        "value": number / 4,
        "unit": run,
        "location": hashlib.sha256(str(name).encode()).hexdigest(),
        "metadata": None,
    }


def name_of(value: Mapping[str, Any] | None) -> Name | None:
    """Returns the name of an intact message; None if it differs from every message that is ever written."""
    if value is None or not isinstance(value.get("timestamp"), int):
        return None
    name = Name(str(value.get("unit")), value["timestamp"])
    return name if value == content(*name) else None
