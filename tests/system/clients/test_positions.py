"""How both clients handle transaction markers, and compacted topics that require keys."""

import json
import uuid

import pytest
from confluent_kafka import Producer

from tests.support import harness
from tests.support.course import build_node_client

pytestmark = harness.needs("node", "npm")
READERS = {
    "python": """
from messaging.client import Consumer
Consumer("{topic}", "{topic}", lambda message: None, tombstones=True).run()
""",
    "node": """
const {{ ErrorHandlingService }} = require("{root}/clients/node");
new ErrorHandlingService(undefined, {{ tombstones: true }}).consume("{topic}", "{topic}", () => undefined);
""",
}
WRITERS = {
    "python": """
from messaging.client import InvalidMessage, Producer
with Producer() as producer:
    good, bad = producer.send_bytes("{topic}", b"1", b"k"), producer.send_bytes("{topic}", b"2")
    print(good.result(), isinstance(bad.exception(), InvalidMessage) and "InvalidMessage", bad.exception())
""",
    "node": """
const {{ Producer }} = require("{root}/clients/node");
const producer = new Producer();
const send = (key) => producer.sendBytes("{topic}", Buffer.from("1"), key);
Promise.allSettled([send(Buffer.from("k")), send(null)]).then(([good, bad]) => {{
  console.log(good.value, bad.reason.name, bad.reason.message);
  return producer.close();
}});
""",
}


@pytest.fixture(scope="module", autouse=True)
def node_client():
    build_node_client()


@pytest.fixture
def start(platform):
    """Runs a program with one of the clients on the test's platform."""
    addresses = {
        "KAFKA_BOOTSTRAP_SERVERS": f"localhost:{platform.port(9092)}",
        "SCHEMA_REGISTRY_URL": f"http://localhost:{platform.port(8081)}",
    }
    running = []

    def run(language, programs, topic):
        command = ["python", "-c"] if language == "python" else ["/usr/bin/env", "node", "-e"]
        program = programs[language].format(topic=topic, root=harness.ROOT)
        running.append(platform.start(*command, program, environment=addresses))
        return running[-1]

    yield run
    for process in running:
        harness.kill(process)


@pytest.fixture
def stream(platform, tmp_path):
    """A new stream with its queues and a schema."""
    name = f"q-{uuid.uuid4().hex[:8]}"
    queues = [f"{name}.dlq{end}" for end in ("", ".validation_error", ".processing_error", ".poison")]
    platform.command("messaging", "topic", "create", name, *queues, "-p", "1")
    schema = tmp_path / "null.avsc"
    schema.write_text('"null"')
    platform.command("messaging", "schema", "register", name, str(schema))
    yield name
    platform.command("messaging", "topic", "delete", name, *queues, "--yes")
    platform.command("messaging", "schema", "delete", name, "--yes")
    platform.command("messaging", "group", "delete", name, "--yes", check=False)


@pytest.mark.parametrize("language", ["python", "node"])
def test_a_group_has_no_lag_behind_a_transaction(platform, start, stream, language):
    producer = Producer({"bootstrap.servers": f"localhost:{platform.port(9092)}", "transactional.id": stream})
    producer.init_transactions(30)

    def lag():
        rows = json.loads(platform.command("messaging", "group", "lag", stream, "-o", "json").out)
        return rows[0]["lag"] if rows else None

    start(language, READERS, stream)
    for end in (producer.commit_transaction, producer.abort_transaction):
        producer.begin_transaction()
        producer.produce(stream, None)
        producer.flush()
        end(30)

        harness.wait_for(lambda: lag() == 0, "a group that has read all")


@pytest.mark.parametrize("language", ["python", "node"])
def test_a_compacted_topic_refuses_only_the_message_without_a_key(platform, start, stream, language):
    platform.command("messaging", "topic", "config", stream, "--set", "cleanup.policy=compact", "--yes")

    out, err = start(language, WRITERS, stream).communicate(timeout=60)

    assert out.startswith("0 InvalidMessage"), out + err
    assert "key" in out
    assert stream in out
