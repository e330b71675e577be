"""Limits the time from the request to stop a consumer until its end."""

import contextlib
import math
import signal
import threading
import time
from collections.abc import Iterator

STOP_SECONDS = 7.0
"""The default time for the handler's current calls. With `LEAVE_SECONDS`, it fits into Docker's 10 s."""
LEAVE_SECONDS = 2.0
"""The time that the last commit and leaving the group have at least."""


class Stop:
    """The request to stop, and its deadlines. Safe in any thread and in a signal handler."""

    def __init__(self, timeout: float) -> None:
        """`timeout` is the time for the handler's current calls."""
        self._timeout = timeout
        self._handlers_until = math.inf
        self._has_begun = False
        self.requested = threading.Event()

    def request(self) -> None:
        """Starts the time, unless it runs already."""
        # Only once: a second signal may interrupt `set` while that holds the event's lock.
        if not self._has_begun:
            self._has_begun = True
            self._handlers_until = time.monotonic() + self._timeout
            self.requested.set()

    @property
    def waits_for_handlers(self) -> bool:
        """Whether the handler's current calls still have time."""
        return time.monotonic() < self._handlers_until

    @property
    def deadline(self) -> float:
        """When the consumer ends, whatever it waits for."""
        return self._handlers_until + LEAVE_SECONDS

    @contextlib.contextmanager
    def on_signals(self, *numbers: int) -> Iterator[None]:
        """The first signal lets current messages finish, the second does not. Needs the main thread."""
        if threading.current_thread() is not threading.main_thread():
            yield
            return

        def on_signal(number: int, _: object) -> None:
            if self.requested.is_set():
                self._handlers_until = min(self._handlers_until, time.monotonic())
                signal.signal(number, previous_handlers[number])
            self.request()

        previous_handlers = {number: signal.signal(number, on_signal) for number in numbers}
        try:
            yield
        finally:
            for number, handler in previous_handlers.items():
                signal.signal(number, handler)
