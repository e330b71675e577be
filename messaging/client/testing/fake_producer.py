"""The real producer, with a catalogue in the place of brokers and registry."""

import atexit
import threading
from collections.abc import Callable, Mapping
from copy import deepcopy
from os import PathLike
from pathlib import Path
from typing import Any, NamedTuple, Never, cast, overload

from messaging.client import refusals
from messaging.client.codec import Codec
from messaging.client.delivery import Delivery
from messaging.client.errors import SettingsError
from messaging.client.handles import Given, Readable, StreamHandle, name_of
from messaging.client.letters import Headers
from messaging.client.message import Message
from messaging.client.placement import Placement, Timestamp
from messaging.client.producer import Producer, _Encoded, _Headers
from messaging.client.reading import Reading
from messaging.client.testing.fake_platform import FakeRegistry, FakeTopics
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
        schemas: str | PathLike[str],
        *,
        inject: Callable[[dict[str, str]], Any] = lambda _: None,
        tracing: bool = False,
    ) -> None:
        """Reads a catalogue.

        Args:
            schemas: the folder with `streams.yaml` and its schemas.
            inject: writes tracing headers, as for `Producer`.
            tracing: makes each message a span, as for `Producer`.

        Raises:
            SettingsError: the catalogue is invalid; the message lists every fault.
        """
        try:
            self._catalogue = loading.load(Path(schemas).absolute())
        except loading.CatalogueError as error:
            raise SettingsError(str(error)) from None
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
        value: Given[Input] | None,
        *,
        key: Given[Key] | None = None,
        headers: _Headers = (),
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
        headers: _Headers = (),
        partition: int | None = None,
        timestamp: Timestamp | None = None,
    ) -> Delivery: ...

    def send(
        self,
        topic: str | StreamHandle,
        value: Any,
        *misplaced: Never,
        key: Any = None,
        headers: _Headers = (),
        partition: int | None = None,
        timestamp: Timestamp | None = None,
        **unknown: Never,
    ) -> Delivery:
        """Like `Producer.send`; the delivery is complete at once."""
        with self._lock:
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
                key = self._codec.key(encoded.key, encoded.topic) if key is None else deepcopy(key)
                self.sent[-1] = encoded._replace(key=key, value=deepcopy(value))
        return delivery

    def messages[Value = Any, Key = Any](
        self, topic: str | Readable[Value, Key]
    ) -> list[Message[Value, Key]]:
        """Returns a topic's messages as a consumer would read them, with the schema's defaults and types."""
        topic = name_of(topic)
        if topic not in self._topics.records:
            raise SettingsError(refusals.topics_missing([topic]))
        reading = Reading(self._codec, plain=any(entry.name == topic for entry in self._catalogue.topics))
        return [reading.message(record, 1) for record in self._topics.records[topic]]

    def _connect(self, kafka: Mapping[str, Any] | None, registry: Mapping[str, str] | None) -> None:
        del kafka, registry
        self._codec = Codec(FakeRegistry(self._catalogue), is_deployed=False)
        self._delivery_seconds = 0
        self._poller = cast("Any", self._topics)

    def _write(self, topic: str, place: Placement, message: _Encoded) -> Delivery:
        with self._lock:
            records = self._topics.records.get(topic, [])
            count = len(records)
            delivery = super()._write(topic, place, message)
            self.sent += (Sent(topic, new.key(), new.value(), new.headers()) for new in records[count:])
        return delivery

    def _postpone(self, topic: str, place: Placement, message: Callable[[], _Encoded]) -> Delivery:
        """Needs no thread, as nothing blocks."""
        try:
            return self._write(topic, place, message())
        except Exception as error:  # noqa: BLE001 - the delivery raises it
            delivery = Delivery(topic, self._unseen, place)
            delivery.refuse(error)
            return delivery
