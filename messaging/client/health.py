"""Tells a probe whether a consumer is alive, ready and making progress."""

import math
import re
import time
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass
from typing import Any

from messaging.client.join_state import JoinState
from messaging.client.known_brokers import INTERVAL_MS
from messaging.client.partition import Partition

STALLED_SECONDS = 60.0
GRACE_SECONDS = 10.0
"""How long a consumer stays ready without its group's coordinator, which moves when a broker restarts."""
POSITION_SECONDS = 10.0
"""How long an assigned partition may take to give its first record, or its end."""
_LOOK_SECONDS = 0.2
_GROUP = re.compile(r'"cgrp": ?\{ ?"state": ?"up",[^}]*?"join_state": ?"([a-z-]+)"')


@dataclass(frozen=True, slots=True)
class Health:
    """A consumer's state, for probes."""

    alive: bool
    """It runs, and polls Kafka. An outage of Kafka or of the handler's service does not change that."""
    ready: bool
    """It is a member of its group, with or without partitions, reaches Kafka, and is not stopping."""
    progressing: bool
    """It is ready, and no partition stands still with unfinished or unfetched messages."""
    reason: str = ""
    """Why the first of these is False; empty if all are True."""


class Vitals:
    """What a consumer's loop sees of itself. Any thread may ask for `health`."""

    def __init__(
        self,
        kafka: Mapping[str, Any],
        patience: float,
        join_state: JoinState,
        clock: Callable[[], float] = time.monotonic,
    ) -> None:
        """`patience` is the longest time between two turns of a loop that is alive."""
        interval = (int(kafka.get("statistics.interval.ms") or 0) or INTERVAL_MS) / 1000
        self._grace = GRACE_SECONDS + interval
        self._patience = patience
        self._join_state = join_state
        self._clock = clock
        self._not_running = "the consumer has not been started"
        """Why the consumer does not run; empty while it does."""
        self._turned_at: float | None = None
        self._member_at = -math.inf
        self._standing: dict[tuple[str, int], tuple[Partition, int, float]] = {}
        """The partitions that have work, with where each stands, and since when."""
        self._idle: dict[tuple[str, int], Partition] = {}
        """The other partitions."""
        self._unread = ""

    def note_start(self) -> None:
        """Takes the word that the consumer runs."""
        self._not_running = ""

    def note_end(self, reason: str) -> None:
        """Takes the reason why the consumer ends. The first one stands."""
        self._not_running = self._not_running or reason

    def note_member(self) -> None:
        """Takes a sign that the consumer is in its group."""
        self._member_at = self._clock()

    def note_unread(self, reason: str) -> None:
        """Takes the reason why assigned partitions cannot be started; empty once they are."""
        self._unread = reason

    def note_statistics(self, statistics: str) -> None:
        """Takes librdkafka's statistics. A member stays one through a rebalance."""
        if (group := _GROUP.search(statistics)) and (group[1] == "steady" or self._is_member):
            self.note_member()

    def note_turn(self, partitions: Mapping[tuple[str, int], Partition]) -> None:
        """Takes the partitions at each turn of the loop."""
        now = self._clock()
        if self._turned_at is not None and now < self._turned_at + _LOOK_SECONDS:
            return
        self._turned_at = now
        standing = {}
        for place, partition in partitions.items():
            point = -1 if partition.gate.is_damaged else partition.stands_at
            if point is not None:
                before = self._standing.get(place)
                standing[place] = (
                    before if before and before[:2] == (partition, point) else (partition, point, now)
                )
        self._standing = standing
        self._idle = {place: partition for place, partition in partitions.items() if place not in standing}

    def health(self, stalled_after: float, *, is_stopping: bool) -> Health:
        """The present state."""
        now = self._clock()
        if self._not_running:
            return Health(alive=False, ready=False, progressing=False, reason=self._not_running)
        if self._turned_at is not None and now > self._turned_at + self._patience:
            reason = f"the consumer has not polled Kafka for {now - self._turned_at:.0f} s"
            return Health(alive=False, ready=False, progressing=False, reason=reason)
        if reason := "the consumer is stopping" if is_stopping else self._absence():
            return Health(alive=True, ready=False, progressing=False, reason=reason)
        reason = self._unread or "; ".join(self._standstills(now, stalled_after))
        return Health(alive=True, ready=True, progressing=not reason, reason=reason)

    def _standstills(self, now: float, stalled_after: float) -> Iterator[str]:
        if (seconds := now - (self._join_state.rebalancing_since or now)) > stalled_after:
            yield f"the consumer has been rejoining its group for {seconds:.0f} s"
        for (topic, number), (_, _, since) in sorted(self._standing.items()):
            if now > since + stalled_after:
                yield f"{topic} {number} has finished no message for {now - since:.0f} s"
        for (topic, number), partition in sorted(self._idle.items()):
            gate = partition.gate
            seconds = now - (gate.expected_since or now)
            if seconds > (stalled_after if gate.has_position else min(stalled_after, POSITION_SECONDS)):
                cause = f": {gate.fault}" if gate.fault else ""
                yield f"{topic} {number} has got no records from Kafka for {seconds:.0f} s{cause}"

    @property
    def _is_member(self) -> bool:
        return self._clock() < self._member_at + self._grace

    def _absence(self) -> str:
        if self._is_member:
            return ""
        if self._member_at == -math.inf:
            return "the consumer has not joined its group yet"
        return f"the consumer has not reached its group for {self._clock() - self._member_at:.0f} s"
