"""Finds, checks and registers subjects in a Schema Registry."""

import logging
from collections.abc import Iterable
from pathlib import Path
from typing import Any

from messaging import languages
from messaging.errors import CommandError, SchemaError, unknown
from messaging.languages.interface import Language, Schema
from messaging.registry import changes
from messaging.registry.check import refusal, registered_references
from messaging.registry.client import RegisteredSchema, RegistryClient
from messaging.registry.other_level import level_command
from messaging.registry.reading import message_of, with_types
from messaging.registry.subject import Subject
from messaging.stack.project import text_in
from messaging.texts.documents import line_and_problem

log = logging.getLogger(__name__)


def resolve(registry: RegistryClient, name: str, *, new: bool = False) -> str:
    """Return the subject for a subject's or a topic's name. It must exist, unless it may be `new`."""
    names = registry.subjects()
    if name not in names and not name.endswith(("-key", "-value")):
        name = f"{name}-value"
    if name not in names and not new:
        raise unknown("schema", name, names)
    return name


def register_missing(
    registry: RegistryClient, wanted: Iterable[Subject], *, dry_run: bool = False
) -> set[str]:
    """Register the subjects that the registry lacks, and return their names."""
    registered = registry.subjects()
    missing = [subject for subject in wanted if subject.name not in registered]
    if not dry_run:
        for subject in missing:
            changes.register(registry, subject, as_newest=False)
            registry.set_compatibility(subject.name, subject.compatibility)
            log.info("registered %s", subject.name)
    return {subject.name for subject in missing}


def unchanged_version(registry: RegistryClient, subject: Subject) -> RegisteredSchema | None:
    """Return the newest version if it is this schema already."""
    newest = registry.latest(subject.name)
    references = registered_references(registry, subject)
    if newest and references is not None and changes.is_unchanged(registry, subject, newest, references):
        return newest
    return None


def version(registry: RegistryClient, subject: str, number: int | None) -> RegisteredSchema:
    """Return a version of a subject; None means the newest."""
    schema = registry.latest(subject) if number is None else registry.version(subject, number)
    if schema is None:
        numbers = ", ".join(map(str, registry.versions(subject)))
        raise CommandError(f"{subject} has no version {number}. There are: {numbers}")
    return schema


def compatible_schema(registry: RegistryClient, subject: str, file: Path) -> Subject:
    """Read a schema from a file, and check that it is compatible with the subject.

    Its shared types are the newest that the registry has.
    """
    text = text_in(file)
    language = languages.of_text(text, file.name)
    types: dict[str, Schema] = {}
    try:
        for name in _references(registry, language, text, file.name):
            if (shared := registry.latest(name)) and shared.kind == language.kind:
                types |= with_types(shared, lambda *version: registry.version(*version, hidden=True))[1]
                types[name] = language.read(shared.text, types, name)
        schema: Schema = language.parse(text, types, file.name)
    except SchemaError as error:
        faults = (line_and_problem(*fault) for fault in error.faults)
        raise CommandError("\n".join(f"{file}:{line}: {problem}" for line, problem in faults)) from None
    level = registry.compatibility(subject) or "NONE"
    message = message_of(registry, subject, schema)
    wanted = Subject(
        name=subject, schema=schema, compatibility=level, message=message, references=types, is_declared=False
    )
    if reason := refusal(registry, wanted):
        if "at the level NONE" in reason:
            reason += f". To set the level NONE, run {level_command(wanted, 'NONE')}"
        raise CommandError(reason)
    return wanted


def _references(registry: RegistryClient, language: Language[Any], text: str, file: str) -> tuple[str, ...]:
    try:
        return language.outline(text, file, lambda name: registry.latest(name) is not None)[1]
    except SchemaError:  # not every schema could be shared; `parse` reports real faults
        return ()
