"""Reads a topic's new records without end, through changes of its leaders and of its partitions."""

import time
from collections.abc import Callable, Iterator
from contextlib import suppress

from messaging.admin.cluster import KafkaReader
from messaging.admin.model import Offsets, Record
from messaging.admin.scan import scan
from messaging.admin.timed_reads import Deadline, ReadError
from messaging.conventions.client_timeouts import REFRESH_MS
from messaging.kafka.model import PartitionId


def follow(
    cluster: KafkaReader, begin: Offsets, *, added: bool, before_waiting: Callable[[], None] = lambda: None
) -> Iterator[Record]:
    """Yields the records of one topic from `begin` on; with `added`, also those of its later partitions.

    After each change, a new consumer begins at the present leaders. The old one may hear only from a broker
    that is cut off from the others, and that still calls itself the leader.
    """
    if not begin:
        return
    positions = dict(begin)
    topic = _Topic(cluster, next(iter(begin))[0])
    topic.has_changed()
    while True:
        if added:
            positions = dict.fromkeys(topic.leaders, 0) | positions
        leaders = ",".join(filter(None, set(topic.leaders.values())))
        client = cluster.client | ({"bootstrap.servers": leaders} if leaders else {})
        for record in scan(client, positions, None, until=topic.has_changed, before_waiting=before_waiting):
            positions[record.topic, record.partition] = record.offset + 1
            yield record


class _Topic:
    """The leaders of a topic's partitions, which are asked for at intervals."""

    def __init__(self, cluster: KafkaReader, name: str) -> None:
        self._cluster = cluster
        self._name = name
        self._due = 0.0
        self.leaders: dict[PartitionId, str] = {}

    def has_changed(self) -> bool:
        """Returns whether the leaders differ from the last ones, or are known again after an outage."""
        if time.monotonic() < self._due:
            return False
        before, self.leaders = self.leaders, {}
        with suppress(ReadError):
            self.leaders = self._cluster.leaders(self._name, Deadline())
        self._due = time.monotonic() + REFRESH_MS / 1000
        return any(self.leaders.values()) and self.leaders != before
