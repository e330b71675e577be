"""A producer that reports each acknowledgement, and rejects messages that no consumer could read."""

import asyncio
import atexit
import logging
import threading
import time
from collections import Counter
from collections.abc import Callable, Mapping
from copy import deepcopy
from functools import partial
from types import TracebackType
from typing import Any, Never, Self, overload

from messaging.client import results, settings
from messaging.client.codec import Codec
from messaging.client.delivery import Delivery, Unseen, undelivered, wait_for
from messaging.client.errors import SettingsError, Unavailable
from messaging.client.forks import Origin
from messaging.client.handle_codec import HandleCodec
from messaging.client.handles import Given, Readable, StreamHandle, name_of
from messaging.client.letters import Headers
from messaging.client.other_versions import WouldBlock
from messaging.client.pacing.pacer import Pacer
from messaging.client.placement import DEFAULT, Timestamp, checked
from messaging.client.send_arguments import GivenHeaders, argument_error, copied, injected, no_headers, pairs
from messaging.client.sending.poller import Poller
from messaging.client.sending.postponed import Postponed
from messaging.client.sending.turns import Turns, in_reporting_thread
from messaging.client.threads import in_event_loop, in_thread
from messaging.errors import MessagingError
from messaging.registry.client import UnreachableError

log = logging.getLogger("messaging.client")

PAUSE_SECONDS = 1.0
"""Pause between requests to a registry that does not answer."""
_ROOM_SECONDS = 0.01
type _Encoded = tuple[bytes | None, bytes | None]
"""Value and key."""
type _Encode = Callable[[], _Encoded]
type _Codec = Codec | HandleCodec
_BYTES = (bytes, type(None), bytearray, memoryview, str)
_SEND = "send(topic, value, key=..., headers=..., partition=..., timestamp=...)"
_SEND_BYTES = "send_bytes(topic, value, key, headers, partition=..., timestamp=...)"


class Producer:
    """Writes messages to streams. Threads and event loops can share one producer.

    Leaving a `with` or `async with` block waits until each message is delivered or refused.
    """

    def __init__(
        self,
        kafka: Mapping[str, Any] | None = None,
        registry: Mapping[str, str] | None = None,
        *,
        inject: Callable[[dict[str, str]], Any] = no_headers,
        tracing: bool = False,
    ) -> None:
        """Connects in the background.

        Args:
            kafka: librdkafka's settings. Without `bootstrap.servers`, the producer uses the `KAFKA_*`
                environment variables, or else the development platform.
            registry: the Schema Registry's `url` and login. Without `url`, the producer uses the
                `SCHEMA_REGISTRY_*` environment variables, or else the development platform.
            inject: writes tracing headers into a mapping, as OpenTelemetry's `propagate.inject` does.
                They replace headers of the same names. It must not be `async`.
            tracing: makes each message a span of OpenTelemetry, which a consumer with the same option
                continues. Needs opentelemetry-api.

        Raises:
            SettingsError: settings are invalid; the message lists every fault.
        """
        results.check_inject(inject)
        self._traced = _traced_sender(tracing)
        self._turns = Turns()
        self._connect(kafka, registry)
        self._by_handle: dict[Readable, HandleCodec] = {}
        self._inject = inject
        self._origin = Origin()
        self._unseen = Unseen()
        self._postponed = Postponed()
        self._is_closed = False
        atexit.register(self._close_at_exit)

    @overload
    def send[Key, Input](
        self,
        topic: StreamHandle[Any, Key, Input],
        value: Given[Input],
        *,
        key: Given[Key] | None = None,
        headers: GivenHeaders = (),
        partition: int | None = None,
        timestamp: Timestamp | None = None,
    ) -> Delivery: ...

    @overload
    def send[Value, Key](
        self,
        topic: StreamHandle[Value, Key, Any],
        value: Given[Value] | None,
        *,
        key: Given[Key] | None = None,
        headers: GivenHeaders = (),
        partition: int | None = None,
        timestamp: Timestamp | None = None,
    ) -> Delivery: ...

    @overload
    def send(
        self,
        topic: str,
        value: Any,
        *,
        key: Any = None,
        headers: GivenHeaders = (),
        partition: int | None = None,
        timestamp: Timestamp | None = None,
    ) -> Delivery: ...

    def send(
        self,
        topic: str | StreamHandle,
        value: Any,
        *misplaced: Never,
        key: Any = None,
        headers: GivenHeaders = (),
        partition: int | None = None,
        timestamp: Timestamp | None = None,
        **unknown: Never,
    ) -> Delivery:
        """Encodes a message, and sends it. A value of None is a tombstone.

        A handle writes with its own version of the schemas. A name writes with the newest version, or else
        with the highest other one that the value fits, if consumers of the newest can read that.

        If you give no key and the stream's key schema is a record, the key's fields are taken from the
        value's fields of the same names.

        Without a `partition`, the key chooses one. `timestamp` is milliseconds since 1970 or a datetime with
        a time zone, by default the present time; the topic's retention counts from it.

        Blocks while the registry does not answer or the send queue is full. In an event loop it never
        blocks: if the schema must be fetched first, the returned delivery raises the errors of fetching
        and encoding.

        Raises:
            InvalidMessage: value or key do not fit the schema; the message names the field. Or no topic
                takes this partition or timestamp, such as a time in seconds.
            SettingsError: the registry lacks the stream's schema or the handle's version, or this producer
                is closed or was made before a fork.
            RegistryError: the schema cannot be fetched.
            TypeError: an argument is unknown, misplaced or of a wrong type.
        """
        codec: _Codec = self._codec
        if type(topic) is not str and isinstance(topic, Readable):
            codec, topic = self._codec_of(topic), topic.name
        if misplaced or unknown or not isinstance(topic, str):
            raise argument_error(_SEND, topic, misplaced, unknown)
        if self._is_closed or not self._origin.mark[0]:
            self._check()
        place = DEFAULT if partition is None and timestamp is None else checked(topic, partition, timestamp)
        delivery = Delivery(topic, self._unseen, place)
        headers = pairs(headers) if headers else []
        if self._traced:
            return self._traced(topic, headers, partial(self._send, codec, delivery, value, key))
        return self._send(codec, delivery, value, key, headers)

    def _codec_of(self, handle: Readable) -> HandleCodec:
        return self._by_handle.get(handle) or self._by_handle.setdefault(
            handle, HandleCodec(self._codec, handle)
        )

    def _send(self, codec: _Codec, delivery: Delivery, value: Any, key: Any, headers: Headers) -> Delivery:
        if self._inject is not no_headers:
            headers = injected(self._inject, headers)
        while not in_event_loop() or codec.knows(delivery.topic):
            try:
                data, key_data = codec.write(delivery.topic, value, key)
            except WouldBlock:
                break
            except UnreachableError as error:
                self._wait_for_registry(delivery, error)
            else:
                return self._write(delivery, data, key_data, headers)
        copies = deepcopy((value, key))  # the caller may change the value before it is encoded
        return self._postpone(delivery, partial(self._encode, codec, delivery, *copies), headers)

    def send_bytes(
        self,
        topic: str | Readable,
        value: bytes | None,
        key: bytes | None = None,
        headers: GivenHeaders = (),
        *,
        partition: int | None = None,
        timestamp: Timestamp | None = None,
        **unknown: Never,
    ) -> Delivery:
        """Writes bytes as they are. Like `send`, it may block, except in an event loop."""
        if type(topic) is not str:
            topic = name_of(topic)
        if unknown or not (isinstance(topic, str) and isinstance(value, _BYTES) and isinstance(key, _BYTES)):
            raise argument_error(_SEND_BYTES, topic, (), unknown)
        if self._is_closed or not self._origin.mark[0]:
            self._check()
        place = DEFAULT if partition is None and timestamp is None else checked(topic, partition, timestamp)
        delivery = Delivery(topic, self._unseen, place)
        if type(value) is not bytes or type(key) is not bytes:
            value, key = copied(value), copied(key)
        headers = pairs(headers) if headers else []
        if self._traced:
            return self._traced(topic, headers, partial(self._write, delivery, value, key))
        return self._write(delivery, value, key, headers)

    def flush(self, timeout: float | None = None) -> None:
        """Waits until each message that was sent before is delivered or refused. The producer stays open.

        It blocks: in an event loop, await the deliveries instead.

        Raises:
            Undelivered: messages were refused, and nobody has looked at their results. Each is reported once.
            SettingsError: instead of Undelivered, if an operator must remove the cause.
            TimeoutError: `timeout` seconds have passed. The messages are still sent.
        """
        self._check()
        if in_reporting_thread():
            raise SettingsError("flush() would wait forever in a delivery's callback: call it elsewhere")
        with self._poller.waiting():
            left = wait_for(self._unanswered(), timeout)
        if left:
            raise TimeoutError(f"after {timeout} s, Kafka has not yet answered for {left} of the messages")
        if error := self._unseen.take_error():
            raise error

    def close(self) -> None:
        """Waits until each message is delivered or refused, at most until Ctrl-C or `delivery.timeout.ms`.

        Raises:
            Undelivered: messages were refused, and nobody has looked at their results.
            SettingsError: instead of Undelivered, if an operator must remove the cause.
        """
        if self._turns.is_callers:
            raise SettingsError("close() would wait forever in a delivery's callback: call it elsewhere")
        atexit.unregister(self._close_at_exit)
        if self._is_closed or self._origin.is_forked():
            return
        self._is_closed = True
        try:
            with self._poller.waiting():
                self._postponed.close()
                self._poller.close()
        except BaseException:
            self._log_undelivered()
            raise
        if error := self._unseen.take_error():
            raise error

    def __enter__(self) -> Self:
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        try:
            self.close()
        except MessagingError as refused:
            if error is None:
                raise
            log.error("%s", refused)  # noqa: TRY400 - the block's own error takes precedence

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        try:
            await in_thread(partial(self.__exit__, kind, error, trace))
        except asyncio.CancelledError:
            self._log_undelivered()
            raise

    def _connect(self, kafka: Mapping[str, Any] | None, registry: Mapping[str, str] | None) -> None:
        """Creates the clients for Kafka and the registry; FakeProducer overrides it."""
        kafka, registry = settings.complete(kafka, registry)
        settings.check(kafka, registry)
        self._codec = Codec(settings.registry(registry), may_wait=lambda: not in_event_loop())
        self._delivery_seconds = settings.delivery_seconds(kafka)
        self._poller = (Pacer if settings.may_pace(kafka) else Poller)(settings.producer(kafka), self._turns)

    def _close_at_exit(self) -> None:
        """Delivers all messages even if the program ends without `close`."""
        try:
            self.close()
        except MessagingError as refused:
            log.error("%s", refused)  # noqa: TRY400 - Python ignores errors here

    def _unanswered(self) -> list[Delivery]:
        # in this order, because a postponed message is passed on before it is forgotten
        return [*dict.fromkeys(tuple(self._postponed.deliveries) + self._poller.in_flight())]

    def _log_undelivered(self) -> None:
        if left := Counter(delivery.topic for delivery in self._unanswered() if not delivery.is_expired):
            log.error("%s", undelivered(left))

    def _check(self) -> None:
        if self._origin.is_forked():
            raise SettingsError(
                "this producer was made before a fork, and works only in the process that made it: "
                "make one after the fork, such as in gunicorn's post_fork or Celery's worker_process_init"
            )
        if self._is_closed:
            raise SettingsError("this producer is closed: make another one")

    def _write(
        self, delivery: Delivery, value: bytes | None, key: bytes | None, headers: Headers
    ) -> Delivery:
        delivery.sending_thread = threading.get_ident()
        if self._postponed.deliveries or not self._poller.offer(delivery, value, key, headers):
            # a delivery's callback must not block: it runs in the thread that empties the send queue
            if in_event_loop() or in_reporting_thread():
                delivery.sending_thread = None
                return self._postpone(delivery, _encoded(value, key), headers)
            self._wait_for_room(delivery, value, key, headers)
        delivery.sending_thread = None
        if self._turns.holder:
            self._turns.give_way()
        return delivery

    def _wait_for_room(
        self, delivery: Delivery, value: bytes | None, key: bytes | None, headers: Headers
    ) -> None:
        while time.monotonic() - delivery.sent_at < self._delivery_seconds:
            if self._poller.offer(delivery, value, key, headers):
                return
            time.sleep(_ROOM_SECONDS)
        delivery.refuse(Unavailable(_queue_is_full(delivery.topic)))

    def _postpone(self, delivery: Delivery, encode: _Encode, headers: Headers) -> Delivery:
        if not self._postponed.add(delivery, lambda: self._wait_for_room(delivery, *encode(), headers)):
            delivery.refuse(Unavailable(_queue_is_full(delivery.topic)))
        return delivery

    def _encode(self, codec: _Codec, delivery: Delivery, value: Any, key: Any) -> _Encoded:
        while True:
            try:
                return codec.write(delivery.topic, value, key)
            except UnreachableError as error:
                self._wait_for_registry(delivery, error)

    def _wait_for_registry(self, delivery: Delivery, error: UnreachableError) -> None:
        if time.monotonic() + PAUSE_SECONDS > delivery.sent_at + self._delivery_seconds:
            raise error
        log.warning("waiting for the schema of %s: %s", delivery.topic, error)
        time.sleep(PAUSE_SECONDS)


def _traced_sender(
    tracing: object,
) -> Callable[[str, Headers, Callable[[Headers], Delivery]], Delivery] | None:
    if tracing not in (True, False, None):
        raise TypeError("tracing must be True or False")
    if not tracing:
        return None
    from messaging.client.tracing import send

    return send


def _encoded(value: bytes | None, key: bytes | None) -> _Encode:
    return lambda: (value, key)


def _queue_is_full(topic: str) -> str:
    return f"a message for {topic} was not sent, because too many earlier ones wait for Kafka: send it later"
