"""Saves and restores client quotas."""

import logging
from collections.abc import Callable, Sequence
from typing import Any

from messaging.admin.cluster import KafkaReader
from messaging.admin.timed_reads import Deadline
from messaging.conventions import disk_guard
from messaging.errors import MessagingError
from messaging.kafka import quotas as requests
from messaging.kafka.protocol import Node, UnknownRequestError, error_name, first_answer

log = logging.getLogger(__name__)

_SECONDS = 20.0


def read(cluster: KafkaReader) -> list[dict[str, Any]]:
    """Return all quotas but the disk guard's, with their entities; empty if the cluster hides them."""
    try:
        answer = _ask(cluster, requests.describe)
    except UnknownRequestError:
        answer = None
    if answer is None or answer.code in requests.HIDDEN:
        log.info("the backup has no quotas: the cluster does not show them to this client")
        return []
    if answer.code:
        raise MessagingError(f"the quotas cannot be read: {error_name(answer.code)}")
    quotas = []
    for entity, limits in answer.value:
        # A restored hold would last for ever on a cluster without a disk guard.
        if disk_guard.is_guards(disk_guard.Entity.of(entity), limits.get(disk_guard.PRODUCE_RATE)):
            del limits[disk_guard.PRODUCE_RATE]
        if limits:
            quotas.append({"entity": entity, "limits": limits})
    return quotas


def write(cluster: KafkaReader, quotas: Sequence[dict[str, Any]]) -> None:
    """Sets quotas; others stay as they are."""
    if not quotas:
        return
    changes = [(quota["entity"], quota["limits"]) for quota in quotas]
    answer = _ask(cluster, lambda node: requests.alter(node, changes))
    if answer.code:
        raise MessagingError(f"a quota was refused: {answer.reason}")


def _ask[Answer](cluster: KafkaReader, request: Callable[[Node], Answer]) -> Answer:
    addresses = cluster.addresses(Deadline(_SECONDS))
    return first_answer(addresses, lambda address: request(Node.at(address, _SECONDS)))
