"""Deadlines and errors of reads, and parallel reads that fail independently."""

import logging
import threading
import time
from collections.abc import Callable, Mapping
from concurrent.futures import Future, ThreadPoolExecutor
from dataclasses import dataclass
from typing import Any

from messaging.errors import MessagingError

PAGE_SECONDS = 4.0
# A reader that ends at its deadline still has to return its result.
GRACE_SECONDS = 0.5
WORKERS = 16

_log = logging.getLogger(__name__)


class ReadError(MessagingError):
    """A source did not answer as expected; the message says which one and why."""


class NotFoundError(ReadError):
    """The source answered, but does not know the requested object."""


class QueryError(ReadError):
    """The request itself is wrong; the message says how to correct it."""


class Deadline:
    """The time at which a request must end."""

    def __init__(self, seconds: float = PAGE_SECONDS) -> None:
        self._end = time.monotonic() + seconds

    def share(self, part: float) -> "Deadline":
        """Return an earlier deadline, after `part` of the remaining time."""
        return Deadline(self.left() * part)

    def left(self) -> float:
        """Return remaining seconds, never negative."""
        return max(0.0, self._end - time.monotonic())


@dataclass(frozen=True)
class ReadResult:
    """A reader's result, or the reason why there is none."""

    value: Any = None
    error: str | None = None
    missing: bool = False
    """Whether the source does not know the requested object."""
    is_wrong_query: bool = False
    """Whether the request itself is wrong."""


_readers = ThreadPoolExecutor(WORKERS, thread_name_prefix="read")


def gather(readers: Mapping[str, Callable[[Deadline], Any] | ReadResult]) -> dict[str, ReadResult]:
    """Runs all `readers` in parallel. One that is late or fails gets a ReadResult with an error.

    A result that is already there stays as it is. A reader must not call this itself: that could block the
    last thread.
    """
    deadline = Deadline()
    futures = {
        name: _readers.submit(reader, deadline) for name, reader in readers.items() if callable(reader)
    }
    return {
        name: _part(name, futures[name], deadline) if callable(reader) else reader
        for name, reader in readers.items()
    }


def shared[T](reader: Callable[[Deadline], T]) -> Callable[[Deadline], T]:
    """Returns a reader that runs once for several parts of a page: all get its result or its error."""
    first = threading.Lock()
    result: Future[T] = Future()

    def read(deadline: Deadline) -> T:
        if first.acquire(blocking=False):
            try:
                result.set_result(reader(deadline))
            except BaseException as error:  # noqa: BLE001 - each caller raises it
                result.set_exception(error)
        return result.result()

    return read


def attempt[T](reader: Callable[[], T]) -> tuple[T | None, str | None]:
    """Return a reader's result and None, or None and the reason why there is none."""
    try:
        return reader(), None
    except MessagingError as error:
        return None, str(error)


def _part(name: str, future: Future[Any], deadline: Deadline) -> ReadResult:
    try:
        return ReadResult(value=future.result(timeout=deadline.left() + GRACE_SECONDS))
    except MessagingError as error:
        return ReadResult(
            error=str(error),
            missing=isinstance(error, NotFoundError),
            is_wrong_query=isinstance(error, QueryError),
        )
    except TimeoutError:
        future.cancel()
        return ReadResult(error="no answer in time")
    except Exception:  # noqa: BLE001 - a failing reader must not fail the whole page
        _log.exception("reading %s failed", name)
        return ReadResult(error="unexpected failure; the console's log has the details")
