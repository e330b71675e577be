"""Keeps an outage from flooding the log: librdkafka says the same each time that it tries again."""

import logging
import re
import time
from collections.abc import Callable

QUIET_SECONDS = 30.0
_MOST_LINES = 100
_VARYING = re.compile(r" \(after \d+ms[^)]*\)$")


class Repeats(logging.Filter):
    """Lets a warning or an error pass once in `QUIET_SECONDS`. Lines for debugging all pass."""

    def __init__(self, clock: Callable[[], float] = time.monotonic) -> None:
        super().__init__()
        self._clock = clock
        self._passed: dict[str, float] = {}

    def filter(self, record: logging.LogRecord) -> bool:
        """Whether the line is logged."""
        if record.levelno == logging.DEBUG:
            return True
        line = _VARYING.sub("", record.getMessage())
        now = self._clock()
        if now < self._passed.get(line, -QUIET_SECONDS) + QUIET_SECONDS:
            return False
        if len(self._passed) > _MOST_LINES:
            self._passed.clear()
        self._passed[line] = now
        return True
