"""The shape of a JSON Schema, and a dry run of its validation that a time limit can interrupt. Pure."""

import re
from collections.abc import Callable, Iterator
from dataclasses import replace
from itertools import accumulate
from typing import Any

import jsonschema_rs

from messaging.languages import time_limit
from messaging.languages.interface import TooLargeError
from messaging.languages.json_schema import patterns
from messaging.languages.json_schema.document import JsonFile
from messaging.languages.shape import Kind, Shape

LONGEST_BACKTRACKED = 1000
"""The maximum length of a text whose pattern needs backtracking, and so more than linear time."""
_BACKTRACKS = re.compile(r"\(\?<?[=!]|\\[1-9kbB]")
_KINDS = {
    "null": Kind.NULL,
    "boolean": Kind.BOOLEAN,
    "integer": Kind.NUMBER,
    "number": Kind.NUMBER,
    "string": Kind.TEXT,
    "array": Kind.LIST,
    "object": Kind.OBJECT,
}
_OF_VALUES = {
    type(None): Kind.NULL,
    bool: Kind.BOOLEAN,
    int: Kind.NUMBER,
    float: Kind.NUMBER,
    str: Kind.TEXT,
    list: Kind.LIST,
    dict: Kind.OBJECT,
}
_FAULT_BYTES = 100
_ALL_FAULTS_BYTES = 200_000
_CHOICES = ("anyOf", "oneOf")


class Shapes:
    """The shapes of a whole schema."""

    def __init__(self, schema: JsonFile) -> None:
        self._schema = schema
        self._known: dict[int, Shape] = {}
        self._slow_patterns: dict[Shape, Callable[[str], bool]] = {}
        self._of_names: dict[Shape, Shape] = {}
        self.has_choices = False
        self.root = self._of(schema.document, "")
        self.message = self._with_all_of(self.root)
        """The root, which also has the fields of its `allOf`."""

    def rehearse(self, message: Any) -> None:
        """Walks each path that the validator may take, as the time limit cannot interrupt the validator."""
        for value, shape in self._checks(message, self.root):
            time_limit.check()
            if isinstance(value, str):
                value.encode()  # spends time on each character, as the validator may
                if shape in self._slow_patterns:
                    self._slow_patterns[shape](value)

    def has_few_checks(self, message: Any) -> bool:
        """Whether the errors would fit into memory if every check failed. Each holds copies of its value."""
        sizes = (_FAULT_BYTES + len(repr(value)) for value, _ in self._checks(message, self.root))
        return all(total <= _ALL_FAULTS_BYTES for total in accumulate(sizes))

    def _checks(self, value: Any, shape: Shape) -> Iterator[tuple[Any, Shape]]:
        yield value, shape
        for part in shape.parts:
            yield from self._checks(value, part)
        if isinstance(value, list) and shape.items:
            for item in value:
                yield from self._checks(item, shape.items)
        elif isinstance(value, dict):
            for name, member in value.items():
                if shape in self._of_names:
                    yield from self._checks(name, self._of_names[shape])
                for inner in shape.of_member(name):
                    yield from self._checks(member, inner)

    def _with_all_of(self, root: Shape) -> Shape:
        parts = [self._of(*place) for place in self._schema.with_all_of(self._schema.document, "")]
        if not parts[1:]:
            return root
        fields = {}
        for name in dict.fromkeys(name for part in parts for name in part.fields):
            shapes = [part.fields[name] for part in parts if name in part.fields]
            fields[name] = Shape(set.intersection(*(shape.kinds for shape in shapes)), parts=shapes)
        required = [*dict.fromkeys(name for part in parts for name in part.required)]
        return replace(root, fields=fields, required=required)

    def _of(self, node: Any, file: str) -> Shape:
        try:
            node, file = self._schema.follow(node, file)
        except LookupError:  # the validator reports it
            node = True
        if not isinstance(node, dict):
            return Shape(set(_KINDS.values()), ticks_per_ms=1)
        if id(node) not in self._known:
            shape = Shape(_kinds(node))
            self._known[id(node)] = shape
            self._add_members(shape, node, file)
            self._add_parts(shape, node, file)
            if items := [*self._below(node, file, "items", "additionalItems", "contains")]:
                shape.items = Shape(parts=items) if items[1:] else items[0]
            if _BACKTRACKS.search(node.get("pattern", "")):
                self._slow_patterns[shape] = _matcher(node["pattern"])
                shape.is_slow = True
            shape.ticks_per_ms = int(Kind.NUMBER in shape.kinds)
        return self._known[id(node)]

    def _below(self, node: dict[str, Any], file: str, *keywords: str) -> Iterator[Shape]:
        for keyword in keywords:
            inner = node.get(keyword, [])
            yield from (self._of(part, file) for part in (inner if isinstance(inner, list) else [inner]))

    def _add_members(self, shape: Shape, node: dict[str, Any], file: str) -> None:
        shape.required = node.get("required", ())
        shape.is_closed = node.get("additionalProperties") is False
        shape.fields = {name: self._of(part, file) for name, part in node.get("properties", {}).items()}
        if not shape.is_closed:
            shape.others = next(self._below(node, file, "additionalProperties"), None)
        for pattern, part in node.get("patternProperties", {}).items():
            shape.matching.append((_matcher(pattern), self._of(part, file)))
            shape.is_slow |= bool(_BACKTRACKS.search(pattern))
        for names in self._below(node, file, "propertyNames"):
            self._of_names[shape] = names
            shape.is_slow = True

    def _add_parts(self, shape: Shape, node: dict[str, Any], file: str) -> None:
        conditional = [*self._below(node, file, "not", "if", "then", "else")]
        conditional += [self._of(part, file) for part in node.get("dependencies", {}).values()]
        shape.parts = [*self._below(node, file, "allOf", *_CHOICES), *conditional]
        may_be_open = any(part.is_closed for part in conditional)
        for part in self._below(node, file, "allOf"):
            shape.kinds &= part.kinds
        if branches := [*self._below(node, file, *_CHOICES)]:
            self.has_choices = True
            shape.kinds &= {kind for branch in branches for kind in branch.kinds}
            may_be_open |= any(map(_is_open, branches))
        if may_be_open and not shape.is_closed:  # no closed part may make a member unknown
            shape.others = shape.others or Shape()


def _is_open(shape: Shape) -> bool:
    return Kind.OBJECT in shape.kinds and not any(part.is_closed for part in (shape, *shape.parts))


def _kinds(node: dict[str, Any]) -> set[Kind]:
    if allowed := [node["const"]] if "const" in node else node.get("enum"):
        return {_OF_VALUES[type(value)] for value in allowed}
    types = node.get("type", _KINDS)
    return {kind for name, kind in _KINDS.items() if name in types}


def _matcher(pattern: str) -> Callable[[str], bool]:
    validator = jsonschema_rs.Draft7Validator({"pattern": patterns.for_validator(pattern)})
    backtracks = bool(_BACKTRACKS.search(pattern))

    def matches(text: str) -> bool:
        time_limit.check()
        if backtracks and len(text) > LONGEST_BACKTRACKED:
            raise TooLargeError(
                f"a text has {len(text):,} characters, and may have {LONGEST_BACKTRACKED:,} "
                f"for the pattern {pattern}"
            )
        return validator.is_valid(text.encode(errors="replace").decode())

    return matches
