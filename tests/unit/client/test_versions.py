"""By name, a value of an earlier version is written if that is safe, and a handler keeps its fields."""

import asyncio
import json
from dataclasses import dataclass
from types import SimpleNamespace

import pytest

from messaging.client import InvalidMessage, Producer
from messaging.client.codec import Codec
from messaging.client.other_versions import FRESH_SECONDS, RETRY_SECONDS
from messaging.client.testing import FakeProducer
from messaging.registry.client import RegistryError
from tests.support import builds
from tests.support.builds import KINDS, flat
from tests.support.evolution import ID, enum, field, record
from tests.unit.admin.known import Registry

DOOR = {"id": "a", "door": "open"}


def registered(kind, *versions):
    registry = Registry()
    for schema in builds.schemas_of(kind, versions):
        registry.add("t-value", schema.text, kind)
    return registry


def codec_of(kind, *schemas):
    registry = Registry()
    for schema in schemas:
        registry.add("t-value", schema, kind)
    return Codec(registry)


def round_trip(codec, value):
    return codec.value("t", codec.write("t", value, "k")[0])


@pytest.mark.parametrize("kind", KINDS)
def test_a_removed_field_is_written_and_read_and_one_that_never_existed_is_refused(kind):
    codec = Codec(registered(kind, flat("door"), flat()))

    assert round_trip(codec, DOOR) == DOOR
    assert round_trip(codec, {"id": "a"}) == {"id": "a"}
    with pytest.raises(InvalidMessage, match="dor"):
        codec.write("t", DOOR | {"dor": "x"}, "k")


@pytest.mark.parametrize("kind", KINDS)
def test_an_object_with_a_removed_field_is_written(kind):
    @dataclass
    class Reading:
        id: str
        door: str

    assert round_trip(Codec(registered(kind, flat("door"), flat())), Reading(**DOOR)) == DOOR


@pytest.mark.parametrize("kind", KINDS)
def test_a_mix_of_a_removed_and_a_new_field_is_refused_and_both_are_named(kind):
    codec = Codec(registered(kind, flat("door"), flat(), flat("battery")))

    with pytest.raises(InvalidMessage, match=r"door.*Version 1.*battery"):
        codec.write("t", DOOR | {"battery": "low"}, "k")


@pytest.mark.parametrize("kind", KINDS)
def test_a_running_forwarder_sends_on_what_a_later_version_has_written(kind):
    versions = builds.schemas_of(kind, [flat("door"), flat(), flat("battery")])
    registry = registered(kind, flat("door"))
    clock = SimpleNamespace(now=0.0)
    running = Codec(registry, lambda: clock.now)
    round_trip(running, DOOR)
    for schema in versions[1:]:
        registry.add("t-value", schema.text, kind)
    clock.now += FRESH_SECONDS
    data = Codec(registry).write("t", {"id": "a", "battery": "low"}, "k")[0]

    assert running.write("t", running.value("t", data), "k")[0] == data


def test_a_renamed_field_is_read_under_both_names_which_must_agree_to_be_written():
    codec = codec_of(
        "AVRO", record(ID, field("temp", "int")), record(ID, field("celsius", "int", aliases=["temp"]))
    )
    read = round_trip(codec, {"id": "a", "temp": 4})

    assert read == round_trip(codec, read) == {"id": "a", "temp": 4, "celsius": 4}
    with pytest.raises(InvalidMessage):
        codec.write("t", read | {"celsius": 5}, "k")


def closed(**properties):
    return {"type": "object", "properties": properties, "additionalProperties": False}


@pytest.mark.parametrize(
    ("kind", "old", "new", "value"),
    [
        ("AVRO", record(ID), record(ID, field("unit", "string")), {"id": "a"}),
        ("AVRO", record(field("n", "string")), record(field("n", "int", default=0)), {"n": "4"}),
        ("AVRO", record(field("n", enum("A", "B"))), record(field("n", enum("A"))), {"n": "B"}),
        ("JSON", closed(n={"maximum": 9}), closed(n={"maximum": 5}), {"n": 7}),
        ("JSON", {"type": "object"}, closed(id={}), {"idd": "a"}),
        ("JSON", closed(at={"additionalProperties": True}), closed(at=closed()), {"at": {"idd": "a"}}),
        (
            "PROTOBUF",
            'syntax = "proto3"; message R { string door = 1; }',
            'syntax = "proto3"; message R { string battery = 1; }',
            {"door": "open"},
        ),
    ],
    ids=["required", "type", "symbol", "limit", "open", "open inside", "number"],
)
def test_an_earlier_version_is_not_used_if_consumers_would_reject_or_misread_the_message(
    kind, old, new, value
):
    with pytest.raises(InvalidMessage, match="It fits version 1, but"):
        codec_of(kind, old, new).write("t", value, "k")


def test_a_value_that_consumers_can_read_is_written_although_others_of_its_version_are_not():
    old = record(field("n", enum("A", "B")), field("door", "string"))
    value = {"n": "A", "door": "open"}

    assert round_trip(codec_of("AVRO", old, record(field("n", enum("A")))), value) == value


@pytest.fixture
def served(registry):
    """A registry over HTTP whose second version has lost the field `door`, and a codec with a clock."""
    registry.versions["t-value"] = [builds.text_of("AVRO", fields) for fields in (flat("door"), flat())]
    clock = SimpleNamespace(now=0.0)
    client = registry.client()
    yield Codec(client, lambda: clock.now), clock
    client.close()


def test_a_deleted_version_is_not_written(registry, served):
    registry.versions["t-value"][0] = ""

    with pytest.raises(InvalidMessage, match="door"):
        served[0].write("t", DOOR, "k")


def test_repeated_misfits_ask_the_registry_at_most_once_a_second_and_old_values_never(registry, served):
    codec, clock = served

    def requests_for(value):
        before = len(registry.requests)
        for _ in range(20):
            try:
                codec.write("t", value, "k")
            except InvalidMessage:
                assert value != DOOR
        clock.now += FRESH_SECONDS
        return len(registry.requests) - before

    requests_for(DOOR)

    assert [requests_for(value) for value in (DOOR, {"id": 1}, {"idd": "a"})] == [0, 0, 1]
    registry.instead[""] = 500, {}
    assert [requests_for(value) for value in ({"idd": "a"}, {"idd": "a"}, DOOR)] == [1, 0, 0]
    assert clock.now < RETRY_SECONDS  # after which the key's schema is asked for again


@pytest.mark.parametrize("status", [500, 503])
def test_an_outage_before_the_versions_are_known_is_not_blamed_on_the_value(registry, served, status):
    codec, _ = served
    codec.write("t", {"id": "a"}, "k")
    registry.failures = [status]

    with pytest.raises(RegistryError):
        codec.write("t", DOOR, "k")
    assert round_trip(codec, DOOR) == DOOR


@pytest.mark.usefixtures("served")
def test_an_event_loop_does_not_wait_for_earlier_versions_and_the_order_stays(registry, broker):
    broker.create("t")

    async def send():
        async with Producer(broker.kafka, {"url": registry.url}) as producer:
            await producer.send("t", {"id": "a"})
            registry.ready.clear()
            deliveries = [producer.send("t", value) for value in (DOOR, {"id": "b"})]
            assert not any(delivery.done() for delivery in deliveries)
            registry.ready.set()
            return [await delivery for delivery in deliveries]

    assert asyncio.run(send()) == [1, 2]


@pytest.mark.parametrize("kind", KINDS)
def test_the_fake_producer_writes_the_recorded_versions_of_a_catalogue(tmp_path, kind):
    builds.write_catalogue(tmp_path, kind, [flat("door"), flat()])
    producer = FakeProducer(tmp_path)

    producer.send("t", DOOR, key="k")

    assert [message.value for message in producer.messages("t")] == [DOOR]
    with pytest.raises(InvalidMessage, match="dor"):
        producer.send("t", {"id": "a", "dor": "x"}, key="k")


def test_none_in_an_object_is_left_out_only_if_its_property_is_optional_and_takes_no_null():
    @dataclass
    class Part:
        n: int | None = None

    @dataclass
    class Command:
        id: str | None
        interval: int | None = None
        note: str | None = None
        parts: tuple = (Part(),)

    schema = closed(
        id={"type": "string"},
        interval={"$ref": "#/definitions/n"},
        note={"type": ["string", "null"]},
        parts={"items": {"anyOf": [closed(n={"type": "integer"}), {"type": "string"}]}},
    )
    codec = codec_of(
        "JSON", json.dumps(schema | {"required": ["id"], "definitions": {"n": {"type": "integer"}}})
    )

    assert round_trip(codec, Command("a")) == {"id": "a", "note": None, "parts": [{}]}
    for wrong, name in (
        (Command(None), "id: null"),
        ({"id": "a", "interval": None}, "interval"),
        (Part(), "'n'"),
    ):
        with pytest.raises(InvalidMessage, match=name):
            codec.write("t", wrong, "k")


def test_a_key_with_a_removed_field_keeps_the_bytes_that_it_had():
    registry = registered("AVRO", flat("door"))
    first, second = builds.schemas_of("AVRO", (flat("door"), flat()))
    registry.add("t-key", first.text, "AVRO")
    before = Codec(registry).write("t", DOOR, DOOR)
    registry.add("t-key", second.text, "AVRO")

    assert Codec(registry).write("t", DOOR, DOOR) == before
    with pytest.raises(InvalidMessage, match="dor"):
        Codec(registry).write("t", DOOR, {"id": "a", "dor": "x"})
