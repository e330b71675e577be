"""Repartitions a topic's records when their keys get another schema id.

The id is a part of a key's bytes, and producers choose the partition by them. The sorted records go into a
temporary file, in the same order each time, so that an interrupted restore can continue.
"""

import heapq
import os
import zlib
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, replace
from functools import lru_cache, partial
from typing import IO, NamedTuple

from messaging.admin.ledger import Ledger
from messaging.backup.restore.source import Chunk, SavedLog, SavedTopic
from messaging.kafka import batches, raw_records
from messaging.kafka.partitioning import KEY_HASHES
from messaging.kafka.raw_records import Content

Partitioner = Callable[[bytes], int]

_SOURCE = "dlq.source.partition"
_SAMPLE = 500
_MOSTLY = 0.75
_BATCH_BYTES = 256 * 1024


class _Record(NamedTuple):
    timestamp: int
    partition: int
    offset: int
    body: Content
    new_key: bytes
    """Empty if its key stays as it is."""
    codec: int


@dataclass(frozen=True, kw_only=True)
class KeyPlacement:
    """The partitioners for a topic's keys; each is None if no known one matches the saved records."""

    ids: Mapping[int, int]
    own: Partitioner | None
    of_stream: Partitioner | None = None
    """For a dead letter queue: a replay writes to the partition that a header names."""


def plan(saved: SavedTopic, ids: Mapping[int, int], stream_partitions: int = 0) -> KeyPlacement:
    """Recognize the partitioner by the newest keys of each partition: partitions may have been added."""
    own = {}
    of_stream = {}
    for number, log in saved.logs.items():
        batch = log.last_batch(log.end)
        if not batch:
            continue
        for record in [*batch.records()][-_SAMPLE:]:
            if record.key:
                own[bytes(record.key)] = number
                if (source := dict(record.headers).get(_SOURCE) or b"").isdigit():
                    of_stream[bytes(record.key)] = int(source)
    return KeyPlacement(
        ids=ids,
        own=_partitioner(own, len(saved.logs)),
        of_stream=_partitioner(of_stream, stream_partitions) if stream_partitions else None,
    )


def _partitioner(placed: Mapping[bytes, int], partitions: int) -> Partitioner | None:
    hits = [
        sum(digest(key) % partitions == number for key, number in placed.items()) for digest in KEY_HASHES
    ]
    digest = KEY_HASHES[hits.index(max(hits))]
    return (
        lru_cache(1 << 16)(lambda key: digest(key) % partitions)
        if max(hits) >= _MOSTLY * len(placed)
        else None
    )


def moved(saved: SavedTopic, move: KeyPlacement, file: IO[bytes]) -> SavedTopic:
    """Return the topic with its records in their new partitions, in the order of their times.

    A group continues at the first record that it has not read, so it may get some again that it had read.
    """
    spools = {number: _Spool(file) for number in saved.logs}
    groups: dict[str, dict[int, int]] = {group: {} for group in saved.groups}
    ledgers = {number: Ledger(0) for number in saved.logs} if saved.ledgers else {}
    # Merging keeps the order within each partition, and so that of each key, whatever the timestamps are.
    for record in heapq.merge(*(_records(number, log, move.ids) for number, log in saved.logs.items())):
        number = move.own(record.new_key) if move.own and record.new_key else record.partition
        spool = spools[number]
        body = record.body
        for group, offsets in saved.groups.items():
            if record.offset >= offsets.get(record.partition, 0):
                groups[group].setdefault(number, spool.end)
        if ledgers:
            old = saved.ledgers.get(record.partition)
            ledgers[number].mark(spool.end, done=bool(old and old.was_replayed(record.offset)))
        if move.of_stream and record.new_key:
            body = raw_records.with_header(body, _SOURCE, b"%d" % move.of_stream(record.new_key))
        spool.add(record.timestamp, body, record.codec)
    ends = {number: spool.end for number, spool in spools.items()}
    damaged = [log.damaged for log in saved.logs.values()]
    return replace(
        saved,
        logs={number: spool.log() for number, spool in spools.items()},
        groups={group: ends | offsets for group, offsets in groups.items()},
        ledgers=ledgers,
        is_moved=True,
        origin=f"{saved.origin} {zlib.crc32(repr((sorted(move.ids.items()), damaged)).encode())}",
    )


def _records(number: int, log: SavedLog, ids: Mapping[int, int]) -> Iterator[_Record]:
    for batch in log.batches(ahead=0):
        head = batch.head
        content = batch.content()
        changed = raw_records.bodies(raw_records.with_new_ids(content, ids, {}))
        for (offset, delta, body), (*_, new) in zip(raw_records.bodies(content), changed, strict=True):
            if head.base_offset + offset >= log.start:
                time = head.max_timestamp if head.timestamp_type else head.first_timestamp + delta
                key = raw_records.key_of(new)
                key = b"" if key == raw_records.key_of(body) else key
                yield _Record(time, number, head.base_offset + offset, body, key, head.compression_type)


class _Spool:
    """One new partition, in a file that all share."""

    def __init__(self, file: IO[bytes]) -> None:
        self._file = file
        self._chunks = list[Chunk]()
        self._waiting: list[tuple[int, Content]] = []
        self.end = self._size = self._codec = 0

    def add(self, timestamp: int, body: Content, codec: int) -> None:
        self._waiting.append((timestamp, body))
        self.end += 1
        self._size += len(body)
        self._codec = codec or self._codec
        if self._size >= _BATCH_BYTES:
            self._flush()

    def log(self) -> SavedLog:
        self._flush()
        self._file.flush()
        return SavedLog(0, self.end, self._chunks)

    def _flush(self) -> None:
        if records := self._waiting:
            first = self.end - len(records)
            data = batches.stored_at(first, records, self._codec)
            read = partial(os.pread, self._file.fileno(), len(data), self._file.tell())
            self._chunks.append(
                Chunk(first=first, next=self.end, size=len(data), count=len(records), read=read)
            )
            self._file.write(data)
        self._waiting = []
        self._size = 0
        self._codec = 0
