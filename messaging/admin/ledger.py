"""Which dead letters of a queue were replayed.

A compacted topic has one record for each partition of a queue: all messages before its ``first`` were
replayed, and its ``note`` has the state of those after it. The record names the queue's topic id, because a
queue that is deleted and created again starts anew. Earlier releases kept this as committed offsets of a
consumer group, which Kafka deletes after a week; they count where a queue has no record yet.
"""

import base64
import json
import logging
import zlib
from collections.abc import Iterable, Mapping
from typing import Any

from confluent_kafka import (
    IsolationLevel,
    KafkaException,
    TopicCollection,
    TopicPartition,
)
from confluent_kafka.admin import AdminClient, OffsetSpec

from messaging.admin import legacy
from messaging.admin.cluster import KafkaReader, error_text
from messaging.admin.scan import scan
from messaging.admin.timed_reads import Deadline
from messaging.conventions.naming import REPLAYS_TOPIC
from messaging.errors import MessagingError
from messaging.kafka.model import PartitionId
from messaging.waiting import until

log = logging.getLogger(__name__)

_SECONDS = 20.0
_STABLE_SECONDS = 90.0
"""Longer than the timeout of a transaction that a killed replay left open."""
_BRIEF_SECONDS = 3.0


class ReplayError(MessagingError):
    """A replay failed; dead letters that were acknowledged are recorded."""


class Ledger:
    """Which dead letters of one partition were replayed."""

    def __init__(self, first: int, note: str = "") -> None:
        """All before `first` were replayed; the note has a byte for each message after it, 1 if replayed."""
        replayed_flags = zlib.decompress(base64.b64decode(note)) if note else b""
        self._next = first + len(replayed_flags)
        self._left = {first + index for index, done in enumerate(replayed_flags) if not done}

    @property
    def first(self) -> int:
        """All dead letters before this offset were replayed."""
        return min(self._left, default=self._next)

    def was_replayed(self, offset: int) -> bool:
        """Return whether a dead letter was replayed."""
        return offset < self._next and offset not in self._left

    def count_waiting(self, end: int) -> int:
        """Return how many dead letters before the offset `end` were not replayed."""
        return sum(offset < end for offset in self._left) + max(0, end - self._next)

    def mark(self, offset: int, *, done: bool) -> None:
        """Records whether a dead letter was replayed. Offsets without a dead letter need no mark."""
        (self._left.discard if done else self._left.add)(offset)
        self._next = max(self._next, offset + 1)

    def start(self, offset: int) -> None:
        """Drops the dead letters before the partition's first offset, which retention deleted."""
        self._left = {left for left in self._left if left >= offset}
        self._next = max(self._next, offset)

    def summary(self) -> tuple[int, str]:
        """Return the ledger as `first` and `note`."""
        first = self.first
        if not self._left:
            return first, ""
        replayed_flags = bytearray(b"\1" * (self._next - first))
        for offset in self._left:
            replayed_flags[offset - first] = 0
        return first, base64.b64encode(zlib.compress(replayed_flags, 9)).decode()


class QueueLedger:
    """The ledgers of all partitions of a queue."""

    def __init__(self, queue_id: str, partitions: Mapping[PartitionId, Ledger]) -> None:
        """The id is Kafka's topic id of the queue."""
        self._queue_id = queue_id
        self.partitions = partitions

    @property
    def firsts(self) -> dict[PartitionId, int]:
        """The offset of the first dead letter that was not replayed, by partition."""
        return {partition: ledger.first for partition, ledger in self.partitions.items()}

    def record(self, partition: PartitionId) -> dict[str, Any]:
        """Return the record for one partition."""
        first, note = self.partitions[partition].summary()
        content = {"queueId": self._queue_id, "first": first, "note": note}
        return {"key": key_of(partition), "value": json.dumps(content).encode()}


def read(
    cluster: KafkaReader, queue: str, starts: Mapping[PartitionId, int], *, waits: bool = True
) -> QueueLedger:
    """Return the ledger of a queue whose partitions begin at these offsets.

    Without `waits`, it waits only briefly for the transaction of a replay.
    """
    admin = AdminClient(cluster.client)
    try:
        (described,) = admin.describe_topics(TopicCollection([queue]), request_timeout=_SECONDS).values()
        queue_id = str(described.result().topic_id)
        records = _records(cluster, admin, waits=waits)
        ledgers = {}
        for partition in starts:
            content = records.get(key_of(partition), {})
            if content.get("queueId") == queue_id:
                ledgers[partition] = Ledger(content["first"], content["note"])
        if missing := [partition for partition in starts if partition not in ledgers]:
            committed = legacy.committed_ledgers(cluster, queue, missing, seconds=_SECONDS)
            ledgers |= {partition: Ledger(first, note) for partition, (first, note) in committed.items()}
    except KafkaException as error:
        raise ReplayError(f"cannot read how far the replay of {queue} has got: {error_text(error)}") from None
    for partition, ledger in ledgers.items():
        ledger.start(starts[partition])
    return QueueLedger(queue_id, ledgers)


def ends(
    admin: AdminClient, partitions: Iterable[PartitionId], isolation: IsolationLevel
) -> dict[PartitionId, int]:
    """Return the end offsets of partitions; for READ_COMMITTED, where the first open transaction begins."""
    query = {TopicPartition(*partition): OffsetSpec.latest() for partition in partitions}
    answers = admin.list_offsets(query, isolation_level=isolation, request_timeout=_SECONDS)
    return {(at.topic, at.partition): int(answer.result().offset) for at, answer in answers.items()}


def key_of(partition: PartitionId) -> bytes:
    """Return the key of the record for a partition of a queue."""
    return f"{partition[0]}/{partition[1]}".encode()


def _records(cluster: KafkaReader, admin: AdminClient, *, waits: bool) -> dict[bytes | None, dict[str, Any]]:
    """Return the topic's latest records, by key."""
    if REPLAYS_TOPIC not in cluster.metadata(Deadline(_SECONDS), fresh=True).topics:
        return {}
    partition = (REPLAYS_TOPIC, 0)
    end = ends(admin, [partition], IsolationLevel.READ_UNCOMMITTED)[partition]

    # An open transaction, even one of another queue's replay, hides all records after its beginning.
    def is_stable() -> bool:
        return ends(admin, [partition], IsolationLevel.READ_COMMITTED)[partition] >= end

    if not waits and not until(is_stable, seconds=_BRIEF_SECONDS, pause=0.2):
        raise ReplayError("a replay is running or was interrupted")
    if waits and not is_stable():
        log.info("another replay is running or was interrupted: waiting up to a minute for its transaction")
        if not until(is_stable, seconds=_STABLE_SECONDS, pause=0.2):
            raise ReplayError(f"cannot read what was replayed: a transaction in {REPLAYS_TOPIC} does not end")
    records = scan(cluster.client, {partition: 0}, {partition: end})
    return {record.key: json.loads(record.value or b"{}") for record in records}
