"""The real producer, with handles or a catalogue in the place of brokers and registry."""

import atexit
import threading
from collections.abc import Callable, Mapping
from copy import deepcopy
from os import PathLike
from pathlib import Path
from typing import Any, NamedTuple, Never, cast, overload

from messaging.client import refusals
from messaging.client.delivery import Delivery
from messaging.client.errors import SettingsError
from messaging.client.handles import Given, Readable, StreamHandle, name_of
from messaging.client.letters import Headers
from messaging.client.message import Message
from messaging.client.placement import Timestamp
from messaging.client.producer import Producer, _Encode
from messaging.client.reading import Reading
from messaging.client.send_arguments import GivenHeaders
from messaging.client.testing.fake_platform import FakeTopics
from messaging.client.testing.fake_registry import FakeCodec, FakeRegistry
from messaging.streams import model
from messaging.streams.catalogue import loading


class Sent(NamedTuple):
    """A message that a FakeProducer has accepted. `messages` has its partition and timestamp."""

    topic: str
    key: Any
    """The key that was passed to `send`, or else the key that was taken from the value's fields."""
    value: Any
    """A copy of the value that was passed to `send`."""
    headers: Headers
    """Pairs of name and value, including the headers that `inject` added."""


class FakeProducer(Producer):
    """A Producer for tests, without connections. It checks messages and raises errors like the real one."""

    def __init__(
        self,
        schemas: str | PathLike[str] | None = None,
        *,
        inject: Callable[[dict[str, str]], Any] = lambda _: None,
        tracing: bool = False,
    ) -> None:
        """Reads a catalogue, if there is one.

        Args:
            schemas: the folder with `streams.yaml` and its schemas. Only streams by name need it.
            inject: writes tracing headers, as for `Producer`.
            tracing: makes each message a span, as for `Producer`.

        Raises:
            SettingsError: the catalogue is invalid; the message lists every fault.
        """
        self._catalogue = model.Catalogue(streams=())
        self._registry = FakeRegistry()
        if schemas is not None:
            try:
                self._catalogue = loading.load(Path(schemas).absolute())
            except loading.CatalogueError as error:
                raise SettingsError(str(error)) from None
            self._registry = FakeRegistry(self._catalogue, Path(schemas))
        self._has_catalogue = schemas is not None
        self.sent: list[Sent] = []
        """The accepted messages, in order."""
        self._topics = FakeTopics(self._catalogue)
        self._lock = threading.RLock()
        super().__init__(inject=inject, tracing=tracing)
        atexit.unregister(self._close_at_exit)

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
        """Like `Producer.send`; the delivery is complete at once."""
        with self._lock:
            self._prepare(topic)
            count = len(self.sent)
            delivery = super().send(
                topic,
                value,
                *misplaced,
                key=key,
                headers=headers,
                partition=partition,
                timestamp=timestamp,
                **unknown,
            )
            if len(self.sent) > count:
                encoded = self.sent[-1]
                codec = self._codec_of(topic) if isinstance(topic, Readable) else self._codec
                key = codec.key(encoded.key, encoded.topic) if key is None else deepcopy(key)
                self.sent[-1] = encoded._replace(key=key, value=deepcopy(value))
        return delivery

    def send_bytes(self, topic: str | Readable, *arguments: Any, **options: Any) -> Delivery:
        """Like `Producer.send_bytes`; the delivery is complete at once."""
        with self._lock:
            if isinstance(topic, Readable):
                self._topics.add(topic)
            return super().send_bytes(topic, *arguments, **options)

    def messages[Value = Any, Key = Any](
        self, topic: str | Readable[Value, Key]
    ) -> list[Message[Value, Key]]:
        """Returns a topic's messages as a consumer would read them, with the schema's defaults and types."""
        self._prepare(topic)
        name = name_of(topic)
        if name not in self._topics.records:
            raise SettingsError(refusals.topics_missing([name]))
        is_plain = isinstance(topic, str) and any(entry.name == name for entry in self._catalogue.topics)
        reading = Reading(self._codec, plain=is_plain, streams=[topic])
        return [reading.message(record, 1) for record in self._topics.records[name]]

    def _prepare(self, topic: object) -> None:
        """Creates a handle's topics. Refuses a name that no catalogue gives a schema."""
        if isinstance(topic, Readable):
            self._topics.add(topic)
        elif isinstance(topic, str) and not self._has_catalogue:
            raise SettingsError(
                f"this FakeProducer has no schema for the name {topic}: use the stream's handle from "
                '`messaging generate`, or pass the catalogue\'s folder, as in FakeProducer("schemas")'
            )

    def _connect(self, kafka: Mapping[str, Any] | None, registry: Mapping[str, str] | None) -> None:
        del kafka, registry
        self._codec = FakeCodec(self._registry)
        self._delivery_seconds = 0
        self._poller = cast("Any", self._topics)

    def _write(
        self, delivery: Delivery, value: bytes | None, key: bytes | None, headers: Headers
    ) -> Delivery:
        with self._lock:
            topic = delivery.topic
            records = self._topics.records.get(topic, [])
            count = len(records)
            super()._write(delivery, value, key, headers)
            self.sent += (Sent(topic, new.key(), new.value(), new.headers()) for new in records[count:])
        return delivery

    def _postpone(self, delivery: Delivery, encode: _Encode, headers: Headers) -> Delivery:
        """Needs no thread, as nothing blocks."""
        try:
            return self._write(delivery, *encode(), headers)
        except Exception as error:  # noqa: BLE001 - the delivery raises it
            delivery.refuse(error)
            return delivery
