"""The bridge from MQTT to streams, with the stack's RabbitMQ."""

import json
import re
import shlex
import signal
from contextlib import ExitStack, closing

import pytest
import requests
import yaml
from paho.mqtt.enums import MQTTProtocolVersion
from paho.mqtt.packettypes import PacketTypes
from paho.mqtt.properties import Properties
from paho.mqtt.publish import multiple

from messaging.devices import rabbit_rules
from messaging.security import certificates
from tests.support import devices, foreign_cluster, harness, manual, mosquitto
from tests.support.device_logins import publish_as_gateway
from tests.support.devices import Reader, metrics, publish, reading, readings
from tests.support.relay import Relay

BRIDGE = "mqtt-bridge-dev"
RABBITMQ = "rabbitmq-dev"
QUEUE = "sensor-data.dlq.validation_error"


@pytest.fixture(scope="module")
def bridged(tmp_path_factory):
    with devices.platform(tmp_path_factory.mktemp("bridge")) as workspace:
        yield workspace


@pytest.fixture
def reader(bridged):
    with closing(Reader(bridged)) as reader:
        yield reader


def health(workspace):
    return workspace.command("messaging", "health", "-o", "json", check=False).json()


def records(workspace, topic):
    lines = workspace.command("messaging", "topic", "consume", topic, "-o", "json").out.splitlines()
    return [json.loads(line) for line in lines]


def test_a_device_cannot_write_as_another_and_commands_know_the_bridge(bridged, reader):
    claim = json.dumps(json.loads(reading(1)) | {"sensor_id": "other"})

    publish(bridged.port(1883), [("devices/s-1/readings", claim)])

    harness.wait_for(lambda: reader.has(1), "the message")
    assert reader.numbers == {"s-1": [1]}
    assert f"mqtt://localhost:{bridged.port(1883)}" in bridged.command("messaging", "endpoints").out
    assert health(bridged)["bridge"]["streams"] == ["sensor-data"]
    assert bridged.operations() == []


def test_the_manuals_commands_reach_a_device_after_an_outage_of_its_broker(bridged):
    section = (harness.ROOT / "docs/mqtt.md").read_text().partition("## Send commands to devices")[2]
    entry, schema, commands = re.findall(r"(?s)```\w+\n(.*?)```", section)[:3]
    *steps, _ = commands.splitlines()
    manual.edit(bridged.root / "schemas/streams.yaml", yaml.safe_load(entry))
    (bridged.root / "schemas/command.json").write_text(schema)
    for line in steps:
        bridged.shell(line.replace("pulumi up", "pulumi up --yes"))
    for key in ("s-1/#", "s-1"):
        bridged.shell(
            f"""messaging topic produce device-commands -k {shlex.quote(key)} -v '{{"relay": "off"}}'"""
        )
    device = ["-c", "-i", "s-1", "-q", "1", "-t", "devices/s-1/commands"]
    mosquitto.subscribe(bridged.port(1883), *device, "-E")
    bridged.container(RABBITMQ).stop()
    addresses = {
        "KAFKA_BOOTSTRAP_SERVERS": f"localhost:{bridged.port(9092)}",
        "SCHEMA_REGISTRY_URL": f"http://localhost:{bridged.port(8081)}",
    }
    example = str(harness.ROOT / "examples/python/commands.py")

    sender = bridged.start(
        "python", example, "--mqtt", f"localhost:{bridged.port(1883)}", environment=addresses
    )
    try:
        try:
            assert any("MQTT broker is away" in line for line in sender.stderr)
        finally:
            bridged.container(RABBITMQ).start()
        devices.wait_until_connected(bridged)
        received = mosquitto.subscribe(bridged.port(1883), *device, "-C", "2", "-W", "120")
        sender.send_signal(signal.SIGINT)
        assert sender.wait(60) == 0
    finally:
        harness.kill(sender)

    assert [json.loads(line)["relay"] for line in received.splitlines()] == ["on", "off"]
    assert len(records(bridged, "device-commands.dlq.validation_error")) == 1


def test_bad_payloads_are_kept_and_stop_nothing(bridged, reader):
    bad = [reading(1.5), b"", b"\xff", b"[1]", b'{"value": "warm"}', b"[" * 100_000, b"x" * 3_000_000]

    publish(bridged.port(1883), [*(("devices/bad/readings", payload) for payload in bad), *readings([2])])

    harness.wait_for(lambda: reader.has(1), "the message behind them")
    harness.wait_for(lambda: len(records(bridged, QUEUE)) == len(bad), "the dead letters")
    assert metrics(bridged)['messages_total{outcome="too_large",stream="sensor-data"}'] == 2
    assert "devices/bad/readings" in bridged.command("messaging", "topic", "consume", QUEUE, "-o", "json").out
    bridged.command("messaging", "dlq", "replay", "sensor-data", "--execute", check=False)
    assert reader.written() == 1
    bridged.use_console()
    variables = dict(
        entry.split("=", 1) for entry in bridged.container("kafka-ui-dev").attrs["Config"]["Env"]
    )
    cluster = variables["KAFKA_CLUSTERS_0_NAME"]
    page = (
        f"http://localhost:{bridged.port(8080)}/api/clusters/{cluster}/topics/{QUEUE}/messages?mode=earliest"
    )
    assert "devices/bad/readings" in requests.get(page, timeout=30).text


def test_restarts_repeat_nothing_not_even_a_retained_message(bridged, reader):
    publish(bridged.port(1883), readings([1], 1), retain=True)
    harness.wait_for(lambda: reader.has(1), "the retained message")

    bridged.container(BRIDGE).stop()
    publish(bridged.port(1883), readings(range(2, 3000), 1))
    bridged.container(RABBITMQ).restart()
    bridged.container(BRIDGE).start()
    devices.wait_until_connected(bridged)
    publish(bridged.port(1883), readings([3000], 1))

    harness.wait_for(lambda: reader.has(3000), "the queue")
    assert reader.numbers == {"d-0": list(range(1, 3001))}


def test_nothing_is_lost_while_the_bridge_is_killed_twice_and_kafka_restarts(
    bridged, reader, record_testsuite_property
):
    bridge = bridged.container(BRIDGE)
    kafka = bridged.container("kafka-dev")
    for start in (0, 15_000):
        bridge.pause()
        publish(bridged.port(1883), readings(range(start, start + 15_000)))
        before = reader.written()
        bridge.unpause()
        harness.wait_for(lambda before=before: reader.written() > before + 2000, "some messages", pause=0.01)
        bridge.kill()
        assert reader.written() < start + 15_000, "the kill came too late to prove anything"
        bridge.start()
    kafka.stop()
    publish(bridged.port(1883), readings(range(30_000, 50_000)))
    harness.wait_for(
        lambda: metrics(bridged).get("behind_seconds", 0) > 60, "a bridge that is behind", 120, pause=5
    )
    seen = health(bridged)
    kafka.start()

    harness.wait_for(lambda: reader.has(50_000), "all messages", 240)
    firsts = {device: list(dict.fromkeys(numbers)) for device, numbers in reader.numbers.items()}
    assert firsts == {f"d-{device}": list(range(device, 50_000, 500)) for device in range(500)}
    repeats = reader.written() - 50_000
    record_testsuite_property("repeats", repeats)
    assert repeats <= 3000
    assert "Kafka" in seen["bridge"]["problem"]
    assert '"bridge-' in json.dumps(seen)
    harness.wait_for(lambda: metrics(bridged)["behind_seconds"] < 5, "a bridge that has caught up")


def test_the_mqtt_broker_keeps_a_queue_of_large_payloads_while_the_bridge_hangs(bridged, reader):
    large = {"location": "x" * 900_000}
    messages = [(topic, json.dumps(json.loads(text) | large)) for topic, text in readings(range(400))]

    bridged.container(BRIDGE).pause()
    try:
        publish(bridged.port(1883), messages)
    finally:
        bridged.container(BRIDGE).unpause()

    harness.wait_for(lambda: reader.written() >= 400, "all messages")
    assert [bridged.container(name).attrs["RestartCount"] for name in (BRIDGE, RABBITMQ)] == [0, 0]


def test_health_reports_a_stopped_mqtt_broker(bridged):
    # Docker calls a container that was paused unhealthy until its next check.
    harness.wait_for(lambda: bridged.container(BRIDGE).health == "healthy", "a healthy bridge")
    bridged.container(RABBITMQ).stop()
    try:
        harness.wait_for(lambda: not metrics(bridged)["connected"], "a bridge without a broker")
        assert "bridge-disconnected" in json.dumps(health(bridged))
    finally:
        bridged.container(RABBITMQ).start()
    devices.wait_until_connected(bridged)


def test_a_moved_pattern_is_deployed_without_dropping_the_queue(bridged, reader):
    file = bridged.root / "schemas/streams.yaml"
    catalogue = file.read_text()
    bridged.container(BRIDGE).stop()
    publish(bridged.port(1883), readings(range(2000), 1))

    file.write_text(catalogue.replace(devices.PATTERN, "site/{sensor_id}"))
    try:
        bridged.up()
        devices.wait_until_connected(bridged)
        publish(bridged.port(1883), [("site/d-0", reading(2000))])
        harness.wait_for(lambda: reader.has(2001), "the queue, and the message behind it")
    finally:
        file.write_text(catalogue)
        bridged.up()
        devices.wait_until_connected(bridged)

    assert reader.numbers == {"d-0": list(range(2001))}


def test_the_bridge_accepts_a_new_field_as_soon_as_it_is_deployed(bridged):
    file = bridged.root / "schemas/sensor-data.avsc"
    schema = json.loads(file.read_text())
    schema["fields"].append({"name": "battery", "type": "int", "default": 0})
    file.write_text(json.dumps(schema))
    bridged.command("messaging", "schema", "record")
    bridged.command("messaging", "topic", "trim", "sensor-data", "--before", "end", "--yes")
    bridged.up()

    publish(
        bridged.port(1883), [("devices/new/readings", json.dumps(json.loads(reading(1)) | {"battery": 7}))]
    )

    harness.wait_for(lambda: records(bridged, "sensor-data"), "the message")
    assert records(bridged, "sensor-data")[0]["value"]["battery"] == 7


def kinds(workspace):
    return {finding["kind"] for finding in health(workspace)["findings"]}


def test_a_dead_letter_is_found_by_its_devices_key_and_keeps_the_trace_like_a_message(bridged):
    parent = f"00-{'a' * 32}-{'b' * 16}-01"
    properties = Properties(PacketTypes.PUBLISH)
    properties.UserProperty = ("traceparent", parent)
    payloads = {"t5": "broken", "t55": "broken", "t6": reading(1)}
    messages = [
        {"topic": f"devices/{name}/readings", "payload": payload, "qos": 1, "properties": properties}
        for name, payload in payloads.items()
    ]

    multiple(messages, "127.0.0.1", bridged.port(1883), protocol=MQTTProtocolVersion.MQTTv5)

    def traced(topic):
        header = {"name": "traceparent", "value": parent}
        return [record["key"] for record in records(bridged, topic) if header in record.get("headers", ())]

    harness.wait_for(lambda: len(traced(QUEUE)) == 2, "the dead letters")
    assert traced("sensor-data") == [{"sensor_id": "t6"}]
    of_t5 = ("sensor-data", "--exact-key", "t5", "-o", "json")
    assert bridged.command("messaging", "dlq", "show", *of_t5).json()["key"] == {"sensor_id": "t5"}
    rows = bridged.command("messaging", "dlq", "dismiss", *of_t5, "--execute").json()
    assert [row["messages"] for row in rows if row["what"] == "is dismissed"] == [1]


def test_health_reports_an_alarm_and_a_missing_queue_of_the_mqtt_broker(bridged):
    assert health(bridged)["mqtt"]["queued"] is not None
    try:
        bridged.execute(RABBITMQ, "rabbitmqctl", "set_disk_free_limit", "1000000GB")
        harness.wait_for(lambda: "mqtt-blocked" in kinds(bridged), "the alarm")
        bridged.execute(RABBITMQ, "rabbitmqctl", "set_disk_free_limit", "1MB")
        bridged.execute(RABBITMQ, "rabbitmqctl", "delete_queue", rabbit_rules.QUEUE)
        harness.wait_for(lambda: "mqtt-queue-missing" in kinds(bridged), "the missing queue", 120)
    finally:
        bridged.container(RABBITMQ).restart()

    # The broker has created the queue again, so it reports a session.
    harness.wait_for(lambda: "bridge-possible-loss" in kinds(bridged), "the loss", 120)
    devices.wait_until_connected(bridged)
    assert not kinds(bridged) & {"mqtt-blocked", "mqtt-queue-missing"}


PROGRAM = """
from messaging.components import KafkaPlatform, Stream

kafka = KafkaPlatform("kafka", environment="dev", instance={instance!r}, port_offset={offset}, **{more!r})
meter = 'syntax = "proto3"; message Meter {{ uint64 meter_id = 1; double kwh = 2; }}'
mqtt = {{"topic": "m/{{meter_id}}"}}
Stream("meters", platform=kafka, owner="energy", purpose="Readings.", value=meter, mqtt=mqtt)
"""


def test_a_secured_program_fills_a_protobuf_stream(tmp_path):
    workspace = harness.new_workspace(tmp_path)
    more = {"mqtt": {"enabled": True}, "security": {"profile": "tls+scram"}}
    with workspace:
        program = PROGRAM.format(instance=workspace.instance, offset=workspace.offset, more=more)
        (workspace.root / "__main__.py").write_text(program)
        workspace.up()
        devices.wait_until_connected(workspace)

        publish_as_gateway(workspace, "m/+", [("m/7", '{"meterId": 8, "kwh": 1.5}'), ("m/seven", "{}")])

        harness.wait_for(lambda: records(workspace, "meters.dlq.validation_error"), "the dead letter")
        (record,) = records(workspace, "meters")
        assert (record["key"], record["value"]) == ("7", {"meter_id": "7", "kwh": 1.5})
        assert workspace.operations() == []


TLS_LISTENER = """listener {port} {host}
cafile {folder}/ca.pem
certfile {folder}/pair.pem
keyfile {folder}/pair.pem
require_certificate true
"""


def test_the_bridge_works_with_an_existing_kafka_and_an_mqtt_broker_with_mtls(bridged, tmp_path):
    workspace = harness.new_workspace(tmp_path)
    with ExitStack() as stack:
        kafka = stack.enter_context(foreign_cluster.running())
        registry = stack.enter_context(Relay(bridged.port(8081)))
        server = certificates.issue(kafka.authority, "mqtt", [kafka.host], days=2)
        port = workspace.port(1883)
        (tmp_path / "ca.pem").write_text(kafka.authority.certificate)
        (tmp_path / "pair.pem").write_text(server.key + server.certificate)
        listener = TLS_LISTENER.format(port=port, host=kafka.host, folder=tmp_path)
        stack.enter_context(mosquitto.running(tmp_path, port, listener))
        stack.callback(workspace.remove)
        (workspace.root / "ca.pem").write_text(kafka.authority.certificate)
        (workspace.root / "bridge.pem").write_text(kafka.client.certificate)
        more = {
            "kafka": {"brokers": kafka.brokers("scram"), "login": "scram-sha-512", "authority": "ca.pem"}
            | {"user": foreign_cluster.USER},
            "kafka_password": foreign_cluster.PASSWORD,
            "schema_registry": {"url": registry.url},
            "mqtt": {
                "url": f"mqtts://{kafka.host}:{port}",
                "authority": "ca.pem",
                "certificate": "bridge.pem",
            },
            "mqtt_key": kafka.client.key,
        }
        program = PROGRAM.format(instance=workspace.instance, offset=workspace.offset, more=more)
        (workspace.root / "__main__.py").write_text(program)
        workspace.up()
        devices.wait_until_connected(workspace)

        publish(port, [("m/7", '{"kwh": 1.5}')])

        written = 'messages_total{outcome="written",stream="meters"}'
        harness.wait_for(lambda: metrics(workspace)[written] == 1, "the message")
        secret = kafka.client.key.splitlines()[1]
        assert secret not in json.dumps(workspace.container(BRIDGE).attrs)
        assert secret not in workspace.pulumi("stack", "export").out
