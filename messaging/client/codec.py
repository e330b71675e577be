"""Encodes and decodes messages by the registry's schemas.

Fetching a schema and applying it are separate steps: errors of the first come from the registry, those of the
second from the message.
"""

import math
import time
from collections.abc import Callable, Mapping
from functools import lru_cache
from typing import Any

from messaging.client import encoding
from messaging.client.errors import InvalidMessage, SettingsError, Unreadable
from messaging.client.handle_schemas import HandleSchema
from messaging.client.letters import stream_of
from messaging.client.other_versions import NoVersionFits, OtherVersions
from messaging.client.refusals import schema_missing
from messaging.errors import ResolutionError
from messaging.languages.interface import AVRO, CompileError, ContentError, MissingLibraryError
from messaging.registry import wire
from messaging.registry.client import RegistryClient, RegistryError, UnreachableError
from messaging.registry.versions import VisibleVersions

type Read = Callable[[bytes, wire.Coder], Any]
"""Decodes a message for a reader."""

REPLICATION_SECONDS = 2.0
"""How long to wait for a missing schema, in seconds: registries with several nodes replicate late."""
ABSENCE_SECONDS = 60.0
"""How long a missing schema is remembered, in seconds."""
RENEWAL = 10.0
"""After how many seconds a missing schema for keys is requested again."""
DENIED = (401, 403)
"""The statuses with which a registry rejects a login."""
_REMEMBERED_KEY_IDS = 1024
_OUTDATED_HANDLE = (
    "the handle's version cannot read. If the stream has that schema, run `messaging generate` again, deploy "
    "this consumer, and replay the message"
)
_WHAT_TO_DO = "No message is at fault: see docs/reference/clients.md#schemas-that-a-client-cannot-compile"


class UnusableError(RegistryError):
    """A package that a stream's schema needs is not installed. Messages wait, as in a registry outage."""


class UncompilableError(UnusableError):
    """This client cannot compile a schema of its stream. Waiting would not help, so a consumer ends."""


def needs_operator(error: RegistryError) -> bool:
    """Whether the error lasts until an operator acts: a rejected login, or an unusable schema."""
    return error.status in DENIED or isinstance(error, UnusableError)


class Codec:
    """Encodes and decodes the messages of streams. Thread-safe.

    A RegistryError never means that the message is at fault.
    """

    def __init__(
        self,
        registry: RegistryClient,
        clock: Callable[[], float] = time.monotonic,
        *,
        is_deployed: bool = True,
        may_wait: Callable[[], bool] = lambda: True,
    ) -> None:
        """`is_deployed` is False for a registry that answers from the schemas' files.

        Unless `may_wait` is true, `write` raises WouldBlock instead of asking for other versions.
        """
        self._may_wait = may_wait
        self._is_deployed = is_deployed
        self._registry = registry
        self._clock = clock
        self._schemas: dict[int, wire.Coder] = {}
        self._newest: dict[str, wire.Coder] = {}
        self._others: dict[str, OtherVersions] = {}
        """The other versions of each schema in `_newest`."""
        self._undeployed: dict[HandleSchema, float] = {}
        """Schemas of handles that the registry lacks, each with the time of the next request."""
        self._reads: dict[tuple[str, bytes], tuple[Read, wire.Coder]] = {}
        """A fast path: what `read` has chosen, and the newest schema, by topic and wire format header."""
        self._missing: dict[str, float] = {}
        """Subjects without a schema, each with the time of the next request."""
        self._writers: dict[str, tuple[wire.Coder | None, wire.Coder | None, float]] = {}
        """The schemas of values and keys by topic, and when to ask again for a missing schema of keys."""
        self._non_avro_keys: set[str] = set()
        """Topics whose schema for keys is not Avro."""
        self._absent: dict[int, str] = {}
        self._absent_since = -ABSENCE_SECONDS
        self._key_schema = lru_cache(_REMEMBERED_KEY_IDS)(self._fetch_key_schema)

    def newest(self, subject: str) -> wire.Coder | None:
        """The subject's newest schema, which is fetched once and then kept; None if it has none yet."""
        if subject in self._newest:
            return self._newest[subject]
        if self._clock() < self._missing.get(subject, 0.0):
            return None
        try:
            latest = self._registry.latest(subject)
            schema = wire.WireCodec(self._registry).of_version(latest, subject).compiled() if latest else None
        except UnreachableError:
            if subject not in self._missing:
                raise
            latest = schema = None  # the schema is missing, as before
        except MissingLibraryError as error:
            if subject.endswith("-key"):
                raise
            raise UnusableError(f"{subject}: {error}") from None
        except wire.WireError as error:
            if subject.endswith("-key") and not (isinstance(error, CompileError) and error.kind == AVRO):
                raise
            raise UncompilableError(f"{subject}: {error}. {_WHAT_TO_DO}") from None
        if schema and subject.endswith("-key") and not schema.is_canonical:
            raise wire.WireError(f"schema {schema.id} is {schema.kind}: keys are text or Avro")
        if latest and schema:
            visible = VisibleVersions(self._registry, subject)
            self._others[subject] = OtherVersions(
                visible, latest.version, schema, self._clock, self._may_wait
            )
            self._newest[subject] = schema
        else:
            # many streams have no schema for keys; without one for values, nothing can be written
            self._missing[subject] = self._clock() + (RENEWAL if subject.endswith("-key") else 0.0)
        return schema

    def writer_of(self, schema: HandleSchema) -> wire.Coder | None:
        """The registered version with a handle's schema, or None. A rejected login is a SettingsError."""
        if self._clock() < self._undeployed.get(schema, 0.0):
            return None
        try:
            writer = schema.writer(self._registry)
        except RegistryError as error:
            if needs_operator(error):
                raise SettingsError(str(error)) from None
            raise
        if writer is None:
            self._undeployed[schema] = self._clock() + REPLICATION_SECONDS
        return writer

    def knows(self, topic: str) -> bool:
        """Whether the schemas of a stream are known without a request."""
        return self._clock() < (self._writers.get(topic) or self._note_writers(topic))[2]

    def _note_writers(self, topic: str) -> tuple[wire.Coder | None, wire.Coder | None, float]:
        schema = self._newest.get(f"{topic}-value")
        key_schema = self._newest.get(f"{topic}-key")
        if schema is None:
            return None, key_schema, -math.inf
        until = math.inf if key_schema else self._missing.get(f"{topic}-key", 0.0)
        self._writers[topic] = schema, key_schema, until
        return schema, key_schema, until

    def _fetch_writers(self, topic: str, *, has_value: bool) -> tuple[wire.Coder | None, wire.Coder | None]:
        try:
            schema = self.newest(f"{topic}-value") if has_value else None
            key_schema = self.newest(f"{topic}-key")
        except RegistryError as error:
            if needs_operator(error):
                raise SettingsError(str(error)) from None
            raise
        if has_value and schema is None:
            missing = schema_missing(f"{topic}-value")
            raise SettingsError(f"{missing}. To write to a plain topic, use send_bytes")
        self._note_writers(topic)
        return schema, key_schema

    def write(self, topic: str, value: Any, key: Any) -> tuple[bytes | None, bytes | None]:
        """Value and key of a message as bytes; a missing key is taken from the value's fields.

        Raises:
            InvalidMessage: the key or the value fits no version that is safe.
            SettingsError: there is no usable schema for the value, or the registry rejects the login.
        """
        schema, key_schema, until = self._writers.get(topic) or self._note_writers(topic)
        if self._clock() >= until:
            schema, key_schema = self._fetch_writers(topic, has_value=value is not None)
        if value is None:
            schema = None
        try:
            data = encoding.encode(schema, value) if schema else None
        except InvalidMessage as error:
            schema, data = self._write_with_another(f"{topic}-value", value, str(error))
        fields = schema.members(value) if schema and key_schema and key is None else value
        try:
            return data, encoding.key_bytes(key_schema, key, fields)
        except InvalidMessage as error:
            if key_schema is None or not isinstance(key, Mapping):
                raise
            # The bytes, and so the partition, that this key had before its schema changed.
            return data, self._write_with_another(f"{topic}-key", key, str(error))[1]

    def _write_with_another(self, subject: str, value: Any, refusal: str) -> tuple[wire.Coder, bytes]:
        try:
            return self._others[subject].write(value)
        except NoVersionFits as remark:
            if self._is_deployed:
                advice = "if the schema has changed since, deploy it and restart this producer"
                refusal += f" (version {self._others[subject].version} of {subject}; {advice})"
            raise InvalidMessage(". ".join((refusal, *remark.args))) from None

    def value(self, topic: str, data: bytes) -> Any:
        """The value of a message by its stream's newest schema, with all fields that its writer had.

        Raises:
            Unreadable: the bytes do not match their schema.
            InvalidMessage: the message has a different type.
        """
        if known := self._reads.get((topic, data[: wire.HEADER])):
            read, newest = known
            try:
                return read(data, newest)
            except (wire.WireError, ResolutionError):
                pass  # `read` says what is wrong
        reader = self.newest(f"{stream_of(topic)}-value")
        value = self.read(data, reader)
        if reader:
            self._reads[topic, data[: wire.HEADER]] = _read_of(self.writer_in(data), reader), reader
        return value

    def value_by_id(self, data: bytes) -> Any:
        """The value of a message as it was written, for a topic without a subject."""
        return self.read(data, None)

    def key_by_id(self, data: bytes | None) -> Any:
        """The same for its key: text or bytes, unless it fits the schema that it names."""
        schema_id = wire.id_of(data) if data else None
        if not (data and schema_id):
            return plain_key(data)
        try:
            schema = self._key_schema(schema_id)
            return schema.read(data) if schema else data
        except wire.WireError:
            return data

    def _fetch_key_schema(self, schema_id: int) -> wire.Coder | None:
        try:
            schema = wire.WireCodec(self._registry).schema(schema_id)
        except wire.WireError:
            return None
        return schema if schema.is_canonical else None

    def value_as(self, data: bytes, generated: Any) -> Any:
        """Decodes a value as an instance of a generated class. `value` must have read these bytes first."""
        return self.writer_in(data).read_as(data, generated)

    def writer_in(self, data: bytes) -> wire.Coder:
        """The schema of bytes that `read` has decoded."""
        return self._schemas[wire.id_of(data) or 0]

    def key(self, data: bytes | None, topic: str | None = None) -> Any:
        """Decodes a key by its schema if the stream has a key schema; otherwise returns text or bytes.

        Numbers and the windows of Kafka Streams begin with a zero byte, too: they stay bytes. Without a
        `topic`, it does not wait for a schema that the registry does not have.
        """
        if not data or data[0]:
            return plain_key(data)
        schema_id = wire.id_of(data)
        try:
            if schema_id and topic is None:
                schema = wire.WireCodec(self._registry).schema(schema_id)
                return schema.read(data) if schema.is_canonical else data
            if schema_id and topic and self.has_key_schema(topic):
                return self.read(data, None)
        except (InvalidMessage, Unreadable, wire.WireError):
            pass
        return data

    def has_key_schema(self, topic: str) -> bool:
        """Whether the keys of a topic have a schema that can decode them."""
        try:
            return topic not in self._non_avro_keys and self.newest(f"{stream_of(topic)}-key") is not None
        except wire.WireError:
            self._non_avro_keys.add(topic)
            return False

    def read(self, data: bytes, reader: wire.Coder | None, *, is_exact: bool = False) -> Any:
        """Decodes bytes as `value` does, for any reader. With `is_exact`, only the reader's fields stay."""
        schema_id = wire.id_of(data)
        if schema_id is None:
            raise Unreadable(f"{len(data)} bytes that name no schema: {data[:20]!r}. {wire.WITHOUT_ID}")
        writer = self._schemas.get(schema_id) or self._fetch(schema_id, reader)
        try:
            if reader and reader.kind != writer.kind:
                writer.read(data)
                raise ResolutionError  # noqa: TRY301 - as for any other type
            return _read_of(writer, reader, is_exact=is_exact)(data, reader) if reader else writer.read(data)
        except ResolutionError:
            problem = _OUTDATED_HANDLE if is_exact else "the stream's schema cannot read"
            raise InvalidMessage(f"it was written with schema {schema_id}, which {problem}") from None
        except ContentError as error:
            raise InvalidMessage(f"it breaks its schema {schema_id}: {error}") from None
        except wire.WireError as error:
            raise Unreadable(str(error)) from None

    def _fetch(self, schema_id: int, reader: wire.Coder | None) -> wire.Coder:
        now = self._clock()
        if schema_id in self._absent and now - self._absent_since < ABSENCE_SECONDS:
            raise Unreadable(self._absent[schema_id])
        try:
            self._schemas[schema_id] = wire.WireCodec(self._registry).schema(schema_id).compiled()
        except wire.WireError as error:
            if isinstance(error, CompileError) and reader and reader.kind == error.kind:
                raise UncompilableError(f"{error}. {_WHAT_TO_DO}") from None
            if isinstance(error, MissingLibraryError) and reader and reader.kind == error.kind:
                raise UnusableError(str(error)) from None
            if now - self._absent_since >= ABSENCE_SECONDS:
                self._absent.clear()
                self._absent_since = now
            if now - self._absent_since < REPLICATION_SECONDS:
                raise UnreachableError(f"{error} yet") from None
            self._absent[schema_id] = str(error)
            raise Unreadable(str(error)) from None
        return self._schemas[schema_id]


def _read_of(writer: wire.Coder, reader: wire.Coder, *, is_exact: bool = False) -> Read:
    if reader.id == writer.id:
        return reader.read
    return writer.read_exactly if is_exact else writer.read_whole


def plain_key(data: bytes | None) -> str | bytes | None:
    """A key without a schema: text, unless it begins with a zero byte or is not UTF-8."""
    try:
        return data if data is None or data.startswith(b"\0") else data.decode()
    except UnicodeDecodeError:
        return data
