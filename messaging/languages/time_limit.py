"""Limits the CPU time spent on an untrusted value. Loops that can run long call `check`."""

import time
from collections.abc import Callable
from contextvars import ContextVar

_END: ContextVar[tuple[float, float] | None] = ContextVar("end", default=None)
"""The deadline by the monotonic clock, which is cheaper to read and never behind, and by thread CPU time."""


class TimeLimitError(Exception):
    """The time is used up. Not a ValueError, so that encoders do not mistake it for an invalid value."""


def within[Result](seconds: float, work: Callable[[], Result]) -> Result:
    """Runs `work` under a limit. Only this thread's CPU time counts, so load causes no extra refusals."""
    token = _END.set((time.monotonic() + seconds, time.thread_time() + seconds))
    try:
        return work()
    finally:
        _END.reset(token)


def is_set() -> bool:
    """Whether the caller runs under a limit."""
    return _END.get() is not None


def check() -> None:
    """Raises a TimeLimitError if there is a limit, and it has passed."""
    end = _END.get()
    if end and time.monotonic() > end[0] and time.thread_time() > end[1]:
        raise TimeLimitError
