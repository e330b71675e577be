"""Reports how far a restore has got, in lines that suit a log as well as a terminal."""

import logging
import threading
import time
from collections import deque
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress

from messaging.texts.spellings import rounded_duration

log = logging.getLogger(__name__)

EVERY_SECONDS = 10.0
_AVERAGED = 6
"""The rate is that since so many reports ago."""


class Progress:
    """Counts the messages that several threads write."""

    def __init__(self, total: int, clock: Callable[[], float] = time.monotonic) -> None:
        self._total = total
        self._clock = clock
        self._lock = threading.Lock()
        self._earlier = 0
        self._written = 0
        self._reports = deque([(clock(), 0)], _AVERAGED)

    def skip(self, count: int) -> None:
        """Count messages that an earlier run has written."""
        self._earlier += count

    def add(self, count: int) -> None:
        """Count messages that Kafka has acknowledged."""
        with self._lock:
            self._written += count

    def report(self) -> str:
        """Return messages, rate and time left; empty if there is nothing to write."""
        if not self._total:
            return ""
        now = self._clock()
        written = self._written
        since, before = self._reports[0]
        self._reports.append((now, written))
        done = self._earlier + written
        text = f"{done:,} of {self._total:,} messages ({100 * done // self._total} %)"
        if done >= self._total:
            return text
        if written == before:
            return f"{text}, none in the last {rounded_duration(now - since)}"
        rate = (written - before) / (now - since)
        return f"{text}, {rate:,.0f} a second, about {rounded_duration((self._total - done) / rate)} left"


@contextmanager
def reported(report: Callable[[], str]) -> Iterator[None]:
    """Log a line at intervals while the block runs, also while it waits."""
    ended = threading.Event()

    def repeat() -> None:
        with suppress(OSError):  # the reader of the output is gone
            while not ended.wait(EVERY_SECONDS):
                if line := report():
                    log.info("  %s", line)

    reporter = threading.Thread(target=repeat, daemon=True)
    reporter.start()
    try:
        yield
    finally:
        ended.set()
        reporter.join()
