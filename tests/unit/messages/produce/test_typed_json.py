"""`produce` checks times as the bridge does, and takes Avro's own JSON for unions."""

import json
import os
import subprocess
import sys

import pytest

from messaging.admin.codec import TopicCodec
from messaging.errors import MessagingError
from messaging.messages.produce.records import Outgoing
from messaging.streams.devices import times
from messaging.streams.model import PayloadRules
from tests.unit.admin.known import Registry, consumed

SECONDS = 1_799_403_300
MILLIS = {"type": "long", "logicalType": "timestamp-millis"}
DATE = {"type": "int", "logicalType": "date"}
TEXTS = {"type": "map", "values": "string"}
COLOUR = {"type": "enum", "name": "lab.Colour", "symbols": ["RED"]}


def record(name="Visit", **fields):
    return {"type": "record", "name": name, "fields": [{"name": n, "type": t} for n, t in fields.items()]}


def topic(value, key_schema=None, **options):
    registry = Registry()
    registry.add("t-value", value)
    if key_schema:
        registry.add("t-key", key_schema)
    return Outgoing("t", TopicCodec(registry), **options), registry


def data(type_, value):
    return topic(record(f=type_))[0].typed(json.dumps({"f": value}))["value"]


@pytest.mark.parametrize(
    ("type_", "value"),
    [
        (MILLIS, SECONDS),
        (MILLIS, SECONDS * 10**6),
        ({"type": "long", "logicalType": "local-timestamp-nanos"}, SECONDS * 1000),
        (["null", MILLIS], SECONDS),
        (["double", MILLIS], {"long": SECONDS}),
        (["null", record("lab.Inner", at={"type": "array", "items": MILLIS})], {"Inner": {"at": [SECONDS]}}),
        (DATE, 20270108),
        (["null", DATE], {"int": 20270108}),
    ],
)
def test_produce_and_bridge_refuse_a_time_in_another_unit(type_, value):
    outgoing, registry = topic(record(f=type_))

    with pytest.raises(MessagingError, match=r"f.* would be stored") as refused:
        outgoing.typed(json.dumps({"f": value}))
    with pytest.raises(MessagingError, match="would be stored"):
        outgoing.saved(json.dumps({"value": {"f": value}}))
    with pytest.raises(MessagingError, match="would be stored"):
        times.in_field_units({"f": value}, PayloadRules(), TopicCodec(registry).newest("t-value"))

    assert "mqtt" not in str(refused.value)


@pytest.mark.parametrize("key_schema", [MILLIS, record("Key", at=MILLIS)])
def test_a_key_with_a_time_in_another_unit_is_refused(key_schema):
    with pytest.raises(MessagingError, match="seconds"):
        topic(record(), key_schema, key=str(SECONDS))[0].typed("{}")


@pytest.mark.parametrize("zone", ["", "local-"])
@pytest.mark.parametrize(
    ("unit", "text"),
    [("millis", "21T19:50:03.3"), ("micros", "01T00:29:59.4033"), ("nanos", "01T00:00:01.799403300")],
)
def test_a_time_in_1970_is_written_as_text_and_copied_as_consume_prints_it(zone, unit, text):
    outgoing, registry = topic(record(f={"type": "long", "logicalType": f"{zone}timestamp-{unit}"}))

    written = outgoing.typed(json.dumps({"f": f"1970-01-{text}"}))["value"]
    document = consumed(registry, written)

    assert document["value"] == {"f": SECONDS}
    assert outgoing.saved(json.dumps(document))["value"] == written


@pytest.mark.parametrize(
    ("type_", "named", "plain"),
    [
        (["null", "string"], {"string": "hall"}, "hall"),
        (["null", MILLIS], {"long": SECONDS * 1000}, SECONDS * 1000),
        (["null", COLOUR], {"lab.Colour": "RED"}, "RED"),
        (["null", COLOUR], {"Colour": "RED"}, "RED"),
        (["null", TEXTS], {"map": {"a": "b"}}, {"a": "b"}),
        (["null", {"type": "array", "items": ["null", "int"]}], {"array": [{"int": 1}, None]}, [1, None]),
        (["null", record("lab.Room", n=["null", "int"])], {"Room": {"n": {"int": 1}}}, {"n": 1}),
    ],
)
def test_a_union_may_name_its_branch(type_, named, plain):
    assert data(type_, named) == data(type_, plain)


def test_the_named_branch_is_written_though_an_earlier_one_fits():
    assert data(["int", "long"], {"long": 1}).endswith(b"\x02\x02")


@pytest.mark.parametrize("other", [TEXTS, record("Text", string="string")])
def test_a_map_or_record_that_looks_like_a_named_branch_stays_one(other):
    outgoing, registry = topic(record(f=["string", other]))

    written = outgoing.typed('{"f": {"string": "hall"}}')["value"]

    assert consumed(registry, written)["value"] == {"f": {"string": "hall"}}


def test_a_short_name_of_two_branches_is_refused():
    with pytest.raises(MessagingError):
        data([COLOUR, COLOUR | {"name": "shop.Colour"}], {"Colour": "RED"})


@pytest.mark.parametrize(
    ("key_schema", "key"),
    [
        (["null", "string"], '{"string": "a"}'),
        (record("Key", id=["null", "string"]), '{"id": {"string": "a"}}'),
        (record("Key", id="string"), None),
    ],
)
def test_a_key_is_the_same_with_a_named_branch(key_schema, key):
    value = record(id=["null", "string"])

    named = topic(value, key_schema, key=key)[0].typed('{"id": {"string": "a"}}')

    assert named == topic(value, key_schema, key="a")[0].typed('{"id": "a"}')


def test_an_unknown_field_is_refused_with_the_version_in_use():
    outgoing, registry = topic(record())
    registry.add("t-value", record(id="int"))

    with pytest.raises(MessagingError, match=r"city.*version 2 of t-value.*deploy"):
        outgoing.typed('{"id": 1, "city": "Delft"}')


def test_arguments_and_output_are_utf8_under_an_ascii_locale():
    """The command line is replaced by one that prints its argument as a message would have it."""
    program = (
        "import sys, types\n"
        "main = lambda: print(sys.argv[1], len(sys.argv[1]))\n"
        "sys.modules['messaging.cli.main'] = types.SimpleNamespace(main=main)\n"
        "from messaging.cli.start import main as start\n"
        "start()"
    )
    ascii_only = os.environ | {"LC_ALL": "C", "PYTHONUTF8": "0", "PYTHONCOERCECLOCALE": "0"}

    printed = subprocess.check_output([sys.executable, "-c", program, "Zoë"], env=ascii_only)

    assert printed.decode() == "Zoë 3\n"


PRICE = ["null", {"type": "bytes", "logicalType": "decimal", "precision": 6, "scale": 2}]


def test_a_decimal_in_avros_own_json_is_its_bytes_or_is_refused_if_it_may_be_a_number():
    assert data(PRICE, {"bytes": "\x04\xd2"}) == data(PRICE, "12.34")
    with pytest.raises(MessagingError, match="a number or its bytes"):
        data(PRICE, {"bytes": "12"})


def test_the_advice_for_a_time_in_another_unit_is_the_time_that_was_meant():
    with pytest.raises(MessagingError, match=f"write {SECONDS}000\\."):
        data(MILLIS, SECONDS)
