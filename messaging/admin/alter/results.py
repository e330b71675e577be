"""Waits for the results of admin client requests."""

import logging
from concurrent.futures import Future
from typing import Any

from confluent_kafka import KafkaException

from messaging.admin.cluster import error_text
from messaging.errors import MessagingError

log = logging.getLogger(__name__)

SECONDS = 30.0
"""The time limit of a request."""
_SILENT_SECONDS = 5.0


def answer(future: Future[Any], problem: str) -> Any:
    """Return the result of a request. `problem` begins the message if Kafka refuses it."""
    try:
        return future.result(timeout=SECONDS)
    except KafkaException as error:
        raise MessagingError(f"{problem}: {error_text(error)}") from None
    except TimeoutError:
        raise MessagingError(f"{problem}: Kafka gave no answer in {SECONDS:.0f} s") from None


def report_delay(future: Future[Any], task: str) -> Future[Any]:
    """Wait briefly for a request to the controllers, say so if it is still open, and return it."""
    try:
        future.exception(timeout=_SILENT_SECONDS)
    except TimeoutError:
        log.info("waiting for Kafka's controllers to %s: `messaging health` names nodes that are down", task)
    return future
