"""No number is rounded in silence: in any schema language, from a program, `topic produce` or a device."""

from decimal import Decimal

import pytest

from messaging.admin.record import parse_json
from messaging.languages.interface import WireError
from messaging.registry.wire import HEADER
from tests.support.device_payloads import avro, json_schema, proto, routed

MOMENT = {"type": "long", "logicalType": "timestamp-millis"}
AMOUNT = {"type": "bytes", "logicalType": "decimal", "precision": 30, "scale": 2}
BEYOND = str(2**53 + 1)
LONG_AMOUNT = "12345678901234567.89"
SCHEMAS = {
    "long": avro(value="long"),
    "optional int": avro(value=["null", "int"]),
    "double": avro(value="double"),
    "timestamp": avro(value=MOMENT),
    "timestamp or double": avro(value=[MOMENT, "double"]),
    "decimal": avro(value=AMOUNT),
    "int64": proto("int64 value = 2;"),
    "proto double": proto("double value = 2;"),
    "integer": json_schema(value="integer"),
    "number": json_schema(value="number"),
}


def by_program(schema, text):
    coder = routed(schema).of_value
    number = parse_json(text)
    return coder.write({"id": "a", "value": Decimal(number) if isinstance(number, Decimal) else number})


def by_command(schema, text):
    return routed(schema).of_value.write_json(parse_json(f'{{"id": "a", "value": {text}}}'))


def by_device(schema, text):
    return routed(schema).convert(f'{{"value": {text}}}').records[0].value


def as_bare_payload(schema, text):
    return routed(schema, field="value").convert(text).records[0].value


def read(schema, data):
    return routed(schema).of_value.read(data, logical=False)["value"]


each_way = pytest.mark.parametrize("write", [by_program, by_command, by_device, as_bare_payload])


@each_way
@pytest.mark.parametrize(
    ("type_", "text"),
    [
        *((type_, "21.9") for type_ in ("long", "optional int", "timestamp", "int64", "integer")),
        *((type_, "21.00000000000000000001") for type_ in ("long", "int64")),
        *((type_, BEYOND) for type_ in ("double", "proto double")),
        *((type_, "1e18") for type_ in ("long", "int64")),
        ("long", "1e-999999999"),
        ("long", "1800000000123.9"),
        ("timestamp", "1800000000.5"),
        ("decimal", "12.340000000000000000001"),
    ],
)
def test_a_number_that_would_change_is_refused(write, type_, text):
    with pytest.raises(WireError):
        write(SCHEMAS[type_], text)


@each_way
@pytest.mark.parametrize(
    ("type_", "text", "expected"),
    [
        ("long", "21.0", 21),
        ("long", f"{BEYOND}.0", int(BEYOND)),
        ("decimal", LONG_AMOUNT, LONG_AMOUNT),
        ("double", "21.899999999999999", 21.9),
        ("double", "123456789012345670000", 1.2345678901234567e20),
        ("proto double", "21.899999999999999", 21.9),
        ("number", "21.899999999999999", 21.9),
        ("timestamp", "1800000000123.9", 1_800_000_000_123),
        ("timestamp or double", "1800000000123.9", 1_800_000_000_123.9),
        ("timestamp or double", "1800000000123.89999999", 1_800_000_000_123.9),
    ],
)
def test_a_number_that_fits_is_written(write, type_, text, expected):
    assert read(SCHEMAS[type_], write(SCHEMAS[type_], text)) == expected


@each_way
def test_json_keeps_all_digits(write):
    assert parse_json(write(SCHEMAS["number"], LONG_AMOUNT)[HEADER:])["value"] == Decimal(LONG_AMOUNT)


def test_a_decimal_takes_a_double_that_firmware_has_printed_with_17_digits():
    assert read(SCHEMAS["decimal"], by_device(SCHEMAS["decimal"], "21.899999999999999")) == "21.90"


def test_a_float_that_may_have_been_rounded_is_no_decimal():
    with pytest.raises(WireError):
        by_program(SCHEMAS["decimal"], "1e20")
