"""Lets one thread at a time complete deliveries, and keep up with a sender that never pauses.

confluent-kafka gives up Python's global lock after each report, and a busy sender then keeps that for 5 ms.
Reports would pile up until the send queue is full: late for the application, and work for the garbage
collector.
"""

import queue
import threading
from contextlib import suppress

MESSAGES_PER_PAUSE = 128
PAUSE_SECONDS = 0.002
"""Less than any busy thread may stop a sender for. A callback may be slow, or wait for the sender."""


class ReportingThread(threading.Thread):
    """A thread that may run the callbacks of deliveries, which therefore must not wait for the producer."""


def in_reporting_thread() -> bool:
    """Whether the caller runs in such a thread."""
    return isinstance(threading.current_thread(), ReportingThread)


class Turns:
    """The turns of a producer's pollers. A turn lasts from the first report of a poll to its end."""

    def __init__(self) -> None:
        self.lock = threading.RLock()
        """Deliveries are completed inside it. A sender never takes it, so a signal handler cannot hold it."""
        self.holder: object = None
        self._messages = 0
        self._ended: queue.SimpleQueue[None] = queue.SimpleQueue()

    @property
    def is_callers(self) -> bool:
        """Whether the caller is a callback of one of this producer's deliveries."""
        return bool(self.lock._is_owned())  # type: ignore[attr-defined]  # noqa: SLF001 - as Condition asks

    def begin(self, poller: object) -> None:
        """Waits for the turn."""
        self.lock.acquire()
        self._messages = 0
        self._ended = queue.SimpleQueue()
        self.holder = poller

    def end(self, poller: object) -> None:
        """Ends the poller's turn, if it has one."""
        if self.holder is poller:
            self.holder = None
            self._ended.put(None)
            self.lock.release()

    def give_way(self) -> None:
        """Counts a message that is sent during a turn, and after many waits briefly for the turn's end."""
        self._messages += 1
        if not self._messages % MESSAGES_PER_PAUSE and not in_reporting_thread():
            with suppress(queue.Empty):
                self._ended.get(timeout=PAUSE_SECONDS)
