"""Real kinds of devices at the stack's MQTT broker, without and with logins.

Each message reaches its stream with the right fields, or becomes a dead letter, or its device is refused.
"""

import json
import re
import signal
from contextlib import closing, suppress

import pytest
import yaml
from paho.mqtt.client import MQTTv5, MQTTv31, MQTTv311
from paho.mqtt.packettypes import PacketTypes
from paho.mqtt.properties import Properties

from tests.support import device_payloads, firmware, harness, manual
from tests.support.device_payloads import avro
from tests.support.fleet import Connection
from tests.support.stack_broker import READ_ACCESS, Arrivals, StackBroker, client_variables
from tests.unit.streams.catalogues import ENTRY

STREAMS = (*device_payloads.EXPECTED, "sparkplug", "counts")
QUEUE = "counts.dlq.validation_error"
SENDER = "command-sender"
VERSIONS = {"3.1": MQTTv31, "3.1.1": MQTTv311, "5": MQTTv5}
LAST = -1


@pytest.fixture(scope="module")
def project(tmp_path_factory):
    with harness.new_workspace(tmp_path_factory.mktemp("kinds")) as workspace:
        schemas = workspace.root / "schemas"
        device_payloads.add_examples(schemas)
        section = (harness.ROOT / "docs/mqtt.md").read_text().partition("## Send commands to devices")[2]
        entry, schema = re.findall(r"(?s)```\w+\n(.*?)```", section)[:2]
        (schemas / "command.json").write_text(schema)
        (schemas / "readings.avsc").write_text(avro(n="int", text=["null", "string"]))
        (schemas / "sparkplug.proto").write_text(firmware.SPARKPLUG_SCHEMA)
        for streams in (
            yaml.safe_load(entry)["streams"],
            {"device-commands": {"access": {"consume": [SENDER]}}},
            {"counts": ENTRY | {"mqtt": {"topic": "devices/{id}/counts/#", "field": "n"}}},
            {"sparkplug": ENTRY | firmware.SPARKPLUG_STREAM},
            dict.fromkeys(STREAMS, READ_ACCESS),
        ):
            manual.edit(schemas / "streams.yaml", {"streams": streams})
        workspace.change_settings("mqtt", {"enabled": True})
        yield workspace


@pytest.fixture(scope="module", params=["none", pytest.param("tls+scram", marks=pytest.mark.afterwards)])
def broker(project, request):
    project.change_settings("security", {"profile": request.param})
    project.up("--skip-preview")
    broker = StackBroker(project, has_logins=request.param != "none")
    broker.add("s", "s.1", "last")
    broker.wait_for_bridge()
    return broker


@pytest.fixture
def arrivals(broker):
    with closing(Arrivals(broker, *STREAMS, QUEUE)) as arrivals:
        yield arrivals


def counts(broker, arrivals):
    """The devices and numbers in `counts`, once all that the broker has got so far has arrived."""
    with closing(Connection(broker, "last")) as device:
        device.publish("devices/last/counts", str(LAST))
    harness.wait_for(lambda: LAST in [value["n"] for value in arrivals.values("counts")], "the last message")
    return [(value["id"], value["n"]) for value in arrivals.values("counts") if value["n"] != LAST]


def properties(packet, **values):
    made = Properties(packet)
    for name, value in values.items():
        setattr(made, name, value)
    return made


def payloads(connection, count):
    connection.wait(lambda: len(connection.received) >= count)
    return [(message.topic, message.payload.decode()) for message in connection.received]


@pytest.mark.parametrize("kind", firmware.KINDS, ids=lambda kind: kind.name)
def test_a_firmware_fills_its_streams_and_no_other(broker, arrivals, kind):
    broker.add(kind.name, publish=kind.may_publish, subscribe=kind.subscriptions)
    device = kind.connect(broker)

    kind.run(device)
    device.vanish()

    total = sum(map(len, kind.expected.values()))
    harness.wait_for(lambda: arrivals.count() >= total, "the records")
    assert counts(broker, arrivals) == []
    for stream, expected in kind.expected.items():
        harness.wait_for(lambda s=stream, e=expected: len(arrivals.values(s)) >= len(e), "the records")
        values = zip(arrivals.values(stream), expected, strict=True)
        assert [{name: value[name] for name in fields} for value, fields in values] == expected
    assert arrivals.count() == total + 1


def test_the_other_topics_of_a_firmware_leave_the_platform_healthy(broker, arrivals):
    broker.add("dryer", publish=firmware.TASMOTA.may_publish, subscribe=firmware.TASMOTA.subscriptions)
    with closing(firmware.TASMOTA.connect(broker)) as device:
        firmware.TASMOTA.run(device)
    counts(broker, arrivals)

    assert broker.messaging("health", "-o", "json").json()["status"] == "healthy"


@pytest.mark.parametrize("version", VERSIONS)
def test_each_qos_arrives_once_or_is_not_acknowledged(broker, arrivals, version):
    with closing(Connection(broker, "s", protocol=VERSIONS[version])) as device:
        for qos in (0, 1):
            device.publish("devices/s/counts", str(qos), qos)
        if version == "5":
            with pytest.raises(ConnectionError):
                device.publish("devices/s/counts", "2", 2)
        else:
            device.publish("devices/s/counts", "2", 2)

    assert counts(broker, arrivals) == [("s", number) for number in range(2 if version == "5" else 3)]


def test_odd_levels_keep_their_topic_and_their_device(broker, arrivals):
    endings = ("a.b", "a/b", ".", "*", "", "/", "a..b/*.c", "ü ß", "%2F", "x" * 400)
    topics = [f"devices/s.1/counts/{ending}" for ending in endings]
    with closing(Connection(broker, "s.1")) as device:
        for topic in topics:
            device.publish(topic, "1")

    assert counts(broker, arrivals) == [("s.1", 1)] * len(topics)
    headers = [dict(record.headers()) for record in arrivals.records("counts")]
    assert [header["mqtt.topic"].decode() for header in headers[:-1]] == topics


@pytest.mark.parametrize("topic", ["devices/s.counts/x", "devices.s.counts", "devices/s/counts.1"])
def test_a_dot_is_no_slash(broker, arrivals, topic):
    with closing(Connection(broker, "s")) as device, suppress(ConnectionError):
        device.publish(topic, "1")

    assert counts(broker, arrivals) == []


def test_with_logins_no_device_writes_or_reads_as_another(broker, arrivals):
    if broker.has_logins:
        for topic in ("devices/s.1/counts", "devices/s.counts/counts", "devices/*/counts"):
            with closing(Connection(broker, "s")) as device, pytest.raises(ConnectionError):
                device.publish(topic, "1")
        for topic in ("devices/s.1/#", "devices/+/commands", "#"):
            with closing(Connection(broker, "s")) as device, pytest.raises(ConnectionError):
                device.subscribe(topic)
        Connection(broker, "s", will=("devices/s.1/counts", "1", 1)).vanish()

    assert counts(broker, arrivals) == []


def test_a_large_payload_arrives_or_is_a_dead_letter_or_is_refused(broker, arrivals):
    def payload(size):
        return json.dumps({"n": size, "text": "x" * size})

    with closing(Connection(broker, "s")) as device:
        for size in (900_000, 3_000_000):
            device.publish("devices/s/counts", payload(size))
        with pytest.raises(ConnectionError):
            device.publish("devices/s/counts", payload(17 * 2**20))

    assert counts(broker, arrivals) == [("s", 900_000)]
    harness.wait_for(lambda: arrivals.records(QUEUE), "the dead letter")
    (letter,) = arrivals.records(QUEUE)
    assert b"bytes" in dict(letter.headers())["dlq.error.message"]


def test_a_delayed_will_and_a_topic_alias_of_mqtt_5_keep_their_device(broker, arrivals):
    will = ("devices/s.1/counts", "3", 1, False, properties(PacketTypes.WILLMESSAGE, WillDelayInterval=1))
    connect = {"properties": properties(PacketTypes.CONNECT, SessionExpiryInterval=60)}
    device = Connection(broker, "s.1", protocol=MQTTv5, will=will, connect=connect)
    alias = properties(PacketTypes.PUBLISH, TopicAlias=1)
    device.publish("devices/s.1/counts", "1", properties=alias)
    device.publish("", "2", properties=alias)
    device.vanish()

    harness.wait_for(lambda: arrivals.count() == 3, "the will")
    assert counts(broker, arrivals) == [("s.1", 1), ("s.1", 2), ("s.1", 3)]


def test_retained_messages_and_sessions_outlast_a_restart_and_are_written_once(broker, arrivals):
    broker.add("dashboard", publish=["devices/+/commands"], subscribe=["devices/#"])
    with closing(Connection(broker, "s.1", clean_session=False)) as device:
        device.subscribe("devices/s.1/commands")
        device.publish("devices/s.1/counts/kept", "1", retain=True)
    with closing(Connection(broker, "dashboard")) as dashboard:
        dashboard.publish("devices/s/commands", "for s")
        dashboard.publish("devices/s.1/commands", "for s.1")
    harness.wait_for(arrivals.count, "the retained message")

    broker.container.restart(timeout=60)
    harness.wait_for(lambda: Connection(broker, "last").close() is None, "the broker's start", 180, pause=1)

    with closing(Connection(broker, "s.1", clean_session=False)) as device:
        assert payloads(device, 1) == [("devices/s.1/commands", "for s.1")]
    for topic in ("devices/s.1/counts/kept", "devices/+/counts/#"):
        with closing(Connection(broker, "dashboard")) as dashboard:
            dashboard.subscribe(topic)
            assert payloads(dashboard, 1) == [("devices/s.1/counts/kept", "1")]
    assert counts(broker, arrivals) == [("s.1", 1)]


def test_the_example_sends_a_command_to_its_device(broker):
    broker.add(SENDER, publish=["devices/+/commands"])
    login = ("--certificate", f"devices/{SENDER}.pem") if broker.has_logins else ()
    example = (str(harness.ROOT / "examples/python/commands.py"), "--mqtt", f"localhost:{broker.port}")
    with closing(Connection(broker, "s.1")) as device:
        device.subscribe("devices/s.1/commands")
        broker.messaging("topic", "produce", "device-commands", "-k", "s.1", "-v", '{"relay": "on"}')

        variables = client_variables(broker, SENDER)
        sender = broker.workspace.start("python", *example, *login, environment=variables)
        try:
            assert payloads(device, 1) == [("devices/s.1/commands", '{"relay": "on"}')]
            sender.send_signal(signal.SIGINT)
            assert sender.wait(60) == 0
        finally:
            harness.kill(sender)


def test_a_kill_while_kafka_is_down_loses_nothing_acknowledged(broker, arrivals):
    kafka = broker.workspace.container("kafka-dev")
    kafka.stop()
    try:
        with closing(Connection(broker, "s")) as device:
            for number in range(2000):
                device.publish("devices/s/counts", str(number))
            broker.container.kill()
    finally:
        kafka.start()
        broker.container.start()

    def numbers():
        return list(dict.fromkeys(value["n"] for value in arrivals.values("counts")))

    harness.wait_for(lambda: len(numbers()) >= 2000, "all readings", 240, pause=1)
    assert numbers() == [*range(2000)]
