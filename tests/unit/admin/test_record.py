"""Any record converts to a JSON document and back to the same bytes."""

import json
import math
import struct

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from messaging.admin import record
from messaging.admin.codec import TopicCodec
from messaging.admin.json_text import json_line
from messaging.admin.matching import Match
from messaging.admin.model import Record
from messaging.errors import MessagingError
from messaging.languages.avro.scalars import varint
from messaging.registry.wire import Schema, WireError
from tests.unit.admin.avro_messages import messages
from tests.unit.admin.known import Known, Registry


def numbered(types):
    """A record with fields of these types."""
    return {"name": "R", "type": "record", "fields": [{"name": f"f{n}", "type": kind} for n, kind in types]}


def through_json(data, codec, **reading):
    shown = record.document(Record(topic="t", partition=0, offset=0, key=data, value=data), codec)
    text = json_line(shown)
    text.encode()
    again = record.producer_arguments(json.loads(text, **reading), codec)
    assert again["key"] == again["value"]
    return again["value"]


class NeverSure(Schema):
    """Leaves each message to the comparison."""

    def read_saved(self, data):
        return self.read(data, logical=False), False


def assert_sure_changes_nothing(data, text):
    message = Record(topic="t", partition=0, offset=0, value=data)
    sure, compared = (record.document(message, Known(kind(1, text))) for kind in (Schema, NeverSure))
    assert json_line(sure) == json_line(compared)


def refused_constant(name):
    raise AssertionError(f"{name} is no JSON")


def rounded(text):
    return int(float(text)) if abs(int(text)) > 2**53 else int(text)


@settings(max_examples=150, deadline=None, database=None)
@given(messages())
def test_avro_record_round_trips_through_a_strict_json_parser_that_rounds(message):
    text, data = message
    try:
        schema = Schema(1, text)
    except WireError:  # lists whose items take no bytes
        return

    assert through_json(data, Known(schema), parse_int=rounded, parse_constant=refused_constant) == data
    assert_sure_changes_nothing(data, text)


@pytest.mark.parametrize(
    ("type_", "content"),
    [
        ("int", b"\x82\0"),
        ("int", varint(2**31)),
        ("long", varint(2**53 + 1)),
        ("long", varint(-(2**53) - 1)),
        ("boolean", b"\2"),
        ("double", b"\1\0\0\0\0\0\xf8\x7f"),
        ("float", b"\1\0\xc0\x7f"),
        ("string", b"\x82\0a"),
        ("bytes", b"\x80\0"),
        ({"type": "enum", "name": "E", "symbols": ["A"]}, b"\x80\0"),
        (["null", "int"], b"\x82\0\2"),
        (["string", "bytes"], b"\2\2a"),
        ({"type": "array", "items": "int"}, b"\2\2\2\4\0"),
        ({"type": "array", "items": "int"}, b"\1\2\2\0"),
        ({"type": "array", "items": "int"}, b"\2\2\x80\0"),
        ({"type": "array", "items": "boolean"}, b"\2\2\0"),
        ({"type": "map", "values": "int"}, b"\4\2a\2\2a\4\0"),
        ({"type": "map", "values": "int"}, b"\2\x82\0a\2\0"),
        ({"type": "bytes", "logicalType": "decimal", "precision": 4, "scale": 2}, b"\4\0\1"),
    ],
)
def test_value_that_would_give_other_bytes_has_its_bytes_too(type_, content):
    codec = Known(Schema(1, json.dumps(numbered([(0, type_)]))))
    message = Record(topic="t", partition=0, offset=0, value=b"\0\0\0\0\1" + content)

    assert record.document(message, codec).keys() >= {"value", "valueBase64"}
    assert "valueBase64" not in record.document(message, codec, is_exact=False)


@settings(max_examples=150, deadline=None, database=None)
@given(messages(), st.data())
def test_changed_avro_record_round_trips_too(message, draws):
    text, data = message
    try:
        schema = Schema(1, text)
    except WireError:
        return
    at = draws.draw(st.integers(5, len(data)))
    padded = [bytes([byte | 128, 0]) for byte in data[at : at + 1]]
    data = data[:at] + draws.draw(st.sampled_from([*padded, b"\1", b"\2", b"\xff"])) + data[at + 1 :]

    assert through_json(data, Known(schema), parse_int=rounded, parse_constant=refused_constant) == data
    assert_sure_changes_nothing(data, text)


def test_value_of_a_recursive_schema_that_is_too_deep_to_be_read_again_is_shown_as_bytes():
    codec = Known(Schema(1, json.dumps(numbered([(0, {"type": "array", "items": "R"})]))))
    message = Record(topic="t", partition=0, offset=0, value=b"\0\0\0\0\1" + b"\2" * 260 + b"\0" * 261)

    assert record.document(message, codec, is_exact=False)["valueProblem"] == "it is nested too deeply"


json_texts = st.recursive(
    st.none() | st.booleans() | st.integers() | st.floats() | st.text(),
    lambda inner: st.lists(inner) | st.dictionaries(st.text(), inner),
    max_leaves=5,
).map(lambda value: json.dumps(value).encode())


@settings(max_examples=100, deadline=None, database=None)
@given(st.none() | st.binary() | st.text().map(str.encode) | json_texts)
def test_schemaless_record_round_trips_through_a_strict_json_parser_that_rounds(data):
    assert through_json(data, None, parse_int=rounded, parse_constant=refused_constant) == data


SENSORS = [
    {"type": "record", "name": f"lab.{name}", "fields": [{"name": "degrees", "type": "double"}]}
    for name in ("Celsius", "Fahrenheit")
]


def test_round_trip_keeps_the_second_of_two_similar_union_branches():
    codec = Known(Schema(1, json.dumps(numbered([(0, SENSORS)]))))
    data = codec.schema(1).write_json({"f0": {"lab.Fahrenheit": {"degrees": 98.6}}})

    assert data[5] == 2
    assert through_json(data, codec) == data


def test_nan_is_a_text_in_json():
    codec = Known(Schema(1, json.dumps(numbered([(0, "double")]))))
    shown = record.document(
        Record(topic="t", partition=0, offset=0, value=b"\0\0\0\0\1" + struct.pack("<d", math.nan)), codec
    )

    assert json.loads(json_line(shown))["value"] == {"f0": "NaN"}


def price(value, precision=10, scale=2):
    """The decimal that a saved record with this value gives."""
    type_ = {"type": "bytes", "logicalType": "decimal", "precision": precision, "scale": scale}
    codec = Known(Schema(1, json.dumps(numbered([(0, type_)]))))
    data = record.producer_arguments({"value": {"f0": value}, "valueSchema": 1}, codec)["value"]
    return int.from_bytes(data[6:], "big", signed=True)


@pytest.mark.parametrize("value", ["12.34", 12.34, "\x04\xd2"])
def test_decimals_are_numbers_or_the_bytes_that_earlier_releases_saved(value):
    assert price(value) == 1234


def test_decimal_given_as_letters_is_read_as_bytes():
    assert price("Ab") == int.from_bytes(b"Ab", "big")


@pytest.mark.parametrize(("text", "scale"), [("12", 2), ("7", 0)])
def test_ambiguous_decimal_is_refused_and_its_field_is_named(text, scale):
    with pytest.raises(MessagingError, match="f0"):
        price(text, scale=scale)
    assert price(int(text), scale=scale) == int(text) * 10**scale


def test_value_that_differs_from_its_base64_is_refused():
    shown = record.document(Record(topic="t", partition=0, offset=0, value=b'{ "a": 1 }'), None)
    assert record.producer_arguments(shown, None)["value"] == b'{ "a": 1 }'

    with pytest.raises(MessagingError, match="valueBase64"):
        record.producer_arguments(shown | {"value": {"a": 2}}, None)


@pytest.mark.parametrize(
    "content",
    [{}, [], 7, {"key": "k"}, {"sensor": "s1", "value": 21.5}, {"value": 1, "headers": ["a", "b"]}],
)
def test_document_that_is_not_a_record_is_refused(content):
    with pytest.raises(MessagingError):
        record.producer_arguments(content, None)


def test_null_value_gives_a_tombstone():
    assert record.producer_arguments({"key": "k", "value": None}, None)["value"] is None


def test_saved_json_without_a_schema_keeps_the_spelling_of_its_numbers():
    assert record.producer_arguments({"value": [1e-7, 1e-5]}, None)["value"] == b"[1e-07,1e-05]"
    assert through_json(b"[1e-07,1e-05]", None) == b"[1e-07,1e-05]"


@pytest.mark.parametrize("raw", [False, True])
@pytest.mark.parametrize("subject", ["t-key", "t-value", "other-key"])
@pytest.mark.parametrize("pattern", ["a", "AAAAAAECYQ==", "null", "*"])
def test_key_screen_passes_the_chosen_records_and_no_others_if_a_subject_decides(pattern, subject, raw):
    registry = Registry()
    header = registry.add(subject, '"string"')
    codec = TopicCodec(registry)
    match = Match(keys=[pattern])
    screen = record.KeyScreen("t", codec, match, raw=raw)

    for key in (None, b"", b"a", b"b", b"a" * 300, header + b"\2a", header + b"\2b", header + b"\4"):
        for value in (None, b"plain", header + b"\2v"):
            is_chosen = match(record.document(Record("t", 0, 0, None, key, value), codec, raw=raw))
            assert screen[key] == is_chosen or (screen[key] and subject == "other-key"), (key, value)
