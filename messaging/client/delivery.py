"""The result of sending a message, as a future that the application cannot cancel."""

from __future__ import annotations

import math
import threading
import time
from collections import Counter
from collections.abc import Callable, Generator, Mapping, Sequence
from concurrent import futures
from dataclasses import dataclass
from typing import Any, Protocol

from messaging.client.errors import InvalidMessage, SettingsError, Undelivered
from messaging.client.light_future import LightFuture
from messaging.client.placement import DEFAULT, Placement


@dataclass(slots=True)
class Chain:
    """Deliveries that a consumer has not waited for. None may be written behind one that it will repeat."""

    has_dead_letters: bool
    """If so, a message that is refused for its content is never sent again, and leaves no gap."""
    broken_at: int | None = None
    """The first place in the chain that has a gap."""


class Receiver(Protocol):
    """The poller that has passed a message to librdkafka."""

    def take_report(self, delivery: Delivery, error: Any, record: Any) -> None:
        """Completes the delivery, or sends its message again."""


class Delivery(LightFuture[int]):
    """A future for the offset of a message that the brokers acknowledge: use `.result()` or `await`.

    The message is still sent if the application stops waiting.
    """

    __slots__ = (
        *("topic", "placement", "key", "chosen_partition", "created_ms", "sent_at", "sending_thread"),
        *("is_answered", "is_expired", "is_written", "error_code", "after_answer", "counted_in"),
        *("chain", "place_in_chain", "receiver", "_unseen", "_is_watched"),
    )
    receiver: Receiver

    def __init__(self, topic: str, unseen: Unseen, placement: Placement = DEFAULT) -> None:
        LightFuture.__init__(self)
        self.topic = topic
        self.placement = placement
        """The partition and the timestamp that were given; a message that is sent again keeps them."""
        self.key: bytes | None = None
        """For the pacer, which must know whose messages are under way."""
        self.chosen_partition = -1
        """Where a paced message goes that was given none; -1 leaves it to librdkafka."""
        self.created_ms = math.floor(time.time() * 1000)
        """The timestamp of a message that was given none, however long it waits."""
        self.sent_at = time.monotonic()
        """When its `delivery.timeout.ms` began."""
        self.sending_thread: int | None = None
        """The thread whose `send` has not returned yet. A signal handler in it cannot wait for it."""
        self.is_answered = False
        """Whether librdkafka is done with it. An expired message is `done()` before that."""
        self.is_expired = False
        """Whether it was refused before that: the message may still be written, and must not be overtaken."""
        self.is_written = False
        self.error_code = 0
        """librdkafka's, if Kafka has refused the message."""
        self.after_answer: Callable[[Delivery], None] | None = None
        """The producer's own callback for that moment."""
        self.counted_in: Counter[str] | None = None
        """Where `Unseen` counts this delivery: it failed, and nobody has read its result."""
        self.chain: Chain | None = None
        self.place_in_chain = 0
        self._unseen = unseen
        self._is_watched = False

    def __call__(self, error: Any, record: Any) -> None:
        """Takes librdkafka's report. Another callback would be one more object for the garbage collector."""
        self.receiver.take_report(self, error, record)

    def result(self, timeout: float | None = None) -> int:
        """Waits for the offset. Raises the error of a refused message, or TimeoutError after `timeout`."""
        if self._is_done and self.error is None:
            return self._value
        self._is_watched = True
        try:
            return super().result(timeout)
        finally:
            self._stop_watching()

    def exception(self, timeout: float | None = None) -> BaseException | None:
        """Waits for the result, and returns the error of a refused message; None if it was delivered."""
        if self._is_done and self.error is None:
            return None
        self._is_watched = True
        try:
            return super().exception(timeout)
        finally:
            self._stop_watching()

    def __await__(self) -> Generator[Any, None, int]:
        """Waits for the offset in an event loop."""
        self._is_watched = True
        try:
            return (yield from super().__await__())
        finally:
            self._stop_watching()

    def set_result(self, result: int) -> None:
        """Completes the delivery with an offset. Only the producer calls this."""
        self.is_written = True
        if not self.is_expired:
            self._finish(result, None)
        self.is_answered = True
        if self.after_answer:
            self.after_answer(self)

    def refuse(self, error: Exception) -> None:
        """Completes the delivery with an error. Only the producer calls this."""
        if not self.is_expired:
            self._fail(error)
        self.is_answered = True
        if self.after_answer:
            self.after_answer(self)

    def expire(self, error: Exception) -> None:
        """Completes the delivery with an error before its answer. Only the producer calls this."""
        self.is_expired = True
        self._fail(error)

    @property
    def is_interrupted(self) -> bool:
        """Whether the caller is a signal handler that has interrupted this message's `send`."""
        return self.sending_thread == threading.get_ident()

    @property
    def sender(self) -> object:
        """The same for all deliveries of a producer."""
        return self._unseen

    @property
    def is_gap(self) -> bool:
        """Whether it is the first of its chain that was refused."""
        return self.chain is not None and self.chain.broken_at == self.place_in_chain

    @property
    def is_behind_gap(self) -> bool:
        """Whether an earlier message of its chain was refused, which it must not overtake."""
        broken_at = self.chain.broken_at if self.chain else None
        return broken_at is not None and broken_at < self.place_in_chain

    def _fail(self, error: Exception) -> None:
        if not self._is_watched:
            self._unseen.add(self, error)
        self.set_exception(error)
        # Only now: a consumer that joins it to a chain meanwhile looks at the error afterwards.
        chain = self.chain
        if (
            chain
            and not self.is_behind_gap
            and not (chain.has_dead_letters and isinstance(error, InvalidMessage))
        ):
            chain.broken_at = self.place_in_chain

    def _stop_watching(self) -> None:
        if not self._is_done:
            self._is_watched = False
        elif self.counted_in is not None:
            self._unseen.discard(self)


class Unseen:
    """Counts refused messages whose results nobody has read. Thread-safe."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._counts: Counter[str] = Counter()
        self._reasons: dict[str, Exception] = {}

    def add(self, delivery: Delivery, reason: Exception) -> None:
        """Counts a refused message."""
        with self._lock:
            delivery.counted_in = self._counts
            self._counts[delivery.topic] += 1
            self._reasons[delivery.topic] = reason

    def discard(self, delivery: Delivery) -> None:
        """Stops counting a message whose result was read."""
        with self._lock:
            if delivery.counted_in is not None:
                delivery.counted_in[delivery.topic] -= 1
            delivery.counted_in = None

    def take_error(self) -> Undelivered | SettingsError | None:
        """An error with number, topics and reasons of these messages, or None. Counting begins anew."""
        with self._lock:
            reasons = {topic: self._reasons[topic] for topic, count in self._counts.items() if count}
            text = undelivered(self._counts, reasons)
            self._counts = Counter()
        if not reasons:
            return None
        needs_operator = all(isinstance(reason, SettingsError) for reason in reasons.values())
        return SettingsError(text) if needs_operator else Undelivered(text)


def wait_for(deliveries: Sequence[Delivery], timeout: float | None) -> int:
    """Waits without reading their results, and returns how many are not done after `timeout` seconds."""
    began = time.monotonic()
    for delivery in reversed(deliveries):  # once the last is done, few others need a wait
        if not delivery.done() and not delivery.is_interrupted:
            seconds = None if timeout is None else max(0, began + timeout - time.monotonic())
            if futures.wait([delivery], seconds).not_done:
                return sum(not each.done() and not each.is_interrupted for each in deliveries)
    return 0


def undelivered(messages: Counter[str], reasons: Mapping[str, object] | None = None) -> str:
    """The error for undelivered messages, with their topics and reasons."""
    total = messages.total()
    topics = (
        f"{count} to {topic}" + (f" ({reasons[topic]})" if reasons else "")
        for topic, count in sorted(messages.items())
        if count
    )
    return f"{total} message{'s were' if total != 1 else ' was'} not delivered: {', '.join(topics)}"
