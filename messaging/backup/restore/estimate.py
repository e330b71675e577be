"""Estimates the duration of a restore and the size of its result, from a few of the stored pieces."""

import time
from bisect import bisect
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from itertools import accumulate
from statistics import fmean
from typing import NamedTuple

from messaging.backup.restore.recent import Share
from messaging.backup.store import DamagedError, Store
from messaging.backup.store.layout import Piece
from messaging.kafka import batches

_SAMPLES = 6
_JOINED_BYTES = 1024 * 1024
"""How much of each sampled piece is prepared for Kafka."""
_HOST_BYTES_A_SECOND = 40e6
"""What the brokers of one host are assumed to store. They do not exist yet, so they cannot be measured."""
_REPLICATED_BYTES_A_SECOND = 20e6
"""The same if each batch waits for other replicas. Both are rounded from the benchmarks."""
_START_SECONDS = 1.0
"""A new cluster creates its topic of offsets first."""
_TOPIC_SECONDS = 0.3


class Estimate(NamedTuple):
    """What a restore takes."""

    seconds: float
    size: int
    """Bytes of one replica in Kafka. Joined batches are smaller than the saved ones."""


def of(store: Store, shares: Sequence[Share], replicas: float, hosts: int) -> Estimate:
    """Read and prepare a sample as the restore will, and extrapolate. Damage is left to the restore."""

    def read(piece: Piece) -> bytes:
        with suppress(DamagedError):
            return store.read(piece)
        return b""

    total = sum(share.size for share in shares)
    sample = _evenly(shares) if total else []
    distinct = [*dict.fromkeys(sample)]
    began = time.perf_counter()
    with ThreadPoolExecutor(_SAMPLES) as pool:
        contents = dict(zip(distinct, pool.map(read, distinct), strict=True))
    waited = time.perf_counter() - began
    measured = {piece: _prepared(data) for piece, data in contents.items() if data}
    seconds = _START_SECONDS + _TOPIC_SECONDS * len({share.topic for share in shares})
    size = total
    if rates := [measured[piece] for piece in sample if piece in measured]:
        preparing, growth = map(fmean, zip(*rates, strict=True))
        seconds += total * (preparing + waited / sum(map(len, contents.values())))
        size = round(total * growth)
    speed = hosts * (_REPLICATED_BYTES_A_SECOND if replicas > 1 else _HOST_BYTES_A_SECOND)
    return Estimate(seconds + size * replicas / speed, size)


def _evenly(shares: Sequence[Share]) -> list[Piece]:
    """Return pieces at equal distances in bytes, so that each topic counts by its size."""
    ends = [*accumulate(share.size for share in shares)]
    return [shares[bisect(ends, ends[-1] * (number + 0.5) / _SAMPLES)].piece for number in range(_SAMPLES)]


def _prepared(data: bytes) -> tuple[float, float]:
    """Return the seconds, and the bytes for Kafka, that a stored byte takes."""
    began = time.perf_counter()
    data = batches.beginning(data, _JOINED_BYTES)
    size = len(data)
    with suppress(batches.UnreadableError):
        size = sum(len(batch) for batch, _ in batches.pieces([data], 0, {}, {}))
    return (time.perf_counter() - began) / len(data), size / len(data)
