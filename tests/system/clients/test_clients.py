"""The client libraries lose nothing while consumers join, stop or are killed, and the broker is killed."""

import os
import random
from itertools import count

import pytest

from messaging.streams.dead_letters import queue_names
from tests.support import harness
from tests.support.course import PARTITIONS, Group, Stream, build_node_client, judge, queue_of
from tests.support.registry_gate import gate

READINGS = int(os.environ.get("READINGS", "15000"))
"""Enough to trigger every fault of the examples. READINGS=100000 is the full run."""
pytestmark = harness.needs("node", "npm")


@pytest.fixture(scope="module")
def node_client():
    build_node_client()


@pytest.fixture
def stream(platform, node_client):
    """A stream on the test's platform."""
    with Stream(f"localhost:{platform.port(9092)}", f"http://localhost:{platform.port(8081)}") as created:
        yield created


def course(group, chance, break_broker):
    """Kills, adds and stops consumers at random, and kills the broker once, until all is processed."""
    group.add()
    wanted = sum(queue_of(number) is None for number in range(READINGS))
    for step in count():
        if len(set(group.processed())) >= wanted:
            return
        group.go_on(READINGS // 12, of=wanted)
        if step == 3:
            break_broker()
        elif len(group.running) > 1 and chance.random() < 0.6:
            group.end(chance.randrange(len(group.running)), gently=chance.random() < 0.5)
        else:
            group.add()


@pytest.mark.parametrize("language", ["python", "node"])
def test_a_registry_outage_causes_no_dead_letters(stream, tmp_path, language):
    stream.write("python", 100)
    with (
        gate(stream.registry) as (address, opened),
        Group(stream, language, tmp_path, registry=address) as group,
    ):
        harness.wait_for(lambda: group.said.count("waiting") > PARTITIONS, "a consumer that waits")
        assert not any(stream.records(queue) for queue in queue_names(stream.name))
        opened.set()
        group.finish()

    judge(group, 100)


@pytest.mark.parametrize(("mine", "other"), [("python", "node"), ("node", "python")])
def test_killing_consumers_and_the_broker_loses_nothing(platform, stream, tmp_path, mine, other):
    def break_broker():
        broker = platform.container("kafka-dev")
        broker.kill()
        broker.start()

    seed = int.from_bytes(os.urandom(4), "big")
    print(f"seed {seed}")  # noqa: T201 - to run the same course again
    stream.write(other, READINGS)

    with Group(stream, mine, tmp_path) as group:
        course(group, random.Random(seed), break_broker)  # noqa: S311
        group.finish()

    judge(group, READINGS)
