"""Reads record batches as Kafka stores them, and prepares them for another log. Pure.

Large batches are copied with a new header. Small ones are joined, because a broker takes one batch at a time.
A batch is also taken apart if it begins before the log does, has gaps after compaction, has timestamps set by
its topic, or is above the topic's limit. Kafka-python reads the headers of batches, cramjam compresses.

Slow producers write one message a batch, and an object for each costs more than all other work. So the
functions that a restore calls for every batch take the bytes of many, and read the headers in place.
"""

import gzip
import math
import struct
import zlib
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

import cramjam
from kafka.record import MemoryRecords
from kafka.record.default_records import DefaultRecordBatch

from messaging.errors import MessagingError
from messaging.kafka import raw_records
from messaging.kafka.batch_header import (
    BRIEF,
    CODEC_AT,
    COUNT_AT,
    EXTENT,
    LENGTH_AT,
    PRODUCER_AT,
    SIZE,
    UNCOUNTED,
    WHOLE,
    sealed,
)
from messaging.kafka.raw_records import ID_HEADERS, SCHEMA_HEADERS, Content

Headers = Sequence[tuple[str, bytes | None]]

_CODEC = DefaultRecordBatch.CODEC_MASK
_APPEND_TIME = DefaultRecordBatch.TIMESTAMP_TYPE_MASK
_LARGE = 64 * 1024
"""A batch of at least this size is sent in a request of its own."""
_MANY = 1000
"""A batch with at least this many records is copied whole: taking it apart would take longer."""
_MOST = 512 * 1024
"""Bytes of records in an uncompressed batch, below the default limit of topics."""
_ANY_SIZE = 1 << 31
_DELETE_HORIZON = 0x40
"""The attribute of a batch that compaction has given a time for the removal of its tombstones."""
_FRAME = 64
"""Bytes that a codec puts around its blocks."""
_XERIAL = b"\x82SNAPPY\x00"
_SNAPPY = DefaultRecordBatch.CODEC_SNAPPY
_ZSTD = DefaultRecordBatch.CODEC_ZSTD


class UnreadableError(MessagingError):
    """A saved batch is damaged, so its messages cannot be restored."""


@dataclass(frozen=True, slots=True)
class Batch:
    """A record batch."""

    head: Any
    """The header, as kafka-python reads it."""
    data: bytes

    @property
    def has_gaps(self) -> bool:
        """Whether compaction removed records from it."""
        return bool(self.head.records_count != self.head.last_offset_delta + 1)

    @property
    def checksum(self) -> int | None:
        """The batch's checksum, which is equal on all replicas; None once compaction has rewritten it."""
        return None if self.has_gaps or self.head.attributes & _DELETE_HORIZON else int(self.head.crc)

    def records(self) -> Iterator[Any]:
        """Its records, as kafka-python reads them."""
        plain = bytearray(self.data[:SIZE])
        plain[CODEC_AT] &= ~DefaultRecordBatch.CODEC_MASK
        yield from DefaultRecordBatch(plain + self.content())

    def content(self) -> bytes:
        """Return the bytes of its records, uncompressed."""
        return unpacked(self.head.attributes, self.data[SIZE:])


def unpacked(attributes: int, packed: bytes) -> bytes:
    """Return the records of a batch with these attributes, uncompressed."""
    try:
        return bytes(_UNPACK[attributes & _CODEC](packed))
    except (cramjam.DecompressionError, OSError, EOFError, zlib.error, struct.error, IndexError) as error:
        raise UnreadableError(f"a batch cannot be decompressed ({error})") from None


def split(data: bytes) -> Iterator[Batch]:
    """Yield the complete batches in a piece of a log."""
    at = 0
    for head in MemoryRecords(data):
        yield Batch(head, data[at : at + head.size_in_bytes])
        at += head.size_in_bytes


def committed(batches: Iterable[Batch], aborted: Iterable[tuple[int, int]]) -> Iterator[Batch]:
    """The batches that consumers see; `aborted` has producer and first offset of each aborted transaction."""
    upcoming = sorted(aborted, key=lambda transaction: transaction[1])
    aborting: set[int] = set()
    for batch in batches:
        head = batch.head
        while upcoming and upcoming[0][1] <= head.last_offset:
            aborting.add(upcoming.pop(0)[0])
        if head.is_control_batch:
            aborting.discard(head.producer_id)
        elif not (head.is_transactional and head.producer_id in aborting):
            yield batch


def lack_offsets(batches: Sequence[Batch], start: int) -> bool:
    """Return whether compaction removed records from a piece of a log that was read from `start` on."""
    for batch in batches:
        if batch.has_gaps or batch.head.base_offset > start:
            return True
        start = batch.head.next_offset
    return False


def offset_after(batches: Iterable[Batch], start: int, count: int) -> int:
    """Return the offset after the first `count` records from `start` on."""
    if not count:
        return start
    for batch in batches:
        if count > (within := count_before(batch, start, batch.head.next_offset)):
            count -= within
        else:
            return int([record.offset for record in batch.records() if record.offset >= start][count - 1]) + 1
    return start


def count_before(batch: Batch, start: int, offset: int) -> int:
    """Return how many of its records are at offsets from `start` to before `offset`."""
    if batch.has_gaps:
        return sum(start <= record.offset < offset for record in batch.records())
    return int(max(0, min(offset, batch.head.next_offset) - max(start, batch.head.base_offset)))


def cut(batch: Batch, start: int, end: int) -> Iterator[Batch]:
    """Return the batch with only its records from `start` to before `end`, as compaction would leave it."""
    head = batch.head
    kept = [
        raw_records.framed(offset, timestamp, body)
        for offset, timestamp, body in raw_records.bodies(batch.content())
        if start <= head.base_offset + offset < end
    ]
    content = bytearray(batch.data[:SIZE]) + b"".join(kept)
    content[CODEC_AT] &= ~DefaultRecordBatch.CODEC_MASK
    struct.pack_into(">i", content, COUNT_AT, len(kept))
    return split(sealed(content) if kept else b"")


def _heads(data: bytes) -> Iterator[tuple[int, int, tuple[int, ...]]]:
    """Yield where each complete batch begins and ends, and the fields of `BRIEF`."""
    at = 0
    size = len(data)
    last = size - BRIEF.size
    unpack = BRIEF.unpack_from
    while at <= last:
        head = unpack(data, at)
        if (end := at + UNCOUNTED + head[1]) > size:
            return
        yield at, end, head
        at = end


def within(data: bytes, start: int, end: int) -> bytes:
    """Return a piece of a log with only its records from `start` to before `end`."""
    kept = []
    at = copied = 0
    last = len(data) - SIZE
    unpack = EXTENT.unpack_from
    while at <= last:
        base, length, last_delta = unpack(data, at)
        following = at + UNCOUNTED + length
        if base < start or base + last_delta >= end:
            kept.append(data[copied:at])
            copied = following
            if start <= base + last_delta and base < end:
                kept += [part.data for batch in split(data[at:following]) for part in cut(batch, start, end)]
        at = following
    return b"".join((*kept, data[copied:]))


def beginning(data: bytes, size: int) -> bytes:
    """Return the fewest batches from the start of a piece that have `size` bytes, or else all."""
    return data[: next((end for _, end, _ in _heads(data) if end >= size), None)]


def count_in(data: bytes, older_than: float = math.inf) -> int:
    """Count the records of a piece of a log, or only those of batches that are older than a timestamp."""
    return sum(count for _, _, (_, _, _, _, _, newest, count) in _heads(data) if newest < older_than)


def last_before(data: bytes, offset: int) -> Batch | None:
    """Return the last batch of a piece that begins before an offset."""
    at = max((at for at, _, head in _heads(data) if head[0] < offset), default=len(data))
    return next(split(data[at:]), None)


def pooled(data: bytes) -> Iterator[Batch]:
    """Yield a piece's records in a few large batches, for a search. Offsets and timestamps are lost."""
    content = bytearray()
    total = 0
    for at, end, (_, _, attributes, _, _, _, count) in _heads(data):
        content += unpacked(attributes, data[at + SIZE : end])
        total += count
        if len(content) >= _LARGE:
            yield from split(_built(0, bytes(content), total, 0, 0))
            content.clear()
            total = 0
    if total:
        yield from split(_built(0, bytes(content), total, 0, 0))


def pieces(
    stored: Iterable[bytes],
    start: int,
    keys: Mapping[int, int],
    values: Mapping[int, int],
    limit: int = _ANY_SIZE,
) -> Iterator[tuple[bytes, int]]:
    """Yield batches ready to produce, from offset `start` on, each with its number of records.

    Each item of `stored` has whole batches. `keys` and `values` map old schema ids to new ones. Only a batch
    of one record may exceed `limit`.
    """
    # The broker may compress a batch, which makes random data a little larger.
    joined = _Joined(min(_MOST, limit - limit // 16 - _FRAME), keys, values)
    for data in stored:
        for at, end, (base, _, attributes, last_delta, first, newest, count) in _heads(data):
            if base + last_delta < start:
                continue
            stamp = attributes & _APPEND_TIME and newest
            is_large = end - at >= _LARGE or count >= _MANY
            if is_large and count == last_delta + 1 and not stamp and base >= start:
                whole = _whole(next(split(data[at:end])), keys, values)
                if len(whole) <= limit:
                    yield from joined.flush()
                    yield whole, count
                    continue
            content = data[at + SIZE : end]
            if codec := attributes & _CODEC:
                content = unpacked(codec, content)
            records = raw_records.only_body(content) if count == 1 else raw_records.bodies(content)
            for offset, delta, body in records:
                if base + offset >= start and (full := joined.add(stamp or first + delta, body, codec)):
                    yield from full
    yield from joined.flush()


def _whole(batch: Batch, keys: Mapping[int, int], values: Mapping[int, int]) -> bytes:
    """Return the batch without its producer, transaction and offset."""
    head = batch.head
    codec = head.compression_type
    packed = batch.data[SIZE:]
    if keys or values:
        content = batch.content()
        if (changed := raw_records.with_new_ids(content, keys, values)) != content:
            codec, packed = _packed(changed, codec, _MOST)
    return _built(codec, packed, head.records_count, head.first_timestamp, head.max_timestamp)


class _Joined:
    """Collects records into batches of at most `most` bytes."""

    def __init__(self, most: int, keys: Mapping[int, int], values: Mapping[int, int]) -> None:
        self._most = most
        self._ids = keys, values
        self._records: list[bytes] = []
        self._size = SIZE
        self._codec = self._first = self._newest = 0

    def add(self, timestamp: int, body: Content, codec: int) -> Sequence[tuple[bytes, int]]:
        """Take a record. Return the batch before it, if that is full."""
        records = self._records
        full: Sequence[tuple[bytes, int]] = ()
        record = raw_records.framed(len(records), timestamp - self._first, body)
        if not records or self._size + len(record) > self._most:
            full = self.flush()
            self._first = self._newest = timestamp
            record = raw_records.framed(0, 0, body)
        records.append(record)
        self._size += len(record)
        self._codec = codec or self._codec
        if timestamp > self._newest:  # noqa: PLR1730 - faster than max
            self._newest = timestamp
        return full

    def flush(self) -> Sequence[tuple[bytes, int]]:
        """Return the batch that is not full yet, if it has records."""
        if not (count := len(self._records)):
            return ()
        content = raw_records.with_new_ids(b"".join(self._records), *self._ids)
        codec, packed = _packed(content, self._codec, self._most - SIZE)
        self._records.clear()
        self._size = SIZE
        self._codec = 0
        return [(_built(codec, packed, count, self._first, self._newest), count)]


def _packed(content: Content, old_codec: int, most: int) -> tuple[int, bytes]:
    """Return codec and bytes. Compresses records that were compressed before, or exceed `most` bytes."""
    if old_codec == _ZSTD or len(content) > most:
        codec = _ZSTD
        packed = bytes(cramjam.zstd.compress(content))
    elif old_codec:
        codec = _SNAPPY
        packed = bytes(cramjam.snappy.compress_raw(content))
    else:
        return 0, bytes(content)
    return (codec, packed) if len(packed) < len(content) else (0, bytes(content))


def _built(codec: int, packed: bytes, count: int, first_timestamp: int, max_timestamp: int) -> bytes:
    head = WHOLE.pack(0, 0, -1, 2, 0, codec, count - 1, first_timestamp, max_timestamp, -1, -1, -1, count)
    return sealed(bytearray(head) + packed)


def stored_at(offset: int, records: Sequence[tuple[int, Content]], codec: int) -> bytes:
    """Build a stored batch that begins at `offset`. Each record is a timestamp and a body."""
    first = records[0][0]
    content = b"".join(raw_records.framed(at, time - first, body) for at, (time, body) in enumerate(records))
    data = _built(*_packed(content, codec, _MOST), len(records), first, max(time for time, _ in records))
    return struct.pack(">q", offset) + data[LENGTH_AT:]


def signed(data: bytes, producer: int, sequence: int) -> bytes:
    """Return the batch with a producer's id and sequence number, by which Kafka recognizes duplicates."""
    content = bytearray(data)
    struct.pack_into(">qhi", content, PRODUCER_AT, producer, 0, sequence)
    return sealed(content)


def schema_header(headers: Headers, side: int) -> tuple[str, bytes | None] | None:
    """Return the schema header of the key (0) or value (1). Its value is None unless it is Confluent's."""
    for name, value in reversed(headers):
        if name in SCHEMA_HEADERS[side]:
            return name, value if name == ID_HEADERS[side] else None
    return None


def _snappy(content: bytes) -> bytes:
    """Java's clients wrap snappy blocks in a frame of their own."""
    if not content.startswith(_XERIAL):
        return bytes(cramjam.snappy.decompress_raw(content))
    at = 16
    parts = []
    while at < len(content):
        (length,) = struct.unpack_from(">I", content, at)
        parts.append(bytes(cramjam.snappy.decompress_raw(content[at + 4 : at + 4 + length])))
        at += 4 + length
    return b"".join(parts)


_UNPACK = (bytes, gzip.decompress, _snappy, cramjam.lz4.decompress, cramjam.zstd.decompress)
"""Decompression, by Kafka's number of the codec."""
