"""Describes which JSON a schema accepts at each position, in the same terms for all languages. Pure."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from enum import Enum, auto
from functools import cached_property, reduce
from graphlib import CycleError, TopologicalSorter
from operator import getitem
from typing import Any

from messaging.languages import time_limit


class Kind(Enum):
    """A kind of value."""

    NULL = auto()
    BOOLEAN = auto()
    NUMBER = auto()
    TEXT = auto()
    """A string, which is read back as it was written."""
    NOTATION = auto()
    """Text that stands for something else, such as a symbol, a decimal or a time."""
    LIST = auto()
    OBJECT = auto()


@dataclass(eq=False, repr=False)
class Shape:
    """What a schema allows at one position. Shapes may be recursive, and never change once built."""

    kinds: set[Kind] = field(default_factory=set)
    fields: dict[str, Shape] = field(default_factory=dict)
    """The shapes of its fields, under each name that JSON may use."""
    required: Sequence[str] = ()
    exclusive: Sequence[Sequence[str]] = ()
    """Groups of fields of which a value has one at most."""
    matching: list[tuple[Callable[[str], bool], Shape]] = field(default_factory=list)
    """Members whose names pass a test."""
    others: Shape | None = None
    """All other members, as in a map."""
    is_closed: bool = False
    """Whether it refuses other members."""
    items: Shape | None = None
    parts: list[Shape] = field(default_factory=list)
    """Further shapes of the same value, such as the branches of a union."""
    branches: dict[str, Shape] = field(default_factory=dict)
    """The parts of an Avro union, under each name that Avro's own JSON may give them."""
    ticks_per_ms: int = 0
    """How many units of a timestamp here make a millisecond; 0 unless a number here can hold one."""
    timestamp_ticks_per_ms: int = 0
    """The same, but 0 unless the type says that its numbers are times."""
    is_date: bool = False
    """Whether its numbers are days since 1970."""
    is_time_text: bool = False
    """Whether it takes a time as ISO text, and nothing else."""
    is_slow: bool = False
    """Whether even a short text can take long to check."""

    @cached_property
    def with_parts(self) -> tuple[Shape, ...]:
        """Itself and its parts, however deep."""
        shapes = [self]
        for shape in shapes:
            shapes += [part for part in shape.parts if part not in shapes]
        return tuple(shapes)

    @property
    def is_anything(self) -> bool:
        """Whether it says nothing about a value's kind, as JSON Schema's `true` does."""
        return not self.parts and len(self.kinds - {Kind.NOTATION}) in (0, len(Kind) - 1)

    @cached_property
    def text_fields(self) -> frozenset[str]:
        """The fields that take only plain text."""
        return frozenset(
            name for name, shape in self.fields.items() if shape.kinds - {Kind.NULL} == {Kind.TEXT}
        )

    @cached_property
    def time_text_fields(self) -> tuple[str, ...]:
        """The fields that take only a time as ISO text."""
        return tuple(name for name, shape in self.fields.items() if shape.is_time_text)

    @cached_property
    def is_costly(self) -> bool:
        """Whether checking even a small value can take long, because a part is slow or recursive."""
        inside = self.inside()
        try:
            TopologicalSorter(inside).prepare()
        except CycleError:
            return True
        return any(shape.is_slow for shape in inside)

    @cached_property
    def has_timestamps(self) -> bool:
        """Whether it is or contains a timestamp that takes numbers."""
        return any(shape.timestamp_ticks_per_ms for shape in self.inside())

    @cached_property
    def has_times(self) -> bool:
        """Whether it is or contains a timestamp or a date that takes numbers."""
        return self.has_timestamps or any(shape.is_date for shape in self.inside())

    def inside(self) -> dict[Shape, list[Shape]]:
        """Returns itself and each shape below it, with those directly inside each."""
        inside: dict[Shape, list[Shape]] = {}
        waiting = [self]
        for shape in waiting:
            if shape not in inside:
                matching = (member for _, member in shape.matching)
                shapes = (*shape.fields.values(), *matching, *shape.parts, shape.others, shape.items)
                inside[shape] = [inner for inner in shapes if inner]
                waiting += inside[shape]
        return inside

    def of_member(self, name: str) -> Iterator[Shape]:
        """Yields the shapes of an object's member."""
        if known := self.fields.get(name, self.others):
            yield known
        for matches, shape in self.matching:
            if matches(name):
                yield shape


type Path = tuple[Any, ...]
"""The names and indexes that lead to a part of a value."""


def unknown_paths(value: Any, shapes: Sequence[Shape], path: Path = ()) -> Iterator[Path]:
    """Yields the members that the shapes refuse as unknown, at any depth.

    A member is known if any shape, or any branch of a union, knows it.
    """
    if not shapes or not isinstance(value, dict | list):
        return
    time_limit.check()
    parts = _parts(shapes)
    if isinstance(value, list):
        items = [part.items for part in parts if part.items]
        for index, item in enumerate(value):
            if isinstance(item, dict | list):
                yield from unknown_paths(item, items, (*path, index))
        return
    is_closed = any(part.is_closed for part in parts)
    for name, member in list(value.items()):
        if members := [shape for part in parts for shape in part.of_member(name)]:
            if isinstance(member, dict | list):
                yield from unknown_paths(member, members, (*path, name))
        elif is_closed:
            yield (*path, name)


def remove_unknown(value: Any, shapes: Sequence[Shape]) -> int:
    """Removes the members that `unknown_paths` yields; returns their number."""
    removed = 0
    for path in unknown_paths(value, shapes):
        del reduce(getitem, path[:-1], value)[path[-1]]
        removed += 1
    return removed


def is_declared(path: Path, shape: Shape) -> bool:
    """Whether a shape describes a part of a JSON value, and does not merely allow anything there."""
    shapes = [shape]
    for step in path:
        if isinstance(step, int):
            shapes = [part.items for part in _parts(shapes) if part.items]
        else:
            shapes = [
                member
                for part in _parts(shapes)
                for member in part.of_member(step)
                if member is not part.others or not member.is_anything
            ]
    return bool(shapes)


def declares_more(shape: Shape, other: Shape) -> bool:
    """Whether a shape has a field that the other lacks, at any depth."""
    waiting = [(shape, frozenset({other}))]
    seen = set(waiting)
    for mine, theirs in waiting:
        known = _parts(theirs)
        for part in mine.with_parts:
            inner = [
                (member, frozenset(found for each in known for found in each.of_member(name)))
                for name, member in part.fields.items()
            ]
            if not all(counterparts for _, counterparts in inner):
                return True
            if part.items:
                inner.append((part.items, frozenset(each.items for each in known if each.items)))
            if part.others:
                inner.append((part.others, frozenset(each.others for each in known if each.others)))
            waiting += set(inner) - seen
            seen.update(inner)
    return False


def _parts(shapes: Iterable[Shape]) -> set[Shape]:
    return {part for shape in shapes for part in shape.with_parts}
