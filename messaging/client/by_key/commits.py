"""Keeps the note of finished messages in the group's commits.

librdkafka commits a stored note with a higher offset, and before it gives a partition up. While a key waits,
the offset stands still, so the consumer commits the new notes itself.
"""

import logging
import time
from collections.abc import Mapping, Sequence
from typing import Any

from confluent_kafka import KafkaError

from messaging.client.commit_pace import CommitPace, commit, stored_positions
from messaging.client.partition import Partitions, Position
from messaging.kafka import progress_note
from messaging.kafka.progress_note import Progress

log = logging.getLogger("messaging.client")

STORE_SECONDS = 0.1
"""Writing a note takes time, so it is not done for each message."""
_SIZE_ADVICE = {
    KafkaError.OFFSET_METADATA_TOO_LARGE: "offset.metadata.max.bytes to at least 4096",
    KafkaError.INVALID_COMMIT_OFFSET_SIZE: "message.max.bytes to at least 1048588",
}
"""The brokers' setting that a note, or a whole commit, exceeds."""
_HARMLESS = (
    KafkaError._NO_OFFSET,  # noqa: SLF001 - librdkafka's own codes begin like this
    KafkaError.REBALANCE_IN_PROGRESS,
    KafkaError.ILLEGAL_GENERATION,
    KafkaError.STALE_MEMBER_EPOCH,
)
"""Nothing was to be committed, or the group is rebalancing: the next commit makes up for it."""


class NotingCommits(CommitPace):
    """Commits each note until the group's coordinator has confirmed it."""

    def __init__(self, kafka: Mapping[str, Any]) -> None:
        super().__init__(kafka)
        self._callback = kafka.get("on_commit")
        self._confirmed: dict[tuple[str, int], Position] = {}
        self._are_notes_refused = False
        self._store_at = 0.0
        self._commit_at = 0.0

    def settings(self) -> dict[str, Any]:
        """The settings to add to the consumer's."""
        return {"on_commit": self._on_commit}

    def inherited(self, commits: Sequence[Any]) -> dict[tuple[str, int], Progress]:
        """Returns what the partitions' earlier consumers have finished."""
        for each in commits:
            self._confirmed.pop((each.topic, each.partition), None)
        self._confirm(commits)
        return {
            (each.topic, each.partition): progress_note.read(each.offset, each.metadata)
            for each in commits
            if each.offset >= 0
        }

    def store(self, consumer: Any, partitions: Partitions, *, is_last: bool = False) -> None:
        """Stores offsets and notes, and commits the notes that librdkafka would not."""
        now = time.monotonic()
        if is_last or now >= self._store_at:
            self._store_at = now + STORE_SECONDS
            super().store(consumer, partitions, is_last=is_last)
        if self._interval and not is_last and now >= self._commit_at and not self.join_state.is_rebalancing:
            self._commit_at = now + self._interval
            stored = stored_positions(partitions)
            commit(consumer, {place: at for place, at in stored.items() if self._is_left_out(place, at)})

    def _positions(self, partitions: Partitions) -> dict[tuple[str, int], Position]:
        """Cuts the notes if they exceed their budget, as those of members with fewer partitions can."""
        positions = super()._positions(partitions)
        if self._are_notes_refused:
            most_keys = 0
        elif sum(len(note) for _, note in positions.values()) > progress_note.BUDGET:
            most_keys = progress_note.keys_per_note(len(positions))
        else:
            return positions
        return {
            place: Position(offset, progress_note.read(offset, note).note(most_keys))
            for place, (offset, note) in positions.items()
        }

    def _is_left_out(self, place: tuple[str, int], stored: Position) -> bool:
        """Whether the group lacks a position, and librdkafka's own commits may not bring it."""
        confirmed = self._confirmed.get(place)
        return stored != confirmed and (confirmed is None or stored.offset <= confirmed.offset)

    def _on_commit(self, error: Any, commits: Sequence[Any]) -> None:
        errors = [each for each in (error, *(place.error for place in commits)) if each]
        if not error:
            self._confirm(commits)
        if too_large := [each.code() for each in errors if each.code() in _SIZE_ADVICE]:
            self._give_up_notes(_SIZE_ADVICE[too_large[0]])
        elif errors and errors[0].code() not in _HARMLESS and not self._callback:
            log.warning("a commit failed, and is repeated: %s", errors[0].str())
        if self._callback:
            self._callback(error, commits)

    def _confirm(self, commits: Sequence[Any]) -> None:
        for each in commits:
            if each.offset >= 0 and not each.error:
                self._confirmed[each.topic, each.partition] = Position(each.offset, each.metadata or "")

    def _give_up_notes(self, advice: str) -> None:
        if not self._are_notes_refused:
            self._are_notes_refused = True
            log.warning(
                "the brokers refuse the note of finished messages, so a restart repeats all messages behind "
                "the oldest unfinished one: set their %s, its default",
                advice,
            )
