"""Reads one partition at a time, and waits for leaders and quotas."""

import logging
from collections.abc import Sequence
from contextlib import suppress

from messaging.admin import lookup
from messaging.admin.cluster import KafkaReader
from messaging.admin.model import Watermarks
from messaging.admin.timed_reads import ReadError
from messaging.backup.log.brokers import Brokers, Ends, Fetched
from messaging.kafka.damage import RUNBOOK, ReplicaDamage
from messaging.kafka.logs import FetchPosition
from messaging.kafka.model import Metadata, PartitionId
from messaging.kafka.protocol import CLIENT_ID, NodeError
from messaging.waiting import until

log = logging.getLogger(__name__)

ANSWER_SECONDS = 30.0
RETRY_SECONDS = 60.0
"""How long to wait for a partition without a leader."""
THROTTLED_SECONDS = 300.0
"""How long to wait for one batch that a quota holds back."""
DAMAGED_SECONDS = 2.0
"""How long a damaged batch is read again: it may have changed on its way, or its leader has just begun."""


class DamagedReplicaError(NodeError):
    """The leader's replica is damaged where it is to be read."""

    def __init__(self, damage: ReplicaDamage) -> None:
        super().__init__(f"{damage}. Rebuild that replica: {RUNBOOK}")
        self.damage = damage


class GoneError(NodeError):
    """The log no longer has this offset."""


def watermarks(cluster: KafkaReader, partitions: Sequence[PartitionId]) -> dict[PartitionId, Watermarks]:
    """Return first and next offset of all these partitions; waits while one has no leader."""
    bounds = lookup.reachable_watermarks(cluster, partitions, RETRY_SECONDS)
    if missing := [f"{topic}-{number}" for topic, number in partitions if (topic, number) not in bounds]:
        raise NodeError(f"no leader answers for {', '.join(missing)}. Run the same command again")
    return bounds


class LogReader:
    """The partitions of one cluster, for one thread."""

    def __init__(self, cluster: KafkaReader, throttled_seconds: float = THROTTLED_SECONDS) -> None:
        self._brokers = Brokers(cluster, ANSWER_SECONDS)
        self._throttled_seconds = throttled_seconds
        self._layout: Metadata | None = None
        self._leader: int | None = None
        """The broker that was read last."""

    def close(self) -> None:
        """Closes the connections."""
        self._brokers.close()

    def layout(self) -> Metadata:
        """Return the topics and leaders, as the broker with the newest metadata has them now."""
        self._layout = self._brokers.layout()
        return self._layout

    def ends(self, partitions: Sequence[PartitionId]) -> dict[PartitionId, Ends]:
        """Return the offsets of all these partitions; waits while one has no confirmed leader."""
        ends: dict[PartitionId, Ends] = {}

        def ask() -> list[PartitionId]:
            with suppress(NodeError, ReadError):
                ends.update(self._brokers.ends(self.layout(), partitions))
            return [key for key in partitions if key not in ends or not ends[key].is_confirmed]

        until(ask, seconds=RETRY_SECONDS, done=lambda waiting: not waiting)
        if missing := [f"{topic}-{number}" for topic, number in partitions if (topic, number) not in ends]:
            raise NodeError(f"no leader answers for {', '.join(missing)}. Run the same command again")
        return ends

    def read(self, partition: PartitionId, offset: int) -> Fetched:
        """Return the batches from an offset on, up to the first open transaction or damaged batch."""
        fetched = until(
            lambda: self._read(partition, offset),
            seconds=DAMAGED_SECONDS,
            done=lambda answer: answer.stored or not answer.damaged,
        )
        if fetched.damaged and not fetched.stored:
            raise DamagedReplicaError(ReplicaDamage(partition, self._leader, fetched.damaged))
        return fetched

    def after_damage(self, damage: ReplicaDamage, end: int) -> int:
        """Return the first offset behind a damaged range that can be read again, or else `end`."""

        def is_readable(offset: int) -> bool:
            stored = self._read(damage.partition, offset).stored if offset < end else ()
            return offset >= end or bool(stored and stored[0].head.base_offset <= offset)

        if damage.damaged.next is not None and is_readable(damage.damaged.next):
            return min(damage.damaged.next, end)
        # Behind a wrong length, the broker finds batches again from the next entry of its index.
        low = damage.damaged.first
        step = 1
        while not is_readable(high := min(low + step, end)):
            low = high
            step *= 2
        while high - low > 1:
            middle = (low + high) // 2
            low, high = (low, middle) if is_readable(middle) else (middle, high)
        return high

    def _read(self, partition: PartitionId, offset: int) -> Fetched:
        name = f"{partition[0]}-{partition[1]}"

        def from_leader() -> Fetched | None:
            return until(
                lambda: self._fetch(partition, offset),
                seconds=RETRY_SECONDS,
                done=lambda answer: not (answer and answer.is_temporary),
                progress=lambda answer, _: log.info("waiting for %s: %s", name, answer and answer.error),
            )

        fetched = until(
            from_leader,
            seconds=self._throttled_seconds,
            pause=0.05,
            progress=lambda *_: log.info("waiting for %s: a quota holds its messages back", name),
        )
        if fetched is None:
            raise NodeError(
                f"{name}: a quota lets nothing through at offset {offset}. Raise "
                f"consumer_byte_rate for this user or the client id {CLIENT_ID}, and run it again"
            )
        if fetched.is_out_of_range:
            raise GoneError(f"{name} does not have offset {offset}")
        if fetched.error:
            raise NodeError(f"{name}: {fetched.error}")
        return fetched

    def _fetch(self, partition: PartitionId, offset: int) -> Fetched | None:
        """Return the leader's answer; None if a quota holds it back."""
        fetched: Fetched | None = Fetched(error="it has no leader", is_temporary=True)
        try:
            layout = self._layout = self._layout or self._brokers.layout()
            self._leader = layout.leader(partition)
            for leader in layout.by_leader([partition]):
                fetched = self._brokers.fetch(layout, leader, {partition: FetchPosition(offset)}).get(
                    partition
                )
        except (NodeError, ReadError) as error:
            fetched = Fetched(error=str(error), is_temporary=True)
        if fetched and (fetched.error or fetched.damaged):
            self._layout = None
        return fetched
