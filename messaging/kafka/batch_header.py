"""The header of a stored record batch, and its checksum. Pure.

Slow producers write one message a batch, so loops unpack only the fields that they need, in place.
"""

import struct
from mmap import mmap

from crc32c import crc32c

WHOLE = struct.Struct(">qiibIhiqqqhii")
"""Base offset, length, leader epoch, magic, checksum, attributes, last offset delta, first and highest
timestamp, producer id and epoch, sequence, and number of records."""
START = struct.Struct(">qIiBIxBi")
"""Base offset, length, leader epoch, magic, checksum, low byte of the attributes, last offset delta."""
BRIEF = struct.Struct(">qI9xhiqq14xi")
"""Base offset, length, attributes, last offset delta, first and highest timestamp, number of records."""
EXTENT = struct.Struct(">qI11xi")
"""Base offset, length and last offset delta."""
_NEWEST = struct.Struct(">8xI23xq")
"""Length and highest timestamp."""

SIZE = WHOLE.size
MAGIC = 2
LENGTH_AT, MAGIC_AT, CHECKSUM_AT, CODEC_AT, PRODUCER_AT, COUNT_AT = 8, 16, 17, 22, 43, 57
UNCOUNTED = 12
"""A batch's length leaves out so many bytes: its base offset, and the length itself."""
CHECKED_FROM = 21
"""The checksum covers a batch from its attributes on."""


def end_of(data: bytes | mmap, at: int) -> int:
    """Return where a batch ends by its length, which may be damaged."""
    return at + UNCOUNTED + int.from_bytes(data[at + LENGTH_AT : at + UNCOUNTED])


def checksum_of(data: bytes | bytearray | mmap, at: int, end: int) -> int:
    """Return the checksum that the batch between two positions should have."""
    return int(crc32c(data[at + CHECKED_FROM : end]))


def newest_timestamp(data: bytes) -> int:
    """Return the highest timestamp of some batches, from their headers."""
    at = newest = 0
    while at + _NEWEST.size <= len(data):
        length, timestamp = _NEWEST.unpack_from(data, at)
        at += UNCOUNTED + length
        newest = max(newest, timestamp)
    return newest


def sealed(batch: bytearray) -> bytes:
    """Return a batch with its length and checksum."""
    struct.pack_into(">i", batch, LENGTH_AT, len(batch) - UNCOUNTED)
    struct.pack_into(">I", batch, CHECKSUM_AT, crc32c(memoryview(batch)[CHECKED_FROM:]))
    return bytes(batch)
