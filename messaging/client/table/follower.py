"""Reads a topic into a table's contents, in a thread, and keeps them up to date.

Surveys at intervals show whether it has succeeded, whatever the cause if not: a lost broker, a damaged batch
or an open transaction. One remedy serves all stalls: a new consumer, which begins at the present leaders.
"""

import logging
import math
import threading
import time
from collections.abc import Callable, Mapping
from concurrent import futures
from functools import partial
from typing import Any

import confluent_kafka
from confluent_kafka import KafkaError, KafkaException, TopicPartition

from messaging.client import fetching, refusals, settings
from messaging.client.codec import needs_operator
from messaging.client.damage import DamageGate
from messaging.client.errors import SettingsError, Unavailable
from messaging.client.login import LoginWatcher
from messaging.client.recreated_topics import TopicWatcher
from messaging.client.stopping import LEAVE_SECONDS
from messaging.client.table.contents import Contents
from messaging.client.table.rows import Rows
from messaging.client.table.surveys import Survey, Surveyor
from messaging.client.threads import started
from messaging.registry.client import RegistryError

log = logging.getLogger("messaging.client")

SURVEY_SECONDS = 5.0
STALL_SECONDS = 10.0
RELOAD_SECONDS = 600.0
"""After so long a stall, compaction may have removed tombstones that the table has not read."""
_RETRY_SECONDS = 0.5
_POLL_SECONDS = 0.1
_OUT_OF_RANGE = KafkaError._AUTO_OFFSET_RESET  # noqa: SLF001 - librdkafka's own codes begin like this
_OF_GROUP = KafkaError.GROUP_AUTHORIZATION_FAILED
"""librdkafka looks for the coordinator of a group that it never uses."""


class Follower:
    """Other threads may read `contents`, `end` and `reason`, and call `hurry` and `close`."""

    def __init__(self, rows: Rows, kafka: Mapping[str, Any], max_bytes: float, max_staleness: float) -> None:
        """Begins to read. Raises a SettingsError if librdkafka rejects a setting."""
        self._rows = rows
        self._kafka = settings.table(kafka)
        self._max_staleness = max_staleness
        self._create_contents = partial(Contents, rows.topic, self._admit, max_bytes)
        self._surveyor = Surveyor(rows.topic, kafka)
        self._survey: tuple[futures.Future[Survey], Contents, dict[int, int]] | None = None
        self._surveyed_at = self._wanted_at = -math.inf
        self._leaders = ""
        self._fault = ""
        self._closing = threading.Event()
        self._consumer: Any = None
        self._connect()
        self._warned_at = self._connected_at
        self.contents = self._create_contents()
        self.end = ""
        """Why it reads no more."""
        self._running = started(self._run)

    @property
    def reason(self) -> str:
        """Why the contents may be behind."""
        return self._fault or self.contents.lag() or "Kafka has not answered yet"

    def hurry(self) -> None:
        """Asks for a survey that begins after this call."""
        self._wanted_at = time.monotonic()

    def close(self) -> None:
        """Waits only briefly: nothing interrupts librdkafka's wait for a hung broker."""
        self.end = self.end or "it is closed"
        self._closing.set()
        futures.wait([self._running], LEAVE_SECONDS)

    def _run(self) -> None:
        try:
            self._with_registry(self._rows.fetch_schemas)
            while not self._closing.is_set():
                self._take_survey()
                self._read()
                self.contents.note_progress()
                self._watch_stalls()
        except Exception as error:  # noqa: BLE001 - each later lookup raises it
            if not self.end:
                self.end = self._explained(error)
                log.error("the table of %s ends: %s", self._rows.topic, self.end)  # noqa: TRY400
        finally:
            self.contents = self._create_contents()
            self._consumer.close()

    def _explained(self, error: Exception) -> str:
        if type(error) is KafkaException:
            return str(refusals.of_consumer(error.args[0], [self._rows.topic], self._kafka) or error)
        return str(error) or type(error).__name__

    def _admit(self, key: bytes, value: bytes | None) -> bytes:
        try:
            return self._rows.admit(key, value)
        except RegistryError:
            return self._with_registry(partial(self._rows.admit, key, value))

    def _with_registry[Result](self, work: Callable[[], Result]) -> Result:
        while True:
            try:
                result = work()
            except RegistryError as error:
                self._fault = str(error)
                self._warn_if_stale()
                if needs_operator(error) or self._closing.wait(_RETRY_SECONDS):
                    raise
            else:
                self._fault = ""
                return result

    def _take_survey(self) -> None:
        now = time.monotonic()
        if self._survey is None:
            pause = _RETRY_SECONDS if self._fault else min(SURVEY_SECONDS, self._max_staleness / 4)
            if now > self._surveyed_at + pause or (self._wanted_at >= self._surveyed_at and not self._fault):
                self._surveyed_at = now
                self._survey = (started(self._surveyor.survey), self.contents, self.contents.positions())
        elif self._survey[0].done():
            (answer, contents, positions), self._survey = self._survey, None
            if contents is self.contents:
                self._use(answer, positions)

    def _use(self, answer: futures.Future[Survey], positions: dict[int, int]) -> None:
        try:
            survey = answer.result()
        except (SettingsError, Unavailable) as error:
            if isinstance(error, SettingsError) and not self._leaders:
                raise
            if refusals.is_missing(error):
                self.contents.complete_at = -math.inf
            self._fault = str(error)
            return
        self._fault, self._leaders = "", survey.leaders
        if reason := self.contents.contradiction(survey, positions):
            self._reload(reason)
        elif self._stalled_seconds(with_damage=True) > RELOAD_SECONDS:
            self._reload("it may have missed tombstones")
        self._assign(self.contents.aim_at(survey))

    def _read(self) -> None:
        first = self._consumer.poll(_POLL_SECONDS)
        events = [] if first is None else [first, *self._consumer.consume(fetching.BATCH - 1, 0)]
        codes = {error.code() for event in events if (error := event.error())}
        if self._watcher.recreated:
            self._reload("it was deleted and created again")
        elif _OUT_OF_RANGE in codes:
            self._reload("its log no longer has the table's next offset")
        else:
            if _OF_GROUP in codes:
                events = [event for event in events if not event.error() or event.error().code() != _OF_GROUP]
            fetching.hand_out(self._consumer, events, self.contents.partitions, self._watcher.brokers)
            fetching.pause_or_resume(self._consumer, self.contents.partitions, self._watcher.brokers)

    def _stalled_seconds(self, *, with_damage: bool) -> float:
        now = time.monotonic()
        partitions = self.contents.partitions.values()
        return max(
            (now - each.moved_at for each in partitions if with_damage or not each.gate.is_damaged), default=0
        )

    def _watch_stalls(self) -> None:
        self._warn_if_stale()
        is_stalled = self._stalled_seconds(with_damage=False) > STALL_SECONDS
        if is_stalled and not self._fault and time.monotonic() > self._connected_at + STALL_SECONDS:
            self._connect()
            for partition in self.contents.partitions.values():
                partition.gate = DamageGate(starts_at_beginning=True, start=partition.position)
                partition.paused = False
            self._assign([*self.contents.positions()])

    def _warn_if_stale(self) -> None:
        now = time.monotonic()
        if now > max(self._warned_at, self.contents.complete_at) + 6 * SURVEY_SECONDS:
            self._warned_at = now
            log.warning("the table of %s is behind: %s", self._rows.topic, self.reason)

    def _reload(self, reason: str) -> None:
        log.warning("the table reads %s again from its beginning, because %s", self._rows.topic, reason)
        self.contents = self._create_contents()
        self._connect()
        self.hurry()

    def _connect(self) -> None:
        self._watcher = TopicWatcher(self._kafka, lambda _: None)
        kafka = LoginWatcher(self._kafka).settings() | self._watcher.settings()
        kafka["bootstrap.servers"] = ",".join(filter(None, (self._leaders, kafka["bootstrap.servers"])))
        previous, self._consumer = self._consumer, settings.create_client(confluent_kafka.Consumer, kafka)
        self._connected_at = time.monotonic()
        if previous is not None:
            previous.close()

    def _assign(self, numbers: list[int]) -> None:
        positions = self.contents.positions()
        if places := [TopicPartition(self._rows.topic, number, positions[number]) for number in numbers]:
            self._consumer.incremental_assign(places)
