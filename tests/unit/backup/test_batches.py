"""Stored batches become what a producer sends: the same records, compressed or not, with gaps or without."""

import pytest
from kafka.record import MemoryRecords

from messaging.backup.restore.schema_ids import NewIds
from messaging.kafka import batches
from tests.unit.backup.log_batches import prepared, read, stored

SCHEMA_7 = b"\0\0\0\0\7data"


@pytest.mark.parametrize("codec", [0, 2])
def test_small_batches_are_joined_and_keep_their_timestamps(codec):
    log = [stored(10, [(b"a", b"1"), (b"b", None)], codec), stored(12, [(None, b"3")], codec)]

    sent = list(prepared(log, 0, {}, {}))

    assert [count for _, count in sent] == [3]
    assert [record[:4] for record in read(sent)] == [
        (0, 1000, b"a", b"1"),
        (1, 1001, b"b", None),
        (2, 1000, None, b"3"),
    ]


def test_large_batch_is_copied_unchanged():
    log = [stored(5, [(b"k", bytes(100_000))])]

    ((data, count),) = prepared(log, 5, {}, {})

    assert (count, data[61:]) == (1, log[0].data[61:])
    assert read([(data, count)])[0][3] == bytes(100_000)


def test_records_before_the_start_offset_are_left_out():
    log = [stored(10, [(b"a", b"1"), (b"b", b"2"), (b"c", b"3")])]

    assert [record[2] for record in read(prepared(log, 11, {}, {}))] == [b"b", b"c"]
    assert batches.count_before(log[0], 11, 13) == 2


def test_schemas_get_their_new_ids_and_other_bytes_stay():
    log = [stored(0, [(b"\0\0\0\0\7", SCHEMA_7), (b"plain", b"plain"), (b"text", b"\0text")])]

    sent = read(prepared(log, 0, {}, NewIds({7: 300})))

    assert [record[3] for record in sent] == [b"\0\0\0\1\x2cdata", b"plain", b"\0text"]
    assert sent[0][2] == b"\0\0\0\0\7", "the key's ids are not the value's"


def test_aborted_batches_and_transaction_markers_are_left_out():
    plain = [(b"k", b"v")]
    headers = [(1, 0x10), (2, 0x10), (1, 0x30), (1, 0x10), (2, 0x30)]
    log = [
        stored(first, plain, attributes=attributes, producer=producer)
        for first, (producer, attributes) in enumerate(headers)
    ]

    assert [batch.head.base_offset for batch in batches.committed(log, [(1, 0)])] == [1, 3]


def test_schema_id_that_the_backup_lacks_is_mapped_to_an_unused_id():
    log = [stored(0, [(b"k", SCHEMA_7), (b"k", b"\0\0\0\0\1data")])]

    sent = read(prepared(log, 0, {}, NewIds({7: 1})))

    ids = [int.from_bytes(record[3][1:5], "big") for record in sent]
    assert ids[0] == 1
    assert 1_000_000_000 < ids[1] < 1 << 31, "no registry comes to such a number"


def test_large_record_with_a_new_schema_id_is_compressed():
    value = b"\0\0\0\0\7" + bytes(20_000_000)

    ((data, count),) = prepared([stored(0, [(b"k", value)])], 0, {}, NewIds({7: 8}))

    assert (count, len(data) < 1_000_000) == (1, True)
    (batch,) = batches.split(data)
    assert [record.value for record in batch.records()] == [b"\0\0\0\0\x08" + bytes(20_000_000)]


def test_records_with_log_append_time_keep_the_brokers_timestamp():
    log_append_time = 0x08  # Kafka's mark for a batch that has the time of its arrival
    log = [stored(5, [(b"k", bytes(100_000)), (b"k", b"")], attributes=log_append_time)]

    assert [record[1] for record in read(prepared(log, 5, {}, {}))] == [1001, 1001]


def test_signed_batch_has_producer_id_sequence_and_a_valid_checksum():
    ((data, _),) = prepared([stored(5, [(b"k", b"v")])], 0, {}, {})

    batch = MemoryRecords(batches.signed(data, 4000, 17)).next_batch()

    assert batch.validate_crc()
    assert (batch.producer_id, batch.producer_epoch, batch.base_sequence) == (4000, 0, 17)
