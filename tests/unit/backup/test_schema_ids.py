"""What is a schema id in a record, and what only looks like one."""

import json

import pytest
from kafka.record.default_records import DefaultRecordBatchBuilder

from messaging.backup.restore.schema_ids import NewIds, SchemaIds, subjects_of
from messaging.kafka import batches
from tests.unit.backup.log_batches import prepared, read

ORDER = json.dumps({"type": "record", "name": "Order", "fields": [{"name": "n", "type": "long"}]})
SEVEN = b"\0\0\0\0\7"


def log(*records):
    builder = DefaultRecordBatchBuilder(2, 0, False, -1, -1, -1, 1 << 19)
    for offset, (key, value, headers) in enumerate(records):
        builder.append(offset, 1000, key, value, headers)
    return list(batches.split(bytes(builder.build())))


def subject(name, schema=ORDER, kind="AVRO", number=7, references=()):
    version = {"version": 1, "id": number, "type": kind, "schema": schema, "references": references}
    return {"subject": name, "versions": [version]}


@pytest.mark.parametrize("name", ["Order", "orders-Order", "copied-from-value"])
@pytest.mark.parametrize(
    ("kind", "schema", "fitting", "other"),
    [
        ("AVRO", ORDER, b"\2", b"\2\2"),
        ("JSON", "{}", b'{"n": 1}', b"\xff\1"),
        ("PROTOBUF", "message M {}", b"\0\x08\1\x12\2ab", b"\0\x12\x09a"),
    ],
)
def test_ids_of_other_subjects_count_if_the_messages_fit(name, kind, schema, fitting, other):
    ids = SchemaIds([subject(name, schema, kind)], [])
    records = [(SEVEN + other, SEVEN + fitting, [])] * 2 + [(None, SEVEN + other, [])]

    assert ids.used("orders", log(*records))[:2] == (set(), {7})


def test_a_deleted_schema_with_a_reference_is_recognized():
    user = json.dumps({"type": "record", "name": "Use", "fields": [{"name": "order", "type": "Order"}]})
    (deleted,) = subject("", user, references=[["Order", "Order", 1]])["versions"]
    ids = SchemaIds([subject("Order", number=6)], [deleted])

    assert ids.used("orders", log((SEVEN + b"\2\2", SEVEN + b"\2", [])))[:2] == (set(), {7})


@pytest.mark.parametrize(
    ("name", "numbers"),
    [("Order", range(7 << 24, 8 << 24, 100_003)), ("orders-value", [(7 << 24) + 0x808001])],
)
def test_keys_that_are_64_bit_numbers_have_no_id(name, numbers):
    records = [(number.to_bytes(8, "big"), None, []) for number in numbers]

    assert SchemaIds([subject(name)], []).used("orders", log(*records))[0] == set()


def test_short_keys_that_could_be_numbers_do_not_hide_the_id_of_longer_ones():
    key = json.dumps({"type": "record", "name": "Key", "fields": [{"name": "device", "type": "string"}]})
    records = [(SEVEN + b"\4d1", None, [])] * 300 + [(SEVEN + b"\6d10", None, [])]

    assert SchemaIds([subject("orders-key", key)], []).used("orders-restored", log(*records))[0] == {7}


@pytest.mark.parametrize(
    ("name", "before", "after"),
    [
        ("__value_schema_id", b"\1" + bytes(16), b"\1" + bytes(16)),
        ("__value_schema_id", SEVEN, b"\0\0\0\0\x09"),
        ("apicurio.value.globalId", bytes(8), bytes(8)),
    ],
)
def test_a_value_whose_schema_is_in_a_header_stays_as_it_is(name, before, after):
    ids = NewIds({7: 9})
    values = [b"\0\x0cabcdef", SEVEN]

    sent = read(prepared(log(*((SEVEN, value, [(name, before)]) for value in values)), 0, ids, ids))

    assert [record[2:] for record in sent] == [(b"\0\0\0\0\x09", value, [(name, after)]) for value in values]


def test_schema_ids_are_found_in_record_headers():
    ids = SchemaIds([subject("other-value"), subject("Order", number=8)], [])
    headers = [("__key_schema_id", SEVEN), ("__value_schema_id", b"\1" + bytes(16))]

    assert ids.used("orders", log((b"\2", SEVEN + b"\2", headers))) == ({7}, set(), {8})


def test_only_a_dead_letter_queue_uses_its_streams_subjects():
    assert [subjects_of(name)[0] for name in ("a.dlq.poison", "a.dlqs")] == ["a-key", "a.dlqs-key"]
