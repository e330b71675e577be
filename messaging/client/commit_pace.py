"""Commits less often while the group's coordinator is slow.

librdkafka commits at each interval, even if earlier commits are unanswered, and a coordinator takes them one
by one. If each takes longer than the interval, they pile up until all requests time out, the heartbeats too,
and the consumer loses its partitions. Only stored offsets are committed, so they are withdrawn for a while.
The consumer ends each such rest with a commit of its own: librdkafka's timer may miss a gap between two.
"""

import logging
import math
import re
import time
from collections.abc import Mapping, Sequence
from typing import Any

from confluent_kafka import OFFSET_INVALID, KafkaError, KafkaException, TopicPartition

from messaging.client.join_state import JoinState
from messaging.client.partition import Partitions, Position
from messaging.kafka.progress_note import Progress

log = logging.getLogger("messaging.client")

REST_SECONDS = 10.0
"""The time without commits after a timeout, and between the next commits."""
RESTS = 3
_WITHDRAWN = Position(OFFSET_INVALID)
_TIMED_OUT = re.compile(r"GroupCoordinator\S* Timed out \d+ in-flight")
_REVOKED_ERRORS = (KafkaError._STATE, KafkaError._UNKNOWN_PARTITION, KafkaError._ASSIGNMENT_LOST)  # noqa: SLF001


class CommitPace:
    """Gives librdkafka the offsets to commit."""

    def __init__(self, kafka: Mapping[str, Any]) -> None:
        self._interval = int(kafka.get("auto.commit.interval.ms", 0)) / 1000
        self._rest_seconds = max(REST_SECONDS, self._interval)
        self._slow_until = self._rest_until = -math.inf
        self._highest: dict[tuple[str, int], int] = {}
        """The highest offset that librdkafka may have committed, also in an earlier assignment."""
        self.join_state = JoinState()

    def settings(self) -> dict[str, Any]:
        """The settings to add to the consumer's."""
        return {}

    def inherited(self, commits: Sequence[Any]) -> dict[tuple[str, int], Progress]:
        """What earlier consumers have finished beyond their offsets; only `concurrency` uses that."""
        del commits
        return {}

    def note(self, line: str) -> None:
        """Takes a line of librdkafka's log."""
        self.join_state.note(line)
        if _TIMED_OUT.search(line):
            now = time.monotonic()
            self._rest_until = now + self._rest_seconds
            self._slow_until = now + RESTS * self._rest_seconds

    def store(self, consumer: Any, partitions: Partitions, *, is_last: bool = False) -> None:
        """Stores the offsets after the processed messages; during a rest, only before a revocation."""
        now = time.monotonic()
        if is_last or now >= self._slow_until:
            self._store(consumer, partitions, self._positions(partitions))
        elif now < self._rest_until or self.join_state.is_rebalancing or not self._interval:
            self._store(consumer, partitions, {})
        else:
            self._store(consumer, partitions, self._positions(partitions))
            if stored := stored_positions(partitions):
                commit(consumer, stored)
                self._rest_until = now + self._rest_seconds

    def commit_all(self, consumer: Any, partitions: Partitions) -> None:
        """Commits what is finished, without waiting for the answer."""
        self.store(consumer, partitions, is_last=True)
        commit(consumer, stored_positions(partitions))

    def _store(
        self, consumer: Any, partitions: Partitions, positions: Mapping[tuple[str, int], Position]
    ) -> None:
        """Withdraws the offset of each partition without a position."""
        for topic_partition, partition in partitions.items():
            position = positions.get(topic_partition)
            if position and not partition.is_deleted:
                self._commit_if_lower(consumer, topic_partition, position)
            if position == partition.stored or partition.is_deleted:
                continue
            partition.stored = position
            try:
                consumer.store_offsets(offsets=[to_commit(topic_partition, position or _WITHDRAWN)])
            except KafkaException as error:
                # the partition was just revoked: its new consumer processes these messages again
                if error.args[0].code() not in _REVOKED_ERRORS:
                    raise

    def _commit_if_lower(self, consumer: Any, place: tuple[str, int], position: Position) -> None:
        """Commits an offset that went back, as after a reset of the group. librdkafka's commits never do."""
        if position.offset < self._highest.get(place, 0):
            if self.join_state.is_rebalancing:
                return
            commit(consumer, {place: position})
        self._highest[place] = position.offset

    def _positions(self, partitions: Partitions) -> dict[tuple[str, int], Position]:
        return {place: at for place, partition in partitions.items() if (at := partition.position())}


def stored_positions(partitions: Partitions) -> dict[tuple[str, int], Position]:
    """What librdkafka has got to commit."""
    return {place: each.stored for place, each in partitions.items() if each.stored and not each.is_deleted}


def commit(consumer: Any, positions: Mapping[tuple[str, int], Position]) -> None:
    """Sends a commit, unless it would be empty."""
    try:
        if positions:
            consumer.commit(offsets=[to_commit(*each) for each in positions.items()], asynchronous=True)
    except KafkaException as error:
        log.debug("offsets are committed later: %s", error)


def to_commit(topic_partition: tuple[str, int], position: Position) -> Any:
    """A position as confluent-kafka takes it."""
    note = {"metadata": position.note} if position.note else {}
    return TopicPartition(*topic_partition, position.offset, **note)
