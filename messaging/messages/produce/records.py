"""Turns what ``messaging topic produce`` is given into keys and values that fit the topic's schemas."""

import logging
import re
from collections.abc import Mapping
from contextlib import suppress
from functools import cached_property
from typing import Any

from messaging import languages
from messaging.admin import other_tools, record
from messaging.admin.cluster import KafkaReader
from messaging.admin.codec import TopicCodec
from messaging.admin.json_text import payload_json
from messaging.admin.subjects import pretty
from messaging.admin.timed_reads import Deadline, attempt
from messaging.errors import CommandError, MessagingError, unknown
from messaging.languages.interface import AVRO
from messaging.messages.produce import typed_json
from messaging.messages.produce.schema_fitting import SchemaFitter
from messaging.registry.client import RegisteredSchema, RegistryError
from messaging.registry.wire import Coder, WireError, id_of
from messaging.texts.text import LimitError

log = logging.getLogger(__name__)

_RECORD_NAME = r"[A-Za-z_]\w*(\.[A-Za-z_]\w*)*"
_SAMPLE_OFFSETS = 3
"""Offsets sampled at the end of each partition, to learn what a topic without a subject holds."""
_SAMPLE_PARTITIONS = 10
_SAMPLE_SECONDS = 3.0


class ValueMisfitError(WireError):
    """The value, not the key, does not fit its schema."""


class Outgoing:
    """Makes a producer's arguments for one topic. Subjects are looked up when a message first needs them."""

    def __init__(
        self,
        topic: str,
        codec: TopicCodec | None,
        *,
        key: str | None = None,
        separator: str = "",
        subject: str = "",
        raw: bool = False,
    ) -> None:
        """Takes the command's options: `subject` has the values' schema, `raw` leaves bytes as they are."""
        self.topic = topic
        self._codec = codec
        self._key = key
        self._separator = separator
        self._subject = subject or f"{topic}-value"
        self.raw = raw
        self._warnings: set[str] = set()
        self._fitters = [SchemaFitter(topic, part, codec, self._warn) for part in ("key", "value") if codec]
        if subject and codec is None:
            raise CommandError("--subject needs a Schema Registry: name it with --registry")
        if subject and codec and not self._value_version:
            raise unknown("schema", subject, codec.registry.subjects())

    def typed(self, text: str | bytes | None) -> dict[str, Any]:
        """Return the message for JSON or plain text; None is a tombstone."""
        of_value = None if text is None else self._value_schema
        key = self._key
        if self._separator and text is not None:
            line = text if isinstance(text, str) else text.decode(errors="surrogateescape")
            key, separator, text = line.partition(self._separator)
            if not separator:
                raise CommandError(f"there is no {self._separator!r} between a key and a value")
            if key.startswith('{"') and not _is_json(key):
                raise CommandError(
                    f"the first {self._separator!r} is inside JSON, not behind a key. If the line has a key, "
                    "choose another separator, such as \\t"
                )
        message = self._with_key(self._message(text, key, of_value, self._key_schema))
        if message["key"] is None and self._key_schema:  # the schema allows null; the clients encode it, too
            message["key"] = self._key_schema.write_json(None)
        return message

    def saved(self, text: str | bytes) -> dict[str, Any]:
        """Return the message for a record.

        A line of `consume -o json` or of another tool has an offset, and is copied with the same bytes
        if they have the topic's schemas. Any other is encoded by the topic's schemas.
        """
        codec = None if self.raw else self._codec
        content = _json(text)
        message = record.producer_arguments(self._document(content, codec), codec)
        if codec and not content.keys() & {"offset", "Offset"}:
            message |= self._by_schemas(content)
        if message["key"] is None and self._key is not None:
            message["key"] = message_of(None, self._key, None, self._key_schema)["key"]
        if codec:
            self._require_schemas(message)
        return self._with_key(message)

    def _message(
        self, text: str | bytes | None, key: str | None, of_value: Coder | None, of_key: Coder | None
    ) -> dict[str, Any]:
        """Like `message_of`; if the value does not fit, the error names the version in use."""
        try:
            return message_of(text, key, of_value, of_key)
        except ValueMisfitError as error:
            version = self._value_version.version if self._value_version else 0
            raise WireError(
                f"{error} (version {version} of {self._subject}; if the schema's file is newer, deploy it)"
            ) from None

    def _require_schemas(self, message: Mapping[str, Any]) -> None:
        """Refuse a key or value without a schema if the topic has a schema for it."""
        for part in ("key", "value"):
            if message[part] is not None and not id_of(message[part]):
                version = self._key_version if part == "key" else self._value_version
                if version:
                    raise CommandError(
                        f"the {part}s of {self.topic} have a schema, but this record's {part} has none, so "
                        "consumers could not read it. To have it encoded, give it as JSON, without an "
                        "offset. To write it as it is, add --raw"
                    )

    def _document(self, content: Any, codec: TopicCodec | None) -> Any:
        """Return a line's record. A key or value that names a schema gets one of the topic's."""
        try:
            document = other_tools.document(content, codec)
        except WireError as error:
            raise CommandError(f"the record does not fit its schema id in this registry: {error}") from None
        if codec and isinstance(document, dict) and document.keys() & {"value", "valueBase64"}:
            if "keySchema" in document and self._has_plain_keys:
                self._warn(
                    f"there is no subject {self.topic}-key, so copied keys keep their schema, and may go to "
                    "other partitions than the keys that producers write"
                )
            for fitter in self._fitters:
                document = fitter.fitted(document)
        return document

    @cached_property
    def _has_plain_keys(self) -> bool:
        return bool(attempt(lambda: self._value_version and not self._key_version)[0])

    def _by_schemas(self, content: dict[str, Any]) -> dict[str, Any]:
        """Encode the key and value of a record that names neither their schemas nor their bytes."""
        key, value = (
            None if content.keys() & {f"{part}Schema", f"{part}Base64"} else content.get(part)
            for part in ("key", "value")
        )
        parts = {}
        if value is not None and (schema := self._value_schema):
            text = value if isinstance(value, str) and schema.fields is not None else payload_json(value)
            has_key = self._key is not None or any(
                content.get(name) is not None for name in ("key", "keyBase64")
            )
            message = self._message(text, None, schema, None if has_key else self._key_schema)
            parts = {part: data for part, data in message.items() if data is not None}
        if key is not None and (schema := self._key_schema):
            parts["key"] = _key(key if isinstance(key, str) else payload_json(key), schema)
        return parts

    def refuse_plain_among_encoded(self, cluster: KafkaReader) -> None:
        """Raises a CommandError if values would be plain text in a topic whose messages have schemas.

        With RecordNameStrategy and TopicRecordNameStrategy, such a topic has no subject `TOPIC-value`.
        """
        if self.raw or self._value_version:
            return
        way_out = "Name the schema with --subject, or write the text as it is with --raw"
        if subjects := self._record_subjects():
            raise CommandError(
                f"nothing was written: {self.topic} has a subject for each record type "
                f"({', '.join(subjects)}), so its consumers cannot read plain text. {way_out}"
            )
        numbers = _newest_schema_ids(cluster, self.topic)
        named = {number for number in numbers if number and (not self._codec or self._codec.kind(number))}
        if not named:
            return
        problem = f"{self.topic} has messages with a schema (id {', '.join(map(str, sorted(named)))})"
        if self._codec is None:
            self._warn(f"{problem}, but plain text is written: no --registry is given")
        elif named == numbers:
            raise CommandError(f"nothing was written: {problem}, but no subject {self._subject}. {way_out}")
        else:
            self._warn(f"{problem}, but plain text is written: there is no subject {self._subject}")

    def _record_subjects(self) -> list[str]:
        """Return the topic's subjects by TopicRecordNameStrategy."""
        if self._codec is None:
            return []
        names, _ = attempt(self._codec.registry.subjects)  # a user may lack the right to list them
        pattern = re.compile(rf"{re.escape(self.topic)}-(?!key$|value$)({_RECORD_NAME})", re.ASCII)
        subjects = []
        for match in filter(None, map(pattern.fullmatch, names or ())):
            version = self._latest(match[0])
            short_name = match[1].rpartition(".")[2]
            if version and re.search(rf"\b{short_name}\b", pretty(version)):
                subjects.append(match[0])
        return sorted(subjects)

    def _with_key(self, message: dict[str, Any]) -> dict[str, Any]:
        if message["key"] is None and self._needs_key:
            fields = self._key_schema.fields if self._key_schema else None
            wanted = f" ({', '.join(fields)})" if fields else ""
            raise CommandError(
                f"{self.topic} has a key schema, so each message needs a key{wanted}: give it with --key"
            )
        return message

    @cached_property
    def _needs_key(self) -> bool:
        try:
            version = self._key_version
        except RegistryError as error:
            if not self.raw:
                raise
            self._warn(f"cannot check whether {self.topic} needs keys: {error}")
            return False
        if not (version and self._codec):
            return False
        try:
            self._codec.schema(version.id).write_json(None)
        except WireError:
            return True
        return False

    @cached_property
    def _key_version(self) -> RegisteredSchema | None:
        return self._latest(f"{self.topic}-key")

    @cached_property
    def _value_version(self) -> RegisteredSchema | None:
        return self._latest(self._subject)

    @cached_property
    def _key_schema(self) -> Coder | None:
        schema = self._coder(self._key_version, f"{self.topic}-key")
        if schema and not schema.is_canonical:
            raise CommandError(
                f"the keys of {self.topic} are {languages.TITLES[schema.kind]}, which can encode the same "
                "key as different bytes, so one key could go to several partitions. To copy such messages, "
                "pass the lines of `consume -o json`, with their keys, to --records"
            )
        return schema

    @cached_property
    def _value_schema(self) -> Coder | None:
        return self._coder(self._value_version, self._subject)

    def _latest(self, subject: str) -> RegisteredSchema | None:
        return self._codec.registry.latest(subject) if self._codec else None

    def _coder(self, version: RegisteredSchema | None, subject: str) -> Coder | None:
        return self._codec.of_version(version, subject) if version and self._codec and not self.raw else None

    def _warn(self, text: str) -> None:
        if text not in self._warnings:
            self._warnings.add(text)
            log.warning("warning: %s", text)


def _newest_schema_ids(cluster: KafkaReader, topic: str) -> set[int | None]:
    """Return the schema ids in a topic's newest values, None for plain ones; empty if they cannot be read."""
    numbers: set[int | None] = set()
    with suppress(MessagingError):
        deadline = Deadline(_SAMPLE_SECONDS)
        marks = cluster.watermarks(cluster.metadata(deadline).topics[topic].online_partitions, deadline)
        filled = [(partition, mark) for partition, mark in marks.items() if mark.count][:_SAMPLE_PARTITIONS]
        begin = {partition: max(mark.low, mark.high - _SAMPLE_OFFSETS) for partition, mark in filled}
        end = {partition: mark.high for partition, mark in filled}
        records = cluster.scan(begin, end, deadline, _SAMPLE_OFFSETS) if filled else ()
        numbers.update(id_of(message.value) for message in records if message.value is not None)
    return numbers


def message_of(
    text: str | bytes | None, key: str | None, of_value: Coder | None, of_key: Coder | None
) -> dict[str, Any]:
    """Return arguments for a producer, encoded by the schemas, if any. No text is a tombstone."""
    value: Any = _json(text) if of_value and text is not None else None
    try:
        data = typed_json.written(of_value, value) if of_value and text is not None else encoded(text)
    except WireError as error:
        raise ValueMisfitError(str(error)) from None
    if of_key is None:
        return {"value": data, "key": encoded(key)}
    if key is not None:
        return {"value": data, "key": _key(key, of_key)}
    # keys of the catalogue's streams repeat fields of the message
    fields = of_key.fields
    if not (of_value and data and fields and isinstance(value, dict) and value.keys() >= set(fields)):
        return {"value": data, "key": None}
    try:
        return {"value": data, "key": of_key.write_json({field: value[field] for field in fields})}
    except WireError:
        if not (of_value.kind == AVRO and of_value.fields):
            raise
    plain = of_value.read(data, logical=False)  # without the names of branches
    return {"value": data, "key": of_key.write_json({field: plain.get(field) for field in fields})}


def _key(text: str, schema: Coder) -> bytes:
    """Return a key as typed: JSON, or the plain value of its only field."""
    fields = schema.fields
    if fields is not None and (len(fields) != 1 or text.lstrip().startswith("{")):
        return typed_json.written(schema, _json(text))
    number_or_text: list[Any] = [text]
    with suppress(CommandError):
        number_or_text.append(_json(text))
    if fields is None:  # "home" with its quotes is JSON, too
        number_or_text.reverse()
    problems = []
    for value in number_or_text:
        try:
            return typed_json.written(schema, {fields[0]: value} if fields else value)
        except WireError as error:
            problems.append(error)
    raise problems[-1]


def _is_json(text: str) -> bool:
    with suppress(CommandError):
        _json(text)
        return True
    return False


def _json(text: str | bytes) -> Any:
    try:
        return record.parse_json(text)
    except LimitError as error:
        raise CommandError(str(error)) from None
    except ValueError as error:
        shown = text if isinstance(text, str) else text.decode(errors="backslashreplace")
        raise CommandError(f"this is not valid JSON: {error}: {shown[:80]}") from None


def encoded(text: str | bytes | None) -> bytes | None:
    """Return UTF-8 in any locale; invalid bytes from a terminal stay as they are."""
    return text.encode(errors="surrogateescape") if isinstance(text, str) else text
