"""A decoded value is encoded to the same bytes again, and encoding never silently changes a value."""

import io
import json
from copy import deepcopy
from datetime import UTC, date, datetime, time
from decimal import Decimal
from uuid import UUID

import fastavro
import pytest
from hypothesis import given
from hypothesis import strategies as st

from messaging.languages.avro.decoder import MOST_EMPTY
from messaging.languages.avro.from_json import JsonEncoder, SavedEncoder
from messaging.registry.wire import Schema, WireError

AMOUNT = {"type": "bytes", "logicalType": "decimal", "precision": 10, "scale": 2}
FIXED = {"type": "fixed", "name": "Fixed", "size": 5, "logicalType": "decimal", "precision": 10, "scale": 2}
MOMENT = {"type": "long", "logicalType": "timestamp-millis"}
CELSIUS = {"type": "record", "name": "lab.Celsius", "fields": [{"name": "degrees", "type": "double"}]}
FAHRENHEIT = CELSIUS | {"name": "lab.Fahrenheit"}
KIND = {"type": "enum", "name": "Kind", "symbols": ["CAT", "DOG"]}


def record(*types, **defaults):
    """A schema with a field for each type, called a, b, c."""
    fields = [{"name": name, "type": type_} for name, type_ in zip("abcdefg", types, strict=False)]
    fields += [
        {"name": name, "type": type_, "default": default} for name, (type_, default) in defaults.items()
    ]
    return Schema(7, json.dumps({"type": "record", "name": "lab.Record", "fields": fields}))


def round_trip(type_, value):
    """Encodes a value of a type, and decodes it again."""
    schema = record(type_)
    return schema.read(schema.write({"a": value}))["a"]


@pytest.mark.parametrize("type_", [AMOUNT, FIXED, ["null", AMOUNT]], ids=str)
@pytest.mark.parametrize(
    "given_", ["12.34", 12.34, Decimal("12.34"), Decimal("12.340"), "1234e-2", b"\0\0\0\4\xd2"], ids=repr
)
def test_a_decimal_given_as_text_number_or_bytes_keeps_its_value(type_, given_):
    assert round_trip(type_, given_) == Decimal("12.34")


def test_a_decimal_field_accepts_integers_and_negative_numbers():
    assert [round_trip(AMOUNT, number) for number in (7, -7, 0, "-0.5", -1.28)] == [
        7,
        -7,
        0,
        Decimal("-0.5"),
        Decimal("-1.28"),
    ]


@pytest.mark.parametrize(
    ("type_", "value"),
    [
        (AMOUNT, "12.345"), (AMOUNT, 12.345), (AMOUNT, 10**8), (AMOUNT, "1e99999"), (AMOUNT, "abc"),
        (AMOUNT, float("nan")), (AMOUNT, True), (["null", AMOUNT], "12.345"),
        (AMOUNT, "12.34\n"), (AMOUNT, "£12.34"), (AMOUNT, "5\t"), (AMOUNT, "\u0661"), (FIXED, "1.23\n"),
        (AMOUNT, "1e" + "9" * 30), ("double", "1e999"), ("double", Decimal("1e999")),
        ("int", 2**31), ("long", 2**63), ("long", 12.7), ("int", "7"), (["null", "int"], "7"),
        ("float", 1e300), ("boolean", "false"), ("boolean", 0), ("null", 0), ("string", 7),
        ("string", "\ud800"), ("bytes", "€"),
        ("int", False), ("long", True), ("float", True), ("double", False), (MOMENT, True),
        (["null", "long", "string"], False), (["null", "double"], True),
        ({"type": "array", "items": "long"}, [1, True]),
        (KIND, "DUCK"), ({"type": "fixed", "name": "F", "size": 2}, b"abc"),
        ({"type": "array", "items": "string"}, "abc"), ({"type": "map", "values": "int"}, {"a": "b"}),
        ({"type": "string", "logicalType": "uuid"}, "x"), (["null"], 5),
        ([CELSIUS, FAHRENHEIT], {"kelvin": 1}), (MOMENT, "today"),
    ],
    ids=str,
)  # fmt: skip
def test_encoding_an_invalid_value_is_refused_and_names_the_field(type_, value):
    with pytest.raises(WireError, match=r"^a\b"):
        record(type_).write({"a": value})


@pytest.mark.parametrize(
    ("type_", "value", "reason"),
    [
        (["null", AMOUNT], "12.345", "decimal"),
        (["null", "long"], "7", "long"),
        (["null", CELSIUS], {}, "degrees"),
    ],
)
def test_an_invalid_optional_value_is_refused_with_the_fault_of_its_non_null_branch(type_, value, reason):
    with pytest.raises(WireError, match=reason):
        record(type_).write({"a": value})


def test_encoding_reports_all_invalid_fields_at_once():
    with pytest.raises(WireError) as refused:
        record("int", {"type": "array", "items": CELSIUS}, "string").write(
            {"a": "x", "b": [{"degrees": "y"}], "d": 1}
        )

    for part in ("a ", "b.0.degrees", "c ", "d "):
        assert part in str(refused.value)


@pytest.mark.parametrize(
    "value", [{"lab.Fahrenheit": {"degrees": 1.0}}, ("lab.Fahrenheit", {"degrees": 1.0})], ids=str
)
def test_a_named_union_branch_is_kept_through_decoding_and_encoding(value):
    schema = record([CELSIUS, FAHRENHEIT], "int")
    data = schema.write({"a": value, "b": 1})
    reading = schema.read(data)

    assert reading == {"a": {"degrees": 1.0}, "b": 1}
    assert schema.write(reading) == data
    reading["b"] = 2
    assert schema.write(reading)[:-1] == data[:-1]
    assert schema.write(deepcopy(reading)) == schema.write(reading)
    assert schema.write({"a": {"degrees": 1.0}, "b": 1}) != data


@pytest.mark.parametrize("type_", ["long", "double", MOMENT, ["null", "long", "string"]], ids=str)
def test_a_boolean_in_json_is_no_number(type_):
    with pytest.raises(WireError, match=r"^a is true"):
        record(type_).write_json({"a": True})


def test_text_for_bytes_has_one_character_per_byte():
    assert round_trip("bytes", "aÿ") == b"a\xff"


def test_a_value_in_a_union_is_encoded_with_the_branch_of_its_python_type():
    union = [
        "null",
        "double",
        "long",
        "boolean",
        "string",
        "bytes",
        KIND,
        MOMENT | {"type": "int", "logicalType": "date"},
    ]

    for value in (None, 5, 5.0, True, "x", b"x", date(2026, 1, 31)):
        decoded = round_trip(union, value)
        assert (decoded, type(decoded)) == (value, type(value))


PLAIN = st.one_of(
    st.none(), st.booleans(), st.integers(-(2**63), 2**63 - 1), st.floats(width=32), st.text(), st.binary()
)
UNION = ["null", "boolean", "int", "long", "float", "double", "string", "bytes", KIND, CELSIUS, FAHRENHEIT]

NAMED = [*UNION[:-3], "Kind", "Celsius", "Fahrenheit"]


@given(
    st.decimals("-99999999.99", "99999999.99", places=2),
    st.datetimes(datetime(1900, 1, 1), datetime(2200, 1, 1), timezones=st.just(UTC)),  # noqa: DTZ001 - it has one
    st.lists(PLAIN),
    st.sampled_from(
        [
            *(
                ("int", 5),
                ("long", 5),
                ("float", 1.5),
                ("double", 1.5),
                ("lab.Kind", "CAT"),
                ("string", "CAT"),
            ),
            *(("lab.Kind", "CAT"), ("lab.Celsius", {"degrees": 1}), ("lab.Fahrenheit", {"degrees": 1})),
        ]
    ),
)
def test_data_from_fastavro_is_encoded_to_the_same_bytes_after_decoding(amount, moment, many, choice):
    schema = record(AMOUNT, FIXED, MOMENT, {"type": "array", "items": UNION}, NAMED)
    stream = io.BytesIO()
    stream.write(b"\0\0\0\0\7")
    value = {"a": amount, "b": amount, "c": moment, "d": many, "e": choice}
    fastavro.schemaless_writer(stream, schema.parsed, value)

    assert schema.write(schema.read(stream.getvalue())) == stream.getvalue()


def test_an_upper_case_uuid_keeps_its_bytes_through_decoding_and_encoding():
    schema = record({"type": "string", "logicalType": "uuid"}, {"type": "int", "logicalType": "time-millis"})
    data = schema.write({"a": "ABCDEF00-0000-0000-0000-000000000001", "b": 5})
    value = schema.read(data)

    assert value == {"a": UUID("abcdef00-0000-0000-0000-000000000001"), "b": time(microsecond=5000)}
    assert schema.write(value) == data


@pytest.mark.parametrize(("union", "default"), [(["long", "double"], 0.1), (["int", "long"], 2**40)])
def test_a_unions_default_skips_an_integer_branch_that_cannot_hold_it(union, default):
    before = record()

    assert before.read(before.write({}), record(n=(union, default))) == {"n": default}


def test_missing_fields_get_fresh_defaults_with_their_logical_types():
    older = record("int")
    newer = record(
        "int",
        amount=(AMOUNT, "\u0004\u00d2"),
        at=(MOMENT, 0),
        raw=("bytes", "\u00ff"),
        tags=({"type": "array", "items": "int"}, []),
    )
    wanted = {
        "a": 1,
        "amount": Decimal("12.34"),
        "at": datetime(1970, 1, 1, tzinfo=UTC),
        "raw": b"\xff",
        "tags": [],
    }
    data = older.write({"a": 1})

    older.read(data, newer)["tags"].append(1)

    assert older.read(data, newer) == wanted
    assert newer.read(newer.write({"a": 1})) == wanted


def test_a_decimal_keeps_its_value_if_the_reader_has_another_scale():
    writer = record(AMOUNT)
    reader = record(AMOUNT | {"scale": 3})

    assert writer.read(writer.write({"a": "12.34"}), reader) == {"a": Decimal("12.34")}


def test_decoding_for_json_returns_a_decimal_as_text():
    schema = record(AMOUNT, MOMENT)
    data = schema.write({"a": "0.49", "b": 5})

    shown = schema.read(data, logical=False)

    assert json.loads(json.dumps(shown)) == {"a": "0.49", "b": 5}
    assert schema.write(shown) == data


def record_with(name, type_, *more):
    return {"type": "record", "name": name, "fields": [{"name": "x", "type": type_}, *more]}


@pytest.mark.parametrize(
    ("first", "second", "value"),
    [
        ("double", "string", "007"), ("long", "double", 21.5), ("long", "double", 21.0),
        ("double", "long", 5), (AMOUNT, "string", "1"),
        ("long", "boolean", True), ("float", "double", 0.1), ("bytes", "string", "é"),
        ({"type": "array", "items": "long"}, {"type": "array", "items": "double"}, [1, 2.5]),
        (["null", "long"], ["null", "double"], 21.5),
        (MOMENT, MOMENT | {"logicalType": "timestamp-micros"}, datetime.max.replace(tzinfo=UTC)),
        (MOMENT | {"logicalType": "local-timestamp-millis"}, MOMENT, datetime(2026, 1, 1, tzinfo=UTC)),
    ],
    ids=str,
)  # fmt: skip
def test_the_record_of_a_union_that_needs_no_conversion_wins(first, second, value):
    read = round_trip([record_with("First", first), record_with("Second", second)], {"x": value})

    assert (read.branch, read) == ("lab.Second", {"x": value})


def test_the_record_of_a_union_that_needs_no_default_wins():
    longer = record_with("Longer", "int", {"name": "y", "type": "int", "default": 0})

    assert round_trip([longer, record_with("Exact", "int")], {"x": 1}) == {"x": 1}


@pytest.mark.parametrize(("text", "wanted"), [("12.34", b"12.34"), ("12:34", time(12, 34))])
def test_in_a_union_text_is_a_time_only_if_it_looks_like_one(text, wanted):
    schema = record([{"type": "int", "logicalType": "time-millis"}, "bytes"])

    assert schema.read(schema.write_json({"a": text}, JsonEncoder)) == {"a": wanted}


def test_a_key_of_a_map_may_be_the_name_of_a_record():
    assert round_trip([record_with("R", "int"), {"type": "map", "values": "int"}], {"R": 1}) == {"R": 1}


@pytest.mark.parametrize(
    ("old", "new", "value", "wanted"),
    [
        (["null", "double", "long"], ["null", "double", "long"], 2**53 + 1, 2**53 + 1),
        (["bytes", "string"], ["bytes", "string"], "é", "é"),
        (["string", "bytes"], ["string", "bytes"], b"\xff", b"\xff"),
        ("long", MOMENT, 1000, datetime(1970, 1, 1, second=1, tzinfo=UTC)),
        ("int", ["null", MOMENT], 1000, datetime(1970, 1, 1, second=1, tzinfo=UTC)),
        (MOMENT, "long", 1000, 1000),
        ("bytes", AMOUNT, b"\4\xd2", Decimal("12.34")),
        ("long", "float", 2**60 + 2**36 + 1, float(2**60 + 2**37)),
    ],
    ids=str,
)
def test_an_older_message_is_read_by_the_newest_schema(old, new, value, wanted):
    writer = record(old)

    assert repr(writer.read(writer.write({"a": value}), record(new, more=("int", 0)))["a"]) == repr(wanted)


@pytest.mark.parametrize(
    ("type_", "value"),
    [
        (MOMENT, 2**63 - 1),
        (MOMENT | {"logicalType": "local-timestamp-micros"}, -(2**63)),
        ({"type": "int", "logicalType": "date"}, 2**31 - 1),
        ({"type": "int", "logicalType": "time-millis"}, 86_400_000),
        (AMOUNT | {"precision": 64, "scale": 127}, b"\7"),
    ],
    ids=str,
)
def test_a_value_that_its_python_type_cannot_hold_is_decoded_as_the_underlying_type(type_, value):
    assert round_trip(type_, value) == value


@pytest.mark.parametrize(
    ("plain", "logical", "value"),
    [("string", {"type": "string", "logicalType": "uuid"}, "none"), ("bytes", AMOUNT, b"\x7f" * 3000)],
    ids=["uuid", "decimal"],
)
def test_a_value_that_breaks_its_logical_type_can_be_passed_on(plain, logical, value):
    data = record(plain).write({"a": value})
    schema = record(logical)

    assert schema.write(schema.read(data)) == data


@pytest.mark.parametrize(("text", "wanted"), [("\0", 0), ("\4\xd2", Decimal("12.34"))])
def test_a_decimal_that_an_earlier_release_saved_as_bytes_is_still_read(text, wanted):
    schema = record(AMOUNT)

    assert schema.read(schema.write_json({"a": text}, SavedEncoder)) == {"a": wanted}


@pytest.mark.parametrize("text", ["12.34\n", "£12.34", "12,34"])
def test_an_amount_in_a_saved_record_is_not_taken_for_bytes(text):
    with pytest.raises(WireError, match="decimal"):
        record(AMOUNT | {"precision": 38}).write_json({"a": text}, SavedEncoder)


def test_arrays_of_nulls_are_encoded_only_up_to_the_decoders_limit():
    lists = {"type": "array", "items": {"type": "array", "items": "null"}}

    assert round_trip(lists, [[None] * 3]) == [[None] * 3]
    with pytest.raises(WireError, match="no bytes"):
        record(lists).write({"a": [[None] * (MOST_EMPTY // 2)] * 3})


@pytest.mark.parametrize(
    ("type_", "data"),
    [
        (["null", "int"], "0102"), (KIND, "01"), ("string", "01"), ("string", "0661"), (FIXED, "00"),
        ("long", "ff" * 10 + "01"), ({"type": "array", "items": FIXED}, "feffffffffffffff7f"),
    ],
    ids=str,
)  # fmt: skip
def test_decoding_corrupt_data_raises_a_wire_error(type_, data):
    with pytest.raises(WireError, match="not valid for schema"):
        record(type_).read(bytes.fromhex("0000000007" + data))
