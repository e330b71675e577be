"""A plain topic is read as bytes, and a stream never is."""

import asyncio

import pytest

from messaging.client import Consumer, Producer, RegistryError, SettingsError
from messaging.client.codec import Codec
from messaging.client.reading import Reading
from messaging.client.testing.messages import FakeRecord
from tests.unit.client.conftest import BROKEN, SENSOR_KEY, record

READING = record(BROKEN["good"])


@pytest.fixture
def first_value(broker, schemas):
    """Writes to a new topic without a schema, and returns what a handler gets."""

    def consume(topic, value, **options):
        broker.create(topic)
        with Producer(broker.kafka) as producer:
            producer.send_bytes(topic, value)
        handled = []
        consumer = Consumer(
            topic,
            topic,
            lambda message: (handled.append(message.value), consumer.stop()),
            kafka=broker.kafka,
            registry={"url": schemas.url},
            dead_letters=False,
            **options,
        )
        asyncio.run(consumer.run_async())
        return handled[0]

    return consume


def test_a_topic_without_schema_and_queues_is_read_as_bytes(first_value):
    assert first_value("plain", b"hello") == b"hello"


def test_a_copy_without_a_subject_is_decoded_by_the_ids_in_its_messages(first_value, topic):
    assert first_value("sensor-data-restored", READING) == first_value(topic, READING)


def test_a_message_with_a_schema_id_is_read_as_bytes_only_on_request(first_value):
    with pytest.raises(SettingsError, match=r"schema id 1.*plain=True"):
        first_value("lost-schema", READING[:5] + b"no Avro")

    assert first_value("binary", READING, plain=True) == READING


@pytest.mark.parametrize("name", ["queued", "keyed"])
def test_a_stream_without_its_schema_is_refused_and_logged(first_value, broker, schemas, caplog, name):
    broker.create("queued.dlq")
    schemas.versions["keyed-key"] = [SENSOR_KEY]

    with pytest.raises(SettingsError):
        first_value(name, b"hello")

    assert f"ends: there is no schema {name}-value" in caplog.text


def test_a_topic_is_not_taken_for_plain_while_the_registry_fails():
    class Failing:
        def latest(self, _):
            raise RegistryError("no answer")

    reading = Reading(Codec(Failing()), plain=False)
    reading.without_queues.add("t")

    with pytest.raises(RegistryError):
        reading.message(FakeRecord(b"hello", None, [], ("t", 0, 0)), 1)
