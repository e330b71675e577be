"""Waits for a broker to apply a deletion that the controller has confirmed."""

from messaging.kafka.cluster import log_sizes
from messaging.kafka.protocol import Address
from tests.support import harness


def wait_until_gone(kafka_port, *topics):
    """Waits until the broker has dropped the topics' logs. Until then, it may acknowledge writes to them."""
    broker = Address(host="127.0.0.1", port=kafka_port)
    harness.wait_for(
        lambda: not any(topic in topics for topic, _ in log_sizes(broker)),
        f"the deletion of {', '.join(topics)}",
    )
