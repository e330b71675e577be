"""The compatibility levels, on top of each language's rules. Pure."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from messaging import languages
from messaging.languages.interface import Schema

LEVELS = (
    "BACKWARD",
    "BACKWARD_TRANSITIVE",
    "FORWARD",
    "FORWARD_TRANSITIVE",
    "FULL",
    "FULL_TRANSITIVE",
    "NONE",
)
"""Compatibility levels. Without TRANSITIVE, only the newest version counts."""


@dataclass(frozen=True, slots=True)
class Version:
    """A registered version of a subject."""

    number: int
    schema: Schema
    """With all types that it references."""


def violations(level: str, new: Schema, versions: Sequence[Version]) -> list[str]:
    """Why a schema is incompatible with earlier versions; empty if it is compatible.

    The versions come oldest first; all schemas include the types that they reference.
    """
    if versions and versions[-1].schema.kind != new.kind:
        return [other_language(versions[-1].schema.kind, new.kind)]
    language = languages.of_kind(new.kind)
    faults = [
        f"{pair}: {why}"
        for pair, reader, writer in _pairs(level, new, versions)
        for why in language.incompatibilities(reader, writer)
    ]
    if faults and (advice := language.advice(level)):
        faults[-1] += f". {advice}"
    return faults or [*_judged_by_nobody(level, new, versions)]


def _judged_by_nobody(level: str, new: Schema, versions: Sequence[Version]) -> Iterator[str]:
    """Yields the changes that only a registry could judge, where it would not see all of them."""
    language = languages.of_kind(new.kind)
    for _, reader, writer in _pairs(level, new, versions):
        overlooked = language.overlooked_types(reader, writer)
        if overlooked and (changes := language.unjudged(reader, writer)):
            yield (
                f"this change cannot be judged: {'; '.join(changes)}. A registry cannot judge it either, "
                f"because it overlooks the change of {overlooked[0]}. If you have checked it yourself, "
                "record and deploy it with `compatibility: NONE`, and then put the level back"
            )
            return


def unjudged(level: str, new: Schema, versions: Sequence[Version]) -> list[str]:
    """The changes about which only a registry can decide."""
    language = languages.of_kind(new.kind)
    pairs = _pairs(level, new, versions)
    return list(
        dict.fromkeys(why for _, reader, writer in pairs for why in language.unjudged(reader, writer))
    )


def other_language(was: str, now: str) -> str:
    """The error message for a change of language. No level allows it, as some registries do not."""
    return f"it is {languages.TITLES.get(was, was)}, and cannot become {languages.TITLES[now]}"


def _pairs(level: str, new: Schema, versions: Sequence[Version]) -> Iterator[tuple[str, Schema, Schema]]:
    direction, _, transitive = level.partition("_")
    for version in versions if transitive else versions[-1:]:
        old = version.schema
        name = f"version {version.number}"
        if old.kind == new.kind and direction in {"BACKWARD", "FULL"}:
            yield f"the new schema cannot read what {name} wrote", new, old
        if old.kind == new.kind and direction in {"FORWARD", "FULL"}:
            yield f"{name} cannot read what the new schema wrote", old, new
