"""Sends the messages for which an event loop or a delivery's callback would have to wait."""

import queue
import threading
from collections.abc import Callable

from messaging.client.delivery import Delivery

MOST_POSTPONED = 100_000
BEHIND_SECONDS = 10.0
"""An event loop cannot wait. Its messages are refused while so many wait, and the first for so long."""


class Postponed:
    """A thread that sends them in order. It starts with the first one."""

    def __init__(self) -> None:
        self.deliveries: set[Delivery] = set()
        """A delivery leaves only after its message is passed on, so that no sender overtakes it."""
        self._queue: queue.SimpleQueue[tuple[Delivery, Callable[[], object]] | None] = queue.SimpleQueue()
        self._thread: threading.Thread | None = None
        self._since = 0.0
        """When the first of them was sent."""

    def add(self, delivery: Delivery, send: Callable[[], object]) -> bool:
        """Has the thread call `send`, unless it is too far behind."""
        if delivery.sent_at - self._since > BEHIND_SECONDS and len(self.deliveries) >= MOST_POSTPONED:
            return False
        self.deliveries.add(delivery)
        self._queue.put((delivery, send))
        if self._thread is None:
            self._thread = threading.Thread(target=self._run, name="messaging-postponed", daemon=True)
            self._thread.start()
        return True

    def close(self) -> None:
        """Waits until each message is passed on or refused."""
        if self._thread:
            self._queue.put(None)
            self._thread.join()

    def _run(self) -> None:
        while waiting := self._queue.get():
            delivery, send = waiting
            self._since = delivery.sent_at
            try:
                send()
            except Exception as error:  # noqa: BLE001 - the delivery raises it
                delivery.refuse(error)
            self.deliveries.discard(delivery)
