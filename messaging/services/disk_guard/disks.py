"""Decides when a disk is too full for producers, and finds the topic that fills it. Pure."""

from collections import Counter, deque
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

_MIB = 1024 * 1024
_REMEMBERED_SECONDS = 1800
"""How far back a topic's growth counts."""


@dataclass(frozen=True, slots=True)
class Disk:
    """The disk of one broker, in bytes."""

    free: int
    size: int


def least_free(size: int, chosen: int) -> int:
    """Returns the free bytes below which producers are held back; ``chosen`` is 0 for the default.

    The default lasts some seconds at full speed, and lies well above the reserve at which a node stops.
    """
    return chosen or min(max(size // 20, 512 * _MIB), 5120 * _MIB, size // 4)


def needed(disk: Disk, chosen: int, *, holds: bool) -> int:
    """Returns the free bytes that producers need. A hold lasts until there is a quarter more."""
    least = least_free(disk.size, chosen)
    return least + least // 4 if holds else least


class Growth:
    """The recent sizes of the topics."""

    def __init__(self) -> None:
        self._samples: deque[tuple[float, Mapping[str, int]]] = deque()

    def add(self, now: float, sizes: Mapping[str, int]) -> None:
        """Notes the bytes of each topic."""
        self._samples.append((now, sizes))
        while self._samples[0][0] < now - _REMEMBERED_SECONDS:
            self._samples.popleft()

    def fastest(self) -> dict[str, Any] | None:
        """Returns the topic that has grown most, with its bytes and the time; None if none has grown."""
        if not self._samples:
            return None
        began, first = self._samples[0]
        now, last = self._samples[-1]
        for topic, grown in (Counter(last) - Counter(first)).most_common(1):
            return {"topic": topic, "bytes": grown, "seconds": round(now - began)}
        return None
