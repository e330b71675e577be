"""Finds the coders of messages in the registry's wire format: a zero byte, the schema's id, the data."""

from typing import Any

from messaging import languages
from messaging.errors import SchemaError
from messaging.languages.avro.language import AvroCoder as Schema
from messaging.languages.interface import HEADER, Coder, CompileError, MissingLibraryError, WireError, id_of
from messaging.registry.client import RegisteredSchema, RegistryClient
from messaging.registry.reading import GoneReferenceError, registered

__all__ = ["HEADER", "WITHOUT_ID", "Coder", "Schema", "WireCodec", "WireError", "id_of"]

WITHOUT_ID = (
    "The producer probably writes Avro, Protobuf or JSON without a schema id. Give it a Schema Registry "
    "serializer, or one of the platform's clients: see docs/reference/schemas.md#other-serializers"
)
"""Advice for a stream's value that is not in the wire format."""


class WireCodec:
    """Encodes and decodes messages by the schemas of a registry, which are cached by id."""

    def __init__(self, registry: RegistryClient) -> None:
        self._registry = registry
        self._by_id: dict[int, Coder | WireError] = {}

    def newest(self, subject: str) -> Coder | None:
        """The schema for new messages; None if there is no such subject."""
        latest = self._registry.latest(subject)
        return None if latest is None else self.of_version(latest, subject)

    def schema(self, number: int) -> Coder:
        """The schema with an id; a WireError if there is none, or it is unusable."""
        if number not in self._by_id:
            entry = self._registry.by_id(number)
            try:
                self._by_id[number] = (
                    self.of_version(entry) if entry else WireError(f"no schema has the id {number}")
                )
            except MissingLibraryError:
                raise
            except WireError as error:
                self._by_id[number] = error
        schema = self._by_id[number]
        if isinstance(schema, WireError):
            raise schema.with_traceback(None)
        return schema

    def decode(self, data: bytes) -> tuple[Any, int]:
        """Decodes bytes in the wire format for JSON; returns the value and the schema's id."""
        schema = self.schema(id_of(data) or 0)
        return schema.read(data, logical=False), schema.id

    def of_version(self, version: RegisteredSchema, subject: str = "") -> Coder:
        """The coder of a registered schema. With a subject, it writes that subject's message."""
        try:
            resolved = registered(self._registry, version, subject)
            return languages.of_kind(version.kind).coder(version.id, resolved)
        except GoneReferenceError as error:
            raise WireError(f"schema {version.id} cannot be used: {error}") from None
        except SchemaError as error:
            raise CompileError(version.kind, version.id, error) from None
