"""Recognises a message that the broker sends once for each of two overlapping subscriptions. Pure.

A device may send the same bytes twice, too. So a message is a copy only if it directly follows an equal one,
and the two came for different subscriptions that are known to have existed at the same time.
"""

from collections.abc import Iterable

from messaging.services.bridge.packets import MqttMessage
from messaging.services.bridge.subscriptions import JOINING, LEAVING, identifier
from messaging.streams.devices.route import Route

_CHANGE = {(LEAVING,), (JOINING,)}


class CopyDetector:
    """Detects copies among the messages of one connection, which it must see in order."""

    def __init__(self, routes: Iterable[Route], leaving: Iterable[Route]) -> None:
        """`leaving` has the routes whose filters this connection replaces."""
        self._own = {route.stream: (identifier(route.pattern.filter),) for route in routes}
        self._leaving = tuple(leaving)
        self._last: MqttMessage | None = None
        self._came_for: set[tuple[int, ...]] = set()
        """The subscriptions of the last message and its copies."""
        self._up_to_date: set[str] = set()
        """Streams whose next messages were published after the subscription of their current filter."""
        self._identified: set[str] = set()
        """Streams whose next messages were published after their filter had got an identifier."""
        self._was_queue_empty = False
        self._overlapping: set[tuple[int, ...]] = set()
        """Subscriptions that have brought a recent message, though the bridge does not know their filters."""

    @property
    def has_seen_new_message(self) -> bool:
        """Whether a message has come that was published after the subscription of its filter."""
        return bool(self._up_to_date)

    def note_empty_queue(self) -> None:
        """Notes that the broker has sent all that it had queued before the subscriptions were confirmed."""
        self._was_queue_empty = True

    def is_copy(self, message: MqttMessage, stream: str) -> bool:
        """Returns whether the stream has got this message through another subscription."""
        came_for = message.subscriptions
        if message.is_retained:
            earlier = (route.pattern for route in self._leaving if route.stream == stream)
            return came_for == (JOINING,) and any(pattern.matches(message.topic) for pattern in earlier)
        self._note_subscription(came_for, stream)
        last = self._last
        is_equal = last and last.topic == message.topic and last.payload == message.payload
        if is_equal and came_for not in self._came_for:
            self._came_for.add(came_for)
            known = self._came_for - self._overlapping
            if known <= _CHANGE or len(known) == 1:
                return True
        self._last = message
        self._came_for = {came_for}
        return False

    def _note_subscription(self, came_for: tuple[int, ...], stream: str) -> None:
        """Finds subscriptions that still bring messages after the bridge has replaced those it knows."""
        if LEAVING in came_for or JOINING in came_for:
            self._identified.discard(stream)  # the identifiers change now
            return
        if came_for:
            self._identified.add(stream)
            is_recent = stream in self._up_to_date or self._was_queue_empty
        else:
            # A broker that stalls looks empty, and RabbitMQ sends queued messages without an identifier.
            is_recent = stream in self._identified
        if came_for == self._own[stream]:
            self._up_to_date.add(stream)
        elif is_recent and len(came_for) <= 1:
            self._overlapping.add(came_for)
