"""Batches with a changed bit, in a broker's answer, in a store and in an archive."""

import struct
from contextlib import closing

import pytest
from crc32c import crc32c
from kafka.record.legacy_records import LegacyRecordBatchBuilder

from messaging.backup.archive import snapshot
from messaging.backup.archive.archive import ArchiveError, ArchiveReader, ArchiveWriter
from messaging.backup.restore import points, source
from messaging.backup.store import DamagedError, Location, Point, Span, Store, join, verify
from messaging.kafka import batches, damage
from tests.support.stores import batch
from tests.unit.backup.log_batches import read

LOG = [batch(first, [b"%d" % first, b"%d" % (first + 1)]) for first in range(0, 10, 2)]
ALL = [b"%d" % offset for offset in range(10)]
EPOCH = range(12, 16)
"""The bytes of the leader epoch, which is no part of a message."""
PLACES = {"base offset": 5, "length": 11, "magic": 16, "checksum": 17, "count": 60, "value": -2}


def flipped(index, place, bit=0):
    changed = bytearray(LOG[index])
    changed[place] ^= 1 << bit
    return b"".join((*LOG[:index], changed, *LOG[index + 1 :]))


def with_wrong_codec():
    """Returns the log with a third batch that has a valid checksum, and is not what its codec writes."""
    changed = bytearray(LOG[2])
    changed[22] |= 4
    struct.pack_into(">I", changed, 17, crc32c(changed[21:]))
    return b"".join((*LOG[:2], changed, *LOG[3:]))


def values(log):
    return [record[3] for record in read(batches.pieces(log.contents(), log.start, {}, {}))]


def saved(folder, data, start=0):
    store = Store.open(Location(str(folder)))
    span = Span("t", 0, "", 1, start, 10, complete_at=1)
    store.add_piece(span.folder, 0, 10, 10, data)
    return store, store.add_point(Point(1, 1, [span]), None)


def archived(file, data):
    with closing(ArchiveWriter(file)) as writer:
        asked = {"clusterId": "c", "records": True}
        about = {"format": 1, "madeAt": 1, "asked": asked, "partitions": [["t", 0, 0, 10]]}
        writer.add(snapshot.PLATFORM, about)
        writer.add(snapshot.TOPICS, [{"name": "t", "partitions": 1}])
        for name, content in ((snapshot.QUOTAS, []), (snapshot.SCHEMAS, []), (snapshot.GROUPS, {})):
            writer.add(name, content)
        writer.add("records/t/0/0-10", data)
        writer.complete()
    return file


@pytest.mark.parametrize("index", [0, 2, 4])
def test_no_changed_bit_of_saved_batches_passes_or_goes_unnamed(index):
    for place in {*range(len(LOG[index]))} - {*EPOCH}:
        for bit in range(8):
            scan = damage.of_saved(flipped(index, place, bit), 0, 10)
            kept = {each.offset: each.value for part in batches.split(scan.intact) for each in part.records()}
            named = [offset for each in scan.damaged for offset in range(each.first, each.next)]
            assert all(value == ALL[offset] for offset, value in kept.items()), (place, bit)
            assert sorted([*kept, *named]) == [*range(10)], (place, bit)
            assert len(named) == 2 or 8 <= place < 12, (place, bit)


def test_a_response_that_ends_within_a_batch_is_not_damaged():
    data = b"".join(LOG)
    for size in range(len(data)):
        scan = damage.of_response(data[:size], 0)
        assert (scan.intact, scan.damaged) == (data[: size - size % len(LOG[0])], [])


def test_a_message_of_kafka_before_0_11_is_told_from_a_changed_magic_byte():
    builder = LegacyRecordBatchBuilder(1, 0, 1000)
    builder.append(0, 1, None, b"old")

    assert damage.has_old_format(bytes(builder.build()))
    assert not damage.has_old_format(flipped(0, 16, 1))


@pytest.mark.parametrize("place", PLACES.values(), ids=PLACES)
def test_a_store_with_a_damaged_batch_is_restored_only_around_it(tmp_path, place):
    store, point = saved(tmp_path, flipped(2, place))
    end = 10 if place == PLACES["length"] else 6

    assert not verify(store).damage
    (fault,) = verify(store, deep=True).damage
    assert f"t-0 was saved with damage at offsets 4 to {end - 1}" in fault.text
    with pytest.raises(DamagedError, match=f"t-0 at offsets 4 to {end - 1}"):
        values(points.source(store, point).log(("t", 0)))
    log = points.source(store, point, skips_damaged=True).log(("t", 0))
    assert (values(log), log.total, log.damaged) == (ALL[:4] + ALL[end:], 14 - end, [(4, end)])


def test_damage_before_the_start_of_a_point_does_not_count(tmp_path):
    store, point = saved(tmp_path, flipped(0, -2), start=3)

    assert not verify(store, deep=True).damage
    assert values(points.source(store, point).log(("t", 0))) == ALL[3:]


def test_a_damaged_batch_is_not_joined_into_a_new_piece(tmp_path):
    store = Store.open(Location(str(tmp_path)))
    span = Span("t", 0, "", 1, 0, 4)
    pieces = {
        store.add_piece(span.folder, 0, 2, 2, flipped(0, -2)[: len(LOG[0])]),
        store.add_piece(span.folder, 2, 4, 2, LOG[1]),
    }
    store.add_point(Point(1, 1, [span]), None)
    faults = []

    join(store, faults.append, fewest=2)

    assert {*store.stored()} == pieces
    assert [fault.folder for fault in faults] == [span.folder]


@pytest.mark.parametrize("data", [flipped(2, -2), with_wrong_codec()], ids=["checksum", "compression"])
def test_an_archive_with_a_damaged_batch_is_restored_only_around_it(tmp_path, data):
    file = archived(tmp_path / "file", data)

    with pytest.raises(ArchiveError, match="t-0 was saved with damage at offsets 4 to 5"):
        snapshot.inspect(file)
    with closing(ArchiveReader(file)) as archive, pytest.raises(batches.UnreadableError):
        values(source.of_archive(archive).log(("t", 0)))
    with closing(ArchiveReader(file, skips_damaged=True)) as archive:
        log = source.of_archive(archive).log(("t", 0))
        assert (values(log), log.total, log.damaged) == (ALL[:4] + ALL[6:], 8, [(4, 6)])
        assert log.counts_before([5, 8]) == {5: 4, 8: 6}


def test_a_store_is_restored_around_a_batch_that_cannot_be_decompressed(tmp_path):
    store, point = saved(tmp_path, with_wrong_codec())

    assert verify(store, deep=True).damage
    assert values(points.source(store, point, skips_damaged=True).log(("t", 0))) == ALL[:4] + ALL[6:]


@pytest.mark.parametrize(
    ("policy", "sequence", "is_named"),
    [("delete", 6, True), ("compact", 6, False), ("delete", 4, False)],
    ids=["left out", "compacted", "another producer's aborted transaction"],
)
def test_a_batch_that_was_left_out_of_a_store_is_named(tmp_path, policy, sequence, is_named):
    def numbered(data, first):
        changed = bytearray(data)
        struct.pack_into(">qhi", changed, 43, 7, 0, first)
        struct.pack_into(">I", changed, 17, crc32c(changed[21:]))
        return bytes(changed)

    store = Store.open(Location(str(tmp_path)))
    span = Span("t", 0, "", 1, 0, 8, complete_at=1)
    store.add_piece(span.folder, 0, 4, 4, numbered(LOG[0], 0) + numbered(LOG[1], 2))
    store.add_piece(span.folder, 4, 8, 2, numbered(LOG[3], sequence))
    topics = [{"name": "t", "config": {}, "inherited": {"cleanup.policy": policy}}]
    documents = {"topics": store.add_document(topics, None)}
    point = store.add_point(Point(1, 1, [span], documents=documents), None)

    verdict = verify(store, deep=True)

    assert not verdict.damage
    assert ["t-0 was saved without offsets 4 to 5" in text for text in verdict.warnings] == [True] * is_named
    assert [text for _, text in points.source(store, point, skips_damaged=True).warnings] == verdict.warnings
