"""Decides when the held messages of a partition are handed to their lane. Pure.

Order does not depend on these decisions: a partition's messages leave in their order, all for the same lane.
"""

from collections import defaultdict, deque
from collections.abc import Iterator
from dataclasses import dataclass, field

LATE_SECONDS = 1.0
"""A batch without an answer for so long no longer occupies its connection: its partition may be offline."""
HOLD_SECONDS = 8.0
"""No message is held for longer: its lane must have it before the shortest delivery timeout is over."""
_USUAL_WAITS = 3
"""Where all answers are slow, as on full processors, a batch is late only after so many usual waits."""
_WEIGHT = 0.2
"""Of the last answer in the usual wait."""


@dataclass(eq=False, kw_only=True, slots=True)
class Backlog[Message]:
    """The held messages of one partition."""

    lane: int
    leader: int
    messages: list[Message] = field(default_factory=list)
    since: float = 0.0
    """When the first of them was added."""
    late: "Batch[Message] | None" = None

    @property
    def is_stuck(self) -> bool:
        """Whether a late batch still has no answer."""
        return self.late is not None and not self.late.is_answered


@dataclass(eq=False, kw_only=True, slots=True)
class Batch[Message]:
    """Messages of one partition that are handed over together."""

    backlog: Backlog[Message]
    messages: list[Message]
    sent_at: float
    is_answered: bool = False


@dataclass(slots=True)
class _Connection[Message]:
    """The connection of one lane to one broker."""

    batch: Batch[Message] | None = None
    waiting: deque[Backlog[Message]] = field(default_factory=deque)


class Schedule[Message]:
    """Gives each connection one batch at a time: that of the partition which has waited longest."""

    def __init__(self) -> None:
        self._connections: defaultdict[tuple[int, int], _Connection[Message]] = defaultdict(_Connection)
        self._stuck: list[Backlog[Message]] = []
        """These do not wait for a turn, in which they would hold up the other partitions again."""
        self._usual_seconds = 0.0

    @property
    def _late_seconds(self) -> float:
        return max(LATE_SECONDS, _USUAL_WAITS * self._usual_seconds)

    def add(self, backlog: Backlog[Message], message: Message, now: float) -> None:
        """Holds a message."""
        if not backlog.messages:
            backlog.since = now
            queue = (
                self._stuck if backlog.is_stuck else self._connections[backlog.lane, backlog.leader].waiting
            )
            queue.append(backlog)
        backlog.messages.append(message)

    def note_answer(self, batch: Batch[Message], now: float) -> None:
        """Frees a batch's connection."""
        batch.is_answered = True
        seconds = min(now - batch.sent_at, 2 * self._late_seconds)  # an outage is not usual
        self._usual_seconds += (seconds - self._usual_seconds) * _WEIGHT

    def due(self, now: float, *, everything: bool = False) -> Iterator[Batch[Message]]:
        """Yields the batches to hand over now. The caller notes the answer to each."""
        while self._stuck:
            yield _take(self._stuck.pop(), now)
        for connection in self._connections.values():
            waiting = connection.waiting
            while waiting and self._is_free(connection, now):
                batch = _take(waiting.popleft(), now)
                connection.batch = None if batch.backlog.is_stuck else batch
                yield batch
            while waiting and (everything or now - waiting[0].since > HOLD_SECONDS):
                yield _take(waiting.popleft(), now)

    def _is_free(self, connection: _Connection[Message], now: float) -> bool:
        batch = connection.batch
        if batch is None or batch.is_answered:
            return True
        if now - batch.sent_at > self._late_seconds:
            batch.backlog.late = batch
            return True
        return False


def _take[Message](backlog: Backlog[Message], now: float) -> Batch[Message]:
    messages, backlog.messages = backlog.messages, []
    return Batch(backlog=backlog, messages=messages, sent_at=now)
