"""Matches a writer's types and fields to a reader's, by the rules of Java's Avro. Pure.

The compatibility check and the decoder share these rules, so the decoder reads whatever the check accepts.
"""

from collections import defaultdict
from collections.abc import Mapping
from typing import Any

from messaging.languages.avro.scalars import NAMED, definition

type Type = Mapping[str, Any]

_PROMOTIONS = {
    "int": ("long", "float", "double"),
    "long": ("float", "double"),
    "float": ("double",),
    "string": ("bytes",),
    "bytes": ("string",),
}


def is_promoted(written: Type, read: Type) -> bool:
    """Whether the writer's type is promoted to the reader's, as int is to long."""
    return read["type"] in _PROMOTIONS.get(written["type"], ())


def has_name(written: Type, read: Type) -> bool:
    """Whether the reader's type has the writer's name, in any namespace or as an alias."""
    return _short(written["name"]) == _short(read["name"]) or written["name"] in read.get("aliases", ())


def may_have_name(written: Type, read: Type) -> bool:
    """Like `has_name`, but an alias also matches in any namespace, so that more messages can be read."""
    return _short(written["name"]) in map(_short, (read["name"], *read.get("aliases", ())))


class Union:
    """A reader's union."""

    def __init__(self, branches: list[Any], named: Mapping[str, Any]) -> None:
        """``named`` are the named types by full name."""
        self.branches: list[Type] = [definition(branch, named) for branch in branches]
        self._by_name: dict[tuple[str, str], list[Type]] = defaultdict(list)
        for branch in self.branches:
            names = (branch["name"], *branch.get("aliases", ())) if branch["type"] in NAMED else ("",)
            for name in names:
                self._by_name[branch["type"], _short(name)].append(branch)

    def namesakes(self, written: Type) -> list[Type]:
        """The branches of the same kind; for a named type, those with its name or alias in any namespace."""
        name = written["name"] if written["type"] in NAMED else ""
        return self._by_name.get((written["type"], _short(name)), [])

    def branch(self, written: Type) -> Type | None:
        """The branch that reads a type: the same type with the closest name, else the first promotion."""
        name = written["name"] if written["type"] in NAMED else ""
        same = self.namesakes(written)
        if not same:
            return next((branch for branch in self.branches if is_promoted(written, branch)), None)
        if not name:
            return same[0]
        return max(
            same,
            key=lambda read: (read["name"] == name, name in read.get("aliases", ()), has_name(written, read)),
        )


def targets(written: Type, read: Type) -> dict[str, Type]:
    """Maps the writer's field names to the reader's fields, matched by name or else by an alias."""
    names = {field["name"] for field in written["fields"]}
    fields = {field["name"]: field for field in read["fields"] if field["name"] in names}
    for field in read["fields"]:
        aliases = [name for name in field.get("aliases", ()) if name in names and name not in fields]
        if aliases and field["name"] not in names:
            fields[aliases[0]] = field
    return fields


def _short(name: str) -> str:
    return name.rpartition(".")[2]
