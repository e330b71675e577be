"""Batches, chosen delays and plain topics on a real platform, in both languages."""

import json
import os
import subprocess
import sys
import uuid
from contextlib import closing

import confluent_kafka
import pytest
from confluent_kafka.admin import AdminClient, NewTopic

from messaging.client import Producer
from messaging.client.codec import Codec
from messaging.registry.client import RegistryClient
from tests.support import harness
from tests.support.course import PARTITIONS, Stream, build_node_client
from tests.support.registry_gate import gate

pytestmark = harness.needs("node", "npm")
APPLICATIONS = harness.ROOT / "tests" / "applications"
COMMANDS = {
    "python": [sys.executable, APPLICATIONS / "batches.py"],
    "node": ["node", APPLICATIONS / "batches.js"],
}
INVALID = -1
FAILING = -2


class Member:
    """One consumer in the group that is named after the stream."""

    def __init__(self, language, stream, folder, *, topic="", registry="", **options):
        options = {"size": 100, "delays": [0], "dead_letters": True, "kafka": {}} | options
        variables = {
            "KAFKA_BOOTSTRAP_SERVERS": stream.brokers,
            "SCHEMA_REGISTRY_URL": registry or stream.registry,
        }
        command = [*COMMANDS[language], topic or stream.name, stream.name, json.dumps(options)]
        self.file = folder / uuid.uuid4().hex
        with self.file.open("ab") as output:
            self.process = subprocess.Popen(
                command, cwd=folder, env=os.environ | variables, stdout=output, stderr=output
            )

    def notes(self, kind):
        notes = [json.loads(line) for line in self.file.read_text().split("\n")[:-1] if line.startswith("{")]
        return [note for note in notes if note["kind"] == kind]

    def values(self, partition=0):
        return [
            value
            for batch in self.notes("batch")
            if batch["partition"] == partition
            for value in batch["values"]
        ]

    def wait_for(self, kind, count=1):
        harness.wait_for(lambda: len(self.notes(kind)) >= count, f"{count} times {kind} in {self.file}")

    def stop(self):
        self.process.terminate()
        assert self.process.wait(20) == 0, self.file.read_text()


@pytest.fixture
def stream(platform):
    with Stream(f"localhost:{platform.port(9092)}", f"http://localhost:{platform.port(8081)}") as created:
        yield created


@pytest.fixture(params=COMMANDS)
def join(request, stream, tmp_path):
    build_node_client()
    members = []

    def join(**options):
        members.append(Member(request.param, stream, tmp_path, **options))
        return members[-1]

    yield join
    for member in members:
        member.process.kill()
        member.process.wait()


@pytest.fixture
def plain_topic(stream):
    name = f"{stream.name}-plain"
    admin = AdminClient({"bootstrap.servers": stream.brokers})
    admin.create_topics([NewTopic(name, 1)])[name].result(30)
    yield name
    admin.delete_topics([name])[name].result(30)


def write(stream, values, partitions=(0,), headers=None):
    """Writes numbers as readings, and anything else as it is."""
    producer = confluent_kafka.Producer({"bootstrap.servers": stream.brokers, "enable.idempotence": True})
    with closing(RegistryClient(stream.registry)) as registry:
        codec = Codec(registry)
        for value in values:
            reading = {"sensor_id": "s", "timestamp": 1, "value": value, "unit": "celsius"}
            data = codec.write(stream.name, reading, None)[0] if isinstance(value, int) else value
            for partition in partitions:
                producer.produce(stream.name, data, partition=partition, headers=headers)
    assert producer.flush(60) == 0


def committed(stream):
    settings = {"bootstrap.servers": stream.brokers, "group.id": stream.name}
    partitions = [confluent_kafka.TopicPartition(stream.name, number) for number in range(PARTITIONS)]
    with closing(confluent_kafka.Consumer(settings)) as consumer:
        return [max(0, partition.offset) for partition in consumer.committed(partitions, 30)]


def dead_offsets(stream, error_class):
    records = stream.records(f"{stream.name}.dlq.{error_class}")
    return sorted(int(dict(record.headers())["dlq.source.offset"]) for record in records)


def test_batches_with_bad_messages_an_outage_and_a_rebalance_process_the_rest_once_in_order(
    stream, join, tmp_path
):
    bad = {7: INVALID, 8: b"junk", 150: None, 299: FAILING}
    write(stream, [bad.get(number, number) for number in range(5000)], range(PARTITIONS))
    write(stream, [5000], range(PARTITIONS), {"dlq.group": "other"})
    (tmp_path / "outage").touch()
    members = []
    for _ in range(2):
        members.append(join())
        members[-1].wait_for("waiting")
    assert not any(committed(stream))

    (tmp_path / "outage").unlink()
    members[0].wait_for("batch")
    members[0].stop()
    harness.wait_for(lambda: committed(stream) == [5001] * PARTITIONS, "all offsets")

    for partition in range(PARTITIONS):
        values = [value for member in members for value in member.values(partition)]
        assert values == [number for number in range(5000) if number not in bad]
    assert max(len(batch["values"]) for batch in members[1].notes("batch")) == 100
    assert dead_offsets(stream, "validation_error") == [7] * PARTITIONS + [150] * PARTITIONS
    assert dead_offsets(stream, "poison") == [8] * PARTITIONS
    assert dead_offsets(stream, "processing_error") == [299] * PARTITIONS


def test_a_batch_without_dead_letters_ends_the_consumer_at_its_bad_message(stream, join):
    write(stream, [0, 1, 2, INVALID, 4])

    member = join(dead_letters=False)

    assert member.process.wait(60) == 1
    assert "ends: InvalidMessage: negative" in member.file.read_text()
    assert (member.values(), committed(stream)[0]) == ([0, 1, 2], 3)


def test_a_delay_beyond_the_poll_interval_keeps_the_member_and_holds_up_no_rebalance_or_shutdown(
    stream, join
):
    write(stream, [0, FAILING, *range(3000)], range(PARTITIONS))
    kafka = {"session.timeout.ms": 10_000, "max.poll.interval.ms": 10_000, "heartbeat.interval.ms": 1000}
    options = {"size": 1, "delays": [15, 600], "kafka": kafka}
    first = join(**options)
    first.wait_for("retry", 2 * PARTITIONS)
    retries = first.notes("retry")
    assert retries[PARTITIONS]["time"] - retries[0]["time"] > 14.9

    second = join(**options)
    second.wait_for("retry")
    first.stop()
    second.stop()

    assert "poll interval" not in first.file.read_text()
    assert committed(stream) == [1] * PARTITIONS


def test_a_plain_topic_is_read_as_bytes_once_the_registry_answers(stream, plain_topic, join):
    with (
        gate(stream.registry) as (registry, opened),
        Producer({"bootstrap.servers": stream.brokers}) as producer,
    ):
        producer.send_bytes(plain_topic, b"hello").result()
        member = join(topic=plain_topic, registry=registry, dead_letters=False)
        member.wait_for("waiting")
        assert not member.values()

        opened.set()
        member.wait_for("batch")
        producer.send_bytes(plain_topic, b"\0\0\1\0\0 of a stream").result()

        assert member.process.wait(60) == 1
    assert member.values() == ["hello"]
    assert "begins with the schema id 65536" in member.file.read_text()


def test_a_stream_that_has_lost_its_schemas_is_refused(stream, join):
    write(stream, [b"junk"])
    with closing(RegistryClient(stream.registry)) as registry:
        for part in ("key", "value"):
            registry.delete(f"{stream.name}-{part}")

    member = join(dead_letters=False)

    assert member.process.wait(60) == 1
    assert f"there is no schema {stream.name}-value" in member.file.read_text()
