"""A handle's schemas are the writer's and the reader's, whichever version is a registry's newest."""

import json
import queue
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from types import SimpleNamespace

import pytest

from messaging.client import Consumer, InvalidMessage, Producer, SettingsError
from messaging.client.codec import REPLICATION_SECONDS, Codec
from messaging.client.handle_codec import HandleCodec
from messaging.client.testing import FakeProducer, deliver, message
from messaging.languages import SUFFIXES
from messaging.languages.avro import schema as avro
from messaging.registry import changes
from messaging.registry.wire import id_of
from messaging.streams import schema_history
from messaging.streams.catalogue import loading
from tests.fakes import confluent_registry
from tests.schema_cases.trips import Trips, _avro, _json, _protobuf
from tests.support import builds
from tests.support.builds import KINDS, flat, handle_of
from tests.support.evolution import ID, field, record
from tests.unit.admin.known import Registry
from tests.unit.client.conftest import QUICK_GROUP
from tests.unit.streams.catalogues import ENTRY

DOOR = {"id": "a", "door": "open"}
OLD, NEW = builds.schemas_of("AVRO", [flat("door"), flat()])
KEY = avro.read(json.dumps(record(ID, name="Key")))


@pytest.fixture(scope="module")
def confluent():
    with confluent_registry.running() as registry:
        yield registry


@pytest.mark.parametrize("kind", KINDS)
def test_a_handle_finds_its_version_by_content_in_a_registry_that_rewrites_schemas(confluent, kind):
    trips = Trips(confluent.url, kind)

    def codec_for(*fields):
        handle = builds.handle_of_subject(trips.subjects(*fields)[1], version=7)
        return HandleCodec(Codec(trips.registry), handle)

    trips.deploy("lat")
    trips.deploy("lat", "lon")
    first, second = trips.written
    old = codec_for("lat")

    assert old.write(trips.topic, trips.written[first], "k") == (first, b"k")
    assert old.value(trips.topic, second) == {"place": {"lat": 1.5}, "tags": {"turn": "1"}}
    undeployed = codec_for("lat", "lon", "height")
    assert undeployed.value(trips.topic, first)["place"]["lat"] == 1.5
    with pytest.raises(SettingsError, match=r"version 7.*pulumi up"):
        undeployed.write(trips.topic, trips.written[first], "k")
    changes.delete(trips.registry, f"{trips.topic}-value", 1)
    with pytest.raises(SettingsError, match="deleted"):
        codec_for("lat").write(trips.topic, trips.written[first], "k")


def test_a_handle_refuses_a_field_of_a_later_version():
    registry = Registry()
    for schema in (NEW, OLD):
        registry.add("t-value", schema.text)

    with pytest.raises(InvalidMessage, match="door"):
        HandleCodec(Codec(registry), handle_of("t", NEW)).write("t", DOOR, None)


def test_a_key_is_written_and_read_with_the_handles_schema():
    registry = Registry()
    registry.add("t-value", OLD.text)
    header = registry.add("t-key", KEY.text)
    registry.add("t-key", record(ID, field("site", "string", default="x"), name="Key"))
    codec = HandleCodec(Codec(registry), handle_of("t", OLD, key=KEY))

    assert codec.write("t", DOOR, None)[1] == header + b"\x02a"
    assert codec.key(Codec(registry).write("t", DOOR, None)[1], "t") == {"id": "a"}


def test_an_undeployed_handle_asks_rarely_needs_only_get_and_works_after_the_deployment(registry):
    registry.versions["t-value"] = [NEW.text]
    registry.instead["/subjects/t-value"] = 403, {"error_code": 403, "message": "no POST for this login"}
    clock = SimpleNamespace(now=0.0)
    client = registry.client()
    codec = HandleCodec(Codec(client, lambda: clock.now), handle_of("t", OLD))
    for _ in range(3):
        with pytest.raises(SettingsError, match="pulumi up"):
            codec.write("t", DOOR, None)
    assert registry.requests.count("GET /subjects/t-value/versions/latest") == 1

    registry.versions["t-value"].append(OLD.text)
    clock.now += REPLICATION_SECONDS

    assert id_of(codec.write("t", DOOR, None)[0]) == 2
    client.close()


def test_a_consumer_reads_a_stream_and_its_dead_letters_with_the_handles_fields(registry, broker):
    registry.versions["doors-value"] = [OLD.text, NEW.text]
    doors = handle_of("doors", OLD)
    for topic in ("doors", "doors.dlq"):
        broker.create(topic)
    received = queue.Queue()

    def handle(message):
        received.put((message.topic, message.key, message.value))
        if message.topic == doors.name:
            raise InvalidMessage("no")

    settings = {"kafka": broker.kafka | QUICK_GROUP, "registry": {"url": registry.url}}
    with Producer(broker.kafka, settings["registry"]) as producer:
        producer.send(handle_of("doors", NEW), {"id": "a"}, key="k")
    consumer = Consumer([doors, *doors.queues], "doors", handle, **settings)
    with ThreadPoolExecutor() as threads:
        running = threads.submit(consumer.run)
        try:
            messages = [received.get(timeout=30) for _ in range(2)]
        finally:
            consumer.stop()
        running.result()

    assert messages == [(topic, "k", {"id": "a", "door": ""}) for topic in ("doors", "doors.dlq")]


def test_the_test_kit_checks_a_handles_schemas_and_settings_without_a_catalogue():
    doors = handle_of("doors", OLD, key=KEY, settings={"max.message.bytes": "200"})
    producer = FakeProducer()

    producer.send(doors, {"id": "a"})

    assert producer.sent[0][:3] == ("doors", {"id": "a"}, {"id": "a"})
    given = [*producer.messages(doors), message({"id": "a"}, topic=doors)]
    assert [(each.key, each.value) for each in given] == [({"id": "a"}, {"id": "a", "door": ""})] * 2
    assert deliver(lambda _: None, given).processed == given
    assert producer.send(doors, {"id": "a" * 200}).exception()
    assert producer.send(doors, DOOR, partition=1).exception()
    for refused in (lambda: producer.send(doors, {"idd": "a"}), lambda: message({"idd": "a"}, topic=doors)):
        with pytest.raises(InvalidMessage, match="idd"):
            refused()
    with pytest.raises(SettingsError, match="catalogue"):
        producer.send("doors", DOOR)


def test_a_plain_handle_sends_and_reads_bytes():
    frames = handle_of("frames", None)
    producer = FakeProducer()

    producer.send(frames, b"\0\0\0\0\1x", key="k")
    producer.send_bytes(frames, b"y")

    assert [(each.key, each.value) for each in producer.messages(frames)] == [
        ("k", b"\0\0\0\0\1x"),
        (None, b"y"),
    ]
    with pytest.raises(InvalidMessage, match="takes bytes"):
        producer.send(frames, DOOR)


def test_with_a_catalogue_a_name_reads_what_an_unrecorded_handle_has_written(tmp_path):
    builds.write_catalogue(tmp_path, "AVRO", [flat()])
    producer = FakeProducer(tmp_path)

    producer.send(handle_of("t", OLD), DOOR, key="k")

    assert producer.messages("t")[0].value == DOOR
    with pytest.raises(InvalidMessage, match="door"):
        producer.send("t", DOOR, key="k")


def test_the_test_kit_needs_only_the_extras_of_its_handles():
    definitions = [
        handle_of("t", builds.schemas_of(kind, [flat()])[0]).definition for kind in ("AVRO", "JSON")
    ]
    program = f"""
import sys
sys.modules["jsonschema_rs"] = sys.modules["google.protobuf"] = None
from messaging.client import StreamHandle
from messaging.client.testing import FakeProducer
for definition in {definitions!r}:
    print(FakeProducer().send(StreamHandle(definition), {{"id": "a"}}).result())
"""
    result = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, check=False)

    assert result.stdout == "0\n"
    assert result.stderr.startswith("error: t-value:")
    assert "[json]" in result.stderr


@pytest.mark.parametrize(("kind", "texts"), [("AVRO", _avro), ("PROTOBUF", _protobuf), ("JSON", _json)])
def test_the_fake_producer_knows_the_recorded_versions_of_a_shared_type(tmp_path, kind, texts):
    suffix = SUFFIXES[kind]
    level = {"compatibility": "NONE"}
    entry = ENTRY | level | {"key": "string", "value": f"trip{suffix}"}
    catalogue = {"types": {f"geo{suffix}": level | {"owner": "lab"}}, "streams": {"t": entry}}
    (tmp_path / "streams.yaml").write_text(json.dumps(catalogue))
    for number, fields in enumerate((["lat", "lon"], ["lat"]), 1):
        for file, text in zip(("geo", "trip"), texts("geo", fields)[1:], strict=True):
            (tmp_path / f"{file}{suffix}").write_text(text)
        schema_history.record(tmp_path, loading.load(tmp_path).subjects[-1], number)
    value = {"place": {"lat": 1.5, "lon": 2.5}, "tags": {}}
    producer = FakeProducer(tmp_path)

    producer.send("t", value, key="k")

    assert producer.messages("t")[0].value == value
