"""A producer and a consumer for applications. Both handle bad messages and unavailable brokers."""

from messaging.client.consumer import Consumer
from messaging.client.delivery import Delivery
from messaging.client.errors import (
    BrokenTable,
    InvalidMessage,
    SettingsError,
    StaleTable,
    Unavailable,
    Undelivered,
    Unprocessable,
)
from messaging.client.handles import StreamHandle
from messaging.client.health import Health
from messaging.client.hooks import PartitionChange
from messaging.client.message import Message
from messaging.client.producer import Producer
from messaging.client.rules import Event
from messaging.client.table.mapping import Table
from messaging.registry.client import RegistryError

__all__ = [
    "BrokenTable",
    "Consumer",
    "Delivery",
    "Event",
    "Health",
    "InvalidMessage",
    "Message",
    "PartitionChange",
    "Producer",
    "RegistryError",
    "SettingsError",
    "StaleTable",
    "StreamHandle",
    "Table",
    "Unavailable",
    "Undelivered",
    "Unprocessable",
]
