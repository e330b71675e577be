"""A value gets the same bytes and errors whether its field is compiled in place or not."""

import io
import json
import struct

import fastavro
import pytest

from messaging.languages.avro.language import AvroCoder
from messaging.languages.interface import HEADER, WireError
from messaging.languages.source import MOST_UNROLLED

KIND = {"type": "enum", "name": "Kind", "symbols": ["CAT", "DOG"]}
LONGS = [sign * 2**bits + step for bits in range(63) for sign in (1, -1) for step in (-1, 0)]
TEXTS = ["", "CAT", "é", "\ud800", "x" * 63, "x" * 64]
VALUES = [None, True, False, *TEXTS, 0, 63, 64, 8191, 8192, -1, 2**31, 0.1, 0.5, 4e38, [], [1], {}, {"a": 1}]


def record(**types):
    fields = [{"name": name, "type": type_} for name, type_ in types.items()]
    return {"type": "record", "name": "R", "fields": fields}


def padded(schema, count):
    padding = [{"name": f"n{number}", "type": "null", "default": None} for number in range(count)]
    return schema | {"fields": schema["fields"] + padding}


def outcome(coder, value):
    try:
        data = coder.write(value)
    except WireError as error:
        return str(error)
    return data, coder.read(data)["a"]


@pytest.mark.parametrize(
    "type_",
    [
        *("boolean", "int", "long", "float", "double", "string", KIND),
        ["null", "float"],
        ["string", "null"],
        ["null", "float", "string"],
        ["double", "long", "boolean", KIND],
        [KIND, "string", "int", "long", "float", "double"],
        ["null", {"type": "array", "items": "int"}],
        ["null", {"type": "map", "values": "int"}],
    ],
    ids=str,
)
def test_a_record_too_large_to_unroll_writes_and_reads_as_a_small_one(type_):
    small = record(a=type_)
    large = padded(small, MOST_UNROLLED)
    unrolled, looping = (AvroCoder(1, json.dumps(schema)) for schema in (small, large))

    for value in [{}, *({"a": value} for value in VALUES)]:
        assert outcome(unrolled, value) == outcome(looping, value)


@pytest.mark.parametrize("padding", [0, MOST_UNROLLED])
def test_a_deeply_nested_value_is_refused_unless_it_can_be_read(padding):
    coder = AvroCoder(1, json.dumps(padded(record(a=["null", "R"], b="int"), padding)))
    values = [None]
    for _ in range(600):
        values.append({"a": values[-1], "b": 1})

    assert coder.read(coder.write(values[400]))["b"] == 1
    with pytest.raises(WireError, match="nested too deeply"):
        coder.write(values[600])


def test_longs_of_every_size_get_the_bytes_that_fastavro_writes():
    schema = {"type": "array", "items": "long"}
    longs = [*LONGS, 2**63 - 1, -(2**63)]
    expected = io.BytesIO()
    fastavro.schemaless_writer(expected, schema, longs)
    coder = AvroCoder(1, json.dumps(schema))

    data = coder.write(longs)

    assert data[HEADER:] == expected.getvalue()
    assert coder.read(data) == longs


@pytest.mark.parametrize(("kind", "layout"), [("float", "<f"), ("double", "<d")])
def test_an_array_of_floats_is_read_from_several_blocks_unless_it_is_cut(kind, layout):
    coder = AvroCoder(1, json.dumps({"type": "array", "items": kind}))
    half = struct.pack(layout, 0.5)
    data = b"\0\0\0\0\1" + b"\x04" + half * 2 + b"\x01" + bytes([len(half) * 2]) + half + b"\0"

    assert coder.read(data) == [0.5] * 3
    with pytest.raises(WireError, match="ends too early"):
        coder.read(data[:-2])


@pytest.mark.parametrize("name", ["lambda", "None", "value", "out", "c0"])
def test_names_symbols_and_defaults_that_look_like_code_are_only_data(name):
    code = "'\"\nraise SystemExit # $fields"
    schema = record(**{name: KIND | {"symbols": [name]}})
    schema["fields"].append({"name": "text", "type": "string", "default": code})
    coder = AvroCoder(1, json.dumps(schema))

    assert coder.read(coder.write({name: name})) == {name: name, "text": code}
