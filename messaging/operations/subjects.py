"""Finds, checks and registers subjects in a Schema Registry."""

import logging
import re
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import Any

from messaging.admin.codec import LANGUAGES
from messaging.avro import schema as avro
from messaging.errors import CommandError, unknown
from messaging.registry.check import refusal, registered_references, wanted_of
from messaging.registry.client import AVRO, RegisteredSchema, RegistryClient
from messaging.stack.project import text_in

log = logging.getLogger(__name__)

_ONLY_AVRO = (
    "This command takes only Avro schemas: register and check others with your serializer or the registry's "
    "REST API"
)


def resolve(registry: RegistryClient, name: str, *, new: bool = False) -> str:
    """Return the subject for a subject's or a topic's name. It must exist, unless it may be `new`."""
    names = registry.subjects()
    if name not in names and not name.endswith(("-key", "-value")):
        name = f"{name}-value"
    if name not in names and not new:
        raise unknown("schema", name, names)
    return name


def register_missing(registry: RegistryClient, inputs: Iterable[Mapping[str, Any]]) -> set[str]:
    """Register the deployed subjects that the registry lacks, and return their names."""
    registered = registry.subjects()
    missing = [subject for subject in map(wanted_of, inputs) if subject.name not in registered]
    for subject in missing:
        references = registered_references(registry, subject)
        if references is None:
            raise CommandError(f"{subject.name} has types that are not registered")
        registry.register(subject.name, subject.schema.text, references)
        registry.set_compatibility(subject.name, subject.compatibility)
        log.info("registered %s", subject.name)
    return {subject.name for subject in missing}


def version(registry: RegistryClient, subject: str, number: int | None) -> RegisteredSchema:
    """Return a version of a subject; None means the newest."""
    schema = registry.latest(subject) if number is None else registry.version(subject, number)
    if schema is None:
        numbers = ", ".join(map(str, registry.versions(subject)))
        raise CommandError(f"{subject} has no version {number}. There are: {numbers}")
    return schema


def compatible_schema(registry: RegistryClient, subject: str, file: Path) -> str:
    """Read an Avro schema from a file, and check that it is compatible with the subject."""
    source, newest = text_in(file), registry.latest(subject)
    if newest and newest.kind != AVRO:
        raise CommandError(f"{subject} is {LANGUAGES.get(newest.kind, newest.kind)}. {_ONLY_AVRO}")
    try:
        text = avro.parse(source).text
    except avro.SchemaError as error:
        if file.suffix == ".proto" or re.search(r"""(?m)^[ \t]*syntax *= *["']proto""", source):
            raise CommandError(f"{file} is Protobuf. {_ONLY_AVRO}") from None
        if re.search(r'"\$schema"\s*:|"type"\s*:\s*"object"', source) and '"fields"' not in source:
            raise CommandError(f"{file} is JSON Schema. {_ONLY_AVRO}") from None
        raise CommandError("\n".join(f"{file}:{line}: {problem}" for line, problem in error.faults)) from None
    level = registry.compatibility(subject) or "NONE"
    if reason := refusal(registry, wanted_of({"subject": subject, "schema": text, "compatibility": level})):
        raise CommandError(reason)
    return text
