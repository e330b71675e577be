"""Finds uses of a type's name that registries refuse or misread, because of where it is defined. Pure.

Registries parse schemas with Java's Avro. Readers accept these uses, since older registries may have them.
"""

from collections import defaultdict
from collections.abc import Container, Iterable, Iterator, Mapping
from typing import Any, NamedTuple

from messaging.languages.avro.defaults import Defaults
from messaging.languages.avro.scalars import INSIDE

type Location = tuple[str, str]
"""The name of a record, and of one of its fields."""

_UNRESOLVED = {"type": "record", "name": "unresolved", "fields": []}
"""What Java takes a type for until it has read its definition."""


class Use(NamedTuple):
    """A place where a schema names a type."""

    name: str
    """The full name of the type that is meant."""
    namespace: str
    """The namespace around that place."""
    location: Location
    is_early: bool
    """Whether the type's definition comes later."""
    is_recursive: bool
    """Whether the place is inside the type's definition."""


def faults(uses: Iterable[Use], types: Mapping[str, dict[str, Any]]) -> Iterator[tuple[Location, str]]:
    """Yields the location and the problem of each such use. `types` are all types by their full names."""
    early: dict[Location, set[str]] = defaultdict(set)
    for use in uses:
        if use.is_early:
            early[use.location].add(use.name)
        if not use.namespace or "." in use.name:
            continue
        if (other := f"{use.namespace}.{use.name}") in types:
            yield use.location, f"has the type {use.name!r}, which may also mean {other}. Rename one of them"
        elif use.is_recursive:
            problem = f"has the type {use.name!r} of a record around it, which Java's Avro does not find"
            yield use.location, f"{problem} from inside {use.namespace}. Give {use.name} a namespace"
    if early:
        yield from _early_defaults(early, types)


def _early_defaults(
    early: Mapping[Location, set[str]], types: Mapping[str, dict[str, Any]]
) -> Iterator[tuple[Location, str]]:
    """Java checks a default as soon as it has read the field, and so without the types that come later."""
    fields = {
        name: [
            field | {"type": _unresolved(field["type"], early.get((name, field["name"]), ()))}
            for field in record["fields"]
        ]
        for name, record in types.items()
        if record["type"] == "record"
    }
    finally_known = Defaults(types)
    known_so_far = Defaults({**types, **{name: types[name] | {"fields": fields[name]} for name in fields}})
    for name, early_fields in fields.items():
        for field, early_field in zip(types[name]["fields"], early_fields, strict=True):
            if finally_known.of(field) is not None and known_so_far.of(early_field) is None:
                problem = (
                    "has a default of a type that is defined after its first use, which Java's Avro refuses"
                )
                yield (name, field["name"]), f"{problem}. Move the definition to the first use"


def _unresolved(type_: Any, names: Container[str]) -> Any:
    """The type with Java's placeholder for each of these names."""
    if isinstance(type_, list):
        return [_unresolved(branch, names) for branch in type_]
    if isinstance(type_, dict):
        inner = INSIDE.get(type_["type"])
        return type_ | {inner: _unresolved(type_[inner], names)} if inner else type_
    return _UNRESOLVED if type_ in names else type_
