"""Decides which message is tried next, over all partitions of a consumer. Not thread-safe."""

import heapq
import itertools
import time
from collections import deque
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any, Protocol

from messaging.client.by_key.backlog import Backlog
from messaging.client.by_key.throttle import Throttle
from messaging.client.steps import Tries

_INHERITED_OUTAGES = 2
"""A key that the last consumer has left unfinished may be down. So it goes among those that wait."""


class Source(Protocol):
    """What the schedule needs of a partition."""

    backlog: Backlog

    @property
    def is_revoked(self) -> bool:
        """Whether no further message may be begun."""


@dataclass(eq=False, slots=True)
class Job[Partition: Source]:
    """A message from its first attempt until it is finished."""

    partition: Partition
    record: Any
    outages: int = 0
    """How many its calls have met in a row."""
    tries: Tries = field(default_factory=Tries)


class Schedule[Partition: Source]:
    """Messages whose delay is over go first. Then the partitions take turns."""

    def __init__(self, throttle: Throttle, clock: Callable[[], float] = time.monotonic) -> None:
        self._throttle = throttle
        self._clock = clock
        self._turns: dict[Partition, None] = {}
        self._delayed: list[tuple[float, int, Job[Partition]]] = []
        self._numbers = itertools.count()
        self._due: dict[bool, deque[Job[Partition]]] = {True: deque(), False: deque()}
        """By whether they wait for an outage."""

    @property
    def next_due(self) -> float | None:
        """When the shortest delay is over."""
        return self._delayed[0][0] if self._delayed else None

    def offer(self, partition: Partition) -> None:
        """Gives a partition a turn if it has a message to begin."""
        if partition.backlog.can_begin:
            self._turns[partition] = None

    def take(self) -> Job[Partition] | None:
        """Returns a job whose call may begin now. Each must come back through `finish`, `delay` or `drop`."""
        while self._delayed and self._delayed[0][0] <= self._clock():
            _, _, job = heapq.heappop(self._delayed)
            self._due[job.outages > 0].append(job)
        if self._due[True] or self._due[False]:
            return self._take_due(is_waiting=True) or self._take_due(is_waiting=False) or self._take_new()
        return self._take_new()

    def finish(self, job: Job[Partition], worked: bool | None) -> None:
        """Takes back a job whose message is processed, or a dead letter."""
        self._throttle.leave(job.outages, worked)
        job.partition.backlog.finish(job.record)
        self.offer(job.partition)

    def delay(self, job: Job[Partition], worked: bool | None, seconds: float) -> None:
        """Takes back a job that is to be tried again."""
        self._throttle.leave(job.outages, worked)
        job.outages = job.outages + 1 if worked is False else 0
        if not job.partition.is_revoked:
            heapq.heappush(self._delayed, (self._clock() + seconds, next(self._numbers), job))

    def drop(self, job: Job[Partition]) -> None:
        """Takes back a job whose message is left to the partition's next consumer."""
        self._throttle.leave(job.outages, None)

    def forget(self, partition: Partition) -> None:
        """Lets go of a revoked partition's records, which a long delay would keep in memory."""
        self._turns.pop(partition, None)
        self._delayed = [entry for entry in self._delayed if entry[-1].partition is not partition]
        heapq.heapify(self._delayed)

    def _take_due(self, *, is_waiting: bool) -> Job[Partition] | None:
        jobs = self._due[is_waiting]
        while jobs and jobs[0].partition.is_revoked:
            jobs.popleft()
        return jobs.popleft() if jobs and self._throttle.enter(jobs[0].outages) else None

    def _take_new(self) -> Job[Partition] | None:
        while self._turns:
            partition = next(iter(self._turns))
            if partition.is_revoked or not partition.backlog.can_begin:
                del self._turns[partition]
                continue
            if partition.backlog.is_next_inherited:
                self._due[True].append(Job(partition, partition.backlog.begin(), _INHERITED_OUTAGES))
                continue
            if not self._throttle.enter(0):
                break
            del self._turns[partition]
            self._turns[partition] = None
            return Job(partition, partition.backlog.begin())
        return self._take_due(is_waiting=True) if self._due[True] else None
