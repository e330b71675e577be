"""Decides what to store of one partition, from its leader's answers. Pure."""

from dataclasses import dataclass, field, replace
from typing import NamedTuple

from messaging.backup.log.brokers import Ends, Fetched
from messaging.backup.store import Gap, Span
from messaging.kafka import batches
from messaging.kafka.damage import ReplicaDamage
from messaging.kafka.logs import NO_EPOCH, FetchPosition
from messaging.kafka.model import PartitionId

_LAST = "last"


class LastBatch(NamedTuple):
    """The batch that was read last. Comparing it with the log detects a truncation.

    Leader epochs do not always show one: they repeat if the controllers lost their state, too.
    """

    first: int
    next: int
    checksum: int | None

    @classmethod
    def of(cls, batch: batches.Batch) -> "LastBatch":
        """Return the offsets and checksum of a batch."""
        return cls(batch.head.base_offset, batch.head.next_offset, batch.checksum)

    def is_replaced_by(self, batch: batches.Batch) -> bool:
        """Return whether `batch`, which Kafka returned for this one's last offset, is a different batch."""
        current = LastBatch.of(batch)
        if current.first >= self.next:  # compaction has removed it
            return False
        checksums = {self.checksum, current.checksum} - {None}
        return (current.first, current.next) != (self.first, self.next) or len(checksums) > 1


class NewPiece(NamedTuple):
    """The arguments of `Store.add_piece`."""

    folder: str
    first: int
    next: int
    records: int
    data: bytes


@dataclass(kw_only=True, slots=True)
class PartitionCopy:
    """A partition while a round copies it."""

    span: Span
    """What the store has, or will have when the pieces that were returned are written."""
    ends: Ends
    """The partition's offsets when the round began."""
    tombstones_expired: bool = False
    """Whether compaction may have removed a tombstone since the span was last complete."""
    target: int = field(init=False)
    gaps: list[Gap] = field(default_factory=list)
    is_confirmed: bool = False
    """Whether the leader has confirmed that its log continues the span."""
    is_blocked: bool = False
    """Whether it has all records before an open transaction."""
    has_lost: bool = False
    """Whether Kafka has lost records that were saved."""
    error: str = ""
    damage: ReplicaDamage | None = None
    """The damaged batch at which the copy stands."""
    damaged_reads: int = 0

    def __post_init__(self) -> None:
        self.target = self.ends.high

    @property
    def id(self) -> PartitionId:
        """Its topic and number."""
        return self.span.topic, self.span.partition

    @property
    def position(self) -> FetchPosition:
        """Where to continue."""
        return FetchPosition(self.span.end, self.span.epoch)

    @property
    def last(self) -> LastBatch | None:
        """The batch that was read last, unless Kafka has deleted it or an earlier release read it."""
        noted = LastBatch(*self.span.notes.get(_LAST, (0, 0, None)))
        return noted if noted.next > self.ends.low else None

    @property
    def is_done(self) -> bool:
        """Whether it has all that this round is to copy."""
        return self.is_confirmed and self.span.end >= self.target

    def may_lack_tombstones(self, fetched: Fetched) -> bool:
        """Return whether keys that the span has may have been deleted without a trace in the log."""
        return (
            self.tombstones_expired
            and self.span.start < self.span.end
            and batches.lack_offsets(fetched.stored, self.span.end)
        )

    def take(self, fetched: Fetched) -> NewPiece | None:
        """Return the piece to store for a fetch response, and advance the span past it."""
        first = self.span.end
        self.is_confirmed = True
        self.error = ""
        self.damage = None
        self.tombstones_expired &= self.span.start < first  # a copy from the start has no stale keys
        if batches.lack_offsets(fetched.stored, first):
            # The record that replaced a removed one may be younger than the round, but it is stable.
            self.target = max(self.target, fetched.stable)
        if self.ends.stable < self.ends.high <= fetched.stable:
            # The transactions that were open have ended. Take all of their records, not only the first ones.
            self.target = max(self.target, fetched.stable)
            self.ends = self.ends._replace(stable=self.ends.high)
        stored = [batch for batch in fetched.stored if batch.head.base_offset < self.target]
        piece = None
        if stored:
            last = stored[-1].head
            kept = list(batches.committed(stored, fetched.aborted))
            records = sum(_count(batch, first) for batch in kept)
            data = b"".join(batch.data for batch in kept)
            piece = NewPiece(self.span.folder, first, last.next_offset, records, data)
            self.advance(last.next_offset, last.leader_epoch, stored[-1])
        self.is_blocked = fetched.stable <= self.span.end < self.target
        return piece

    def skip(self, low: int) -> NewPiece:
        """Note that Kafka has deleted the offsets before `low`, and return the empty piece for them."""
        piece = NewPiece(self.span.folder, self.span.end, low, 0, b"")
        self.note_gap(piece.first, low)
        self.advance(low, NO_EPOCH)
        return piece

    def note_gap(self, first: int, following: int) -> None:
        """Note offsets that the backup lacks."""
        if self.gaps and self.gaps[-1].next == first:
            first = self.gaps.pop().first
        self.gaps.append(Gap(*self.id, first, following))

    def advance(self, end: int, epoch: int, last: batches.Batch | None = None) -> None:
        """Advance the span to `end`. `epoch` is the leader epoch of its last batch."""
        notes = {**self.span.notes, _LAST: [*LastBatch.of(last)]} if last else self.span.notes
        self.span = replace(self.span, end=end, epoch=epoch, notes=notes)


def begin(like: Span, number: int, start: int, now: int) -> Span:
    """Return an empty span in a new folder, for the point with this number."""
    return replace(like, since=number, start=start, end=start, epoch=NO_EPOCH, begun_at=now, notes={})


def continued(span: Span, low: int) -> Span:
    """Return the span without the records that Kafka has deleted.

    Its start does not pass its end, so that each record that was ever copied is in at least one point.
    """
    return replace(span, start=max(span.start, min(low, span.end)))


def _count(batch: batches.Batch, first: int) -> int:
    head = batch.head
    if head.base_offset >= first:  # without unpacking a compacted batch
        return int(head.records_count)
    return batches.count_before(batch, first, head.next_offset)
