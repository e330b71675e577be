"""Registered schemas of existing topics, as files for the catalogue."""

from collections.abc import Iterable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from functools import cache

from messaging import languages
from messaging.errors import MessagingError, SchemaError
from messaging.languages.compatibility import LEVELS
from messaging.languages.interface import Schema
from messaging.registry.check import is_version
from messaging.registry.client import RegisteredSchema, RegistryClient, SchemaReference
from messaging.registry.reading import message_of
from messaging.registry.subject import Pin, Subject
from messaging.streams.catalogue import schema_paths
from messaging.streams.model import Catalogue

_AT_ONCE = 8
_LONGEST_STEM = 200
"""File systems allow names of 255 characters."""


class UnfitError(MessagingError):
    """A registered schema does not fit into the catalogue; the message says why."""


class FoundSchemas:
    """Subjects with their newest schemas, and the types that these share."""

    def __init__(self, registry: RegistryClient, catalogue: Catalogue, files: Iterable[str]) -> None:
        """Takes the present catalogue, whose shared types are used again, and the names of existing files."""
        self.registry = registry
        self._known = {
            type_.name: type_ for type_ in (*catalogue.types, *(type_ for type_, _ in catalogue.pinned))
        }
        self._built_in = {
            name for subject in catalogue.subjects for name in _built_in_imports(subject.schema)
        }
        self._files = {file.lower() for file in files}
        self._latest = cache(lambda name: (registry.latest(name), registry.compatibility(name)))
        self.types: dict[str, Subject] = {}
        """Imported types by name, each after the types that it references."""
        self.pins = {type_.name: pin for type_, pin in catalogue.pinned}
        """The types that are referenced at an older version, or in a subject of another name."""

    def prefetch(self, subjects: Iterable[str]) -> None:
        """Requests many subjects at the same time."""
        with ThreadPoolExecutor(_AT_ONCE) as pool:
            list(pool.map(self._latest, subjects))

    def newest_id(self, name: str) -> int | None:
        """Return the id of a subject's newest schema, which messages contain."""
        newest, _ = self._latest(name)
        return newest.id if newest else None

    def subject(self, name: str, stem: str) -> Subject:
        """A subject with a file for its schema; an UnfitError if it does not fit into the catalogue."""
        newest, level = self._latest(name)
        if newest is None:
            raise UnfitError(f"the registry has no schema {name}")
        file = stem + languages.SUFFIXES.get(newest.kind, "")
        subject = self._subject_of(name, newest, level, file)
        if name.endswith("-key") and not languages.KEY_FILE.fullmatch(subject.file):
            raise UnfitError(
                f"{name} is {languages.TITLES[newest.kind]}, and keys of streams are text or Avro"
            )
        first, *others = subject.language.messages(subject.schema) or ("",)
        return (
            replace(subject, message=message_of(self.registry, name, subject.schema) or first)
            if others
            else subject
        )

    def _subject_of(self, name: str, version: RegisteredSchema, level: str | None, file: str) -> Subject:
        if level not in LEVELS:
            raise UnfitError(f"{name} has the compatibility level {level}")
        types: dict[str, Schema] = {}
        for reference in version.references:
            shared = self._shared(reference)
            types |= {**shared.references, shared.name: shared.schema}
        file = self._unused_name(file)  # after its imports, which must keep their names
        try:
            schema = languages.of_kind(version.kind).parse(version.text, types, file)
        except SchemaError as error:
            raise UnfitError(f"{name} cannot be used: {error}") from None
        if not languages.FILE.fullmatch(file):
            raise UnfitError(f"{name} would be the file {file}, which the catalogue cannot name")
        if (listed := {reference.name for reference in version.references}) != set(schema.references):
            odd = ", ".join(sorted(listed ^ set(schema.references)))
            raise UnfitError(f"the references of {name} are not exactly the types that it names: {odd}")
        self._note_built_in(name, schema)
        return Subject(name=name, schema=schema, compatibility=level, file=file, references=types)

    def _note_built_in(self, name: str, schema: Schema) -> None:
        """Refuses a built-in import that is also a shared type: its reference would add a new version."""
        imported = _built_in_imports(schema)
        if shared := sorted(imported & {*self._known, *self.types}):
            raise UnfitError(
                f"{name} imports the registry's built-in {shared[0]}, which is a shared type in the catalogue"
            )
        self._built_in |= imported

    def _shared(self, reference: SchemaReference) -> Subject:
        """Return a referenced type. The catalogue has one version of each."""
        name = reference.name
        pin = Pin(subject=reference.subject, version=reference.version)
        if name in self._built_in:
            raise UnfitError(f"it references {name}, and other schemas import the registry's built-in file")
        newest, level = self._latest(pin.subject)
        is_newest = newest is not None and newest.version == pin.version
        is_managed = is_newest and pin.subject == name
        if shared := self._known.get(name) or self.types.get(name):
            is_same = is_managed and newest and is_version(self.registry, shared, newest, newest.references)
            if not (self.pins[name] == pin if name in self.pins else is_same):
                raise UnfitError(
                    f"it references {name} as version {pin.version} of {pin.subject}, and the catalogue has "
                    "another version of that type"
                )
            return shared
        version = newest if is_newest else self.registry.version(pin.subject, pin.version, hidden=True)
        if version is None:
            raise UnfitError(f"the registry has no version {pin.version} of {pin.subject}")
        file = languages.of_kind(version.kind).file_of(name) if version.kind in languages.TITLES else name
        if schema_paths.is_json(file) and "/" in file:
            raise UnfitError(
                f"it references {name}, and the catalogue registers JSON Schema references without slashes, "
                "so the next update would add a version"
            )
        shared = self._subject_of(name, version, level, file)
        if shared.schema.name != name or (file != name and name not in shared.schema.types):
            problem = (
                f"holds the type {shared.schema.name}, not {name}"
                if file != name
                else f"needs the file {name}, which exists"
            )
            raise UnfitError(f"the subject {pin.subject} {problem}")
        self.types[name] = shared
        if not is_managed:
            self.pins[name] = pin
        return shared

    def _unused_name(self, file: str) -> str:
        """Return a file name that is free, also on a case-insensitive file system."""
        stem, _, suffix = file.rpartition(".")
        stem = stem.lstrip(".")[:_LONGEST_STEM] or "schema"
        number = 1
        name = f"{stem}.{suffix}"
        while name.lower() in self._files:
            number += 1
            name = f"{stem}.{number}.{suffix}"
        self._files.add(name.lower())
        return name


def _built_in_imports(schema: Schema) -> set[str]:
    """Return the files that a schema imports without a reference, although they could be shared types."""
    language = languages.of_kind(schema.kind)
    if not language.has_forms:
        return set()
    _, imported = language.outline(schema.source, "")
    return set(imported) - set(schema.references)
