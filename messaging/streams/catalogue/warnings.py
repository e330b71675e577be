"""Finds what a valid catalogue leaves out, perhaps by mistake: files, patterns and stacks."""

import re
from collections.abc import Iterator, Sequence
from pathlib import Path

from messaging.streams.catalogue import files as catalogue_files
from messaging.streams.catalogue import misplaced_keys, stacks
from messaging.streams.catalogue import patterns as catalogue_patterns
from messaging.streams.catalogue.files import FILE, SECTIONS
from messaging.streams.catalogue.service_rights import near_misses
from messaging.streams.model import Catalogue
from messaging.texts.documents import read_yaml_with_lines
from messaging.texts.phrases import first_few
from messaging.texts.text import read_text


def find(catalogue: Catalogue, folder: Path, project: Path) -> list[str]:
    """All warnings about the catalogue in a folder."""
    return [
        *about_files(folder, catalogue.include),
        *stacks.unknown_stacks(catalogue, stacks_of(project)),
        *near_misses(catalogue),
    ]


def stacks_of(project: Path) -> set[str]:
    """The stacks that have a file in a project's folder."""
    files = (file for file in project.glob("Pulumi.*.*") if catalogue_patterns.is_yaml(file.name))
    return {file.stem.removeprefix("Pulumi.") for file in files}


def about_files(folder: Path, patterns: Sequence[str]) -> Iterator[str]:
    """Yields a warning for each pattern without a file, and for each catalogue that nothing includes."""
    files = catalogue_files.yaml_files(folder)
    included: set[str] = set()
    for pattern in patterns:
        matches = catalogue_patterns.matching(pattern, files)
        included.update(matches)
        if not matches and catalogue_patterns.has_wildcard(pattern):
            yield (
                f"{folder.name}/{FILE} includes {pattern}, which matches no file below {folder.name}/. "
                "Correct the pattern, or remove it"
            )
    unread = (file for file in files if file not in included and _is_catalogue(folder / file))
    yield from first_few(
        {
            file: f"{folder.name}/{file} looks like a catalogue, but is not read. {_advice(file, patterns)}"
            for file in unread
        }
    )


def _advice(file: str, patterns: Sequence[str]) -> str:
    if catalogue_patterns.nearly_matching(FILE, [file]):
        return f"The catalogue's main file must be called {FILE}"
    for pattern in patterns:
        if catalogue_patterns.nearly_matching(pattern, [file]):
            return f"It differs from {pattern} in case or in its suffix. Rename it, or add it to `include`"
    return f"Add it to `include` in {FILE}, or move it out of the folder"


def _is_catalogue(file: Path) -> bool:
    text = ""
    try:
        text = read_text(file)
        document = read_yaml_with_lines(text)[0] if re.search("|".join(SECTIONS), text) else None
    except (OSError, ValueError):
        return bool(re.search(r"(?m)^(streams|topics):", text))
    document = misplaced_keys.without_anchors(document)
    if not isinstance(document, dict):
        return False
    sections = {key for key in SECTIONS if document.get(key) and isinstance(document[key], dict)}
    return bool(sections & {"streams", "topics"} or (sections and document.keys() <= {*SECTIONS, "deleted"}))
