"""Finds the damaged batches in a piece of a log. Pure.

Kafka's CRC-32C covers a batch from its attributes on. A wrong length fails it, too, but a wrong base offset
shows only in the order of the batches.
"""

import struct
import zlib
from dataclasses import dataclass
from typing import NamedTuple

from crc32c import crc32c

from messaging.kafka import batches
from messaging.kafka.batch_header import CHECKED_FROM, MAGIC, SIZE, START, UNCOUNTED, checksum_of, end_of
from messaging.kafka.model import PartitionId

RUNBOOK = "docs/runbooks/disks.md#a-batch-is-damaged"
CHECKSUM = "Kafka's checksum (CRC-32C) does not match"
ORDER = "a batch's offsets are out of order"
COMPRESSION = "a batch cannot be decompressed"

_OLD_HEAD = struct.Struct(">8xIIB")
"""Of a message of Kafka before 0.11: length, CRC-32 and magic."""


class DamagedRange(NamedTuple):
    """Offsets whose batches cannot be trusted."""

    first: int
    next: int | None
    """Where the next intact batch begins; None if none follows in the piece."""
    reason: str

    @property
    def offsets(self) -> str:
        """Its offsets, as words."""
        if self.next in {None, self.first + 1}:
            return f"offset {self.first}"
        return f"offsets {self.first} to {(self.next or 0) - 1}"


@dataclass(frozen=True, slots=True)
class ReplicaDamage:
    """A damaged range in the replica of one broker."""

    partition: PartitionId
    broker: int | None
    damaged: DamagedRange

    def __str__(self) -> str:
        topic, number = self.partition
        return (
            f"{topic}-{number} is damaged at {self.damaged.offsets} on broker {self.broker}: "
            f"{self.damaged.reason}"
        )


class Scan(NamedTuple):
    """A piece of a log, divided into what is intact and what is not."""

    intact: bytes
    damaged: list[DamagedRange]
    cut_off: int | None = None
    """The base offset of an incomplete batch at the end."""


class _Extent(NamedTuple):
    """Where a batch lies in a piece, its offsets, and why it is damaged, if so."""

    at: int
    stop: int
    base: int = 0
    next: int = 0
    fault: str = ""


def of_response(data: bytes, start: int) -> Scan:
    """Check what a broker has returned from offset `start` on. Its last batch may be cut off."""
    stop = _intact_until(data, None)
    if _is_cut_off(data, stop):
        has_base = len(data) - stop >= UNCOUNTED
        return Scan(data[:stop], [], struct.unpack_from(">q", data, stop)[0] if has_base else None)
    return _divided(data, _extents(data, unpacks=False), start, None)


def of_saved(data: bytes, start: int, end: int, *, unpacks: bool = False) -> Scan:
    """Check whole batches with offsets from `start` to before `end`. With `unpacks`, also decompress them."""
    if not unpacks and _intact_until(data, end) == len(data):
        return Scan(data, [])
    extents = _extents(data, unpacks=unpacks)
    if (stop := extents[-1].stop if extents else 0) < len(data):
        extents.append(_Extent(stop, len(data), fault=CHECKSUM))
    return _divided(data, extents, start, end)


def has_old_format(data: bytes) -> bool:
    """Return whether a piece begins with an intact message in the format of Kafka before 0.11."""
    if len(data) < _OLD_HEAD.size:
        return False
    length, checksum, magic = _OLD_HEAD.unpack_from(data)
    return bool(magic < MAGIC and zlib.crc32(data[_OLD_HEAD.size - 1 : UNCOUNTED + length]) == checksum)


def _intact_until(data: bytes, end: int | None) -> int:
    """Return the number of bytes before the first batch that is damaged or cut off. Builds no objects."""
    at = following = 0
    size = len(data)
    last = size - SIZE
    unpack = START.unpack_from
    while at <= last:
        base, length, _, magic, checksum, _, last_delta = unpack(data, at)
        stop = at + UNCOUNTED + length
        if stop > size or base < following or magic != MAGIC or stop - at < SIZE:
            break
        following = base + last_delta + 1
        if crc32c(data[at + CHECKED_FROM : stop]) != checksum or (end is not None and following > end):
            break
        at = stop
    return at


def _is_cut_off(data: bytes, at: int) -> bool:
    """Return whether the bytes from `at` on are less than the batch that they begin."""
    return end_of(data, at) > len(data)


def _extents(data: bytes, *, unpacks: bool) -> list[_Extent]:
    """Follow the batches' lengths, and check each batch by itself."""
    extents: list[_Extent] = []
    at = 0
    while not _is_cut_off(data, at):
        stop = end_of(data, at)
        if stop - at < SIZE:  # nothing says where the next batch begins
            return [*extents, _Extent(at, len(data), fault=CHECKSUM)]
        base, _, _, magic, checksum, attributes, last_delta = START.unpack_from(data, at)
        fault = ORDER if base < 0 else ""
        if magic != MAGIC or checksum_of(data, at, stop) != checksum:
            fault = CHECKSUM
        elif unpacks:
            try:
                batches.unpacked(attributes, data[at + SIZE : stop])
            except batches.UnreadableError:
                fault = COMPRESSION
        extents.append(_Extent(at, stop, base, base + last_delta + 1, fault))
        at = stop
    return extents


def _divided(data: bytes, extents: list[_Extent], start: int, end: int | None) -> Scan:
    """Return the intact batches, and the offsets between them wherever a batch was left out."""
    kept = []
    damaged = []
    following = start
    fault = ""
    for extent in _ordered(extents, start, end):
        if extent.fault:
            fault = fault or extent.fault
            continue
        if fault and following < extent.base:
            damaged.append(DamagedRange(following, extent.base, fault))
        kept.append(data[extent.at : extent.stop])
        following = max(following, extent.next)
        fault = ""
    if fault and (end is None or following < end):
        damaged.append(DamagedRange(following, end, fault))
    return Scan(b"".join(kept), damaged)


def _ordered(extents: list[_Extent], start: int, end: int | None) -> list[_Extent]:
    """Return the extents, with a fault in each whose offsets do not fit between its neighbours'."""
    checked = list(extents)
    sound: list[int] = []
    for index, extent in enumerate(extents):
        if extent.fault:
            continue
        if sound and extent.base < (previous := checked[sound[-1]]).next:
            before = checked[sound[-2]].next if len(sound) > 1 else start
            # The earlier batch is the wrong one if it follows a gap, and would fit before this one.
            fits = extent.base - before >= previous.next - previous.base
            is_before_start = len(sound) == 1 and extent.base <= start < extent.next
            if previous.base <= before or not (fits or is_before_start):
                checked[index] = extent._replace(fault=ORDER)
                continue
            checked[sound.pop()] = previous._replace(fault=ORDER)
        if end is not None and extent.next > end:
            checked[index] = extent._replace(fault=ORDER)
        else:
            sound.append(index)
    return checked
