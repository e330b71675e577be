"""The newest value of each key of a topic, whatever the order in which its partitions are read. Pure.

Within a partition, the higher offset is newer. A key can be in several, as after partitions were added: then
the later timestamp wins. So a tombstone is remembered until no older value of its key can still arrive.

clients/node/src/table/newestValues.ts does the same.
"""

import struct
from collections import deque
from collections.abc import Iterator, Mapping
from typing import NamedTuple

KEY_BYTES = 200
"""The memory that each key is counted with, besides its own bytes and those of its value."""
_PLACE = struct.Struct("<iqq?")
"""Partition, offset, timestamp, and whether it is a tombstone. Packed, a key needs half the memory."""


class Entry(NamedTuple):
    """The newest record of a key."""

    partition: int
    offset: int
    timestamp: int
    value: bytes


class NewestValues:
    """One thread may add records while others read."""

    def __init__(self) -> None:
        self._newest: dict[bytes, bytes] = {}
        self._rivals: dict[bytes, tuple[bytes, ...]] = {}
        """The last record in each partition, for keys that are in several or have a tombstone."""
        self._tombstones: list[tuple[bytes, bytes]] = []
        self._marked: deque[tuple[float, list[tuple[bytes, bytes]]]] = deque()
        self.size = 0
        """The memory that it needs, in bytes."""
        self.has_moved_keys = False
        """Whether a key was seen in two partitions."""

    def __len__(self) -> int:
        return len(self._newest)

    def get(self, key: bytes) -> Entry | None:
        """None if the key has no value."""
        packed = self._newest.get(key)
        return None if packed is None else _entry(packed)

    def value(self, key: bytes) -> bytes | None:
        """The value of `get` alone, which takes a fraction of the time."""
        packed = self._newest.get(key)
        return None if packed is None else packed[_PLACE.size :]

    def entries(self) -> Iterator[tuple[bytes, Entry]]:
        """The keys that have a value at the time of the call."""
        return ((key, _entry(packed)) for key, packed in self._newest.copy().items())

    def put(self, key: bytes, value: bytes | None, partition: int, offset: int, timestamp: int) -> None:
        """Takes the next record of a partition; None is a tombstone."""
        packed = _PLACE.pack(partition, offset, timestamp, value is None) + (value or b"")
        old = self._newest.get(key)
        if value is None or key in self._rivals or (old and old[:4] != packed[:4]):
            others = [other for other in self._records_of(key) if other[:4] != packed[:4]]
            self.has_moved_keys |= bool(others)
            self._replace(key, [*others, packed])
            if value is None:
                self._tombstones.append((key, packed))
                self.size += KEY_BYTES
        else:
            self._newest[key] = packed
            self.size += len(packed) - len(old) if old else KEY_BYTES + len(key) + len(value)

    def trim(self, starts: Mapping[int, int]) -> None:
        """Forgets the records before these offsets, which Kafka has deleted."""

        def is_kept(packed: bytes) -> bool:
            partition, offset, _, _ = _PLACE.unpack_from(packed)
            return bool(offset >= starts.get(partition, 0))

        for key in [*(key for key, packed in self._newest.items() if not is_kept(packed)), *self._rivals]:
            self._replace(key, [*filter(is_kept, self._records_of(key))])

    def forget_tombstones(self, now: float, read_until: float) -> None:
        """Takes the word that all records are read that were written before the time `read_until`."""
        if self._tombstones:
            self._marked.append((now, self._tombstones))
            self._tombstones = []
        while self._marked and self._marked[0][0] < read_until:
            for key, packed in self._marked.popleft()[1]:
                self.size -= KEY_BYTES
                if self._rivals.get(key) == (packed,):
                    self._replace(key, [])

    def _records_of(self, key: bytes) -> tuple[bytes, ...]:
        return self._rivals.get(key) or ((self._newest[key],) if key in self._newest else ())

    def _replace(self, key: bytes, records: list[bytes]) -> None:
        each = KEY_BYTES + len(key) - _PLACE.size
        self.size += sum(each + len(new) for new in records)
        self.size -= sum(each + len(old) for old in self._records_of(key))
        winner = max(records, key=_age, default=None)
        if winner is None or _PLACE.unpack_from(winner)[3]:
            self._newest.pop(key, None)
        else:
            self._newest[key] = winner
        if len(records) > (key in self._newest):
            self._rivals[key] = tuple(records)
        else:
            self._rivals.pop(key, None)


def _entry(packed: bytes) -> Entry:
    partition, offset, timestamp, _ = _PLACE.unpack_from(packed)
    return Entry(partition, offset, timestamp, packed[_PLACE.size :])


def _age(packed: bytes) -> tuple[int, int]:
    partition, _, timestamp, _ = _PLACE.unpack_from(packed)
    return timestamp, partition
