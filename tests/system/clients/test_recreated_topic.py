"""Both consumers read a topic from its start if it is deleted and created again while they run."""

import json
import signal
import subprocess
import sys
from contextlib import closing, contextmanager

import pytest
from confluent_kafka import Consumer, TopicPartition

from tests.support import harness
from tests.support.course import build_node_client

pytestmark = harness.needs("node", "npm")
OLD = [f"old-{number}" for number in range(10)]
# Each prints its messages. At the message `hold`, its handler waits for a line of input.
PYTHON = """
import json, logging, sys
from messaging.client import Consumer
def handle(message):
    print("read", message.value.decode(), flush=True)
    if message.value == b"hold":
        input()
logging.basicConfig(level=logging.DEBUG)
topic, kafka = sys.argv[1:]
Consumer(topic, topic, handle, kafka=json.loads(kafka), plain=True, dead_letters=False).run()
"""
NODE = """
const { once } = require("node:events");
const { ErrorHandlingService } = require("./clients/node");
async function handle(message) {
  console.log(`read ${message.value}`);
  if (String(message.value) === "hold") await once(process.stdin, "data");
}
const [topic, kafka] = process.argv.slice(1);
new ErrorHandlingService(JSON.parse(kafka), { plain: true, enableDLQ: false }).consume(topic, topic, handle);
"""


class Reader:
    """A consumer's process with its topic, whose name is also the group's."""

    def __init__(self, kafka, program):
        self.kafka = kafka
        self.topic = kafka.topic()
        self.output = kafka.folder / "output"
        with self.output.open("w") as file:
            self.process = subprocess.Popen(
                [*program, self.topic, json.dumps(kafka.servers)],
                cwd=harness.ROOT,
                stdin=subprocess.PIPE,
                stdout=file,
                stderr=file,
            )

    def write(self, values):
        self.kafka.write(self.topic, [{"value": value} for value in values])

    @contextmanager
    def frozen(self):
        self.process.send_signal(signal.SIGSTOP)
        yield
        self.process.send_signal(signal.SIGCONT)

    def recreate_topic(self, values):
        with self.frozen():  # or it could see the empty topic, and begin there by itself
            self.kafka.delete(self.topic)
            self.kafka.topic(name=self.topic)
            self.write(values)

    def wait_for_output(self, text):
        harness.wait_for(lambda: text in self.output.read_text(), text, pause=0.02)

    def wait_for_commit(self, offset):
        with closing(Consumer(self.kafka.servers | {"group.id": self.topic})) as observer:
            harness.wait_for(
                lambda: observer.committed([TopicPartition(self.topic, 0)], 20)[0].offset == offset,
                f"a commit of offset {offset}",
            )

    def values(self):
        lines = self.output.read_text().splitlines()
        return [line.removeprefix("read ") for line in lines if line.startswith("read ")]


@pytest.fixture(params=[(sys.executable, "-c", PYTHON), ("node", "-e", NODE)], ids=["python", "node"])
def reader(kafka, request):
    build_node_client()
    started = Reader(kafka, request.param)
    with started.process as process:
        yield started
        process.stdin.close()
        process.terminate()
        try:
            assert process.wait(30) == 0, started.output.read_text()
        finally:
            process.kill()
    kafka.admin.delete_consumer_groups([started.topic])[started.topic].exception()


@pytest.mark.parametrize("is_committed", [True, False], ids=["committed", "uncommitted"])
@pytest.mark.parametrize("count", [3, 20], ids=["shorter", "longer"])
def test_all_messages_of_the_new_topic_are_read_and_committed(reader, count, is_committed):
    new = [f"new-{number}" for number in range(count)]
    reader.write(OLD)
    reader.wait_for_output(OLD[-1])
    if is_committed:
        reader.wait_for_commit(len(OLD))

    reader.recreate_topic(new)

    reader.wait_for_commit(count)
    assert reader.values() == OLD + new


def test_a_handler_that_outlasts_the_old_topic_commits_nothing_to_the_new_one(reader):
    new = [f"new-{number}" for number in range(20)]
    reader.write([*OLD, "hold"])
    reader.wait_for_output("read hold")

    reader.recreate_topic(new)
    reader.wait_for_output("created again")
    reader.process.stdin.write(b"\n")
    reader.process.stdin.flush()

    reader.wait_for_commit(len(new))
    assert reader.values() == [*OLD, "hold", *new]


def test_an_unchanged_topic_causes_no_output_of_the_debug_log(reader):
    reader.write(OLD)

    reader.wait_for_commit(len(OLD))

    assert reader.output.read_text().splitlines() == [f"read {value}" for value in OLD]
