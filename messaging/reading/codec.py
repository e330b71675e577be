"""The schemas by which commands and pages show messages: Avro, JSON Schema, and which keys have one."""

from dataclasses import dataclass
from http import HTTPStatus
from typing import Any

from messaging.config.documents import load_json
from messaging.streams.dead_letters import stream_of
from messaging.streams.schema_registry import JSON, RegistryClient, RegistryError
from messaging.streams.wire import HEADER, Codec, Schema, WireError

LANGUAGES = {"AVRO": "Avro", "JSON": "JSON Schema", "PROTOBUF": "Protobuf"}
"""The usual names of a registry's schema types."""


@dataclass(frozen=True, slots=True)
class JsonSchema:
    """A JSON Schema in the registry. Its messages are JSON text, which is shown without validation."""

    id: int

    def read(self, data: bytes) -> Any:
        """Decodes bytes in the wire format; raises a WireError if they are no JSON."""
        try:
            return load_json(data[HEADER:].decode())
        except ValueError as error:
            raise WireError(f"no JSON, though schema {self.id} is a JSON Schema: {error}") from None


class TopicCodec(Codec):
    """A codec for any topic, whoever wrote to it. It asks the registry each question once."""

    def __init__(self, registry: RegistryClient) -> None:
        super().__init__(registry)
        self.registry = registry
        self._kinds: dict[int, str | None] = {}
        self._keyed: dict[str, bool] = {}

    def reader(self, number: int) -> Schema | JsonSchema:
        """The schema that decodes messages with an id; a WireError says why there is none."""
        try:
            return self.schema(number)
        except WireError:
            if self.kind(number) == JSON:
                return JsonSchema(number)
            raise

    def kind(self, number: int) -> str | None:
        """The type of the schema with an id, such as ``AVRO``; None if there is no such schema."""
        if number not in self._kinds:
            entry = self.registry.by_id(number)
            self._kinds[number] = entry.kind if entry else None
        return self._kinds[number]

    def has_key_schema(self, topic: str) -> bool:
        """Whether a topic, or the stream of a dead letter queue, has a subject for its keys."""
        if topic not in self._keyed:
            owner = stream_of(topic)
            try:
                names = (topic, owner[0]) if owner else (topic,)
                self._keyed[topic] = any(self.registry.latest(f"{name}-key") for name in names)
            except RegistryError as error:
                if error.status != HTTPStatus.FORBIDDEN:
                    raise
                self._keyed[topic] = False  # a user's rights may cover only subjects that exist
        return self._keyed[topic]
