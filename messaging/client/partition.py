"""Holds the fetched records of one partition, and processes them in a thread of its own."""

import queue
import threading
import time
from typing import Any

from confluent_kafka import KafkaError

from messaging.client.batches import Collector
from messaging.client.damage import DamageGate
from messaging.client.errors import Abandoned
from messaging.client.processor import Processor, Work

PARTITION_END = KafkaError._PARTITION_EOF  # noqa: SLF001 - librdkafka's own codes begin like this
MOST_HELD = 32_000_000
"""Limit of fetched bytes that are not processed yet; beyond it, the partition is paused."""
RECORD = 16_000
"""Memory that each record needs besides its own bytes."""
BATCHES_HELD = 4
"""At least this many batches of small records fit into `MOST_HELD`."""


class AssignedPartition:
    """An assigned partition with its fetched records."""

    def __init__(
        self, work: Work, freed: threading.Event, stopping: threading.Event, gate: DamageGate | None = None
    ) -> None:
        """Starts the partition's thread, which sets `freed` whenever it has made room for more records.

        Once `stopping` is set, the thread calls the handler no more.
        """
        self._stopping = stopping
        self._work = work
        self._freed = freed
        self._arrived: queue.SimpleQueue[tuple[list[Any], float]] = queue.SimpleQueue()
        self._wake = threading.Event()
        self._record_bytes = min(RECORD, MOST_HELD // (BATCHES_HELD * (work.rules.batch_size or 1)))
        self._taken = 0
        self._finished = 0
        self._has_left = False
        self.next: int | None = None
        """The offset to continue from; None until a message is processed."""
        self.stored: int | None = None
        """The offset that the loop has stored."""
        self.crash: BaseException | None = None
        """The error that ends the consumer."""
        self.paused = False
        self.gate = gate or DamageGate(starts_at_beginning=True)
        self.is_deleted = False
        """Whether its topic was replaced by a new one, in which its offsets must not be stored."""
        self._thread = threading.Thread(target=self._run, name="messaging-partition", daemon=True)
        self._thread.start()

    @property
    def is_revoked(self) -> bool:
        """Whether the partition was taken away, or will be as the consumer stops."""
        return self._has_left or self._stopping.is_set()

    def put(self, records: list[Any]) -> None:
        """Takes fetched records and end-of-partition events."""
        self._taken += self._memory_bytes(records)
        self._arrived.put((records, time.monotonic()))

    def holds(self, share: float = 1.0) -> bool:
        """Whether the waiting records exceed this share of `MOST_HELD`, not counting an unfilled batch."""
        return self._taken - self._finished > MOST_HELD * share

    def leave(self) -> None:
        """Tells the thread to stop after the current call of the handler."""
        self._has_left = True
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
                collector.add([record for record in records if record.error() is None], arrival)
                while collector.is_full:
                    processor.process(collector.take())
                self._finished += self._memory_bytes(records)
                self._freed.set()
            else:
                processor.process(collector.take())
            if end is not None and collector.deadline is None:
                self.next = end  # the end of a transaction has an offset, too

    def _receive(self, deadline: float | None) -> tuple[list[Any], float] | None:
        try:
            return self._arrived.get(timeout=deadline and max(0.0, deadline - time.monotonic()))
        except queue.Empty:
            return None

    def _memory_bytes(self, records: list[Any]) -> int:
        return sum(map(len, records)) + self._record_bytes * len(records)
