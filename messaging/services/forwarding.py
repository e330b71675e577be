"""Writes MQTT messages to Kafka in their order, and says which of them may be acknowledged."""

import time
from collections import deque
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import Any

from messaging.client import Producer
from messaging.client.codec import Codec
from messaging.client.delivery import Delivery
from messaging.client.refusals import RefusedContent
from messaging.errors import MessagingError
from messaging.languages.interface import Coder, WireError
from messaging.registry.client import RegistryClient, RegistryError
from messaging.services.payloads import Record, Route

WRITTEN, INVALID, TOO_LARGE, UNROUTED = "written", "invalid", "too_large", "unrouted"
"""What becomes of a message."""
WINDOW = 1000
"""Messages that may wait for Kafka."""
_WINDOW_BYTES = 8 * 2**20
_RENEWAL_SECONDS, _RETRY_SECONDS = 60.0, 1.0
"""The age at which schemas are fetched again: in any case, and for a payload that does not fit them."""


class _NoSchemaError(MessagingError):
    """Says nothing about a payload."""


@dataclass(slots=True)
class Waiting:
    """A message of paho-mqtt that is not acknowledged yet."""

    message: Any
    since: float
    route: Route | None = None
    outcome: str = UNROUTED
    delivery: Delivery | None = None


class Forwarder:
    """Not thread-safe. After an error, the broker must send all waiting messages again."""

    def __init__(self, routes: Sequence[Route], producer: Producer, registry: RegistryClient) -> None:
        self.waiting: deque[Waiting] = deque()
        self._routes, self._producer, self._registry = routes, producer, registry
        self._coders: dict[str, tuple[float, Coder, Coder | None]] = {}
        self._bytes = 0

    @property
    def has_room(self) -> bool:
        """Whether it takes another message."""
        return len(self.waiting) < WINDOW and self._bytes < _WINDOW_BYTES

    @property
    def longest_wait(self) -> float:
        """For how many seconds the oldest message has waited. Any thread may ask."""
        try:
            return time.monotonic() - self.waiting[0].since
        except IndexError:
            return 0.0

    def take(self, message: Any) -> None:
        """Begins to write a message. Raises a MessagingError if its stream's schema cannot be had."""
        waiting, topic, payload = Waiting(message, time.monotonic()), message.topic, message.payload
        if route := next((it for it in self._routes if it.pattern.match(topic) is not None), None):
            waiting.route = route
            if len(payload) > route.limit:
                self._reject(waiting, route, TOO_LARGE, f"{route.stream} takes at most {route.limit} bytes")
            else:
                try:
                    record = self._record(route, topic, payload)
                except _NoSchemaError:
                    raise
                except Exception as error:  # noqa: BLE001 - whatever a payload causes, it stops no other
                    self._reject(waiting, route, INVALID, str(error))
                else:
                    self._send(waiting, WRITTEN, record)
        self.waiting.append(waiting)
        self._bytes += len(payload)

    def done(self) -> Iterator[Waiting]:
        """Yields the oldest messages that Kafka has. Raises a MessagingError if it refuses one."""
        while self.waiting and not ((first := self.waiting[0]).delivery and not first.delivery.done()):
            error = first.delivery and first.delivery.exception()
            if isinstance(error, RefusedContent) and first.route and first.outcome != TOO_LARGE:
                self._reject(first, first.route, TOO_LARGE, str(error))
            elif error:
                raise MessagingError(str(error))
            else:
                self._bytes -= len(first.message.payload)
                yield self.waiting.popleft()

    def _record(self, route: Route, topic: str, payload: bytes) -> Record:
        coders = self._schemas(route, _RENEWAL_SECONDS)
        try:
            return route.record(topic, payload, *coders)
        except WireError:
            # `pulumi up` may have given the stream the field that this payload has.
            newer = self._schemas(route, _RETRY_SECONDS)
            if newer[0].id == coders[0].id:
                raise
            return route.record(topic, payload, *newer)

    def _schemas(self, route: Route, age: float) -> tuple[Coder, Coder | None]:
        known = self._coders.get(route.stream)
        if known and time.monotonic() - known[0] < age:
            return known[1:]
        codec = Codec(self._registry)
        try:
            of_value, of_key = (codec.newest(f"{route.stream}-{part}") for part in ("value", "key"))
            if of_value is None or (of_key is None and route.has_key_schema):
                raise RegistryError(f"{route.stream} has no schema yet")
            self._coders[route.stream] = (time.monotonic(), of_value, of_key)
        except MessagingError as error:
            if not known:
                raise _NoSchemaError(str(error)) from None
            # A registry that is away stops no device, and is not asked for each bad payload.
            self._coders[route.stream] = (time.monotonic() + _RENEWAL_SECONDS, *known[1:])
        return self._coders[route.stream][1:]

    def _reject(self, waiting: Waiting, route: Route, outcome: str, reason: str) -> None:
        message = waiting.message
        letter = route.dead_letter(message.topic, message.payload, reason, is_cut=outcome == TOO_LARGE)
        self._send(waiting, outcome, letter)

    def _send(self, waiting: Waiting, outcome: str, record: Record) -> None:
        waiting.outcome, waiting.delivery = outcome, self._producer.send_bytes(*record)
