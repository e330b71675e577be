"""A consumer that processes each message at least once, in order within its partition or its key.

One loop polls Kafka all the time. Each partition has a thread for its messages; with `concurrency`, the
package `by_key` processes them. The loop stores an offset only after the message is processed, or its dead
letter is acknowledged.
"""

import asyncio
import atexit
import contextlib
import logging
import signal
import threading
import time
from collections.abc import Callable, Mapping, Sequence
from concurrent import futures
from functools import partial
from typing import Any, Literal, Unpack, overload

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
from messaging.client.handles import Readable, Streams, listed, name_of
from messaging.client.health import STALLED_SECONDS, Health, Vitals
from messaging.client.hooks import Hook, Hooks, check_hooks
from messaging.client.known_brokers import BrokerWatcher
from messaging.client.log_ends import LogEnds
from messaging.client.login import LoginWatcher, create_admin
from messaging.client.message import Message
from messaging.client.options import ConsumerOptions
from messaging.client.partition import AssignedPartition, Partition
from messaging.client.producer import Producer
from messaging.client.queues import Queues
from messaging.client.reading import Reading
from messaging.client.recreated_topics import TopicWatcher
from messaging.client.results import Caller, is_async
from messaging.client.rules import Event, Rules
from messaging.client.start import StartCheck
from messaging.client.steps import Work, reason_of
from messaging.client.stopping import STOP_SECONDS, Stop
from messaging.client.threads import in_thread, started
from messaging.kafka.cut_off_broker import CutOffWatcher
from messaging.kafka.progress_note import Progress

log = logging.getLogger("messaging.client")

POLL_SECONDS = 0.1
BATCH_SECONDS = 0.5
"""How long to wait for a full partition's current batch before pausing it, which drops prefetched records."""
DRAIN_SECONDS = 300.0
"""How long to wait for a revoked partition's current message, unless `max.poll.interval.ms` is longer."""


class Consumer:
    """Reads streams for a consumer group, and calls a function with each message."""

    @overload
    def __init__[Value, Key](
        self,
        topics: Streams[Value, Key],
        group: str,
        handle: Callable[[Message[Value, Key]], Any],
        *,
        batch_size: None = None,
        tombstones: Literal[False] = False,
        **options: Unpack[ConsumerOptions],
    ) -> None: ...

    @overload
    def __init__[Value, Key](
        self,
        topics: Streams[Value, Key],
        group: str,
        handle: Callable[[list[Message[Value, Key]]], Any],
        *,
        batch_size: int,
        tombstones: Literal[False] = False,
        **options: Unpack[ConsumerOptions],
    ) -> None: ...

    @overload
    def __init__[Value, Key](
        self,
        topics: Streams[Value, Key],
        group: str,
        handle: Callable[[Message[Value | None, Key]], Any],
        *,
        batch_size: None = None,
        tombstones: bool,
        **options: Unpack[ConsumerOptions],
    ) -> None: ...

    @overload
    def __init__[Value, Key](
        self,
        topics: Streams[Value, Key],
        group: str,
        handle: Callable[[list[Message[Value | None, Key]]], Any],
        *,
        batch_size: int,
        tombstones: bool,
        **options: Unpack[ConsumerOptions],
    ) -> None: ...

    @overload
    def __init__(
        self,
        topics: str | Sequence[str],
        group: str,
        handle: Callable[[Message], Any] | Callable[[list[Message]], Any],
        *,
        batch_size: int | None = None,
        tombstones: bool = False,
        plain: bool = False,
        **options: Unpack[ConsumerOptions],
    ) -> None: ...

    def __init__(
        self,
        topics: str | Readable | Sequence[str | Readable],
        group: str,
        handle: Callable[[Any], Any],
        *,
        kafka: Mapping[str, Any] | None = None,
        registry: Mapping[str, str] | None = None,
        service: str = "",
        attempts: int = 5,
        retry_delay: float | Sequence[float] | None = None,
        batch_size: int | None = None,
        batch_wait: float | None = None,
        concurrency: int | None = None,
        breaker: int = 5,
        outages: tuple[type[Exception], ...] = (ConnectionError, TimeoutError),
        always_wait: bool | None = None,
        tombstones: bool = False,
        dead_letters: bool = True,
        plain: bool = False,
        tracing: bool = False,
        watch: Callable[[Event], Any] = lambda _: None,
        on_assign: Hook | None = None,
        on_revoke: Hook | None = None,
        stop_timeout: float = STOP_SECONDS,
    ) -> None:
        """Checks the arguments. The consumer connects only in `run` or `run_async`.

        Args:
            topics: a stream's handle or a topic's name, or a list of them. With a handle, the handler gets
                the fields of the handle's version.
            group: the consumer group.
            handle: processes a message: in order within a partition, concurrently across partitions.
                It may be `async`, for `run_async`. The consumer waits for futures and awaitables that it
                returns, also in a list. A plain function runs in its partition's thread, and may block.
            kafka: librdkafka's settings. Without `bootstrap.servers`, the consumer uses the `KAFKA_*`
                environment variables, or else the development platform.
            registry: the Schema Registry's `url` and login. Without `url`, the consumer uses the
                `SCHEMA_REGISTRY_*` environment variables, or else the development platform.
            service: the application's name, which its dead letters carry in the header `dlq.service`. It is
                also the `client.id`, unless the settings have one.
            attempts: how many times a message is tried before it becomes a dead letter.
            retry_delay: seconds between two attempts, up to 3600, or a list such as `(1, 10, 60)` whose last
                delay repeats. The partition's later messages wait meanwhile. By default, the delay doubles
                from 0.1 to 5 seconds.
            batch_size: passes the handler a list of up to this many messages (at most 10,000) of one
                partition. A failed batch is halved until the bad messages are isolated; only these become
                dead letters.
            batch_wait: seconds that a message waits for its batch to fill; 0.2 by default.
            concurrency: processes up to this many messages at once (at most 1,000), also of one partition.
                Messages of one key stay in order, and one that waits holds up only its key. Not for batches.
            breaker: how many outages in a row open the circuit breaker, which pauses the handler.
            outages: exception classes that count as Unavailable, also as the cause of another error. The two
                defaults also match their equivalents in HTTP and PostgreSQL libraries, so keep them in
                your tuple.
            always_wait: whether a message keeps waiting for an outage to end even while the handler succeeds
                for other messages. Set it if the handler calls its service for only some messages.
                It is on by default with `concurrency`, and off without.
            tombstones: whether the handler accepts messages without a value. If not, they count as invalid.
            dead_letters: whether a message that finally fails goes to a dead letter queue. If False, `run`
                raises the error, and the group's next consumer starts with the same message.
            plain: passes each value to the handler as bytes, and never asks the registry. A topic that has
                neither a schema nor a dead letter queue is read as bytes even without this option.
            tracing: makes each call of the handler a span in its sender's trace. Needs opentelemetry-api.
            watch: receives an `Event` for every outcome except success, for metrics and alerts. It may be
                `async`, for `run_async`. The partition waits for it, and its errors are only logged.
            on_assign: receives the partitions that the consumer has got, before any of their messages. Either
                hook may be `async`, for `run_async`. Its error ends the consumer, and skips no message.
            on_revoke: receives the partitions that the consumer gives up, after their last call of the
                handler and before their last commit. Each says whether it is `lost`.
            stop_timeout: seconds that a stop waits for the handler's current calls. A message that takes
                longer is read again. The consumer ends at most 2 seconds later, also if Kafka hangs.

        Raises:
            SettingsError: arguments or settings are invalid; the message lists every fault.
        """
        self._rules = Rules(
            handle=handle,
            group=group,
            service=service,
            attempts=attempts,
            retry_delay=retry_delay,
            batch_size=batch_size,
            batch_wait=batch_wait,
            concurrency=concurrency,
            breaker=breaker,
            outages=outages,
            always_wait=always_wait,
            tombstones=tombstones,
            dead_letters=dead_letters,
            plain=plain,
            tracing=tracing,
            watch=watch,
        )
        self._rules.check_types("Consumer(topics, group, handle, ...)")
        check_hooks(on_assign=on_assign, on_revoke=on_revoke)
        if isinstance(stop_timeout, bool) or not isinstance(stop_timeout, int | float):
            raise TypeError(f"stop_timeout must be a number of seconds, got {stop_timeout!r}")
        streams = listed(topics)
        self._topics = [name_of(stream) for stream in streams]
        kafka, registry = settings.complete(kafka, registry)
        kafka = {"client.id": service, **kafka} if service else kafka
        patterns = [topic for topic in self._topics if topic.startswith("^")]
        settings.check(
            kafka,
            registry,
            "" if self._topics and all(self._topics) else "there is no topic to read",
            f"{' and '.join(patterns)} is a pattern: topics are given by name" if patterns else "",
            settings.other_group(kafka, group),
            *self._rules.faults(),
            "" if stop_timeout >= 0 else f"stop_timeout must be at least 0, got {stop_timeout}",
        )
        self._kafka = settings.consumer(kafka, group)
        self._login = LoginWatcher(self._kafka)
        self._drain_seconds = max(DRAIN_SECONDS, int(self._kafka.get("max.poll.interval.ms", 0)) / 1000)
        self._commits = (NotingCommits if concurrency else CommitPace)(self._kafka)
        self._vitals = Vitals(self._kafka, self._drain_seconds, self._commits.join_state)
        self._brokers = BrokerWatcher(self._kafka, self._vitals.note_statistics)
        self._scheduler: Scheduler | None = None
        self._topic_watcher = TopicWatcher(self._kafka, self._commits.note)
        self._cut_off = CutOffWatcher(partial(create_admin, kafka), self._kafka)
        self._log_ends = LogEnds()
        self._dead_letter_settings = settings.dead_letter_producer(kafka)
        self._registry = registry
        self._reading = Reading(Codec(settings.registry(registry)), plain=plain, streams=streams)
        self._partitions: dict[tuple[str, int], Partition] = {}
        self._freed = threading.Event()
        self._stop = Stop(stop_timeout)
        self._hooks = Hooks(on_assign, on_revoke, self._stop, self._drain_seconds)
        self._assignment: Assignment | None = None
        self._has_run = False
        self._error: BaseException | None = None
        self._producer: Producer | None = None
        self._consumer: Any = None
        self._loop: asyncio.AbstractEventLoop | None = None
        """The event loop in which the handler is awaited."""

    def stop(self) -> None:
        """Makes `run` return after the current messages. Safe in any thread, handler or signal handler."""
        self._stop.request()

    def health(self, stalled_after: float = STALLED_SECONDS) -> Health:
        """Says whether the consumer is alive, ready and making progress. Safe in any thread, and never waits.

        Args:
            stalled_after: seconds in which a partition that has work must finish a message. Choose more than
                the handler's longest call, and than its retry delays.
        """
        return self._vitals.health(stalled_after, is_stopping=self._stop.requested.is_set())

    def run(self) -> None:
        """Consumes until `stop`, SIGTERM or SIGINT, then waits for the handler's current messages.

        `stop_timeout` or a second signal ends that wait.

        Raises:
            SettingsError: a topic, dead letter queue, schema or ACL is missing, or librdkafka rejects a
                setting.
            KafkaException: the consumer cannot continue.
        """
        self._note_run()
        with self._stop.on_signals(signal.SIGTERM, signal.SIGINT):
            self._run_until_deadline()

    async def run_async(self) -> None:
        """Like `run`, but awaits the handler in the caller's event loop.

        Cancel its task to stop the consumer after the current messages. An error that stops the consumer is
        logged at once, even if nobody awaits the task.
        """
        self._note_run()
        self._loop = asyncio.get_running_loop()
        has_default_handler = signal.getsignal(signal.SIGTERM) is signal.SIG_DFL
        with self._stop.on_signals(*([signal.SIGTERM] if has_default_handler else [])):
            running = in_thread(self._run_until_deadline)
            try:
                # A signal that another thread receives is handled only when the event loop wakes up.
                while not running.done():
                    await asyncio.wait([running], timeout=POLL_SECONDS)
            except asyncio.CancelledError:
                self.stop()
                await running
                raise
            running.result()

    def _note_run(self) -> None:
        if self._has_run:
            raise SettingsError("a consumer runs only once: create a new one, also after a fork")
        self._has_run = True

    def _run_until_deadline(self) -> None:
        """Runs the loop in another thread, as nothing interrupts librdkafka's wait for a hung broker."""
        running = started(self._run)
        try:
            while not running.done() and time.monotonic() < self._stop.deadline:
                futures.wait([running], POLL_SECONDS)
        except BaseException:
            self.stop()
            raise
        if running.done():
            running.result()
            self._hooks.raise_error()
            return
        self._vitals.note_end("the consumer was stopped")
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
                    self._vitals.note_turn(self._partitions)
                    self._replace_if_needed(assignment)
                self.stop()
                assignment.wind_down(self._consumer)
            except (Exception, SystemExit) as error:
                refusal = None
                if isinstance(error, KafkaException) and error.args and isinstance(error.args[0], KafkaError):
                    refusal = refusals.of_consumer(error.args[0], self._topics, self._kafka)
                # before the cleanup, which waits for the handlers of other partitions
                self._log_end(refusal or error)
                self._error = refusal or error
                self.stop()
                if refusal:
                    raise refusal from None
                raise

    def _log_end(self, error: BaseException) -> None:
        reason = error if isinstance(error, SettingsError) else reason_of(error)
        self._vitals.note_end(f"the consumer has ended: {reason}")
        log.error(
            "the consumer of %s in group %s ends: %s", ", ".join(self._topics), self._rules.group, reason
        )

    def _start(self, cleanup: contextlib.ExitStack) -> Assignment:
        rules = self._rules
        self._vitals.note_start()
        cleanup.callback(self._vitals.note_end, "the consumer was stopped")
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
            vitals=self._vitals,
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
