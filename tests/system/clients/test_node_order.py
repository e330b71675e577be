"""After a refused batch, the Node.js client writes the other messages once, and each key in order."""

import json
import subprocess
import uuid

import pytest
from confluent_kafka import Consumer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

from tests.support import harness
from tests.support.course import build_node_client

pytestmark = harness.needs("node", "npm")

LIMIT = {"max.message.bytes": "100000"}
CASES = {
    "batches above the limit": (LIMIT, [("k", 1000)] * 3050, set()),
    "messages above the limit": (
        LIMIT,
        [("k", 200_000 if number in {0, 50, 51} else 100) for number in range(1000)],
        {0, 50, 51},
    ),
    "no key in a compacted topic": (
        {"cleanup.policy": "compact"},
        [(None if number == 10 else "k", 100) for number in range(15_000)],
        {10},
    ),
}


@pytest.fixture
def brokers(platform):
    return f"localhost:{platform.port(9092)}"


@pytest.fixture
def topic(brokers, settings):
    admin = AdminClient({"bootstrap.servers": brokers})
    name = f"order-{uuid.uuid4().hex[:8]}"
    admin.create_topics([NewTopic(name, 1, config=settings)])[name].result()
    yield name
    admin.delete_topics([name])[name].result()


def numbers_in(brokers, topic):
    consumer = Consumer({"bootstrap.servers": brokers, "group.id": topic, "enable.partition.eof": True})
    consumer.assign([TopicPartition(topic, 0, 0)])
    numbers = []
    while not (message := consumer.poll(60)).error():
        numbers.append(int(message.value()))
    consumer.close()
    return numbers


@pytest.mark.parametrize(("settings", "messages", "refused"), CASES.values(), ids=CASES)
def test_a_refused_batch_keeps_the_order(brokers, topic, messages, refused):
    build_node_client()

    done = subprocess.run(
        ["node", "tests/applications/burst.js", brokers, topic],
        cwd=harness.ROOT,
        input=json.dumps(messages),
        capture_output=True,
        text=True,
        check=False,
    )

    assert (done.returncode, done.stderr) == (0, "")
    results = json.loads(done.stdout)
    written = [number for number in range(len(messages)) if number not in refused]
    assert {results[number] for number in refused} <= {"InvalidMessage"}
    assert [results[number] for number in written] == list(range(len(written)))
    assert numbers_in(brokers, topic) == written
