"""The bridge as a process, between an MQTT broker and streams of its own."""

import json
import os
import socket
import subprocess
import sys
import uuid
from contextlib import ExitStack

import requests
from confluent_kafka import Consumer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

from tests.support import deleted_topics, devices, harness, mosquitto
from tests.support.relay import Relay

SCHEMA = {
    "$schema": "http://json-schema.org/draft-07/schema#",
    "type": "object",
    "properties": {"id": {"type": "string"}, "n": {"type": "integer"}},
    "required": ["n"],
    "additionalProperties": False,
}


def _free_port():
    with socket.create_server(("127.0.0.1", 0)) as server:
        return server.getsockname()[1]


class Rig(ExitStack):
    """A bridge, its MQTT broker and its streams. Tests name streams by a letter; Kafka's have a prefix."""

    def __init__(self, platform, folder):
        super().__init__()
        self.name = f"rig-{uuid.uuid4().hex[:6]}"
        self.port = _free_port()
        self.folder = folder
        self.process = None
        self.registry = self.enter_context(Relay(platform.port(8081), "127.0.0.1"))
        self._subjects = f"http://localhost:{platform.port(8081)}/subjects"
        self._pages = _free_port()
        self._kafka_port = platform.port(9092)
        self._kafka = {"bootstrap.servers": f"localhost:{self._kafka_port}"}
        self._admin = AdminClient(self._kafka)
        self._topics = set()
        self.callback(lambda: [self.delete_topic(name) for name in tuple(self._topics)])

    def topic(self, name):
        return f"{self.name}-{name}"

    def create_topic(self, name, config=None):
        topic = NewTopic(self.topic(name), 1, config=config or {})
        self._admin.create_topics([topic])[topic.topic].result()
        self._topics.add(name)

    def delete_topic(self, name):
        self._admin.delete_topics([self.topic(name)])[self.topic(name)].result()
        self._topics.remove(name)
        deleted_topics.wait_until_gone(self._kafka_port, self.topic(name))

    def register(self, name):
        subject = f"{self._subjects}/{self.topic(name)}-value"
        body = {"schema": json.dumps(SCHEMA), "schemaType": "JSON"}
        requests.post(f"{subject}/versions", json=body, timeout=60).raise_for_status()
        self.callback(requests.delete, subject, timeout=60)

    def create_streams(self, *names):
        for name in names:
            self.create_topic(name)
            self.create_topic(f"{name}.dlq")
            self.register(name)

    def start_broker(self):
        self.enter_context(mosquitto.running(self.folder, self.port))

    def subscribe(self, *options):
        """Subscribes and leaves at once."""
        mosquitto.subscribe(self.port, "-E", *options)

    def start(self, *, port=None, **patterns):
        """Starts the bridge, and waits until it has subscribed."""
        routes = [
            {"stream": self.topic(name), "queue": self.topic(f"{name}.dlq"), "pattern": text, "limit": 10**6}
            for name, text in patterns.items()
        ]
        settings = {
            "kafka": self._kafka | {"schema.registry.url": self.registry.url},
            "mqtt": {"url": f"mqtt://127.0.0.1:{port or self.port}", "clientId": self.name},
            "routes": routes,
            "stateFolder": str(self.folder),
            "host": "127.0.0.1",
            "port": self._pages,
        }
        file = self.folder / "settings.json"
        file.write_text(json.dumps(settings))
        with (self.folder / "log").open("w") as log:
            command = [sys.executable, "-u", "-m", "messaging.services.bridge"]
            environment = os.environ | {"MESSAGING_SETTINGS_FILE": str(file)}
            self.process = self.enter_context(subprocess.Popen(command, env=environment, stdout=log))
        self.callback(self.process.kill)
        harness.wait_for(lambda: self.status()["connected"], "the bridge's subscriptions")

    def stop(self):
        self.process.terminate()
        assert self.process.wait(60) == 0

    def log(self):
        return (self.folder / "log").read_text()

    def connections(self):
        """How often the running bridge has connected."""
        return self.log().count("connected to ")

    def status(self):
        return requests.get(f"http://127.0.0.1:{self._pages}/status", timeout=30).json()

    def losses(self):
        return [loss["cause"] for loss in self.status()["losses"]]

    def count(self, outcome):
        lines = requests.get(f"http://127.0.0.1:{self._pages}/metrics", timeout=30).text.splitlines()
        start = f'messaging_bridge_messages_total{{outcome="{outcome}"'
        return sum(float(line.split()[-1]) for line in lines if line.startswith(start))

    def publish(self, topic, numbers, **options):
        devices.publish(self.port, [(topic, json.dumps({"n": number})) for number in numbers], **options)

    def records(self, name):
        consumer = Consumer(
            self._kafka | {"group.id": self.name, "enable.auto.commit": False, "log_level": 0}
        )
        try:
            start = TopicPartition(self.topic(name), 0, 0)
            _, end = consumer.get_watermark_offsets(start, timeout=30)
            consumer.assign([start])
            return consumer.consume(end, 30)
        finally:
            consumer.close()

    def numbers(self, name, until):
        """Waits until the stream has the number `until`, and returns all its numbers."""

        def read():
            return [json.loads(record.value()[5:])["n"] for record in self.records(name)]

        harness.wait_for(lambda: until in read(), f"message {until} in the stream {name}", 90)
        return read()
