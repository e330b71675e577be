"""Encodes and decodes a stream's messages with the schemas of its handle, whichever version is the newest."""

from contextlib import suppress
from typing import Any

from messaging.client import encoding
from messaging.client.codec import Codec, plain_key
from messaging.client.errors import InvalidMessage, SettingsError, Unreadable
from messaging.client.handle_schemas import HandleSchema
from messaging.client.handles import Readable
from messaging.client.letters import stream_of
from messaging.errors import ResolutionError, SchemaError
from messaging.languages.interface import HEADER, Coder, MissingLibraryError, WireError


class HandleCodec:
    """Has the methods of `Codec` for one handle. Thread-safe."""

    def __init__(self, codec: Codec, handle: Readable) -> None:
        """Asks no registry. Raises a SettingsError if this client cannot use the handle's schemas."""
        self._codec = codec
        self._handle = handle
        self._of_value = _schema(handle, "value")
        self._of_key = _schema(handle, "key")
        self._writers: tuple[Coder | None, Coder | None] | None = None if self._of_value else (None, None)
        self._by_header: dict[bytes, Coder] = {}
        """A fast path: the schemas that values were written with."""

    def knows(self, topic: str) -> bool:
        """Whether a message can be written without a request."""
        del topic
        return self._writers is not None

    def write(self, topic: str, value: Any, key: Any) -> tuple[bytes | None, bytes | None]:
        """Like `Codec.write`; a SettingsError says that the registry lacks the handle's version."""
        if self._writers is None:
            self._writers = self._writer(self._of_value), self._writer(self._of_key)
        of_value, of_key = self._writers
        if value is None:
            return None, encoding.key_bytes(of_key, key, None)
        if of_value is None:
            return _plain_value(topic, value), encoding.key_bytes(None, key, None)
        try:
            data = encoding.encode(of_value, value)
        except InvalidMessage as error:
            raise InvalidMessage(
                f"{error} (the handle of {topic} has version {self._handle.version})"
            ) from None
        return data, encoding.key_bytes(
            of_key, key, of_value.members(value) if of_key and key is None else value
        )

    def _writer(self, schema: HandleSchema | None) -> Coder | None:
        if schema is None:
            return None
        if writer := self._codec.writer_of(schema):
            return writer
        raise SettingsError(
            f"the registry has no version of {schema.subject} with the schema of the handle for "
            f"{self._handle.name}, which was generated from version {self._handle.version} of its catalogue. "
            "Deploy that catalogue with `pulumi up`. If the version was deleted or never deployed, run "
            "`messaging generate` with the deployed catalogue"
        )

    def value(self, topic: str, data: bytes) -> Any:
        """The value of a message, with exactly the handle's fields. Raises the errors of `Codec.value`."""
        del topic
        if self._of_value is None:
            return data
        reader = self._of_value.reader
        if writer := self._by_header.get(data[:HEADER]):
            try:
                return writer.read_exactly(data, reader)
            except (WireError, ResolutionError):
                pass  # the codec says what is wrong
        value = self._codec.read(data, reader, is_exact=True)
        self._by_header[data[:HEADER]] = self._codec.writer_in(data)
        return value

    def key(self, data: bytes | None, topic: str) -> Any:
        """Decodes a key by the handle's schema; any other key is text or bytes."""
        del topic
        if self._of_key and data and not data[0]:
            with suppress(InvalidMessage, Unreadable):
                return self._codec.read(data, self._of_key.reader, is_exact=True)
        return plain_key(data)

    def value_as(self, data: bytes, generated: Any) -> Any:
        """Decodes a value as an instance of a generated class."""
        return self._codec.value_as(data, generated) if self._of_value else generated.FromString(data)


def _schema(handle: Readable, part: str) -> HandleSchema | None:
    definition = handle.definition[part]
    subject = f"{stream_of(handle.name)}-{part}"
    try:
        return None if definition is None else HandleSchema(subject, definition)
    except MissingLibraryError as error:
        raise SettingsError(f"{subject}: {error}") from None
    except (SchemaError, WireError, LookupError, TypeError) as error:
        raise SettingsError(
            f"the handle's schema of {subject} cannot be used: {error}. Run `messaging generate` again"
        ) from None


def _plain_value(topic: str, value: Any) -> bytes:
    if isinstance(value, bytes | bytearray | memoryview):
        return bytes(value)
    raise InvalidMessage(f"the value is a {type(value).__name__}, and {topic} takes bytes: it has no schema")
