"""Converts between a table's keys and values, and the bytes that it keeps."""

from contextlib import suppress
from typing import Any

from messaging.client import encoding, refusals
from messaging.client.codec import Codec, plain_key
from messaging.client.errors import InvalidMessage, SettingsError, Unprocessable, Unreadable
from messaging.client.handle_codec import HandleCodec
from messaging.client.handle_schemas import HandleSchema
from messaging.client.handles import Readable, name_of
from messaging.kafka.newest_values import Entry, NewestValues
from messaging.registry import keys, wire

_MOST_HEADERS = 1024
_UNREADABLE = (Unreadable, InvalidMessage, RecursionError)


class Rows:
    """Fetches schemas while records are read, so that a lookup needs no registry."""

    def __init__(self, codec: Codec, stream: str | Readable, *, plain: bool) -> None:
        self._codec = codec
        self.topic = name_of(stream)
        self._is_plain = plain or (isinstance(stream, Readable) and stream.is_plain)
        self._decoder: Codec | HandleCodec = codec
        self._key_schema: wire.Coder | None = None
        if isinstance(stream, Readable) and not plain:
            self._decoder = HandleCodec(codec, stream)
            if of_key := stream.definition["key"]:
                self._key_schema = HandleSchema(f"{self.topic}-key", of_key).reader
        self._rewrites: dict[int, keys.Rewrite] = {}
        self._headers: set[bytes] = set()
        """The beginnings of values whose schemas are fetched."""

    def fetch_schemas(self) -> None:
        """Comes before all other calls. May raise a RegistryError, as `admit` may."""
        if self._is_plain or self._decoder is not self._codec:
            return
        if self._codec.newest(f"{self.topic}-value") is None:
            missing = refusals.schema_missing(f"{self.topic}-value")
            raise SettingsError(f"{missing}. To read a plain topic as bytes, pass plain=True")
        if self._codec.has_key_schema(self.topic):
            self._key_schema = self._codec.newest(f"{self.topic}-key")

    def admit(self, key: bytes, value: bytes | None) -> bytes:
        """Fetches a record's schemas, and returns the bytes under which its key is kept."""
        if value and not self._is_plain and value[: wire.HEADER] not in self._headers:
            with suppress(*_UNREADABLE):  # a lookup of this key says so
                self._decoder.value(self.topic, value)
            if len(self._headers) >= _MOST_HEADERS:
                self._headers.clear()
            self._headers.add(value[: wire.HEADER])
        schema = self._key_schema
        if schema is None or (schema_id := wire.id_of(key)) == schema.id or not schema_id:
            return key
        if schema_id not in self._rewrites:
            try:
                self._codec.read(key, None)
            except _UNREADABLE:
                return key
            self._rewrites[schema_id] = keys.rewriter(self._codec.writer_in(key), schema)
        return self._rewrites[schema_id](key)

    def key_bytes(self, key: Any) -> bytes:
        """Takes a key as `send` does, or the bytes of one that does not fit the stream's schema."""
        try:
            data = encoding.key_bytes(self._key_schema, key, None)
        except InvalidMessage:
            if not isinstance(key, bytes):
                raise
            return key
        if data is None:
            raise InvalidMessage(
                f"the key is None, but the table of {self.topic} has only messages with keys"
            )
        return data

    def key(self, data: bytes) -> Any:
        """Decodes a key that `admit` has returned."""
        if self._key_schema is None:
            return plain_key(data)
        if data.startswith(self._key_schema.id.to_bytes(wire.HEADER)):  # a handle's schema has the id 0
            with suppress(wire.WireError):
                return self._key_schema.read(data)
        return data

    def look_up(self, values: NewestValues, key: Any) -> Any:
        """Decodes the value of a key. Raises a KeyError if it has none."""
        kept_key = self.key_bytes(key)
        if (data := values.value(kept_key)) is not None:
            try:
                return data if self._is_plain else self._decoder.value(self.topic, data)
            except _UNREADABLE:
                if entry := values.get(kept_key):
                    return self.value(entry)  # says where the record is, unless a newer one has come since
        raise KeyError(key)

    def value(self, entry: Entry) -> Any:
        """Decodes anew each time, so that no caller can change what another one gets."""
        try:
            return entry.value if self._is_plain else self._decoder.value(self.topic, entry.value)
        except _UNREADABLE as error:
            raise Unprocessable(
                f"the newest value of this key, at {self.topic} {entry.partition}:{entry.offset}, cannot be "
                f"read: {error}. Write a new value or a tombstone for the key"
            ) from None
