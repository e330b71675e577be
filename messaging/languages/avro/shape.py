"""The shape of an Avro schema. Pure."""

from collections.abc import Mapping
from typing import Any

from messaging.languages.avro.logical import logical_type
from messaging.languages.avro.scalars import branch_numbers, definition, name_of
from messaging.languages.shape import Kind, Shape

_KINDS = {"null": Kind.NULL, "boolean": Kind.BOOLEAN, "string": Kind.TEXT}
_NUMBERS = ("int", "long", "float", "double")
_TICKS_PER_MS = {
    "long": 1,
    "double": 1,
    "timestamp-millis": 1,
    "timestamp-micros": 10**3,
    "timestamp-nanos": 10**6,
}


def shape_of(type_: Any, named: Mapping[str, Any], records: dict[str, Shape]) -> Shape:
    """Returns the shape of a type. `records` caches the shapes of records by full name."""
    if isinstance(type_, list):
        parts = [shape_of(branch, named, records) for branch in type_]
        # A value may name its record: {"full.Name": {...}}.
        by_name = {name: records[name] for name in map(name_of, type_) if name in records}
        branches = {name: parts[number] for name, number in branch_numbers(type_).items()}
        kinds = {kind for part in parts for kind in part.kinds}
        return Shape(kinds, fields=by_name, parts=parts, branches=branches)
    type_ = definition(type_, named)
    match type_["type"]:
        case "record":
            return records.get(type_["name"]) or _record(type_, named, records)
        case "array":
            return Shape({Kind.LIST}, items=shape_of(type_["items"], named, records))
        case "map":
            return Shape({Kind.OBJECT}, others=shape_of(type_["values"], named, records))
    logical = logical_type(type_)
    if type_["type"] in _NUMBERS:
        kinds = {Kind.NUMBER, Kind.NOTATION} if logical else {Kind.NUMBER}
        return Shape(
            kinds,
            ticks_per_ms=_TICKS_PER_MS.get(logical or type_["type"], 0),
            timestamp_ticks_per_ms=_TICKS_PER_MS.get((logical or "").removeprefix("local-"), 0),
            is_date=logical == "date",
        )
    return Shape({_KINDS.get(logical or type_["type"], Kind.NOTATION)})


def _record(type_: Mapping[str, Any], named: Mapping[str, Any], records: dict[str, Shape]) -> Shape:
    required = [field["name"] for field in type_["fields"] if "default" not in field]
    shape = Shape({Kind.OBJECT}, required=required, is_closed=True)
    records[type_["name"]] = shape
    for field in type_["fields"]:
        shape.fields[field["name"]] = shape_of(field["type"], named, records)
    return shape
