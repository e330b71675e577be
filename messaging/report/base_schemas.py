"""Compares a change's schemas with the base's versions, because a change can rewrite its own history."""

from collections.abc import Iterator, Sequence
from pathlib import Path

from messaging.errors import SchemaError
from messaging.languages.compatibility import Version
from messaging.registry.other_level import level_key
from messaging.registry.subject import Subject
from messaging.report.preview import Diagnostic
from messaging.streams import rollbacks, schema_history
from messaging.streams.catalogue import loading


def findings(before: Path, after: Path) -> Iterator[Diagnostic]:
    """Yields errors for breaking changes between two schemas' folders, and warnings for rollbacks."""
    olds = _subjects(before)
    for name, subject in _subjects(after).items():
        if subject.compatibility == "NONE":
            continue
        try:
            versions = schema_history.versions(before, name)
            if name in olds and not schema_history.is_recorded(olds[name], versions):
                versions = (*versions, Version(len(versions) + 1, olds[name].resolved_schema()))
            if not schema_history.is_recorded(subject, versions):
                yield from _judged(subject, versions)
        except (schema_history.HistoryError, SchemaError) as error:
            yield Diagnostic(severity="warning", text=f"{name} was not compared with the base: {error}")


def _subjects(folder: Path) -> dict[str, Subject]:
    try:
        return {subject.name: subject for subject in loading.load(folder).subjects}
    except loading.CatalogueError:  # there is no catalogue, or its preview reports the faults
        return {}


def _judged(subject: Subject, versions: Sequence[Version]) -> Iterator[Diagnostic]:
    for reason in rollbacks.refusals(subject, versions):
        text = (
            f"{subject.name} must stay {subject.compatibility} compatible with the base's versions: "
            f"{reason}. If these were never deployed, or consumers can handle the break, set "
            f"`{level_key(subject)}: NONE`, and put the level back in a later change: "
            "docs/streams.md#breaking-changes"
        )
        yield Diagnostic(severity="error", text=text)
    if text := rollbacks.warning(subject, versions):
        yield Diagnostic(severity="warning", text=text)
