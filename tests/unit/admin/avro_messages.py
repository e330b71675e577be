"""Hypothesis's strategy for an Avro schema with a message that fits it."""

import itertools
import json

from hypothesis import strategies as st

from messaging.languages.avro.scalars import varint

PLAIN = {
    "null": st.just(b""),
    "boolean": st.sampled_from([b"\0", b"\1"]),
    "int": st.integers(-(2**31), 2**31 - 1).map(varint),
    "long": st.integers(-(2**63), 2**63 - 1).map(varint),
    "float": st.binary(min_size=4, max_size=4),
    "double": st.binary(min_size=8, max_size=8),
    "string": st.text(max_size=5).map(lambda text: varint(len(text.encode())) + text.encode()),
    "bytes": st.binary(max_size=5).map(lambda data: varint(len(data)) + data),
}
"""Avro's primitive types, each with a strategy for its encoded data."""
LOGICAL = [
    {"type": "bytes", "logicalType": "decimal", "precision": 12, "scale": 2},
    {"type": "bytes", "logicalType": "decimal", "precision": 12},
    {"type": "long", "logicalType": "timestamp-millis"},
    {"type": "int", "logicalType": "date"},
    {"type": "string", "logicalType": "uuid"},
]


def defined(inner):
    """A strategy for records, arrays, maps and unions. `named` adds their names."""
    fields = st.lists(inner, max_size=2).map(
        lambda types: [{"name": f"f{number}", "type": type_} for number, type_ in enumerate(types)]
    )
    records = fields.map(lambda members: {"type": "record", "fields": members})
    unions = st.lists(st.sampled_from(sorted(PLAIN)), min_size=1, max_size=3, unique=True)
    return (
        records
        | inner.map(lambda items: {"type": "array", "items": items})
        | inner.map(lambda values: {"type": "map", "values": values})
        | st.tuples(unions, st.lists(records, max_size=2)).map(lambda parts: parts[0] + parts[1])
    )


TYPES = st.recursive(
    st.sampled_from([*sorted(PLAIN), *LOGICAL, {"type": "fixed", "size": 2}]), defined, max_leaves=5
)


def named(type_, numbers):
    """A type in which every definition has a name of its own."""
    if isinstance(type_, list):
        return [named(branch, numbers) for branch in type_]
    if not isinstance(type_, dict):
        return type_
    copy = {key: named(type_[key], numbers) if key in ("items", "values") else type_[key] for key in type_}
    if "fields" in copy:
        copy["fields"] = [field | {"type": named(field["type"], numbers)} for field in copy["fields"]]
    return copy | ({"name": f"T{next(numbers)}"} if copy["type"] in ("record", "fixed") else {})


def data_of(draw, type_):
    """Draws encoded data of a type."""
    if isinstance(type_, list):
        branch = draw(st.integers(0, len(type_) - 1))
        return varint(branch) + data_of(draw, type_[branch])
    kind = type_["type"] if isinstance(type_, dict) else type_
    if kind == "record":
        return b"".join(data_of(draw, field["type"]) for field in type_["fields"])
    if kind == "fixed":
        return draw(st.binary(min_size=2, max_size=2))
    if kind in ("array", "map"):
        inner = type_["items"] if kind == "array" else type_["values"]
        names = [b"\2a", b"\2b"][: draw(st.integers(0, 2))]
        items = b"".join((name if kind == "map" else b"") + data_of(draw, inner) for name in names)
        return (varint(len(names)) + items if names else b"") + b"\0"
    return draw(PLAIN[kind])


@st.composite
def messages(draw):
    """A schema, and the bytes of a message with it."""
    type_ = named({"type": "record", "fields": [{"name": "f0", "type": draw(TYPES)}]}, itertools.count())
    return json.dumps(type_), b"\0\0\0\0\1" + data_of(draw, type_)
