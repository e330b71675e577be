"""Groups of both clients with `concurrency` on a real broker, while members come, go and are killed."""

import json
import random
import subprocess
import sys
from collections import defaultdict
from contextlib import closing

import pytest
from confluent_kafka import Consumer, Producer, TopicPartition

from messaging.kafka import progress_note
from tests.support import harness, seeds
from tests.support.course import PARTITIONS, Stream, build_node_client

pytestmark = harness.needs("node", "npm")
APPLICATIONS = harness.ROOT / "tests" / "applications"
COMMANDS = {
    "python": [sys.executable, APPLICATIONS / "by_key.py"],
    "node": ["node", APPLICATIONS / "by_key.js"],
}
KEYS = [f"device-{number:04}" for number in range(1000)]
CLASSIC = {"session.timeout.ms": 6000, "heartbeat.interval.ms": 300}
PROTOCOLS = {
    "cooperative": CLASSIC,
    "eager": CLASSIC | {"partition.assignment.strategy": "range"},
    "consumer": {"group.protocol": "consumer"},
}


class Group:
    """Members that log to one file, and a writer that numbers each key's messages."""

    def __init__(self, stream, folder):
        self.members = []
        self.written = defaultdict(int)
        self.down = folder / "down"
        self._stream, self._folder = stream, folder
        self._kafka = {"bootstrap.servers": stream.brokers}
        self.down.touch()
        (folder / "finished").touch()

    def add(self, language, kafka=CLASSIC, **options):
        command = [
            *COMMANDS[language],
            self._stream.name,
            json.dumps({"kafka": self._kafka | kafka, **options}),
        ]
        with (self._folder / "log").open("ab") as log:
            member = subprocess.Popen(command, cwd=self._folder, stdout=log, stderr=log)
        self.members.append(member)
        return member

    def stop(self, member):
        self.members.remove(member)
        member.terminate()
        assert member.wait(90) == 0, (self._folder / "log").read_text()[-3000:]

    def kill(self, member):
        self.members.remove(member)
        member.kill()
        member.wait()

    def write(self, keys):
        producer = Producer(self._kafka | {"enable.idempotence": True})
        for key in keys:
            producer.produce(self._stream.name, str(self.written[key]), key)
            self.written[key] += 1
        assert producer.flush(30) == 0

    def finished(self):
        """Returns key, number and process of each success, in order."""
        lines = (line.split() for line in (self._folder / "finished").read_text().split("\n")[:-1])
        return [(key, int(number), int(process)) for key, number, process in lines]

    def numbers(self):
        numbers = defaultdict(list)
        for key, number, _ in self.finished():
            numbers[key].append(number)
        return numbers

    def wait_until_at_work(self, member, draw):
        """Keeps all members busy until this one has finished a message."""

        def is_at_work():
            self.write(draw.choices(KEYS, k=100))
            return member.pid in {process for _, _, process in self.finished()}

        harness.wait_for(is_at_work, "a message of the new member", 120)

    def wait_until_finished(self):
        """Waits for all messages, except those of the devices that are down."""
        up = [key for key in self.written if not (key.endswith("00") and self.down.exists())]

        def is_finished():
            numbers = self.numbers()
            return all(len(set(numbers[key])) == self.written[key] for key in up)

        harness.wait_for(is_finished, "all messages", 150)

    def progress(self):
        with closing(Consumer(self._kafka | {"group.id": self._stream.name})) as reader:
            commits = reader.committed([TopicPartition(self._stream.name, n) for n in range(PARTITIONS)], 30)
        return [progress_note.read(commit.offset, commit.metadata) for commit in commits]

    def end_outage(self):
        self.down.unlink()
        self.wait_until_finished()

    def assert_in_order(self):
        """A key may go back after a kill, but never jumps ahead."""
        for key, numbers in self.numbers().items():
            assert [*dict.fromkeys(numbers)] == [*range(self.written[key])], key

    def repeats(self):
        return sum(len(numbers) - len(set(numbers)) for numbers in self.numbers().values())


@pytest.fixture
def group(platform, tmp_path):
    build_node_client()
    with Stream(f"localhost:{platform.port(9092)}", f"http://localhost:{platform.port(8081)}") as stream:
        group = Group(stream, tmp_path)
        yield group
        for member in [*group.members]:
            group.kill(member)


@pytest.mark.parametrize("kafka", PROTOCOLS.values(), ids=PROTOCOLS)
@pytest.mark.parametrize("seed", seeds.chosen(1))
def test_members_of_both_languages_come_and_go_and_repeat_nothing(group, seed, kafka):
    draw = random.Random(seed)  # noqa: S311 - repeatable test data
    group.write(KEYS)
    for language in ("python", "node", "node", "python", "python", "node"):
        group.wait_until_at_work(group.add(language, kafka, concurrency=draw.choice((8, 64))), draw)
        group.write(draw.choices(KEYS, k=2000))
        if len(group.members) > 1:
            group.stop(group.members[0])
    group.wait_until_finished()
    assert not group.numbers()[KEYS[0]]

    group.end_outage()

    group.assert_in_order()
    assert group.repeats() == 0


@pytest.mark.parametrize("seed", seeds.chosen(1))
def test_kills_lose_nothing_and_keep_each_key_in_order(group, seed):
    draw = random.Random(seed)  # noqa: S311 - repeatable test data
    group.write(KEYS)
    for language in ("node", "python", "python", "node", draw.choice([*COMMANDS])):
        group.wait_until_at_work(group.add(language, concurrency=draw.choice((8, 64))), draw)
        group.write(draw.choices(KEYS, k=2000))
        if len(group.members) > 1:
            group.kill(draw.choice(group.members))

    group.end_outage()

    group.assert_in_order()


@pytest.mark.parametrize(("first", "second"), [("python", "node"), ("node", "python")])
def test_a_killed_member_has_committed_what_it_finished_behind_waiting_keys(group, first, second):
    member = group.add(first, concurrency=64)
    for _ in range(2):  # the second time, no offset of a waiting key's partition moves
        group.write(KEYS)
        group.wait_until_finished()

    def is_all_noted():
        progress = group.progress()
        is_read = sum(each.done_to for each in progress) == 2 * len(KEYS)
        return is_read and sum(len(each.unfinished) for each in progress) == len(KEYS) // 100

    harness.wait_for(is_all_noted, "the notes")
    group.kill(member)
    group.add(second, concurrency=64)
    group.end_outage()

    group.assert_in_order()
    assert group.repeats() == 0
