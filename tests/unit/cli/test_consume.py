"""`messaging topic consume` on librdkafka's mock cluster."""

import json
import subprocess
import sys
from pathlib import Path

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
