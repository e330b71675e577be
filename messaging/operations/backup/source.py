"""What a restore reads: an archive or a point of a continuous backup, in the same form."""

import threading
from collections import deque
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from concurrent.futures import Future, ThreadPoolExecutor
from dataclasses import dataclass
from functools import cached_property, partial
from typing import Any

from messaging.admin.model import PartitionId
from messaging.operations.backup import batches, records, snapshot
from messaging.operations.backup.archive import Reader
from messaging.operations.backup.batches import Batch

_AHEAD = 4
"""Chunks of a partition that are read at the same time, as a store may be far away."""
_AHEAD_BYTES = 32 * 1024 * 1024


@dataclass(frozen=True, kw_only=True)
class Chunk:
    """Whole batches of a partition, with the offsets from `first` to before `next`."""

    first: int
    next: int
    size: int
    read: Callable[[], bytes]
    count: int | None = None
    """Number of its records, if that is known without reading them."""
    latest: int | None = None
    """Its highest timestamp, if that is known."""


class SavedLog:
    """The records of one partition, from `start` to before `end`. Counting reads as few chunks as it can."""

    def __init__(self, start: int, end: int, chunks: Iterable[Chunk]) -> None:
        """The first and last chunk may have more records, which do not count."""
        self.start, self.end = start, end
        self._chunks = [chunk for chunk in chunks if chunk.next > start and chunk.first < end]

    @cached_property
    def total(self) -> int:
        """Number of its records."""
        return sum(self._counts)

    @cached_property
    def _counts(self) -> list[int]:
        return [
            chunk.count
            if chunk.count is not None and self.start <= chunk.first and chunk.next <= self.end
            else self._count(self._batches(chunk, chunk.read()), self._first(chunk), self.end)
            for chunk in self._chunks
        ]

    def batches(self, offset: int = 0) -> Iterator[Batch]:
        """Yield the batches from the chunk with an offset on."""
        waiting: deque[tuple[Chunk, Future[bytes]]] = deque()
        with ThreadPoolExecutor(_AHEAD) as pool:
            for chunk in self._chunks:
                if chunk.next > offset:
                    waiting.append((chunk, pool.submit(chunk.read)))
                while len(waiting) > 1 and (
                    len(waiting) > _AHEAD or sum(each.size for each, _ in waiting) > _AHEAD_BYTES
                ):
                    oldest, data = waiting.popleft()
                    yield from self._batches(oldest, data.result())
            for chunk, data in waiting:
                yield from self._batches(chunk, data.result())

    def offsets(self) -> Iterator[int]:
        """Yield the offset of each record."""
        every = (record.offset for batch in self.batches() for record in batch.records())
        return (offset for offset in every if self.start <= offset < self.end)

    def counts_before(self, offsets: Iterable[int]) -> dict[int, int]:
        """Return how many records come before each of these offsets."""
        counts = dict.fromkeys(offsets, 0)
        for chunk, count in zip(self._chunks, self._counts, strict=True):
            first, end = self._first(chunk), min(chunk.next, self.end)
            is_cut = any(first < offset < end for offset in counts)
            stored = [*self._batches(chunk, chunk.read())] if is_cut else []
            for offset in counts:
                counts[offset] += count if offset >= end else self._count(stored, first, offset)
        return counts

    def offset_after(self, count: int) -> int:
        """Return the offset after the first `count` records."""
        for chunk, within in zip(self._chunks, self._counts, strict=True):
            if 0 < count <= within:
                return batches.offset_after(self._batches(chunk, chunk.read()), self._first(chunk), count)
            count -= within
        return self.start

    def count_older(self, timestamp: int) -> int:
        """Return how many records are older, up to the first chunk that has none: retention stops there."""
        total = 0
        for chunk, within in zip(self._chunks, self._counts, strict=True):
            if not within or (chunk.latest is not None and chunk.latest < timestamp):
                total += within
                continue
            stored = self._batches(chunk, chunk.read())
            old = (batch for batch in stored if batch.head.max_timestamp < timestamp)
            if not (count := self._count(old, self._first(chunk), self.end)):
                break
            total += count
        return total

    def _first(self, chunk: Chunk) -> int:
        return max(self.start, chunk.first)

    def _batches(self, chunk: Chunk, data: bytes) -> Iterator[Batch]:
        """Yield a chunk's batches, without records that belong to its neighbours or are outside the range."""
        first, end = self._first(chunk), min(chunk.next, self.end)
        for batch in batches.split(data):
            if first <= batch.head.base_offset and batch.head.next_offset <= end:
                yield batch
            elif first < batch.head.next_offset and batch.head.base_offset < end:
                yield from batches.cut(batch, first, end)

    @staticmethod
    def _count(stored: Iterable[Batch], start: int, end: int) -> int:
        return sum(batches.count_before(batch, start, end) for batch in stored)


@dataclass(frozen=True, kw_only=True)
class Source:
    """The content of a backup; its documents have the form of an archive's members."""

    cluster_id: str
    topics: Sequence[dict[str, Any]]
    quotas: Sequence[dict[str, Any]]
    subjects: Sequence[dict[str, Any]]
    deleted: Sequence[dict[str, Any]]
    groups: Mapping[str, Sequence[Sequence[Any]]]
    replays: Sequence[Sequence[Any]]
    log: Callable[[PartitionId], SavedLog]
    """Returns the records of one of the `partitions`."""
    partitions: Sequence[PartitionId]
    warnings: Sequence[tuple[str, str]] = ()
    """What the backup lacks: a sentence, after the topic that it is about, if any."""
    has_records: bool = True
    moment: int | None = None
    """The time of a point in ms; None for an archive."""


def of_archive(archive: Reader) -> Source:
    """Return the content of a backup's file."""
    about, lock = snapshot.about(archive), threading.Lock()
    starts = {(topic, number): start for topic, number, start, _ in about["partitions"]}

    def read(name: str) -> bytes:
        with lock:
            return archive.read(name)

    def log(partition: PartitionId) -> SavedLog:
        chunks: list[Chunk] = []
        for name in archive.names(f"{records.RECORDS}/{partition[0]}/{partition[1]}"):
            # The first batch after a gap may begin before its member's name says.
            first, following = chunks[-1].next if chunks else 0, int(name.rpartition("-")[2])
            chunks.append(
                Chunk(first=first, next=following, size=archive.size(name), read=partial(read, name))
            )
        return SavedLog(starts[partition], chunks[-1].next if chunks else 0, chunks)

    return Source(
        cluster_id=about["asked"]["clusterId"],
        has_records=about["asked"]["records"],
        topics=archive.document(snapshot.TOPICS),
        quotas=archive.document(snapshot.QUOTAS),
        subjects=archive.document(snapshot.SCHEMAS),
        deleted=archive.document(snapshot.DELETED, []),
        groups=archive.document(snapshot.GROUPS),
        replays=archive.document(snapshot.REPLAYS, []),
        partitions=list(starts),
        log=log,
        warnings=[(gap["topic"], records.explain(gap)) for gap in records.lost(archive.members)],
    )
