"""The bridge with odd devices, faults of Kafka, changed patterns and lost sessions, on a Mosquitto."""

import json
import random
import threading
from concurrent.futures import ThreadPoolExecutor
from urllib.parse import urlsplit

import pytest
from paho.mqtt.client import Client, MQTTv5
from paho.mqtt.enums import CallbackAPIVersion
from paho.mqtt.packettypes import PacketTypes
from paho.mqtt.properties import Properties

from tests.support import devices, seeds
from tests.support.bridge_rig import Rig
from tests.support.harness import wait_for
from tests.support.relay import Relay

LAST = -1
CHARACTERS = "ab 07.%$\\\"'{}*ü温\u00a0\u200b\u202e\u2028\ufeff\ufffd\U0001f321"
ODD_PAYLOADS = [b"", b"\0", b"null", b"NaN", b'{"n": 1e999999999}', b'{"n": "\\ud800"}', b"[" * 50_000]


@pytest.fixture
def rig(platform, tmp_path):
    with Rig(platform, tmp_path) as rig:
        rig.create_streams("a", "b")
        rig.start_broker()
        yield rig


def odd_text(generator):
    return "".join(generator.choices(CHARACTERS, k=generator.choice([0, 1, 1, 5, 5, 40, 40, 4000])))


def odd_properties(generator):
    values = {
        "PayloadFormatIndicator": 0,
        "MessageExpiryInterval": generator.randrange(3600, 2**31),
        "ContentType": odd_text(generator),
        "ResponseTopic": f"r{odd_text(generator)}",
        "CorrelationData": generator.randbytes(generator.choice([0, 11, 60_000])),
        "TopicAlias": generator.randint(1, 10),
        "UserProperty": [(odd_text(generator), odd_text(generator)) for _ in range(generator.randint(1, 20))],
    }
    properties = Properties(PacketTypes.PUBLISH)
    for name in generator.sample(sorted(values), generator.randrange(len(values))):
        setattr(properties, name, values[name])
    return properties


@pytest.mark.parametrize("seed", seeds.chosen(1))
def test_generated_messages_are_each_written_or_rejected_on_one_connection(rig, seed):
    generator = random.Random(seed)  # noqa: S311 - seeded inputs
    rig.start(a="a/{id}/#")
    device = Client(CallbackAPIVersion.VERSION2, protocol=MQTTv5)
    device.connect("127.0.0.1", rig.port)
    device.loop_start()
    rig.callback(device.loop_stop)
    rig.callback(device.disconnect)
    good = []

    for number in range(1000):
        levels = [odd_text(generator) for _ in range(generator.randint(1, 4))]
        valid = json.dumps({"n": number}).encode()
        odd = generator.choice(
            [*ODD_PAYLOADS, valid[:-1], valid.decode().encode("utf-16"), generator.randbytes(99)]
        )
        payload = generator.choice([valid, odd])
        good += [number] if levels[0] and payload == valid else []
        options = {"qos": generator.randrange(3), "retain": generator.random() < 0.1}
        sent = device.publish(
            "/".join(["a", *levels]), payload, properties=odd_properties(generator), **options
        )
        sent.wait_for_publish(30)

    wait_for(lambda: sum(map(rig.count, ("written", "invalid", "too_large"))) == 1000, "all acknowledgements")
    assert rig.numbers("a", until=good[-1]) == good
    assert len(rig.records("a.dlq")) == 1000 - len(good)
    assert rig.connections() == 1


def test_a_deleted_topic_holds_up_other_streams_after_one_window(rig):
    rig.start(a="a/{id}", b="b/{id}")
    rig.publish("a/x", [LAST])
    rig.numbers("a", until=LAST)
    rig.delete_topic("a")

    rig.publish("a/x", range(10))
    rig.publish("b/x", range(500))
    rig.numbers("b", until=499)
    wait_for(lambda: rig.status()["waiting"][0]["reason"], "Kafka's refusal")
    assert [wait["stream"] for wait in rig.status()["waiting"]] == [rig.topic("a")]

    rig.publish("b/x", range(500, 3001))
    rig.publish("a/x", range(10, 1500))
    wait_for(lambda: rig.status()["blockedBy"] == rig.topic("a"), "the name of the stream at fault")
    assert rig.numbers("b", until=989) == list(range(990))
    rig.create_topic("a")

    assert rig.numbers("a", until=1499) == list(range(1500))
    assert rig.numbers("b", until=3000) == list(range(3001))
    assert rig.connections() == 1
    wait_for(lambda: not rig.status()["problem"], "a status without a problem")


def test_a_kill_loses_no_dead_letter_that_waits_for_its_queue(rig):
    rig.delete_topic("a.dlq")
    rig.start(a="a/{id}")
    rig.publish("a/x", ["bad", 1, 2])
    wait_for(lambda: rig.status()["waiting"][0]["reason"], "Kafka's refusal")
    assert rig.numbers("a", until=2) == [1, 2]

    rig.process.kill()
    rig.process.wait()
    rig.create_topic("a.dlq")
    rig.start(a="a/{id}")
    rig.publish("a/x", [3])

    assert rig.numbers("a", until=3) == [1, 2, 1, 2, 3]
    wait_for(lambda: len(rig.records("a.dlq")) == 1, "the dead letter")


def test_a_full_bridge_keeps_its_connection_while_the_registry_is_away(rig):
    padded = [("a/x", json.dumps({"n": number}) + " " * 900_000) for number in range(30)]

    with rig.registry.away():
        rig.start(a="a/{id}")
        devices.publish(rig.port, padded)
        wait_for(lambda: rig.status()["waiting"][0]["reason"], "the registry's fault in the status")
        wait_for(
            lambda: rig.status()["waiting"][0]["seconds"] > 100, "the broker's timeout of 90 s", 150, pause=2
        )

    assert rig.numbers("a", until=29) == list(range(30))
    assert rig.connections() == 1


def test_a_broken_connection_repeats_no_waiting_message(rig):
    line = rig.enter_context(Relay(rig.port, "127.0.0.1"))
    with rig.registry.away():
        rig.start(a="a/{id}", port=urlsplit(line.url).port)
        rig.publish("a/x", [7, 7, 8])
        wait_for(lambda: rig.status()["waiting"][0]["messages"] == 3, "waiting messages")
        with line.away():
            wait_for(lambda: not rig.status()["connected"], "the broken connection")
        rig.publish("a/x", [8, LAST])
        wait_for(lambda: rig.status()["connected"], "the next connection")

    assert rig.numbers("a", until=LAST) == [7, 7, 8, 8, LAST]


def test_a_record_that_kafka_finds_too_large_becomes_a_whole_dead_letter(rig):
    rig.delete_topic("a")
    rig.create_topic("a", {"max.message.bytes": "2000"})
    large = json.dumps({"n": 2, "id": "x" * 10_000})
    rig.start(a="a")

    devices.publish(rig.port, [("a", '{"n": 1}'), ("a", large), ("a", '{"n": 3}')])

    assert rig.numbers("a", until=3) == [1, 3]
    wait_for(
        lambda: [record.value().decode() for record in rig.records("a.dlq")] == [large], "the dead letter"
    )


@pytest.mark.parametrize(("before", "after"), [("a/{id}/x", "a/{id}/+"), ("a/{id}/#", "a/{id}/x")])
def test_an_overlapping_pattern_writes_each_message_once_while_devices_publish(rig, before, after):
    rig.start(a=before)
    rig.publish("a/1/x", [0], retain=True)
    rig.numbers("a", until=0)
    rig.stop()
    sent = list(range(1, 3000))
    rig.publish("a/1/x", sent)
    enough = threading.Event()

    def keep_publishing():
        while not enough.is_set():
            numbers = range(len(sent) + 1, len(sent) + 1001)
            rig.publish("a/1/x", numbers)
            sent.extend(numbers)

    with ThreadPoolExecutor() as pool:
        publishing = pool.submit(keep_publishing)
        try:
            rig.start(a=after)
            wait_for(lambda: rig.count("copy") > 100, "messages for both subscriptions")
        finally:
            enough.set()
        publishing.result()
    wait_for(lambda: len(json.loads((rig.folder / "state.json").read_text())["filters"]) == 1, "one filter")
    rig.publish("a/1/x", [5, 5, LAST])

    assert rig.numbers("a", until=LAST) == [0, *sent, 5, 5, LAST]


def test_a_moved_pattern_keeps_the_queue_of_the_earlier_one_and_then_unsubscribes(rig):
    rig.start(a="old/{id}")
    rig.stop()
    rig.publish("old/x", range(2500))

    rig.start(a="new/here/{id}")
    wait_for(lambda: len(json.loads((rig.folder / "state.json").read_text())["filters"]) == 1, "one filter")
    rig.publish("old/x", [9999])
    rig.publish("new/here/x", [LAST])

    assert rig.numbers("a", until=LAST) == [*range(2500), LAST]
    assert {record.key() for record in rig.records("a")} == {b"x"}


def test_a_session_of_an_earlier_release_with_two_filters_stops_doubling(rig):
    rig.subscribe("-c", "-i", rig.name, "-q", "1", "-t", "a/+/x")
    rig.publish("a/1/x", [100, 100])

    rig.start(a="a/{id}/+")
    rig.publish("a/1/x", [*range(10), 9, LAST])

    numbers = rig.numbers("a", until=LAST)
    assert [number for number in numbers if number] == [100, 100, *range(1, 10), 9, LAST]
    assert numbers.count(0) in {1, 2}, "only the first pair shows that there is another subscription"
    assert rig.losses() == []


def test_a_session_that_ends_while_the_bridge_is_stopped_is_reported_after_each_start(rig):
    rig.start(a="a/{id}")
    assert rig.losses() == []
    rig.stop()

    rig.subscribe("-i", rig.name, "-t", "health")  # a clean start ends the session, as its expiry does

    for _ in range(2):
        rig.start(a="a/{id}")
        assert rig.losses() == ["session_lost"]
        rig.stop()


def test_a_lost_session_is_reported_although_the_state_file_is_damaged(rig):
    rig.start(a="a/{id}")
    rig.stop()
    (rig.folder / "state.json").write_text("{")
    rig.subscribe("-i", rig.name, "-t", "health")  # a clean start ends the session

    rig.start(a="a/{id}")

    assert rig.losses() == ["session_lost"]
