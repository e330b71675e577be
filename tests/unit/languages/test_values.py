"""Values in Protobuf and JSON Schema that must be refused, and what a consumer makes of foreign messages."""

import json
import subprocess
import sys
from datetime import datetime

import pytest

from messaging import languages
from messaging.client import InvalidMessage
from messaging.client.codec import Codec
from messaging.client.errors import Unreadable
from messaging.languages.interface import JSON, PROTOBUF, WireError
from tests.unit.admin.known import Registry

METER = """syntax = "proto3"; import "google/protobuf/timestamp.proto";
message Meter {
  string id = 1; int32 count = 2; bytes raw = 3; float level = 4; google.protobuf.Timestamp at = 5;
  oneof power { bool mains = 6; int64 battery = 7; } repeated Meter parts = 8; Kind kind = 9;
  enum Kind { GAS = 0; }
}
message Alarm { string id = 1; }"""
VISIT = {"properties": {"id": {"type": "string"}}, "required": ["id"], "additionalProperties": False}


def coder(kind, text):
    language = languages.of_kind(kind)
    return language.coder(1, language.resolve_references(language.read(text), {}))


def test_writing_protobuf_names_every_invalid_field():
    value = {
        "id": b"x",
        "count": 2**31,
        "raw": "text",
        "level": 1e39,
        "at": datetime(2026, 1, 1),  # noqa: DTZ001 - the fault
        "kind": "OIL",
    }
    value |= {"mains": True, "battery": 1, "parts": [{"count": True}, {"count": 1.5}, 7], "cout": 1}

    with pytest.raises(WireError) as refused:
        coder(PROTOBUF, METER).write(value)

    named = [fault.split()[0] for fault in str(refused.value).split("; ")]
    assert named == [
        "id",
        "count",
        "raw",
        "level",
        "at",
        "kind",
        "mains",
        "parts[0].count",
        "parts[1].count",
        "parts[2]",
        "there",
    ]


def test_json_for_protobuf_is_strict_about_base64_and_takes_numbers_as_text():
    meter = coder(PROTOBUF, METER)

    value = meter.read(meter.write_json({"raw": "-_8", "battery": "9007199254740993"}))

    assert (value["raw"], value["battery"]) == (b"\xfb\xff", 2**53 + 1)
    with pytest.raises(WireError, match="raw"):
        meter.write_json({"raw": "no base64!"})


@pytest.mark.parametrize("depth", [101, 5000])
def test_writing_a_value_that_is_nested_too_deeply_to_read_is_refused(depth):
    value = {}
    for _ in range(depth):
        value = {"parts": [value]}

    for writer in (coder(PROTOBUF, METER), coder(JSON, "{}")):
        with pytest.raises(WireError):
            writer.write(value)


@pytest.mark.parametrize(
    "value", [{"id": 7}, {}, {"id": "a", "more": 1}, {"id": b"a"}, {"id": float("nan")}, {"id": "\ud800"}]
)
def test_json_that_breaks_its_schema_is_not_written(value):
    with pytest.raises(WireError):
        coder(JSON, json.dumps(VISIT)).write(value)


@pytest.mark.parametrize("number", ["1e999", "-1E+400", "9" * 250 + "e99", "9" * 400 + ".5"], ids=len)
def test_a_json_number_beyond_a_double_is_checked_as_a_number_and_read_as_infinite(number):
    numbers = coder(JSON, json.dumps({"items": {"type": "number", "not": {"minimum": -5, "maximum": 5}}}))

    assert numbers.read(b"\0\0\0\0\1" + f"[{number}]".encode()) == [float(number)]


def test_decoding_distinguishes_valid_invalid_and_unreadable_messages():
    registry = Registry()
    meter = registry.add("meters-value", languages.of_kind(PROTOBUF).read(METER).text, PROTOBUF)
    visit = registry.add("visits-value", VISIT, JSON)
    later = registry.add("later", VISIT | {"additionalProperties": True}, JSON)
    other = registry.add("other", {}, JSON)
    codec = Codec(registry)

    assert codec.value("meters", meter + b"\0\x0a\x01a")["id"] == "a"
    assert codec.value("visits", later + b'{"id":"a","new":1}') == {"id": "a", "new": 1}
    for topic, data, error in (
        ("meters", meter + b"\x02\x02\x0a\x01a", InvalidMessage),
        ("meters", visit + b'{"id":"a"}', InvalidMessage),
        ("meters", meter + b"\0\x0a\x09a", Unreadable),
        ("meters", meter + b"\x02\x7e", Unreadable),
        ("meters", meter, Unreadable),
        ("visits", visit + b'{"id":7}', InvalidMessage),
        ("visits", other + b'{"total":7}', InvalidMessage),
        ("visits", visit + b'{"id":NaN}', Unreadable),
        ("visits", visit + b'{"id":"\xff"}', Unreadable),
    ):
        with pytest.raises(error):
            codec.value(topic, data)


def test_a_missing_extra_is_named_and_causes_no_dead_letter_in_a_stream_that_needs_it():
    program = f"""
import sys
sys.modules["jsonschema_rs"] = None
from messaging.client.codec import Codec
from tests.unit.admin.known import Registry
registry = Registry()
registry.add("avro-value", '"string"')
data = registry.add("visits-value", {VISIT}, "JSON") + b"{{}}"
codec = Codec(registry, iter(range(0, 1000, 5)).__next__)
reads = [lambda topic=topic: codec.value(topic, data) for topic in ("visits", "avro", "avro")]
for call in (lambda: codec.write("visits", {{}}, None), *reads):
    try:
        call()
    except Exception as error:
        print(type(error).__name__, "[json]" in str(error))
"""
    process = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, check=True)

    first, second, *_, last = process.stdout.splitlines()
    assert (first, second, last) == ("SettingsError True", "UnusableError True", "Unreadable True")


def closed(**more):
    return json.dumps({"type": "object", "properties": {}, "additionalProperties": False} | more)


def one_of(*alternatives, **more):
    return closed(properties={"a": {"anyOf": [{"oneOf": alternatives}]}}, **more)


INTEGER = {"type": "integer"}
REF = {"$ref": "#/definitions/d"}
PATTERN = {"^x": {"type": "string"}}


@pytest.mark.parametrize(
    ("kind", "old", "new", "is_refused"),
    [
        (JSON, one_of(INTEGER), one_of(INTEGER, {"type": "number"}), True),
        (JSON, one_of(INTEGER), one_of(INTEGER, {"type": "string"}), False),
        (
            JSON,
            *(one_of(REF, {"const": 2}, definitions={"d": {"enum": variant}}) for variant in ([1], [1, 2])),
            True,
        ),
        (
            JSON,
            *(one_of(REF, {"const": 2}, definitions={"d": {"enum": variant}}) for variant in ([1], [1, 3])),
            False,
        ),
        (
            JSON,
            *(closed(patternProperties=PATTERN, properties=variant) for variant in ({}, {"xa": INTEGER})),
            True,
        ),
        (
            JSON,
            *(closed(patternProperties=PATTERN, properties=variant) for variant in ({}, {"a": INTEGER})),
            False,
        ),
        (
            PROTOBUF,
            *(f"message M {{}} enum E {{ {variant} }}" for variant in ("A=1; B=2;", "B=2; A=1;")),
            True,
        ),
    ],
)
def test_a_change_that_looks_harmless_is_refused_only_if_it_affects_old_messages(kind, old, new, is_refused):
    language = languages.of_kind(kind)
    reader, writer = (language.resolve_references(language.read(text), {}) for text in (new, old))

    assert bool(language.incompatibilities(reader, writer)) == is_refused


def test_writing_an_integer_that_a_struct_would_round_is_refused():
    text = 'import "google/protobuf/struct.proto"; message M { optional google.protobuf.Struct a = 1; }'

    with pytest.raises(WireError, match="round"):
        coder(PROTOBUF, text).write({"a": {"b": [2**53 + 1]}})


@pytest.mark.parametrize(
    ("field", "text", "number"),
    [
        ("level", "21.5", 21.5),
        ("level", "-Infinity", float("-inf")),
        ("count", "1e3", 1000),
        ("count", "-7.0", -7),
        ("battery", "9.007199254740993E+15", 2**53 + 1),
    ],
)
def test_writing_json_with_a_number_in_quotes_keeps_it_exact(field, text, number):
    meter = coder(PROTOBUF, METER)

    assert meter.read(meter.write_json({field: text}))[field] == number


@pytest.mark.parametrize(
    ("field", "text"),
    [
        *(("level", text) for text in ("", " 1", "1_0", "21,5", "inf", "1e39", "1e9999")),
        *(("count", text) for text in ("1.5", "1e10", "NaN", "Infinity", "0x1", "1e999999999")),
        *(("kind", text) for text in ("\ud800", "GAS\0")),
    ],
)
def test_writing_json_with_a_text_that_does_not_fit_names_the_field(field, text):
    with pytest.raises(WireError, match=field):
        coder(PROTOBUF, METER).write_json({field: text})


@pytest.mark.parametrize(
    ("value", "reason"),
    [
        ({"d": float("nan")}, "d is nan"),
        ({"a": [1, {"b": (0, float("-inf"))}]}, "a.1.b.1 is -inf"),
        (float("inf"), "the message is inf"),
        ({"a": {"b": b"x"}}, "a.b cannot be written: .* JSON has no bytes"),
        ({"a": ["ü", "\ud800"]}, "a.1 has half of a character"),
        ({"a": {"\ud800": 1}}, "a name in a has half of a character"),
        ({"a": {b"x": 1}}, "a name in a cannot be written"),
    ],
    ids=ascii,
)
def test_writing_what_json_cannot_hold_names_its_path(value, reason):
    with pytest.raises(WireError, match=f"not valid JSON: {reason}"):
        coder(JSON, "{}").write(value)


def test_writing_json_that_contains_itself_is_refused():
    value = {}
    value["a"] = [value]

    with pytest.raises(WireError, match="Circular"):
        coder(JSON, "{}").write(value)
