"""Both producers on a real broker that holds them back, or refuses some of their messages."""

import json
import subprocess
import sys
import time
import uuid
from collections import defaultdict
from contextlib import closing, contextmanager

import pytest
from confluent_kafka import Consumer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

from messaging.conventions.disk_guard import HELD_RATE, Entity
from messaging.kafka.protocol import Address
from messaging.services.disk_guard.brokers import Brokers
from tests.support import harness
from tests.support.contract import APPLICATIONS, HOUR
from tests.support.course import build_node_client
from tests.support.kafka_relay import KafkaRelay

pytestmark = harness.needs("node", "npm")

GATEWAYS = {
    "python": [sys.executable, APPLICATIONS / "gateway.py"],
    "node": ["node", APPLICATIONS / "gateway.js"],
}
PARTITIONS = 6
INIT_PRODUCER_ID = 22
SETTINGS = {
    "cleanup.policy": "compact",
    "max.message.bytes": "200000",
    "message.timestamp.before.max.ms": str(24 * HOUR),
}


class CountingProducers(KafkaRelay):
    producers = 0

    def _respond(self, request, broker):
        self.producers += int.from_bytes(request[:2]) == INIT_PRODUCER_ID
        return super()._respond(request, broker)


class Gateway:
    """One application with a topic and a client id of its own."""

    def __init__(self, port, language):
        self.name = f"t-{uuid.uuid4().hex[:8]}"
        self.port = port
        self.results = []
        self._kafka = {"bootstrap.servers": f"127.0.0.1:{port}", "broker.address.family": "v4"}
        self._command = GATEWAYS[language]
        self._brokers = Brokers([Address(host="127.0.0.1", port=port)])
        self._brokers.disks()

    def close(self):
        self._brokers.close()

    @contextmanager
    def running(self, settings, kafka, **job):
        admin = AdminClient(self._kafka)
        admin.create_topics([NewTopic(self.name, PARTITIONS, config=settings)])[self.name].result(60)
        job |= {"topic": self.name, "kafka": self._kafka | {"client.id": self.name} | kafka}
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
        try:
            with subprocess.Popen([*self._command, json.dumps(job)], cwd=harness.ROOT, **pipes) as process:
                try:
                    yield
                    self.results = json.loads(process.communicate(timeout=120)[0])
                finally:
                    process.kill()
            self._assert_each_acknowledged_once_in_order()
        finally:
            self.limit(None)
            admin.delete_topics([self.name])[self.name].result(60)

    def limit(self, rate):
        self._brokers.change({Entity(client_id=self.name): rate})

    def stored_bytes(self):
        return self._brokers.topic_sizes().get(self.name, 0)

    def wait_for_bytes(self, count, seconds=60):
        harness.wait_for(lambda: self.stored_bytes() > count, f"{count} bytes", seconds)

    def most_bytes_within(self, seconds, enough):
        end = time.monotonic() + seconds
        harness.wait_for(lambda: self.stored_bytes() > enough or time.monotonic() > end, "the end")
        return self.stored_bytes()

    def _assert_each_acknowledged_once_in_order(self):
        by_key = defaultdict(list)
        with closing(Consumer(self._kafka | {"group.id": "test", "enable.partition.eof": True})) as consumer:
            consumer.assign([TopicPartition(self.name, number, 0) for number in range(PARTITIONS)])
            ends = 0
            while ends < PARTITIONS:
                for record in consumer.consume(1000, 1):
                    ends += record.error() is not None
                    if record.error() is None:
                        by_key[record.key()].append(int(record.value().strip()))
        assert all(numbers == sorted(numbers) for numbers in by_key.values())
        acknowledged = [number for number, (error, _) in enumerate(self.results) if not error]
        assert sorted(number for numbers in by_key.values() for number in numbers) == acknowledged


@pytest.fixture(params=GATEWAYS)
def gateway(request, platform):
    build_node_client()
    with closing(Gateway(platform.port(9092), request.param)) as made:
        yield made


def test_a_held_producer_writes_about_its_quota_and_goes_on_within_seconds(gateway):
    with gateway.running({}, {}, rate=500, size=1000):
        gateway.wait_for_bytes(1_000_000)
        gateway.limit(HELD_RATE)
        harness.wait_for(  # not a standstill: the connections of a paced producer trickle in turns
            lambda sizes=[0] * 10: sizes.append(gateway.stored_bytes()) or sizes[-1] - sizes[-10] < 50_000,
            "the hold",
            pause=0.2,
        )
        before = gateway.stored_bytes()
        most = before + 1_000_000  # a single full batch
        assert gateway.most_bytes_within(25, enough=most) < most

        gateway.limit(None)
        gateway.wait_for_bytes(before + 25 * 500 * 1000, seconds=45)

    assert not any(error for error, _ in gateway.results)


def test_a_producer_that_begins_with_a_burst_during_a_hold_is_held_and_goes_on(gateway):
    gateway.limit(HELD_RATE)
    with gateway.running({}, {}, rate=10, size=1000, burst=5000):
        gateway.wait_for_bytes(0)
        assert gateway.most_bytes_within(15, enough=500_000) < 500_000

        gateway.limit(None)
        gateway.wait_for_bytes(5_000_000, seconds=60)


@pytest.mark.parametrize(
    "bad",
    [{"ahead": 24 * HOUR}, {"ahead": -48 * HOUR}, {"size": 300_000}, {"keyless": True}],
    ids=["too new", "too old", "too large", "without a key"],
)
def test_a_bad_message_costs_only_itself(gateway, bad):
    """Each new producer stands for a stop of all messages. The application's own setting rules pacing out."""
    with CountingProducers(gateway.port) as relay:
        kafka = {"bootstrap.servers": relay.brokers, "linger.ms": 5}
        with gateway.running(SETTINGS, kafka, rate=300, size=200, every=40, bad=bad):
            gateway.wait_for_bytes(200_000)

    expected = ["InvalidMessage" if number % 40 == 39 else None for number in range(len(gateway.results))]
    assert [
        error and error.replace("RefusedContent", "InvalidMessage") for error, _ in gateway.results
    ] == expected
    assert relay.producers <= 4
