"""Decodes messages that their JSON is sure to give again, byte for byte, and gives up on any other.

That spares encoding nearly every saved record a second time, only to compare it. Giving up is always right:
the caller then compares.
"""

from graphlib import CycleError, TopologicalSorter
from typing import Any

from messaging.languages.avro import steps
from messaging.languages.avro.decoder import Decoder
from messaging.languages.avro.scalars import definition, is_decimal
from messaging.languages.avro.schema import AvroSchema
from messaging.languages.shape import Shape
from messaging.languages.source import Source, function
from messaging.texts.numbers import EXACT_BELOW

_MOST_LEVELS = 100
_GIVE_UP = steps.failing("the message is unusual")
_WHOLE = """\
begin = at
$step
if not $least <= value <= $most or not data[at - 1] and data[begin]:
    $give_up"""
"""A number with more bytes than it needs ends with a zero."""
_ONE_BLOCK = """\
def decode(data, at):
    items = $empty
    $count
    if value:
        count = value
        if count > len(data) - at:
            $give_up
        for _ in range(count):
            $item
        if data[at] or len(items) != count:
            $give_up
        at += 1
    return items, at"""


def _whole(step: Source, least: int, most: int) -> Source:
    return Source(_WHOLE, step=step, least=least, most=most, give_up=_GIVE_UP)


_COUNT = _whole(steps.scalar({"type": "int"}, {"type": "int"}), 0, 2**30 - 1)
_read_count = steps.as_function(_COUNT)
_RANGES = {"int": (-(2**31), 2**31 - 1), "long": (-EXACT_BELOW, EXACT_BELOW)}
"""Many JSON parsers round larger numbers."""


class UsualDecoder(Decoder):
    """Takes the steps of any decoder to JSON, each with a check. It raises for an unusual message."""

    def __init__(self, schema: AvroSchema) -> None:
        super().__init__(schema, schema, logical=False)

    def _of(self, written: Any, read: Any, schemas: tuple[AvroSchema, AvroSchema]) -> Source:
        types = schemas[0].types
        type_ = definition(written, types)
        kind = "union" if isinstance(type_, list) else type_["type"]
        if is_decimal(type_) or (kind == "union" and _leaves_doubt([definition(it, types) for it in type_])):
            return _GIVE_UP
        if kind in {"array", "map"}:
            return self._one_block(type_, schemas)
        step = super()._of(written, read, schemas)
        if kind in _RANGES:
            return _whole(step, *_RANGES[kind])
        if kind in {"float", "double"}:  # JSON has one text for all the kinds of NaN
            return Source("$step\nif value != value:\n    $give_up", step=step, give_up=_GIVE_UP)
        if kind == "boolean":
            return Source("if data[at] > 1:\n    $give_up\n$step", step=step, give_up=_GIVE_UP)
        if kind in {"string", "bytes", "enum", "union"}:  # these begin with a number
            return Source("if data[at] > 127:\n    $check(data, at)\n$step", step=step, check=_read_count)
        return step

    def _one_block(self, type_: Any, schemas: tuple[AvroSchema, AvroSchema]) -> Source:
        """An array or a map as the encoder writes it: in one block without a size, and with no key twice."""
        is_array = type_["type"] == "array"
        inner = type_["items" if is_array else "values"]
        step = self._of(inner, inner, schemas)
        if self._takes_no_bytes(inner, schemas[0]):
            return _GIVE_UP
        item = (
            steps.array_item(step)
            if is_array
            else steps.map_item(self._of("string", "string", schemas), step)
        )
        empty = Source("[]" if is_array else "{}")
        return steps.Call(
            function(lambda: Source(_ONE_BLOCK, empty=empty, count=_COUNT, item=item, give_up=_GIVE_UP))
        )


def is_shallow(shape: Shape) -> bool:
    """Whether no value of a schema can be nested deeply."""
    inside = shape.inside()
    levels: dict[Shape, int] = {}
    try:
        for part in TopologicalSorter(inside).static_order():
            levels[part] = 1 + max((levels[inner] for inner in inside[part]), default=0)
    except CycleError:
        return False
    return levels[shape] <= _MOST_LEVELS


def _leaves_doubt(branches: list[Any]) -> bool:
    """Whether a value in JSON may fit several branches, or look as if it named its branch."""
    has_choice = len(branches) - any(branch["type"] == "null" for branch in branches) > 1
    return has_choice or any(
        field["name"] == branch["name"]
        for branch in branches
        if branch["type"] == "record"
        for field in branch["fields"]
    )
