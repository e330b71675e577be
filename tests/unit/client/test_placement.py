"""What only the Python client does with a partition and a timestamp; the shared contract has the rest."""

import asyncio
from datetime import datetime

import pytest
from confluent_kafka import KafkaError

from messaging.client import InvalidMessage, Producer, SettingsError, refusals
from messaging.client.testing import FakeProducer
from tests.unit.client.conftest import ROOT

READING = {"sensor_id": "s-1", "timestamp": 1, "value": 21.5, "unit": "celsius"}
PRODUCE = 0
TIME = 1_769_860_800_000


@pytest.mark.parametrize("timestamp", [datetime(2026, 1, 31), float("nan"), float("inf"), 10**400])  # noqa: DTZ001
def test_naive_datetime_or_number_that_is_no_time_is_refused(timestamp):
    with pytest.raises(InvalidMessage, match="timestamp"):
        FakeProducer(ROOT / "schemas").send("sensor-data", READING, timestamp=timestamp)


@pytest.mark.parametrize("is_idempotent", [True, False])
def test_messages_that_are_sent_again_keep_partition_and_timestamp(broker, is_idempotent):
    topic = f"placed-{is_idempotent}"
    broker.create(topic, 4)
    kafka = {"batch.num.messages": 5, "linger.ms": 100, "enable.idempotence": is_idempotent}
    with Producer(broker.kafka | kafka) as producer:
        producer.send_bytes(topic, b"", partition=3, timestamp=TIME).result(10)
        broker.refuse(PRODUCE, KafkaError.INVALID_TIMESTAMP)
        for number in range(1, 60):
            producer.send_bytes(topic, b"", b"%d" % number, partition=3, timestamp=TIME + number)

    records = broker.records(topic, 60, partition=3)
    assert sorted(record.timestamp()[1] - TIME for record in records) == list(range(60))


def test_message_that_waits_for_its_schema_in_an_event_loop_keeps_partition_and_timestamp(broker, schemas):
    broker.create("postponed", 4)
    schemas.versions["postponed-value"] = schemas.versions["sensor-data-value"]

    async def main():
        async with Producer(broker.kafka, {"url": schemas.url}) as producer:
            await producer.send("postponed", READING, partition=2, timestamp=TIME)

    asyncio.run(main())

    assert broker.records("postponed", 1, partition=2)[0].timestamp()[1] == TIME


def test_missing_partition_is_no_missing_topic(broker, topic):
    with Producer(broker.kafka) as producer:
        error = producer.send_bytes(topic, b"", partition=1).exception(10)

    assert isinstance(error, SettingsError)
    assert not refusals.is_missing(error)


def test_message_is_not_invalid_if_kafka_refuses_the_time_of_the_producers_clock(broker, topic):
    """The bridge and consumers would make dead letters of good messages."""
    broker.refuse(PRODUCE, KafkaError.INVALID_TIMESTAMP)
    with Producer(broker.kafka) as producer:
        error = producer.send_bytes(topic, b"").exception(10)

    assert error.args[0].code() == KafkaError.INVALID_TIMESTAMP
    assert not isinstance(error, InvalidMessage)
