"""Keeps doubtful messages out of the batches of a topic in which Kafka has refused one. Pure.

A client may not be allowed to read a topic's limits, and they depend on the broker's clock. So Kafka stays
the judge: a message that is unlike all accepted ones is sent alone, and only its own line waits for it.
"""

import math
from collections import Counter, deque
from collections.abc import Iterator
from weakref import WeakValueDictionary

from messaging.client.delivery import Delivery
from messaging.client.sending.message import Outgoing

MOST_PARKED = 1000
MOST_ALONE = 64
_MARGIN_MS = 1000
_MARGIN = 0.01
"""Times near an accepted one pass, or each message of a slow clock would be the oldest so far."""


class Accepted:
    """The sizes, times and keys that Kafka is known to take in a topic. At first, nothing is in doubt."""

    def __init__(self) -> None:
        self._largest = math.inf
        self._earliest_ms = -math.inf
        self._latest_ms = math.inf
        """Both are relative to the moment of `send`."""
        self._takes_keyless = True

    def doubt_sizes(self) -> None:
        """Forgets which sizes pass."""
        self._largest = 0

    def doubt_records(self) -> None:
        """Forgets which times pass, and whether a message needs a key."""
        self._earliest_ms, self._latest_ms, self._takes_keyless = math.inf, -math.inf, False

    def has_proved_size(self, message: Outgoing) -> bool:
        """Whether Kafka has taken a message of that size alone."""
        return message.size <= self._largest < math.inf

    def covers(self, message: Outgoing) -> bool:
        """Whether the message is like accepted ones."""
        return (
            self._earliest_ms <= _ahead_ms(message.delivery) <= self._latest_ms
            and (self._takes_keyless or message.key is not None)
            and message.size <= self._largest
        )

    def add(self, message: Outgoing) -> None:
        """Notes a message that Kafka has taken. Each time between its own and the present passes, too."""
        ahead_ms = _ahead_ms(message.delivery)
        margin_ms = _MARGIN_MS + abs(ahead_ms) * _MARGIN
        self._earliest_ms = min(self._earliest_ms, ahead_ms - margin_ms, 0)
        self._latest_ms = max(self._latest_ms, ahead_ms + margin_ms, 0)
        self._takes_keyless |= message.key is None
        self._largest = max(self._largest, message.size)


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
            if message.delivery.is_answered:  # its time is over
                self._release(self.parked.popleft())
                continue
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
            if delivery.is_written:
                self.accepted.add(message)
            self._most_alone = 1 if delivery.is_written else min(self._most_alone + 1, MOST_ALONE)
            self._release(message)

    def _release(self, message: Outgoing) -> None:
        self._held_lines[message.line] -= 1
        if not self._held_lines[message.line]:
            del self._held_lines[message.line]


def _ahead_ms(delivery: Delivery) -> int:
    timestamp = delivery.placement.timestamp
    return 0 if timestamp is None else timestamp - delivery.created_ms
