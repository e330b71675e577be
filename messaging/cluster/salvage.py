"""Finds the damaged parts of a log segment, and what can take their place. Pure.

Each intact batch keeps its offsets, so the committed offsets of groups stay right.
"""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field, replace
from itertools import chain, pairwise

from messaging.cluster.data_folder import HeldSegment
from messaging.kafka import segments
from messaging.kafka.segments import Batch, Segment


@dataclass(frozen=True, kw_only=True, slots=True)
class Gap:
    """Bytes of a segment that are no intact batch with the offsets that are due."""

    position: int
    stored: bytes = field(repr=False)
    offsets: range
    """Those between its neighbours. At the end of a log, only as many as its first header claims."""
    epoch: int
    """The leader epoch of the batch behind it; at the end of a segment, of that before it."""
    is_last: bool


@dataclass(frozen=True, kw_only=True, slots=True)
class Patch:
    """What replaces a gap."""

    gap: Gap
    content: bytes = field(repr=False)
    source: str = ""
    """The node that has the messages; empty if none has."""


@dataclass(frozen=True, kw_only=True, slots=True)
class LogMend:
    """The changes after which a node can recover a segment."""

    node: str
    segment: HeldSegment
    patches: tuple[Patch, ...]

    def kept_file(self, gap: Gap) -> str:
        """Returns the name in the data folder under which bytes stay that nothing has replaced."""
        return f"{self.segment.partition[-200:]}.{gap.offsets.start}.damaged"

    def changes(self) -> Iterator[str]:
        """Yields a line for each change."""
        for patch in self.patches:
            batch = f"batch at offset {offsets_of(patch.gap)} of {self.segment.partition} on {self.node}"
            if not patch.source:
                yield f"move the damaged {batch} to the file {self.kept_file(patch.gap)}, and keep all others"
            elif patch.source == self.node:
                yield f"correct the header of the {batch}"
            else:
                yield f"replace the damaged {batch} with its copy on {patch.source}"
        yield f"restart {self.node}"


def offsets_of(gap: Gap) -> str:
    """Writes a gap's offsets for people."""
    return segments.offsets_text([gap.offsets])[0] if gap.offsets else str(gap.offsets.start)


def parts(segment: Segment, base: int) -> Iterator[Batch | Gap]:
    """Yields all of a segment that begins at the offset `base`."""
    last = Batch(0, 0, range(base, base), 0)
    for batch, following in pairwise(chain(segments.intact_batches(segment), [None])):
        if batch is None or _has_wrong_offset(batch, last, following):
            continue
        if batch.position > last.end:
            offsets = range(last.offsets.stop, batch.offsets.start)
            stored = segment[last.end : batch.position]
            yield Gap(position=last.end, stored=stored, offsets=offsets, epoch=batch.epoch, is_last=False)
        yield batch
        last = batch
    if stored := segment[last.end :]:
        offsets = range(last.offsets.stop, last.offsets.stop + segments.claimed_count(stored))
        yield Gap(position=last.end, stored=stored, offsets=offsets, epoch=last.epoch, is_last=True)


def _has_wrong_offset(batch: Batch, last: Batch, following: Batch | None) -> bool:
    """No checksum covers a base offset. One is too high if the next batch would fit without the jump."""
    due = last.offsets.stop
    is_too_high = following and due + len(batch.offsets) <= following.offsets.start < batch.offsets.stop
    return batch.offsets.start < due or bool(is_too_high)


def gaps(segment: Segment, base: int, next_base: int | None = None) -> list[Gap]:
    """Returns the gaps to mend first. One at the end waits: Kafka's start cuts it if it is a torn write."""
    every = [part for part in parts(segment, base) if isinstance(part, Gap)]
    if every and every[-1].is_last and next_base is not None:
        every[-1] = replace(every[-1], offsets=range(every[-1].offsets.start, next_base))
    return [gap for gap in every if not gap.is_last] or every


def restored(gap: Gap) -> bytes:
    """Returns a gap as the batch that it was, if only its header has changed; otherwise nothing."""
    content = segments.with_new_header(gap.stored, gap.offsets.start)
    return content if [batch.offsets for batch in segments.intact_batches(content)] == [gap.offsets] else b""


def copy_of(gap: Gap, replica: Iterable[tuple[int, Segment]]) -> bytes | None:
    """Returns what another replica has in place of a gap; None unless that is surely the same history.

    `replica` has its segments with their base offsets, from the one in which the gap begins.
    Compaction may have removed some or all of the messages there.
    """
    copies: list[bytes] = []
    size = 0
    for base, segment in replica:
        for part in parts(segment, base):
            if part.offsets.stop <= gap.offsets.start:
                continue
            if isinstance(part, Gap) or part.offsets.start < gap.offsets.start:
                return None
            if not gap.is_last and part.offsets.stop > gap.offsets.stop:
                # One leader has written this batch and ours behind the gap, so the logs agree before them.
                is_same = part.offsets.start >= gap.offsets.stop and part.epoch == gap.epoch
                return b"".join(copies) if is_same else None
            copies.append(segment[part.position : part.end])
            size += len(copies[-1])
            if gap.is_last and size >= len(gap.stored):
                is_same = segments.is_original(copies[0], gap.stored[: len(copies[0])])
                return b"".join(copies) if is_same else None
    return None
