"""Waits for the results of admin client requests."""

from concurrent.futures import Future
from typing import Any

from confluent_kafka import KafkaException

from messaging.admin.cluster import error_text
from messaging.errors import MessagingError

SECONDS = 30.0
"""The time limit of a request."""


def answer(future: Future[Any], problem: str) -> Any:
    """Return the result of a request. `problem` begins the message if Kafka refuses it."""
    try:
        return future.result(timeout=SECONDS)
    except KafkaException as error:
        raise MessagingError(f"{problem}: {error_text(error)}") from None
    except TimeoutError:
        raise MessagingError(f"{problem}: Kafka gave no answer in {SECONDS:.0f} s") from None
