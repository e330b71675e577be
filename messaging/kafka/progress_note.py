"""What a consumer with `concurrency` has finished beyond its committed offset, as a commit's metadata. Pure.

docs/internals/clients.md defines the format, which both clients read and write. It names keys, not only
offsets, because compaction can remove a key's first unfinished message.
"""

import base64
import re
import struct
import zlib
from collections.abc import Mapping
from dataclasses import dataclass, field

MOST_KEYS = 370
"""So many fit into the 4,096 bytes that Kafka allows for a commit's metadata."""
BUDGET = 400_000
"""Bytes for all notes of a consumer. Kafka writes a commit as one batch, by default of at most 1 MiB."""
_FRAME = 50
"""Bytes of a note besides its keys, at most."""
_ENTRY = struct.Struct(">II")
"""The distance of a key's first unfinished message from the committed offset, and the key's hash."""
_FARTHEST = 2**32 - 1
_FORMAT = re.compile(r"keys1 ([0-9]{1,19}) ([0-9]{1,19}) ([A-Za-z0-9+/]*={0,2})\x00?")
"""confluent-kafka sends the zero byte that ends its text, too."""


@dataclass(frozen=True, slots=True)
class Progress:
    """A group's progress in one partition."""

    offset: int
    """The committed offset: every message before it is finished."""
    done_to: int
    """The messages before this offset are finished, too, except those of `unfinished`."""
    unfinished: Mapping[int, int] = field(default_factory=dict)
    """For the hash of each key with unfinished messages before `done_to`, the offset of the first."""

    def is_finished(self, key: bytes | None, offset: int) -> bool:
        """Whether the message at an offset from `self.offset` on needs no more work."""
        return offset < self.done_to and offset < self.unfinished.get(key_hash(key, offset), self.done_to)

    def note(self, most_keys: int = MOST_KEYS) -> str:
        """The commit's metadata; empty if the offset says everything. What does not fit counts as unread."""
        entries = sorted((first, key) for key, first in self.unfinished.items())
        done_to = min(self.done_to, self.offset + _FARTHEST, *(first for first, _ in entries[most_keys:]))
        if done_to <= self.offset or not most_keys:
            return ""
        keys = b"".join(_ENTRY.pack(first - self.offset, key) for first, key in entries if first < done_to)
        return f"keys1 {self.offset} {done_to} {base64.b64encode(keys).decode()}"


def keys_per_note(partitions: int) -> int:
    """How many keys each note may list, so that those of so many partitions fit into `BUDGET`."""
    base64_bytes = BUDGET // max(1, partitions) - _FRAME
    return max(0, min(MOST_KEYS, base64_bytes * 3 // 4 // _ENTRY.size))


def key_hash(key: bytes | None, offset: int) -> int:
    """Identifies a key in a note. A message without a key counts as a key of its own."""
    return zlib.crc32(b"\0%d" % offset if key is None else key)


def read(offset: int, metadata: str | None) -> Progress:
    """Reads a commit. Other clients' metadata, and a note for another offset, are ignored."""
    plain = Progress(offset, offset)
    words = _FORMAT.fullmatch(metadata or "")
    if not words or int(words[1]) != offset or int(words[2]) <= offset:
        return plain
    try:
        entries = sorted(_ENTRY.iter_unpack(base64.b64decode(words[3], validate=True)), reverse=True)
    except (ValueError, struct.error):
        return plain
    return Progress(offset, int(words[2]), {key: offset + distance for distance, key in entries})
