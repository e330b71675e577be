"""Notices that the stack's broker has lost the bridge's queue. Pure.

That broker creates the queue when it boots, so it reports a session even on a new volume. But a new queue has
no subscriptions, and the answer to an UNSUBSCRIBE says whether there was one. So the bridge keeps marks:
subscriptions to topics that nobody uses. Asking removes a mark. The second one answers if a connection has
ended before the first was set again.
"""

from messaging.services.bridge import packets
from messaging.services.bridge.packets import Answer

PACKET_ID = 2**16 - 1
_MARKS = ("$messaging/session/1", "$messaging/session/2")
_NO_SUBSCRIPTION_EXISTED = 0x11


class SessionMarks:
    """The requests of one connection, one at a time. The methods return the packets to send."""

    def __init__(self) -> None:
        self._unasked = list(_MARKS)
        self._unset = list(_MARKS)
        self._is_asking = True
        self.were_missing = False
        """Whether the session had no mark. Save that before the next request is sent, which sets one."""
        self.are_set = False

    def begin(self) -> bytes:
        """Asks for the next mark."""
        return packets.unsubscribe(PACKET_ID, self._unasked.pop(0))

    def take(self, answer: Answer) -> bytes:
        """Notes the broker's answer, and returns the next request."""
        if answer.code >= packets.FIRST_FAILURE:
            return b""
        if self._is_asking and answer.code == _NO_SUBSCRIPTION_EXISTED:
            if self._unasked:
                return self.begin()
            self.were_missing = True
        self._is_asking = False
        if self._unset:
            return packets.subscribe(PACKET_ID, self._unset.pop(0), with_retained=False)
        self.are_set = True
        return b""
