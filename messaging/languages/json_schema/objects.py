"""Gives each unpacked object the form that its part of a JSON Schema takes. Pure."""

import json
from collections.abc import Callable, Iterator, Mapping
from dataclasses import replace
from functools import lru_cache, partial
from typing import Any
from urllib.parse import quote

import jsonschema_rs

from messaging.languages.json_schema import patterns
from messaging.languages.json_schema.document import DRAFT, JsonFile, parts
from messaging.languages.json_schema.validation import Dialect, judged, validator
from messaging.languages.objects import SCALARS, Choice, Instance, has_objects, without_schema

Place = tuple[Any, str]
"""A schema, and the file that it is in."""
_ROOT = "messaging-root.json"


class JsonObjects:
    """Converts the objects in values of one whole schema."""

    def __init__(self, schema: JsonFile, encode: Callable[[Any], str]) -> None:
        self._schema = schema
        self._encode = encode
        self._files = {schema.name: schema, **schema.types, _ROOT: schema}
        self._references = {
            id(node): f"{name}#{quote(pointer[1:])}"
            for name, file in self._files.items()
            for pointer, node in parts(file.document)
        }
        self._validators: dict[int, Any] = {}

    def has_alternatives(self) -> bool:
        """Whether any part of the schema has branches."""
        return any(
            _alternatives([(node, "") for file in self._files.values() for _, node in parts(file.document)])
        )

    def plain(self, value: Any) -> Any:
        """The message without objects."""
        return self._plain([(self._schema.document, "")], value)

    def _plain(self, places: list[Place], value: Any, decided: frozenset[int] = frozenset()) -> Any:
        """Converts a value to which all `places` apply. They include a branch of each `decided` keyword."""
        if not has_objects(value):
            return value
        places = [part for place in places for part in self._schema.with_all_of(*place)]
        if isinstance(value, Choice):
            return value.first(partial(self._fits, places), partial(self._plain, places))
        for keyword, branches in _alternatives(places):
            if keyword not in decided:
                decided |= {keyword}
                for branch in branches:
                    if self._fits(places, form := self._plain([*places, *branch], value, decided)):
                        return form
                break
        if isinstance(value, Instance):
            value = {
                name: part for name, part in value.fields.items() if not self._is_unset(places, name, part)
            }
        if not isinstance(value, Mapping):
            return [self._plain([*_of_item(places, at)], item) for at, item in enumerate(value)]
        members = {self._name(places, name): member for name, member in value.items()}
        return {
            name: member if type(member) in SCALARS else self._plain([*_of_member(places, name)], member)
            for name, member in members.items()
        }

    def _is_unset(self, places: list[Place], name: Any, member: Any) -> bool:
        """Whether an object's field is None only because a class cannot leave an optional property out."""
        if member is not None or any(name in node.get("required", ()) for node, _ in places):
            return False
        return not self._fits([*_of_member(places, name)], None)

    def _name(self, places: list[Place], name: Any) -> Any:
        """Converts the key of a mapping."""
        if not isinstance(name, Choice):
            return name
        rules = [(node["propertyNames"], file) for node, file in places if "propertyNames" in node]
        closed = [place for place in places if place[0].get("additionalProperties") is False]

        def fits(form: Any) -> bool:
            if not isinstance(form, str | int | float):
                return False
            text = form if isinstance(form, str) else json.dumps(form)
            is_known = all(next(_of_member([place], text))[0] is not False for place in closed)
            return is_known and self._fits(rules, text)

        return name.first(fits, without_schema)

    def _fits(self, places: list[Place], value: Any) -> bool:
        try:
            checked = judged(self._encode(value), Dialect.CURRENT)
        except (TypeError, ValueError):
            return False
        return all(
            self._validator(node).is_valid(checked) for node, _ in places if id(node) in self._references
        )

    def _validator(self, node: Any) -> Any:
        if id(node) not in self._validators:
            draft = self._schema.document.get("$schema", DRAFT)
            document = {"$schema": draft, "allOf": [{"$ref": self._references[id(node)]}]}
            self._validators[id(node)] = validator(
                replace(self._schema, document=document, types=self._files)
            )
        return self._validators[id(node)]


def _alternatives(places: list[Place]) -> Iterator[tuple[int, list[list[Place]]]]:
    """Yields an id for each keyword with branches, and the schemas that apply in each branch."""
    for node, file in places:
        for keyword in ("anyOf", "oneOf"):
            if keyword in node:
                yield id(node[keyword]), [[(branch, file)] for branch in node[keyword]]
        if "if" in node:
            yield id(node), [[(node.get(keyword), file)] for keyword in ("then", "else")]


def _of_item(places: list[Place], index: int) -> Iterator[Place]:
    for node, file in places:
        first, rest = node.get("prefixItems", ()), node.get("items")
        if isinstance(rest, list):
            first, rest = rest, node.get("additionalItems")
        yield first[index] if index < len(first) else rest, file


def _of_member(places: list[Place], key: Any) -> Iterator[Place]:
    name = str(key)
    for node, file in places:
        by_pattern = node.get("patternProperties", {})
        schemas = [part for pattern, part in by_pattern.items() if _pattern(pattern).is_valid(name)]
        if name in node.get("properties", {}):
            schemas.append(node["properties"][name])
        yield from ((part, file) for part in schemas or [node.get("additionalProperties")])


@lru_cache(maxsize=256)
def _pattern(pattern: str) -> Any:
    return jsonschema_rs.Draft7Validator({"pattern": patterns.for_validator(pattern)})
