"""Brings the session's subscriptions in line with the patterns, without a gap. Pure.

Each request has one filter, which is within every broker's limit. A changed pattern takes four steps:

1. The old filter gets the identifier LEAVING.
2. The new one is subscribed as JOINING. While both exist, `copies` recognises what a broker sends twice.
3. The old one is unsubscribed when the bridge has caught up: some brokers delete its queue with it.
4. The new one gets its own identifier.

MQTT cannot exchange two subscriptions at once, and unsubscribing first would lose messages. The cost: if a
device sends the same bytes at both instants at which the identifiers are set and removed, the two messages
can count as one.
"""

import zlib
from collections.abc import Iterable
from itertools import count

from messaging.services.bridge import packets, session_marks
from messaging.services.bridge.packets import Answer, ConnAck

LEAVING = 1
JOINING = 2
_GRANTED_QOS_1 = 1
_PACKET_IDS = session_marks.PACKET_ID - 1


def identifier(topic_filter: str) -> int:
    """Returns the subscription identifier of a filter, which is the same at every start."""
    return JOINING + 1 + zlib.crc32(topic_filter.encode()) % 2**27


class Subscriptions:
    """The requests of one connection. The methods return the packets to send."""

    def __init__(self, wanted: Iterable[str], earlier: Iterable[str], grant: ConnAck) -> None:
        """`earlier` has the filters that were subscribed before this connection."""
        self._wanted = tuple(wanted)
        self._has_identifiers = grant.has_subscription_ids
        self._in_session = set(earlier) if grant.has_session else set()
        self._is_used = grant.has_session
        self.leaving = self._in_session.difference(self._wanted)
        self.refused: dict[str, str] = {}
        """The broker's reason, by wanted filter."""
        self._subscribing: dict[int, str] = {}
        self._unsubscribing: dict[int, str] = {}
        self._requests = count()

    @property
    def filters(self) -> list[str]:
        """All filters that the session may have. Empty while a new session has no subscription."""
        return [*self._wanted, *sorted(self.leaving), *self._unsubscribing.values()] if self._is_used else []

    @property
    def are_complete(self) -> bool:
        """Whether the session has each wanted filter. A broker may confirm that only after its queue."""
        return not self.refused and self._in_session.issuperset(self._wanted)

    @property
    def are_confirmed(self) -> bool:
        """Whether the broker has granted all that this connection has asked for."""
        return not self.refused and not self._subscribing

    @property
    def problem(self) -> str:
        """A message that names the refused filters; empty if there are none."""
        return "; ".join(f"the broker refuses QoS 1 for {name}: {why}" for name, why in self.refused.items())

    def begin(self) -> bytes:
        """Subscribes to the wanted filters."""
        return b"".join(self._subscribe(name) for name in (*sorted(self.leaving), *self._wanted))

    def ask_again(self) -> bytes:
        """Repeats the requests that the broker has refused."""
        return b"" if self._subscribing else b"".join(self._subscribe(name) for name in self.refused)

    def finish(self) -> bytes:
        """Removes the filters that are no longer wanted, once the wanted ones are confirmed."""
        if not (self.leaving and self.are_confirmed):
            return b""
        self._unsubscribing = {self._packet_id(): name for name in sorted(self.leaving)}
        self.leaving = set()
        return b"".join(packets.unsubscribe(*pair) for pair in self._unsubscribing.items()) + self.begin()

    def take(self, answer: Answer) -> None:
        """Notes the broker's answer to a request."""
        if answer.code < packets.FIRST_FAILURE:
            self._unsubscribing.pop(answer.packet_id, None)
        name = self._subscribing.pop(answer.packet_id, "")
        if name not in self._wanted:
            return
        if answer.code == _GRANTED_QOS_1:
            self._is_used = True
            self._in_session.add(name)
            self.refused.pop(name, None)
        else:
            self.refused[name] = answer.reason

    def _subscribe(self, name: str) -> bytes:
        packet_id = self._packet_id()
        self._subscribing[packet_id] = name
        is_leaving = name in self.leaving
        if not self._has_identifiers:
            number = 0
        elif self.leaving:
            number = LEAVING if is_leaving else JOINING
        else:
            number = identifier(name)
        return packets.subscribe(packet_id, name, number, with_retained=not is_leaving)

    def _packet_id(self) -> int:
        return next(self._requests) % _PACKET_IDS + 1
