"""Decides how far a partition's calls may run ahead of the deliveries that they have returned.

A producer writes the messages of a key in the order of their `send`, so the next call need not wait for
Kafka's answer. clients/node/src/consuming/forwarding.ts does the same.
"""

import time
from collections import deque
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import Any

from messaging.client.batches import BATCH_BYTES
from messaging.client.delivery import Chain, Delivery
from messaging.client.steps import Failure, Records

MOST_CALLS = 2000
LEAD_SECONDS = 0.1
"""No call begins this much later than an unfinished one. That bounds what a failure or a crash repeats."""


@dataclass(slots=True)
class Call:
    """A call of the handler, until its records are finished or its failure is dealt with."""

    records: Records
    ticket: int
    """The circuit breaker's."""
    futures: Iterator[Any]
    """Those of its work that nobody has waited for yet."""
    failure: Failure | None = None
    deliveries: Sequence[Delivery] = ()
    """All that is left of its work, if that is only deliveries."""
    began: float = 0.0


class Lead:
    """The unfinished calls of a partition, oldest first."""

    def __init__(self, *, has_dead_letters: bool) -> None:
        self.calls: deque[Call] = deque()
        self._bytes = 0
        self._chain = Chain(has_dead_letters)
        self._senders: dict[str, object] = {}
        """The producer that has written to each topic since the last failure; None if several have."""
        self._went_on_at = 0.0

    def add(self, call: Call, *, may_go_on: bool) -> bool:
        """Takes the newest call, and returns whether another one may begin before it is finished."""
        for delivery in call.deliveries:
            may_go_on &= self._senders.get(delivery.topic) is delivery.sender
        if not self.calls:
            self._chain = Chain(self._chain.has_dead_letters)
        if may_go_on or self.calls:
            for delivery in call.deliveries:
                delivery.place_in_chain = call.records[0].offset()
                delivery.chain = self._chain
                may_go_on &= delivery.error is None
        call.began = self._went_on_at
        self.calls.append(call)
        self._bytes += len(call.records[0])
        return may_go_on and call.failure is None

    @property
    def is_broken(self) -> bool:
        """Whether a delivery has failed, and calls from before that are not finished yet."""
        return bool(self.calls) and self._chain.broken_at is not None

    @property
    def is_oldest_due(self) -> bool:
        """Whether the oldest call has ended, or must end before another one begins."""
        oldest = self.calls[0]
        return (
            not oldest.deliveries
            or oldest.deliveries[-1].done()
            or len(self.calls) >= MOST_CALLS
            or self._bytes >= BATCH_BYTES
            or self._chain.broken_at is not None
            or time.monotonic() - oldest.began > LEAD_SECONDS
        )

    def note_going_on(self) -> None:
        """Takes the word that the next call begins now."""
        self._went_on_at = time.monotonic()

    def take_oldest(self) -> Call:
        """Removes the oldest call, which has ended."""
        call = self.calls.popleft()
        self._bytes -= len(call.records[0])
        if call.failure:
            self._senders.clear()
        else:
            for delivery in call.deliveries:
                if self._senders.setdefault(delivery.topic, delivery.sender) is not delivery.sender:
                    self._senders[delivery.topic] = None
        return call
