"""Other libraries read a compressed topic by the steps of the clients' reference, or of `client-config`."""

import json
import re
import subprocess
import sys
import uuid

import pytest

from tests.support import applications, harness

GUIDE = (harness.ROOT / "docs/reference/clients.md").read_text().partition("\n### Other libraries\n")[2]
TROUBLESHOOTING = (harness.ROOT / "docs" / "troubleshooting.md").read_text()
_KAFKA_PYTHON = """
import sys, kafka
brokers, topic = sys.argv[1:]
print(next(kafka.KafkaConsumer(topic, bootstrap_servers=brokers, auto_offset_reset="earliest")).value)
"""
_KAFKAJS = """
const [brokers, topic] = process.argv.slice(1);
const consumer = new (require("kafkajs").Kafka)({ brokers: [brokers] }).consumer({ groupId: topic });
consumer.on(consumer.events.CRASH, () => process.exit(1));
consumer.subscribe({ topic, fromBeginning: true }).then(() => consumer.run({
  eachMessage: async ({ message }) => void consumer.disconnect().then(() => console.log(`${message.value}`)),
}));
"""
_CONFLUENT = """
const reader = new KafkaJS.Kafka().consumer({ ...consumer, "group.id": topic });
reader.connect().then(() => reader.subscribe({ topic })).then(() => reader.run({
  eachMessage: async ({ message }) => void reader.disconnect().then(() => console.log(String(message.value))),
}));
"""


@pytest.fixture
def topic(platform):
    """A topic that is compressed like a stream's, with one message that waits."""
    name = f"t-{uuid.uuid4().hex[:8]}"
    platform.command("messaging", "topic", "create", name, "-p", "1", "--config", "compression.type=snappy")
    platform.command("messaging", "topic", "produce", name, "--raw", "-v", "hello" * 100)
    yield name
    platform.command("messaging", "topic", "delete", name, "--yes")


@pytest.fixture
def brokers(platform):
    return platform.command("messaging", "client-config", "-o", "json").json()["kafka"]["bootstrap.servers"]


def run(folder, *command):
    done = subprocess.run(command, cwd=folder, capture_output=True, text=True, timeout=200, check=False)
    return done.stdout + done.stderr


def step(pattern):
    """A step of the guide, which troubleshooting names, too."""
    printed = re.search(pattern, GUIDE)[0]
    assert printed in TROUBLESHOOTING
    return printed


def test_kafka_python_reads_once_it_has_its_codec(brokers, topic, tmp_path):
    run(tmp_path, sys.executable, "-m", "venv", "venv")
    run(tmp_path, "venv/bin/pip", "install", "kafka-python")
    read = ("venv/bin/python", "-c", _KAFKA_PYTHON, brokers, topic)
    assert step("Libraries for snappy compression codec not found") in run(tmp_path, *read)

    run(tmp_path, *f"venv/bin/{step(r'pip install [\w-]+')}".split())

    assert "hellohello" in run(tmp_path, *read)


@harness.needs("node", "npm")
def test_kafkajs_reads_once_it_has_its_codec(brokers, topic, tmp_path):
    (tmp_path / "package.json").write_text("{}")
    run(tmp_path, "npm", "install", "kafkajs")
    assert step("Snappy compression not implemented") in run(tmp_path, "node", "-e", _KAFKAJS, brokers, topic)

    run(tmp_path, *step(r"npm install [\w-]+").split())
    codec = re.search(r"(?s)```js\n(.+?)```", GUIDE)[1]

    assert "hellohello" in run(tmp_path, "node", "-e", codec + _KAFKAJS, brokers, topic)


@harness.needs("node", "npm")
def test_a_new_group_of_confluents_library_for_nodejs_reads_the_backlog(platform, topic, tmp_path):
    printed = platform.command("messaging", "client-config", "--for", "nodejs").out
    program = f"{printed}{applications.confluent_for_nodejs()}const topic = {json.dumps(topic)};{_CONFLUENT}"

    assert "hellohello" in run(tmp_path, "node", "-e", program)
