"""Writes one saved topic into a topic of the cluster, and finds out what is there already.

Restored records are contiguous, from the offset where the restore began. Kafka keeps the producer id and
sequence number of each batch, so the last batch tells a later run whether others have written in between.

A header that marks restored records would tell that, too, but would change the messages.
"""

import logging
import threading
import time
import zlib
from collections.abc import Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor, as_completed
from contextlib import closing, suppress
from dataclasses import replace
from functools import partial
from typing import Any

from messaging.admin import formats
from messaging.admin.alter import groups
from messaging.admin.alter import share_groups as alter_shares
from messaging.admin.cluster import KafkaReader
from messaging.admin.lookup import deadline
from messaging.admin.model import Offsets
from messaging.backup import checkpoints, replays, share_groups
from messaging.backup.checkpoints import RestoreCheckpoint
from messaging.backup.log import writer
from messaging.backup.log.reader import GoneError, LogReader, watermarks
from messaging.backup.log.writer import LogWriter, RefusedError
from messaging.backup.restore import overlaps, retention
from messaging.backup.restore.filling import Filling
from messaging.backup.restore.occupied import OccupiedError
from messaging.backup.restore.overlaps import Overlap
from messaging.backup.restore.progress import Progress
from messaging.backup.restore.source import CUT, SavedLog, SavedTopic
from messaging.errors import MessagingError
from messaging.kafka import batches
from messaging.kafka.batches import Batch

log = logging.getLogger(__name__)

_WRITERS = 4
"""Partitions of a topic that are filled at the same time."""


class TargetTopic:
    """An existing topic and the saved content to write into it. Partitions are given by number."""

    def __init__(
        self, cluster: KafkaReader, name: str, saved: SavedTopic, noted: Mapping[int, RestoreCheckpoint]
    ) -> None:
        """Read the topic's watermarks. `noted` has the checkpoints of earlier runs."""
        self._cluster = cluster
        self._name = name
        self._saved = saved
        self._read_marks()
        self._notes = dict(noted)
        for number, note in [*self._notes.items()]:
            bounds = self._watermarks.get(number)
            # An emptied partition starts over. One still empty keeps its producer: a batch may be in flight.
            is_waiting = (
                bounds and note.start_offset == bounds.high and self._is_own(number) and not note.is_filled
            )
            if not (bounds and (bounds.count or is_waiting)):
                del self._notes[number]

    def _read_marks(self) -> None:
        bounds = watermarks(self._cluster, [(self._name, number) for number in self._saved.logs])
        self._watermarks = {number: partition_bounds for (_, number), partition_bounds in bounds.items()}

    def done(self, number: int) -> int:
        """Return how many records of a partition are restored."""
        note = self._notes.get(number)
        return (
            max(0, min(self._watermarks[number].high - note.start_offset, self._saved.logs[number].total))
            if note
            else 0
        )

    def record_faults(self) -> Iterator[str]:
        """Yield why partitions cannot be filled."""
        with closing(LogReader(self._cluster)) as reader:
            for number, saved in self._saved.logs.items():
                name = f"{self._name}-{number}"
                note = self._notes.get(number)
                count = self._watermarks[number].count
                if note and not self._is_own(number):
                    other = (
                        "a file"
                        if note.moment is None
                        else f"the restore point --at @{formats.iso(note.moment)}"
                    )
                    other += " with --recent" if CUT in note.origin else ""
                    yield (
                        f"{self._name} is partly restored from {other}, which differs from this restore: "
                        "only that one can continue in this topic"
                    )
                elif count and not note and saved.total:
                    yield f"{name} has {count:,} messages already"
                elif count and note and not note.is_filled and not self._has_only_own(reader, number):
                    yield f"{name} was written to by others since its restore began"

    def _is_own(self, number: int) -> bool:
        """Return whether the records that an earlier run wrote to a partition match this restore's."""
        note = self._notes[number]
        saved = self._saved.logs[number]
        if note.moment != self._saved.moment or note.origin not in {"", self._saved.origin}:
            return False
        if not note.origin and self._saved.is_moved:
            return False
        if saved.damaged and not note.skipped:  # the earlier run stopped at the damage, or before it
            (before,) = saved.counts_before([saved.damaged[0][0]]).values()
            return self._watermarks[number].high - note.start_offset <= before
        return note.skipped == _skipped(saved)

    def _has_only_own(self, reader: LogReader, number: int) -> bool:
        note = self._notes[number]
        last = note.start_offset + self.done(number) - 1
        batch = self._batch_at(reader, number, last)
        return bool(batch and overlaps.is_in_place(note, last, batch))

    def _batch_at(self, reader: LogReader, number: int, offset: int) -> Batch | None:
        stored = self._batches(reader, number, offset)
        return next((batch for batch in stored[:1] if batch.head.base_offset <= offset), None)

    def _batches(self, reader: LogReader, number: int, offset: int) -> Sequence[Batch]:
        with suppress(GoneError):
            return reader.read((self._name, number), offset).stored
        return ()

    def overlaps(self) -> list[Overlap]:
        """Return how restored messages and those of others lie in the partitions that have both."""
        self._read_marks()
        settings = {entry.name: entry.value for entry in self._cluster.topic_config(self._name, deadline())}
        found = []
        with closing(LogReader(self._cluster)) as reader:
            for number, note in sorted(self._notes.items()):
                bounds = self._watermarks[number]
                read = partial(self._batches, reader, number)
                if not note.is_filled and (offsets := overlaps.find(read, note, bounds.low, bounds.high)):
                    found.append(
                        Overlap(
                            topic=self._name,
                            partition=number,
                            start=note.start_offset,
                            first_new=offsets[0],
                            behind=offsets[1],
                            unread=offsets[2],
                            is_compacted="compact" in (settings.get("cleanup.policy") or ""),
                        )
                    )
        return found

    def fill(self, progress: Progress) -> None:
        """Write the records that the topic lacks, then mark the replayed ones in the replay ledger."""
        logs = {number: saved for number, saved in self._saved.logs.items() if saved.total}
        waiting = [
            number for number in logs if number not in self._notes or not self._notes[number].is_filled
        ]
        if not waiting:
            return
        progress.skip(sum(map(self.done, logs)))
        with closing(LogWriter(self._cluster)) as target:
            producer = target.new_producer()
        for number in waiting:
            new = RestoreCheckpoint(
                start_offset=self._watermarks[number].high, producer=producer, moment=self._saved.moment
            )
            note = self._notes.get(number, new)
            self._notes[number] = replace(note, origin=self._saved.origin, skipped=_skipped(logs[number]))
        self._write_notes()
        try:
            self._fill_all(waiting, progress)
        except OccupiedError as error:
            raise OccupiedError(str(error), error.topics, self.overlaps()) from None
        replayed = {
            (self._name, number): (self._notes[number].start_offset, replayed)
            for number, ledger in self._saved.ledgers.items()
            if number in waiting and any(replayed := [*map(ledger.was_replayed, logs[number].offsets())])
        }
        if replayed:
            replays.write(self._cluster, replayed)
        self._write_notes(is_filled=True)
        self._read_marks()

    def _fill_all(self, numbers: Sequence[int], progress: Progress) -> None:
        stop = threading.Event()
        with Filling(self._cluster, self._name) as filling, ThreadPoolExecutor(_WRITERS) as pool:
            try:
                running = [pool.submit(self._fill, filling, number, stop, progress) for number in numbers]
                for future in as_completed(running):
                    try:
                        future.result()
                    except batches.UnreadableError as error:
                        name = f"{self._name}-{numbers[running.index(future)]}"
                        raise batches.UnreadableError(f"{name} is not restored in full: {error}") from None
            finally:
                stop.set()  # after an error or Ctrl-C, the other partitions do not go on

    def record_end(self) -> None:
        """Tell the backup service that the topic is restored."""
        checkpoints.record_end(self._cluster, {(self._name, n): note for n, note in self._notes.items()})

    def _write_notes(self, **changes: Any) -> None:
        self._notes = {number: replace(note, **changes) for number, note in self._notes.items()}
        checkpoints.write(self._cluster, {(self._name, number): note for number, note in self._notes.items()})

    def _fill(self, filling: Filling, number: int, stop: threading.Event, progress: Progress) -> None:
        """Writes the records that a partition lacks.

        An earlier run may have been killed while sending a batch. Kafka stores that batch once, as this run
        sends it with the same producer id and sequence number.
        """
        partition = (self._name, number)
        note = self._notes[number]
        saved = self._saved.logs[number]
        done = self.done(number)
        start = saved.offset_after(done) if done < saved.total and not stop.is_set() else saved.end
        disturbed = OccupiedError(
            f"{self._name}-{number} was written to by others during its restore", [self._name]
        )
        with closing(LogWriter(self._cluster)) as target:
            for data, count in batches.pieces(saved.contents(start), start, *self._saved.ids, filling.limit):
                if stop.is_set():
                    return
                try:
                    if (
                        filling.write(target, partition, data, note.producer, done)
                        != note.start_offset + done
                    ):
                        raise disturbed
                except RefusedError as error:
                    raise disturbed if error.code == writer.OUT_OF_ORDER else error from None
                done += count
                progress.add(count)
        if done == saved.total:
            log.info("%s-%s: %s records", self._name, number, f"{done:,}")
        elif not stop.is_set():
            raise MessagingError(
                f"{self._name}-{number}: the backup gave {done:,} of its {saved.total:,} records"
            )

    def deleted(self) -> Iterator[str]:
        """Report restored messages that Kafka has deleted, unless the plan announced them as too old."""
        for number, note in self._notes.items():
            if (gone := min(self._watermarks[number].low - note.start_offset, self.done(number))) > 0:
                kept = retention.topic_retention_ms(self._cluster, self._name, {})
                if kept < 0 or gone > self._saved.logs[number].count_older(int(time.time() * 1000) - kept):
                    yield (
                        f"{self._name}-{number} lacks its first {gone:,} messages: a trim or retention.bytes "
                        "has deleted them after they were restored"
                    )

    def open_groups(self) -> dict[str, dict[int, int]]:
        """Return the saved offsets that are not set yet.

        If a partition is empty in the backup, a group that already has an offset in it keeps that offset.
        """
        present = present_offsets(self._cluster, self._saved)
        if unread := sorted(self._saved.groups.keys() - present.keys()):
            raise MessagingError(
                f"no coordinator answers for {', '.join(unread)}. Run the same command again"
            )

        def is_open(group: str, number: int) -> bool:
            if note := self._notes.get(number):
                return not note.has_groups
            saved = self._saved.logs.get(number)
            return bool(
                saved
                and (saved.total or not self._saved.has_records or (self._name, number) not in present[group])
            )

        wanted = {
            group: {number: at for number, at in offsets.items() if is_open(group, number)}
            for group, offsets in self._saved.groups.items()
        }
        return {group: offsets for group, offsets in wanted.items() if offsets}

    def offset_faults(self, *, is_same_topic: bool) -> Iterator[str]:
        """Yield why saved offsets do not fit partitions that this run does not fill."""
        wanted = sorted({pair for offsets in self.open_groups().values() for pair in offsets.items()})
        with closing(LogReader(self._cluster)) as reader:
            for number, offset in wanted:
                name = f"{self._name}-{number}"
                saved = self._saved.logs[number]
                if note := self._notes.get(number):
                    if not (note.is_filled and self._is_own(number)):
                        yield f"{name} is not restored in full from this backup: restore records, too"
                elif saved.total or not self._saved.has_records:
                    is_same = self._has_same_record(reader, number, offset)
                    fits = is_same_topic if is_same is None else is_same
                    if offset > self._watermarks[number].high or not fits:
                        yield (
                            f"{name} does not have its messages at the offsets of the backup, so groups "
                            "could skip some. Restore records, too, or use `messaging group reset-offsets`"
                        )

    def _has_same_record(self, reader: LogReader, number: int, offset: int) -> bool | None:
        """Compare the saved record before an offset with Kafka's; None if one of them is not there."""
        before = self._saved.logs[number].last_batch(offset)
        if before is None:
            return None
        records = [*before.records()]
        saved = next((record for record in reversed(records) if record.offset < offset), records[0])
        batch = self._batch_at(reader, number, saved.offset)
        if not batch:
            return None
        for live in batch.records():
            if live.offset == saved.offset:
                return (live.timestamp, live.key, live.value) == (saved.timestamp, saved.key, saved.value)
        return None

    def set_groups(self) -> list[str]:
        """Sets each group to its first unfinished message. Returns a sentence for each refused one."""
        lacks = []
        wanted = self.open_groups()
        new = {
            number: self._new_offsets(
                number, {offsets[number] for offsets in wanted.values() if number in offsets}
            )
            for number in {number for offsets in wanted.values() for number in offsets}
        }
        for group, offsets in wanted.items():
            # A consumer whose offset is below the log start offset may jump to the end.
            at = {(self._name, n): max(new[n][old], self._watermarks[n].low) for n, old in offsets.items()}
            set_offsets = alter_shares.set_offsets if group in self._saved.share_groups else groups.commit
            try:
                set_offsets(self._cluster, group, at)
            except alter_shares.RefusedError as error:
                places = ", ".join(f"{topic}-{number} at {offset}" for (topic, number), offset in at.items())
                lacks.append(share_groups.skips(group, f"{error}. It should go on in {places}"))
            else:
                log.info("%s: %s offsets in %s", group, len(at), self._name)
        self._write_notes(has_groups=True)
        return lacks

    def _new_offsets(self, number: int, old: set[int]) -> Mapping[int, int]:
        saved = self._saved.logs[number]
        if note := self._notes.get(number):
            return {offset: note.start_offset + count for offset, count in saved.counts_before(old).items()}
        return {offset: offset if saved.total or not self._saved.has_records else 0 for offset in old}


def present_offsets(cluster: KafkaReader, saved: SavedTopic) -> dict[str, Offsets]:
    """Return the offsets that a saved topic's groups have now, without the groups that do not answer."""
    present = cluster.committed([name for name in saved.groups if name not in saved.share_groups], deadline())
    if shares := [name for name in saved.groups if name in saved.share_groups]:
        present |= {
            name: {at: start.offset for at, start in (starts or {}).items() if start.offset is not None}
            for name, starts in cluster.share_offsets(shares, deadline()).items()
        }
    return present


def _skipped(saved: SavedLog) -> str:
    return str(zlib.crc32(repr(saved.damaged).encode())) if saved.damaged else ""
