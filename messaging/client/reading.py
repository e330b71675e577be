"""Turns records into messages: decoded in a stream, as bytes in a plain topic."""

from collections.abc import Sequence
from typing import Any

from messaging.client.codec import Codec, plain_key
from messaging.client.errors import Abandoned, SettingsError, Unreadable
from messaging.client.handle_codec import HandleCodec
from messaging.client.handles import Readable
from messaging.client.letters import stream_of
from messaging.client.message import Message, RecordDecoder
from messaging.registry import wire


class Bytes:
    """The decoder of plain topics."""

    def value(self, topic: str, data: bytes) -> bytes:
        """The bytes as they are."""
        del topic
        return data

    def key(self, data: bytes | None, topic: str) -> Any:
        """Text, or else bytes."""
        del topic
        return plain_key(data)

    def value_as(self, data: bytes, generated: Any) -> Any:
        """Parses Protobuf that was written without a registry."""
        return generated.FromString(data)


class _ById:
    """Decodes a message that names a schema, in a topic that has no subject: a restore makes such copies."""

    def __init__(self, codec: Codec) -> None:
        self._codec = codec

    def value(self, topic: str, data: bytes) -> Any:
        try:
            return self._codec.value_by_id(data)
        except Unreadable as error:
            raise Abandoned from SettingsError(
                f"a message of {topic} begins with the schema id {wire.id_of(data)}, but there was no schema "
                f"{topic}-value, and that id does not decode it: {error}. If it is a stream, check the "
                "registry's url, run `pulumi up`, and restart the consumer. If it is a plain topic, pass "
                "plain=True"
            )

    def key(self, data: bytes | None, topic: str) -> Any:
        del topic
        return self._codec.key_by_id(data)

    def value_as(self, data: bytes, generated: Any) -> Any:
        return self._codec.value_as(data, generated)


class _PresumedBytes(Bytes):
    """Decodes the other messages of a topic that has neither a subject nor a dead letter queue."""


class Reading:
    """Chooses the decoder of each topic once, when the registry has answered. Thread-safe."""

    def __init__(self, codec: Codec, *, plain: bool, streams: Sequence[str | Readable] = ()) -> None:
        """The handles among `streams` decide how their topics are read. One may raise a SettingsError."""
        handles = [] if plain else [stream for stream in streams if isinstance(stream, Readable)]
        named = {stream_of(stream) for stream in streams if isinstance(stream, str)}
        self._without_subjects = {stream_of(handle.name) for handle in handles} - named
        """The streams that are read only by handles, which bring their own schemas."""
        self._codec = codec
        self._by_id = _ById(codec)
        self._plain = plain
        self._decoders: dict[str, RecordDecoder] = {
            handle.name: HandleCodec(codec, handle) for handle in handles
        }
        self.without_queues: set[str] = set()
        """Topics that have no dead letter queue: only these may be plain."""

    def message(self, record: Any, attempt: int) -> Message:
        """Decodes a record, and lets the codec's errors pass."""
        topic = record.topic()
        decoder = self._decoders.get(topic) or self._decoders.setdefault(topic, self._choose(topic))
        data = record.value()
        if type(decoder) is _PresumedBytes and wire.id_of((record.key() if data is None else data) or b""):
            decoder = self._by_id
        return Message(None if data is None else decoder.value(topic, data), record, decoder, attempt)

    def lacks_schema(self, stream: str) -> bool:
        """Whether the topic is a stream without a value schema. May raise a RegistryError."""
        if stream in self._without_subjects:
            return False
        return self._choose(stream) is self._codec and self._codec.newest(f"{stream}-value") is None

    def _choose(self, topic: str) -> RecordDecoder:
        if self._plain:
            return Bytes()
        is_stream = (
            topic not in self.without_queues
            or self._codec.newest(f"{topic}-value")
            or self._codec.has_key_schema(topic)
        )
        return self._codec if is_stream else _PresumedBytes()
