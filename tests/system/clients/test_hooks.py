"""Both consumers tell the application of partitions that come and go, in order, and skip no message."""

import json
import signal
import subprocess
import sys
import uuid
from contextlib import ExitStack, closing

import confluent_kafka
import pytest
from confluent_kafka import TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

from messaging.client import Producer
from tests.support import harness
from tests.support.course import build_node_client

pytestmark = harness.needs("node", "npm")
PROGRAMS = harness.ROOT / "tests" / "applications"
COMMANDS = {"python": [sys.executable, PROGRAMS / "hooks.py"], "node": ["node", PROGRAMS / "hooks.js"]}
GROUP = {"session.timeout.ms": 6000, "heartbeat.interval.ms": 200, "auto.commit.interval.ms": 600_000}
"""A member commits only when it gives a partition up."""
MODES = {"plain": {}, "concurrency": {"concurrency": 4, "async": True}, "batches": {"batch": 10}}


class Topic:
    """Two partitions with a message each, and a group of the same name."""

    def __init__(self, kafka):
        self.kafka = kafka
        self.name = f"t-{uuid.uuid4().hex[:8]}"

    def send(self):
        with Producer(self.kafka) as producer:
            for partition in range(2):
                producer.send_bytes(self.name, b"value", "key", partition=partition)

    def committed(self):
        with closing(confluent_kafka.Consumer(self.kafka | {"group.id": self.name})) as reader:
            commits = reader.committed([TopicPartition(self.name, number) for number in range(2)], 30)
        return [max(0, commit.offset) for commit in commits]


class Member:
    def __init__(self, language, topic, folder, files, options):
        self.folder = folder
        folder.mkdir()
        for name in files:
            (folder / name).touch()
        command = [*COMMANDS[language], topic.name, json.dumps(topic.kafka | GROUP), json.dumps(options)]
        with (folder / "log").open("w") as output:
            self.process = subprocess.Popen(command, cwd=folder, stdout=output, stderr=output)

    @property
    def output(self):
        return (self.folder / "log").read_text()

    @property
    def steps(self):
        return [line for line in self.output.splitlines() if line.startswith(("> ", "< "))]

    def says(self, text, count=1):
        harness.wait_for(lambda: self.output.count(text) >= count, f"{text} in {self.folder}", pause=0.02)

    def allow(self, step):
        (self.folder / f"hold-{step}").unlink()


@pytest.fixture
def topic(platform):
    topic = Topic({"bootstrap.servers": f"localhost:{platform.port(9092)}"})
    admin = AdminClient(topic.kafka)
    admin.create_topics([NewTopic(topic.name, 2)])[topic.name].result(30)
    topic.send()
    yield topic
    admin.delete_topics([topic.name])[topic.name].result(30)


@pytest.fixture(params=COMMANDS)
def join(request, topic, tmp_path):
    def join(*files, **options):
        member = Member(request.param, topic, tmp_path / uuid.uuid4().hex, files, options)
        cleanup.callback(member.process.wait)
        cleanup.callback(member.process.kill)
        return member

    build_node_client()
    with ExitStack() as cleanup:
        yield join


@pytest.mark.parametrize("mode", MODES)
def test_hooks_surround_the_messages_of_a_partition_through_a_rebalance_and_a_stop(topic, join, mode):
    first = join("hold-assign", "hold-handle", "hold-revoke", **MODES[mode])
    first.says("> assign 0 1")
    assert topic.committed() == [0, 0]
    first.allow("assign")
    first.says("> handle", 2)
    second = join(**MODES[mode])
    admin = AdminClient(topic.kafka)
    harness.wait_for(
        lambda: len(admin.describe_consumer_groups([topic.name])[topic.name].result().members) == 2, "a join"
    )
    assert topic.committed() == [0, 0]
    first.allow("handle")
    first.says("> revoke")
    moved = next(step for step in first.steps if "revoke" in step).split()[-1]
    assert (topic.committed()[int(moved)], second.steps) == (0, [])

    first.allow("revoke")
    second.says(f"< assign {moved}")
    first.process.terminate()

    assert first.process.wait(30) == 0, first.output
    steps = first.steps
    assert steps[:2] == ["> assign 0 1", "< assign 0 1"]
    for partition in "01":
        assert steps.index(f"< handle {partition}:0") < steps.index(f"> revoke {partition}")
    assert steps[-1] == f"< revoke {1 - int(moved)}"
    assert len(steps) == 10
    assert topic.committed() == [1, 1]
    assert "handle" not in second.output


def test_an_error_in_on_assign_ends_the_consumer_before_any_message(topic, join):
    member = join("fail-assign")

    assert member.process.wait(60) == 1
    assert "assign is broken" in member.output
    assert (member.steps, topic.committed()) == (["> assign 0 1"], [0, 0])


def test_an_error_in_on_revoke_ends_the_consumer_and_the_next_one_continues(topic, join):
    first = join("fail-revoke")
    first.says("< handle", 2)
    second = join()

    assert first.process.wait(60) == 1
    assert "revoke is broken" in first.output
    assert first.output.count("> revoke") == 2
    topic.send()
    second.says("< handle", 2)
    assert sorted(step for step in second.steps if "< handle" in step) == ["< handle 0:1", "< handle 1:1"]


def test_an_error_in_on_revoke_at_a_stop_is_the_consumers_result(topic, join):
    member = join("fail-revoke")
    member.says("< handle", 2)
    member.process.terminate()

    assert member.process.wait(30) == 1
    assert topic.committed() == [1, 1]


def test_partitions_are_lost_after_a_session_timeout_once_their_handlers_have_ended(topic, join):
    member = join("hold-handle")
    member.says("> handle", 2)
    member.process.send_signal(signal.SIGSTOP)
    admin = AdminClient(topic.kafka)
    harness.wait_for(
        lambda: not admin.describe_consumer_groups([topic.name])[topic.name].result().members, "its removal"
    )
    member.process.send_signal(signal.SIGCONT)
    member.says("session timed out")
    member.allow("handle")
    member.says("< assign 0 1", 2)

    assert [step.split()[1] for step in member.steps[2:6]] == ["handle"] * 4
    assert member.steps[6:9] == ["> revoke 0! 1!", "< revoke 0! 1!", "> assign 0 1"]


@pytest.mark.parametrize(
    ("step", "last"), [("assign", "> assign 0 1"), ("handle", "< revoke 0! 1!"), ("revoke", "> revoke 0 1")]
)
def test_a_stop_ends_in_time_though_a_hook_or_the_handler_hangs(topic, join, step, last):
    member = join(f"hold-{step}", stop=0.5)
    member.says(*{"assign": ("> assign",), "handle": ("> handle", 2), "revoke": ("< handle", 2)}[step])

    member.process.terminate()

    member.process.wait(20)
    assert member.steps[-1] == last
    assert topic.committed() == ([1, 1] if step == "revoke" else [0, 0])
