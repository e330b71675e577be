"""Notices that a producer sends as fast as Python can. Pure.

Its batches are then large anyway, and holding its messages would cost much of its throughput.
"""

import math

MOST_PER_SECOND = 4000
DRAIN_SECONDS = 1.0
"""How long senders wait for a paced topic to become idle. A partition may be offline."""
_WINDOW_SECONDS = 0.25
_CALM_SECONDS = 5.0
"""A flood has gaps: its sender waits for acknowledgements, or for the garbage collector."""
_DRAIN_PAUSE_SECONDS = 30.0


class Flood:
    """Counts the messages of all topics."""

    def __init__(self) -> None:
        self.is_on = False
        self._count = 0
        self._counted_from = self._fast_at = self._drained_from = -math.inf

    def note(self, now: float) -> bool:
        """Counts a message, and returns whether a flood is on."""
        self._count += 1
        if (seconds := now - self._counted_from) >= _WINDOW_SECONDS:
            if self._count > MOST_PER_SECOND * seconds:
                self._fast_at = now
            self.is_on = now - self._fast_at < _CALM_SECONDS
            self._count, self._counted_from = 0, now
        return self.is_on

    def must_wait(self, now: float) -> bool:
        """Whether a message of a paced topic should wait, so that the pacing can end."""
        if self.is_on and now - self._drained_from > _DRAIN_PAUSE_SECONDS:
            self._drained_from = now
        return self.is_on and now - self._drained_from < DRAIN_SECONDS
