"""Takes readings by HTTP, and sends a notification for each one that is too hot: uvicorn service:app."""

import asyncio
import logging
import os
import uuid
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from datetime import UTC, datetime
from functools import partial

from fastapi import FastAPI, HTTPException, status
from pydantic import BaseModel
from streams import NOTIFICATIONS, SENSOR_DATA, NotificationInput, SensorData

from messaging.client import (
    Consumer,
    Health,
    InvalidMessage,
    Message,
    Producer,
    RegistryError,
    SettingsError,
    Unavailable,
)

READINGS = os.environ.get("READINGS_STREAM") or SENSOR_DATA
LIMIT_CELSIUS = 80

log = logging.getLogger(__name__)


class Reading(BaseModel):
    """One measurement; its time is in milliseconds since 1970."""

    sensor_id: str
    timestamp: int
    value: float
    unit: str


async def notify_if_hot(producer: Producer, message: Message[SensorData]) -> None:
    """Handles a reading. Its offset is committed only after Kafka has the notification."""
    reading = message.value
    if reading["unit"] == "celsius" and reading["value"] > LIMIT_CELSIUS:
        # A reading may be handled twice: the same id lets receivers drop the second notification.
        name = f"urn:too-hot:{reading['sensor_id']}:{reading['timestamp']}"
        notification: NotificationInput = {
            "notification_id": uuid.uuid5(uuid.NAMESPACE_URL, name),
            "recipient_id": "on-call",
            "channel": "PUSH",
            "body": f"{reading['sensor_id']} measures {reading['value']} °C",
            "created_at": datetime.now(UTC),
        }
        await producer.send(NOTIFICATIONS, notification)


@asynccontextmanager
async def lifespan(app: FastAPI) -> AsyncIterator[None]:
    """Runs a producer and a consumer in each worker. The consumer ends first: it uses the producer."""
    # By default, a request would wait five minutes for a Kafka that is down.
    async with Producer({"delivery.timeout.ms": 20_000}) as producer:
        handle = partial(notify_if_hot, producer)
        # Each sensor's readings stay in order, and one that waits holds up no other sensor.
        consumer = Consumer(READINGS, "alerting", handle, service="alerting", concurrency=64)
        app.state.producer = producer
        app.state.consumer = consumer
        consuming = asyncio.create_task(consumer.run_async())
        try:
            yield
        finally:
            consumer.stop()
            await consuming


app = FastAPI(lifespan=lifespan)


@app.post("/readings", status_code=status.HTTP_201_CREATED)
async def add_reading(reading: Reading) -> dict[str, int]:
    """Answers once all in-sync replicas have the reading."""
    try:
        return {"offset": await app.state.producer.send(READINGS, reading)}
    except InvalidMessage as error:
        raise HTTPException(status.HTTP_422_UNPROCESSABLE_CONTENT, str(error)) from error
    except (Unavailable, RegistryError, SettingsError) as error:
        log.warning("Kafka did not confirm a reading: %s", error)
        raise HTTPException(status.HTTP_503_SERVICE_UNAVAILABLE, "send the reading again later") from error


@app.get("/health")
async def alive() -> Health:
    """For a probe that restarts the service. A restart does not end an outage, so this passes during one."""
    health = app.state.consumer.health()
    return require(health, is_met=health.alive)


@app.get("/health/ready")
async def ready() -> Health:
    """For a deployment that waits for each new instance. Fails while the consumer does not reach Kafka."""
    health = app.state.consumer.health()
    return require(health, is_met=health.ready)


@app.get("/health/progress")
async def progressing() -> Health:
    """For an alert. Also fails while a partition has stood still for a minute."""
    health = app.state.consumer.health(stalled_after=60)
    return require(health, is_met=health.progressing)


def require(health: Health, *, is_met: bool) -> Health:
    """Answers 503 with the reason, unless the condition is met."""
    if not is_met:
        raise HTTPException(status.HTTP_503_SERVICE_UNAVAILABLE, health.reason)
    return health
