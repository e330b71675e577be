"""Checks the record batches of a log segment against their checksums. Pure."""

import re
import struct
from collections.abc import Collection, Iterable, Iterator
from dataclasses import dataclass, field
from mmap import mmap
from typing import NamedTuple

from messaging.kafka.batch_header import (
    CHECKED_FROM,
    CHECKSUM_AT,
    MAGIC,
    MAGIC_AT,
    SIZE,
    START,
    UNCOUNTED,
    WHOLE,
    checksum_of,
    end_of,
    sealed,
)

_MOST_BYTES = 1 << 28
_FROM_MAGIC = re.compile(rb"\x02(?=.{4}\x00[\x00-\x7f])", re.DOTALL)
"""What a header has from its magic byte to its attributes."""

Segment = bytes | mmap


class Batch(NamedTuple):
    """Where a batch that matches its checksum lies in a segment."""

    position: int
    end: int
    offsets: range
    epoch: int


@dataclass(kw_only=True, slots=True)
class Scan:
    """What a part of a log holds."""

    end: int
    """The offset after the last batch that could be read."""
    damaged: list[range] = field(default_factory=list)
    """The offsets of each damaged batch; only the first one, if its header is damaged."""
    is_cut: bool = False
    """Whether it ends within a batch, as a read does that overtakes a write."""
    starts: dict[int, int] = field(default_factory=dict)
    """The base offsets of the batches at the positions that were asked for."""
    suspects: list[tuple[int, int]] = field(default_factory=list, compare=False)
    """The position and the due offset of each batch that is damaged or cut, or may have a wrong offset."""


def scan(chunks: Iterable[bytes], first: int, positions: Collection[int] = (), committed: int = 0) -> Scan:
    """Reads batches whose offsets begin at `first` or later, as far as their headers can be followed.

    `committed` is a high watermark of the partition. A batch ends there, so none can reach across it.
    """
    result = Scan(end=first)
    data = bytearray()
    passed = 0
    # The position of the last batch and its due offsets, if it begins later: by compaction, or by damage.
    moved: tuple[int, range] | None = None
    follows_damage = False
    for chunk in chunks:
        data += chunk
        at = 0
        while len(data) - at >= START.size:
            base, length, _, magic, checksum, _, last_delta = START.unpack_from(data, at)
            size = UNCOUNTED + length
            position = passed + at
            # The checksum covers none of these three.
            if magic != MAGIC or not SIZE <= size <= _MOST_BYTES or base < result.end:
                result.suspects.append((position, result.end))
                if moved:
                    result.suspects.append((moved[0], moved[1].start))
                is_next = moved is not None and moved[1].stop == base
                result.damaged.append(moved[1] if moved and is_next else range(result.end, result.end + 1))
                return result
            if len(data) - at < size:
                break
            if position in positions:
                result.starts[position] = base
            due = range(result.end, result.end + last_delta + 1)
            moved = (position, due) if base > due.start and not follows_damage else None
            follows_damage = checksum_of(data, at, at + size) != checksum
            if follows_damage:
                result.damaged.append(range(base, base + 1 + min(max(last_delta, 0), size)))
                result.suspects.append((position, base))
                result.end = base + 1
                moved = None
            elif moved and due.start < committed <= base + last_delta:
                result.damaged.append(due)
                result.suspects.append((position, due.start))
                result.end = due.stop
                moved = None
            else:
                result.end = base + last_delta + 1
            at += size
        del data[:at]
        passed += at
    result.is_cut = bool(data)
    if result.is_cut:
        result.suspects.append((passed, result.end))
    return result


def intact_batch(records: bytes) -> bytes:
    """Returns the first batch of a part of a log; nothing if that is damaged or cut."""
    batch = records[: end_of(records, 0)] if len(records) >= START.size else b""
    result = scan([batch], 0)
    return b"" if result.damaged or result.is_cut else batch


def intact_batches(segment: Segment) -> Iterator[Batch]:
    """Yields the batches that match their checksums, also those behind damage."""
    position = 0
    while position < len(segment):
        batch = _batch_at(segment, position) or _batch_behind(segment, position)
        if batch is None:
            return
        yield batch
        position = batch.end


def _batch_at(segment: Segment, position: int) -> Batch | None:
    if position + SIZE > len(segment):
        return None
    base, length, epoch, magic, checksum, _, last_delta = START.unpack_from(segment, position)
    end = position + UNCOUNTED + length
    if magic != MAGIC or not position + SIZE <= end <= min(len(segment), position + _MOST_BYTES):
        return None
    if checksum_of(segment, position, end) != checksum:
        return None
    return Batch(position, end, range(base, base + last_delta + 1), epoch)


def _batch_behind(segment: Segment, damaged: int) -> Batch | None:
    """Returns the next intact batch. The damaged one's length comes first: a value can hold a batch, too."""
    if batch := _batch_at(segment, end_of(segment, damaged)):
        return batch
    headers = _FROM_MAGIC.finditer(segment, damaged + 1 + MAGIC_AT)
    return next(filter(None, (_batch_at(segment, at.start() - MAGIC_AT) for at in headers)), None)


def with_new_header(stored: bytes, offset: int) -> bytes:
    """Returns stored bytes as one batch that begins at an offset; nothing if they fail its checksum."""
    if len(stored) < SIZE:
        return b""
    epoch = START.unpack_from(stored)[2]
    start = struct.pack(">qiib", offset, len(stored) - UNCOUNTED, epoch, MAGIC)
    return intact_batch(start + stored[CHECKSUM_AT:])


def claimed_count(stored: bytes) -> int:
    """Returns how many offsets the header of a damaged batch claims; 1 if it cannot have so many."""
    last_delta = START.unpack_from(stored)[-1] if len(stored) >= START.size else 0
    return last_delta + 1 if 0 <= last_delta < len(stored) else 1


def empty_batch(offsets: range, epoch: int) -> bytes:
    """Returns a batch without records that takes up these offsets, as compaction leaves one."""
    fields = (offsets.start, 0, epoch, MAGIC, 0, 0, len(offsets) - 1, -1, -1, -1, -1, -1, 0)
    return sealed(bytearray(WHOLE.pack(*fields)))


def is_original(copy: bytes, stored: bytes) -> bool:
    """Returns whether stored bytes are that batch after a change: its checksum or its content is left."""
    checksum = slice(CHECKSUM_AT, CHECKED_FROM)
    is_same = copy[checksum] == stored[checksum] or copy[CHECKED_FROM:] == stored[CHECKED_FROM:]
    return is_same and len(copy) == len(stored) and copy != stored


def offsets_text(damaged: Iterable[range]) -> list[str]:
    """Writes the offsets of batches for people."""
    return [f"{offsets[0]} to {offsets[-1]}" if len(offsets) > 1 else str(offsets[0]) for offsets in damaged]
