"""A consumer that processes each message at least once, in order within its partition.

One loop polls Kafka all the time, and each partition has a thread for its messages. The loop stores an offset
only after the message is processed, or its dead letter is acknowledged.
"""

import asyncio
import contextlib
import inspect
import logging
import signal
import threading
import time
from collections.abc import Callable, Container, Iterable, Iterator, Mapping, Sequence
from concurrent.futures import wait
from functools import partial
from itertools import groupby
from typing import Any

import confluent_kafka
from confluent_kafka import KafkaError, KafkaException, TopicPartition

from messaging.client import letters, refusals, settings
from messaging.client.breaker import Breaker
from messaging.client.codec import Codec, needs_operator
from messaging.client.errors import SettingsError, Unavailable
from messaging.client.login import Login
from messaging.client.message import Message
from messaging.client.partition import PARTITION_END, Abandoned, Event, Partition, Work
from messaging.client.producer import Producer
from messaging.client.threads import in_thread
from messaging.registry.client import RegistryError
from messaging.streams.dead_letters import queue_names

log = logging.getLogger("messaging.client")

POLL_SECONDS = 0.1
BATCH = 500
DRAIN_SECONDS = 300.0
"""How long a revoked partition may take at least for its current message."""
START_SECONDS = 10.0
"""How long to wait at the start until brokers answer which topics exist."""
METADATA_SECONDS = 2.0
_FATAL_ERRORS = (
    KafkaError._FATAL,  # noqa: SLF001 - librdkafka's own codes begin like this
    KafkaError.TOPIC_AUTHORIZATION_FAILED,
    KafkaError.GROUP_AUTHORIZATION_FAILED,
    KafkaError.INVALID_GROUP_ID,
    KafkaError.INVALID_SESSION_TIMEOUT,
)
"""Errors after which a consumer would never receive messages again."""
_REVOKED_ERRORS = (KafkaError._STATE, KafkaError._UNKNOWN_PARTITION, KafkaError._ASSIGNMENT_LOST)  # noqa: SLF001


class Consumer:
    """Reads streams for a consumer group, and calls a function with each message."""

    def __init__(
        self,
        topics: str | Sequence[str],
        group: str,
        handle: Callable[[Message], Any],
        *,
        kafka: Mapping[str, Any] | None = None,
        registry: Mapping[str, str] | None = None,
        service: str = "",
        attempts: int = 5,
        breaker: int = 5,
        outages: tuple[type[Exception], ...] = (ConnectionError, TimeoutError),
        tombstones: bool = False,
        dead_letters: bool = True,
        watch: Callable[[Event], Any] = lambda _: None,
    ) -> None:
        """Connects when it runs.

        Args:
            topics: one or several, by name.
            group: the consumer group.
            handle: processes a message: in order within a partition, concurrently across partitions.
                It may be `async`, for `run_async`.
            kafka: librdkafka's settings. Without `bootstrap.servers`, connects as the environment says,
                or else to the development platform.
            registry: the Schema Registry's `url` and login, with the same defaults.
            service: the application's name, for its dead letters.
            attempts: how often a message is tried before it is a dead letter.
            breaker: how many outages in a row open the circuit breaker, which pauses the handler.
            outages: errors that mean the same as Unavailable.
            tombstones: whether the handler takes messages without a value.
            dead_letters: whether a message that is given up becomes a dead letter; else `run` ends with its
                error, and begins with this message the next time.
            watch: receives every event except success, for metrics and alarms.

        Raises:
            SettingsError: with everything that is wrong.
        """
        is_right = {
            "group must be a str": isinstance(group, str),
            "handle must be a function of one argument, the message": settings.takes_one(handle),
            "watch must be a function of one argument, the event": settings.takes_one(watch),
            "attempts and breaker must be numbers": isinstance(attempts, int) and isinstance(breaker, int),
            "tombstones and dead_letters must be True or False": {tombstones, dead_letters}
            <= {True, False, None},
            "outages must be a tuple of exception classes": all(isinstance(kind, type) for kind in outages),
        }
        if wrong := [rule for rule, holds in is_right.items() if not holds]:
            raise TypeError(f"{'; '.join(wrong)}. Call Consumer(topics, group, handle, ...)")
        self._topics = [topics] if isinstance(topics, str) else list(topics)
        kafka, registry = settings.complete(kafka, registry)
        patterns = [topic for topic in self._topics if topic.startswith("^")]
        settings.check(
            kafka,
            registry,
            "" if self._topics and all(self._topics) else "there is no topic to read",
            f"{' and '.join(patterns)} is a pattern: topics are given by name" if patterns else "",
            "" if group else "group must not be empty",
            "" if attempts > 0 else f"attempts must be at least 1, got {attempts}",
            "" if breaker > 0 else f"breaker must be at least 1, got {breaker}",
        )
        self._kafka = settings.consumer(kafka, group)
        self._login = Login(self._kafka)
        self._dead_letter_settings = settings.dead_letter_producer(kafka)
        self._registry = registry
        self._handle = handle
        self._codec = Codec(settings.registry(registry))
        self._drain_seconds = max(DRAIN_SECONDS, int(self._kafka.get("max.poll.interval.ms", 0)) / 1000)
        self._work = Work(
            codec=self._codec,
            breaker=Breaker(breaker),
            group=group,
            service=service,
            attempts=attempts,
            outages=(Unavailable, *outages),
            tombstones=tombstones,
            dead_letters=dead_letters,
            watch=watch,
        )
        self._partitions: dict[tuple[str, int], Partition] = {}
        self._freed = threading.Event()
        self._stopping = threading.Event()
        self._consumer: Any = None
        self._loop: asyncio.AbstractEventLoop | None = None
        """The event loop in which the handler is awaited."""
        self._skip_drain = False
        """Whether it ends without waiting for current messages."""

    def stop(self) -> None:
        """Lets `run` end after the current messages. Any thread, signal or handler may call it."""
        self._stopping.set()

    def run(self) -> None:
        """Reads until `stop`, SIGTERM or SIGINT. A second signal does not wait for current messages.

        Raises:
            SettingsError: a topic, queue, schema or right is missing, or Kafka's client rejects a setting.
            KafkaException: the consumer cannot continue.
        """
        with self._signals(signal.SIGTERM, signal.SIGINT):
            self._run(self._call)

    async def run_async(self) -> None:
        """Like `run`, but awaits the handler in the caller's event loop.

        Cancel it to end it after the current messages.
        """
        loop = self._loop = asyncio.get_running_loop()
        is_free = signal.getsignal(signal.SIGTERM) is signal.SIG_DFL
        with self._signals(*([signal.SIGTERM] if is_free else [])):
            running = in_thread(partial(self._run, partial(self._await, loop)))
            try:
                await asyncio.shield(running)
            except asyncio.CancelledError:
                self.stop()
                await running
                raise

    @contextlib.contextmanager
    def _signals(self, *numbers: int) -> Iterator[None]:
        """The first signal lets current messages finish, the second does not. Needs the main thread."""
        if threading.current_thread() is not threading.main_thread():
            yield
            return

        def end(number: int, _: object) -> None:
            if self._stopping.is_set():
                self._skip_drain = True
                signal.signal(number, before[number])
            self.stop()

        before = {number: signal.signal(number, end) for number in numbers}
        try:
            yield
        finally:
            for number, handler in before.items():
                signal.signal(number, handler)

    @property
    def _should_stop(self) -> bool:
        return self._stopping.is_set() or (self._loop is not None and self._loop.is_closed())

    def _call(self, message: Message) -> None:
        if inspect.iscoroutine(work := self._handle(message)):
            work.close()
            raise Abandoned from SettingsError("handle is a coroutine: await run_async()")

    def _await(self, loop: asyncio.AbstractEventLoop, message: Message) -> None:
        """Runs the handler in the event loop; a message that the end of the loop interrupts is read again."""
        if not inspect.iscoroutine(work := self._handle(message)):
            return
        try:
            handling = asyncio.run_coroutine_threadsafe(work, loop)
        except RuntimeError:
            work.close()
            raise Abandoned from None
        while not wait([handling], POLL_SECONDS).done and not loop.is_closed():
            pass
        if not handling.done() or (handling.cancelled() and self._should_stop):
            raise Abandoned
        handling.result()

    def _run(self, handle: Callable[[Message], Any]) -> None:
        if self._consumer is not None:
            raise SettingsError("a consumer runs only once: create a new one, also after a fork")
        self._consumer = settings.create_client(confluent_kafka.Consumer, self._login.settings())
        with Producer(self._dead_letter_settings, self._registry) as producer:
            self._work.handle, self._work.producer = handle, producer
            try:
                self._check_cluster()
                self._consumer.subscribe(
                    self._topics, on_assign=self._assigned, on_revoke=self._revoked, on_lost=self._lost
                )
                while not self._should_stop:
                    self._dispatch()
                    self._apply_backpressure()
                    self._store_offsets(self._partitions)
            except KafkaException as error:
                if refusal := refusals.of_consumer(error.args[0], self._topics, self._kafka):
                    raise refusal from None
                raise
            finally:
                # revokes the partitions, which ends their threads and commits offsets
                self._consumer.close()
                # after a fatal error, other members have the partitions
                for partition in self._partitions.values():
                    partition.leave()

    def _check_cluster(self) -> None:
        """Checks topics, schemas and rights. Unavailable brokers and registries are waited for later."""
        topics = self._list_topics()
        if topics is None:
            return
        streams = {letters.stream_of(topic) for topic in self._topics}
        needed = {*self._topics, *(self._needed_queues(streams, topics) if self._work.dead_letters else ())}
        faults = self._missing(needed - topics.keys())
        subjects = [f"{stream}-value" for stream in sorted(streams & topics.keys())]
        try:
            faults += [
                refusals.schema_missing(subject)
                for subject in subjects
                if self._codec.newest(subject) is None
            ]
        except RegistryError as error:
            if needs_operator(error):
                faults.append(str(error))
        if faults:
            raise SettingsError("; ".join(faults))

    def _needed_queues(self, streams: Iterable[str], topics: Container[str]) -> Iterator[str]:
        """The dead letter queues that must exist. A stream may have only the general one."""
        for stream in streams:
            general, *classes = queue_names(stream)
            if general in topics:
                self._work.absent.update(queue for queue in classes if queue not in topics)
            else:
                yield from (general, *classes)

    def _list_topics(self, name: str | None = None) -> Mapping[str, Any] | None:
        """Returns the metadata of all topics, or of the named one; None if no broker answers yet."""
        deadline = time.monotonic() + START_SECONDS
        while not self._should_stop:
            try:
                topics: Mapping[str, Any] = self._consumer.list_topics(name, METADATA_SECONDS).topics
            except KafkaException as error:
                self._consumer.poll(0)  # librdkafka reports the reason by itself
                if self._login.refusal:
                    raise self._login.refusal from None
                if time.monotonic() > deadline:
                    log.warning("the brokers do not answer yet: %s", error.args[0].str())
                    break
            else:
                return topics
        return None

    def _missing(self, names: Iterable[str]) -> list[str]:
        """Messages for topics that Kafka does not show: either they are forbidden, or they do not exist."""
        refused: list[str] = []
        missing: list[str] = []
        for name in sorted(names):
            if topic := (self._list_topics(name) or {}).get(name):
                is_refused = topic.error and topic.error.code() == KafkaError.TOPIC_AUTHORIZATION_FAILED
                (refused if is_refused else missing).append(name)
        return [
            *([refusals.topic_refused(", ".join(refused), "use", self._kafka)] if refused else []),
            *([refusals.topics_missing(missing)] if missing else []),
        ]

    def _dispatch(self) -> None:
        """Passes received messages to their partitions."""
        first = self._consumer.poll(POLL_SECONDS)
        if self._login.refusal:
            raise self._login.refusal
        if first is None:
            return
        for topic_partition, records in groupby(
            (first, *self._consumer.consume(BATCH - 1, 0)), _topic_partition
        ):
            if topic_partition is None:
                for record in records:
                    _raise_or_log(record.error())
            elif topic_partition in self._partitions:
                self._partitions[topic_partition].put(list(records))

    def _apply_backpressure(self) -> None:
        """Pauses partitions with enough messages. Most need only a moment, which is cheaper than a pause."""
        if any(partition.holds() and not partition.paused for partition in self._partitions.values()):
            self._freed.clear()
            self._freed.wait(POLL_SECONDS)
        for topic_partition, partition in self._partitions.items():
            if partition.crash is not None:
                raise partition.crash
            if partition.holds() and not partition.paused:
                self._consumer.pause([TopicPartition(*topic_partition)])
                partition.paused = True
            elif partition.paused and not partition.holds(0.25):
                self._consumer.resume([TopicPartition(*topic_partition)])
                partition.paused = False

    def _store_offsets(self, partitions: Mapping[tuple[str, int], Partition]) -> None:
        for topic_partition, partition in partitions.items():
            if (next_offset := partition.next) == partition.stored:
                continue
            partition.stored = next_offset
            try:
                self._consumer.store_offsets(offsets=[TopicPartition(*topic_partition, next_offset)])
            except KafkaException as error:
                # the partition was just revoked: its new consumer processes these messages again
                if error.args[0].code() not in _REVOKED_ERRORS:
                    raise

    def _assigned(self, _: Any, topic_partitions: Sequence[Any]) -> None:
        for topic_partition in topic_partitions:
            self._partitions[topic_partition.topic, topic_partition.partition] = Partition(
                self._work, self._freed
            )
        if topic_partitions:
            # a partition that was paused when it was revoked would return paused, and never receive messages
            self._consumer.resume(topic_partitions)

    def _revoked(self, _: Any, topic_partitions: Sequence[Any]) -> None:
        """Waits for current messages: another member would process them at the same time."""
        revoked = {
            topic_partition: self._partitions.pop(topic_partition)
            for partition in topic_partitions
            if (topic_partition := (partition.topic, partition.partition)) in self._partitions
        }
        for partition in revoked.values():
            partition.leave()
        deadline = time.monotonic() + self._drain_seconds
        for topic_partition, partition in revoked.items():
            while not partition.join(POLL_SECONDS) and not self._skip_drain and time.monotonic() < deadline:
                self._store_offsets(self._partitions)
            if not partition.join(0):
                log.warning(
                    "%s %d was revoked before its message was processed: it will be read again",
                    *topic_partition,
                )
        self._store_offsets(revoked)

    def _lost(self, _: Any, topic_partitions: Sequence[Any]) -> None:
        """Other members already have the partitions, so nothing is committed."""
        for topic_partition in topic_partitions:
            if partition := self._partitions.pop((topic_partition.topic, topic_partition.partition), None):
                partition.leave()


def _topic_partition(record: Any) -> tuple[str, int] | None:
    """The partition of a record or of an end-of-partition event; None for an error."""
    error = record.error()
    return None if error and error.code() != PARTITION_END else (record.topic(), record.partition())


def _raise_or_log(error: Any) -> None:
    if error.fatal() or error.code() in _FATAL_ERRORS:
        raise KafkaException(error)
    log.warning("Kafka: %s", error.str())
