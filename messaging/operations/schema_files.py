"""Keeps the files that follow from the catalogue up to date: schema versions and documentation."""

import logging
from collections.abc import Collection
from pathlib import Path

from messaging import languages
from messaging.errors import CommandError
from messaging.registry.subject import Subject
from messaging.streams import rollbacks, schema_history, stream_docs
from messaging.streams.catalogue import loading, warnings
from messaging.texts.text import read_text

log = logging.getLogger(__name__)
_MOST_PAGE_BYTES = 128 * 1024**2


class SchemaFiles:
    """The catalogue of one project."""

    def __init__(self, project: Path) -> None:
        """Load the catalogue."""
        self._project = project
        self._folder = project / "schemas"
        self._catalogue = loading.load(self._folder)
        for warning in warnings.find(self._catalogue, self._folder, project):
            log.warning("%s", warning)
        self.subjects = {subject.name: subject for subject in self._catalogue.subjects}

    def unrecorded(self) -> dict[str, int]:
        """Return the subjects whose schemas are not recorded yet, with their next version."""
        next_versions = {}
        for name, subject in self.subjects.items():
            recorded = schema_history.versions(self._folder, name)
            if not schema_history.is_recorded(subject, recorded):
                next_versions[name] = len(recorded) + 1
        return next_versions

    def record(self, names: Collection[str], *, dry_run: bool = False) -> dict[str, str]:
        """Record the changed schemas of these subjects, or of all. Return the new files by subject."""
        if unknown := sorted(set(names) - self.subjects.keys()):
            known = ", ".join(self.subjects)
            raise CommandError(f"no stream has the subject {', '.join(unknown)}. There are: {known}")
        files = {}
        remarked: set[tuple[str, str]] = set()
        for name, version in self.unrecorded().items():
            if not names or name in names:
                subject = self.subjects[name]
                if dry_run:
                    suffix = languages.SUFFIXES[subject.schema.kind]
                    file = self._folder / schema_history.folder_of(name) / f"{version}{suffix}"
                else:
                    file = schema_history.record(self._folder, subject, version)
                files[name] = str(file.relative_to(self._project))
                for remark in self._remarks(subject):
                    if (subject.file, remark) not in remarked:  # a file may have several subjects
                        remarked.add((subject.file, remark))
                        log.info("%s: %s", subject.file, remark)
        self.log_unjudged(files)
        self.warn_of_rollbacks(files)
        return files

    def _remarks(self, subject: Subject) -> list[str]:
        # A stream's file may be a shared type, too, and its users know it only as that.
        shared = next(
            (
                other
                for other in self.subjects.values()
                if other.is_shared_type and other.file == subject.file
            ),
            subject,
        )
        users = [other for other in self.subjects.values() if shared.name in other.references]
        same_file = [other for other in self.subjects.values() if other.file == subject.file]
        growth = subject.language.growth_advice(
            shared.resolved_schema(),
            [user.resolved_schema() for user in users],
            {other.compatibility for other in (*same_file, *users)},
        )
        return [*subject.language.remarks(subject.schema), *growth]

    def log_unjudged(self, names: Collection[str]) -> None:
        """Name the latest changes of these subjects that only a registry can judge."""
        for name in names:
            if changes := "; ".join(self.subjects[name].unjudged):
                log.info("%s: not judged here: %s. The preview asks the registry", name, changes)

    def warn_of_rollbacks(self, names: Collection[str]) -> list[str]:
        """Warn of those subjects whose latest change is an incompatible rollback, and return them."""
        found = []
        for name in names:
            subject = self.subjects[name]
            recorded = schema_history.versions(self._folder, name)
            earlier = recorded[:-1] if schema_history.is_recorded(subject, recorded) else recorded
            if text := rollbacks.warning(subject, earlier):
                log.warning("%s", text)
                found.append(name)
        return found

    def update_docs(self, *, dry_run: bool) -> tuple[list[str], list[str]]:
        """Write outdated pages and delete obsolete ones. Return the names of both."""
        root = self._project
        refuse_own_pages(root)
        generated = stream_docs.generate(self._catalogue)
        pages = root / stream_docs.FOLDER
        existing = {str(file.relative_to(root)) for file in pages.glob("*.md") if _is_generated(file)}
        outdated = sorted(name for name, text in generated.items() if not _holds(root / name, text))
        obsolete = sorted(existing - set(generated))
        if not dry_run:
            for name in outdated:
                (root / name).parent.mkdir(parents=True, exist_ok=True)
                (root / name).write_text(generated[name], encoding="utf-8")
            for name in obsolete:
                (root / name).unlink()
        return outdated, obsolete


def refuse_own_pages(project: Path) -> None:
    """Refuse to go on if a user's own file has the name of a generated page."""
    names = (stream_docs.STREAMS_PAGE, stream_docs.KEYS_PAGE, stream_docs.ASYNCAPI_FILE)
    pages = {name: project / name for name in names}
    if own := [name for name, page in pages.items() if page.exists() and not _is_generated(page)]:
        raise CommandError(
            f"generated pages would overwrite files of your own: {', '.join(own)}. Nothing was changed. "
            "Rename or delete them, and run the command again"
        )


def _is_generated(page: Path) -> bool:
    """Return whether a page was generated. A file that cannot be read is the user's own."""
    try:
        return stream_docs.is_generated(page.name, read_text(page, _MOST_PAGE_BYTES))
    except (OSError, ValueError):
        return False


def _holds(file: Path, text: str) -> bool:
    """Return whether a file has this text, with any line endings."""
    try:
        return read_text(file, 4 * len(text.encode()) + 4).replace("\r\n", "\n") == text
    except (OSError, ValueError):
        return False
