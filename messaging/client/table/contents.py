"""What a table has read of one topic, and up to which time that is complete."""

import logging
import math
import time
from collections.abc import Callable
from typing import Any

from messaging.client.damage import DamageGate
from messaging.client.errors import SettingsError
from messaging.client.table.surveys import Survey
from messaging.kafka.newest_values import NewestValues

log = logging.getLogger("messaging.client")

type Admit = Callable[[bytes, bytes | None], bytes]


class TablePartition:
    """Takes a partition's records as `fetching` hands them out. It is never full."""

    paused = False
    has_room = True

    def __init__(self, start: int, put: Callable[[list[Any]], None]) -> None:
        self.gate = DamageGate(starts_at_beginning=True, start=start)
        self._put = put
        self.start = start
        """Where its log begins."""
        self.end = start
        """The highest end that a survey has shown. A broker that is cut off may show a lower one."""
        self.moved_at = time.monotonic()
        """When it last got further, or was at its end."""
        self._noted = start

    def put(self, records: list[Any]) -> None:
        """Passes records on. An end of the partition concerns only its gate."""
        if not records[0].error():
            self._put(records)

    def holds(self) -> bool:
        """Nothing waits here."""
        return False

    @property
    def position(self) -> int:
        """The offset to read next."""
        return self.gate.next or 0

    def note_progress(self, now: float) -> None:
        """Updates `moved_at`."""
        if self.position > self._noted:
            self._noted, self.moved_at = self.position, now


class Contents:
    """A reload replaces it as a whole, so a lookup never pairs new values with an old time."""

    def __init__(self, topic: str, admit: Admit, max_bytes: float) -> None:
        self._topic = topic
        self._admit = admit
        self._max_bytes = max_bytes
        self._topic_id: str | None = None
        self._goals: list[tuple[float, dict[int, int]]] = []
        """The times and ends of the oldest and the newest survey that are not reached yet."""
        self.values = NewestValues()
        self.partitions: dict[tuple[str, int], TablePartition] = {}
        self.complete_at = -math.inf
        """It has each record that was acknowledged before this time of `time.monotonic`."""

    def positions(self) -> dict[int, int]:
        """The offset to read next, by partition."""
        return {number: partition.position for (_, number), partition in self.partitions.items()}

    def contradiction(self, survey: Survey, positions: dict[int, int]) -> str:
        """Why the topic is no longer the one that was read; `positions` are from before the survey."""
        if self._topic_id not in (None, survey.topic_id):
            return "it was deleted and created again"
        if any(position > survey.ends.get(number, -1) for number, position in positions.items()):
            return "its log was cut"
        return ""

    def aim_at(self, survey: Survey) -> list[int]:
        """Takes a survey, and returns the partitions that are new."""
        self._topic_id = survey.topic_id
        added = [number for number in survey.ends if (self._topic, number) not in self.partitions]
        for number in added:
            self.partitions[self._topic, number] = TablePartition(survey.starts[number], self.put)
        is_trimmed = False
        for (_, number), partition in self.partitions.items():
            is_trimmed |= survey.starts.get(number, 0) > partition.start
            partition.start = max(partition.start, survey.starts.get(number, 0))
            partition.end = max(partition.end, survey.ends.get(number, 0))
        if is_trimmed:
            self.values.trim(survey.starts)
        ends = {number: partition.end for (_, number), partition in self.partitions.items()}
        self._goals[1:] = [(survey.asked_at, ends)]
        return added

    def note_progress(self) -> None:
        """Advances `complete_at` to the newest survey whose ends are reached."""
        now = time.monotonic()
        for partition in self.partitions.values():
            partition.note_progress(now)
        while self._goals:
            asked_at, ends = self._goals[0]
            reached = [self.partitions[self._topic, number] for number in ends]
            reached = [each for each, end in zip(reached, ends.values(), strict=True) if each.position >= end]
            for partition in reached:
                partition.moved_at = now
            if len(reached) < len(ends):
                break
            self.complete_at = asked_at
            self.values.forget_tombstones(now, asked_at)
            del self._goals[0]

    def lag(self) -> str:
        """Which partition is not read to its end."""
        for (_, number), partition in sorted(self.partitions.copy().items()):
            if partition.gate.is_damaged:
                return f"partition {number} has a damaged batch at offset {partition.position}: see the log"
            if partition.position < partition.end:
                return (
                    f"partition {number} is read up to offset {partition.position} of {partition.end}. If it "
                    "stays there, look for an open transaction, and run `messaging health`"
                )
        return ""

    def put(self, records: list[Any]) -> None:
        """Takes the next records of one partition. Raises a SettingsError beyond the limit of memory."""
        values, admit, partition = self.values, self._admit, records[0].partition()
        had_moved_keys = values.has_moved_keys
        for record in records:
            if (key := record.key()) is not None:
                value = record.value()
                values.put(admit(key, value), value, partition, record.offset(), record.timestamp()[1])
        if values.has_moved_keys and not had_moved_keys:
            log.warning("%s has keys in several partitions: its table goes by timestamps there", self._topic)
        if values.size > self._max_bytes:
            raise SettingsError(
                f"its {len(values):,} keys so far need more than max_bytes, which is {self._max_bytes:,}: "
                "raise max_bytes, or keep this stream in a database"
            )
