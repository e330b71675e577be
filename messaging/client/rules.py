"""The options that decide how a consumer processes messages, and their checks. Pure."""

import random
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from typing import Any

from messaging.client import results, settings

FIRST_DELAY = 0.1
LONGEST_DELAY = 5.0
LONGEST_CHOICE = 3600
"""Limit of `retry_delay` and `batch_wait`: a larger number was probably meant as milliseconds."""
BATCH_WAIT = 0.2
LARGEST_BATCH = 10_000
MOST_CONCURRENCY = 1000


@dataclass(frozen=True, slots=True)
class Event:
    """What a consumer reports to `watch` when a message fails, for metrics and alerts."""

    kind: str
    """`retry`, `dead letter`, `waiting` for a service, or `stuck` because no queue accepts a dead letter."""
    topic: str
    partition: int
    offset: int
    """The message's offset; for a batch, the offset of its first message."""
    reason: str
    error: BaseException | None = field(default=None, compare=False, repr=False)
    """What the handler or the decoding has raised, with its traceback."""


@dataclass(frozen=True, kw_only=True, slots=True)
class Rules:
    """The arguments of `Consumer` that need no cluster. `Consumer` documents them."""

    handle: Callable[[Any], Any]
    group: str
    service: str = ""
    attempts: int = 5
    retry_delay: float | Sequence[float] | None = None
    batch_size: int | None = None
    batch_wait: float | None = None
    concurrency: int | None = None
    breaker: int = 5
    outages: tuple[type[Exception], ...] = (ConnectionError, TimeoutError)
    always_wait: bool | None = None
    tombstones: bool = False
    dead_letters: bool = True
    plain: bool = False
    tracing: bool = False
    watch: Callable[[Event], Any] = lambda _: None

    def check_types(self, call: str) -> None:
        """Raises a TypeError that names each argument of a wrong type, and the right call."""
        switches = (self.always_wait, self.tombstones, self.dead_letters, self.plain, self.tracing)
        counts = (self.attempts, self.breaker)
        is_right = {
            "group must be a str": isinstance(self.group, str),
            "handle must be a function of one argument, the message": settings.takes_one(self.handle),
            "watch must be a function of one argument, the event": settings.takes_one(self.watch),
            "attempts and breaker must be numbers": all(isinstance(count, int) for count in counts),
            "always_wait, tombstones, dead_letters, plain and tracing must be True or False": {*switches}
            <= {True, False, None},
            "outages must be a tuple of exception classes": isinstance(self.outages, Iterable)
            and all(isinstance(kind, type) and issubclass(kind, BaseException) for kind in self.outages),
            "retry_delay must be a number of seconds, or a list of them": all(map(_is_number, self._delays)),
            "batch_size must be a whole number": type(self.batch_size) in (int, type(None)),
            "concurrency must be a whole number": type(self.concurrency) in (int, type(None)),
            "batch_wait must be a number of seconds": self.batch_wait is None or _is_number(self.batch_wait),
        }
        wrong = [rule for rule, holds in is_right.items() if not holds]
        wrong += [results.generator_fault(name, getattr(self, name)) for name in ("handle", "watch")]
        if any(wrong):
            raise TypeError(f"{'; '.join(filter(None, wrong))}. Call {call}")

    def faults(self) -> Iterator[str]:
        """Yields an error message for each value that is out of range, or would be ignored."""
        if not self.group:
            yield "group must not be empty"
        for name, count in (("attempts", self.attempts), ("breaker", self.breaker)):
            if count < 1:
                yield f"{name} must be at least 1, got {count}"
        delays = self._delays
        is_in_range = delays and all(0 <= delay <= LONGEST_CHOICE for delay in delays)
        if self.retry_delay is not None and not is_in_range:
            yield f"retry_delay must be from 0 to {LONGEST_CHOICE} seconds, got {self.retry_delay}"
        if 0 < self.attempts <= len(delays):
            yield (
                f"retry_delay={self.retry_delay} needs at least {len(delays) + 1} attempts, but attempts is "
                f"{self.attempts}: raise attempts, or remove the delays that are never used"
            )
        if self.batch_size is not None and not 1 <= self.batch_size <= LARGEST_BATCH:
            yield f"batch_size must be from 1 to {LARGEST_BATCH}, got {self.batch_size}"
        if self.batch_wait is not None and not 0 <= self.batch_wait <= LONGEST_CHOICE:
            yield f"batch_wait must be from 0 to {LONGEST_CHOICE} seconds, got {self.batch_wait}"
        if self.batch_wait is not None and self.batch_size is None:
            yield "batch_wait has no effect without batch_size: add batch_size, or remove batch_wait"
        if self.concurrency is not None and not 1 <= self.concurrency <= MOST_CONCURRENCY:
            yield f"concurrency must be from 1 to {MOST_CONCURRENCY}, got {self.concurrency}"
        if self.concurrency is not None and self.batch_size is not None:
            yield "concurrency is for single messages: remove it, or batch_size"

    @property
    def waits_for_any_outage(self) -> bool:
        """`always_wait`, the default with `concurrency`: a waiting message then holds only its key."""
        return self.concurrency is not None if self.always_wait is None else self.always_wait

    def delay_after(self, attempt: int, failures: int) -> float:
        """Seconds between a failed attempt and the next one."""
        delays = self._delays
        return delays[min(attempt, len(delays)) - 1] if delays else backoff(failures)

    @property
    def _delays(self) -> Sequence[float]:
        if self.retry_delay is None:
            return ()
        return self.retry_delay if isinstance(self.retry_delay, Sequence) else (self.retry_delay,)


def backoff(failures: int) -> float:
    """The default delay in seconds: it doubles with each failure, and has jitter."""
    return random.uniform(0.5, 1) * min(LONGEST_DELAY, FIRST_DELAY * 2.0 ** min(failures, 10))  # noqa: S311


def _is_number(value: object) -> bool:
    return isinstance(value, int | float) and not isinstance(value, bool)
