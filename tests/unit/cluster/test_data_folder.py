"""Which files of a data folder count as damaged, and what the check of a segment finds."""

import struct
import subprocess
import sys

import pytest
from kafka.record import MemoryRecordsBuilder

from messaging.cluster import data_folder, stored_files
from messaging.kafka import segments

FIRST = "orders-0/00000000000000000000"
NEWEST = "orders-0/00000000000000000100"
TOPIC_ID = b"version: 0\ntopic_id: AAECAwQFBgcICQoLDA0ODw"
on_linux = pytest.mark.skipif(
    sys.platform != "linux", reason="the script needs GNU's tools, as in the images"
)


def index(*entries):
    return b"".join(struct.pack(">ii", *entry) for entry in entries)


def times(*entries):
    return b"".join(struct.pack(">qi", *entry) for entry in entries)


SOUND = {
    "meta.properties": b"#\ncluster.id=abc\nnode.id=1\nversion=1\n",
    "replication-offset-checkpoint": b"0\n2\norders 0 150\na.b-c 1 0\n",
    "cleaner-offset-checkpoint": b"",
    "__cluster_metadata-0/quorum-state": b'{"leaderEpoch":1,"data_version":0}',
    "orders-0/partition.metadata": TOPIC_ID,
    "orders-0/leader-epoch-checkpoint": b"0\n1\n0 0\n",
    f"{FIRST}.log": bytes(9000),
    f"{FIRST}.index": index((10, 4100), (20, 8202)),
    f"{FIRST}.timeindex": times((5, 10), (6, 256)),
    f"{FIRST}.txnindex": struct.pack(">hqqqq", 0, 7, 3, 5, 6),
    f"{NEWEST}.log": bytes(9000),
    f"{NEWEST}.index": index((10, 4100)) + bytes(800),
    f"{NEWEST}.timeindex": times((7, 10)) + bytes(1200),
    "old-0.0123-delete/partition.metadata": bytes(8),
    "empty-0.0123-stray/00000000000000000000.log": b"",
}


def listed(folder, changes):
    for path, content in (SOUND | changes).items():
        if content is not None:
            (folder / path).parent.mkdir(exist_ok=True)
            (folder / path).write_bytes(content)
    return data_folder.read(subprocess.check_output(["bash", "-c", data_folder.LISTING], cwd=folder))


@on_linux
def test_sound_folder_has_only_indexes_to_try(tmp_path):
    trials = {f"{NEWEST}.index": (110,), f"{FIRST}.index": (10,)}

    assert listed(tmp_path, {}) == data_folder.DataFolder(index_trials=trials)


@on_linux
def test_listing_names_every_damaged_file_and_the_strays(tmp_path):
    small = {
        "meta.properties": bytes(40),
        "replication-offset-checkpoint": b"0\n2\norders 0 150\n",
        "__cluster_metadata-0/quorum-state": b"",
        "orders-0/leader-epoch-checkpoint": bytes(8),
        "orders-0/partition.metadata": None,
    }
    indexes = {
        f"{FIRST}.index": index((10, 4100), (20, 90_000)),
        f"{FIRST}.timeindex": bytes(24),
        f"{FIRST}.txnindex": b"\xff" * 34,
    }

    folder = listed(tmp_path, small | indexes | {"a.b-1.0123-stray/00000000000000000000.log": bytes(70)})

    assert {*folder.unreadable} == small.keys()
    assert {*folder.damaged_indexes} == indexes.keys()
    assert folder.stray_bytes == {"a.b-1": 70}


@on_linux
def test_entries_that_a_truncation_has_left_in_the_newest_index_are_only_tried(tmp_path):
    folder = listed(tmp_path, {f"{NEWEST}.index": index((10, 4100), (90, 50_000))})

    assert folder.damaged_indexes == ()
    assert 190 in folder.index_trials[f"{NEWEST}.index"]


def test_topic_id_is_the_last_one_in_the_metadata_also_across_chunks():
    log = b"".join(
        b"..\x01\x02\x00" + bytes([len(name) + 1]) + name + topic_id + b"\0.."
        for name, topic_id in ((b"orders", b"x" * 16), (b"orders", bytes(range(16))), (b"orders2", b"y" * 16))
    )
    chunks = [log[at : at + 7] for at in range(0, len(log), 7)]

    assert stored_files.topic_id_file("orders", chunks).encode() == TOPIC_ID
    assert stored_files.topic_id_file("order", chunks) == ""


def batch(base):
    builder = MemoryRecordsBuilder(magic=2, compression_type=0, batch_size=1000)
    for _ in range(2):
        builder.append(1, None, b"5000")
    builder.close()
    return struct.pack(">q", base) + bytes(builder.buffer())[8:]


def test_every_changed_bit_of_a_batch_but_its_leader_epoch_is_noticed():
    log = batch(0) + batch(2) + batch(4)
    size = len(log) // 3
    assert segments.scan([log[:70], log[70:]], 0, {size}) == segments.Scan(end=6, starts={size: 2})

    for position in {*range(size)} - {*range(12, 16)}:
        for bit in (1, 2, 128):
            changed = bytearray(log)
            changed[size + position] ^= bit
            scan = segments.scan([changed], 0)

            assert scan.damaged or (scan.is_cut and scan.end == 2), (position, bit)


@pytest.mark.parametrize(
    ("bases", "committed", "damaged"),
    [
        pytest.param((0, 65538, 4), 0, [range(2, 4)], id="raised in the middle"),
        pytest.param((0, 2, 36), 6, [range(4, 6)], id="raised in the newest batch"),
        pytest.param((0, 2, 0), 6, [range(4, 5)], id="lowered"),
        pytest.param((0, 10, 36), 38, [], id="compacted"),
    ],
)
def test_scan_names_the_true_offsets_of_a_batch_whose_base_offset_has_changed(bases, committed, damaged):
    assert segments.scan(map(batch, bases), 0, committed=committed).damaged == damaged


def test_scan_names_the_offsets_of_a_batch_with_a_wrong_checksum_and_goes_on():
    log = batch(0) + batch(2).replace(b"5000", b"4000") + batch(4)

    assert segments.scan([log], 0) == segments.Scan(end=6, damaged=[range(2, 4)])
