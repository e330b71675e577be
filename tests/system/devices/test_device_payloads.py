"""What devices send, through a real broker and bridge, and replays of what the bridge has rejected."""

import json
import time
from contextlib import closing

import pytest
from confluent_kafka import Consumer, Producer, TopicPartition

from tests.support import device_payloads, devices, harness, manual
from tests.support.device_logins import publish_as_gateway
from tests.support.device_payloads import avro
from tests.unit.streams.catalogues import ENTRY

pytestmark = pytest.mark.timeout(900)

CORRECTED = {"field": "n", "split": True, "arrivalTime": "t"}
MISFIT = "stays: the MQTT payload still does not fit"
CUT = "stays: only the beginning of the MQTT payload or topic was kept"
STREAMS = {
    "counts": {"mqtt": {"topic": "counts/{id}"}, "settings": {"max.message.bytes": 2000}},
    "batches": {"mqtt": {"topic": "batches/{id}"}},
    "latest": {"mqtt": {"topic": "latest/+"}, "cleanup": "compact", "key": "id.avsc"},
}
PROGRAM = """
from messaging.components import KafkaPlatform, Stream

kafka = KafkaPlatform("kafka", environment="dev", instance={instance!r}, port_offset={offset}, **{more!r})
meter = 'syntax = "proto3"; message Meter {{ string id = 1; int32 watts = 2; {field} }}'
mqtt = {{"topic": "m/{{id}}", "payload": "protobuf"}}
Stream("energy", name="meters", platform=kafka, owner="energy", purpose="Readings.", value=meter, mqtt=mqtt)
"""


@pytest.fixture(scope="class")
def project(tmp_path_factory):
    workspace = harness.new_workspace(tmp_path_factory.mktemp("payloads"))
    yield workspace
    workspace.remove()


@pytest.fixture(scope="class")
def bridged(project):
    schemas = project.root / "schemas"
    device_payloads.add_examples(schemas)
    (schemas / "readings.avsc").write_text(avro(n="int", t="long"))
    (schemas / "id.avsc").write_text(avro())
    manual.edit(
        schemas / "streams.yaml", {"streams": {name: ENTRY | entry for name, entry in STREAMS.items()}}
    )
    project.configure("mqtt.enabled", "true")
    project.up()
    devices.wait_until_connected(project)
    return project


def records(project, topic):
    lines = project.command("messaging", "topic", "consume", topic, "-o", "json").out.splitlines()
    return [json.loads(line) for line in lines]


def values(project, topic):
    return [record["value"] for record in records(project, topic)]


def publish(project, stream, messages, *, rejected):
    devices.publish(project.port(1883), messages)
    queue = f"{stream}.dlq.validation_error"
    harness.wait_for(lambda: len(records(project, queue)) == rejected, "the dead letters", 120)


def correct(project, stream, **more):
    manual.edit(project.root / "schemas/streams.yaml", {"streams": {stream: {"mqtt": CORRECTED | more}}})


def replay(project, stream, *options):
    rows = project.command("messaging", *options, "dlq", "replay", stream, "--execute", "-o", "json").json()
    return {row["what"]: row["messages"] for row in rows}


def client(project):
    return {"bootstrap.servers": f"localhost:{project.port(9092)}", "log_level": 0}


def store_as_an_earlier_release(project, payload, reason):
    producer = Producer(client(project))
    headers = {"dlq.mqtt.topic": "counts/old", "dlq.error.message": f"MQTT topic counts/old: {reason}"}
    producer.produce("counts.dlq.validation_error", payload, "counts/old", headers=headers)
    assert producer.flush(30) == 0


class TestCatalogue:
    def test_the_messages_of_the_manual_reach_their_streams(self, bridged):
        published = device_payloads.published()

        devices.publish(bridged.port(1883), list(published.values()))

        harness.wait_for(lambda: records(bridged, "uplinks"), "the last message", 120)
        for stream, expected in device_payloads.EXPECTED.items():
            (record,) = records(bridged, stream)
            assert record["value"].items() >= expected.items()
            assert record["headers"] == [{"name": "mqtt.topic", "value": published[stream][0]}]
        assert devices.metrics(bridged)['ignored_fields_total{stream="plugs"}'] == 3
        assert bridged.operations() == []

    def test_a_replay_writes_what_fits_the_deployed_route_once_with_its_time_of_arrival(self, bridged):
        before = time.time_ns() // 10**6
        store_as_an_earlier_release(bridged, "1", "it is no JSON object")
        store_as_an_earlier_release(bridged, "9".ljust(500), "large. Its first 500 of 3000 bytes are kept")
        payloads = ["[2, 3]", '[4, {"n": 5, "rssi": 1}]', "9".ljust(3000), "[]"]
        publish(bridged, "counts", [("counts/a", payload) for payload in payloads], rejected=6)
        after = time.time_ns() // 10**6

        correct(bridged, "counts")
        assert replay(bridged, "counts") == {MISFIT: 4, CUT: 2}
        bridged.up()
        assert "element 2 of 2: rssi" in bridged.command("messaging", "dlq", "replay", "counts").err
        assert replay(bridged, "counts") == {"goes": 3, MISFIT: 1, CUT: 2}
        correct(bridged, "counts", unknownFields="ignore")
        bridged.up()
        brokers = ("--brokers", f"localhost:{bridged.port(9092)}")
        assert "goes" not in replay(bridged, "counts", *brokers)
        registry = ("--registry", f"http://localhost:{bridged.port(8081)}")
        assert replay(bridged, "counts", *brokers, *registry) == {"goes": 1, CUT: 2}

        written = values(bridged, "counts")
        assert [value["n"] for value in written] == [1, 2, 3, 4, 5]
        assert all(before <= value["t"] <= after for value in written)

    def test_a_killed_replay_continues_and_writes_each_element_once(self, bridged):
        arrays = [("batches/a", json.dumps([*range(first, first + 10)])) for first in range(0, 3000, 10)]
        publish(bridged, "batches", arrays, rejected=300)
        correct(bridged, "batches")
        bridged.up()
        settings = client(bridged) | {"group.id": "unused", "isolation.level": "read_uncommitted"}

        with closing(Consumer(settings)) as consumer:
            started = bridged.start("messaging", "dlq", "replay", "batches", "--execute", "--rate", "10")
            try:
                partition = TopicPartition("batches", 0)
                harness.wait_for(lambda: consumer.get_watermark_offsets(partition)[1] > 400, "some records")
            finally:
                harness.kill(started)

        assert 0 < replay(bridged, "batches")["goes"] < 300
        assert [value["n"] for value in values(bridged, "batches")] == [*range(3000)]

    def test_a_replay_to_a_compacted_stream_replaces_no_later_value(self, bridged):
        payloads = [
            {"id": "a", "n": 1},
            [{"id": "a", "n": 2}, {"id": "b", "n": 3}],
            {"id": "a", "n": 4, "t": 0},
            {"id": "b", "n": 5},
        ]
        publish(
            bridged, "latest", [("latest/gateway", json.dumps(payload)) for payload in payloads], rejected=3
        )
        correct(bridged, "latest", field="")
        bridged.up()

        assert replay(bridged, "latest") == {"goes": 2, "stays: its key has a later record": 1}
        assert [(value["id"], value["n"]) for value in values(bridged, "latest")] == [
            ("a", 4),
            ("b", 3),
            ("b", 5),
        ]


class TestProgram:
    def test_a_corrected_schema_brings_binary_payloads_back_on_a_secured_platform(self, project):
        def deploy(field):
            more = {"mqtt": {"enabled": True}, "security": {"profile": "tls+scram"}}
            program = PROGRAM.format(instance=project.instance, offset=project.offset, more=more, field=field)
            (project.root / "__main__.py").write_text(program)
            project.up()

        deploy("")
        devices.wait_until_connected(project)
        publish_as_gateway(project, "m/+", [("m/a", b"\x10\x05"), ("m/b", b"\x10\x06\x18\x07")])
        harness.wait_for(lambda: records(project, "meters.dlq.validation_error"), "the dead letter", 120)
        deploy("int32 volts = 3;")

        assert replay(project, "meters") == {"goes": 1}
        assert replay(project, "meters") == {}
        assert values(project, "meters") == [{"id": "a", "watts": 5}, {"id": "b", "watts": 6, "volts": 7}]
