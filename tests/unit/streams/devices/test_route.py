"""The keys of a stream's `mqtt`: what they make of payloads, and what the preview refuses."""

import json
import shutil
from datetime import date, datetime
from decimal import Decimal

import pytest

from messaging.languages.interface import TooLargeError, WireError
from messaging.streams.catalogue import loading
from tests.support import device_payloads, harness
from tests.support.device_payloads import (
    ARRIVED,
    ARRIVED_TEXT,
    Routed,
    avro,
    closed,
    declared,
    json_schema,
    proto,
    record,
    routed,
)
from tests.unit.streams.catalogues import ENTRY, refusal, write

AVRO = avro(value="double", seen_at="long", unit="string")
PROTO = proto("double value = 2; int64 seen_at = 3; string unit = 4;")
JSON = json_schema(value="number", seen_at="integer", unit="string")
FILLED = {"arrival_time": "seen_at", "constants": {"unit": "C"}}
READING = {"id": "a", "value": 21.5, "seen_at": ARRIVED, "unit": "C"}
each_language = pytest.mark.parametrize("schema", [AVRO, PROTO, JSON], ids=["avro", "protobuf", "json"])


def test_example_streams_of_the_manual_convert_its_example_payloads(tmp_path):
    schemas = shutil.copytree(harness.ROOT / "schemas", tmp_path / "schemas")
    device_payloads.add_examples(schemas)
    streams = {entry.name: Routed.of(entry) for entry in loading.load(schemas).streams if entry.mqtt_topic}

    for name, (topic, payload) in device_payloads.published().items():
        (written,) = streams[name].convert(payload, topic).records
        value = streams[name].of_value.read(written.value, logical=False)
        assert value.items() >= device_payloads.EXPECTED[name].items()
        assert written.headers == (("mqtt.topic", topic.encode()),)


@each_language
def test_time_and_constants_fill_only_what_a_payload_lacks(schema):
    stream = routed(schema, field="value", **FILLED)

    for payload in ("21.5", " +21.50\r\n\0", '{"value": 21.5}', '{"value": 21.5, "seen_at": null}'):
        assert stream.values(payload) == [READING]
    assert stream.values('{"value": 21.5, "seen_at": 0, "unit": "F"}') == [
        READING | {"seen_at": 0, "unit": "F"}
    ]
    for payload in ("", "nan", "inf", "1e999", "true", "1_0", "21,5", "[1]", b"\xff"):
        with pytest.raises(WireError):
            stream.convert(payload)


def test_arrival_time_does_not_overwrite_a_field_given_in_camel_case():
    assert routed(PROTO, **FILLED).values('{"seenAt": 5}')[0]["seen_at"] == 5


@pytest.mark.parametrize(
    ("schema", "payload", "value"),
    [
        (avro(v="string"), "007", "007"),
        (avro(v="long"), "9007199254740993", 2**53 + 1),
        (avro(v=["null", "double"]), "nan", None),
        (avro(v=["string", "double"]), "1.5", 1.5),
        (
            avro(v={"type": "bytes", "logicalType": "decimal", "precision": 4, "scale": 2}),
            "1.10",
            Decimal("1.1"),
        ),
        (avro(v={"type": "array", "items": "int"}), "[1, 2]", [1, 2]),
        (proto("enum S { OFF = 0; ON = 1; } S v = 2;"), "ON", "ON"),
        (proto("optional float v = 2;"), "None", None),
        (json_schema(v="boolean"), "True", True),
        (json_schema(v={"enum": ["1", "2"]}), "1", "1"),
        (json_schema(v={"anyOf": [{"type": "string"}, {"type": "null"}]}), "7", "7"),
    ],
)
def test_a_bare_value_is_read_by_the_type_of_its_field(schema, payload, value):
    assert routed(schema, field="v").values(payload) == [{"id": "a", "v": value}]


@pytest.mark.parametrize(
    ("schema", "value"),
    [
        (
            avro(t=["null", {"type": "long", "logicalType": "timestamp-micros"}]),
            datetime.fromisoformat(ARRIVED_TEXT),
        ),
        (avro(t={"type": "long", "logicalType": "timestamp-nanos"}), ARRIVED * 10**6),
        (proto("google.protobuf.Timestamp t = 2;"), datetime.fromisoformat(ARRIVED_TEXT)),
        (json_schema(t="string"), ARRIVED_TEXT),
    ],
)
def test_the_time_of_arrival_has_the_unit_of_its_field(schema, value):
    assert routed(schema, arrival_time="t").values("{}")[0]["t"] == value


@each_language
def test_an_array_becomes_all_its_records_or_none(schema):
    stream = routed(schema, {"settings": {"max.message.bytes": 1000}}, split=True, field="value", **FILLED)

    assert stream.values('[21.5, {"value": 2, "id": "b"}]') == [READING, READING | {"value": 2}]
    assert stream.values("21.5") == [READING]
    assert stream.values("[]") == []
    with pytest.raises(WireError, match="element 2 of 2: value"):
        stream.convert('[1, "warm"]')
    with pytest.raises(TooLargeError, match="element 2 needs"):
        stream.convert(json.dumps([1, {"value": 1, "unit": "x" * 950}]))


def test_each_element_gets_the_key_of_its_own_fields():
    stream = routed(avro(), {"key": avro()}, topic="d/+", split=True)

    records, _ = stream.convert('[{"id": "x"}, {"id": "y"}]')

    assert [stream.of_key.read(written.key) for written in records] == [{"id": "x"}, {"id": "y"}]


@pytest.mark.parametrize(
    "schema",
    [
        avro(
            rows=["null", {"type": "array", "items": record("N", n="int")}],
            tags={"type": "map", "values": "N"},
        ),
        proto("message N { int32 n = 1; } repeated N rows = 2; map<string, N> tags = 3;"),
        json_schema(
            rows={"items": {"anyOf": [closed(n="integer"), {"type": "null"}]}},
            tags=closed() | {"patternProperties": {"^k": closed(n="integer")}},
        ),
    ],
)
def test_unknown_fields_are_rejected_unless_they_are_ignored_and_counted(schema):
    payload = '{"rssi": {"a": 1}, "rows": [{"n": 1, "x": 0}], "tags": {"k": {"n": 2, "x": 0}}}'
    stream = routed(schema, unknown_fields="ignore")

    assert stream.values(payload) == [{"id": "a", "rows": [{"n": 1}], "tags": {"k": {"n": 2}}}]
    assert stream.convert(payload).ignored_fields == 3
    with pytest.raises(WireError, match="rssi"):
        routed(schema).convert(payload)


@pytest.mark.parametrize(
    "schema",
    [
        json_schema(v="object"),
        json_schema(v={"dependencies": {"y": closed()}}),
        json_schema(v={"anyOf": [closed(), {"type": "object"}]}),
        proto("google.protobuf.Struct v = 2;"),
    ],
)
def test_ignoring_keeps_the_members_of_an_open_object(schema):
    assert routed(schema, unknown_fields="ignore").values('{"v": {"x": 1}}')[0]["v"] == {"x": 1}


def test_a_large_message_gets_the_same_key_as_a_small_one():
    stream = routed(avro(v="string"), {"key": avro()}, topic="d/+")

    small, large = (
        stream.convert(json.dumps({"id": "x", "v": "v" * size})).records[0] for size in (1, 20_000)
    )

    assert small.key == large.key


@pytest.mark.parametrize("twin", [1.0, -0.0, {"b": [2.0], "a": 1}])
def test_a_large_array_with_equal_items_is_not_unique(twin):
    stream = routed(json_schema(v={"uniqueItems": True}), field="v")
    items = [0, 1, True, "1", {"a": 1, "b": [2]}, 10**30, 10**30 + 1, "x" * 5000]

    assert stream.values(json.dumps(items))[0]["v"] == items
    with pytest.raises(WireError, match="unique"):
        stream.convert(json.dumps([*items, twin]))


def test_binary_protobuf_is_filled_and_checked_like_json():
    payload = routed(PROTO).of_value.write({"id": "other", "value": 21.5, "unit": "F"})[6:]
    strict = routed(PROTO, payload="protobuf", **FILLED)
    lenient = routed(PROTO, payload="protobuf", unknown_fields="ignore", **FILLED)
    newer = payload + b"\x48\x01\x52\x01x"

    assert strict.values(payload) == [READING | {"unit": "F"}]
    assert lenient.convert(newer) == (strict.convert(payload).records, 2)
    with pytest.raises(WireError, match="no field number 9"):
        strict.convert(newer)
    for broken in (b"", payload[:-1], b"\x10\x01", b'{"value": 1}'):
        with pytest.raises(WireError):
            lenient.convert(broken)


@each_language
def test_the_preview_names_all_faults_of_a_stream_at_once(schema):
    _, faults = declared(schema, arrival_time="when", constants={"id": "x", "unit": 5, "seen_at": 1.5})

    expected = ["arrival_time names when", "mqtt.topic fills already", "value: unit", "value: seen_at"]
    assert all(part in fault for part, fault in zip(expected, faults, strict=True))


@pytest.mark.parametrize(
    ("schema", "mqtt", "expected"),
    [
        (AVRO, {"payload": "protobuf"}, "the value is Avro"),
        (PROTO, {"payload": "protobuf", "split": True}, "mqtt.split does not go"),
        (AVRO, {"field": "value"}, "also needs seen_at, unit"),
        (avro(v=record("N")), {"field": "v"}, "takes an object"),
        (avro(t="int"), {"arrival_time": "t"}, "cannot hold a time"),
        (proto("float t = 2;"), {"arrival_time": "t"}, "cannot hold a time"),
        (
            proto("oneof o { int32 a = 2; int32 b = 3; }"),
            {"field": "a", "constants": {"b": 1}},
            "exclude each other",
        ),
        (AVRO, {"constants": {"unit": date(2026, 1, 1)}}, "in quotes"),
        (AVRO, {"arival_time": "t"}, "Did you mean arrival_time?"),
        (AVRO, {"topic": "", "split": True}, "needs a topic"),
    ],
)
def test_invalid_mqtt_setting_is_refused_with_one_fault(schema, mqtt, expected):
    (fault,) = declared(schema, **mqtt)[1]

    assert expected in fault


def test_a_fault_in_the_catalogue_names_its_key(tmp_path):
    (tmp_path / "readings.avsc").write_text(AVRO)
    write(tmp_path, {"a": ENTRY | {"mqtt": {"topic": "d", "arrivalTime": "when"}}})

    assert "streams.a.mqtt.arrivalTime names when" in refusal(tmp_path)
