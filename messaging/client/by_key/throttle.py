"""Decides how many calls of the handler may run: fewer while they report outages. Not thread-safe."""

import time
from collections.abc import Callable
from dataclasses import dataclass

SUCCESSES = 16
"""This many successes allow one more call, so rare outages slow nothing down."""
QUIET_SECONDS = 1.0
"""This time without an outage allows one more call: else a few slow calls could hold up all keys."""
TRIAL_SECONDS = 0.1
"""The time between calls while nothing succeeds.

It does not grow as a circuit breaker's pause does: the next key may work, however many have failed.
"""


@dataclass(slots=True)
class _Lane:
    """The calls of the messages that wait for an outage, or those of all others."""

    running: int = 0
    outages: int = 0
    """Since the last success of any call."""
    next_trial: float = 0.0


class Throttle:
    """Each message that meets an outage takes one call away, so an overloaded service gets what it can take.

    Messages that already wait have a lane of their own, with at most half of the calls. Otherwise a few
    devices that are down would stop all others.
    """

    def __init__(self, most: int, outages: int, clock: Callable[[], float] = time.monotonic) -> None:
        """After so many `outages` in a row, a lane makes only trial calls."""
        self._most = most
        self._most_outages = outages
        self._clock = clock
        self._limit = float(most)
        self._changed_at = clock()
        self._waiting = _Lane()
        self._others = _Lane()
        self._has_worked = False

    @property
    def is_failing(self) -> bool:
        """Whether nothing has succeeded since a message last began to wait for an outage."""
        return bool(self._others.outages or (self._waiting.outages and not self._has_worked))

    def enter(self, outages: int) -> bool:
        """Counts a call if it may begin, for a message that has met so many outages in a row."""
        if self._limit < self._most and self._clock() > self._changed_at + QUIET_SECONDS:
            self._change_limit(1)
        limit = int(self._limit)
        if self._waiting.running + self._others.running >= limit:
            return False
        if outages and self._waiting.running >= max(1, limit // 2):
            return False
        lane = self._waiting if outages else self._others
        if lane.outages >= self._most_outages:
            # Waiting messages try one at a time, or they could keep a service overloaded for ever.
            if self._clock() < lane.next_trial or (outages and lane.running):
                return False
            lane.next_trial = self._clock() + TRIAL_SECONDS
        lane.running += 1
        return True

    def leave(self, outages: int, worked: bool | None) -> None:
        """Reports the result of a call. `worked` is None if the call says nothing about the service."""
        lane = self._waiting if outages else self._others
        lane.running -= 1
        if worked:
            if self._limit < self._most:
                self._limit = min(self._most, self._limit + 1 / SUCCESSES)
            self._waiting.outages = self._others.outages = 0
            self._has_worked = True
        elif worked is False:
            lane.outages += 1
            if not outages:
                self._change_limit(-1)
            elif outages == 1 and self._has_worked and self._others.outages < self._most_outages:
                # The fault is with this key, not with the load, even if another key has just failed, too.
                self._change_limit(1)

    def _change_limit(self, calls: int) -> None:
        self._limit = max(1.0, min(self._most, self._limit + calls))
        self._changed_at = self._clock()
