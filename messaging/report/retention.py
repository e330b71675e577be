"""Whether topics keep messages for a shorter time than before, which deletes some. Pure.

How many messages that would delete depends on their age and number, which only a broker knows.
"""

import math
import time
from collections.abc import Mapping
from typing import Any

from messaging.text import counted

LESS = "shorter retention: "
"""The beginning of a provider's message about such a change, which the values of a step may not show."""
LESS_OF_BACKUP = f"{LESS}backup.keep "

_POLICY = "cleanup.policy"
_LIMITS = {"retention.ms": 604_800_000.0, "retention.bytes": math.inf}
"""Settings that limit retention, with Kafka's defaults."""
OF_BROKERS = {
    "log.cleanup.policy": _POLICY,
    "log.retention.bytes": "retention.bytes",
    "log.retention.ms": "retention.ms",
}
"""The brokers' settings for topics that do not have their own."""


def keeps_less(before: Mapping[str, Any], after: Mapping[str, Any]) -> bool:
    """Whether a change of a topic's settings deletes messages that would have stayed."""
    had, has = _policies(before), _policies(after)
    is_less = any(_limit(after, name) < _limit(before, name) for name in _LIMITS)
    return bool(has - had) or ("delete" in has and is_less)


def brokers_keep_less(before: Mapping[str, Any], after: Mapping[str, Any]) -> bool:
    """The same for the brokers' common settings."""
    sides = ({name: side[its] for its, name in OF_BROKERS.items() if its in side} for side in (before, after))
    return keeps_less(*sides)


def shorter_keep(before: float, after: float, newest: float | None = None) -> str:
    """Say which points of the backup a shorter `keep` deletes, given the newest one's time in ms."""
    points = f"the points that are more than {_duration(after)} older than the newest"
    if newest:
        limit = time.strftime("%Y-%m-%d %H:%M:%S", time.gmtime(newest / 1000 - after))
        points = f"any points before {limit} UTC, except the last of them"
    return f"{LESS_OF_BACKUP}{_duration(before)} -> {_duration(after)} deletes {points}"


def _duration(seconds: float) -> str:
    units = (("day", 86_400), ("hour", 3600), ("minute", 60), ("second", 1))
    return next(counted(int(seconds) // length, unit) for unit, length in units if not int(seconds) % length)


def _policies(settings: Mapping[str, Any]) -> set[str]:
    return {word.strip() for word in str(settings.get(_POLICY, "delete")).split(",")}


def _limit(settings: Mapping[str, Any], name: str) -> float:
    text = settings.get(name)
    if text is None:
        return _LIMITS[name]
    try:
        value = float(text)
    except (TypeError, ValueError):
        return -math.inf
    return math.inf if value == -1 else value
