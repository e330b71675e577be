"""Compares the schemas of a catalogue with their recorded versions."""

from collections.abc import Collection
from dataclasses import replace

from messaging.errors import SchemaError
from messaging.languages.compatibility import Version, unjudged
from messaging.registry import other_level
from messaging.registry.subject import Subject
from messaging.streams import rollbacks, schema_history
from messaging.streams.catalogue import schema_paths
from messaging.streams.catalogue.schemas import SchemaReader
from messaging.streams.model import Catalogue


class VersionReader(SchemaReader):
    """The part of the catalogue's reader that checks new schemas and the history."""

    def _compare_with_history(self, catalogue: Catalogue) -> None:
        owners = {f"{name}-{part}" for name in catalogue.deleted_anywhere for part in ("key", "value")}
        for subject in catalogue.subjects:
            try:
                recorded = schema_history.versions(self._folder, subject.name)
            except schema_history.HistoryError as error:
                self.faults |= set(error.faults)
                return  # the types inside these versions are unknown
            # a type that is no longer shared may be inside old versions
            owners |= {subject.name} | {name for version in recorded for name in version.schema.types}
            if not schema_history.is_recorded(subject, recorded):
                self._check_new_schema(subject, recorded)
            elif recorded[1:]:
                self._unjudged[subject.name] = (
                    *unjudged(subject.compatibility, recorded[-1].schema, recorded[:-1]),
                )
        recorded_subjects = schema_history.subjects(self._folder)
        owners |= self._refuse_moved_types(catalogue, recorded_subjects)
        if self._has_unread_schema:  # its subject, and the types inside its versions, are unknown
            return
        for name in recorded_subjects:
            if name not in owners:
                advice = self._unless_lost(
                    "add its stream, or list the stream under `deleted` to delete its messages. If no stack "
                    "has that stream, remove this folder"
                )
                problem = f"holds versions of a subject that no stream has. {advice}"
                self.faults.add((schema_history.folder_of(name), 1, problem))

    def _unless_lost(self, advice: str) -> str:
        """The advice for something unused. A lost file that a wildcard included is no fault of its own."""
        if self._files.patterns:
            return f"If an included file is missing, put it back. Otherwise {advice}"
        return advice[0].upper() + advice[1:]

    def _refuse_moved_types(self, catalogue: Catalogue, recorded: Collection[str]) -> set[str]:
        """Finds shared types that would get new subjects with their new paths; returns the old subjects."""
        left = sorted(set(recorded) - self._types.keys())
        moved = set()
        for type_ in catalogue.types:
            olds = [name for name in left if schema_paths.may_have_had(type_.file, name)]
            if olds and type_.name not in recorded:
                moved |= {*olds}
                self._fault(("types", type_.file), _moved(type_, olds, self._folder.name))
        return moved

    def _check_new_schema(self, subject: Subject, recorded: tuple[Version, ...]) -> None:
        """Checks a new schema: whether it is valid, and compatible with the recorded versions."""
        try:
            text, name = self._linked(subject.file, is_shared=subject.is_shared_type)
            subject.language.parse(text, self._known(subject.schema.kind), name)
            schema = subject.resolved_schema()
            reasons = rollbacks.refusals(subject, recorded)
            self._unjudged[subject.name] = (*unjudged(subject.compatibility, schema, recorded),)
        except SchemaError as error:
            self.faults |= {(subject.file, line, problem) for line, problem in error.faults}
            return
        for breach in reasons:
            problem = (
                f"{subject.name} must stay {subject.compatibility} compatible: {breach}. "
                f"{other_level.new_name_advice(subject)}: docs/streams.md#breaking-changes"
            )
            self.faults.add((subject.file, 1, problem))

    def _with_unjudged(self, subjects: tuple[Subject, ...]) -> tuple[Subject, ...]:
        return tuple(replace(subject, unjudged=self._unjudged.get(subject.name, ())) for subject in subjects)


def _moved(type_: Subject, olds: list[str], folder: str) -> str:
    """The refusal of a shared type whose file may have had one of these subjects."""
    subjects = " or ".join(f"`subject: {name}`" for name in olds)
    keep = f"add {subjects} to its entry" if schema_paths.is_json(type_.file) else "move the file back"
    histories = ", ".join(f"{folder}/{schema_history.folder_of(name)}" for name in olds)
    return (
        f"would get the new subject {type_.name}, and no file has the subject {' or '.join(olds)} any more. "
        f"To keep that subject and its versions, {keep}. To start a new subject, remove {histories}"
    )
