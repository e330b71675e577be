"""Copies partitions to the store. It holds two responses at most, whatever the backlog."""

import logging
import math
import time
from collections.abc import Iterator, Sequence
from concurrent.futures import Future, ThreadPoolExecutor
from dataclasses import dataclass, field, replace

from messaging.admin.timed_reads import Deadline, ReadError
from messaging.backup.log.brokers import Brokers, Fetched
from messaging.backup.log.views import UNCONFIRMED
from messaging.backup.rounds import partition
from messaging.backup.rounds.partition import LastBatch, NewPiece, PartitionCopy
from messaging.backup.store import DamagedError, Piece, Store
from messaging.backup.store.layout import cover
from messaging.kafka import batches
from messaging.kafka.damage import RUNBOOK, ReplicaDamage
from messaging.kafka.logs import NO_EPOCH, FetchPosition
from messaging.kafka.model import Metadata, PartitionId
from messaging.kafka.protocol import Address, NodeConnection, NodeError

log = logging.getLogger(__name__)

TRANSACTION_SECONDS = 1.0
"""How long a round waits for open transactions, once nothing else is left to copy."""
LEADER_SECONDS = 5.0
"""The same for partitions that do not answer."""
THROTTLED_SECONDS = 60.0
"""The same for responses that a quota holds back."""
_THROTTLED = "a quota lets nothing through: raise consumer_byte_rate for the backup's user"
_PAUSE_SECONDS = 0.1
_DAMAGED_READS = 3
"""How often a round reads a damaged batch. Each time, its partition may fill the whole response."""
_WRITERS = 8
_IN_REQUEST = 500
"""Partitions in one request."""


@dataclass(slots=True)
class Known:
    """Results that later rounds reuse, by folder."""

    clean: set[str] = field(default_factory=set)
    """The folders that have no pieces after their span."""
    compared: dict[str, NodeConnection | None] = field(default_factory=dict)
    """The connection on which the leader was found to have the span's last batch."""


class Copier:
    """Copies the records for one point."""

    def __init__(self, brokers: Brokers, store: Store, layout: Metadata, number: int, known: Known) -> None:
        """`number` is the point's number. The copier updates `known`."""
        self._brokers = brokers
        self._store = store
        self._layout = layout
        self._current: Metadata | None = None
        """A layout that was read after the last response."""
        self._number = number
        self._clean = known.clean
        self._compared = known.compared
        self.records = self.bytes = 0
        """How much was written."""

    def run(self, copies: Sequence[PartitionCopy], seconds: float = math.inf) -> None:
        """Copy until each partition is done or cannot continue, or the time is over."""
        limit = Deadline(seconds)
        progress_at = time.monotonic()
        waiting = {copy.id: copy for copy in copies}
        writing: list[Future[Piece]] = []
        with ThreadPoolExecutor(_WRITERS, thread_name_prefix="pieces") as writers:
            list(writers.map(self._take_over, [copy for copy in copies if copy.span.end != copy.target]))
            while waiting and limit.left():
                has_moved = False
                for leader, asked in self._requests(waiting):
                    answers = self._fetch(leader, asked)
                    self._current = None
                    # A partition's pieces are written in order, so that a kill leaves no hole.
                    self._finish(writing)
                    for copy in asked:
                        before = copy.span
                        if copy.id in answers and (piece := self._take(copy, answers.pop(copy.id))):
                            writing.append(writers.submit(self._store.add_piece, *piece))
                        if copy.span != before:
                            has_moved = True
                            waiting[copy.id] = waiting.pop(copy.id)  # the others come first next time
                waiting = {
                    key: copy
                    for key, copy in waiting.items()
                    if not copy.is_done and copy.damaged_reads < _DAMAGED_READS
                }
                if has_moved:
                    progress_at = time.monotonic()
                elif waiting and not self._wait(waiting, time.monotonic() - progress_at):
                    break
            self._finish(writing)

    def _requests(
        self, waiting: dict[PartitionId, PartitionCopy]
    ) -> Iterator[tuple[Address, list[PartitionCopy]]]:
        for leader, led in self._layout.by_leader(waiting).items():
            for at in range(0, len(led), _IN_REQUEST):
                yield leader, [waiting[key] for key in led[at : at + _IN_REQUEST]]

    def _fetch(self, leader: Address, copies: Sequence[PartitionCopy]) -> dict[PartitionId, Fetched]:
        doubts = {}
        try:
            for copy in copies:
                if doubt := self._compare(leader, copy):
                    if doubt.error == _THROTTLED:
                        return {requested.id: doubt for requested in copies}
                    doubts[copy.id] = doubt
            positions = {copy.id: copy.position for copy in copies if copy.id not in doubts}
            answers = self._brokers.fetch(self._layout, leader, positions) if positions else {}
        except (NodeError, ReadError) as error:
            return {copy.id: Fetched(error=str(error)) for copy in copies}
        compared = {self._compared.get(copy.span.folder) for copy in copies if copy.id in positions}
        if compared - {self._brokers.connection(leader)}:  # it may have restarted since
            return doubts
        return doubts | (answers or dict.fromkeys(positions, Fetched(error=_THROTTLED)))

    def _compare(self, leader: Address, copy: PartitionCopy) -> Fetched | None:
        """Return why a span cannot be continued, if so. Checks its last batch once per connection."""
        folder = copy.span.folder
        last = copy.last
        connection = self._brokers.connection(leader)
        if last and not (connection and self._compared.get(folder) is connection):
            fetched = self._one_batch(leader, copy, FetchPosition(last.next - 1))
            if fetched.error:
                return fetched
            if fetched.damaged and not fetched.stored:  # it is saved, and the leader epoch still counts
                damage = ReplicaDamage(copy.id, self._layout.leader(copy.id), fetched.damaged)
                log.warning("%s. The backup has read that batch before: %s", damage, RUNBOOK)
            elif fetched.stable < last.next:  # the log is shorter, or its leader has only just begun
                end = self._one_batch(leader, copy, copy.position)
                unconfirmed = Fetched(error=f"its leader does not confirm offset {last.next - 1} yet")
                return end if end.is_out_of_range or end.has_diverged else unconfirmed
            if fetched.stored and last.is_replaced_by(fetched.stored[0]):
                return Fetched(has_diverged=True)
        self._compared[folder] = self._brokers.connection(leader)
        return None

    def _one_batch(self, leader: Address, copy: PartitionCopy, position: FetchPosition) -> Fetched:
        answers = self._brokers.fetch(self._layout, leader, {copy.id: position}, most=1)
        return answers.get(copy.id, Fetched(error=_THROTTLED))

    def _finish(self, writing: list[Future[Piece]]) -> None:
        while writing:
            piece = writing.pop().result()
            self.records += piece.records
            self.bytes += piece.size

    def _wait(self, waiting: dict[PartitionId, PartitionCopy], waited: float) -> bool:
        """Pause and look for new leaders. Return whether another attempt is worth it."""
        errors = {copy.error for copy in waiting.values() if copy.error or not copy.is_blocked}
        patience = LEADER_SECONDS if errors else TRANSACTION_SECONDS
        if waited >= (THROTTLED_SECONDS if _THROTTLED in errors else patience):
            return False
        time.sleep(_PAUSE_SECONDS)
        # A leader that has been replaced stands still, as if a transaction were open.
        if errors or any(copy.span.end < copy.ends.stable for copy in waiting.values()):
            layout = self._brokers.layout()
            for key in [key for key in waiting if layout.ids.get(key[0]) != self._layout.ids[key[0]]]:
                waiting.pop(key).error = "its topic was deleted during the backup cycle"
            self._layout = replace(layout, ids=self._layout.ids)
        return True

    def _take(self, copy: PartitionCopy, fetched: Fetched) -> NewPiece | None:
        if fetched.error:
            copy.error = fetched.error
        elif fetched.is_out_of_range or fetched.has_diverged:
            return self._lose_position(copy)
        elif copy.may_lack_tombstones(fetched):
            log.info("%s-%s is read again: compaction may have removed tombstones that it lacks", *copy.id)
            self._begin_again(copy)
        else:
            piece = copy.take(fetched)
            if fetched.damaged and not copy.is_done:
                copy.damage = ReplicaDamage(copy.id, self._layout.leader(copy.id), fetched.damaged)
                copy.error = str(copy.damage)
                copy.is_blocked = False
                copy.damaged_reads += 1
            return piece
        return None

    def _lose_position(self, copy: PartitionCopy) -> NewPiece | None:
        """Find out why the leader's log does not continue the span, and go on accordingly."""
        ends = self._brokers.ends(self._layout, [copy.id]).get(copy.id)
        if ends is None:
            copy.error = "its leader does not answer"
        elif ends.low > copy.span.end:
            return copy.skip(ends.low)
        elif copy.position == (ends.low, NO_EPOCH):
            copy.error = f"its leader refuses its first offset, {ends.low}"
        elif self._has_wrong_epoch(copy):
            copy.advance(copy.span.end, NO_EPOCH)
        elif not self._is_still_leader(copy.id):  # the log of a former leader is shorter
            copy.error = UNCONFIRMED
        else:
            copy.ends = ends
            copy.target = ends.high
            copy.has_lost = True
            self._begin_again(copy)
        return None

    def _has_wrong_epoch(self, copy: PartitionCopy) -> bool:
        """Return whether the leader has the last batch, but refuses its epoch, which has no checksum."""
        if not (last := copy.last) or copy.span.epoch == NO_EPOCH:
            return False
        (leader,) = self._layout.by_leader([copy.id])
        stored = self._one_batch(leader, copy, FetchPosition(last.next - 1)).stored[:1]
        return any(
            LastBatch.of(batch) == last and batch.head.leader_epoch == copy.span.epoch for batch in stored
        )

    def _is_still_leader(self, key: PartitionId) -> bool:
        current = self._current = self._current or self._brokers.layout()
        return current.leader(key) == self._layout.leader(key) and key not in current.unconfirmed

    def _begin_again(self, copy: PartitionCopy) -> None:
        """Continue in this point's own folder, from the first offset of the log."""
        was_new = copy.span.since == self._number
        copy.span = partition.begin(copy.span, self._number, copy.ends.low, int(time.time() * 1000))
        copy.is_confirmed = copy.is_blocked = False
        self._compared.pop(copy.span.folder, None)
        if was_new or copy.tombstones_expired:  # pieces that a killed round left there are stale, too
            self._store.objects.delete([piece.name for piece in self._store.stored(copy.span.folder)])
        else:
            self._take_over(copy)
        copy.tombstones_expired = False

    def _take_over(self, copy: PartitionCopy) -> None:
        """Continue after the pieces of a round that ended before it wrote its point."""
        span = copy.span
        if span.folder in self._clean:
            return
        listed = self._store.stored(span.folder, 0 if span.since == self._number else span.end)
        pieces = [piece for piece in listed if piece.next > span.end]
        chain, holes = cover(pieces, span.end, max((piece.next for piece in pieces), default=0))
        chain = [piece for piece in chain if not holes or piece.first < holes[0][0]]
        try:
            last = self._last_batch(chain)
        except DamagedError:
            chain = []
            last = None
        epoch = int(last.head.leader_epoch) if last else copy.position.epoch
        self._store.objects.delete([piece.name for piece in {*pieces} - {*chain}])
        for piece in chain:
            if not piece.size and piece.next <= copy.ends.low:  # it may stand for a gap
                copy.note_gap(max(piece.first, span.end), piece.next)
                epoch = NO_EPOCH if piece is chain[-1] else epoch
        if chain:
            copy.advance(chain[-1].next, epoch, last)
        self._clean.add(span.folder)

    def _last_batch(self, chain: Sequence[Piece]) -> batches.Batch | None:
        filled = [piece for piece in chain if piece.size]
        return [*batches.split(self._store.read(filled[-1]))][-1] if filled else None
