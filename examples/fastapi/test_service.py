"""Routes and handler without a platform."""

from functools import partial
from types import SimpleNamespace

import httpx
import pytest
from service import app, notify_if_hot
from streams import SENSOR_DATA

from messaging.client import Health
from messaging.client.testing import FakeProducer, deliver_async, message

pytestmark = pytest.mark.anyio
READING = {"sensor_id": "s1", "timestamp": 1_800_000_000_000, "value": 21.5, "unit": "celsius"}
HOT = READING | {"value": 95.0}


def readings(*values):
    return [message(value, topic=SENSOR_DATA) for value in values]


@pytest.fixture
def anyio_backend():
    return "asyncio"


@pytest.fixture
def producer():
    return FakeProducer()


@pytest.fixture
async def client(producer):
    """Calls the application without its lifespan, so nothing connects to Kafka."""
    app.state.producer = producer
    async with httpx.AsyncClient(transport=httpx.ASGITransport(app), base_url="http://localhost") as client:
        yield client


async def test_post_sends_a_reading_to_its_stream(client, producer):
    answer = await client.post("/readings", json=READING)

    assert answer.status_code == 201
    assert [(sent.topic, sent.value.value) for sent in producer.sent] == [("sensor-data", 21.5)]


async def test_post_refuses_a_reading_that_does_not_fit_the_schema(client, producer):
    answer = await client.post("/readings", json=READING | {"timestamp": 2**70})

    assert answer.status_code == 422
    assert not producer.sent


async def test_an_outage_of_kafka_fails_the_readiness_probe_but_restarts_nothing(client):
    health = Health(alive=True, ready=False, progressing=False, reason="no group")
    app.state.consumer = SimpleNamespace(health=lambda **_: health)

    assert (await client.get("/health")).status_code == 200
    assert (await client.get("/health/ready")).status_code == 503
    assert (await client.get("/health/progress")).json() == {"detail": "no group"}


async def test_handler_notifies_only_of_hot_readings(producer):
    result = await deliver_async(partial(notify_if_hot, producer), readings(READING, HOT))

    assert len(result.processed) == 2
    assert [sent.value["body"] for sent in producer.sent] == ["s1 measures 95.0 °C"]


async def test_handler_gives_a_repeated_reading_the_same_notification_id(producer):
    await deliver_async(partial(notify_if_hot, producer), readings(HOT, HOT))

    first, second = producer.sent
    assert first.value["notification_id"] == second.value["notification_id"]
