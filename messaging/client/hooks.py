"""Tells the application of partitions that come and go: one `on_revoke` for each finished `on_assign`."""

import asyncio
import logging
import time
from collections.abc import Callable, Collection, Iterable
from concurrent import futures
from dataclasses import dataclass
from functools import partial
from typing import Any

from messaging.client import results, settings
from messaging.client.errors import Abandoned, SettingsError
from messaging.client.stopping import LEAVE_SECONDS, Stop
from messaging.client.threads import started

log = logging.getLogger("messaging.client")

_TURN_SECONDS = 0.1


@dataclass(frozen=True, order=True, slots=True)
class PartitionChange:
    """A partition that a consumer has got or gives up."""

    topic: str
    partition: int
    lost: bool = False
    """Whether its state must be dropped and not saved: another member may have the partition already, its
    topic was created again, or its handler did not end in time."""


type Hook = Callable[[list[PartitionChange]], Any]
type Place = tuple[str, int]


def check_hooks(**hooks: object) -> None:
    """Raises a TypeError that names each hook that cannot be called."""
    faults = [
        results.generator_fault(name, hook)
        if settings.takes_one(hook)
        else f"{name} must be a function of one argument, the list of partitions"
        for name, hook in hooks.items()
        if hook is not None
    ]
    if any(faults):
        raise TypeError("; ".join(filter(None, faults)))


class Hooks:
    """Runs the hooks one at a time, each in a thread, so that a stop need not wait for one that hangs."""

    def __init__(self, on_assign: Hook | None, on_revoke: Hook | None, stop: Stop, seconds: float) -> None:
        """A hook may take `seconds`."""
        self._hooks = {"on_assign": on_assign, "on_revoke": on_revoke}
        self._stop = stop
        self._seconds = seconds
        self._callers: dict[str, results.Caller] = {}
        self._assigned: set[Place] = set()
        self._error: BaseException | None = None

    @property
    def are_given(self) -> bool:
        """Whether the application has a hook."""
        return bool(self._callers)

    def start(self, loop: asyncio.AbstractEventLoop | None, is_stopping: Callable[[], bool]) -> None:
        """Raises a SettingsError for an `async` hook without a loop."""
        self._callers = {
            name: results.Caller(name, hook, loop, is_stopping, "run_async()")
            for name, hook in self._hooks.items()
            if hook is not None
        }

    def assign(self, places: Collection[Place], take_turn: Callable[[], None]) -> bool:
        """Returns whether the partitions may be read. `take_turn` is called while the hook runs."""
        changes = [PartitionChange(*place) for place in places]
        if self._error or not self._call("on_assign", changes, take_turn):
            return False
        self._assigned.update(places)
        return True

    def revoke(self, places: Iterable[Place], lost: Collection[Place], take_turn: Callable[[], None]) -> None:
        """Calls the hook with those of the partitions that it has not heard of yet."""
        revoked = self._assigned.intersection(places)
        self._assigned -= revoked
        self._call("on_revoke", [PartitionChange(*place, place in lost) for place in revoked], take_turn)

    def raise_error(self) -> None:
        """Raises the first error of a hook, which ends the consumer."""
        if self._error:
            raise self._error

    def _call(self, name: str, changes: list[PartitionChange], take_turn: Callable[[], None]) -> bool:
        if not changes or name not in self._callers:
            return True
        call = started(partial(self._callers[name].call, sorted(changes)))
        deadline = time.monotonic() + self._seconds
        while not futures.wait([call], _TURN_SECONDS).done:
            if time.monotonic() > self._stop.deadline - LEAVE_SECONDS / 2:
                log.warning("the consumer stops before %s has ended", name)
                return False
            if time.monotonic() > deadline:
                advice = "make it faster, or raise max.poll.interval.ms"
                self._fail(name, SettingsError(f"{name} has not ended in {self._seconds:.0f} s: {advice}"))
                return False
            take_turn()
        if error := call.exception():
            self._fail(name, error.__cause__ if isinstance(error, Abandoned) else error)
        return error is None

    def _fail(self, name: str, error: BaseException | None) -> None:
        if error:
            log.error("%s failed, so the consumer ends: %s: %s", name, type(error).__name__, error)
            self._error = self._error or error
        self._stop.request()
