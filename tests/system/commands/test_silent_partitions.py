"""While a partition has no leader, no command treats the rest of the topic as all of it."""

import json
import socket
import uuid
from contextlib import contextmanager

import pytest
from confluent_kafka.admin import NewTopic

from messaging.admin.alter import groups
from messaging.admin.timed_reads import Deadline
from tests.support import backups, harness

pytestmark = [
    pytest.mark.timeout(600),
    pytest.mark.filterwarnings("ignore:(read|open)_text is deprecated"),  # kafka-python's
]
NAME = f"half-{uuid.uuid4().hex[:8]}"
SECOND = 9
QUEUE = f"{NAME}.dlq"


@contextmanager
def second_broker(platform):
    first = platform.container("kafka-dev")
    name = platform.name("second")
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]
    pairs = (line.split("=", 1) for line in first.attrs["Config"]["Env"])
    environment = {key: value for key, value in pairs if key.startswith(("KAFKA_", "CLUSTER_ID"))} | {
        "KAFKA_NODE_ID": SECOND,
        "KAFKA_PROCESS_ROLES": "broker",
        "KAFKA_HEAP_OPTS": "-Xmx256m",
        "KAFKA_LISTENERS": "INTERNAL://:29092,CLIENT://:9092,EXTERNAL://:19092",
        "KAFKA_ADVERTISED_LISTENERS": f"INTERNAL://{name}:29092,CLIENT://{name}:9092,EXTERNAL://localhost:{port}",
    }
    container = harness.client().containers.run(
        first.attrs["Config"]["Image"],
        name=name,
        detach=True,
        environment=environment,
        network=next(iter(first.attrs["NetworkSettings"]["Networks"])),
        ports={19092: ("127.0.0.1", port)},
    )
    try:
        yield container
    finally:
        container.remove(force=True, v=True)
        unregister = ("kafka-cluster", "unregister", "--id", str(SECOND))
        platform.execute("kafka-dev", *unregister, "--bootstrap-server", "localhost:9092")


@pytest.fixture(scope="module")
def half(made, tmp_path_factory):
    """A topic and its queue with 10 messages in each of two partitions, of which the second has no leader."""
    kafka = backups.Kafka(f"localhost:{made.port(9092)}", tmp_path_factory.mktemp("half"))

    def metadata():
        return kafka.cluster.metadata(Deadline(20), fresh=True)

    (first,) = metadata().brokers
    # Kafka's own topics are created on first use, and must not depend on the second broker.
    groups.commit(kafka.cluster, NAME, {(kafka.topic(), 0): 0})
    with second_broker(made) as second:
        harness.wait_for(lambda: len(metadata().brokers) == 2, "the second broker", 240)
        for name in (NAME, QUEUE):
            topic = NewTopic(name, 2, replica_assignment=[[first.id], [SECOND]])
            kafka.admin.create_topics([topic])[name].result()
            kafka.names.append(name)
            kafka.write(name, [{"value": b"x", "partition": number % 2} for number in range(20)])
        groups.commit(kafka.cluster, NAME, {(NAME, 0): 3, (NAME, 1): 3})
        second.stop(timeout=60)
        harness.wait_for(lambda: metadata().topics[NAME].offline, "a partition without a leader")
        yield kafka
        kafka.delete(*kafka.names)


@pytest.mark.parametrize(
    ("command", "silent"),
    [
        (f"topic consume {NAME}", NAME),
        (f"topic describe {NAME}", NAME),
        ("topic describe", NAME),
        (f"topic trim {NAME} --before end --yes", NAME),
        (f"group reset-offsets {NAME} --to end -t {NAME} --execute", NAME),
        (f"group lag {NAME}", NAME),
        ("group describe half-*", NAME),
        ("group list", NAME),
        ("topic list", QUEUE),
        (f"import {NAME} --owner shop", NAME),
        ("dlq list", QUEUE),
        (f"dlq show {NAME}", QUEUE),
        (f"dlq purge {NAME} --yes", QUEUE),
        (f"dlq replay {NAME} --execute", QUEUE),
    ],
    ids=lambda text: text.replace(NAME, "half"),
)
def test_a_command_fails_naming_the_offline_partition_and_changes_nothing(made, half, command, silent):
    done = made.command("messaging", *command.split(), check=False)

    assert (done.code, f"{silent}-1" in done.err) == (1, True), done.text
    assert (len(half.stored(NAME)), len(half.stored(QUEUE))) == (10, 10)
    assert half.cluster.committed([NAME], Deadline(20))[NAME][NAME, 0] == 3


@pytest.mark.usefixtures("half")
def test_consuming_only_an_online_partition_works(made):
    lines = made.command("messaging", "topic", "consume", NAME, "-p", "0", "-o", "json").out.splitlines()

    assert [json.loads(line)["partition"] for line in lines] == [0] * 10
