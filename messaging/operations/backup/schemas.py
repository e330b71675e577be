"""Restores a backup's schemas into a registry, and maps their old ids to the new ones.

A subject gets its whole history, whatever its compatibility level. A subject that already has a different
history stays as it is: the missing schemas are registered and deleted again, so that their ids stay readable.
"""

import logging
from collections import Counter
from collections.abc import Collection, Iterator, Mapping, Sequence
from contextlib import contextmanager
from typing import Any

from messaging.registry.client import (
    AVRO,
    JSON,
    PROTOBUF,
    REFERENCED,
    RegisteredSchema,
    RegistryClient,
    RegistryError,
    SchemaReference,
    UnreachableError,
    same,
)

log = logging.getLogger(__name__)

DELETED = "messaging-deleted-schemas"
"""The subject of schemas that only old records use; it is itself deleted after each restore."""
_NONE = "NONE"
_UNUSED_IDS = 1 << 30
"""Above all ids that registries give: a record with such an id has no schema."""


class NewIds(Mapping[int, int]):
    """New schema ids by old ones; an id that the backup does not know becomes one that no schema has."""

    def __init__(self, known: Mapping[int, int]) -> None:
        self._known = known

    def __getitem__(self, old: int) -> int:
        if old in self._known:
            return self._known[old]
        return old + _UNUSED_IDS if 0 < old < _UNUSED_IDS else old

    def __iter__(self) -> Iterator[int]:
        return iter(self._known)

    def __len__(self) -> int:
        return len(self._known)


def needed(
    subjects: Sequence[dict[str, Any]],
    deleted: Sequence[dict[str, Any]],
    names: Collection[str],
    ids: Collection[int],
) -> tuple[list[dict[str, Any]], list[dict[str, Any]]]:
    """The subjects and deleted schemas of a backup with these names or ids, and all that they reference."""
    histories = {subject["subject"]: subject["versions"] for subject in subjects}
    of_ids = {version["id"]: subject for subject, versions in histories.items() for version in versions}
    chosen = {name for name in names if name in histories}
    known = {version["id"] for name in chosen for version in histories[name]}
    chosen |= {of_ids[number] for number in ids if number in of_ids and number not in known}
    gone = [schema for schema in deleted if schema["id"] in ids]
    waiting = [*gone, *(version for name in chosen for version in histories[name])]
    while waiting:
        for _, subject, _ in waiting.pop()["references"]:
            if subject in histories and subject not in chosen:
                chosen.add(subject)
                waiting += histories[subject]
    return [subject for subject in subjects if subject["subject"] in chosen], gone


def kind_of(version: dict[str, Any]) -> str:
    """Return the language of a schema, which early backups do not name."""
    text = version["schema"]
    guessed = AVRO if text.lstrip()[:1] in {"{", "[", '"'} else PROTOBUF
    return str(version.get("type") or (JSON if guessed == AVRO and '"$schema"' in text else guessed))


class Schemas:
    """The restore of one backup's schemas into one registry."""

    def __init__(
        self, registry: RegistryClient, subjects: Sequence[dict[str, Any]], deleted: Sequence[dict[str, Any]]
    ) -> None:
        """Compares the backup with the registry; `deleted` are schemas without a subject."""
        self._registry = registry
        self._levels = {subject["subject"]: subject["compatibility"] for subject in subjects}
        live = [(subject["subject"], version) for subject in subjects for version in subject["versions"]]
        self._versions = sorted(
            [*live, *((DELETED, schema | {"version": schema["id"]}) for schema in deleted)],
            key=lambda pair: (pair[1]["id"], pair[0]),
        )
        self._known = registry.subjects()
        self._keeps = {subject["subject"] for subject in subjects if self._has_another_history(subject)}
        """Subjects with a different history, which are not changed."""
        self.missing: Counter[str] = Counter()
        """Number of versions that the registry lacks, by subject."""
        self._locations: dict[tuple[str, int], tuple[str, int]] = {}
        """Subject and version in the registry, by subject and version in the backup."""
        self.ids: dict[int, int] = {}
        """Schema ids in the registry, by those in the backup."""
        for subject, version in self._versions:
            if match := self._find(subject, version):
                self._note(subject, version, *match)
            else:
                self.missing[subject] += 1

    @property
    def open_levels(self) -> dict[str, str]:
        """The backup's compatibility levels of subjects that an interrupted restore has left at NONE."""
        return {
            subject: level
            for subject, level in self._levels.items()
            if subject in self._known
            and subject not in self._keeps
            and level not in (None, _NONE)
            and self._registry.compatibility(subject) == _NONE
        }

    def register(self) -> None:
        """Registers the missing schemas, the oldest first."""
        levels = self.open_levels
        for subject in self.missing.keys() - self._keeps - {DELETED}:
            levels[subject] = self._levels[subject]
            if subject in self._known and (today := self._registry.compatibility(subject)) != _NONE:
                levels[subject] = today or levels[subject]
            self._registry.set_compatibility(subject, _NONE)
        with self._deleted_subject():
            for subject, version in self._versions:
                if (subject, version["version"]) not in self._locations:
                    self._register(subject, version)
        for subject, level in levels.items():
            self._registry.set_compatibility(subject, level)
        self.missing.clear()

    def _register(self, subject: str, version: dict[str, Any]) -> None:
        target, references = self._target(subject), self._references(version)
        try:
            new = self._registry.register(target, version["schema"], references, kind=kind_of(version))
        except RegistryError as error:
            if subject != DELETED or isinstance(error, UnreachableError):
                raise
            # A schema that it references may be deleted for good.
            log.info(
                "deleted schema %s was not restored, so its messages cannot be read: %s", version["id"], error
            )
        else:
            self._note(subject, version, target, new)

    @contextmanager
    def _deleted_subject(self) -> Iterator[None]:
        """Keeps the subject of deleted schemas visible while schemas are registered there."""
        if not any(self._target(subject) == DELETED for subject in self.missing):
            yield
            return
        self._registry.set_compatibility(DELETED, _NONE)
        try:
            yield
        finally:
            try:
                self._registry.delete(DELETED)
            except RegistryError as error:
                if error.code != REFERENCED:  # other schemas reference it, so it stays visible
                    raise

    def _has_another_history(self, subject: dict[str, Any]) -> bool:
        """Return whether the registry's history is anything but the beginning of the backup's."""
        name = subject["subject"]
        if name not in self._known:
            return False
        registered = [self._registry.version(name, number) for number in self._registry.versions(name)]
        kept = subject["versions"]
        return len(registered) > len(kept) or any(
            registered is None or not same(registered.text, version["schema"], kind_of(version))
            for registered, version in zip(registered, kept, strict=False)
        )

    def _target(self, subject: str) -> str:
        return DELETED if subject in self._keeps else subject

    def _find(self, subject: str, version: dict[str, Any]) -> tuple[str, RegisteredSchema] | None:
        """Return the subject that has the schema in the registry, and its entry there."""
        text, references, kind = version["schema"], self._references(version), kind_of(version)
        if subject in self._known and (schema := self._registry.find(subject, text, references, kind=kind)):
            return subject, schema
        if self._target(subject) != DELETED:
            return None
        old = self._registry.by_id(version["id"])
        if old and old.kind == kind and same(old.text, text, kind) and set(old.references) == set(references):
            return DELETED, old
        schema = self._registry.find(DELETED, text, references, kind=kind, hidden=True)
        return (DELETED, schema) if schema else None

    def _references(self, version: dict[str, Any]) -> list[SchemaReference]:
        references = []
        for name, *old in version["references"]:
            subject, number = self._locations.get(tuple(old), old)
            references.append(SchemaReference(name=name, subject=subject, version=number))
        return references

    def _note(self, subject: str, version: dict[str, Any], target: str, schema: RegisteredSchema) -> None:
        self.ids[version["id"]] = schema.id
        self._locations[subject, version["version"]] = (target, schema.version)
