"""Checks topics, dead letter queues, schemas and rights before a consumer joins its group."""

import logging
import time
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any

from confluent_kafka import KafkaError, KafkaException

from messaging.client import letters, refusals
from messaging.client.codec import needs_operator
from messaging.client.errors import SettingsError
from messaging.client.login import LoginWatcher
from messaging.client.reading import Reading
from messaging.registry.client import RegistryError
from messaging.streams.dead_letters import queue_names

log = logging.getLogger("messaging.client")

START_SECONDS = 10.0
"""How long to wait at the start until brokers answer which topics exist."""
METADATA_SECONDS = 2.0


class StartCheck:
    """Asks the brokers through a consumer of confluent-kafka that has not subscribed yet."""

    def __init__(
        self, consumer: Any, login: LoginWatcher, kafka: Mapping[str, Any], should_stop: Callable[[], bool]
    ) -> None:
        self._consumer = consumer
        self._login = login
        self._kafka = kafka
        self._should_stop = should_stop
        self.partition_counts: dict[str, int] = {}
        """The number of partitions of each topic that `check` has seen."""

    def check(self, names: Sequence[str], reading: Reading, *, dead_letters: bool) -> set[str]:
        """Returns the optional queues that do not exist, and tells `reading` which topics may be plain.

        Raises a SettingsError with all faults. Unavailable brokers and registries are waited for later.
        """
        topics = self._list_topics()
        while topics is None and not dead_letters and not self._should_stop():
            topics = self._list_topics()  # only the brokers know whether a topic may be plain
        if topics is None:
            return set()
        self.partition_counts = {name: len(topics[name].partitions) for name in names if name in topics}
        streams = {letters.stream_of(name) for name in names}
        needed = set(names)
        absent: set[str] = set()
        for stream in streams:
            queues = queue_names(stream)
            if queues[0] in topics:  # a stream may have only the general queue
                absent.update(queues - topics.keys())
            elif dead_letters:
                needed.update(queues)
            if topics.keys().isdisjoint(queues):
                reading.without_queues.add(stream)
        faults = self._missing(needed - topics.keys()) + _schema_faults(streams & topics.keys(), reading)
        if faults:
            raise SettingsError("; ".join(faults))
        return absent

    def _list_topics(self, name: str | None = None) -> Mapping[str, Any] | None:
        """Returns the metadata of all topics, or of the named one; None if no broker answers yet."""
        deadline = time.monotonic() + START_SECONDS
        while not self._should_stop():
            try:
                topics: Mapping[str, Any] = self._consumer.list_topics(name, METADATA_SECONDS).topics
            except KafkaException as error:
                self._consumer.poll(0)  # librdkafka reports the reason by itself
                if self._login.refusal:
                    raise self._login.refusal from None
                if time.monotonic() > deadline:
                    log.warning("the brokers do not answer yet: %s", error.args[0].str())
                    break
            else:
                return topics
        return None

    def _missing(self, names: Iterable[str]) -> list[str]:
        """Messages for topics that Kafka does not show: either they are forbidden, or they do not exist."""
        refused: list[str] = []
        missing: list[str] = []
        for name in sorted(names):
            if topic := (self._list_topics(name) or {}).get(name):
                is_refused = topic.error and topic.error.code() == KafkaError.TOPIC_AUTHORIZATION_FAILED
                (refused if is_refused else missing).append(name)
        return [
            *([refusals.topic_refused(", ".join(refused), "use", self._kafka)] if refused else []),
            *([refusals.topics_missing(missing)] if missing else []),
        ]


def _schema_faults(streams: Iterable[str], reading: Reading) -> list[str]:
    try:
        return [
            f"{refusals.schema_missing(f'{stream}-value')}. To read a plain topic as bytes, pass plain=True"
            for stream in sorted(streams)
            if reading.lacks_schema(stream)
        ]
    except RegistryError as error:
        return [str(error)] if needs_operator(error) else []
