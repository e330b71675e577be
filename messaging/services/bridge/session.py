"""The bridge's work on one connection: subscribing, routing, and noticing when it has caught up."""

import logging
import time
from collections.abc import Callable, Sequence
from itertools import chain

from messaging.devices.rabbit_rules import PADDING_TOPIC
from messaging.services.bridge import packets, session_marks
from messaging.services.bridge.backlog import BacklogWatch
from messaging.services.bridge.connection import MqttConnection
from messaging.services.bridge.forwarding import WINDOW, Forwarder
from messaging.services.bridge.overlap_duplicates import CopyDetector
from messaging.services.bridge.packets import Answer, MqttMessage
from messaging.services.bridge.state import StateFile
from messaging.services.bridge.subscriptions import Subscriptions, identifier
from messaging.services.bridge.writing import Waiting
from messaging.streams.devices.route import Route

_BURST = 100
"""Packets that are read before the next acknowledgements are sent."""
_QUIET_SECONDS = 2.0
"""A broker that has all its acknowledgements and sends nothing for so long has an empty queue."""
_ASK_AGAIN_SECONDS = 10.0
_OVERLAP_SECONDS = 60.0
"""For how long an earlier filter stays subscribed after the last sign of a backlog, if it is never quiet."""
_BACKLOG_SECONDS = 10.0
"""A queue that is not empty for so long is such a sign."""
_EARLIER_ROUTES_SECONDS = 3600.0

log = logging.getLogger("bridge")


class Session:
    """Reads from the connection into the forwarder."""

    def __init__(
        self,
        connection: MqttConnection,
        routes: Sequence[Route],
        forwarder: Forwarder,
        state: StateFile,
        count_repeat: Callable[[], None],
        *,
        is_stack_broker: bool = False,
    ) -> None:
        """Subscribes, and reports a session that the broker has lost."""
        self._connection = connection
        self._routes = routes
        self._forwarder = forwarder
        self._state = state
        self._count_repeat = count_repeat
        self._is_stack_broker = is_stack_broker
        self._marks = session_marks.SessionMarks()
        self._changed_at = self._asked_at = self._busy_at = self._empty_at = time.monotonic()
        self._backlog = BacklogWatch(WINDOW, self._changed_at)
        self._unacknowledged: set[int] = set()
        wanted = [route.pattern.filter for route in routes]
        self.subscriptions = Subscriptions(wanted, state.filters, connection.grant)
        leaving = [
            route for route in state.earlier_routes if route.pattern.filter in self.subscriptions.leaving
        ]
        self._copy_detector = CopyDetector(routes, leaving)
        self._earlier_identifiers = set(map(identifier, self.subscriptions.leaving))
        if state.expects_session and not connection.grant.has_session:
            state.add_lost_session()
        state.set_filters(self.subscriptions.filters)
        connection.send((self._marks.begin() if is_stack_broker else b"") + self.subscriptions.begin())

    def read(self, seconds: float) -> float:
        """Hands the packets that have arrived to the forwarder; waits up to `seconds` for the first.

        Returns the time up to which the bridge has caught up; 0 if the broker may have older messages.
        """
        for number in range(_BURST):
            packet = self._connection.receive(0 if number else seconds)
            if packet is None:
                return self._after_last_packet()
            self._busy_at = time.monotonic()
            if isinstance(packet, MqttMessage):
                self._take_message(packet)
            elif isinstance(packet, Answer):
                self._take_answer(packet)
            if not self._forwarder.has_room:
                break
        return 0.0

    @property
    def may_acknowledge(self) -> bool:
        """False for a moment while the bridge probes the broker's window."""
        return not self._backlog.is_probing(time.monotonic())

    def acknowledge(self, done: Sequence[Waiting]) -> None:
        """Sends the acknowledgements of these messages, and a ping if one is due."""
        packet_ids = [waiting.packet_id for waiting in done if waiting.packet_id]
        self._connection.send(b"".join(map(packets.acknowledge, packet_ids)))
        if packet_ids:
            self._unacknowledged.difference_update(packet_ids)
            self._backlog.note_acknowledgements(
                len(packet_ids), time.monotonic(), self._connection.round_trip
            )

    def _take_message(self, message: MqttMessage) -> None:
        if message.is_repeat and message.packet_id in self._unacknowledged:
            self._count_repeat()  # MQTT 5 forbids that on an open connection, but some brokers do it
            return
        if message.packet_id:
            self._unacknowledged.add(message.packet_id)
            self._backlog.note_message(self._busy_at)
        elif message.topic == PADDING_TOPIC:
            return
        if self._earlier_identifiers and not self._earlier_identifiers.isdisjoint(message.subscriptions):
            self._changed_at = self._busy_at  # it was queued before the pattern changed
        route = self._route_of(message.topic)
        if not self._is_stack_broker and (route is None or "+" in message.topic):
            message = message._replace(topic=self._as_published(message.topic))
            route = self._route_of(message.topic)
        is_copy = route is not None and self._copy_detector.is_copy(message, route.stream)
        self._forwarder.take(message, route, is_copy=is_copy)

    def _route_of(self, topic: str) -> Route | None:
        for routes in (self._routes, self._state.earlier_routes):
            for route in routes:
                if route.pattern.matches(topic):
                    return route
        return None

    def _as_published(self, topic: str) -> str:
        """Undoes what can be known of RabbitMQ's changes: it delivers `*` as `+`, and `.` as `/`.

        No device may publish to a topic with `+`, and other brokers send only what matches a pattern.
        """
        topic = topic.replace("+", "*")
        if self._route_of(topic):
            return topic
        routes = chain(self._routes, self._state.earlier_routes)
        return next(filter(None, (route.pattern.with_dots(topic) for route in routes)), topic)

    def _take_mark(self, answer: Answer) -> None:
        request = self._marks.take(answer)
        if self._marks.are_set:
            self._state.note_marks()
        elif self._marks.were_missing and self._state.has_marks:
            self._state.add_lost_session()
        self._connection.send(request)

    def _take_answer(self, answer: Answer) -> None:
        if answer.packet_id == session_marks.PACKET_ID:
            self._take_mark(answer)
            return
        self.subscriptions.take(answer)
        if self.subscriptions.filters != self._state.filters:
            self._state.set_filters(self.subscriptions.filters)

    def _after_last_packet(self) -> float:
        now = time.monotonic()
        if now - self._asked_at > _ASK_AGAIN_SECONDS:
            self._asked_at = now
            self._connection.send(self.subscriptions.ask_again())
        waiting = self._forwarder.waiting
        if waiting:
            self._busy_at = now
        is_empty = self._backlog.is_queue_empty(now, self._connection.round_trip)
        if self.subscriptions.leaving and now - self._empty_at > _BACKLOG_SECONDS:
            self._changed_at = now
        if is_empty:
            self._empty_at = now
        if not (is_empty and self.subscriptions.are_complete) or len(waiting) >= WINDOW // 2:
            return 0.0
        caught_up_at = next(iter(waiting)).since if waiting else now
        if self.subscriptions.are_confirmed and now - caught_up_at < _QUIET_SECONDS:
            is_quiet = now - self._busy_at > _QUIET_SECONDS + self._connection.round_trip
            self._end_change(now - self._changed_at, is_quiet=is_quiet)
        return caught_up_at

    def _end_change(self, age: float, *, is_quiet: bool) -> None:
        """Unsubscribes from the earlier filters, and forgets their routes much later."""
        if is_quiet:
            self._copy_detector.note_empty_queue()
        if leaving := self.subscriptions.leaving:
            if (is_quiet and self._has_answered_since_last_message()) or age > _OVERLAP_SECONDS:
                log.info("unsubscribing from %s", ", ".join(sorted(leaving)))
                self._connection.send(self.subscriptions.finish())
                self._changed_at = time.monotonic()
        elif self._state.earlier_routes:
            is_drained = is_quiet or self._copy_detector.has_seen_new_message
            if is_drained and age > _EARLIER_ROUTES_SECONDS:
                self._state.forget_earlier_routes()

    def _has_answered_since_last_message(self) -> bool:
        """A broker that stalls is quiet, too. So it must answer a ping, and then still send nothing."""
        answered_at = self._connection.answered_at
        if answered_at <= self._busy_at:
            self._connection.ping_soon()
            return False
        return time.monotonic() - answered_at > _QUIET_SECONDS
