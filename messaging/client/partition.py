"""Processes the messages of one partition in order, in a thread of its own."""

import contextlib
import logging
import queue
import random
import threading
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any

from confluent_kafka import KafkaError

from messaging.client import letters, refusals
from messaging.client.breaker import Breaker
from messaging.client.codec import Codec
from messaging.client.errors import InvalidMessage, Unprocessable, Unreadable
from messaging.client.message import Message
from messaging.client.producer import Producer
from messaging.registry.client import RegistryError

log = logging.getLogger("messaging.client")

FIRST_DELAY = 0.1
LONGEST_DELAY = 5.0
BREAKER_POLL_SECONDS = 0.1
"""How often a partition asks whether the circuit breaker lets it continue."""
_PERMANENT_ERRORS = (InvalidMessage, Unprocessable, Unreadable, MemoryError, RecursionError, SystemExit)
"""Errors for which another attempt is useless."""
PARTITION_END = KafkaError._PARTITION_EOF  # noqa: SLF001 - librdkafka's own codes begin like this
MOST_HELD = 32_000_000
"""Limit of fetched bytes that are not processed yet; beyond it, the partition is paused."""
RECORD = 16_000
"""Memory that each record needs besides its own bytes."""


@dataclass(frozen=True, slots=True)
class Event:
    """An event for metrics and alerts."""

    kind: str
    """`retry`, `dead letter`, `waiting` for a service, or `stuck` because no queue accepts a dead letter."""
    topic: str
    partition: int
    offset: int
    reason: str


@dataclass(kw_only=True, slots=True)
class Work:
    """The settings and services that all partitions of a consumer share."""

    handle: Callable[[Message], Any] = field(init=False)
    producer: Producer = field(init=False)
    codec: Codec
    breaker: Breaker
    group: str
    service: str
    attempts: int
    tombstones: bool
    dead_letters: bool
    """Whether messages that are given up become dead letters; otherwise they end the consumer."""
    absent: set[str] = field(default_factory=set)
    """Dead letter queues that do not exist."""
    outages: tuple[type[Exception], ...]
    watch: Callable[[Event], Any]


class Abandoned(BaseException):
    """The message stays unprocessed and its partition ends; after an error, the consumer ends, too."""


class Partition:
    """An assigned partition with its fetched records."""

    def __init__(self, work: Work, freed: threading.Event) -> None:
        """Starts at once; sets `freed` whenever it holds fewer records."""
        self._work = work
        self._freed = freed
        self._arrived: queue.SimpleQueue[list[Any]] = queue.SimpleQueue()
        self._revoked = threading.Event()
        self._taken = self._finished = 0
        self.next: int | None = None
        """The offset to continue from, after the first processed message."""
        self.stored: int | None = None
        """The offset that the loop has stored."""
        self.crash: BaseException | None = None
        """An error of the client itself."""
        self.paused = False
        self._thread = threading.Thread(target=self._run, name="messaging-partition", daemon=True)
        self._thread.start()

    def put(self, records: list[Any]) -> None:
        """Takes fetched records and end-of-partition events."""
        self._taken += _memory_bytes(records)
        self._arrived.put(records)

    def holds(self, share: float = 1.0) -> bool:
        """Whether it holds this share of its limit."""
        return self._taken - self._finished > MOST_HELD * share

    def leave(self) -> None:
        """Ends after the current record."""
        self._revoked.set()
        self._arrived.put([])

    def join(self, seconds: float) -> bool:
        """Waits for its end; False if the current record takes longer."""
        self._thread.join(max(0.0, seconds))
        return not self._thread.is_alive()

    def _run(self) -> None:
        try:
            while records := self._arrived.get():
                for record in records:
                    # the end of a transaction has an offset, too
                    is_end = record.error() is not None
                    if self._revoked.is_set() or not (is_end or self._process(record)):
                        return
                    self.next = record.offset() + (0 if is_end else 1)
                self._finished += _memory_bytes(records)
                self._freed.set()
        except Abandoned as end:
            self.crash = end.__cause__
        except BaseException as error:  # noqa: BLE001 - the consumer's loop raises it
            self.crash = error

    def _process(self, record: Any) -> bool:
        """Handles a record or makes it a dead letter; returns False if the partition is revoked first."""
        if letters.is_for_another(record, self._work.group):
            return True
        attempt, failures, worked = 1, 0, -1
        while (ticket := self._wait_for_breaker()) is not None:
            error = self._attempt(record, attempt, ticket)
            if error is None:
                return True
            if isinstance(error, RegistryError):
                kind = "waiting"
            elif isinstance(error, self._work.outages) and worked in (-1, self._work.breaker.worked):
                # if the service works for other messages, the fault is in this one
                kind = "waiting"
            elif attempt >= self._work.attempts or isinstance(error, _PERMANENT_ERRORS):
                return self._write_dead_letter(record, error, attempt)
            else:
                kind = "retry"
                attempt += 1
            worked = self._work.breaker.worked
            self._report(kind, record, _reason(error))
            self._revoked.wait(_delay(failures))
            failures += 1
        return False

    def _wait_for_breaker(self) -> int | None:
        while not self._revoked.is_set():
            if (ticket := self._work.breaker.enter()) is not None:
                return ticket
            self._revoked.wait(BREAKER_POLL_SECONDS)
        return None

    def _attempt(self, record: Any, attempt: int, ticket: int) -> BaseException | None:
        """Calls the handler once; returns its error, if any."""
        worked = None
        try:
            data = record.value()
            if data is None and not self._work.tombstones:
                raise InvalidMessage("it has no value, and this consumer takes no tombstones")  # noqa: TRY301
            value = None if data is None else self._work.codec.value(record.topic(), data)
            try:
                self._work.handle(Message(value, record, self._work.codec, attempt))
                worked = True
            except self._work.outages:
                worked = False
                raise
        except (Exception, SystemExit) as error:  # noqa: BLE001 - whatever a handler raises is about its message
            return error
        finally:
            self._work.breaker.leave(ticket, worked)
        return None

    def _write_dead_letter(self, record: Any, error: BaseException, attempt: int) -> bool:
        """Writes a dead letter and tries until a queue accepts it, as the message would be lost otherwise."""
        if not self._work.dead_letters:
            raise error
        dead_letter = letters.dead_letter(record, error, attempt, self._work.group, self._work.service)
        dead_letter["topic"] = letters.queue_of(dead_letter["topic"], self._work.absent)
        failures = 0
        while not self._revoked.is_set():
            try:
                self._work.producer.send_bytes(**dead_letter).result()
            except Exception as refusal:  # noqa: BLE001 - the record must not be skipped, whatever the error
                if refusals.is_missing(refusal):
                    # Kafka was unavailable when the consumer looked for queues
                    self._work.absent.add(dead_letter["topic"])
                    dead_letter["topic"] = letters.queue_of(dead_letter["topic"], self._work.absent)
                reason = (
                    f"{dead_letter['topic']} refuses the dead letter, which blocks the partition: {refusal}"
                )
                self._report("stuck", record, reason)
                self._revoked.wait(_delay(failures))
                failures += 1
            else:
                self._report("dead letter", record, _reason(error))
                return True
        return False

    def _report(self, kind: str, record: Any, reason: str) -> None:
        position = (record.topic(), record.partition(), record.offset())
        level = {"retry": logging.INFO, "stuck": logging.ERROR}.get(kind, logging.WARNING)
        log.log(level, "%s: %s %d:%d: %s", kind, *position, reason)
        with contextlib.suppress(Exception):
            self._work.watch(Event(kind, *position, reason))


def _memory_bytes(records: list[Any]) -> int:
    return sum(map(len, records)) + RECORD * len(records)


def _reason(error: BaseException) -> str:
    return f"{type(error).__name__}: {error}"


def _delay(failures: int) -> float:
    return random.uniform(0.5, 1) * min(LONGEST_DELAY, FIRST_DELAY * 2.0 ** min(failures, 10))  # noqa: S311
