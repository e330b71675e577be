"""Logins and rights in the RabbitMQ of examples/devices, and what it keeps without a bridge."""

import json
import re
import shutil
from contextlib import closing

import pytest
from paho.mqtt.client import MQTTv5

from tests.support import disks, harness, rabbitmq
from tests.support.fleet import Connection, Fleet

pytestmark = rabbitmq.installed
LONGEST_NAME = "A_" + "x" * 46


@pytest.fixture(scope="module")
def broker(tmp_path_factory):
    with rabbitmq.running(tmp_path_factory.mktemp("rabbitmq")) as broker:
        broker.add(["s-1", "s-11", LONGEST_NAME])
        yield broker


def as_bridge(broker, **options):
    return closing(Connection(broker, "bridge", clean_session=False, **options))


def publish(broker, name, topic=None, payload="", **options):
    with closing(Connection(broker, name, **options)) as device:
        device.publish(topic or f"devices/{name}/readings", payload)


def wait_for_payload(bridge, payload):
    bridge.wait(lambda: payload in [message.payload for message in bridge.received])


@pytest.mark.parametrize("name", ["s-1", LONGEST_NAME])
def test_a_reading_before_any_subscription_waits_for_the_bridge(broker, name):
    publish(broker, name, payload=name)

    with as_bridge(broker) as bridge:
        wait_for_payload(bridge, name.encode())


@pytest.mark.parametrize(
    "topic",
    ["devices/s-11/readings", "devices/s-1/reading", "devices/s-1/readings/x", "x/devices/s-1/readings"],
)
def test_publishing_outside_the_own_topics_is_not_acknowledged(broker, topic):
    with closing(Connection(broker, "s-1")) as device, pytest.raises(ConnectionError):
        device.publish(topic)


@pytest.mark.parametrize("options", [{"qos": 2}, {"payload": b"x" * 262_145}], ids=["qos-2", "large"])
def test_publishing_what_the_readme_excludes_is_not_acknowledged(broker, options):
    with closing(Connection(broker, "s-1", protocol=MQTTv5)) as device:
        device.publish("devices/s-1/readings", b"x" * 260_000)
        with pytest.raises(ConnectionError):
            device.publish("devices/s-1/readings", **options)


def test_a_device_with_more_filters_keeps_them_when_renewed_and_reads_no_other_device(broker):
    broker.shell(
        re.findall(r"`(python devices.py add plug-1 .*)`", (broker.folder / "README.md").read_text())[0]
    )
    earlier = broker.tls("plug-1")
    broker.add(["plug-1"])

    publish(broker, "plug-1", "tele/plug-1/SENSOR", tls=earlier)
    with closing(Connection(broker, "plug-1", clean_session=False)) as device:
        device.subscribe("cmnd/plug-1/#")
        device.publish("tele/plug-1/STATE")
    queue = {"name": "mqtt-subscription-plug-1qos1", "type": "classic", "policy": "devices-keep-little"}
    assert queue in broker.rows("list_queues name type policy")
    for name, topic in (("plug-1", "#"), ("plug-1", "cmnd/+/#"), ("s-1", "devices/s-11/readings")):
        with closing(Connection(broker, name)) as device, pytest.raises(ConnectionError):
            device.subscribe(topic)
    assert "plug-1  tele/plug-1/+" in broker.shell("python devices.py list").out


@pytest.mark.parametrize(
    ("name", "topic"), [("edge-1", "spBv1.0/plant/NDATA/edge-1"), ("zigbee2mqtt", "zigbee2mqtt/hall/door")]
)
def test_the_readmes_gateways_reach_the_bridge_with_their_topics_unchanged(broker, name, topic):
    readme = (broker.folder / "README.md").read_text()
    broker.shell(re.findall(rf"`(python devices.py add {name} .*?)`", readme)[0])

    publish(broker, name, topic)

    with as_bridge(broker) as bridge:
        bridge.wait(lambda: topic in [message.topic for message in bridge.received])
    with pytest.raises(ConnectionError):
        publish(broker, name, "spBv1.0/plant/NDATA/edge-2")


def test_connecting_with_the_bridges_client_id_is_refused_and_leaves_it_connected(broker):
    with as_bridge(broker) as bridge:
        for options in ({"tls": broker.tls("s-1")}, {"tls": broker.tls(), "login": ("bridge", "a password")}):
            with pytest.raises(OSError, match=r"closed|SSL|reset"):
                Connection(broker, "bridge", **options)
        publish(broker, "s-1", payload="still there")

        wait_for_payload(bridge, b"still there")
    assert "guest" not in [row["user"] for row in broker.rows("list_users")]


def test_the_bridges_certificate_can_neither_delete_the_queue_nor_publish(broker):
    with pytest.raises(ConnectionError):
        Connection(broker, "bridge", clean_session=True)
    with as_bridge(broker) as bridge, pytest.raises(ConnectionError):
        bridge.publish("devices/s-1/readings")


def test_a_message_that_is_delivered_thirty_times_stays_only_with_the_examples_policy(broker):
    def stays(payload):
        publish(broker, "s-1", payload=payload)
        for number in range(30):
            marker = b"%s %d" % (payload, number)
            publish(broker, "s-1", payload=marker)
            with as_bridge(broker, manual_ack=True) as bridge:
                wait_for_payload(bridge, marker)
        return payload in [message.payload for message in bridge.received]

    assert stays(b"with the policy")
    broker.shell("rabbitmqctl clear_policy bridge-keeps-all")
    assert not stays(b"without it")


def test_revoking_disconnects_a_device_and_its_certificate_stays_useless_when_the_name_returns(broker):
    stolen = broker.tls("s-1")
    key = (broker.folder / "certificates/devices/s-1.key").read_text()
    with closing(Connection(broker, "s-1")) as device, closing(Connection(broker, "s-11")) as other:
        assert "no device 's-3'" in broker.shell("python devices.py revoke s-1 s-3", check=False).err
        device.publish("devices/s-1/readings")

        broker.shell("python devices.py revoke s-1")

        with pytest.raises(ConnectionError):
            device.publish("devices/s-1/readings")
        other.publish("devices/s-11/readings")
    broker.add(["s-1"])
    with pytest.raises(ConnectionError):
        Connection(broker, "s-1", tls=stolen)
    publish(broker, "s-1")
    assert (broker.folder / "certificates/devices/s-1.key").read_text() != key


@harness.needs("mkfs.ext4", root=True)
def test_a_power_failure_on_a_restored_broker_loses_nothing_acknowledged(
    broker, tmp_path, record_testsuite_property
):
    data = broker.folder / "data"
    fleet = Fleet(broker, ["s-1", "s-11", LONGEST_NAME])
    broker.kill()
    assert "Check that RabbitMQ runs" in broker.shell("python devices.py revoke s-1", check=False).err
    broker.shell(f"python devices.py init {broker.host}")
    shutil.rmtree(data)
    with disks.new(tmp_path, 2000 * disks.MEGABYTE) as disk:
        data.symlink_to(disk.mount)
        try:
            broker.start()
            broker.shell("python devices.py restore")
            fleet.publish(1000)
            with fleet.publishing():
                harness.wait_for(lambda: len(fleet.acknowledged) > 3200, "more readings", pause=0.001)
                disk.lose_power()
                broker.kill()
            disk.detach()
            disk.attach()
            broker.start()

            publish(broker, "s-1", payload="{}")
            with as_bridge(broker) as bridge:
                bridge.wait(lambda: bridge.received and bridge.received[-1].payload == b"{}")
        finally:
            broker.kill()
    kept = {json.loads(message.payload).get("timestamp") for message in bridge.received}
    assert {number for _, number in fleet.acknowledged} - kept == set()
    record_testsuite_property("acknowledged before the power failure", len(fleet.acknowledged))
