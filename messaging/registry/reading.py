"""Parses a registered schema together with the types that it refers to."""

from collections.abc import Callable
from http import HTTPStatus

from messaging import languages
from messaging.errors import SchemaError
from messaging.languages.interface import Schema
from messaging.registry.client import RegisteredSchema, RegistryClient, RegistryError
from messaging.registry.subject import companion


class GoneReferenceError(SchemaError):
    """A schema refers to a version that the registry has erased, so that no client can read its messages."""


def registered(
    registry: RegistryClient, schema: RegisteredSchema, subject: str = "", *, message: str = ""
) -> Schema:
    """A registered schema including the types that it references; raises a SchemaError.

    With `subject`, the result also selects the Protobuf message that the subject's topic uses, unless
    `message` names one.
    """
    language = languages.of_kind(schema.kind)

    def without_source(entry: RegisteredSchema) -> RegisteredSchema:
        return registry.compiled(entry) if entry.is_source else entry

    def shared_type(name: str, number: int) -> RegisteredSchema | None:
        entry = registry.version(name, number, hidden=True)
        return entry and without_source(entry)

    parsed, types = with_types(without_source(schema), shared_type)
    message = message or message_of(registry, subject, parsed)
    resolved: Schema = language.resolve_references(parsed, types, message)
    return resolved


def with_types(
    schema: RegisteredSchema, version: Callable[[str, int], RegisteredSchema | None]
) -> tuple[Schema, dict[str, Schema]]:
    """Parses a registered schema and its referenced types. The function `version` looks them up."""
    language = languages.of_kind(schema.kind)
    types: dict[str, Schema] = {}
    seen: set[str] = set()

    def read(entry: RegisteredSchema, name: str) -> Schema:
        for reference in entry.references:
            if reference.name in seen:
                continue
            seen.add(reference.name)
            other = version(reference.subject, reference.version)
            if other is None:
                place = f"version {reference.version} of {reference.subject}"
                raise GoneReferenceError([(1, f"it refers to {place}, which is gone")])
            types[reference.name] = read(other, reference.name)
        parsed: Schema = language.read_registered(entry.text, types, name)
        return parsed

    return read(schema, ""), types


def message_of(registry: RegistryClient, subject: str, schema: Schema) -> str:
    """Which message a subject stands for; empty for the first. See `Subject.with_companion`."""
    if not subject:
        return ""
    for message in languages.of_kind(schema.kind).messages(schema)[1:]:
        try:
            is_named = subject == message or subject.endswith(f"-{message}")
            if is_named or (subject.endswith("-value") and registry.latest(companion(subject, message))):
                return message
        except RegistryError as error:
            if error.status != HTTPStatus.FORBIDDEN:  # a user's rights may cover only subjects that exist
                raise
    return ""
