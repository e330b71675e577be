"""Keeps doubtful messages out of the batches of a topic in which Kafka has refused one. Pure.

A client may not be allowed to read a topic's limits, and they depend on the broker's clock. So Kafka stays
the judge: a message that is unlike all accepted ones is sent alone, and only its own line waits for it.
"""

import math
from collections import Counter, deque
from collections.abc import Iterator
from weakref import WeakValueDictionary

from confluent_kafka import KafkaError

from messaging.client.delivery import Delivery
from messaging.client.sending.message import Outgoing

MOST_PARKED = 1000
MOST_ALONE = 64
_LEAST_MARGIN_MS = 1000


class _TimeLimit:
    """What is known of a topic's limit for the distance of a timestamp from the present, in one direction."""

    def __init__(self) -> None:
        self.covered_ms = math.inf
        self._refused_ms = math.inf

    def accept(self, distance_ms: float) -> None:
        """Covers twice as much, but only half the way to a refused time, so that few messages go alone."""
        if distance_ms >= self._refused_ms:  # the limit was raised
            self._refused_ms = math.inf
        margin_ms = max(_LEAST_MARGIN_MS, min(distance_ms, (self._refused_ms - distance_ms) / 2))
        self.covered_ms = max(self.covered_ms, max(distance_ms, 0) + margin_ms)

    def refuse(self, distance_ms: float) -> None:
        if distance_ms > 0:
            self._refused_ms = min(self._refused_ms, distance_ms)


class Accepted:
    """The sizes, times and keys that Kafka is known to take in a topic. At first, nothing is in doubt."""

    def __init__(self) -> None:
        self._largest = math.inf
        self._past = _TimeLimit()
        self._future = _TimeLimit()
        self._takes_keyless = True

    def doubt_sizes(self) -> None:
        """Forgets which sizes pass."""
        self._largest = 0

    def doubt_records(self) -> None:
        """Forgets which times pass, and whether a message needs a key."""
        self._past.covered_ms = self._future.covered_ms = -math.inf
        self._takes_keyless = False

    def has_proved_size(self, message: Outgoing) -> bool:
        """Whether Kafka has taken a message of that size alone."""
        return message.size <= self._largest < math.inf

    def covers(self, message: Outgoing) -> bool:
        """Whether the message is like accepted ones."""
        return (
            -self._past.covered_ms <= _ahead_ms(message.delivery) <= self._future.covered_ms
            and (self._takes_keyless or message.key is not None)
            and message.size <= self._largest
        )

    def note_answer(self, message: Outgoing) -> None:
        """Learns from Kafka's answer to one message."""
        ahead_ms = _ahead_ms(message.delivery)
        if message.delivery.is_written:
            self._past.accept(-ahead_ms)
            self._future.accept(ahead_ms)
            self._takes_keyless |= message.key is None
            self._largest = max(self._largest, message.size)
        elif message.delivery.error_code == KafkaError.INVALID_TIMESTAMP:
            self._past.refuse(-ahead_ms)
            self._future.refuse(ahead_ms)


class Screen:
    """Decides for each message of one topic whether it joins a batch, goes alone, or waits for its line."""

    def __init__(self) -> None:
        self.accepted = Accepted()
        self.parked: deque[Outgoing] = deque()
        self.alone: dict[Delivery, Outgoing] = {}
        """The messages that were sent alone, until their answers are noted."""
        self._held_lines: Counter[int | bytes | None] = Counter()
        """Counts the parked messages, and those that went alone."""
        self._last: WeakValueDictionary[int | bytes | None, Delivery] = WeakValueDictionary()
        """The message of each line that has left last."""
        self._most_alone = 1
        """One acceptance may clear all doubts, so more go alone at a time only while Kafka refuses them."""

    @property
    def is_asking(self) -> bool:
        """Whether a message that went alone has no answer yet."""
        return not all(delivery.is_answered for delivery in self.alone)

    def lets_pass(self, message: Outgoing) -> bool:
        """Whether the message may join a batch now."""
        return message.line not in self._held_lines and self.accepted.covers(message)

    def note_sent(self, message: Outgoing) -> None:
        """Notes a message that has left, so that a doubtful one of its line waits for its answer."""
        self._last[message.line] = message.delivery

    def park(self, message: Outgoing) -> None:
        """Keeps a message that may not pass."""
        self._held_lines[message.line] += 1
        self.parked.append(message)

    def due(self) -> Iterator[tuple[Outgoing, bool]]:
        """Yields the parked messages that may leave, and whether alone. To keep one, the caller stops."""
        self._note_answers()
        while self.parked:
            message = self.parked[0]
            is_alone = not self.accepted.covers(message)
            last = self._last.get(message.line)
            would_overtake = last is not None and not last.is_answered and (last in self.alone) != is_alone
            if would_overtake or (is_alone and len(self.alone) >= self._most_alone):
                return
            yield message, is_alone
            self.note_sent(message)
            self.parked.popleft()
            if is_alone:
                self.alone[message.delivery] = message
            else:
                self._release(message)

    def take_parked(self) -> list[Outgoing]:
        """Returns all parked messages, and forgets their lines. None may be under way."""
        self._note_answers()
        parked, self.parked = [*self.parked], deque()
        self._held_lines.clear()
        self._last.clear()
        return parked

    def _note_answers(self) -> None:
        for delivery in [delivery for delivery in self.alone if delivery.is_answered]:
            message = self.alone.pop(delivery)
            self.accepted.note_answer(message)
            self._most_alone = 1 if delivery.is_written else min(self._most_alone + 1, MOST_ALONE)
            self._release(message)

    def _release(self, message: Outgoing) -> None:
        self._held_lines[message.line] -= 1
        if not self._held_lines[message.line]:
            del self._held_lines[message.line]


def _ahead_ms(delivery: Delivery) -> int:
    timestamp = delivery.placement.timestamp
    return 0 if timestamp is None else timestamp - delivery.created_ms
