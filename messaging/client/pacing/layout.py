"""Which partition a message will go to, and which lane and broker serve that partition. Pure."""

import struct
from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass
from functools import lru_cache

LANES = 5
"""A broker works on so many batches of one producer at a time."""
ANY = -1
"""Stands for the partition of messages that librdkafka may put anywhere, and for an unknown leader."""
_M = 0x5BD1E995
_SEED = 0x9747B28C
_BITS = 0xFFFFFFFF


@dataclass(frozen=True, kw_only=True, slots=True)
class Layout:
    """The leader and the lane of each partition of a topic."""

    leaders: tuple[int, ...]
    lanes: tuple[int, ...]

    def partition_of(self, key: bytes | None, given: int | None) -> int:
        """Predicts the choice of librdkafka's `murmur2_random`. A key always gets the same answer."""
        count = len(self.leaders)
        if given is not None:
            return given if given < count else ANY
        if key is None:
            return ANY if count > 1 else 0
        return murmur2(key) % count


class LaneDealer:
    """Deals the partitions of each leader out to the lanes in turn, across all topics."""

    def __init__(self) -> None:
        self._dealt: Counter[int] = Counter()
        self._lanes: dict[str, tuple[int, ...]] = {}

    def layout(self, topic: str, leaders: Sequence[int]) -> Layout:
        """Returns a topic's layout. A partition keeps its lane when its leader changes."""
        lanes = self._lanes.get(topic, ())
        lanes = self._lanes[topic] = (*lanes, *map(self._next_lane, leaders[len(lanes) :]))
        return Layout(leaders=tuple(leaders), lanes=lanes[: len(leaders)])

    def _next_lane(self, leader: int) -> int:
        self._dealt[leader] += 1
        return (self._dealt[leader] - 1) % LANES


@lru_cache(maxsize=16_384)
def murmur2(key: bytes) -> int:
    """Returns Kafka's hash of a key, without its sign bit."""
    words = len(key) // 4
    state = _SEED ^ len(key)
    for word in struct.unpack_from(f"<{words}I", key):
        mixed = word * _M & _BITS
        state = (state * _M ^ (mixed ^ mixed >> 24) * _M) & _BITS
    if rest := key[words * 4 :]:
        state = (state ^ int.from_bytes(rest, "little")) * _M & _BITS
    state = (state ^ state >> 13) * _M & _BITS
    return (state ^ state >> 15) & 0x7FFFFFFF
