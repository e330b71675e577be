"""Takes and gives up partitions as the group decides, and as the consumer stops."""

import contextlib
import logging
import time
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from functools import partial
from typing import Any

from confluent_kafka import OFFSET_END, KafkaException, TopicPartition

from messaging.client import fetching, start_offsets
from messaging.client.commit_pace import CommitPace
from messaging.client.damage import DamageGate
from messaging.client.health import Vitals
from messaging.client.hooks import Hooks
from messaging.client.partition import Partition, Partitions
from messaging.client.stopping import LEAVE_SECONDS, Stop
from messaging.kafka.progress_note import Progress

log = logging.getLogger("messaging.client")

SETTLE_SECONDS = 4.5
"""How long a stop waits for the end of a rebalance. Members hear of one within a heartbeat, 3 s."""
_TURN_SECONDS = 0.02
_JOIN_SECONDS = 0.1


@dataclass(kw_only=True, slots=True)
class Assignment:
    """The partitions of a consumer. Its methods take the consumer of confluent-kafka."""

    kafka: Mapping[str, Any]
    topic: str
    """One that the consumer reads."""
    partitions: dict[tuple[str, int], Partition]
    create: Callable[[DamageGate, Progress | None], Partition]
    counts: Mapping[str, int]
    """The number of partitions that each topic had at the consumer's start."""
    commits: CommitPace
    vitals: Vitals
    stop: Stop
    hooks: Hooks
    drain_seconds: float
    is_unread: bool = field(default=False, init=False)
    """Whether the consumer has partitions whose offsets it could not get, and so must be replaced."""

    def on_assign(self, consumer: Any, assigned: Sequence[Any]) -> None:
        """Starts each partition at the group's commit."""
        self.vitals.note_member()
        commits = start_offsets.commits_of(consumer, assigned, self.stop.requested.is_set, self._note_fault)
        self.is_unread |= commits is None
        places = [(place.topic, place.partition) for place in assigned]
        if commits is None or not self.hooks.assign(places, partial(self._stay, consumer, {})):
            # librdkafka waits for an assignment. Nobody takes its records, or stores an offset.
            starts = [TopicPartition(place.topic, place.partition, OFFSET_END) for place in assigned]
        else:
            self.vitals.note_unread("")
            inherited = self.commits.inherited(commits)
            for commit in commits:
                place = (commit.topic, commit.partition)
                gate = DamageGate(starts_at_beginning=start_offsets.starts_at_beginning(self.kafka))
                self.partitions[place] = self.create(gate, inherited.get(place))
            starts = start_offsets.starts(commits, self.kafka, self.counts)
        if assigned:
            # a partition that was paused when it was revoked would return paused, and never receive messages
            consumer.resume(assigned)
            is_cooperative = "cooperative" in self.kafka.get("partition.assignment.strategy", "cooperative")
            (consumer.incremental_assign if is_cooperative else consumer.assign)(starts)

    def on_revoke(self, consumer: Any, places: Sequence[Any]) -> None:
        """Waits for the current messages, or another member would process them at the same time."""
        revoked = self._give_up(places)
        self._release(revoked, partial(self._stay, consumer, revoked))
        for place, partition in revoked.items():
            if not partition.join(0):
                log.warning(
                    "%s %d was revoked before its message was processed: it will be read again", *place
                )
        self.commits.store(consumer, revoked, is_last=True)

    def on_lost(self, _: Any, places: Sequence[Any]) -> None:
        """Other members already have the partitions, so nothing is committed."""
        self._lose(self._give_up(places))

    def after_close(self) -> None:
        """Gives up what closing has not revoked: after a fatal error, other members have the partitions."""
        for partition in self.partitions.values():
            partition.leave()
        self._lose(self.partitions)

    def wind_down(self, consumer: Any) -> None:
        """Stays in the group until the current messages are finished, and a last commit can succeed."""
        for partition in self.partitions.values():
            partition.leave()
        with contextlib.suppress(KafkaException):  # a consumer with a fatal error refuses these calls
            fetching.discard(consumer, 0)
            while self.stop.waits_for_handlers and not all(each.join(0) for each in self.partitions.values()):
                self._take_turn(consumer)
            self._release(self.partitions, partial(self._stay, consumer, {}))
            self._settle(consumer)

    def _lose(self, lost: Partitions) -> None:
        if self.hooks.are_given:
            self._release(lost, lambda: self.vitals.note_turn(lost), are_lost=True)

    def _release(self, left: Partitions, take_turn: Callable[[], None], *, are_lost: bool = False) -> None:
        """Waits for the handler's current calls, and then for the application's hook."""
        deadline = time.monotonic() + self.drain_seconds
        for partition in left.values():
            while (
                self.stop.waits_for_handlers
                and not partition.join(_JOIN_SECONDS)
                and time.monotonic() < deadline
            ):
                take_turn()
        lost = {place for place, each in left.items() if are_lost or each.is_deleted or not each.join(0)}
        self.hooks.revoke(left, lost, take_turn)

    def _stay(self, consumer: Any, revoked: dict[tuple[str, int], Partition]) -> None:
        """Keeps commits and health up to date while the consumer waits for the application."""
        self.commits.store(consumer, self.partitions)
        self.vitals.note_member()
        self.vitals.note_turn(self.partitions | revoked)

    def _settle(self, consumer: Any) -> None:
        """Waits for the end of a rebalance, or for a connection on which no request to join blocks others."""
        state = self.commits.join_state
        if state.is_rebalancing:
            # If the rebalance goes on, either request times out, and librdkafka connects again.
            self.commits.commit_all(consumer, self.partitions)
            if not self.partitions:
                with contextlib.suppress(KafkaException):
                    consumer.committed([TopicPartition(self.topic, 0)], _TURN_SECONDS)
        self._wait(consumer, lambda: state.is_settled)
        if state.is_rebalancing and not self.partitions and not self.kafka.get("group.instance.id"):
            # `close` would ask to leave at once, and only once. This waits for the new connection.
            leaves = state.leaves
            consumer.unsubscribe()
            self._wait(consumer, lambda: state.leaves > leaves)

    def _wait(self, consumer: Any, is_over: Callable[[], bool]) -> None:
        deadline = min(time.monotonic() + SETTLE_SECONDS, self.stop.deadline - LEAVE_SECONDS / 2)
        while not is_over() and time.monotonic() < deadline:
            self._take_turn(consumer)

    def _take_turn(self, consumer: Any) -> None:
        fetching.discard(consumer, _TURN_SECONDS)
        self.commits.store(consumer, self.partitions)
        self.vitals.note_turn(self.partitions)

    def _give_up(self, places: Sequence[Any]) -> dict[tuple[str, int], Partition]:
        left = {}
        for place in ((each.topic, each.partition) for each in places):
            if partition := self.partitions.pop(place, None):
                partition.leave()
                left[place] = partition
        return left

    def _note_fault(self, fault: str) -> None:
        self.vitals.note_member()
        self.vitals.note_unread(fault)
