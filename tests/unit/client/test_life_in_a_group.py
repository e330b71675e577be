"""Both clients read what they are assigned, and end in time, with a last commit and out of their group."""

import json
import subprocess
import sys
from contextlib import ExitStack, closing
from types import SimpleNamespace

import confluent_kafka
import pytest
from confluent_kafka import KafkaError, TopicPartition

from messaging.client import Producer
from messaging.kafka import progress_note
from tests.fakes.client_brokers import Broker
from tests.support import harness
from tests.support.harness import wait_for
from tests.support.kafka_relay import METADATA, KafkaRelay

pytestmark = harness.needs("node", "npm")
TOPIC = "readings"
OFFSET_FETCH, JOIN_GROUP, HEARTBEAT, LEAVE_GROUP = 9, 11, 12, 13
GROUP = {
    "session.timeout.ms": 3000,
    "heartbeat.interval.ms": 100,
    "partition.assignment.strategy": "cooperative-sticky",
}
PROGRAMS = harness.ROOT / "tests" / "applications"
COMMANDS = {
    "python": [sys.executable, PROGRAMS / "stoppable.py"],
    "node": ["node", PROGRAMS / "stoppable.js"],
}


@pytest.fixture
def broker():
    broker = Broker()
    broker.create(TOPIC)
    return broker


@pytest.fixture(params=COMMANDS)
def launch(request, broker, tmp_path):
    """Starts the program, which commits only when it gives its partition up."""

    def launch(kafka=None, **options):
        settings = broker.kafka | GROUP | {"auto.commit.interval.ms": 600_000} | (kafka or {})
        command = [*COMMANDS[request.param], TOPIC, json.dumps(settings), json.dumps(options)]
        log = tmp_path / "log"
        output = cleanup.enter_context(log.open("w"))
        process = cleanup.enter_context(subprocess.Popen(command, stdout=output, stderr=output))
        cleanup.callback(process.kill)

        def says(text, count=1):
            wait_for(lambda: log.read_text().count(text) >= count, text, pause=0.02)

        def stop():
            process.terminate()
            process.wait(20)
            assert "\nended\n" in log.read_text()

        return SimpleNamespace(says=says, stop=stop, output=log.read_text)

    with ExitStack() as cleanup:
        yield launch


def send(broker, *values):
    with Producer(broker.kafka) as producer:
        for number, value in enumerate(values):
            producer.send_bytes(TOPIC, value, str(number))


def member(broker):
    return closing(confluent_kafka.Consumer(broker.kafka | GROUP | {"group.id": TOPIC}))


def committed(broker):
    with member(broker) as reader:
        (commit,) = reader.committed([TopicPartition(TOPIC, 0)], 10)
    return progress_note.read(commit.offset, commit.metadata)


def test_a_partition_is_read_from_its_commit_though_requests_for_that_fail(launch, broker):
    send(broker, b"old", b"new")
    with member(broker) as earlier:
        earlier.commit(offsets=[TopicPartition(TOPIC, 0, 1)], asynchronous=False)
    broker.refuse(OFFSET_FETCH, KafkaError.NOT_COORDINATOR, KafkaError.UNKNOWN, KafkaError.UNKNOWN)

    program = launch()

    program.says("done 0 1")
    assert "done 0 0" not in program.output()


class LaggingCoordinator(KafkaRelay):
    """Leaves the topic out of one answer: that from which the group's leader makes its first assignment."""

    def __init__(self, broker):
        super().__init__(int(broker.kafka["bootstrap.servers"].rpartition(":")[2]))
        broker.advertise(self.brokers)
        self.has_lagged = False
        self._joined_on = None

    def _respond(self, request, broker):
        key = int.from_bytes(request[:2])
        if key == JOIN_GROUP:
            self._joined_on = broker
        elif key == METADATA and broker is self._joined_on and not self.has_lagged:
            self.has_lagged = True
            request = request.replace(TOPIC.encode(), TOPIC.upper().encode())
        return super()._respond(request, broker)


def test_a_partition_is_read_though_the_coordinator_did_not_know_it_in_the_rebalance(launch, broker):
    send(broker, b"a")
    with LaggingCoordinator(broker) as coordinator:
        program = launch({"bootstrap.servers": coordinator.brokers})

        program.says("done 0 0")

    assert coordinator.has_lagged
    assert program.output().count("only 0 of 1 partitions") == 1


def test_a_stop_with_a_hung_handler_commits_the_other_messages_and_leaves_the_group(launch, broker):
    send(broker, b"a", b"hang", b"b")
    count = broker.count_requests()
    program = launch(concurrency=4, stop=0.1)
    for line in ("done 0 0", "begun 0 1", "done 0 2"):
        program.says(line)

    program.stop()

    assert count(LEAVE_GROUP) == 1
    progress = committed(broker)
    assert (progress.offset, progress.done_to, [*progress.unfinished.values()]) == (1, 3, [1])


def test_a_stop_ends_while_the_broker_hangs(launch, broker):
    send(broker, b"a")
    program = launch({"session.timeout.ms": 45_000, "socket.timeout.ms": 60_000}, stop=0.1)
    program.says("done 0 0")
    broker.delay(120_000)

    program.stop()


def test_a_stop_during_a_rebalance_repeats_no_message(launch, broker):
    send(broker, b"a", b"b")
    program = launch({"debug": "cgrp"}, concurrency=4)
    program.says("done 0 ", 2)
    broker.refuse(HEARTBEAT, KafkaError.REBALANCE_IN_PROGRESS)
    program.says("join state steady -> init")

    program.stop()

    assert committed(broker).offset == 2


@pytest.mark.parametrize(
    ("launch", "kafka", "leaves"),
    [("python", {}, 1), ("node", {}, 1), ("node", {"group.instance.id": "box"}, 0)],
    ids=["python", "node", "static"],
    indirect=["launch"],
)
def test_a_member_without_partitions_leaves_its_group_unless_it_is_static(launch, broker, kafka, leaves):
    with member(broker) as busy:
        busy.subscribe([TOPIC])
        wait_for(lambda: busy.poll(0.05) or busy.assignment(), "the first member", pause=0)
        program = launch(kafka)
        wait_for(lambda: busy.poll(0.05) or "ready\n" in program.output(), "the second member", pause=0)
        count = broker.count_requests()

        program.stop()

        assert count(LEAVE_GROUP) == leaves
