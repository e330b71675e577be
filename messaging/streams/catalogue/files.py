"""Reads `streams.yaml` and the files that it includes, and joins them into one document.

An entry means the same in every file: the paths of schemas count from the catalogue's folder, and only
`streams.yaml` has `defaults` and `stacks`. Defaults of a team's file would change an entry when it moves.
"""

import os
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from messaging import languages
from messaging.config.fields import Fault, Fields, written
from messaging.streams.catalogue import misplaced_keys, schema_paths, unnamed_files
from messaging.streams.catalogue import patterns as catalogue_patterns
from messaging.streams.catalogue.keys import CATALOGUE, DELETED, INCLUDE
from messaging.texts.documents import line_and_problem, read_yaml_with_lines
from messaging.texts.text import read_text

FILE = "streams.yaml"
SECTIONS = ("types", "streams", "topics", "services")
"""The keys below which every file may have entries."""
_ONLY_IN_ROOT = {
    "include": "Name the files there",
    "stacks": "Name the stacks there",
    "defaults": (
        "Move them there to cover all files. Or rename the key to `x-defaults: &defaults`, and add "
        "`<<: *defaults` to each entry that takes all these keys"
    ),
}

Keys = tuple[str, ...]


@dataclass(slots=True)
class CatalogueFiles:
    """The content of all files of a catalogue, and where each part is written."""

    document: Any = None
    """The root file's document, with the entries of the other files."""
    documents: dict[str, Any] = field(default_factory=dict)
    """The document of each file that could be read."""
    lines: dict[Keys, int] = field(default_factory=dict)
    homes: dict[Keys, str] = field(default_factory=dict)
    """The file of each entry that is not in the root file."""
    deleted: dict[str, tuple[str, int]] = field(default_factory=dict)
    """The file and line of each name in a list `deleted`."""
    patterns: tuple[str, ...] = ()
    included: list[str] = field(default_factory=list)
    """The files that the patterns match."""
    faults: set[tuple[str, int, str]] = field(default_factory=set)
    is_complete: bool = True
    """False if entries may be missing because of a fault."""

    def place(self, path: Keys) -> tuple[str, int]:
        """The file and line of a key. A missing key has those of its parent."""
        return self.homes.get(path[:2], FILE), _line(self.lines, path)


def read(folder: Path) -> CatalogueFiles:
    """Reads the files of the catalogue in a folder. It raises no error: the result has the faults."""
    files = CatalogueFiles()
    files.lines = _read_file(folder, FILE, files)
    files.document = root = misplaced_keys.without_anchors(files.documents.get(FILE))
    if not isinstance(root, dict):
        return files
    files.document = {
        key: {str(name): entry for name, entry in value.items()}
        if key in SECTIONS and isinstance(value, dict)
        else value
        for key, value in root.items()
    }
    faults: list[Fault] = []  # the catalogue's reader reports those of the root file
    files.patterns = INCLUDE.rule.read(Fields(root, faults), INCLUDE.path, INCLUDE.default)
    files.is_complete = not faults and root.keys() <= {key.path for key in CATALOGUE}
    _add_deleted(files, FILE, Fields(root, []), files.lines)
    files.included = [*dict.fromkeys(_included(folder, files))]
    for file in files.included:
        _include(folder, file, files)
    return files


def ambiguity(folder: Path, file: str, path: object) -> str:
    """The problem of a path in an included file that also fits another file beside it; empty if none."""
    if not isinstance(path, str) or path.startswith("/"):
        return ""
    top = schema_paths.plain(path)
    if not languages.FILE.fullmatch(top):
        return ""
    beside = (Path(file).parent / top).as_posix()
    both = (folder / top, folder / beside)
    if not all(map(os.path.isfile, both)) or os.path.samefile(*both):  # noqa: PTH121
        return ""
    return (
        f"is {path}, which fits two files. Write /{beside} for {folder.name}/{beside}, or /{top} for "
        f"{folder.name}/{top}"
    )


def yaml_files(folder: Path) -> list[str]:
    """The files that a catalogue can include."""
    return [
        file for file in unnamed_files.all_files(folder) if catalogue_patterns.is_yaml(file) and file != FILE
    ]


def _included(folder: Path, files: CatalogueFiles) -> Iterator[str]:
    present = yaml_files(folder) if files.patterns else []
    for number, pattern in enumerate(files.patterns):
        matches = catalogue_patterns.matching(pattern, present)
        yield from matches
        if not matches and (reason := _why_absent(folder, pattern, present)):
            files.is_complete = False
            problem = f"include has {pattern}, {reason}"
            files.faults.add((*files.place(("include", str(number))), problem))


def _why_absent(folder: Path, name: str, present: list[str]) -> str:
    """Why a pattern without a match is a fault; empty if it may be meant for files to come."""
    below = schema_paths.plain(name).removeprefix(f"{folder.name}/")
    if catalogue_patterns.matching(below, present):
        return f"but paths count from {folder.name}/. Write it as {written(below)}"
    if catalogue_patterns.has_wildcard(name):
        return ""
    if similar := catalogue_patterns.nearly_matching(name, present):
        return f"but the file is called {similar[0]}. Write it so"
    if schema_paths.plain(name) == FILE:
        return "which is this file. Take it out of the list"
    if any(file.startswith(f"{below}/") for file in present):
        return f"which is a folder. Write {below}/*.yaml"
    if similar := catalogue_patterns.nearly_matching(f"**/{below.removesuffix('.yaml')}.yaml", present):
        return f"but the file is called {similar[0]}. Write it so"
    return (
        f"but {folder.name}/ has no such .yaml or .yml file outside of history/ and linked folders. "
        "Put the file there, or take it out of the list"
    )


def _read_file(folder: Path, file: str, files: CatalogueFiles) -> dict[Keys, int]:
    """Adds a file's document or its fault, and returns its lines."""
    try:
        text = read_text(folder / file)
        if file != FILE and not (folder / file).resolve().is_relative_to(folder.resolve()):
            files.faults.add((file, 1, f"is a link that leaves {folder.name}/. Copy the file there"))
        files.documents[file], lines = read_yaml_with_lines(text)
    except (OSError, ValueError) as error:
        files.is_complete = False
        files.faults.add((file, *line_and_problem(1, f"cannot be read: {error}")))
        return {}
    return lines


def _include(folder: Path, file: str, files: CatalogueFiles) -> None:
    lines = _read_file(folder, file, files)
    document = misplaced_keys.without_anchors(files.documents.get(file))
    faults: list[Fault] = []
    fields = Fields(document, faults)
    for key, advice in _ONLY_IN_ROOT.items():
        fields.refuse(key, f"can only be in {FILE}. {advice}")
    _add_deleted(files, file, fields, lines)
    for key in SECTIONS:
        if fields.section(key).names():
            _add_entries(folder, files, (file, key), lines)
    fields.done()
    for fault in faults:
        files.is_complete = False
        problem = f"{'.'.join(fault.path) or 'the file'} {misplaced_keys.problem(fault, document)}"
        files.faults.add((file, _line(lines, fault.path), problem))


def _add_deleted(files: CatalogueFiles, file: str, fields: Fields, lines: Mapping[Keys, int]) -> None:
    for name in DELETED.rule.read(fields, DELETED.path, DELETED.default):
        files.deleted.setdefault(name, (file, _line(lines, (DELETED.path,))))


def _add_entries(
    folder: Path, files: CatalogueFiles, source: tuple[str, str], lines: Mapping[Keys, int]
) -> None:
    """Adds the entries below one key of an included file."""
    file, key = source
    if files.document.get(key) is None:
        files.document[key] = {}
    joined = files.document[key]
    if not isinstance(joined, dict):  # which is a fault of the root file
        files.is_complete = False
        return
    earlier = {schema_paths.plain(name): name for name in joined}
    repeated = set()
    for given, entry in files.documents[file][key].items():
        name = str(given)
        if first := earlier.get(schema_paths.plain(name)):
            other, line = files.place((key, first))
            problem = f"{key}.{name} is also in {folder.name}/{other}:{line}. Remove or rename one of them"
            files.faults.add((file, _line(lines, (key, name)), problem))
            files.is_complete = False
            repeated.add(name)
        else:
            joined[name] = entry
            files.homes[key, name] = file
            files.lines[key, name] = _line(lines, (key, name))
    for path, line in lines.items():
        if path[0] == key and path[1:] and path[1] not in repeated:
            files.lines[path] = line
            files.homes[path[:2]] = file


def _line(lines: Mapping[Keys, int], path: Keys) -> int:
    while path and path not in lines:
        path = path[:-1]
    return lines.get(path, 1)
