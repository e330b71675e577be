"""Encoding typed messages, and sending them to a slow broker."""

import hashlib
import json
from contextlib import nullcontext
from types import SimpleNamespace

import pytest

from messaging.errors import MessagingError
from messaging.messages.produce import records, sending
from messaging.registry.wire import Schema

LARGE = 1_000_000
QUEUE = {"queue.buffering.max.kbytes": 40 * 1024}


def schema(type_):
    return Schema(1, json.dumps(type_))


def record(type_):
    return schema({"type": "record", "name": "R", "fields": [{"name": "f", "type": type_}]})


@pytest.mark.parametrize(
    ("key", "typed", "data"),
    [
        (record("int"), "7", b"\x0e"),
        (record("int"), '{"f": 7}', b"\x0e"),
        (record("string"), "7", b"\x027"),
        (schema("long"), "7", b"\x0e"),
        (schema("string"), "home", b"\x08home"),
        (schema("string"), '"home"', b"\x08home"),
        (schema("string"), "7", b"\x027"),
    ],
)
def test_key_is_encoded_from_plain_text_or_json(key, typed, data):
    assert records.message_of(None, typed, None, key) == {"key": b"\0\0\0\0\1" + data, "value": None}


def test_key_of_the_wrong_type_is_refused_with_the_fields_name():
    with pytest.raises(MessagingError, match="f is"):
        records.message_of(None, "home", None, record("int"))


PRICE = {"type": "bytes", "logicalType": "decimal", "precision": 20, "scale": 2}
TIME = {"type": "long", "logicalType": "timestamp-millis"}


@pytest.mark.parametrize(
    ("type_", "typed", "same"),
    [
        (PRICE, '"12.34"', "12.34"),
        (PRICE, "123456789012345678.12", '"123456789012345678.12"'),
        (TIME, '"2026-01-01T00:00"', "1767225600000"),
        (TIME, '"2026-01-01T01:00:00+01:00"', "1767225600000"),
        ({"type": "int", "logicalType": "date"}, '"1970-01-02"', "1"),
        ({"type": "int", "logicalType": "time-millis"}, '"00:00:01"', "1000"),
    ],
)
def test_numbers_and_times_may_be_typed_as_text(type_, typed, same):
    written = [
        records.message_of(f'{{"f": {text}}}', None, record(type_), None)["value"] for text in (typed, same)
    ]

    assert written[0] == written[1]


def test_large_messages_wait_for_a_slow_broker():
    mock = {"bootstrap.servers": "a mock cluster", "test.mock.num.brokers": 1, "test.mock.broker.rtt": 100}
    cluster = SimpleNamespace(client=mock | QUEUE)

    assert sending.send(cluster, "t", ({"value": bytes(LARGE)} for _ in range(60))) == 60


@pytest.mark.parametrize(
    ("value", "fits"),
    [(bytes(3000), True), (hashlib.shake_128().digest(3000), False)],
    ids=["zeros", "noise"],
)
def test_a_dry_run_refuses_a_message_that_is_too_large_even_when_compressed(value, fits):
    limit = SimpleNamespace(name="max.message.bytes", value="2000")
    cluster = SimpleNamespace(topic_config=lambda *_: [limit])
    outgoing = SimpleNamespace(topic="t", typed=lambda _: {"key": None, "value": value})
    writer = sending.TopicWriter(cluster, outgoing, None, (), records=False, dry_run=True)

    with nullcontext() if fits else pytest.raises(MessagingError, match="takes 2000"):
        assert writer.write_one("") == 1
