"""Reads the types of a JSON Schema. Pure.

Keywords that types cannot express, such as `pattern` or `not`, are left to the validator.
"""

import json
from collections.abc import Callable
from pathlib import PurePosixPath
from typing import Any
from urllib.parse import unquote

from messaging.codegen import model
from messaging.codegen.model import Scalar
from messaging.languages.json_schema.document import JsonFile
from messaging.texts.numbers import EXACT_BELOW

type Place = tuple[Any, str]
"""A schema, and the file in which its references count."""

_KINDS = ("object", "array", "string", "number", "integer", "boolean", "null")
_SCALARS = {"string": Scalar.TEXT, "number": Scalar.FLOAT, "boolean": Scalar.BOOLEAN, "null": Scalar.NULL}
_CHOICES = ("oneOf", "anyOf")
_OF_OBJECTS = ("properties", "additionalProperties", "patternProperties")
_TYPING = frozenset(("type", "enum", "const", "items", *_OF_OBJECTS, *_CHOICES))
"""The keywords from which a type follows."""
_LONGEST_TITLE = 40
"""A longer title is a sentence, and no name."""
_MOST_STEPS = 20_000
"""Choices inside `allOf` multiply. After this many schemas, the rest may have any value."""


def types_of(subject: str, whole: JsonFile, file: str) -> model.SchemaTypes:
    """The types of a schema whose references are resolved. Its file names a schema without a title."""
    return _Reader(subject, whole).types(file)


class _Reader:
    def __init__(self, subject: str, whole: JsonFile) -> None:
        self._subject = subject
        self._whole = whole
        self._steps = 0
        self._references: dict[tuple[bool, frozenset[int]], model.Reference] = {}
        self._waiting: list[tuple[model.Reference, Callable[[], model.Declaration]]] = []
        self._copies: dict[tuple[int, str], dict[str, Any]] = {}
        """Declarations are found by the ids of their schemas, so each copy is made once, and kept."""

    def types(self, file: str) -> model.SchemaTypes:
        document = self._whole.document
        name = _name_of_file(document, file)
        root = self._type([(document, "")], name) if "$ref" in document else self._named((document, ""), name)
        # The list grows meanwhile.
        return model.SchemaTypes(root, {reference: declare() for reference, declare in self._waiting})

    def _type(self, places: list[Place], name: str) -> model.Type:
        """The type of the values that fit all these schemas. `name` is for a record among them."""
        self._steps += 1
        if self._steps > _MOST_STEPS:
            return Scalar.ANY
        if any(self._whole.follow(*place)[0] is False for place in places):
            return Scalar.NEVER
        if len(places) == 1 and isinstance(places[0][0], dict):
            node, file = places[0]
            if isinstance(ref := node.get("$ref"), str):
                target, its_file = self._whole.follow(node, file)
                last_step = unquote(ref.partition("#")[2].rpartition("/")[2])
                return self._named((target, its_file), last_step or _name_of_file(target, its_file or name))
            if len(node.get("allOf", ())) == 1 and not node.keys() & {*_TYPING, "required"}:
                return self._type([(node["allOf"][0], file)], name)
        parts = self._parts(places)
        if len(parts) > 1 and not _has_constants(parts) and {"object", "array"} & {*_kinds(parts)}:
            return self._declared(parts, name)  # it may contain itself
        return self._inline(parts, name)

    def _parts(self, places: list[Place]) -> list[Place]:
        parts = {id(part[0]): part for place in places for part in self._whole.with_all_of(*place)}
        return list(parts.values())

    def _named(self, place: Place, name: str) -> model.Type:
        parts = self._parts([place])
        return self._declared(parts, name) if parts else Scalar.ANY

    def _declared(self, parts: list[Place], name: str) -> model.Type:
        is_object = _kinds(parts) == ["object"] and not (self._choice(parts) or _has_constants(parts))
        if is_object and self._properties(parts):
            return self._record(parts, name)
        inner = f"{name} object" if self._properties(parts) and not self._choice(parts) else name
        return self._declare(parts, name, lambda: self._inline(parts, inner), is_record=False)

    def _declare(
        self, parts: list[Place], name: str, body: Callable[[], model.Record | model.Type], *, is_record: bool
    ) -> model.Reference:
        key = is_record, frozenset(id(node) for node, _ in parts)
        if key not in self._references:
            self._references[key] = model.Reference(self._subject, str(len(self._references)))
            namespace = PurePosixPath(parts[0][1]).stem
            self._waiting.append(
                (self._references[key], lambda: model.Declaration(name, namespace, _doc(parts), body()))
            )
        return self._references[key]

    def _inline(self, parts: list[Place], name: str) -> model.Type:
        for node, _ in parts:
            if "const" in node or "enum" in node:
                return model.union(map(_constant, [node["const"]] if "const" in node else node["enum"]))
        if choice := self._choice(parts):
            return self._of_choice(parts, *choice, name)
        kinds = _kinds(parts)
        if kinds == list(_KINDS):
            return Scalar.ANY
        return model.union(self._of_kind(kind, parts, name) for kind in kinds)

    def _choice(self, parts: list[Place]) -> tuple[Place, str] | None:
        """The first choice whose branches differ in type, and not only in what they require or limit."""
        for node, file in parts:
            for keyword in _CHOICES:
                branches = self._parts([(branch, file) for branch in node.get(keyword, ())])
                if any(branch.keys() & _TYPING for branch, _ in branches):
                    return (node, file), keyword
        return None

    def _of_choice(self, parts: list[Place], choosing: Place, keyword: str, name: str) -> model.Type:
        """Joins each branch with what holds for all branches."""
        copies = [(self._without(node, keyword if node is choosing[0] else ""), file) for node, file in parts]
        common = [(node, file) for node, file in copies if node.keys() & {*_TYPING, "required"}]
        branches = choosing[0][keyword]
        has_several = sum(branch != {"type": "null"} for branch in branches) > 1
        return model.union(
            self._type([(branch, choosing[1]), *common], f"{name} {number}" if has_several else name)
            for number, branch in enumerate(branches, 1)
        )

    def _without(self, node: dict[str, Any], keyword: str) -> dict[str, Any]:
        if not node.keys() & {keyword, "allOf"}:
            return node
        copy = {word: value for word, value in node.items() if word not in {keyword, "allOf"}}
        return self._copies.setdefault((id(node), keyword), copy)

    def _of_kind(self, kind: str, parts: list[Place], name: str) -> model.Type:
        if kind == "object":
            return self._record(parts, name) if self._properties(parts) else self._map(parts, name)
        if kind == "array":
            items = [(node["items"], file) for node, file in parts if isinstance(node.get("items"), dict)]
            return model.ListOf(self._type(items, f"{name} item"))
        if kind == "integer":
            return Scalar.INT if any(_is_bounded(node) for node, _ in parts) else Scalar.LONG
        return _SCALARS[kind]

    def _map(self, parts: list[Place], name: str) -> model.Type:
        for node, file in parts:
            if (others := node.get("additionalProperties", True)) is not True:
                members = (*node.get("patternProperties", {}).values(), others)
                return model.MapOf(
                    model.union(self._type([(each, file)], f"{name} value") for each in members)
                )
        return model.MapOf(Scalar.ANY)

    def _properties(self, parts: list[Place]) -> dict[str, list[Place]]:
        """The schemas of each property. One that is only required, or has a condition, has none."""
        properties: dict[str, list[Place]] = {}
        for node, file in parts:
            for name, schema in node.get("properties", {}).items():
                properties.setdefault(name, []).append((schema, file))
        conditional = [
            (schema, file)
            for node, file in parts
            for schema in (node.get("then"), node.get("else"), *node.get("dependencies", {}).values())
        ]
        names = [name for node, _ in parts for name in node.get("required", ())]
        names += [name for node, _ in self._parts(conditional) for name in node.get("properties", ())]
        return properties and properties | {name: [] for name in names if name not in properties}

    def _record(self, parts: list[Place], name: str) -> model.Reference:
        required = {member for node, _ in parts for member in node.get("required", ())}

        def field(member: str, places: list[Place]) -> model.Field:
            is_optional = member not in required
            type_ = self._type(places, f"{name} {member}")
            return model.Field(member, type_, _doc(places), is_optional, is_optional)

        def body() -> model.Record:
            return model.Record(tuple(field(*member) for member in self._properties(parts).items()))

        return self._declare(parts, name, body, is_record=True)


def _kinds(parts: list[Place]) -> list[str]:
    """The kinds of values that all parts allow. Without any `type`, other keywords say what is meant."""
    stated = [node["type"] for node, _ in parts if "type" in node]
    if not stated:
        keywords = {keyword for node, _ in parts for keyword in node}
        meant = ["object"] * bool(keywords & {*_OF_OBJECTS}) + ["array"] * ("items" in keywords)
        return meant or list(_KINDS)
    allowed = [{each} if isinstance(each, str) else {*each} for each in stated]
    common = set.intersection(*(each | {"integer"} if "number" in each else each for each in allowed))
    return [kind for kind in _KINDS if kind in common and not (kind == "integer" and "number" in common)]


def _has_constants(parts: list[Place]) -> bool:
    return any("const" in node or "enum" in node for node, _ in parts)


def _constant(value: Any) -> model.Type:
    if value is None:
        return Scalar.NULL
    if isinstance(value, dict | list):
        return model.MapOf(Scalar.ANY) if isinstance(value, dict) else model.ListOf(Scalar.ANY)
    if isinstance(value, str) or (isinstance(value, int) and abs(value) < EXACT_BELOW):
        return model.Constant(json.dumps(value))
    return Scalar.LONG if isinstance(value, int) else Scalar.FLOAT


def _is_bounded(node: dict[str, Any]) -> bool:
    lowest = node.get("minimum", node.get("exclusiveMinimum", -EXACT_BELOW))
    highest = node.get("maximum", node.get("exclusiveMaximum", EXACT_BELOW))
    return bool(lowest > -EXACT_BELOW and highest < EXACT_BELOW)


def _doc(places: list[Place]) -> str:
    docs = (node.get("description") for node, _ in places if isinstance(node, dict))
    return next((doc for doc in docs if isinstance(doc, str)), "")


def _name_of_file(document: Any, file: str) -> str:
    title = document.get("title") if isinstance(document, dict) else None
    is_name = isinstance(title, str) and 0 < len(title) <= _LONGEST_TITLE
    return str(title) if is_name else PurePosixPath(file).stem.removesuffix(".schema")
