"""Follows the references between schemas. Pure."""

from collections.abc import Mapping

from messaging.languages.interface import Schema


def referenced[S: Schema](schema: S, known: Mapping[str, S]) -> dict[str, S]:
    """The known schemas that a schema refers to, also through others, each after its own references."""
    schemas: dict[str, S] = {}
    seen: set[str] = set()

    def add(referring: S) -> None:
        for name in referring.references:
            if name in known and name not in seen:
                seen.add(name)
                add(known[name])
                schemas[name] = known[name]

    add(schema)
    return schemas
