"""Decoding for pages: every payload gives a text of limited length, decoded by its schema if it has one."""

import io
import json
import struct
from types import SimpleNamespace

import fastavro
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from messaging.admin import record
from messaging.admin.decode import MAX_PARSED_BYTES, MAX_TEXT, contains_text, decode
from messaging.admin.json_text import json_line
from messaging.admin.model import Record
from messaging.admin.timed_reads import attempt
from messaging.registry.client import RegisteredSchema, SchemaReference
from messaging.registry.wire import Schema, WireCodec, WireError
from tests.unit.admin.avro_messages import messages
from tests.unit.admin.known import Known

MOMENT = {"type": "long", "logicalType": "timestamp-millis"}
NODE = {"type": "record", "name": "Node", "fields": [{"name": "next", "type": ["null", "Node"]}]}


def written(schema, value):
    stream = io.BytesIO()
    fastavro.schemaless_writer(stream, fastavro.parse_schema(schema), value)
    return stream.getvalue()


def wire(payload, schema_id=7):
    return b"\0" + struct.pack(">I", schema_id) + payload


def by(schema, kind="AVRO", **shared):
    """Returns a lookup that finds `schema` for every id; `shared` are the types that it references."""
    references = tuple(SchemaReference(name=name, subject=name, version=1) for name in shared)
    registered = RegisteredSchema(id=7, version=1, text=json.dumps(schema), references=references, kind=kind)
    types = {
        name: RegisteredSchema(id=1, version=1, text=json.dumps(type_)) for name, type_ in shared.items()
    }
    codec = WireCodec(SimpleNamespace(by_id=lambda _: registered, version=lambda name, *_, **__: types[name]))
    return lambda number: attempt(lambda: codec.schema(number))


@pytest.mark.parametrize(
    ("schema", "payload"),
    [
        ("long", b""),
        ("double", b"\0" * 7),
        ("string", written("long", 2**40) + b"x"),
        (["null", "long"], b"\x04"),
        ("long", b"\0\0"),
        (NODE, b"\x02" * 100_000 + b"\0"),
    ],
)
def test_invalid_avro_is_shown_as_hex_with_a_reason(schema, payload):
    shown = decode(wire(payload), by(schema))
    assert (shown.format, shown.schema_id, bool(shown.note)) == ("hex", 7, True)


@settings(max_examples=60, deadline=None, database=None)
@given(messages())
def test_page_shows_the_same_value_as_the_json_output(message):
    text, data = message
    try:
        schema = Schema(1, text)
    except WireError:  # lists whose items take no bytes
        return
    printed = json_line(record.document(Record(topic="t", partition=0, offset=0, value=data), Known(schema)))

    shown = decode(data, lambda _: (schema, None), most=MAX_PARSED_BYTES)

    assert (shown.format, json.loads(shown.text)) == ("avro", json.loads(printed)["value"])


@pytest.mark.parametrize(
    ("key", "name"),
    [
        (b'{"sensor": "s 1"}', "s 1"),
        (b'{"sensor": 7}', "7"),
        (b'{"home": 1, "room": 2}', '{ "home": 1, "room": 2 }'),
        (b"s1", "s1"),
        (b'{"sensor": "\\ud800"}', "\\ud800"),
    ],
)
def test_preview_of_a_key_with_one_field_is_that_fields_value(key, name):
    shown = decode(key, is_key=True)
    assert (shown.preview, shown.text.startswith("{")) == (name, key.startswith(b"{"))


@pytest.mark.parametrize(
    ("data", "wanted", "is_there"),
    [
        (b'{"unit":"C","value":21.5}', '"value": 21.5', True),
        (b'{"unit": "C"}', '"unit":"C"', True),
        (b"a, b", "a, b", True),
        (b"a,b", "b,a", False),
        (b"\xff\x00", "ff 00", True),
        (b"\0\0\0\0\7sensor-1", "sensor-1", True),
        (b"x" * MAX_PARSED_BYTES + "ä".encode(), "ä", True),
        (b"[" * 100_000, "[[", True),
        (None, "null", False),
    ],
)
def test_search_matches_the_displayed_text(data, wanted, is_there):
    assert contains_text(data, wanted, lambda _: (None, "the registry is down")) == is_there


def test_search_matches_the_decoded_value_and_not_its_bytes():
    assert contains_text(wire(written("long", 2**40)), str(2**40), by("long"))
    assert not contains_text(wire(written("long", 33)), "B", by("long"))  # the byte of that number


@pytest.mark.parametrize(
    ("data", "form", "text"),
    [
        (None, "null", ""),
        (b"", "empty", ""),
        (b'{"a": ["\xc3\xa4"]}', "json", '{\n  "a": [\n    "ä"\n  ]\n}'),
        (b"12 \xe2\x82\xac", "text", "12 €"),
        (b"\xff\xfe\0", "hex", "ff fe 00"),
        (b"bell\x07", "hex", "62 65 6c 6c 07"),
        (struct.pack(">q", 5), "hex", "00 00 00 00 00 00 00 05"),
        (b"[" * 100_000, "text", "[" * MAX_TEXT),
        (rb'["\ud800", "\ud83d\ude00"]', "json", '[\n  "\\ud800",\n  "\U0001f600"\n]'),
    ],
)
def test_bytes_without_a_schema_become_json_text_or_hexadecimal(data, form, text):
    shown = decode(data, by(NODE))
    assert (shown.format, shown.text, shown.note) == (form, text, None)


def test_decoding_resolves_schema_references():
    place = {"type": "record", "name": "Place", "fields": [{"name": "raw", "type": "bytes"}]}
    fields = [{"name": "p", "type": "Place"}, {"name": "at", "type": MOMENT}]
    schemas = by({"type": "record", "name": "R", "fields": fields}, Place=place)
    shown = decode(wire(written("bytes", b"\0\xff") + b"\0"), schemas)
    assert json.loads(shown.text) == {"p": {"raw": "\0ÿ"}, "at": 0}


def test_json_schema_is_decoded_and_an_unusable_schema_gives_hex_with_a_reason():
    shown = decode(wire(b'{"a":1}'), by({}, "JSON"))
    assert (json.loads(shown.text), shown.note) == ({"a": 1}, None)
    for schemas in (by("syntax", "PROTOBUF"), lambda _: (None, "the registry is down")):
        shown = decode(wire(b"abc"), schemas)
        assert (shown.format, shown.schema_id, bool(shown.note)) == ("hex", 7, True)


@pytest.mark.parametrize(
    "data",
    [
        "ä".encode() * 1_000_000,
        b"x" + "ä".encode() * 1_000_000,
        b"\xff" * 9_000,
        b"[" * 400 + b"1" + b"]" * 400,
        b"[1e999, " + b"[" * 400 + b"1" + b"]" * 401,
    ],
)
def test_long_payload_is_truncated_and_marked(data):
    for most in (MAX_TEXT, 100):
        shown = decode(data, most=most)
        assert (shown.truncated, shown.size) == (True, len(data))
        assert len(shown.text) <= most


@given(st.binary(max_size=200))
def test_decoding_arbitrary_bytes_never_fails(data):
    for schema in (NODE, {"type": "map", "values": ["null", "bytes", "string", MOMENT]}):
        assert len(decode(data, by(schema)).text) <= MAX_TEXT
        assert decode(wire(data), by(schema)).format in ("avro", "json", "hex")
