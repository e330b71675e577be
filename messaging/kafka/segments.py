"""Checks the record batches of a log segment against their checksums. Pure."""

import struct
from collections.abc import Collection, Iterable
from dataclasses import dataclass, field

from crc32c import crc32c

_HEAD = struct.Struct(">qi4xbI2xi")
"""Base offset, length, magic, checksum and last offset delta."""
_BEFORE_LENGTH = 12
_BEFORE_CHECKED = 21
_LEAST_BYTES = 61
_MOST_BYTES = 1 << 28
_MAGIC = 2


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


def scan(chunks: Iterable[bytes], first: int, positions: Collection[int] = ()) -> Scan:
    """Reads batches whose offsets begin at `first` or later, as far as their headers can be followed."""
    result = Scan(end=first)
    data = bytearray()
    passed = 0
    for chunk in chunks:
        data += chunk
        at = 0
        while len(data) - at >= _HEAD.size:
            base, length, magic, checksum, last_delta = _HEAD.unpack_from(data, at)
            size = _BEFORE_LENGTH + length
            # The checksum covers none of these three.
            if magic != _MAGIC or not _LEAST_BYTES <= size <= _MOST_BYTES or base < result.end:
                result.damaged.append(range(result.end, result.end + 1))
                return result
            if len(data) - at < size:
                break
            if passed + at in positions:
                result.starts[passed + at] = base
            if crc32c(data[at + _BEFORE_CHECKED : at + size]) == checksum:
                result.end = base + last_delta + 1
            else:
                result.damaged.append(range(base, base + 1 + min(max(last_delta, 0), size)))
                result.end = base + 1
            at += size
        del data[:at]
        passed += at
    result.is_cut = bool(data)
    return result


def offsets_text(damaged: Iterable[range]) -> list[str]:
    """Writes the offsets of batches for people."""
    return [f"{offsets[0]} to {offsets[-1]}" if len(offsets) > 1 else str(offsets[0]) for offsets in damaged]
