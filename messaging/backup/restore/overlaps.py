"""Finds out how a restore's messages and those of other writers lie in a partition, and says so."""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from functools import partial

from messaging.backup.checkpoints import RestoreCheckpoint
from messaging.backup.log import writer
from messaging.conventions.naming import RESTORE_GROUP
from messaging.kafka.batches import Batch

Range = tuple[int, int]
"""The first offset, and the one after the last."""


@dataclass(frozen=True, kw_only=True, slots=True)
class Overlap:
    """A partition to which others have written before its restore had ended."""

    topic: str
    partition: int
    start: int
    """The offset of the first restored message."""
    first_new: int
    """The offset of the first message of another writer."""
    behind: Range | None = None
    """Restored messages that follow new ones. A restore stops after one such batch."""
    unread: int | None = None
    """The offset from which the partition could not be read, as behind an open transaction."""
    is_compacted: bool = False

    @property
    def restored(self) -> int:
        """How many of the saved messages the partition has."""
        first, following = self.behind or (0, 0)
        return self.first_new - self.start + following - first

    def __str__(self) -> str:
        """Say which offsets are whose."""
        name = f"{self.topic}-{self.partition}"
        text = f"{name} has the first {self.restored:,} of its saved messages"
        if self.behind:
            old = f"{_offsets(*self.behind)} of {name}"
            new = _offsets(self.first_new, self.behind[0])
            effect = (
                "The topic is compacted, so these old values will replace the new ones of their keys"
                if self.is_compacted
                else "Consumers get them in this order"
            )
            return (
                f"the restore has written old messages behind new ones: {old} follow {new}. {effect}. {text}"
            )
        if self.unread is not None:
            return (
                f"{text}. Old messages may lie behind new ones from offset {self.unread} on, which is unread"
            )
        return f"{text}, all before the new ones, which begin at offset {self.first_new}"


def find(
    read: Callable[[int], Sequence[Batch]], checkpoint: RestoreCheckpoint, low: int, high: int
) -> tuple[int, Range | None, int | None] | None:
    """Return the ``first_new``, ``behind`` and ``unread`` of an overlap; None if there is no other writer.

    `read` returns the batches from an offset on.
    """
    first_new = max(low, checkpoint.start_offset)
    limit = high
    while first_new < limit:  # bisection: the restored messages before it may be billions
        middle = (first_new + limit) // 2
        if any(map(partial(is_in_place, checkpoint, middle), read(middle)[:1])):
            first_new = middle + 1
        else:
            limit = middle
    if first_new == high:
        return None
    at = first_new
    while at < high and (stored := read(at)):
        for head in (batch.head for batch in stored):
            if head.producer_id == checkpoint.producer and head.base_offset >= first_new:
                return first_new, (head.base_offset, head.next_offset), None
        at = stored[-1].head.next_offset
    return first_new, None, at if at < high else None


def is_in_place(checkpoint: RestoreCheckpoint, offset: int, batch: Batch) -> bool:
    """Whether a batch that was read at an offset is the restore's, and no other writer's precedes it."""
    head = batch.head
    return bool(
        head.base_offset <= offset
        and head.producer_id == checkpoint.producer
        and head.base_sequence == (head.base_offset - checkpoint.start_offset) % writer.SEQUENCES
    )


def advice(overlaps: Sequence[Overlap], command: Callable[[str], str]) -> Iterator[str]:
    """Yield what to do about partitions that have both kinds. `command` completes the words of a command."""
    if partly := [overlap for overlap in overlaps if overlap.restored]:
        offsets = ", ".join(
            f"{each.restored} of partition {each.partition} for {each.topic}" for each in partly
        )
        yield f"The copy has the restored messages, too. Read or append it only from offset {offsets}"
    if mixed := [overlap for overlap in overlaps if overlap.behind and overlap.is_compacted]:
        yield "Before compaction removes the new values, stop their producers, and write them once more:"
        yield from (f"  {line}" for overlap in mixed for line in _rewriting(overlap, command))
    if overlaps:
        yield f"At the end, give up the restore in place: `{command(f'group delete {RESTORE_GROUP}')}`"


def _rewriting(overlap: Overlap, command: Callable[[str], str]) -> Iterator[str]:
    """Yield the commands that append all new messages again, in their order."""
    place = f"{overlap.topic} -p {overlap.partition}"
    file = f"./{overlap.topic}-{overlap.partition}.jsonl"
    first, following = overlap.behind or (0, 0)
    for offsets, redirect in ((f"{overlap.first_new}:{first}", ">"), (f"{following}:end", ">>")):
        yield f"{command(f'topic consume {place} --offset {offsets} -o json')} {redirect} {file}"
    yield f"{command(f'topic produce {place} --records')} < {file}"


def _offsets(first: int, following: int) -> str:
    return f"offset {first}" if following - first == 1 else f"offsets {first} to {following - 1}"
