"""FakeProducer checks messages against a catalogue, and fails as the real producer does."""

import asyncio
import json
from copy import deepcopy

import pytest

from messaging.client import InvalidMessage, SettingsError, Undelivered
from messaging.client.testing import FakeProducer, deliver, message
from tests.unit.client.conftest import ROOT

FOLDER = ROOT / "tests" / "data" / "three_languages"
CASES = json.loads((FOLDER / "cases.json").read_text())


@pytest.mark.parametrize("topic", CASES)
def test_send_with_shared_types_and_a_key_schema_records_only_valid_messages(topic):
    producer = FakeProducer(FOLDER, inject=lambda carrier: carrier.update(trace="1"))
    value = deepcopy(CASES[topic]["value"])

    assert producer.send(topic, value).result() == 0
    value["place"]["floor"] = 3
    with pytest.raises(InvalidMessage, match="floor"):
        producer.send(topic, value)

    assert producer.sent == [(topic, {"id": "a"}, CASES[topic]["value"], [("trace", b"1")])]
    (read,) = deliver(lambda _: None, producer.messages(topic)).processed
    assert (read.key, read.value) == ({"id": "a"}, CASES[topic]["value"] | CASES[topic]["defaults"])


@pytest.mark.parametrize(
    ("call", "error", "reason"),
    [
        (("states", b"x" * 1000, b"k"), InvalidMessage, "max.message.bytes"),
        (("states", b"x"), InvalidMessage, "compacted"),
        (("absent", b"x"), SettingsError, "no topic absent.*restore.md#a-topic-was-deleted"),
    ],
)
def test_send_bytes_that_a_broker_would_refuse_fails_its_delivery(call, error, reason):
    with FakeProducer(FOLDER) as producer:
        delivery = producer.send_bytes(*call)
        with pytest.raises(error, match=reason):
            delivery.result()
    assert not producer.sent


def test_close_raises_if_nobody_read_the_result_of_a_refused_message():
    with pytest.raises(Undelivered), FakeProducer(FOLDER) as producer:
        producer.send_bytes("states", b"x")


def test_send_in_an_event_loop_returns_an_awaitable_delivery():
    async def main():
        async with FakeProducer(FOLDER) as producer:
            await producer.send("doors", CASES["doors"]["value"], key="b")
            with pytest.raises(SettingsError, match="absent-value"):
                await producer.send("absent", {})
        return producer.sent

    assert asyncio.run(main()) == [("doors", "b", CASES["doors"]["value"], [])]


def test_a_returned_delivery_that_is_refused_makes_a_dead_letter():
    with FakeProducer(FOLDER) as producer:
        outcome = deliver(lambda read: producer.send_bytes("states", read.value), [message(b"x")])

    assert [letter.error_class for letter in outcome.dead_letters] == ["validation_error"]


def test_an_inject_that_is_async_or_returns_a_coroutine_is_refused():
    with pytest.raises(TypeError, match="inject"):
        FakeProducer(FOLDER, inject=asyncio.sleep)
    with pytest.raises(TypeError, match="inject"):
        FakeProducer(FOLDER, inject=lambda _: asyncio.sleep(0)).send("doors", CASES["doors"]["value"])


def test_creating_a_fake_producer_without_a_catalogue_names_the_folder(tmp_path):
    with pytest.raises(SettingsError, match=str(tmp_path)):
        FakeProducer(tmp_path)


def test_send_takes_the_default_timestamp_of_a_test_message():
    producer = FakeProducer(FOLDER)
    topic = next(iter(CASES))
    given = message(CASES[topic]["value"])

    producer.send(topic, given.value, timestamp=given.timestamp).result()

    assert [sent.timestamp for sent in producer.messages(topic)] == [given.timestamp]
