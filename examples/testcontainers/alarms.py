"""Sends a notification for each reading above 80 °C."""

import uuid
from datetime import UTC, datetime

from messaging.client import Consumer, Message, Producer

LIMIT_CELSIUS = 80


def service(producer: Producer) -> Consumer:
    """A consumer of the readings that writes with `producer`."""

    def handle(message: Message) -> None:
        reading = message.value
        if reading["unit"] == "celsius" and reading["value"] > LIMIT_CELSIUS:
            name = f"urn:too-hot:{reading['sensor_id']}:{reading['timestamp']}"
            notification = {
                "notification_id": uuid.uuid5(uuid.NAMESPACE_URL, name),
                "recipient_id": "on-call",
                "channel": "PUSH",
                "body": f"{reading['sensor_id']} measures {reading['value']} °C",
                "created_at": datetime.now(UTC),
            }
            producer.send("notifications", notification)

    return Consumer("sensor-data", "alerting", handle)
