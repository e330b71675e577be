"""What a restore reads: an archive or a point of a continuous backup, in the same form."""

import threading
import zlib
from collections import deque
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from concurrent.futures import Future, ThreadPoolExecutor
from dataclasses import dataclass, field
from functools import cache, cached_property, partial
from itertools import groupby
from operator import itemgetter
from typing import Any

from messaging.admin.ledger import Ledger
from messaging.backup import share_groups
from messaging.backup.archive import ends, members, records, snapshot
from messaging.backup.archive.archive import RECORDS, ArchiveReader
from messaging.backup.share_groups import ShareGroups
from messaging.kafka import batches
from messaging.kafka.batches import Batch, UnreadableError
from messaging.kafka.damage import RUNBOOK
from messaging.kafka.model import PartitionId
from messaging.texts.text import counted

CUT = " from:"
"""Marks the origin of a topic that is restored without its older messages."""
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

    def __init__(
        self, start: int, end: int, chunks: Iterable[Chunk], damaged: Sequence[tuple[int, int]] = ()
    ) -> None:
        """The first and last chunk may have more records, which do not count.

        `damaged` has the first and the next offset of each range that is left out.
        """
        self.start = start
        self.end = end
        self.damaged = damaged
        self._chunks = [chunk for chunk in chunks if chunk.next > start and chunk.first < end]

    @cached_property
    def total(self) -> int:
        """Number of its records."""
        return sum(self._counts)

    @property
    def size(self) -> int:
        """Bytes of its chunks."""
        return sum(chunk.size for chunk in self._chunks)

    @cached_property
    def _counts(self) -> list[int]:
        return [
            chunk.count
            if chunk.count is not None and self.start <= chunk.first and chunk.next <= self.end
            else batches.count_in(self._read(chunk))
            for chunk in self._chunks
        ]

    def batches(self, offset: int = 0, *, ahead: int = _AHEAD) -> Iterator[Batch]:
        """Yield the batches, starting with the chunk that holds `offset`. Prefetches `ahead` chunks."""
        for data in self.contents(offset, ahead=ahead):
            yield from batches.split(data)

    def contents(self, offset: int = 0, *, ahead: int = _AHEAD) -> Iterator[bytes]:
        """Yield the same batches as the bytes of each chunk."""
        waiting: deque[tuple[Chunk, Future[bytes]]] = deque()
        with ThreadPoolExecutor(_AHEAD) as pool:
            for chunk in self._chunks:
                if chunk.next > offset:
                    waiting.append((chunk, pool.submit(chunk.read)))
                while len(waiting) > ahead or (
                    len(waiting) > 1 and sum(queued.size for queued, _ in waiting) > _AHEAD_BYTES
                ):
                    oldest, data = waiting.popleft()
                    yield self._trimmed(oldest, data.result())
            for chunk, data in waiting:
                yield self._trimmed(chunk, data.result())

    def last_batch(self, offset: int) -> Batch | None:
        """Return the last batch that begins before an offset, or else the first one."""
        for chunk, count in reversed([*zip(self._chunks, self._counts, strict=True)]):
            if count and chunk.first < offset and (batch := batches.last_before(self._read(chunk), offset)):
                return batch
        return next(self.batches(ahead=0), None)

    def offsets(self) -> Iterator[int]:
        """Yield the offset of each record."""
        every = (record.offset for batch in self.batches() for record in batch.records())
        return (offset for offset in every if self.start <= offset < self.end)

    def counts_before(self, offsets: Iterable[int]) -> dict[int, int]:
        """Return how many records come before each of these offsets."""
        counts = dict.fromkeys(offsets, 0)
        for chunk, count in zip(self._chunks, self._counts, strict=True):
            first = self._first(chunk)
            end = min(chunk.next, self.end)
            is_cut = any(first < offset < end for offset in counts)
            data = chunk.read() if is_cut else b""
            for offset in counts:
                if offset >= end:
                    counts[offset] += count
                elif offset > first:
                    counts[offset] += batches.count_in(batches.within(data, first, offset))
        return counts

    def offset_after(self, count: int) -> int:
        """Return the offset after the first `count` records."""
        for chunk, within in zip(self._chunks, self._counts, strict=True):
            if 0 < count <= within:
                return batches.offset_after(batches.split(self._read(chunk)), self._first(chunk), count)
            count -= within
        return self.start

    def count_older_from(self, timestamp: int, offset: int) -> int:
        """Count those of the records of `count_older` that are at `offset` or later."""
        total = 0
        for chunk, count in self._older(timestamp):
            if self._first(chunk) >= offset:
                total += count
            elif count and offset < min(chunk.next, self.end):
                unread = batches.within(self._read(chunk), offset, chunk.next)
                total += batches.count_in(unread, older_than=timestamp)
        return total

    def count_older(self, timestamp: int) -> int:
        """Count the records older than `timestamp`. Like retention, stop at the first chunk without any."""
        return sum(count for _, count in self._older(timestamp))

    def _older(self, timestamp: int) -> Iterator[tuple[Chunk, int]]:
        for chunk, within in zip(self._chunks, self._counts, strict=True):
            if not within or (chunk.latest is not None and chunk.latest < timestamp):
                yield chunk, within
            elif count := batches.count_in(self._read(chunk), older_than=timestamp):
                yield chunk, count
            else:
                return

    def _first(self, chunk: Chunk) -> int:
        return max(self.start, chunk.first)

    def _read(self, chunk: Chunk) -> bytes:
        return self._trimmed(chunk, chunk.read())

    def _trimmed(self, chunk: Chunk, data: bytes) -> bytes:
        """Return a chunk's batches, without records of its neighbours or outside the range."""
        return batches.within(data, self._first(chunk), min(chunk.next, self.end))


@dataclass(frozen=True, kw_only=True)
class SavedTopic:
    """A saved topic's records, group offsets and replay ledgers, each by partition number."""

    logs: Mapping[int, SavedLog]
    groups: Mapping[str, Mapping[int, int]]
    ledgers: Mapping[int, Ledger]
    origin: str
    """Identifies the content, so that a restore continues only an earlier run with the same content."""
    moment: int | None
    has_records: bool = True
    is_moved: bool = False
    ids: tuple[Mapping[int, int], Mapping[int, int]] = ({}, {})
    """Maps old schema ids to new ones, for keys and for values."""
    share_groups: Collection[str] = ()
    """Which of the `groups` are share groups."""

    def unread_older(self, timestamp: int) -> dict[str, int]:
        """Return how many records older than `timestamp` each group has not read, without those with none."""
        count = cache(lambda number, offset: self.logs[number].count_older_from(timestamp, offset))
        counts = {
            group: sum(count(number, offsets.get(number, 0)) for number in self.logs)
            for group, offsets in self.groups.items()
        }
        return {group: unread for group, unread in counts.items() if unread}


def describe_damage(partition: PartitionId, first: int, following: int) -> str:
    """Describe a range of offsets that ``--skip-damaged`` leaves out. Not each offset must have a message."""
    offsets = f"offsets {first} to {following - 1} of {partition[0]}-{partition[1]}"
    return f"{offsets}, which are damaged in the backup: up to {counted(following - first, 'message')}"


@dataclass(frozen=True, kw_only=True)
class Source:
    """The content of a backup; its documents have the form of an archive's members."""

    cluster_id: str
    made_at: int
    topic_ids: Mapping[str, str]
    """Early archives have none, and neither have clusters before Kafka 2.8."""
    level: str | None
    """The registry's global compatibility level, which early backups lack."""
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
    """What the backup lacks, as pairs of a topic (or an empty string) and a sentence."""
    replaced: Collection[str] = ()
    """Names of deleted topics whose messages only earlier points have."""
    has_records: bool = True
    is_partial: bool = False
    """Whether it was made of chosen topics. It has all schemas anyway, since their records may use any."""
    moment: int | None = None
    """The time of a point in ms; None for an archive."""
    starts: Mapping[PartitionId, int] = field(default_factory=dict)
    """The first offset of each partition whose older messages are left out."""
    share_groups: ShareGroups | None = None
    """Their start offsets are among the `groups`, too. None if an earlier release has made the backup."""

    @cached_property
    def _numbers(self) -> dict[str, list[int]]:
        return {
            topic: [number for _, number in partitions]
            for topic, partitions in groupby(sorted(self.partitions), itemgetter(0))
        }

    def topic(self, name: str) -> SavedTopic:
        """Return the saved content of one topic."""
        groups = {
            group: {number: at for topic, number, at in rows if topic == name}
            for group, rows in self.groups.items()
        }
        starts = sorted((number, start) for (topic, number), start in self.starts.items() if topic == name)
        cut = f"{CUT}{zlib.crc32(repr(starts).encode())}" if starts else ""
        return SavedTopic(
            logs={number: self.log((name, number)) for number in self._numbers.get(name, ())},
            groups={group: offsets for group, offsets in groups.items() if offsets},
            ledgers={number: Ledger(*summary) for topic, number, *summary in self.replays if topic == name},
            origin=f"{name} {self.made_at}{cut}",
            moment=self.moment,
            has_records=self.has_records,
            share_groups={*(self.share_groups or ())},
        )


def of_archive(archive: ArchiveReader) -> Source:
    """Return the content of a backup's file."""
    about = snapshot.about(archive)
    lock = threading.Lock()
    intact: set[str] = set()
    left_out: dict[str, list[tuple[int, int]]] = {}
    starts = {(topic, number): start for topic, number, start, _ in about["partitions"]}

    def read(name: str) -> bytes:
        with lock:
            data = archive.read(name)
        if name not in intact:
            scan = members.scan(name, data, unpacks=archive.skips_damaged)
            if scan.damaged and not archive.skips_damaged:
                raise UnreadableError(f"{members.explain(name, scan.damaged[0])}. See {RUNBOOK}")
            left_out[name] = [(damaged.first, damaged.next or 0) for damaged in scan.damaged]
            if scan.intact != data:
                return scan.intact
            intact.add(name)
        return data

    # Earlier releases left out a partition that had no leader.
    topics = archive.document(snapshot.TOPICS)
    absent = {
        (topic["name"], number) for topic in topics for number in range(topic["partitions"])
    } - starts.keys()
    starts |= dict.fromkeys(absent, 0)
    warnings = [
        (name, f"{name}-{number} is not in the backup: it had no leader") for name, number in sorted(absent)
    ]

    warnings += ends.doubts(about)
    shares = archive.document(snapshot.SHARE_GROUPS) if snapshot.SHARE_GROUPS in archive.members else None

    def log(partition: PartitionId) -> SavedLog:
        chunks: list[Chunk] = []
        damaged = []
        end = 0
        for name in archive.names(f"{RECORDS}/{partition[0]}/{partition[1]}"):
            first, following = members.offsets(name)
            if name in archive.damaged:
                damaged.append((first, following))
            else:  # the first batch after a gap may begin before its member's name says
                size = archive.size(name)
                chunks.append(Chunk(first=end, next=following, size=size, read=partial(read, name)))
                if archive.skips_damaged and name not in left_out:
                    read(name)
                damaged += left_out.get(name, ())
            end = following
        return SavedLog(starts[partition], end, chunks, damaged)

    return Source(
        cluster_id=about["asked"]["clusterId"],
        made_at=about["madeAt"],
        topic_ids=about.get("topicIds", {}),
        level=archive.document(snapshot.REGISTRY, {}).get("compatibility"),
        has_records=about["asked"]["records"],
        is_partial=bool(about["asked"].get("chosen")),
        topics=topics,
        quotas=archive.document(snapshot.QUOTAS),
        subjects=archive.document(snapshot.SCHEMAS),
        deleted=archive.document(snapshot.DELETED, []),
        groups=archive.document(snapshot.GROUPS) | share_groups.offsets(shares),
        share_groups=shares,
        replays=archive.document(snapshot.REPLAYS, []),
        partitions=list(starts),
        log=log,
        warnings=warnings + [(gap["topic"], records.explain(gap)) for gap in records.lost(archive.members)],
    )
