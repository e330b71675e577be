"""Finds the schemas with which commands and pages decode messages, and decides which keys have one."""

from contextlib import suppress
from http import HTTPStatus
from typing import Any

from messaging.admin.model import Record
from messaging.registry.client import RegistryClient, RegistryError
from messaging.registry.wire import Coder, WireCodec, WireError, id_of
from messaging.streams.dead_letters import stream_of
from messaging.texts.documents import MAX_JSON_DEPTH, load_json


class TopicCodec(WireCodec):
    """A codec for any topic, whichever client wrote to it. It caches the registry's answers."""

    def __init__(self, registry: RegistryClient) -> None:
        super().__init__(registry)
        self.registry = registry
        self._kinds: dict[int, str | None] = {}
        self._subjects: dict[tuple[str, str], bool] = {}

    def kind(self, number: int) -> str | None:
        """Return the type of the schema with an id, such as ``AVRO``; None if there is no such schema."""
        if number not in self._kinds:
            entry = self.registry.by_id(number)
            self._kinds[number] = entry.kind if entry else None
        return self._kinds[number]

    def has_key_schema(self, record: Record) -> bool:
        """Return whether a record's key is to be decoded. Any other key is bytes, whatever it begins with.

        The topic's subject for keys decides. A topic without subjects of its own may be a copy, or have
        subjects by record name: there, a key that fits its schema counts, unless the value is plain.
        """
        number = id_of(record.key)
        if not (number and record.key):
            return False
        if self.has_subject(record.topic, "key"):
            return True
        if self.has_subject(record.topic, "value") or not (record.value is None or id_of(record.value)):
            return False
        try:
            readable(record.key, self.schema(number))
        except WireError:
            return False
        return True

    def has_subject(self, topic: str, part: str) -> bool:
        """Whether a topic, or the stream of a dead letter queue, has a subject for its keys or values."""
        if (topic, part) not in self._subjects:
            owner = stream_of(topic)
            names = (topic, owner[0]) if owner else (topic,)
            try:
                self._subjects[topic, part] = any(self.registry.latest(f"{name}-{part}") for name in names)
            except RegistryError as error:
                if error.status != HTTPStatus.FORBIDDEN:
                    raise
                self._subjects[topic, part] = False  # a user's rights may cover only subjects that exist
        return self._subjects[topic, part]


def readable(data: bytes, schema: Coder | None) -> Any:
    """Return the readable form of a key or value: by its schema, as JSON, or as text.

    Raises a WireError if the data does not fit its schema, a UnicodeDecodeError if it has none and is no
    text.
    """
    if schema is not None:
        return schema.read(data, logical=False)
    text = data.decode()
    if text[:1] in ("{", "["):
        with suppress(ValueError):
            return load_json(text, depth=MAX_JSON_DEPTH - 1)  # its record has one level more
    return text
