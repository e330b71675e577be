"""Copies the records of partitions into a backup, and names the offsets that it could not read."""

import logging
import time
from collections.abc import Callable, Collection, Sequence
from contextlib import closing
from functools import cache
from typing import Any

from messaging.admin.cluster import KafkaReader
from messaging.admin.timed_reads import Deadline
from messaging.backup.archive.archive import RECORDS, ArchiveWriter
from messaging.backup.log.reader import DamagedReplicaError, GoneError, LogReader, watermarks
from messaging.errors import MessagingError
from messaging.kafka import batches
from messaging.kafka.damage import RUNBOOK
from messaging.kafka.model import PartitionId

log = logging.getLogger(__name__)

LACKS = "lacks"
"""Empty members whose names say which offsets were not read."""
_OPEN = "open"
"""Empty members that mark those of LACKS whose cause is an open transaction."""
_DAMAGED = "damaged"
"""The same for a damaged batch. The name ends with the broker's id."""
_ENDS = "ends"
"""Empty members whose names give the offset up to which a compacted partition must be read."""
MEMBER_BYTES = 32 * 1024 * 1024
WAIT_SECONDS = 90
"""Longer than the default timeout of a transaction, after which Kafka aborts it."""
_SECONDS = 60.0
_PAUSE_SECONDS = 0.2


def lost(names: Collection[str]) -> list[dict[str, Any]]:
    """Return the offsets that a backup lacks, from the names of its members."""
    gaps = []
    members = (name.partition("/")[2].rpartition("/") for name in names if name.startswith(f"{_DAMAGED}/"))
    brokers = {rest: int(broker) for rest, _, broker in members}
    for name in names:
        folder, _, rest = name.partition("/")
        if folder == LACKS:
            topic, number, offsets = rest.split("/")
            start, end = map(int, offsets.split("-"))
            gap = {"topic": topic, "partition": int(number), "from": start, "to": end - 1}
            gap |= {"damagedOnBroker": brokers[rest]} if rest in brokers else {}
            gaps.append(gap | {"openTransaction": True} if f"{_OPEN}/{rest}" in names else gap)
    return gaps


def explain(gap: dict[str, Any]) -> str:
    """Describes one entry of `lost`."""
    reason = (
        "a transaction was still open. End it and back up again, or give a longer --wait"
        if gap.get("openTransaction")
        else "Kafka deleted them before they were read"
    )
    if "damagedOnBroker" in gap:
        reason = f"they are damaged on broker {gap['damagedOnBroker']}. See {RUNBOOK}"
    where = f"{gap['topic']}-{gap['partition']}"
    return f"{where} lacks offsets {gap['from']} to {gap['to']} in the backup: {reason}"


def copy(
    cluster: KafkaReader,
    writer: ArchiveWriter,
    ranges: Sequence[Sequence[Any]],
    wait: float = WAIT_SECONDS,
    *,
    skips_damaged: bool = False,
) -> None:
    """Copy each range (topic, partition, first offset, end), continuing after what the writer has.

    `wait` limits the total wait for open transactions. It starts when the first one blocks the copy.
    """
    reached: dict[PartitionId, int] = {}
    ends: dict[PartitionId, int] = {}
    for name in writer.names:
        if name.startswith((f"{RECORDS}/", f"{LACKS}/", f"{_ENDS}/")):
            folder, topic, number, offsets = name.split("/")
            (ends if folder == _ENDS else reached)[topic, int(number)] = int(offsets.rpartition("-")[2])
    deadline = cache(lambda: Deadline(wait))
    with closing(LogReader(cluster)) as reader:
        for topic, number, start, end in ranges:
            partition_id = (topic, number)
            partition = _Partition(
                writer, partition_id, reached.get(partition_id, start), ends.get(partition_id, end)
            )
            if partition.is_open and topic not in cluster.metadata(Deadline(_SECONDS), fresh=True).topics:
                partition.skip(partition.end, partition.end)
            while partition.is_open:
                try:
                    _read(cluster, reader, partition, deadline)
                except DamagedReplicaError as error:
                    if not skips_damaged:
                        raise MessagingError(
                            f"{error}. Then run the same command again. To save all other messages now, "
                            "add --skip-damaged"
                        ) from None
                    following = reader.after_damage(error.damage, partition.end)
                    partition.skip(following, following, damaged_on=error.damage.broker)
            if partition.at > start:
                log.info("%s-%s: up to offset %s", topic, number, min(partition.at, partition.end))


class _Partition:
    """The members of one partition."""

    def __init__(self, writer: ArchiveWriter, partition: PartitionId, at: int, end: int) -> None:
        self._writer = writer
        self._folder = f"{partition[0]}/{partition[1]}"
        self._first = at
        self._waiting = bytearray()
        self.id = partition
        self.at = at
        self.end = end

    @property
    def is_open(self) -> bool:
        return self.at < self.end

    def add(self, data: bytes, following: int) -> None:
        self._waiting += data
        self.at = following
        if not self.is_open or len(self._waiting) >= MEMBER_BYTES:
            self._flush()

    def extend(self, end: int) -> None:
        if end > self.end:
            self._writer.add(f"{_ENDS}/{self._folder}/{end}", b"")
            self.end = end

    def skip(
        self, gone: int, following: int, *, in_open_transaction: bool = False, damaged_on: int | None = None
    ) -> None:
        """Notes that the offsets before `gone` are missing, and continues at `following`."""
        self._flush()
        if (gone := min(gone, self.end)) > self.at:
            if damaged_on is not None:
                self._writer.add(f"{_DAMAGED}/{self._folder}/{self.at}-{gone}/{damaged_on}", b"")
            if in_open_transaction:
                self._writer.add(f"{_OPEN}/{self._folder}/{self.at}-{gone}", b"")
            self._writer.add(f"{LACKS}/{self._folder}/{self.at}-{gone}", b"")
        self._first = self.at = min(following, self.end)

    def _flush(self) -> None:
        if self._waiting:
            self._writer.add(f"{RECORDS}/{self._folder}/{self._first}-{self.at}", bytes(self._waiting))
            self._waiting.clear()
        self._first = self.at


def _read(
    cluster: KafkaReader, reader: LogReader, partition: _Partition, deadline: Callable[[], Deadline]
) -> None:
    (topic, number) = partition.id
    blocked_at = None
    while partition.is_open:
        try:
            fetched = reader.read(partition.id, partition.at)
        except GoneError:
            partition.skip(*_after_gap(cluster, reader, partition.id, partition.at))
            continue
        if batches.lack_offsets(fetched.stored, partition.at):
            # The record that replaced a removed one may be younger than the backup, but it is stable.
            partition.extend(fetched.stable)
        if (following := fetched.following(partition.at)) > partition.at:
            wanted = (batch.data for batch in fetched.committed() if batch.head.base_offset < partition.end)
            partition.add(b"".join(wanted), following)
        elif deadline().left():
            if blocked_at != partition.at:
                blocked_at = partition.at
                log.info("%s-%s: waiting for the open transaction at offset %s", topic, number, blocked_at)
            time.sleep(_PAUSE_SECONDS)
        else:
            partition.skip(partition.end, partition.end, in_open_transaction=True)


def _after_gap(
    cluster: KafkaReader, reader: LogReader, partition: PartitionId, missed: int
) -> tuple[int, int]:
    """Return the next offset with a record after a gap in a partition, and the offset to continue reading at.

    The first is smaller if its batch begins within the gap.
    """
    while True:
        bounds = watermarks(cluster, [partition])[partition]
        if bounds.low <= missed:
            raise MessagingError(
                f"{partition[0]}-{partition[1]} ends at {bounds.high}, and its backup was at {missed}: "
                "the topic was created again. Remove the .partial file and begin again"
            )
        try:
            stored = reader.read(partition, bounds.low).committed()
        except GoneError:
            continue
        except DamagedReplicaError:  # the next read meets it again
            stored = []
        return min([bounds.low, *(batch.head.base_offset for batch in stored)]), bounds.low
