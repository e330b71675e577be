"""What the stack's RabbitMQ takes from devices without logins, and keeps for the bridge."""

import socket
import time
import uuid

import pytest
from paho.mqtt import client as paho

from messaging.components.plan import rabbitmq, service_logins
from messaging.components.plan.blueprint import GRACE_SECONDS
from messaging.conventions import ports
from messaging.devices import rabbit_rules
from messaging.docker.commands import get_page
from messaging.security import service_login
from messaging.streams.devices.route import LARGEST_PACKET
from tests.support import harness, lone_rabbitmq

VERSIONS = [paho.MQTTv31, paho.MQTTv311, paho.MQTTv5]


@pytest.fixture(scope="module")
def broker():
    with lone_rabbitmq.running(memory_mib=512) as broker:
        yield broker


@pytest.fixture(autouse=True)
def _empty_queue(broker):
    queued(broker)


def queued(broker):
    """Takes all messages from the bridge's queue."""
    end = f"end/{uuid.uuid4()}"
    with broker.client() as device, broker.bridge() as bridge:
        device.publish(end)
        messages = bridge.until(end)
        bridge.subscribe("end")  # The answer follows the last acknowledgement.
    return [
        message for message in messages if not message.topic.startswith((rabbit_rules.PADDING_TOPIC, "end/"))
    ]


def topics(messages):
    return [message.topic for message in messages]


def test_each_topic_reaches_the_bridge_as_it_was_sent(broker):
    sent = [
        "d/s.1/x",
        "d/s/1/x",
        "d/*/x",
        "spBv1.0/g/NDATA/e.1",
        "a___b",
        "$d/x",
        "/a//b/",
        "ü/.",
        "l/" * 2000,
    ]
    with broker.client() as device:
        for topic in sent:
            device.publish(topic)
    assert topics(queued(broker)) == sent


@pytest.mark.parametrize(
    ("topic_filter", "matching"),
    [("f/s.1", ["f/s.1"]), ("f/s/+", ["f/s/1"]), ("f/*", ["f/*"]), ("f/+", ["f/s.1", "f/*", "f/s"])],
)
def test_a_subscriber_gets_only_what_its_filter_matches(broker, topic_filter, matching):
    with broker.client() as subscriber, broker.client() as device:
        subscriber.subscribe(topic_filter)
        subscriber.subscribe("last")
        for topic in ("f/s.1", "f/s/1", "f/*", "f/s", "last"):
            device.publish(topic)
        assert topics(subscriber.until("last")) == matching


def test_a_filter_gets_the_retained_messages_that_it_matches_and_the_bridge_none(broker):
    with broker.client() as device:
        for topic in ("w", "w/a.1", "w/a/1", "w/b/1", "w/cleared", "ww/a"):
            device.publish(topic, retain=True)
        device.publish("w/cleared", b"", retain=True)
    queued(broker)

    for topic_filter, matching in {
        "w/#": ["w", "w/a/1", "w/a.1", "w/b/1"],
        "w/+": ["w/a.1"],
        "+/+/1": ["w/a/1", "w/b/1"],
    }.items():
        with broker.client() as device:
            device.subscribe("last")
            device.subscribe(topic_filter)
            device.publish("last")
            assert [topic for topic in topics(device.until("last")) if topic[0] == "w"] == matching
    queued(broker)
    with broker.bridge() as bridge, broker.client() as device:
        bridge.subscribe("w/#")
        device.publish("last")
        assert bridge.until("last") == []


def test_retained_messages_with_a_dot_and_with_a_slash_stay_apart(broker):
    with broker.client() as device:
        for topic in ("r/lamp.1", "r/lamp/1"):
            device.publish(topic, topic, retain=True)
        for topic in ("r/lamp.1", "r/lamp/1"):
            device.subscribe(topic)
            message = device.receive()
            assert (message.topic, message.payload.decode(), message.retain) == (topic, topic, True)


@pytest.mark.parametrize("version", VERSIONS)
@pytest.mark.parametrize(
    "login",
    [
        {"user": "DVES_USER", "password": "DVES_PASS"},
        {"user": "token"},
        {"user": "host:name", "password": ""},
        {"user": rabbit_rules.BRIDGE, "password": "x"},
        {"client_id": "c." * 500},
    ],
    ids=["password", "no password", "colon", "the bridge's name", "long client id"],
)
def test_a_device_gets_in_with_any_user_name_and_client_id(broker, version, login):
    with broker.client(**{"client_id": "d-1"} | login, version=version) as device:
        device.subscribe("u/1")
        device.publish("u/1")
        assert device.receive().topic == "u/1"


def test_qos_2_gets_its_handshake_before_mqtt_5_and_is_refused_with_it(broker):
    log = []
    with broker.client(version=paho.MQTTv311) as device:
        device.paho.on_log = lambda _client, _data, _level, line: log.append(line.split()[:2])
        device.publish("q/3", qos=2)
        device.publish("q/1")
    assert [packet for verb, packet in log if verb == "Received"] == ["PUBREC", "PUBCOMP", "PUBACK"]
    with broker.client() as device:
        sent = device.paho.publish("q/5", b"1", qos=2)
        device.answers.get(timeout=lone_rabbitmq.SECONDS)
        assert not sent.is_published()
    assert topics(queued(broker)) == ["q/3", "q/1"]


def test_qos_0_and_expired_messages_wait_for_the_bridge_and_its_acknowledgement(broker):
    expiry = paho.Properties(paho.PacketTypes.PUBLISH)
    expiry.MessageExpiryInterval = 1
    with broker.client() as device:
        device.publish("e/expires", properties=expiry)
        device.publish("e/0", qos=0)
        device.publish("e/1")
    expired = time.monotonic() + 1.5
    harness.wait_for(lambda: time.monotonic() > expired, "the expiry")
    for _ in range(25):  # RabbitMQ's default gives up after 20 deliveries.
        with broker.bridge(acknowledges=False) as bridge:
            bridge.until("e/1")
    assert topics(queued(broker)) == ["e/expires", "e/0", "e/1"]


def test_a_will_reaches_the_bridge(broker):
    with broker.bridge() as bridge, broker.client(will="w/s.1") as device:
        device.paho.socket().shutdown(socket.SHUT_RDWR)
        bridge.until("w/s.1")


@pytest.mark.parametrize("is_persistent", [False, True])
def test_a_device_with_the_bridges_client_id_neither_deletes_nor_reads_its_queue(broker, is_persistent):
    with broker.client() as device:
        device.publish("b/1")
    with broker.client(rabbit_rules.BRIDGE, is_persistent=is_persistent) as device:
        assert device.answer.is_failure
    assert topics(queued(broker)) == ["b/1"]


def test_a_backlog_of_large_messages_need_not_fit_into_memory(broker):
    sizes = [LARGEST_PACKET - 100, *[2**20] * 700]
    with broker.client() as device:
        for size in sizes:
            device.publish("big/1", bytes(size))
    broker.container.kill()
    broker.start()
    with broker.bridge() as bridge:
        received = []
        while len(received) < len(sizes):
            if (message := bridge.receive()).topic == "big/1":
                received.append(len(message.payload))
    assert received == sizes


def test_a_stop_is_orderly_and_keeps_sessions_and_retained_messages(broker):
    with broker.client("sleeper", is_persistent=True) as sleeper:
        sleeper.subscribe("s/+")
    with broker.client() as device:
        device.publish("s/a.b", retain=True)
        broker.container.stop(timeout=GRACE_SECONDS)
    assert broker.container.wait()["StatusCode"] == 0
    broker.start()
    with broker.client("sleeper", is_persistent=True) as sleeper:
        assert sleeper.receive().topic == "s/a.b"
        sleeper.subscribe("s/a.b")
        assert sleeper.receive().retain
    assert topics(queued(broker)) == ["s/a.b"]


def test_only_mqtt_and_metrics_listen_beyond_the_container(broker):
    table = broker.container.exec_run(["cat", "/proc/net/tcp", "/proc/net/tcp6"]).output.decode()
    rows = [line.split() for line in table.splitlines()]
    listening = [row[1].split(":") for row in rows if row[3] == "0A"]
    everywhere = {int(port, 16) for address, port in listening if not int(address, 16)}
    assert everywhere == {ports.MQTT, ports.MQTT_METRICS}


def test_on_a_platform_with_users_only_the_services_login_reads_the_metrics():
    files = {f"/etc/{name}": text for name, text in service_logins.files("right").items()}
    files["/etc/wrong"] = service_logins.files("wrong")["services-header"]
    variables = {service_login.VARIABLE: "/etc/services-login"}

    with lone_rabbitmq.running(more_files=files, more_variables=variables) as closed:
        url = f"http://127.0.0.1:{ports.MQTT_METRICS}/metrics"
        pages = [
            get_page(harness.client().api, closed.container.id, url, login_file=file)
            for file in ("/etc/services-header", "/etc/wrong", "")
        ]

    assert ["rabbitmq_connections" in page for page in pages] == [True, False, False]


def test_an_image_that_cannot_be_amended_does_not_start_and_says_why(broker):
    script = rabbitmq.COMMAND[1]
    result = broker.container.exec_run(["sh", script, "/tmp/ready"], environment={"RABBITMQ_HOME": "/tmp"})
    assert result.exit_code == 1
    assert b"images.rabbitmq" in result.output
