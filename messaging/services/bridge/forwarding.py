"""Turns MQTT messages into records, and says which messages may be acknowledged.

A message waits in its stream's line for a schema, and then in its topic's line for Kafka. So a fault holds up
one line at first. But MQTT demands acknowledgements in the order of arrival: the other lines stop when the
broker's window is full of messages that came after the waiting one.

A broker may ignore an early acknowledgement, which stalls the session. So a kill repeats what the other lines
have written meanwhile. A session for each stream would avoid both costs, but the queue of a deployed stack's
one session cannot be divided.
"""

import time
from collections import defaultdict, deque
from collections.abc import Collection, Iterable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from itertools import takewhile
from operator import attrgetter

from messaging.client import Producer
from messaging.registry.client import RegistryClient
from messaging.services.bridge.packets import MqttMessage
from messaging.services.bridge.schemas import Coders, StreamSchemas
from messaging.services.bridge.writing import (
    COPY,
    INVALID,
    LATE_SECONDS,
    TOO_LARGE,
    UNROUTED,
    WRITTEN,
    OrderedWriter,
    Waiting,
)
from messaging.streams.devices.route import OutgoingRecord, Route, TooLargeError

WINDOW = 1000
"""Messages that the broker may send before it gets an acknowledgement. Many brokers send fewer."""
_MOST_WAITING = 2 * WINDOW + 1
"""The limit of waiting messages, including those of an ended connection and those with QoS 0."""
_WINDOW_BYTES = 8 * 2**20
"""The size limit of all waiting messages, and separately of all their records."""
_BYTES_PER_RECORD = 2500
"""The memory that a record in flight takes in addition to its content."""
_MISFIT_SECONDS = 1.0
_IGNORING_SECONDS = 5.0
"""The maximum age of a schema that rejects a payload (misfit), or that lacks some of its fields."""
_TURN_SECONDS = 0.05
"""For how long one stream's payloads are converted before the connection and other streams get a turn."""


@dataclass(kw_only=True, slots=True)
class Delay:
    """The messages of one stream that wait for the same thing."""

    stream: str
    waits_for: str
    reason: str
    """The error; empty if the answer is only late."""
    seconds: int
    messages: int = 0


class Forwarder:
    """Keeps messages until Kafka has them, across MQTT connections.

    One thread calls it; any thread may ask for `delays` and `is_full`.
    """

    def __init__(self, routes: Sequence[Route], producer: Producer, registry: RegistryClient) -> None:
        self.waiting: dict[Waiting, None] = {}
        """The unacknowledged messages, in the order of arrival."""
        self.taken_at = time.monotonic()
        """When the last new message came."""
        background = ThreadPoolExecutor(1, "schemas")
        self._routes = routes
        self._held: set[str] = set()
        """The streams and dead letter queues of the routes that a hold has stopped."""
        self._schemas = {route.stream: StreamSchemas(route, registry, background) for route in routes}
        self._unconverted: defaultdict[str, deque[tuple[Waiting, Route]]] = defaultdict(deque)
        self._writers: defaultdict[str, OrderedWriter] = defaultdict(lambda: OrderedWriter(producer))
        self._expected: defaultdict[tuple[str, bytes], deque[Waiting]] = defaultdict(deque)
        """Messages that ended connections left unacknowledged, which the broker will redeliver."""
        self._message_bytes = 0
        self._record_bytes = 0

    @property
    def has_room(self) -> bool:
        """Whether the forwarder can take another message."""
        return len(self.waiting) < _MOST_WAITING and self._message_bytes < _WINDOW_BYTES

    @property
    def is_full(self) -> bool:
        """Whether no stream gets new messages until waiting ones are written."""
        return len(self.waiting) >= WINDOW or max(self._message_bytes, self._record_bytes) >= _WINDOW_BYTES

    def take(self, message: MqttMessage, route: Route | None, *, is_copy: bool = False) -> None:
        """Puts a message in line."""
        if self._expected and not is_copy and (earlier := self._earlier_delivery(message)):
            if earlier in self.waiting:
                earlier.packet_id = message.packet_id
                self.waiting[earlier] = self.waiting.pop(earlier)  # its place in this connection's order
                return
            is_copy = True
        self.taken_at = time.monotonic()
        waiting = Waiting(message, route, message.packet_id, self.taken_at, time.time_ns() // 10**6)
        self.waiting[waiting] = None
        self._message_bytes += len(message.topic) + len(message.payload)
        if route and not is_copy:
            self._unconverted[route.stream].append((waiting, route))
        else:
            waiting.outcome = COPY if route else UNROUTED
            waiting.is_done = True

    def advance(self) -> None:
        """Moves each line on."""
        for stream, line in sorted(self._unconverted.items(), key=_first_arrival):
            if stream not in self._held:
                self._convert_line(line, self._schemas[stream])
            if not line:
                del self._unconverted[stream]
        for topic, writer in tuple(self._writers.items()):
            if topic not in self._held:
                self._collect(writer)
            if writer.is_idle:
                del self._writers[topic]

    def release(self) -> list[Waiting]:
        """Removes and returns the finished messages, in the order in which they must be acknowledged."""
        if self.waiting and time.monotonic() - next(iter(self.waiting)).since > LATE_SECONDS:
            done = list(_done_in_order(self.waiting))
        else:
            done = list(takewhile(attrgetter("is_done"), self.waiting))
        for waiting in done:
            del self.waiting[waiting]
            self._message_bytes -= len(waiting.message.topic) + len(waiting.message.payload)
        return done

    def hold(self, topics: Collection[str]) -> set[str]:
        """Stops the routes that write to these topics, and resumes all others. Call it repeatedly.

        Returns those of the topics that have no record in flight any more.
        """
        routes = [route for route in self._routes if route.stream in topics or route.queue in topics]
        self._held = {topic for route in routes for topic in (route.stream, route.queue)}
        stopped = set(topics)
        for route in routes:
            self._schemas[route.stream].forget()  # after a restore, their ids may differ
            busy = self._writers.keys() & {route.stream, route.queue}
            if any(self._writers[topic].is_sending for topic in busy):
                stopped -= {route.stream, route.queue}
            elif busy:
                self._take_back([waiting for topic in busy for waiting in self._writers.pop(topic).messages])
        return stopped

    def expect_repeats(self) -> None:
        """After a connection has ended: goes on writing its messages, and recognises them on the next."""
        for waiting in self.waiting:
            if waiting.packet_id and waiting.outcome != COPY:
                self._expected[waiting.message.topic, waiting.message.payload].append(waiting)
            waiting.packet_id = 0  # on the next connection, it could name another message

    def delays(self) -> list[Delay]:
        """Returns what is late or refused, the oldest first."""
        delays: dict[tuple[str, str], Delay] = {}
        for stream, waits_for, reason, seconds in self._waits():
            if reason or seconds > LATE_SECONDS:
                first = Delay(stream=stream, waits_for=waits_for, reason=reason, seconds=round(seconds))
                delays.setdefault((stream, waits_for), first).messages += 1
        return list(delays.values())

    def _waits(self) -> Iterator[tuple[str, str, str, float]]:
        for waiting in self.waiting.copy():
            if waiting.is_done or not waiting.route:
                continue
            stream = waiting.route.stream
            seconds = time.monotonic() - waiting.since
            schemas = self._schemas[stream]
            if stream in self._held:
                yield stream, "the end of a hold", "", seconds
            elif records := waiting.records:
                writer = self._writers.get(records[0].topic)
                seconds = time.monotonic() - waiting.converted_at
                yield stream, f"Kafka's topic {records[0].topic}", writer.refusal if writer else "", seconds
            elif not schemas.are_known or not schemas.were_checked_after(waiting.check_after):
                yield stream, "the Schema Registry", schemas.problem, seconds
            elif self._record_bytes < _WINDOW_BYTES and not schemas.problem:
                yield stream, "the conversion of earlier payloads", "", seconds

    def _earlier_delivery(self, message: MqttMessage) -> Waiting | None:
        if message.is_repeat:
            equal = self._expected.get((message.topic, message.payload))
            return equal.popleft() if equal else None
        if message.packet_id:
            self._expected.clear()  # a broker sends all repeats first
        return None

    def _convert_line(self, line: deque[tuple[Waiting, Route]], schemas: StreamSchemas) -> None:
        if self._record_bytes >= _WINDOW_BYTES or not (coders := schemas.newest()):
            return
        deadline = time.monotonic() + _TURN_SECONDS
        while line and self._record_bytes < _WINDOW_BYTES:
            waiting, route = line[0]
            if not self._convert(waiting, route, schemas, coders):
                return
            line.popleft()
            if waiting.converted_at > deadline:
                return

    def _convert(self, waiting: Waiting, route: Route, schemas: StreamSchemas, coders: Coders) -> bool:
        """Hands a message's records or dead letter to their writer; False if it must wait for a schema."""
        if not schemas.were_checked_after(waiting.check_after):
            schemas.renew()  # `pulumi up` may have given the stream the field that this payload has
            return False
        message = waiting.message
        of_value, of_key, earlier = coders
        try:
            records, ignored_fields = route.convert(
                message.topic, message.payload, waiting.arrived_ms, of_value, of_key, earlier
            )
        except TooLargeError as error:
            waiting.is_cut = len(message.payload) > route.limit
            self._reject(waiting, route, coders, TOO_LARGE, str(error))
        except Exception as error:  # noqa: BLE001 - no error of one payload may stop the others
            waiting.check_after = waiting.since - _MISFIT_SECONDS
            if not schemas.were_checked_after(waiting.check_after):
                return False
            self._reject(waiting, route, coders, INVALID, str(error))
        else:
            if ignored_fields:
                waiting.check_after = waiting.since - _IGNORING_SECONDS
                if not schemas.were_checked_after(waiting.check_after):
                    return False
            waiting.ignored_fields = ignored_fields
            self._write(waiting, WRITTEN, route.traced(records, message.trace))
        return True

    def _reject(
        self, waiting: Waiting, route: Route, coders: Coders | None, outcome: str, reason: str
    ) -> None:
        message = waiting.message
        letter = route.dead_letter(
            message.topic,
            message.payload,
            reason,
            waiting.arrived_ms,
            is_cut=waiting.is_cut,
            sequence=round(waiting.since * 10**9),
            trace=message.trace,
            of_value=coders.of_value if coders else None,
            of_key=coders.of_key if coders else None,
        )
        self._write(waiting, outcome, (letter,))

    def _write(self, waiting: Waiting, outcome: str, records: Sequence[OutgoingRecord]) -> None:
        waiting.outcome = outcome
        waiting.records = records
        waiting.converted_at = time.monotonic()
        if not records:
            waiting.is_done = True
            return
        overhead = _BYTES_PER_RECORD + len(waiting.message.topic)
        for _, value in waiting.message.trace:
            overhead += len(value)
        size = 0
        for record in records:
            size += overhead + len(record.key) + len(record.value)
        waiting.record_bytes = size
        self._record_bytes += size
        self._writers[records[0].topic].write(waiting)

    def _collect(self, writer: OrderedWriter) -> None:
        for waiting, refusal in tuple(writer.finished()):
            self._drop_records(waiting)
            if refusal and waiting.route:
                waiting.is_cut = waiting.outcome != WRITTEN
                coders = self._schemas[waiting.route.stream].newest()
                self._reject(waiting, waiting.route, coders, TOO_LARGE, refusal)
            else:
                waiting.is_done = True

    def _take_back(self, messages: list[Waiting]) -> None:
        """Returns unwritten messages to the front of their stream's line, to be converted again."""
        for waiting in sorted(messages, key=lambda waiting: waiting.since, reverse=True):
            waiting.is_done = waiting.is_written
            self._drop_records(waiting)
            if waiting.route and not waiting.is_done:
                self._unconverted[waiting.route.stream].appendleft((waiting, waiting.route))

    def _drop_records(self, waiting: Waiting) -> None:
        self._record_bytes -= waiting.record_bytes
        waiting.records = waiting.deliveries = ()


def _done_in_order(messages: Iterable[Waiting]) -> Iterator[Waiting]:
    """A message that needs no acknowledgement neither waits for another one, nor holds one up."""
    is_blocked = False
    for waiting in messages:
        if waiting.is_done and not (is_blocked and waiting.packet_id):
            yield waiting
        elif waiting.packet_id:
            is_blocked = True


def _first_arrival(stream_and_line: tuple[str, deque[tuple[Waiting, Route]]]) -> float:
    """The oldest message goes first, so that a busy stream cannot keep the window to itself."""
    _, line = stream_and_line
    waiting, _ = line[0]
    return waiting.since
