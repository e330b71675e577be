"""Holds a partition back at a damaged batch, and fetches it again until a replica gives an intact one."""

import logging
import time
from typing import Any

from confluent_kafka import OFFSET_BEGINNING, KafkaException, TopicPartition

from messaging.kafka import damaged_batches

log = logging.getLogger("messaging.client")

RETRY_SECONDS = 5.0
REPEAT_SECONDS = 60.0
"""How often the log repeats that a partition still waits."""
SILENCE_SECONDS = 60.0
_ANSWER_SECONDS = 5.0


class DamageGate:
    """Passes the events of one partition up to a damaged batch, and none until they are fetched again."""

    def __init__(self, *, starts_at_beginning: bool) -> None:
        """`starts_at_beginning` says where the partition is read from if the group has no offset in it."""
        self._starts_at_beginning = starts_at_beginning
        self._next: int | None = None
        """The offset after the last event that has passed."""
        self._damage: Any = None
        """librdkafka's error, until the partition has got past it."""
        self._retry_at: float | None = None
        self._logged: tuple[str, float] = ("", 0.0)
        self._expected_since: float | None = time.monotonic()
        """Since when the broker owes records, or the word that there are no more."""

    @property
    def is_closed(self) -> bool:
        """Whether the partition waits for its next try."""
        return self._retry_at is not None

    @property
    def is_due(self) -> bool:
        """Whether it is time for `reopen`."""
        return self._retry_at is not None and self._retry_at <= time.monotonic()

    def admit(self, events: list[Any]) -> bool:
        """Returns whether these records and end-of-partition events may be processed."""
        if self.is_closed:
            return False
        last = events[-1]
        self._next = last.offset() + (last.error() is None)
        self._expected_since = None if last.error() else time.monotonic()
        if self._damage is not None:
            log.warning("%s-%d is read again: the damaged batch is gone", last.topic(), last.partition())
            self._damage = None
            self._logged = ("", 0.0)
        return True

    def close(self, damage: Any, broker: int | None) -> None:
        """Takes librdkafka's error about a damaged batch."""
        if self.is_closed:
            return
        now = time.monotonic()
        self._damage = damage
        self._retry_at = now + RETRY_SECONDS
        text = damaged_batches.description(damage, broker)
        if text != self._logged[0] or now > self._logged[1] + REPEAT_SECONDS:
            self._logged = (text, now)
            log.error("%s. The consumer waits there, and its other partitions go on", text)

    def warn_of_silence(
        self, topic_partition: tuple[str, int], broker: int | None, *, is_paused: bool
    ) -> None:
        """Warns once of a partition that stops before its end: a damaged length or index causes no error."""
        if self._expected_since is None:
            return
        if is_paused:
            self._expected_since = time.monotonic()
        elif time.monotonic() > self._expected_since + SILENCE_SECONDS:
            self._expected_since = None
            log.warning("%s", damaged_batches.silence(topic_partition, self._next, broker, SILENCE_SECONDS))

    def reopen(self, consumer: Any) -> None:
        """Moves the paused partition back to the damaged batch. If that fails, it stays closed."""
        partition = TopicPartition(self._damage.topic(), self._damage.partition())
        try:
            partition.offset = self._start(consumer, partition) if self._next is None else self._next
            consumer.seek(partition)
        except KafkaException as error:
            log.debug("cannot go back to the damaged batch yet: %s", error)
            self._retry_at = time.monotonic() + RETRY_SECONDS
        else:
            self._retry_at = None

    def _start(self, consumer: Any, partition: Any) -> int:
        """Returns the offset at which reading began. The error's own may be among the changed bytes."""
        (committed,) = consumer.committed([partition], _ANSWER_SECONDS)
        if committed.error:
            raise KafkaException(committed.error)
        if committed.offset >= 0:
            return int(committed.offset)
        return int(OFFSET_BEGINNING if self._starts_at_beginning else self._damage.offset() or 0)
