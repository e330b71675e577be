"""The loop of a consumer: it polls Kafka all the time, and hands the records to their partitions.

Each partition has a thread for its messages; with `concurrency`, the package `by_key` processes them. The
loop stores an offset only after the message is processed, or its dead letter is acknowledged.
"""

import asyncio
import atexit
import contextlib
import logging
import threading
import time
from collections.abc import Mapping, Sequence
from concurrent import futures
from functools import partial
from typing import Any

import confluent_kafka
from confluent_kafka import KafkaError, KafkaException

from messaging.client import fetching, refusals, settings
from messaging.client.assignment import Assignment
from messaging.client.breaker import Breaker
from messaging.client.by_key.commits import NotingCommits
from messaging.client.by_key.scheduler import KeyedPartition, Scheduler
from messaging.client.codec import Codec
from messaging.client.commit_pace import CommitPace
from messaging.client.damage import DamageGate
from messaging.client.errors import SettingsError
from messaging.client.fetching import BATCH
from messaging.client.handlers import begin_of
from messaging.client.handles import Readable, name_of
from messaging.client.health import Vitals
from messaging.client.hooks import Hook, Hooks
from messaging.client.known_brokers import BrokerWatcher
from messaging.client.log_ends import LogEnds
from messaging.client.login import LoginWatcher, create_admin
from messaging.client.partition import AssignedPartition, Partition
from messaging.client.producer import Producer
from messaging.client.queues import Queues
from messaging.client.reading import Reading
from messaging.client.recreated_topics import TopicWatcher
from messaging.client.results import Caller, is_async
from messaging.client.rules import Rules
from messaging.client.start import StartCheck
from messaging.client.steps import Work, reason_of
from messaging.client.stopping import Stop
from messaging.client.threads import started
from messaging.kafka.cut_off_broker import CutOffWatcher
from messaging.kafka.progress_note import Progress

log = logging.getLogger("messaging.client")

POLL_SECONDS = 0.1
BATCH_SECONDS = 0.5
"""How long to wait for a full partition's current batch before pausing it, which drops prefetched records."""
DRAIN_SECONDS = 300.0
"""How long to wait for a revoked partition's current message, unless `max.poll.interval.ms` is longer."""


class Reader:
    """Reads a consumer's streams, once."""

    def __init__(
        self,
        streams: Sequence[str | Readable],
        rules: Rules,
        kafka: Mapping[str, Any],
        registry: Mapping[str, str],
        stop: Stop,
        hooks: tuple[Hook | None, Hook | None],
    ) -> None:
        """Takes checked arguments, with `on_assign` and `on_revoke` as `hooks`. It does not connect yet."""
        self._topics = [name_of(stream) for stream in streams]
        self._rules = rules
        self._kafka = settings.consumer(kafka, rules.group)
        self._login = LoginWatcher(self._kafka)
        self._drain_seconds = max(DRAIN_SECONDS, int(self._kafka.get("max.poll.interval.ms", 0)) / 1000)
        self._commits = (NotingCommits if rules.concurrency else CommitPace)(self._kafka)
        self.vitals = Vitals(self._kafka, self._drain_seconds, self._commits.join_state)
        self._brokers = BrokerWatcher(self._kafka, self.vitals.note_statistics)
        self._scheduler: Scheduler | None = None
        self._topic_watcher = TopicWatcher(self._kafka, self._commits.note)
        self._cut_off = CutOffWatcher(partial(create_admin, kafka), self._kafka)
        self._log_ends = LogEnds()
        self._dead_letter_settings = settings.dead_letter_producer(kafka)
        self._registry = registry
        self._reading = Reading(Codec(settings.registry(registry)), plain=rules.plain, streams=streams)
        self._partitions: dict[tuple[str, int], Partition] = {}
        self._freed = threading.Event()
        self._stop = stop
        self._hooks = Hooks(*hooks, self._stop, self._drain_seconds)
        self._assignment: Assignment | None = None
        self._error: BaseException | None = None
        self._producer: Producer | None = None
        self._consumer: Any = None
        self._loop: asyncio.AbstractEventLoop | None = None
        """The event loop in which the handler is awaited."""

    def run(self, loop: asyncio.AbstractEventLoop | None) -> None:
        """Reads in another thread, as nothing interrupts librdkafka's wait for a hung broker."""
        self._loop = loop
        running = started(self._run)
        try:
            while not running.done() and time.monotonic() < self._stop.deadline:
                futures.wait([running], POLL_SECONDS)
        except BaseException:
            self._stop.request()
            raise
        if running.done():
            running.result()
            self._hooks.raise_error()
            return
        self.vitals.note_end("the consumer was stopped")
        if self._producer:  # a message whose dead letter is not acknowledged is read again
            atexit.unregister(self._producer._close_at_exit)  # noqa: SLF001
        log.warning(
            "the consumer of group %s ends before Kafka has answered: its last messages may be repeated, "
            "and the group may wait for it until session.timeout.ms",
            self._rules.group,
        )
        if self._error:
            raise self._error
        self._hooks.raise_error()

    def _is_loop_closed(self) -> bool:
        return self._loop is not None and self._loop.is_closed()

    @property
    def _should_stop(self) -> bool:
        return self._stop.requested.is_set() or self._is_loop_closed()

    def _run(self) -> None:
        with contextlib.ExitStack() as cleanup:
            try:
                assignment = self._assignment = self._start(cleanup)
                self._subscribe(assignment)
                while not self._should_stop:
                    self._dispatch()
                    self._apply_backpressure()
                    self._commits.store(self._consumer, self._partitions)
                    self._log_ends.ask_if_due(self._consumer, self._partitions)
                    self.vitals.note_turn(self._partitions)
                    self._replace_if_needed(assignment)
                self._stop.request()
                assignment.wind_down(self._consumer)
            except (Exception, SystemExit) as error:
                refusal = None
                if isinstance(error, KafkaException) and error.args and isinstance(error.args[0], KafkaError):
                    refusal = refusals.of_consumer(error.args[0], self._topics, self._kafka)
                # before the cleanup, which waits for the handlers of other partitions
                self._log_end(refusal or error)
                self._error = refusal or error
                self._stop.request()
                if refusal:
                    raise refusal from None
                raise

    def _log_end(self, error: BaseException) -> None:
        reason = error if isinstance(error, SettingsError) else reason_of(error)
        self.vitals.note_end(f"the consumer has ended: {reason}")
        log.error(
            "the consumer of %s in group %s ends: %s", ", ".join(self._topics), self._rules.group, reason
        )

    def _start(self, cleanup: contextlib.ExitStack) -> Assignment:
        rules = self._rules
        self.vitals.note_start()
        cleanup.callback(self.vitals.note_end, "the consumer was stopped")
        handler = Caller("handle", rules.handle, self._loop, lambda: self._should_stop, "run_async()")
        begin = begin_of(rules, handler)
        watch = Caller("watch", rules.watch, self._loop, lambda: self._should_stop, "run_async()")
        self._hooks.start(self._loop, lambda: self._should_stop)
        producer = cleanup.enter_context(Producer(self._dead_letter_settings, self._registry))
        self._producer = producer
        self._consumer = self._create_consumer()
        after_close = cleanup.enter_context(contextlib.ExitStack())
        cleanup.callback(self._close)
        cleanup.callback(self._cut_off.close)
        start = StartCheck(self._consumer, self._login, self._kafka, lambda: self._should_stop)
        absent = start.check(self._topics, self._reading, dead_letters=rules.dead_letters)
        work = Work(
            rules=rules,
            breaker=Breaker(rules.breaker),
            read=self._reading.message,
            begin=begin,
            follow_in_loop=handler.follow_in_loop if self._loop and is_async(rules.handle) else None,
            watch=watch.call,
            write_dead_letter=Queues(producer, rules, absent).write,
        )
        if rules.concurrency:
            self._scheduler = Scheduler(work, self._freed, self._is_loop_closed)
            after_close.callback(self._scheduler.close)
        return Assignment(
            kafka=self._kafka,
            topic=self._topics[0],
            partitions=self._partitions,
            create=partial(self._create_partition, work),
            counts=start.partition_counts,
            commits=self._commits,
            vitals=self.vitals,
            stop=self._stop,
            hooks=self._hooks,
            drain_seconds=self._drain_seconds,
        )

    def _create_partition(self, work: Work, gate: DamageGate, inherited: Progress | None) -> Partition:
        if self._scheduler:
            return KeyedPartition(self._scheduler, self._stop.requested, gate, inherited)
        return AssignedPartition(work, self._freed, self._stop.requested, gate)

    def _create_consumer(self, servers: str = "") -> Any:
        kafka = self._login.settings() | self._brokers.settings() | self._topic_watcher.settings()
        kafka |= self._commits.settings()
        kafka["bootstrap.servers"] = servers or kafka["bootstrap.servers"]
        return settings.create_client(confluent_kafka.Consumer, kafka)

    def _subscribe(self, assignment: Assignment) -> None:
        self._consumer.subscribe(
            self._topics,
            on_assign=assignment.on_assign,
            on_revoke=assignment.on_revoke,
            on_lost=assignment.on_lost,
        )

    def _replace_if_needed(self, assignment: Assignment) -> None:
        if self._topic_watcher.recreated:
            self._topic_watcher.rewind(self._consumer, self._partitions)
            self._reconnect(assignment)
        elif self._should_stop:
            return
        elif self._brokers.take_loss():
            log.warning("librdkafka has forgotten all brokers, and another consumer takes over")
            self._reconnect(assignment)
        elif assignment.is_unread:
            log.warning("the group's committed offsets are still unknown, and another consumer takes over")
            self._reconnect(assignment)
        elif self._topic_watcher.unassigned.take_gap(self._commits.join_state):
            self._consumer.unsubscribe()  # a new consumer of a static member would cause no rebalance
            self._subscribe(assignment)
        elif self._cut_off.is_due:
            self._leave_cut_off_broker(assignment)

    def _leave_cut_off_broker(self, assignment: Assignment) -> None:
        topic = next((topic for topic, _ in self._partitions), self._topics[0])  # that may be a pattern
        if len({self._topic_watcher.brokers.get(partition) for partition in self._partitions}) > 1:
            self._cut_off.postpone()  # librdkafka asks each of them for metadata
        elif servers := self._cut_off.other_brokers(self._consumer, topic):
            log.warning("the consumer's broker has left the cluster, and another consumer takes over")
            self._reconnect(assignment, servers)

    def _reconnect(self, assignment: Assignment, servers: str = "") -> None:
        """Continues with a new consumer, from the committed offsets, and `servers` or `bootstrap.servers`."""
        successor = self._create_consumer(servers)
        self._close()
        self._partitions.clear()
        self._consumer = successor
        assignment.is_unread = False
        self._subscribe(assignment)

    def _close(self) -> None:
        try:
            self._log_ends.finish()
            self._finish_rebalance()
        finally:
            # revokes the partitions, which ends their threads and commits offsets
            self._consumer.close()
            if self._assignment:
                self._assignment.after_close()

    def _finish_rebalance(self) -> None:
        """Runs the callback of a waiting rebalance. The messages before it are left to the next consumer.

        Otherwise, `close` would run that callback and then its own. librdkafka ends the group after the
        first, and the second can wait forever for its answer, with Python's interpreter locked.
        """
        with contextlib.suppress(KafkaException):  # a consumer with a fatal error refuses these calls
            fetching.discard(self._consumer, 0)

    def _dispatch(self) -> None:
        """Passes received messages to their partitions."""
        first = self._consumer.poll(POLL_SECONDS)
        if self._login.refusal:
            raise self._login.refusal
        received = () if first is None else (first, *self._consumer.consume(BATCH - 1, 0))
        if self._topic_watcher.recreated:
            return  # they may be from the middle of the new topic; the next consumer reads them
        if received and first.error() is None:
            self._cut_off.postpone()
        fetching.hand_out(self._consumer, received, self._partitions, self._topic_watcher.brokers)

    def _apply_backpressure(self) -> None:
        """Pauses full partitions, after a short wait: most catch up in it, which is cheaper than a pause."""
        deadline = time.monotonic() + (BATCH_SECONDS if self._rules.batch_size else POLL_SECONDS)
        while any(partition.holds() and not partition.paused for partition in self._partitions.values()):
            if time.monotonic() > deadline or not self._freed.wait(deadline - time.monotonic()):
                break
            self._freed.clear()
        for partition in self._partitions.values():
            if partition.crash is not None:
                raise partition.crash
        fetching.pause_or_resume(self._consumer, self._partitions, self._topic_watcher.brokers)
