"""The message that a handler gets."""

from typing import Any, Generic, Protocol

from messaging.client.handles import Key_co, Value_co
from messaging.client.letters import Headers


class RecordDecoder(Protocol):
    """Reads the parts of a record."""

    def value(self, topic: str, data: bytes, /) -> Any:
        """Decodes a value."""

    def key(self, data: bytes | None, topic: str, /) -> Any:
        """Decodes a key."""

    def value_as(self, data: bytes, generated: Any, /) -> Any:
        """Decodes a value as an instance of a generated class."""


class Message(Generic[Value_co, Key_co]):  # noqa: UP046 - an inferred variance would be invariant
    """A message of a stream, decoded by its schema: `Message[Value]` or `Message[Value, Key]`."""

    __slots__ = (
        "_codec",
        "_key",
        "_record",
        "attempt",
        "headers",
        "offset",
        "partition",
        "timestamp",
        "topic",
        "value",
    )

    def __init__(self, value: Any, record: Any, codec: RecordDecoder, attempt: int = 1) -> None:
        """Wraps a record of confluent-kafka. In tests, use `messaging.client.testing.message` instead."""
        self.value: Value_co = value
        """The decoded value, or bytes in a plain topic. None is a tombstone: the key is deleted."""
        self.attempt = attempt
        """The number of this attempt to process the message, starting at 1."""
        self.topic: str = record.topic()
        self.partition: int = record.partition()
        self.offset: int = record.offset()
        """Position in the partition. Not a unique id: a restored or recreated topic reuses offsets."""
        self.timestamp: int = record.timestamp()[1]
        """Milliseconds since 1970."""
        self.headers: Headers = record.headers() or []
        """Pairs of name and value, in order; names may repeat."""
        self._key = record.key()
        self._record = record
        self._codec = codec

    def __repr__(self) -> str:
        return f"<Message {self.topic} {self.partition}:{self.offset}>"

    @property
    def key(self) -> Key_co:
        """The key, decoded by the key schema if there is one, otherwise text or bytes; None without a key."""
        key: Key_co = self._codec.key(self._key, self.topic)
        return key

    @property
    def raw_key(self) -> bytes | None:
        """The key's bytes, as Kafka has them; None without a key."""
        key = self._key.encode() if isinstance(self._key, str) else self._key  # as a test gives it
        return key if isinstance(key, bytes) else None

    def value_as[Generated](self, generated: type[Generated]) -> Generated | None:
        """The value of a Protobuf message as an instance of its generated class; None if it has no value."""
        data = self._record.value()
        return None if data is None else self._codec.value_as(data, generated)
