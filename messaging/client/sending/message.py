"""A message on its way to Kafka. Pure."""

from dataclasses import dataclass, field

from messaging.client.delivery import Delivery
from messaging.client.letters import Headers

_RECORD_BYTES = 36
"""What Kafka adds to a record at most."""


def size_of(value: bytes | None, key: bytes | None, headers: Headers | None) -> int:
    """About as many bytes as a message takes in a batch."""
    size = _RECORD_BYTES + len(value or b"") + len(key or b"")
    for name, content in headers or ():
        size += len(name) + len(content or b"")
    return size


@dataclass(slots=True)
class Outgoing:
    """An encoded message, and where its result goes."""

    delivery: Delivery
    value: bytes | None
    key: bytes | None
    headers: Headers | None
    _size: int = field(default=0, init=False, compare=False)

    @property
    def size(self) -> int:
        """See `size_of`."""
        self._size = self._size or size_of(self.value, self.key, self.headers)
        return self._size

    @property
    def line(self) -> int | bytes | None:
        """The same for the messages of a topic that must keep their order: a given partition, or the key."""
        partition = self.delivery.placement.partition
        return self.key if partition is None else partition

    def check_headers(self) -> None:
        """Raises at once what librdkafka would raise when a waiting message is handed over."""
        for name, content in self.headers or ():
            if not isinstance(name, str) or not isinstance(content, bytes | str | None):
                raise TypeError(
                    f"the header {name!r} must have a str as its name, and bytes, str or None as its value"
                )
