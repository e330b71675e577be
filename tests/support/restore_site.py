"""A platform with a bridge and a backup, devices that note acknowledgements, and the manual's commands."""

import json
import re
import threading
import time
from collections import Counter
from contextlib import contextmanager
from itertools import count

import yaml

from messaging.admin import formats
from tests.support import deleted_topics, devices, harness

STREAM = "sensor-data"
QUEUE = "sensor-data.dlq.validation_error"
BRIDGE = "mqtt-bridge-dev"
CHECK_OF_NEW_BACKUP = "messaging backup status --stack prod"
"""The last command of "Recovery by hand". The runbook says to wait for a point before it."""
_ROUND_SECONDS = 0.5


def printed(page, heading):
    """The commands that a section of the manual prints."""
    text = (harness.ROOT / "docs" / page).read_text().partition(f"# {heading}\n")[2].partition("\n#")[0]
    commands = [line.strip() for line in "".join(re.findall(r"(?s)```sh\n(.+?) *```", text)).splitlines()]
    assert commands, f"docs/{page} has no commands under {heading!r}"
    return commands


class Site:
    def __init__(self, workspace, mqtt_port, kafka_port):
        self.workspace = workspace
        self.acknowledged = {STREAM: [], QUEUE: []}
        """The number of each message that the MQTT broker has acknowledged, by where it belongs."""
        self._mqtt_port = mqtt_port
        self._kafka_port = kafka_port
        self._numbers = count(1)
        self._stores = (workspace.root.parent / f"store-{number}" for number in count())
        self.store = None
        self.old_store = None
        file = workspace.root / "schemas/streams.yaml"
        catalogue = yaml.safe_load(file.read_text())
        catalogue["streams"][STREAM]["mqtt"] = {"topic": devices.PATTERN}
        catalogue["streams"][STREAM]["environments"]["dev"]["partitions"] = 6
        file.write_text(yaml.safe_dump(catalogue))

    def choose_new_store(self):
        self.old_store = self.store
        self.store = str(next(self._stores))

    def run(self, line, **options):
        """Runs a line of the manual with this platform's names."""
        names = {
            "s3://acme-kafka/prod-2": self.store,
            "s3://acme-kafka/prod": self.old_store,
            "--stack prod": "--stack dev",
            "--create prod": "--create dev",
            "pulumi up": "pulumi up --yes",
            "--by-hand": "--by-hand --yes",
            " orders": f" {STREAM}",
        }
        for example, own in names.items():
            line = line.replace(example, str(own))
        done = self.workspace.shell(line, **options)
        assert "Traceback" not in done.text, done.text
        return done

    def delete(self, *topics):
        self.run(f"messaging topic delete {' '.join(topics)} --yes")
        deleted_topics.wait_until_gone(self._kafka_port, *topics)

    def publish(self):
        """Ten readings and a bad payload."""
        good = [next(self._numbers) for _ in range(10)]
        bad = next(self._numbers)
        devices.publish(self._mqtt_port, [*devices.readings(good, 50), ("devices/x/readings", f"bad-{bad}")])
        self.acknowledged[STREAM] += good
        self.acknowledged[QUEUE].append(bad)

    @contextmanager
    def publishing(self):
        stop = threading.Event()

        def publish():
            while not stop.wait(_ROUND_SECONDS):
                self.publish()

        self.publish()
        thread = threading.Thread(target=publish)
        thread.start()
        try:
            yield
        finally:
            stop.set()
            thread.join()

    def stored(self, topic):
        lines = self.run(f"messaging topic consume {topic} -o json").out.splitlines()
        values = [json.loads(line)["value"] for line in lines]
        if topic.startswith(QUEUE):
            return [int(re.search(r"bad-(\d+)", str(value))[1]) for value in values]
        return [value["timestamp"] for value in values]

    def assert_each_message_is_stored_once(self):
        for topic, numbers in self.acknowledged.items():
            harness.wait_for(
                lambda name=topic, last=numbers[-1]: last in self.stored(name), f"the end of {topic}", 120
            )
            stored = Counter(self.stored(topic))
            expected = Counter(numbers)
            assert stored == expected, (
                f"{topic} lacks {sorted(expected - stored)} and has too many of {sorted(stored - expected)}"
            )

    def save_all(self):
        """Waits until the backup has all messages: it promises nothing about later ones."""
        self.publish()
        self.assert_each_message_is_stored_once()
        self.wait_for_point()

    def wait_for_point(self):
        moment = formats.iso(int(time.time() * 1000))

        def complete_at():
            return self.run("messaging backup status -o json", check=False).json()["completeAt"]

        harness.wait_for(lambda: complete_at() > moment, "a new point", 120, pause=2)

    def health(self):
        return self.run("messaging health -o json", check=False).json()

    def held(self):
        return set(self.health()["bridge"]["held"])
