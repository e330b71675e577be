"""Takes streams out of a project's files: their entries, their schemas and their recorded versions.

It never adds a name to `deleted`, so a preview still refuses to delete a deployed stream.
"""

import re
import shutil
from collections.abc import Collection, Iterable, Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

from messaging.errors import CommandError
from messaging.stack.project import mapping, read_mapping, text_in
from messaging.streams import schema_history
from messaging.streams.catalogue import files as catalogue_files
from messaging.streams.catalogue import loading, schema_paths, unnamed_files
from messaging.texts.documents import read_yaml_with_lines

_PARTS = ("key", "value")
_EXAMPLES = frozenset({"sensor-data", "device-states"})
_ABOUT_EXAMPLES = re.compile(r"(?m)^# These two are examples: .*\n")
"""A new project's comment, which is wrong once either example is gone."""


@dataclass(frozen=True, slots=True)
class Removal:
    """The new texts of the catalogue's files, and the files and folders that go, from the schemas' folder."""

    texts: Mapping[str, str]
    paths: tuple[str, ...]

    def apply(self, folder: Path) -> None:
        """Change the files."""
        try:
            for file, text in self.texts.items():
                (folder / file).write_text(text, encoding="utf-8")
            for path in (folder / name for name in self.paths):
                if path.is_dir() and not path.is_symlink():
                    shutil.rmtree(path)
                else:
                    path.unlink()
        except OSError as error:
            raise CommandError(f"cannot change {folder}: {error}. Fix that, and run this again") from None


def plan(folder: Path, names: Collection[str]) -> Removal:
    """Plan the removal, and try it on a copy. A stream's entry may have been removed by hand already."""
    root = read_mapping(folder / loading.FILE)
    sources = catalogue_files.read(folder)
    if sources.faults:
        loading.load(folder)  # raises an error with all faults
    document = sources.document or root
    streams = mapping(document.get("streams"))
    kept = {name: entry for name, entry in streams.items() if name not in names}
    recorded = schema_history.subjects(folder)
    if unknown := [name for name in names if name not in streams and f"{name}-value" not in recorded]:
        raise CommandError(
            f"there is no stream {', '.join(unknown)}. There are: {', '.join(map(str, streams))}"
        )
    if not kept and not document.get("topics"):
        raise CommandError(
            f"a catalogue needs a stream or a topic. First add your own to {folder / loading.FILE}"
        )
    used = {
        *_files([*kept.values(), document.get("defaults")]),
        *(schema_paths.plain(str(file)) for file in mapping(document.get("types"))),
    }
    entries = [streams.get(name, {"key": f"{name}-key.avsc", "value": f"{name}.avsc"}) for name in names]
    files = set(_files(entries)).intersection(unnamed_files.all_files(folder)) - used
    subjects = {f"{name}-{part}" for name in names for part in _PARTS}.intersection(recorded)
    removal = Removal(
        _texts(folder, sources.documents, names),
        (*sorted(files), *map(schema_history.folder_of, sorted(subjects))),
    )
    with TemporaryDirectory() as scratch:
        copy = Path(scratch, folder.name)
        try:
            shutil.copytree(folder, copy, ignore_dangling_symlinks=True)
            removal.apply(copy)
            loading.load(copy)
        except (loading.CatalogueError, OSError) as error:
            raise CommandError(f"nothing was changed. Without {', '.join(names)}, {error}") from None
    return removal


def _texts(folder: Path, documents: Mapping[str, Any], names: Collection[str]) -> dict[str, str]:
    """Return the new text of each file that changes."""
    texts = {}
    for file, document in documents.items():
        text = before = text_in(folder / file)
        streams = mapping(mapping(document).get("streams"))
        if leaving := streams.keys() & names:
            kept = {name: entry for name, entry in streams.items() if name not in names}
            text = _without(file, text, leaving, {**document, "streams": kept})
        if _EXAMPLES.intersection(names):
            text = _ABOUT_EXAMPLES.sub("", text)
        if text != before:
            texts[file] = text
    return texts


def _files(entries: Iterable[object]) -> Iterator[str]:
    return (schema_paths.plain(str(mapping(entry).get(part))) for entry in entries for part in _PARTS)


def _without(file: str, text: str, names: Collection[str], expected: Mapping[str, Any]) -> str:
    """Cut entries out of the text, so that the others keep their comments and layout."""
    lines = text.splitlines(keepends=True)
    with suppress(ValueError, KeyError):
        starts = read_yaml_with_lines(text)[1]
        cut = {number for name in names for number in _entry(lines, starts["streams", name] - 1)}
        if names and not expected["streams"]:
            cut.add(starts["streams",] - 1)
        rest = "".join(line for number, line in enumerate(lines) if number not in cut)
        if not text.endswith("\n\n"):
            rest = rest.rstrip("\n") + "\n"
        if {"streams": {}, **mapping(read_yaml_with_lines(rest)[0])} == expected:
            return rest
    raise CommandError(
        f"nothing was changed: in {file}, other entries share a line or a YAML anchor with "
        f"{', '.join(sorted(names))}. Take these out by hand, and run the command again for their files"
    )


def _entry(lines: list[str], start: int) -> range:
    """Return the lines of the entry at `start`, with the comments above it and the empty lines below."""
    margin = " " * (len(lines[start]) - len(lines[start].lstrip()))
    end = start + 1
    for number in range(end, len(lines)):
        line = lines[number]
        if line.startswith(f"{margin} ") or (not line.strip() and number == end):
            end = number + 1
        elif line.strip() and not line.lstrip().startswith("#"):
            break
    while start and lines[start - 1].startswith(f"{margin}#"):
        start -= 1
    return range(start, end)
