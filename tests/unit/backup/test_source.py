"""Generated logs in chunks: counts, offsets and the records that a restore sends agree with a plain list."""

import random
from collections import Counter
from types import SimpleNamespace

import pytest
from kafka.record.default_records import DefaultRecordBatchBuilder

from messaging.backup.restore.source import Chunk, SavedLog, SavedTopic
from messaging.kafka import batches
from messaging.operations.recovery import plan
from tests.support.stores import batch
from tests.unit.backup.log_batches import read

OLD_ID = b"\0\0\0\0\7"
NEW_ID = b"\0\0\0\1\0"


def generated(chance, reads):
    """Return chunks with holes, several codecs and times in any order, and their records by offset."""
    chunks = []
    records = {}
    offset = chance.randrange(50)
    for _ in range(chance.randint(1, 8)):
        first = offset
        data = b""
        before = len(records)
        for _ in range(chance.randint(0, 3)):
            builder = DefaultRecordBatchBuilder(2, chance.choice([0, 1]), False, -1, -1, -1, 1 << 24)
            deltas = (
                sorted(chance.sample(range(12), 5))
                if chance.random() < 0.3
                else range(chance.choice([1, 70]))
            )
            deltas = deltas[-1:] if chance.random() < 0.15 else deltas
            for delta in deltas:
                value = chance.choice(
                    [None, b"", OLD_ID, OLD_ID + chance.randbytes(chance.choice([1, 6000]))]
                )
                headers = chance.choice([[], [("é", None), ("h", b"x" * 70)]])
                record = (chance.randrange(1 << 42), chance.choice([None, b"", OLD_ID]), value, headers)
                builder.append(delta, *record)
                records[offset + delta] = record
            data += offset.to_bytes(8, "big") + bytes(builder.build())[8:]
            offset += deltas[-1] + 1 + chance.choice([0, 0, 2])
        offset += 1

        def content(first=first, data=data):
            reads[first] += 1
            return data

        chunks.append(
            Chunk(first=first, next=offset, size=len(data), count=len(records) - before, read=content)
        )
    return chunks, records


@pytest.mark.parametrize("seed", range(25))
def test_saved_log_is_counted_correctly_and_can_be_resumed_at_any_record(seed):
    chance = random.Random(seed)  # noqa: S311
    chunks, records = generated(chance, Counter())
    start, end = sorted(chance.randrange(chunks[-1].next + 5) for _ in range(2))
    kept = [offset for offset in records if start <= offset < end]
    saved = SavedLog(start, end, chunks)
    committed = [chance.randrange(end + 9) for _ in range(9)]

    assert (saved.total, [*saved.offsets()]) == (len(kept), kept)
    assert saved.counts_before(committed) == {at: sum(offset < at for offset in kept) for at in committed}
    done = chance.randint(0, len(kept))
    following = saved.offset_after(done)
    limit = chance.choice([20_000, 1_000_000])
    sent = [*batches.pieces(saved.contents(following), following, {}, {7: 256}, limit)]
    assert [record[1:] for record in read(sent)] == [
        (timestamp, key, value and NEW_ID + value[5:], headers)
        for timestamp, key, value, headers in map(records.get, kept[done:])
    ]
    for data, count in sent:
        (batch,) = batches.split(data)
        assert len(data) <= limit
        assert [record.offset for record in batch.records()] == [*range(count)]
        assert batch.head.max_timestamp == max(record.timestamp for record in batch.records())


def test_counting_reads_only_the_chunk_that_an_offset_is_in():
    reads = Counter()
    chunks, records = generated(random.Random(5), reads)  # noqa: S311
    middle = max(chunks[1:-1], key=lambda chunk: chunk.count)
    saved = SavedLog(chunks[0].first, chunks[-1].next, chunks)

    assert (saved.total, reads) == (len(records), {})
    saved.counts_before([0, middle.first + 1, middle.first + 2, saved.end])
    assert reads == {middle.first: 1}


def test_unread_messages_past_retention_are_counted_for_each_group():
    old = b"".join(batch(first, [b"x", b"y"], timestamp=1000) for first in (0, 2, 4))
    mixed = batch(6, [b"x", b"y"], timestamp=1000) + batch(8, [b"x", b"y"], timestamp=9000)
    chunks = [
        Chunk(first=0, next=6, size=len(old), read=lambda: old, count=6, latest=1000),
        Chunk(first=6, next=10, size=len(mixed), read=lambda: mixed, count=4, latest=9000),
    ]
    groups = {"behind": {0: 3}, "near": {0: 7}, "ahead": {0: 8}, "new": {1: 0}}
    saved = SavedTopic(logs={0: SavedLog(1, 10, chunks)}, groups=groups, ledgers={}, origin="", moment=None)

    assert saved.unread_older(5000) == {"behind": 5, "near": 1, "new": 7}
    topics = [{"name": "t", "config": {"retention.ms": "4000"}}]
    lines = [*plan.expired(SimpleNamespace(topics=topics, topic=lambda _: saved), 9000)]
    assert [line.split(" of ")[0] for line in lines[:2]] == ["7 messages", "the group behind has not read 5"]
