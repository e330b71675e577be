"""A consumer that processes each message at least once, in order within its partition or its key."""

import asyncio
import signal
from collections.abc import Callable, Mapping, Sequence
from functools import partial
from typing import Any, Literal, Unpack, overload

from messaging.client import settings
from messaging.client.errors import SettingsError
from messaging.client.handles import Readable, Streams, listed, name_of
from messaging.client.health import STALLED_SECONDS, Health
from messaging.client.hooks import Hook, check_hooks
from messaging.client.message import Message
from messaging.client.options import ConsumerOptions
from messaging.client.reader import POLL_SECONDS, Reader
from messaging.client.rules import Event, Rules
from messaging.client.stopping import STOP_SECONDS, Stop
from messaging.client.threads import in_thread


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
        rules = Rules(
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
        rules.check_types("Consumer(topics, group, handle, ...)")
        check_hooks(on_assign=on_assign, on_revoke=on_revoke)
        if isinstance(stop_timeout, bool) or not isinstance(stop_timeout, int | float):
            raise TypeError(f"stop_timeout must be a number of seconds, got {stop_timeout!r}")
        streams = listed(topics)
        names = [name_of(stream) for stream in streams]
        kafka, registry = settings.complete(kafka, registry)
        kafka = {"client.id": service, **kafka} if service else kafka
        patterns = [topic for topic in names if topic.startswith("^")]
        settings.check(
            kafka,
            registry,
            "" if names and all(names) else "there is no topic to read",
            f"{' and '.join(patterns)} is a pattern: topics are given by name" if patterns else "",
            settings.other_group(kafka, group),
            *rules.faults(),
            "" if stop_timeout >= 0 else f"stop_timeout must be at least 0, got {stop_timeout}",
        )
        self._stop = Stop(stop_timeout)
        self._reader = Reader(streams, rules, kafka, registry, self._stop, (on_assign, on_revoke))
        self._has_run = False

    def stop(self) -> None:
        """Makes `run` return after the current messages. Safe in any thread, handler or signal handler."""
        self._stop.request()

    def health(self, stalled_after: float = STALLED_SECONDS) -> Health:
        """Says whether the consumer is alive, ready and making progress. Safe in any thread, and never waits.

        Args:
            stalled_after: seconds in which a partition that has work must finish a message. Choose more than
                the handler's longest call, and than its retry delays.
        """
        return self._reader.vitals.health(stalled_after, is_stopping=self._stop.requested.is_set())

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
            self._reader.run(None)

    async def run_async(self) -> None:
        """Like `run`, but awaits the handler in the caller's event loop.

        Cancel its task to stop the consumer after the current messages. An error that stops the consumer is
        logged at once, even if nobody awaits the task.
        """
        self._note_run()
        has_default_handler = signal.getsignal(signal.SIGTERM) is signal.SIG_DFL
        with self._stop.on_signals(*([signal.SIGTERM] if has_default_handler else [])):
            running = in_thread(partial(self._reader.run, asyncio.get_running_loop()))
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
