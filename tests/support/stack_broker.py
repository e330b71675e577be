"""A stack's own MQTT broker as its devices see it, and what has arrived in the stack's streams."""

import json
import os
import shlex
import ssl
from collections import defaultdict
from unittest import mock

from confluent_kafka import Consumer, TopicPartition

from messaging.client import settings
from messaging.client.codec import Codec
from tests.support import harness

READER = "checker"
READ_ACCESS = {"access": {"consume": [READER], "repair": [READER]}}
"""What a stream's entry needs under a profile, so that `Arrivals` may read it and its dead letters."""


class StackBroker:
    """The broker of a deployed stack, for a `Fleet` or a `Connection`."""

    host = "localhost"

    def __init__(self, workspace, *, has_logins):
        self.workspace = workspace
        self.has_logins = has_logins
        self.port = workspace.port(8883 if has_logins else 1883)
        self.certificates = workspace.root / "devices"
        suffix = "" if workspace.stack == "prod" else f"-{workspace.stack}"
        self.name = f"rabbitmq{suffix}"
        self.bridge_name = f"mqtt-bridge{suffix}"

    @property
    def container(self):
        return self.workspace.container(self.name)

    @property
    def bridge(self):
        return self.workspace.container(self.bridge_name)

    def messaging(self, *arguments, **options):
        return self.workspace.command("messaging", "--stack", self.workspace.stack, *arguments, **options)

    def add(self, *names, publish=(), subscribe=()):
        """Admits devices. Without logins, everybody is admitted already."""
        filters = [f"--publish={text}" for text in publish] + [f"--subscribe={text}" for text in subscribe]
        if self.has_logins:
            self.messaging("device", "add", *names, *filters)

    def tls(self, name):
        """What a device connects with; None without logins."""
        if not self.has_logins:
            return None
        context = ssl.create_default_context(cafile=self.certificates / "authority.pem")
        context.load_cert_chain(self.certificates / f"{name}.pem", self.certificates / f"{name}.key")
        return context

    def bridge_page(self, path):
        code = f"import urllib.request as r; print(r.urlopen('http://127.0.0.1:8080/{path}').read().decode())"
        return self.workspace.execute(self.bridge_name, "python3", "-c", code)

    def bridge_status(self):
        return json.loads(self.bridge_page("status"))

    def wait_for_bridge(self):
        harness.wait_for(lambda: self.bridge_status()["connected"], "the bridge's connection", 240, pause=1)


def client_variables(broker, user):
    """The environment of an application of the broker's stack."""
    login = ("--user", user) if broker.has_logins else ()
    words = shlex.split(broker.messaging("client-config", "--for", "env", *login).out, comments=True)
    return dict(word.split("=", 1) for word in words if "=" in word)


class Arrivals:
    """Reads what some topics get from now on, with the settings that `messaging client-config` prints."""

    def __init__(self, broker, *topics):
        with mock.patch.dict(os.environ, client_variables(broker, READER)):
            kafka, registry = settings.complete(None, None)
        self._consumer = Consumer(kafka | {"group.id": READER, "enable.auto.commit": False, "log_level": 0})
        self._registry = settings.registry(registry)
        self._codec = Codec(self._registry)
        self._partitions = [
            TopicPartition(topic, number)
            for topic in topics
            for number in self._consumer.list_topics(topic, timeout=60).topics[topic].partitions
        ]
        self._first = self._ends()
        self._consumer.assign(
            [
                TopicPartition(partition.topic, partition.partition, first)
                for partition, first in zip(self._partitions, self._first, strict=True)
            ]
        )
        self._records = defaultdict(list)
        self._values = defaultdict(list)

    def _ends(self):
        return [self._consumer.get_watermark_offsets(partition, 60)[1] for partition in self._partitions]

    def count(self):
        """How many records the topics have got."""
        return sum(self._ends()) - sum(self._first)

    def records(self, topic):
        for record in self._consumer.consume(100_000, 0.2):
            if not record.error():
                self._records[record.topic()].append(record)
        return self._records[topic]

    def values(self, stream):
        values = self._values[stream]
        values += [
            self._codec.value(stream, record.value()) for record in self.records(stream)[len(values) :]
        ]
        return values

    def close(self):
        self._consumer.close()
        self._registry.close()
