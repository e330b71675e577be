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

from messaging.client import (
    Consumer,
    InvalidMessage,
    Message,
    Producer,
    RegistryError,
    SettingsError,
    Unavailable,
)

READINGS = os.environ.get("READINGS_STREAM", "sensor-data")
LIMIT_CELSIUS = 80

log = logging.getLogger(__name__)


class Reading(BaseModel):
    """One measurement; its time is in milliseconds since 1970."""

    sensor_id: str
    timestamp: int
    value: float
    unit: str


async def notify_if_hot(producer: Producer, message: Message) -> None:
    """Handles a reading. Its offset is committed only after Kafka has the notification."""
    reading = message.value
    if reading["unit"] == "celsius" and reading["value"] > LIMIT_CELSIUS:
        # A reading may be handled twice: the same id lets receivers drop the second notification.
        name = f"urn:too-hot:{reading['sensor_id']}:{reading['timestamp']}"
        notification = {
            "notification_id": uuid.uuid5(uuid.NAMESPACE_URL, name),
            "recipient_id": "on-call",
            "channel": "PUSH",
            "body": f"{reading['sensor_id']} measures {reading['value']} °C",
            "created_at": datetime.now(UTC),
        }
        await producer.send("notifications", notification)


@asynccontextmanager
async def lifespan(app: FastAPI) -> AsyncIterator[None]:
    """Runs a producer and a consumer in each worker. The consumer ends first: it uses the producer."""
    # By default, a request would wait five minutes for a Kafka that is down.
    async with Producer({"delivery.timeout.ms": 20_000}) as producer:
        handle = partial(notify_if_hot, producer)
        # Cool readings succeed without the producer, so they say nothing about its outage.
        consumer = Consumer(READINGS, "alerting", handle, service="alerting", always_wait=True)
        app.state.producer = producer
        app.state.consuming = asyncio.create_task(consumer.run_async())
        try:
            yield
        finally:
            consumer.stop()
            await app.state.consuming


app = FastAPI(lifespan=lifespan)


@app.post("/readings", status_code=status.HTTP_201_CREATED)
async def add_reading(reading: Reading) -> dict[str, int]:
    """Answers once all in-sync replicas have the reading."""
    try:
        return {"offset": await app.state.producer.send(READINGS, reading.model_dump())}
    except InvalidMessage as error:
        raise HTTPException(status.HTTP_422_UNPROCESSABLE_CONTENT, str(error)) from error
    except (Unavailable, RegistryError, SettingsError) as error:
        log.warning("Kafka did not confirm a reading: %s", error)
        raise HTTPException(status.HTTP_503_SERVICE_UNAVAILABLE, "send the reading again later") from error


@app.get("/health")
async def health() -> dict[str, str]:
    """Fails once the consumer has ended. A consumer that waits for the end of an outage is healthy."""
    if app.state.consuming.done():
        raise HTTPException(status.HTTP_503_SERVICE_UNAVAILABLE, "the consumer has ended: the log says why")
    return {"consumer": "running"}
