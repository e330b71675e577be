"""Restores a backup's schemas into a registry, with their ids and version numbers where it can.

Registries count ids up, and Apicurio's ignores the id of an import. So schemas are registered in the order of
their ids, with a filler for each unused one: that works in every registry that has no others.

A subject gets its whole history, whatever its compatibility level. A subject that already has a different
history stays as it is: the missing schemas are registered and deleted again, so that their ids stay readable.
"""

import json
import logging
from collections import Counter
from collections.abc import Collection, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from dataclasses import replace
from functools import cache
from itertools import accumulate, pairwise
from typing import Any

from messaging.languages.interface import AVRO, JSON, PROTOBUF
from messaging.registry.client import (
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
_MOST_SKIPPED = 500
"""No more ids or version numbers in a row are used up to reach a saved one."""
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
    # A topic's further subject with the same schema says which of its messages the topic has.
    newest = {
        name.rpartition("-")[0]: histories[name][-1]["id"]
        for name in chosen
        if name.endswith("-value") and histories[name]
    }
    chosen |= {
        name
        for name, versions in histories.items()
        for version in versions[-1:]
        if newest.get(name.rpartition("-")[0]) == version["id"]
    }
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


def _hidden_subject(kind: str) -> str:
    """Apicurio gives all schemas of a subject the language of its first."""
    return DELETED if kind == AVRO else f"{DELETED}-{kind.lower()}"


class _UnusableError(RegistryError):
    """The registry does not take a schema."""


class Schemas:
    """The restore of one backup's schemas into one registry."""

    def __init__(
        self,
        registry: RegistryClient,
        subjects: Sequence[dict[str, Any]],
        deleted: Sequence[dict[str, Any]],
        *,
        level: str | None = None,
        untouched: Collection[str] = (),
        spare: Mapping[int, dict[str, Any]] | None = None,
    ) -> None:
        """Compares the backup with the registry.

        Args:
            registry: where they go.
            subjects: the subjects to restore.
            deleted: schemas without a subject.
            level: the global compatibility level to set.
            untouched: subjects that must not change; their schemas only get ids.
            spare: the backup's other schemas by id. As fillers, they keep their ids for a later restore.
        """
        self._registry, self._by_id = registry, cache(registry.by_id)
        self._level = level if level and level != registry.compatibility() else None
        self._levels = {subject["subject"]: subject["compatibility"] for subject in subjects}
        histories = [(subject["subject"], subject["versions"]) for subject in subjects]
        histories += [(DELETED, [schema | {"version": schema["id"]}]) for schema in deleted]
        # A version may have a lower id than the one before it, if another subject had its schema first.
        ranked = [
            (highest, subject, version)
            for subject, versions in histories
            for highest, version in zip(
                accumulate((each["id"] for each in versions), max), versions, strict=True
            )
        ]
        self._versions = [
            (subject, version) for _, subject, version in sorted(ranked, key=lambda row: row[:2])
        ]
        self._spare = {**(spare or {}), **{version["id"]: version for _, version in self._versions}}
        self._known = registry.subjects()
        self._keeps = {subject["subject"] for subject in subjects if self._has_another_history(subject)} | {
            *untouched
        }
        """Subjects that are not changed."""
        self.missing: Counter[str] = Counter()
        """Number of versions that the registry lacks, by subject."""
        self._locations: dict[tuple[str, int], tuple[str, int]] = {}
        """Subject and version in the registry, by subject and version in the backup."""
        self.ids: dict[int, int] = {}
        """Schema ids in the registry, by those in the backup."""
        self._hidden: set[str] = set()
        for subject, version in self._versions:
            if (match := self._find(subject, version)) and not self._is_half_done(subject, version, match[1]):
                self._note(subject, version, *match)
            else:
                self.missing[subject] += 1
        self._new = sorted(
            {
                version["id"]
                for _, version in self._versions
                if version["id"] not in self.ids and not self._has(version)
            }
        )
        """The saved ids of schemas to which the registry has yet to give one."""
        self._next = self._first_free()
        """The id that the registry gives next; 0 if the saved ids cannot be kept."""

    def _first_free(self) -> int:
        is_blocked = any(old != new for old, new in self.ids.items()) or any(map(self._by_id, self._new))
        if is_blocked or not self._new:
            return 0
        lowest = self._new[0]
        below = range(lowest - 1, max(lowest - _MOST_SKIPPED, 0), -1)
        first = next((number + 1 for number in below if self._by_id(number)), 1)
        # An empty registry may begin anywhere: Confluent Cloud's begins at 100001.
        return lowest if lowest - first > _MOST_SKIPPED and not self._known else first

    @property
    def changing(self) -> set[int]:
        """The saved ids that are others in this registry, or are going to be."""
        gaps = (high - low for low, high in pairwise([self._next, *self._new]))
        is_counting = self._next and all(gap <= _MOST_SKIPPED for gap in gaps)
        waiting = set() if is_counting or not self.missing else {*self._new}
        return waiting | {old for old, new in self.ids.items() if old != new}

    def steps(self) -> Iterator[tuple[str, int]]:
        """Yield what `register` does, each with a number."""
        for subject, count in self.missing.items():
            yield (
                f"keep the messages of {subject} readable, and leave it as it is"
                if subject in self._keeps
                else f"register {subject}",
                count,
            )
        yield from ((f"set {subject} to {level}", 1) for subject, level in self.open_levels.items())
        yield f"set the global level to {self._level}", int(bool(self._level))
        yield "take other ids than in the backup; their messages get these, too", len(self.changing)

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
        with self._hidden_subjects():
            self._claim_ids()
            self._register_up_to()
        for subject, level in levels.items():
            self._registry.set_compatibility(subject, level)
        if self._level:
            self._registry.set_compatibility("", self._level)
        expected = self.changing
        self.missing.clear()
        if self.changing - expected:
            log.info("the registry gave schemas other ids than in the backup; their messages get these, too")

    def _claim_ids(self) -> None:
        """Registers each schema once, in the order of ids: Apicurio uses one up for every further version."""
        last: dict[str, int] = {}
        for subject, version in self._versions:
            number, before = version["version"], last.get(subject, 0)
            last[subject] = number
            if self._next and version["id"] >= self._next and (subject, number) not in self._locations:
                for _, *place in version["references"]:
                    self._register_up_to(*place)
                is_next = number == before + 1 and (not before or (subject, before) in self._locations)
                self._count_up_to(version["id"] + (not is_next))
                if is_next:
                    self._register(subject, version)
        if len(self._locations) < len(self._versions):
            self._count_up_to(max(self._spare) + 1)

    def _register_up_to(self, name: str = "", last: int = 0) -> None:
        """Registers what is missing of one subject up to a version, or of all subjects."""
        for subject, version in self._versions:
            is_wanted = not name or (subject == name and version["version"] <= last)
            if is_wanted and (subject, version["version"]) not in self._locations:
                for _, *place in version["references"]:
                    self._register_up_to(*place)
                self._register(subject, version)

    def _count_up_to(self, wanted: int) -> None:
        """Uses up the ids before a wanted one."""
        while self._next and 0 < wanted - self._next <= _MOST_SKIPPED:
            number = self._next
            filler = {
                "schema": json.dumps({"type": "fixed", "name": f"Unused{number}", "size": 1}),
                "references": [],
            }
            for schema in filter(None, (self._spare.get(number), filler)):
                with suppress(_UnusableError):
                    if self._next == number:
                        self._add(DELETED, schema)
            self._next = max(self._next, number + 1)

    def _register(self, subject: str, version: dict[str, Any]) -> None:
        try:
            target, new = self._add(self._target(subject), version)
        except _UnusableError as error:
            if subject != DELETED:
                raise
            # A schema that it references may be deleted for good.
            log.info(
                "deleted schema %s was not restored, so its messages cannot be read: %s", version["id"], error
            )
            return
        # A schema that is deleted and registered again keeps its id, and gets the next version number.
        for _ in range(
            min(version["version"] - new.version, _MOST_SKIPPED) if target == subject != DELETED else 0
        ):
            self._registry.delete_version(subject, new.version)
            self._registry.set_compatibility(subject, _NONE)  # Confluent's forgets it with the last version
            _, new = self._add(subject, version)
        self._note(subject, version, target, new)

    def _add(self, subject: str, version: dict[str, Any]) -> tuple[str, RegisteredSchema]:
        """Registers a schema; returns its subject and its entry there."""
        kind = kind_of(version)
        if subject == DELETED and (subject := _hidden_subject(kind)) not in self._hidden:
            self._registry.set_compatibility(subject, _NONE)
            self._hidden.add(subject)
        try:
            new = self._registry.register(subject, version["schema"], self._references(version), kind=kind)
        except UnreachableError:
            raise
        except RegistryError as error:
            raise _UnusableError(f"{subject}: {error}") from None
        self._next = self._next and max(self._next, new.id + 1)
        return subject, new

    @contextmanager
    def _hidden_subjects(self) -> Iterator[None]:
        """Deletes the subjects of deleted schemas afterwards, also those of a restore that was killed."""
        try:
            yield
        finally:
            for subject in self._hidden | ({*map(_hidden_subject, (AVRO, JSON, PROTOBUF))} & self._known):
                try:
                    self._registry.delete(subject)
                except RegistryError as error:
                    if error.code != REFERENCED:  # other schemas reference it, so it stays visible
                        raise

    def _is_half_done(self, subject: str, version: dict[str, Any], found: RegisteredSchema) -> bool:
        """Return whether a restore was killed before it had given this version its saved number."""
        return (
            found.version < version["version"]
            and self._target(subject) != DELETED
            and self._registry.versions(subject)[-1:] == (found.version,)
            and self._registry.compatibility(subject) == _NONE
        )

    def _has(self, version: dict[str, Any]) -> bool:
        """Return whether the registry has a schema under its saved id, with or without a subject."""
        old, kind = self._by_id(version["id"]), kind_of(version)
        is_same = old is not None and old.kind == kind and same(old.text, version["schema"], kind)
        return is_same and old is not None and set(old.references) == set(self._references(version))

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
        if self._has(version) and (old := self._by_id(version["id"])):
            return subject, replace(old, version=version["version"])
        schema = self._registry.find(_hidden_subject(kind), text, references, kind=kind, hidden=True)
        return (_hidden_subject(kind), schema) if schema else None

    def _references(self, version: dict[str, Any]) -> list[SchemaReference]:
        references = []
        for name, *old in version["references"]:
            subject, number = self._locations.get(tuple(old), old)
            references.append(SchemaReference(name=name, subject=subject, version=number))
        return references

    def _note(self, subject: str, version: dict[str, Any], target: str, schema: RegisteredSchema) -> None:
        self.ids[version["id"]] = schema.id
        self._locations[subject, version["version"]] = (target, schema.version)
