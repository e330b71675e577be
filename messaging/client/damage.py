"""Holds a partition back at a damaged batch, and fetches it again until a replica gives an intact one."""

import logging
import time
from functools import partial
from typing import Any, NamedTuple

from confluent_kafka import OFFSET_BEGINNING, KafkaException, TopicPartition

from messaging.kafka import damaged_batches
from messaging.kafka.offset_order import OffsetOrder

log = logging.getLogger("messaging.client")

RETRY_SECONDS = 5.0
REPEAT_SECONDS = 60.0
"""How often the log repeats that a partition still waits."""
SILENCE_SECONDS = 60.0
_ANSWER_SECONDS = 5.0


class Source(NamedTuple):
    """Where records come from."""

    consumer: Any
    partition: tuple[str, int]
    broker: int | None


class DamageGate:
    """Passes the events of one partition up to a damaged batch, and none until they are fetched again."""

    def __init__(self, *, starts_at_beginning: bool, start: int | None = None) -> None:
        """`starts_at_beginning` says where the partition is read from if the group has no offset in it.

        A reader without a group gives the offset instead, as `start`.
        """
        self._starts_at_beginning = starts_at_beginning
        self._order = OffsetOrder(start)
        self._lowest: int | None = None
        """Where a group without an offset goes back to, if no event has passed yet."""
        self._retry_at: float | None = None
        self._logged: tuple[str, float] = ("", 0.0)
        self.expected_since: float | None = time.monotonic()
        """Since when the broker owes records, or the word that there are no more."""
        self.quiet_since = time.monotonic()
        """When Kafka last said anything about the partition."""
        self.has_position = False
        """Whether Kafka has given a record, or the partition's end."""
        self.fault = ""
        """Why the partition's leader does not say where its log ends."""
        self._has_warned = False

    @property
    def next(self) -> int | None:
        """The offset after all that has passed."""
        return self._order.next

    @property
    def is_closed(self) -> bool:
        """Whether the partition waits for its next try."""
        return self._retry_at is not None

    @property
    def is_damaged(self) -> bool:
        """Whether nothing has passed since a damaged batch."""
        return bool(self._logged[0])

    @property
    def is_due(self) -> bool:
        """Whether it is time for `reopen`."""
        return self._retry_at is not None and self._retry_at <= time.monotonic()

    @property
    def is_holding(self) -> bool:
        """Whether records wait for the rest of the broker's answer."""
        return self._order.is_holding

    def admit(self, records: list[Any], source: Source, *, is_cut: bool) -> list[Any]:
        """Returns the records that may be processed. `is_cut` says that the broker's answer may have more."""
        if self.is_closed:
            return []
        self._note_event(time.monotonic())
        log_end = partial(damaged_batches.log_end, source.consumer, source.partition)
        passed, doubt = self._order.take(records, log_end, is_cut=is_cut)
        if doubt:
            self._lowest = doubt.lowest
            self._retry_at = time.monotonic()
            if doubt.damage:
                self._wait(
                    damaged_batches.located(source.partition, doubt.offset, source.broker, doubt.damage)
                )
        elif passed:
            self._note_progress(passed[0])
        return passed

    def admit_end(self, end: Any) -> bool:
        """Returns whether an end-of-partition event counts."""
        if self.is_closed:
            return False
        self._order.reach_end(end.offset())
        self._note_event(None)
        self._note_progress(end)
        return True

    def close(self, damage: Any, broker: int | None) -> None:
        """Takes librdkafka's error about a damaged batch."""
        if not self.is_closed:
            self._lowest = damage.offset() or 0
            self._wait(damaged_batches.description(damage, broker))

    def note_pause(self) -> None:
        """Has the waiting records fetched again, because a pause drops those that follow them."""
        if self.is_holding and not self.is_closed:
            self._retry_at = time.monotonic()

    def _wait(self, text: str) -> None:
        now = time.monotonic()
        self._retry_at = now + RETRY_SECONDS
        if text != self._logged[0] or now > self._logged[1] + REPEAT_SECONDS:
            self._logged = (text, now)
            log.error("%s. The consumer waits there, and its other partitions go on", text)

    def _note_progress(self, event: Any) -> None:
        if self._logged[0]:
            log.warning("%s-%d is read again: the damaged batch is gone", event.topic(), event.partition())
            self._logged = ("", 0.0)

    def _note_event(self, expected_since: float | None) -> None:
        self.expected_since = expected_since
        self.quiet_since = time.monotonic()
        self.has_position = True
        self.fault = ""
        self._has_warned = False

    def note_log_end(self, topic_partition: tuple[str, int], end: int | str) -> None:
        """Takes the leader's word on where the quiet partition's log ends, or why there is none."""
        self.quiet_since = time.monotonic()
        if isinstance(end, str) and not self.fault:
            log.warning(
                "%s-%d is not read: its leader does not say where its log ends (%s). The consumer keeps "
                "trying; `messaging health` shows whether a broker is down",
                *topic_partition,
                end,
            )
        self.fault = end if isinstance(end, str) else ""
        if isinstance(end, str) or self._order.next is None or end > self._order.next:
            self.expected_since = self.expected_since or self.quiet_since
        else:
            self.expected_since = None

    def warn_of_silence(
        self, topic_partition: tuple[str, int], broker: int | None, *, is_paused: bool
    ) -> None:
        """Warns once of a partition that stops before its end: a damaged length or index causes no error."""
        now = time.monotonic()
        if is_paused:
            self.quiet_since = now
            self.expected_since = self.expected_since and now
        elif now > (self.expected_since or now) + SILENCE_SECONDS and not (self._has_warned or self.fault):
            self._has_warned = True
            offset = self._order.next
            log.warning("%s", damaged_batches.silence(topic_partition, offset, broker, SILENCE_SECONDS))

    def reopen(self, consumer: Any, topic_partition: tuple[str, int]) -> None:
        """Moves the paused partition back to the damaged batch. If that fails, it stays closed."""
        partition = TopicPartition(*topic_partition)
        self._order.drop_held()
        try:
            partition.offset = (
                self._start(consumer, partition) if self._order.next is None else self._order.next
            )
            consumer.seek(partition)
        except KafkaException as error:
            log.debug("cannot go back to the damaged batch yet: %s", error)
            self._retry_at = time.monotonic() + RETRY_SECONDS
        else:
            self._retry_at = None

    def _start(self, consumer: Any, partition: Any) -> int:
        """Returns the offset at which reading began. The batch's own may be among the changed bytes."""
        (committed,) = consumer.committed([partition], _ANSWER_SECONDS)
        if committed.error:
            raise KafkaException(committed.error)
        if committed.offset >= 0:
            self._order.next = int(committed.offset)
            return self._order.next
        return int(OFFSET_BEGINNING if self._starts_at_beginning or self._lowest is None else self._lowest)
