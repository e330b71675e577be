"""Detects that a topic was deleted and created again while a consumer read it.

librdkafka keeps its offsets in the deleted topic, and so can skip the first messages of the new one. It
reports no error: only its debug log says that the topic's id has changed.
"""

import contextlib
import logging
import re
from collections.abc import Callable, Mapping
from typing import Any

from confluent_kafka import KafkaException, TopicPartition

from messaging.client.partition import Partitions
from messaging.client.unassigned import UnassignedWatcher

log = logging.getLogger("messaging.client")

_DEBUG = "topic,cgrp"
"""The second is for `JoinState` and `UnassignedWatcher`."""
_CHANGED_ID = re.compile(r"Topic (\S+) changed id from (?!A{22})\S+ to (?!A{22})")
"""An id that is not known yet is zero, which Base64 writes as 22 times A."""
_DELEGATED = re.compile(r" (\S+) \[(\d+)\]: delegating to broker \S+/(\d+) ")
_LEVELS = {
    **dict.fromkeys("012", logging.CRITICAL),
    "3": logging.ERROR,
    "4": logging.WARNING,
}
"""Python's levels for those values of `log_level` that hide more than its default."""


class TopicWatcher:
    """Acts as librdkafka's logger, and passes on the lines that the application has asked for."""

    def __init__(self, kafka: Mapping[str, Any], on_line: Callable[[str], None]) -> None:
        """`on_line` gets each line, too."""
        self._on_line = on_line
        self._logger = kafka.get("logger") or logging.getLogger("messaging.client.kafka")
        self._debug = kafka.get("debug")
        # With any `debug`, librdkafka ignores `log_level`.
        self._level = logging.DEBUG if self._debug else _LEVELS.get(str(kafka.get("log_level")), logging.INFO)
        self.recreated: set[str] = set()
        """The topics whose id has changed since the last `rewind`."""
        self.brokers: dict[tuple[str, int], int] = {}
        """The broker from which each partition is fetched: its leader, or a replica in the client's rack."""
        self.unassigned = UnassignedWatcher()

    def settings(self) -> dict[str, Any]:
        """The settings to add to the consumer's."""
        return {"logger": self, "debug": f"{self._debug},{_DEBUG}" if self._debug else _DEBUG}

    def log(self, level: int, template: str, *arguments: object) -> None:
        """Receives a line from librdkafka."""
        line = template % arguments
        self._on_line(line)
        self.unassigned.note(line)
        if changed := _CHANGED_ID.search(line):
            self.recreated.add(changed[1])
        elif delegated := _DELEGATED.search(line):
            self.brokers[delegated[1], int(delegated[2])] = int(delegated[3])
        if level >= self._level:
            self._logger.log(level, template, *arguments)

    def rewind(self, consumer: Any, partitions: Partitions) -> None:
        """Commits offset 0 for the assigned partitions of the recreated topics.

        Kafka deletes a topic's offsets with it, but librdkafka may have committed an old one since.
        """
        topics, self.recreated = self.recreated, set()
        for topic in sorted(topics):
            log.warning("%s was deleted and created again, and another consumer takes over", topic)
        for (topic, number), partition in partitions.items():
            if topic in topics:
                partition.is_deleted = True
                partition.leave()
                start = [TopicPartition(topic, number, 0)]
                with contextlib.suppress(KafkaException):  # just revoked, or the new topic is smaller
                    consumer.store_offsets(offsets=start)
                    consumer.commit(offsets=start)  # automatic commits never go backwards
