"""Lists the versions that give an empty Schema Registry a catalogue's schemas with their history."""

from dataclasses import replace
from pathlib import Path

from messaging.languages.interface import Schema
from messaging.languages.references import referenced
from messaging.registry.subject import Pin, Subject
from messaging.streams import schema_history
from messaging.streams.model import Catalogue


def in_order(folder: Path, catalogue: Catalogue) -> tuple[Subject, ...]:
    """All versions of all subjects, each after its earlier versions and the types that it references.

    A stream's last version is its present schema, also if that is not recorded yet. Pinned types are
    included, because nobody else registers them there.
    """
    versions = _Versions(catalogue)
    for subject in catalogue.subjects:
        for earlier in _earlier(folder, subject):
            *companions, _ = subject.with_companion()
            for member in (*companions, subject):
                versions.add(replace(earlier, name=member.name, compatibility=member.compatibility))
    for subject in catalogue.registered:
        versions.add(subject)
    return tuple(versions.ordered)


def _earlier(folder: Path, subject: Subject) -> list[Subject]:
    """The recorded versions that differ from the present schema.

    A registry has each schema once in a subject, so one that a rollback brought back has its last place.
    """
    versions = schema_history.versions(folder, subject.name)
    recorded = [version.schema for version in versions if version.schema.kind == subject.schema.kind]
    wholes = [*recorded, subject.resolved_schema()]
    return [
        _restored(subject, whole) for place, whole in enumerate(recorded) if whole not in wholes[place + 1 :]
    ]


def _restored(subject: Subject, whole: Schema) -> Subject:
    """A recorded version. In Avro it contains its shared types; in other languages it references them."""
    references: dict[str, Schema] = referenced(whole, whole.types)  # type: ignore[arg-type]
    schema = subject.language.read(whole.source, references, subject.schema.name)
    message = subject.message if subject.message in subject.language.messages(schema) else ""
    return replace(subject, schema=schema, references=references, message=message)


class _Versions:
    """Collects versions, each once."""

    def __init__(self, catalogue: Catalogue) -> None:
        self.ordered: list[Subject] = []
        self._wholes: dict[str, list[Schema]] = {}
        self._levels = {type_.name: type_.compatibility for type_ in catalogue.types}
        self._pinned = {type_.name: pin.subject for type_, pin in catalogue.pinned}

    def add(self, version: Subject) -> int:
        """Add a version after the types that it references; return its number in its subject."""
        wholes = self._wholes.setdefault(version.name, [])
        whole = replace(version, message="").resolved_schema()
        if whole not in wholes:
            pins = {}
            for name, schema in version.references.items():
                shared = Subject(
                    name=self._pinned.get(name, name),
                    schema=schema,
                    compatibility=self._levels.get(name, "NONE"),
                    references=referenced(schema, version.references),
                )
                number = self.add(shared)
                if name in self._pinned:
                    pins[name] = Pin(subject=shared.name, version=number)
            wholes.append(whole)
            self.ordered.append(replace(version, pins=pins))
        return wholes.index(whole) + 1
