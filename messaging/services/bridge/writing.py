"""Writes records to one topic in their order, and repeats those that Kafka refuses.

Records that were sent behind a refused one may be written before its retry. Those with its key are
repeated, too, so that the key ends with its newest value.
"""

import math
import time
from collections import deque
from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from messaging.client import Producer
from messaging.client.delivery import Delivery
from messaging.client.refusals import RefusedContent, is_missing
from messaging.services.bridge.packets import MqttMessage
from messaging.streams.devices.route import OutgoingRecord, Route

WRITTEN = "written"
INVALID = "invalid"
TOO_LARGE = "too_large"
UNROUTED = "unrouted"
COPY = "copy"
LATE_SECONDS = 1.0
"""A message that waits longer is reported."""
_RETRY_SECONDS = 1.0


@dataclass(slots=True, eq=False)
class Waiting:
    """A message that is not acknowledged yet."""

    message: MqttMessage
    route: Route | None
    packet_id: int
    """0 if the open connection expects no acknowledgement."""
    since: float
    arrived_ms: int
    outcome: str = WRITTEN
    is_done: bool = False
    ignored_fields: int = 0
    check_after: float = -math.inf
    """The payload did not fit, and waits until the registry has been asked after this time."""
    is_cut: bool = False
    """Whether its record is a dead letter with only the payload's beginning."""
    records: Sequence[OutgoingRecord] = ()
    """The message's records that Kafka may not have yet."""
    record_bytes: int = 0
    converted_at: float = 0.0
    deliveries: Sequence[Delivery] = ()
    """One for each record."""
    retry_at: float = 0.0

    @property
    def is_written(self) -> bool:
        """Whether Kafka has all of its records."""
        return bool(self.deliveries) and self.errors() == []

    def errors(self) -> list[BaseException] | None:
        """Returns why Kafka has refused records; None until it has answered for all of them."""
        for delivery in self.deliveries:
            if not delivery.done():
                return None
        return [error for delivery in self.deliveries if (error := delivery.exception())]


class OrderedWriter:
    """Writes to one topic. It retries refused messages one by one, and sends new ones only after them."""

    def __init__(self, producer: Producer) -> None:
        self._producer = producer
        self._sent: deque[Waiting] = deque()
        self._unsent: deque[Waiting] = deque()
        self._searched_at = 0.0
        self._retried: Waiting | None = None
        self._retried_keys: set[bytes] = set()
        """The keys that were retried since the present refusal began."""
        self.refusal = ""

    @property
    def is_sending(self) -> bool:
        """Whether Kafka may still write one of its records."""
        return not all(delivery.done() for waiting in self._sent for delivery in waiting.deliveries)

    @property
    def messages(self) -> list[Waiting]:
        """All unfinished messages, sent or not."""
        return [*self._sent, *self._unsent]

    @property
    def is_idle(self) -> bool:
        """Whether it has no message."""
        return not self._sent and not self._unsent

    def write(self, waiting: Waiting) -> None:
        """Begins to write the records of a message."""
        if self.refusal:
            self._unsent.append(waiting)
        else:
            self._send(waiting)
            self._sent.append(waiting)

    def finished(self) -> Iterator[tuple[Waiting, str]]:
        """Yields each finished message with an empty reason if it is written, or why Kafka never takes it."""
        while self._sent and (errors := self._sent[0].errors()) is not None:
            first = self._sent[0]
            if not errors:
                if self._retried_keys and self._records_to_repeat(first):
                    self._retry(first)
                    break
                yield self._sent.popleft(), ""
            elif not first.is_cut and all(isinstance(error, RefusedContent) for error in errors):
                yield self._sent.popleft(), str(errors[0])
            else:
                # The client's advice, to create a missing topic, is wrong for one that must be restored.
                missing = f"there is no topic {first.records[0].topic}"
                self.refusal = missing if is_missing(errors[0]) else str(errors[0])
                self._retry(first)
                break
        if self._sent:
            yield from ((waiting, "") for waiting in self._written_behind_late())
        else:
            self.refusal = ""
            self._retried = None
            self._retried_keys.clear()
            while self._unsent:
                self.write(self._unsent.popleft())

    def _written_behind_late(self) -> list[Waiting]:
        """Removes and returns the messages that other partitions have taken while the first one is late."""
        now = time.monotonic()
        if now - max(self._sent[0].since, self._searched_at) < LATE_SECONDS:
            return []
        self._searched_at = now
        written: dict[Waiting, None] = {}
        open_keys = set(self._retried_keys)
        for waiting in self._sent:
            keys = {record.key for record in waiting.records}
            if waiting.is_written and keys.isdisjoint(open_keys):
                written[waiting] = None
            else:
                open_keys |= keys
        self._sent = deque(waiting for waiting in self._sent if waiting not in written)
        return list(written)

    def _retry(self, waiting: Waiting) -> None:
        if time.monotonic() >= waiting.retry_at:
            waiting.retry_at = time.monotonic() + _RETRY_SECONDS
            waiting.records = self._records_to_repeat(waiting)
            self._retried = waiting
            self._retried_keys.update(record.key for record in waiting.records)
            self._send(waiting)

    def _records_to_repeat(self, waiting: Waiting) -> list[OutgoingRecord]:
        """Returns the refused records, and those that were written before the retry of an earlier one."""
        keys = set() if waiting is self._retried else set(self._retried_keys)
        records = []
        for record, delivery in zip(waiting.records, waiting.deliveries, strict=True):
            if delivery.exception() or record.key in keys:
                keys.add(record.key)
                records.append(record)
        return records

    def _send(self, waiting: Waiting) -> None:
        waiting.deliveries = [self._producer.send_bytes(*record) for record in waiting.records]
