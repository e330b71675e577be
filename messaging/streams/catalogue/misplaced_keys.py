"""Says where a key belongs that the catalogue has, but at another level. Pure."""

import re
from collections.abc import Iterable, Iterator, Mapping
from functools import cache
from typing import Any

from messaging.config.fields import Fault
from messaging.config.rules import Key
from messaging.streams.catalogue.keys import CATALOGUE, DEFAULTS, ENVIRONMENTS, FOR_ANCHORS
from messaging.texts.slips import squashed

Keys = tuple[str, ...]
UNKNOWN = "is not known. "
_ANY = "N"
_TOP = {key.path: key for key in CATALOGUE}


def problem(fault: Fault, document: object) -> str:
    """The problem of a fault; for a key at the wrong level, with its right place."""
    if by_stack := _settings_by_stack(fault.path, document):
        return f"cannot differ by stack here. Each stack's value belongs at {by_stack}"
    if not fault.problem.startswith(UNKNOWN):
        return fault.problem
    *parents, name = fault.path
    similar = re.search(r"Did you mean (\S+)\?", fault.problem)
    if similar and squashed(similar[1]) == squashed(name):
        return fault.problem
    if parents == [] and (section := _section_of_entry(document, name)):
        return f"is not known here. If it is an entry, indent it below `{section}:`"
    if places := _places(tuple(parents), name):
        return f"is not known here. It belongs at {' or '.join(places)}"
    if parents == [] and not similar:
        return f"{fault.problem}. If it only holds YAML anchors, call it {FOR_ANCHORS}{name.lstrip('._')}"
    return fault.problem


def without_anchors(document: object) -> object:
    """A file's document without the keys that only hold YAML anchors."""
    if not isinstance(document, dict):
        return document
    return {key: value for key, value in document.items() if not str(key).startswith(FOR_ANCHORS)}


def indented(document: Mapping[str, Any]) -> Iterator[Fault]:
    """Yields a fault for each top-level key that is written as if it were a stream or a topic."""
    for section in ("streams", "topics"):
        entries = document.get(section)
        for name, entry in entries.items() if isinstance(entries, Mapping) else ():
            if name in _TOP and not (isinstance(entry, Mapping) and "purpose" in entry):
                yield Fault((section, name), f"is no entry. It belongs at {_at_top(name)}")


def _settings_by_stack(path: Keys, document: object) -> str:
    """The place for `settings: {dev: {…}}` and `settings: {NAME: {dev: …}}`; empty for any other key."""
    value = document
    for key in path:
        value = value.get(key) if isinstance(value, Mapping) else None
    if path[-2:-1] != ("settings",) or "environments" in path[:-2] or not isinstance(value, Mapping):
        return ""
    below = f"STACK.settings.{path[-1]}" if "." in path[-1] else f"{path[-1]}.settings"
    return ".".join((*path[:-2], "environments", below))


def _at_top(key: str) -> str:
    return f"the top of the file, as `{key}:` without indent"


def _section_of_entry(document: object, name: str) -> str:
    entry = document.get(name) if isinstance(document, Mapping) else None
    if not isinstance(entry, Mapping) or "purpose" not in entry:
        return ""
    return "streams" if "value" in entry else "topics"


def _places(parents: Keys, name: str) -> list[str]:
    """The paths of the keys with this name: in the same entry, or else at the top of a file."""
    entry = parents[:1] if parents[:1] == (DEFAULTS.path,) else parents[:2]
    below = parents[len(entry) :]
    fitting = _by_name(parents[0]).get(squashed(name), []) if parents else []
    if fitting:
        nearest = [path for path in fitting if path[:1] == below[:1]] or fitting
        return [".".join((*entry, *_filled(path, below))) for path in nearest]
    top = next((key for key in _TOP if squashed(key) == squashed(name)), "")
    if parents:
        return [_at_top(top)] if top else []
    paths = _by_name("streams").get(squashed(name), [])
    shared = [path for path in paths if path in _by_name(DEFAULTS.path).get(squashed(name), [])]
    return [
        ".".join((*start, *_filled(path, ())))
        for start, chosen in ((("streams", "NAME"), paths), ((DEFAULTS.path,), shared))
        for path in chosen[:1]
    ]


def _filled(path: Keys, given: Keys) -> Iterator[str]:
    """A path with the names that the user has given on the way, or with placeholders."""
    for number, key in enumerate(path):
        if key != _ANY:
            yield key
        elif given[:number] == path[:number] and given[number:]:
            yield given[number]
        else:
            yield "STACK" if path[number - 1] == "environments" else "NAME"


@cache
def _by_name(section: str) -> dict[str, list[Keys]]:
    """The paths within a section's entries, the shortest first: by last key, and as one dotted key."""
    paths: dict[str, list[Keys]] = {}
    for path in sorted(_paths(_TOP[section].rule.keys, ()), key=len):
        for name in {squashed(path[-1]), squashed("".join(path))}:
            paths.setdefault(name, []).append(path)
    return paths


def _paths(keys: Iterable[Key], parent: Keys) -> Iterator[Keys]:
    for key in keys:
        path = (*parent, key.path)
        yield path
        if key.path == "environments":
            yield from ((*path, environment) for environment in ENVIRONMENTS)
        yield from _paths(key.rule.keys, (*path, _ANY) if key.rule.is_named else path)
