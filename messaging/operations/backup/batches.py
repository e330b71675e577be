"""Reads record batches as Kafka stores them, and prepares them for another log. Pure.

Large batches are copied with a new header. Small ones are joined, because a broker takes one batch at a time.
A batch is taken apart if it begins before the log does, has gaps after compaction, has timestamps set by its
topic, is above the topic's limit, or needs other schema ids; the broker compresses it again. Kafka-python
knows the batch format, cramjam the compression.
"""

import gzip
import struct
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import groupby
from typing import Any

import cramjam
from crc32c import crc32c
from kafka.record import MemoryRecords
from kafka.record.default_records import DefaultRecordBatch, DefaultRecordBatchBuilder

Headers = Sequence[tuple[str, bytes | None]]

_HEAD = DefaultRecordBatch.HEADER_STRUCT
_CODEC_AT = DefaultRecordBatch.ATTRIBUTES_OFFSET + 1
_LENGTH_AT, _PRODUCER_AT = 8, 43
_LARGE = 64 * 1024
"""Bytes from which a batch is sent in a request of its own."""
_MANY = 100
"""Records from which a batch is copied as a whole: taking it apart would take longer."""
_MOST = 512 * 1024
"""Bytes of records in an uncompressed batch, below the default limit of topics."""
_ANY_SIZE = 1 << 31
_FRAME = 64
"""Bytes that a codec puts around its blocks."""
_XERIAL = b"\x82SNAPPY\x00"
_WIRE_HEADER = 5
_ID_HEADERS = ("__key_schema_id", "__value_schema_id")
"""Confluent's headers, with a zero byte and an id, or with a 1 and a GUID that follows from the schema."""
_SCHEMA_HEADERS = tuple(
    {name, *(f"apicurio.{side}.{kind}" for kind in ("globalId", "contentId", "contentHash", "artifactId"))}
    for name, side in zip(_ID_HEADERS, ("key", "value"), strict=True)
)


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

    def records(self) -> Iterator[Any]:
        """Its records, as kafka-python reads them."""
        plain = bytearray(self.data[: _HEAD.size])
        plain[_CODEC_AT] &= ~DefaultRecordBatch.CODEC_MASK
        yield from DefaultRecordBatch(plain + self.content())

    def content(self) -> bytes:
        """Return the bytes of its records, uncompressed."""
        return bytes(_UNPACK[self.head.compression_type](self.data[_HEAD.size :]))


def split(data: bytes) -> Iterator[Batch]:
    """Yield the complete batches in a piece of a log."""
    at = 0
    for head in MemoryRecords(data):
        yield Batch(head, data[at : at + head.size_in_bytes])
        at += head.size_in_bytes


def committed(batches: Iterable[Batch], aborted: Iterable[tuple[int, int]]) -> Iterator[Batch]:
    """The batches that consumers see; `aborted` has producer and first offset of each aborted transaction."""
    begun = sorted(aborted, key=lambda transaction: transaction[1])
    aborting: set[int] = set()
    for batch in batches:
        head = batch.head
        while begun and begun[0][1] <= head.last_offset:
            aborting.add(begun.pop(0)[0])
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
    for batch in batches if count else ():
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


def pieces(
    batches: Iterable[Batch],
    start: int,
    keys: Mapping[int, int],
    values: Mapping[int, int],
    limit: int = _ANY_SIZE,
) -> Iterator[tuple[bytes, int]]:
    """Batches as a producer sends them, from `start` on, each with its number of records.

    `keys` and `values` have the new schema ids by the old ones. Only a single record may be above `limit`.
    """
    # The broker may compress a batch, which makes random data a little larger.
    most = min(_MOST, limit - limit // 16 - _FRAME)

    def goes_whole(batch: Batch) -> bool:
        is_worth_it = len(batch.data) >= _LARGE or batch.head.records_count >= _MANY
        is_same = not (batch.has_gaps or batch.head.timestamp_type or keys or values)
        return is_worth_it and is_same and batch.head.base_offset >= start and len(batch.data) <= limit

    for whole, members in groupby((batch for batch in batches if batch.head.next_offset > start), goes_whole):
        if whole:
            yield from ((_without_producer(batch), batch.head.records_count) for batch in members)
        else:
            yield from _joined(members, start, keys, values, most)


def _without_producer(batch: Batch) -> bytes:
    """Return the batch without its producer, transaction and offset."""
    head, content = batch.head, bytearray(batch.data)
    times = (head.first_timestamp, head.max_timestamp)
    kept = (head.compression_type, head.last_offset_delta, *times)
    _HEAD.pack_into(content, 0, 0, 0, -1, head.magic, 0, *kept, -1, -1, -1, head.records_count)
    return _checked(content)


def signed(data: bytes, producer: int, sequence: int) -> bytes:
    """Return the batch with a producer's id and sequence number, by which Kafka recognizes duplicates."""
    content = bytearray(data)
    struct.pack_into(">qhi", content, _PRODUCER_AT, producer, 0, sequence)
    return _checked(content)


def _checked(content: bytearray) -> bytes:
    """Return the batch with its length and checksum."""
    struct.pack_into(">i", content, _LENGTH_AT, len(content) - DefaultRecordBatch.AFTER_LEN_OFFSET)
    checksum = crc32c(memoryview(content)[DefaultRecordBatch.ATTRIBUTES_OFFSET :])
    struct.pack_into(">I", content, DefaultRecordBatch.CRC_OFFSET, checksum)
    return bytes(content)


def _built(builder: Any, most: int) -> bytes:
    """Return the finished batch, compressed if it is large: its topic may accept it in no other way."""
    plain = bytes(builder.build())
    if len(plain) <= most:
        return plain
    packed = bytearray(plain[: _HEAD.size] + bytes(cramjam.zstd.compress(plain[_HEAD.size :])))
    packed[_CODEC_AT] |= DefaultRecordBatch.CODEC_ZSTD
    return _checked(packed) if len(packed) < len(plain) else plain


def _joined(
    batches: Iterable[Batch], start: int, keys: Mapping[int, int], values: Mapping[int, int], most: int
) -> Iterator[tuple[bytes, int]]:
    builder, count = _new(most), 0
    for record in (record for batch in batches for record in batch.records() if record.offset >= start):
        key, headers = _with_new_id(record.key, record.headers, 0, keys)
        value, headers = _with_new_id(record.value, headers, 1, values)
        if builder.append(count, record.timestamp, key, value, headers) is None:  # the batch is full
            yield _built(builder, most), count
            builder, count = _new(most), 0
            builder.append(count, record.timestamp, key, value, headers)
        count += 1
    if count:
        yield _built(builder, most), count


def _new(most: int = _MOST) -> Any:
    return DefaultRecordBatchBuilder(
        magic=2,
        compression_type=0,
        is_transactional=False,
        producer_id=-1,
        producer_epoch=-1,
        base_sequence=-1,
        batch_size=most,
    )


def schema_header(headers: Headers, side: int) -> tuple[str, bytes | None] | None:
    """The header that names the schema of the key (0) or value (1); only Confluent's keeps its value."""
    for name, value in reversed(headers):
        if name in _SCHEMA_HEADERS[side]:
            return name, value if name == _ID_HEADERS[side] else None
    return None


def _with_new_id(
    data: bytes | None, headers: Headers, side: int, ids: Mapping[int, int]
) -> tuple[bytes | None, Headers]:
    """Return a key or value and the record's headers. If a header names the schema, the data has no id."""
    if not ids or not (headers and schema_header(headers, side)):
        return _renamed(data, ids), headers
    return data, [
        (name, _renamed(value, ids) if name == _ID_HEADERS[side] else value) for name, value in headers
    ]


def _renamed(data: bytes | None, ids: Mapping[int, int]) -> bytes | None:
    """Replace the schema id at the beginning of the data, if there is one."""
    if not ids or data is None or len(data) < _WIRE_HEADER or data[0]:
        return data
    old = int.from_bytes(data[1:_WIRE_HEADER], "big")
    return b"\0" + ids.get(old, old).to_bytes(4, "big") + data[_WIRE_HEADER:]


def _snappy(content: bytes) -> bytes:
    """Java's clients wrap snappy blocks in a frame of their own."""
    if not content.startswith(_XERIAL):
        return bytes(cramjam.snappy.decompress_raw(content))
    at, parts = 16, []
    while at < len(content):
        (length,) = struct.unpack_from(">i", content, at)
        parts.append(bytes(cramjam.snappy.decompress_raw(content[at + 4 : at + 4 + length])))
        at += 4 + length
    return b"".join(parts)


_UNPACK = (bytes, gzip.decompress, _snappy, cramjam.lz4.decompress, cramjam.zstd.decompress)
"""Decompression, by Kafka's number of the codec."""
