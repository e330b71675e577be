"""`messaging topic consume` on librdkafka's mock cluster."""

import json
import os
import subprocess
import sys
from pathlib import Path

import pytest
from confluent_kafka import Producer

MESSAGING = Path(sys.executable).with_name("messaging")


def test_following_a_quiet_topic_prints_each_message_before_the_next_arrives():
    producer = Producer({"bootstrap.servers": "unused:1", "test.mock.num.brokers": 1, "log_level": 0})
    (broker,) = producer.list_topics(timeout=10).brokers.values()
    words = ["--brokers", f"{broker.host}:{broker.port}", "-o", "json", "topic", "consume", "quiet", "-f"]

    def write(value):
        producer.produce("quiet", value, partition=0)
        assert producer.flush(10) == 0

    write("old")
    with subprocess.Popen([MESSAGING, *words], stdout=subprocess.PIPE) as command:
        try:
            assert json.loads(command.stdout.readline())["value"] == "old"
            write("new")
            assert json.loads(command.stdout.readline())["value"] == "new"
        finally:
            command.kill()


@pytest.fixture(scope="module")
def run():
    """Runs a command on a cluster whose topic `keys` has a key, an empty key and none."""
    producer = Producer({"bootstrap.servers": "unused:1", "test.mock.num.brokers": 1, "log_level": 0})
    (broker,) = producer.list_topics(timeout=10).brokers.values()
    for key, value in (("a", "named"), ("", "empty"), (None, "none")):
        producer.produce("keys", value, key, partition=0)
    assert producer.flush(10) == 0

    def command(*words, stdout=subprocess.PIPE):
        words = [MESSAGING, "--brokers", f"{broker.host}:{broker.port}", *words]
        return subprocess.run(words, stdout=stdout, stderr=subprocess.PIPE, text=True, check=False)

    yield command
    producer.flush(0)  # the cluster lives as long as its producer


def test_an_empty_key_selects_only_the_empty_key(run):
    lines = run("-o", "json", "topic", "consume", "keys", "--key", "").stdout.splitlines()

    assert [json.loads(line)["value"] for line in lines] == ["empty"]


@pytest.mark.skipif(not Path("/dev/full").exists(), reason="only Linux has /dev/full")
def test_output_to_a_full_disk_fails_with_one_line(run):
    with Path("/dev/full").open("w") as full:
        ended = run("-o", "json", "topic", "consume", "keys", stdout=full)

    assert ended.returncode == 1
    assert ended.stderr == "error: the output cannot be written: No space left on device\n"


@pytest.mark.parametrize(
    ("words", "code"), [("consume keys --follow", 0), ("produce keys --raw -v x --dry-run", 1)]
)
def test_a_reader_that_has_left_is_no_failure_of_a_command_that_only_shows(run, words, code):
    reading, writing = os.pipe()
    os.close(reading)

    with os.fdopen(writing, "w") as pipe:
        ended = run("topic", *words.split(), stdout=pipe)

    assert (ended.returncode, ended.stderr) == (code, "")
