"""The messages that a poller keeps from librdkafka for now. Pure."""

from collections import deque
from collections.abc import Sequence

from messaging.client.sending.message import Outgoing


class Waiting(deque[Outgoing]):
    """A message leaves only after it is handed over, so that no sender overtakes it."""

    def __init__(self, most_bytes: int) -> None:
        super().__init__()
        self.most_bytes = most_bytes
        self._added_bytes = self._removed_bytes = 0
        """Senders count the first, and the poller's thread the second."""

    def keep(self, message: Outgoing) -> bool:
        """Adds a message at the end, unless too many bytes wait."""
        if self._added_bytes - self._removed_bytes >= self.most_bytes:
            return False
        message.check_headers()
        self._added_bytes += message.size
        self.append(message)
        return True

    def drop_first(self) -> int:
        """Forgets the first message, and returns its size."""
        size = self.popleft().size
        self._removed_bytes += size
        return size

    def put_back(self, messages: Sequence[Outgoing]) -> None:
        """Adds messages before all others, whatever their size."""
        self.extendleft(reversed(messages))
        self._removed_bytes -= sum(message.size for message in messages)
