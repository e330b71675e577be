"""Holds the fetched records of one partition, and by default processes them in a thread of its own."""

import queue
import threading
import time
from abc import ABC, abstractmethod
from collections.abc import Mapping
from typing import Any, NamedTuple

from confluent_kafka import KafkaError

from messaging.client.batches import Collector
from messaging.client.damage import DamageGate
from messaging.client.errors import Abandoned
from messaging.client.processor import Processor
from messaging.client.steps import Work

PARTITION_END = KafkaError._PARTITION_EOF  # noqa: SLF001 - librdkafka's own codes begin like this
MOST_HELD = 32_000_000
"""Limit of fetched bytes that are not processed yet; beyond it, the partition is paused."""
RECORD = 16_000
"""Memory that each record needs besides its own bytes."""
BATCHES_HELD = 4
"""At least this many batches of small records fit into `MOST_HELD`."""


class Position(NamedTuple):
    """What a commit says."""

    offset: int
    note: str = ""


class Partition(ABC):
    """An assigned partition, as the consumer's loop sees it."""

    def __init__(self, stopping: threading.Event, gate: DamageGate) -> None:
        """Once `stopping` is set, the handler is called no more."""
        self._stopping = stopping
        self._has_left = False
        self.stored: Position | None = None
        """What the loop has stored."""
        self.crash: BaseException | None = None
        """The error that ends the consumer."""
        self.paused = False
        self.gate = gate
        self.is_deleted = False
        """Whether its topic was replaced by a new one, in which its offsets must not be stored."""

    @property
    def is_revoked(self) -> bool:
        """Whether the partition was taken away, or will be as the consumer stops."""
        return self._has_left or self._stopping.is_set()

    @property
    @abstractmethod
    def has_room(self) -> bool:
        """Whether a paused partition is worth fetching again."""

    @property
    @abstractmethod
    def stands_at(self) -> int | None:
        """A number that changes with each finished message; None while there is no work."""

    @abstractmethod
    def position(self) -> Position | None:
        """Where the next consumer would continue; None while that is as committed."""

    @abstractmethod
    def put(self, records: list[Any]) -> None:
        """Takes fetched records; the last may be an end-of-partition event."""

    @abstractmethod
    def holds(self, share: float = 1.0) -> bool:
        """Whether the waiting records exceed this share of `MOST_HELD`."""

    def leave(self) -> None:
        """Begins no further call of the handler."""
        self._has_left = True

    @abstractmethod
    def join(self, seconds: float) -> bool:
        """Waits after `leave`; False if the handler's current calls take longer than `seconds`."""


Partitions = Mapping[tuple[str, int], Partition]


class AssignedPartition(Partition):
    """A partition whose records are processed one after another."""

    def __init__(
        self, work: Work, freed: threading.Event, stopping: threading.Event, gate: DamageGate | None = None
    ) -> None:
        """Starts the partition's thread, which sets `freed` whenever it has made room for more records."""
        super().__init__(stopping, gate or DamageGate(starts_at_beginning=True))
        self._work = work
        self._freed = freed
        self._arrived: queue.SimpleQueue[tuple[list[Any], float]] = queue.SimpleQueue()
        self._wake = threading.Event()
        self._record_bytes = min(RECORD, MOST_HELD // (BATCHES_HELD * (work.rules.batch_size or 1)))
        self._taken = 0
        self._finished = 0
        self._is_working = False
        self.next: int | None = None
        """The offset to continue from; None until a message is processed."""
        self._thread = threading.Thread(target=self._run, name="messaging-partition", daemon=True)
        self._thread.start()

    @property
    def has_room(self) -> bool:
        """Whether most records are done. Each pause drops prefetched ones, so there should be few."""
        return not self.holds(0.25)

    @property
    def stands_at(self) -> int | None:
        """The offset to continue from, while the thread has a message."""
        return (self.next or 0) if self._is_working else None

    def position(self) -> Position | None:
        """The offset after the last processed message."""
        return None if (offset := self.next) is None else Position(offset)

    def put(self, records: list[Any]) -> None:
        """Takes fetched records and end-of-partition events."""
        self._taken += self._memory_bytes(records)
        self._arrived.put((records, time.monotonic()))

    def holds(self, share: float = 1.0) -> bool:
        """Whether the waiting records exceed this share of `MOST_HELD`, not counting an unfilled batch."""
        return self._taken - self._finished > MOST_HELD * share

    def leave(self) -> None:
        """Tells the thread to stop after the current call of the handler."""
        super().leave()
        self._wake.set()
        self.put([])

    def join(self, seconds: float) -> bool:
        """Waits for the thread to stop; False if the handler's current call takes longer than `seconds`."""
        self._thread.join(max(0.0, seconds))
        return not self._thread.is_alive()

    def pause(self, seconds: float) -> None:
        """Sleeps, but wakes up if the partition is revoked."""
        self._wake.wait(seconds)

    def finish(self, records: list[Any]) -> None:
        """Lets the loop store the offset after these records."""
        self.next = records[-1].offset() + 1

    def _run(self) -> None:
        try:
            self._process_arrivals()
        except Abandoned as end:
            self.crash = end.__cause__
        except BaseException as error:  # noqa: BLE001 - the consumer's loop raises it
            self.crash = error

    def _process_arrivals(self) -> None:
        processor = Processor(self._work, self)
        collector = Collector(self._work.rules)
        end = None
        while not self.is_revoked:
            if arrived := self._receive(collector.deadline):
                records, arrival = arrived
                end = records[-1].offset() if records and records[-1].error() else None
                collector.add(records if end is None else records[:-1], arrival)
                while collector.is_full:
                    processor.process(collector.take(), has_more=True)
                if end is not None or self._arrived.empty():
                    processor.process([])  # the deliveries that are still under way
                self._finished += self._memory_bytes(records)
                self._freed.set()
            else:
                processor.process(collector.take())
            if end is not None and collector.deadline is None:
                self.next = end  # the end of a transaction has an offset, too
        processor.process([])

    def _receive(self, deadline: float | None) -> tuple[list[Any], float] | None:
        self._is_working = False
        try:
            return self._arrived.get(timeout=deadline and max(0.0, deadline - time.monotonic()))
        except queue.Empty:
            return None
        finally:
            self._is_working = True

    def _memory_bytes(self, records: list[Any]) -> int:
        return sum(map(len, records)) + self._record_bytes * len(records)
