"""What a row is, and the platform on which it runs."""

import uuid
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, closing, contextmanager
from dataclasses import dataclass

from confluent_kafka.admin import AdminClient
from confluent_kafka.cimpl import NewTopic

from benchmarks.peer_rows.samples import Sample
from messaging import languages
from messaging.client import Producer
from messaging.registry.client import RegistryClient
from messaging.streams.dead_letters import queue_names

_FEWEST_MESSAGES = 100


@dataclass(frozen=True)
class Sides:
    """Two ways to do a job. Each call does it once, and returns the microseconds for a message."""

    ours: Callable[[], float]
    theirs: Callable[[], float]
    peer: str
    """What `theirs` is."""


@dataclass(frozen=True)
class Bench:
    """A running development platform, and the size of the run."""

    port_offset: int
    scale: float

    @property
    def brokers(self) -> str:
        """The bootstrap servers."""
        return f"localhost:{9092 + self.port_offset}"

    @property
    def registry(self) -> str:
        """The Schema Registry's address."""
        return f"http://localhost:{8081 + self.port_offset}"

    def scaled(self, messages: int) -> int:
        """How many messages a row takes in this run, if it takes `messages` at full size."""
        return max(_FEWEST_MESSAGES, round(messages * self.scale))

    @contextmanager
    def stream(self, sample: Sample, *, partitions: int = 6, messages: int = 0) -> Iterator[str]:
        """The name of a temporary stream with its queues, the sample's schema, and so many messages."""
        name = f"benchmark-{uuid.uuid4().hex[:8]}"
        topics = [NewTopic(name, partitions), *(NewTopic(queue, 1) for queue in queue_names(name))]
        admin = AdminClient({"bootstrap.servers": self.brokers})
        schema = languages.of_text(sample.schema).read(sample.schema)
        with closing(RegistryClient(self.registry)) as registry:
            registry.register(f"{name}-value", schema.text, kind=schema.kind)
            try:
                for created in admin.create_topics(topics).values():
                    created.result(30)
                self._fill(name, sample, messages)
                yield name
            finally:
                registry.delete(f"{name}-value")
                for deleted in admin.delete_topics([topic.topic for topic in topics]).values():
                    deleted.result(30)

    def _fill(self, topic: str, sample: Sample, messages: int) -> None:
        with Producer({"bootstrap.servers": self.brokers}, {"url": self.registry}) as producer:
            for key, value in sample.keyed(messages):
                producer.send(topic, value, key=key)


type Row = Callable[[Bench], AbstractContextManager[Sides]]
"""Prepares the two sides of a comparison, and cleans up after them."""
