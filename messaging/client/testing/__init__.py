"""Helpers to test handlers without a platform. They use the consumer's own rules and the real codecs."""

from messaging.client.testing.delivering import DeadLetter, Outcome, deliver, deliver_async
from messaging.client.testing.fake_producer import FakeProducer, Sent
from messaging.client.testing.fake_table import FakeTable
from messaging.client.testing.messages import message

__all__ = [
    "DeadLetter",
    "FakeProducer",
    "FakeTable",
    "Outcome",
    "Sent",
    "deliver",
    "deliver_async",
    "message",
]
