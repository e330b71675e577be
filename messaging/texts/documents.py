"""Reads YAML and JSON documents within limits, with the position of a mistake in the message.

docs/reference/configuration.md lists the limits.
"""

import json
import re
from collections.abc import Iterator
from dataclasses import dataclass, field
from functools import cache, partial
from pathlib import Path
from typing import Any

from messaging.texts import yaml_advice
from messaging.texts.text import MAX_FILE_BYTES, MIB, LimitError, read_text

MAX_YAML_DEPTH = 64
MAX_YAML_VALUES = 1_000_000
"""Keys, scalars, lists and mappings together. An alias counts as everything that it repeats."""
MAX_JSON_DEPTH = 500
_MAX_NUMBER_LENGTH = 1000
_COLLECTIONS = (dict, list)


class DocumentError(ValueError):
    """A text is not the document that it should be; the message says where and why."""


class DocumentLimitError(DocumentError, LimitError):
    """A document is past a limit."""


@cache
def _yaml_loader() -> Any:
    import yaml  # applications read JSON alone, and have no YAML package

    # The parser that is written in C reads a catalogue of a thousand streams in a tenth of the time.
    loader: Any = type("Loader", (getattr(yaml, "CSafeLoader", yaml.SafeLoader),), {})

    def construct_integer(self: Any, node: Any) -> Any:
        if len(node.value) > _MAX_NUMBER_LENGTH:
            problem = f"a number is longer than the limit of {_MAX_NUMBER_LENGTH} characters"
            raise DocumentLimitError(f"{_position(node.start_mark)}{problem}")
        # YAML 1.1 reads 010 as 8, and 24:00 as 1440.
        return node.value if re.match(r"[-+]?0[\d_]|.*:", node.value) else self.construct_yaml_int(node)

    loader.add_constructor("tag:yaml.org,2002:int", construct_integer)
    return loader


def _position(mark: Any) -> str:
    return f"line {mark.line + 1}, column {mark.column + 1}: "


def line_and_problem(line: int, problem: str) -> tuple[int, str]:
    """A fault's line and problem. The line that a syntax error names takes the place of `line`."""
    position = re.match(r"(cannot be read: |)line (\d+), (?=column \d+: )", problem)
    return (int(position[2]), position[1] + problem[position.end() :]) if position else (line, problem)


@dataclass(slots=True)
class _Collection:
    """A list or mapping whose end is not read yet."""

    anchor: str | None
    is_mapping: bool
    values_before: int
    characters_before: int
    depth: int = 1
    members: int = 0
    keys: dict[str, int] = field(default_factory=dict)
    """The line of each key."""

    def add(self, event: Any) -> None:
        """Counts a member. Refuses a key that is given twice: YAML's own loader keeps the last silently."""
        if self.is_mapping and self.members % 2 == 0 and hasattr(event, "value"):
            if event.value in self.keys:
                problem = f"the key {event.value!r} is given twice, first in line {self.keys[event.value]}"
                raise DocumentError(f"{_position(event.start_mark)}{problem}")
            self.keys[event.value] = event.start_mark.line + 1
        self.members += 1


def _yaml_events(text: str) -> Iterator[Any]:
    """Yields the parser's events. It reads ahead, and so may meet its own limit of depth before ours."""
    import yaml

    try:
        yield from yaml.parse(text, Loader=_yaml_loader())
    except yaml.MarkedYAMLError as error:
        if "maximum nesting depth" in str(error.problem):
            raise DocumentLimitError(f"{_position(error.problem_mark)}{_too_deep(MAX_YAML_DEPTH)}") from None
        raise


def _check_yaml(text: str, *, unique_keys: bool) -> None:
    """Refuses a text past the limits before anything is built from it; aliases count as what they repeat."""
    import yaml

    anchored: dict[str | None, tuple[int, int, int]] = {}  # values, characters and depth
    nesting = [_Collection(None, False, 0, 0)]
    values = characters = 0
    for event in _yaml_events(text):
        depth = 0
        if unique_keys and isinstance(event, yaml.NodeEvent):
            nesting[-1].add(event)
        if isinstance(event, yaml.ScalarEvent):
            values = values + 1
            characters = characters + len(event.value)
            anchored[event.anchor] = (1, len(event.value), 0)
        elif isinstance(event, yaml.CollectionStartEvent):
            nesting.append(
                _Collection(event.anchor, isinstance(event, yaml.MappingStartEvent), values, characters)
            )
            values += 1
        elif isinstance(event, yaml.CollectionEndEvent):
            ended = nesting.pop()
            depth = ended.depth
            anchored[ended.anchor] = (
                values - ended.values_before,
                characters - ended.characters_before,
                depth,
            )
        elif isinstance(event, yaml.AliasEvent):
            if any(collection.anchor == event.anchor for collection in nesting):
                raise DocumentLimitError(
                    f"{_position(event.start_mark)}the alias *{event.anchor} contains itself"
                )
            more_values, more_characters, depth = anchored.get(event.anchor, (0, 0, 0))
            values = values + more_values
            characters = characters + more_characters
        if depth:
            nesting[-1].depth = max(nesting[-1].depth, depth + 1)
        if problem := _past_limit(values, characters, len(nesting) - 1 + depth):
            raise DocumentLimitError(f"{_position(event.start_mark)}{problem}")


def _past_limit(values: int, characters: int, depth: int) -> str:
    if depth > MAX_YAML_DEPTH:
        return _too_deep(MAX_YAML_DEPTH)
    if values > MAX_YAML_VALUES:
        return f"it has more than the limit of {MAX_YAML_VALUES:,} keys and values, with aliases expanded"
    if characters > MAX_FILE_BYTES:
        return f"it is larger than the limit of {MAX_FILE_BYTES // MIB} MiB, with aliases expanded"
    return ""


def _too_deep(limit: int) -> str:
    return f"it is nested too deeply: the limit is {limit} levels"


def read_yaml_file(path: Path) -> object:
    """Reads a YAML file in UTF-8, or in UTF-16 with a byte order mark."""
    try:
        return read_yaml_with_lines(read_text(path))[0]
    except (OSError, ValueError) as error:
        raise DocumentError(str(error)) from None


def read_yaml_strings(path: Path) -> dict[str, Any]:
    """The mapping in one of Pulumi's files, with all scalars as strings.

    Empty if the file is missing or invalid, which Pulumi reports. Past a limit it raises a LimitError.
    """
    import yaml

    try:
        text = read_text(path)
        _check_yaml(text, unique_keys=False)
        document = yaml.load(text, Loader=getattr(yaml, "CBaseLoader", yaml.BaseLoader))  # noqa: S506 - strings
    except LimitError as error:
        raise LimitError(f"{path} cannot be read: {error}") from None
    except (OSError, ValueError, yaml.YAMLError):
        return {}
    return document if isinstance(document, dict) else {}


def read_yaml_with_lines(text: str) -> tuple[object, dict[tuple[str, ...], int]]:
    """The document in a YAML text, and the lines of its parts by the keys that lead there."""
    import yaml

    try:
        _check_yaml(text, unique_keys=True)
        loader = _yaml_loader()(text)
        try:
            node = loader.get_single_node()
            document = None if node is None else loader.construct_document(node)
        finally:
            loader.dispose()
        return document, dict(_lines(node, (), set()))
    except yaml.MarkedYAMLError as error:
        position = _position(error.problem_mark) if error.problem_mark else ""
        raise DocumentError(f"{position}not YAML: {yaml_advice.problem(text, error)}") from None
    except yaml.YAMLError as error:
        raise DocumentError(f"not YAML: {error}") from None
    except DocumentError:
        raise
    except (
        ValueError,
        LookupError,
        AttributeError,
        OverflowError,
    ) as error:  # invalid dates and numbers
        raise DocumentError(f"has a value that cannot be read, and may need quotes: {error}") from None


def _lines(node: Any, path: tuple[str, ...], seen: set[int]) -> Iterator[tuple[tuple[str, ...], int]]:
    """Yields the line of every key and item. Content that an alias repeats is listed only at its anchor."""
    if id(node) in seen or node is None or node.id == "scalar":
        return
    seen.add(id(node))
    is_mapping = node.id == "mapping"
    for number, item in enumerate(node.value):
        key, value = item if is_mapping else (item, item)
        below = (*path, str(key.value) if is_mapping else str(number))
        yield below, key.start_mark.line + 1
        yield from _lines(value, below, seen)


def load_json(text: str | bytes, *, depth: int = MAX_JSON_DEPTH, **hooks: Any) -> Any:
    """Parses like `json.loads`, and raises a DocumentLimitError for more than `depth` levels."""
    try:
        document = json.loads(text, **hooks)
    except RecursionError:
        raise DocumentLimitError(_too_deep(depth)) from None
    if len(text) > 2 * depth and (not isinstance(text, str) or text.count("[") + text.count("{") > depth):
        refuse_deep(document, depth)
    return document


def refuse_deep(document: object, depth: int = MAX_JSON_DEPTH) -> None:
    """Raises a DocumentLimitError if lists and objects are nested in more than `depth` levels."""
    level = [document] if isinstance(document, _COLLECTIONS) else []
    for _ in range(depth):
        members = (part.values() if isinstance(part, dict) else part for part in level)
        level = [member for group in members for member in group if isinstance(member, _COLLECTIONS)]
        if not level:
            return
    raise DocumentLimitError(_too_deep(depth))


def read_json(text: str, *, depth: int = MAX_JSON_DEPTH) -> object:
    """The document in a JSON text that a person wrote: no key twice, and only JSON's own numbers."""
    try:
        document = load_json(text, depth=depth, object_pairs_hook=partial(_unique, text))
        json.dumps(document, ensure_ascii=False, allow_nan=False).encode()
    except DocumentError:
        raise
    except json.JSONDecodeError as error:
        raise DocumentError(f"line {error.lineno}, column {error.colno}: not JSON: {error.msg}") from None
    except ValueError as error:  # NaN, Infinity and lone surrogates
        raise DocumentError(f"not usable: {error}") from None
    return document


def _unique(text: str, pairs: list[tuple[str, Any]]) -> dict[str, Any]:
    members = dict(pairs)
    if len(members) < len(pairs):
        raise DocumentError(next(_repeated_keys(text)))
    return members


def _repeated_keys(text: str) -> Iterator[str]:
    """Yields a problem for each repeated key of a JSON text. Python's parser does not tell their places."""
    path: list[str | int] = []
    seen: list[set[str]] = []
    for token in re.finditer(r'("(?:[^"\\]|\\.)*+")(\s*:)?|[][{},]', text):
        if token[0] in {"{", "["}:
            path.append("" if token[0] == "{" else 0)
            seen.append(set())
        elif token[0] in {"}", "]"}:
            del path[-1], seen[-1]
        elif token[0] == "," and isinstance(path[-1], int):
            path[-1] += 1
        elif token[2]:
            path[-1] = key = json.loads(token[1])
            if key in seen[-1]:
                start = token.start()
                line = text.count("\n", 0, start) + 1
                column = start - text.rfind("\n", 0, start)
                where = (
                    f"the object at /{'/'.join(map(str, path[:-1]))}" if path[1:] else "the outermost object"
                )
                yield f"line {line}, column {column}: the key {key!r} is given twice in {where}. Remove one"
            seen[-1].add(key)
