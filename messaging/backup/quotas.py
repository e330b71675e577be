"""Client quotas, for which confluent-kafka has no API."""

import logging
from collections.abc import Sequence
from typing import Any

from messaging.admin.cluster import KafkaReader
from messaging.admin.timed_reads import Deadline
from messaging.conventions import disk_guard
from messaging.errors import MessagingError
from messaging.kafka.protocol import UnknownRequestError, call, error_name, first_answer

log = logging.getLogger(__name__)

_SECONDS = 20.0
_NOT_OFFERED = (31, 35)
"""Kafka's errors for a client without rights to the cluster, and for a request that it does not serve."""


def read(cluster: KafkaReader) -> list[dict[str, Any]]:
    """Return all quotas but the disk guard's, with their entities; empty if the cluster hides them."""
    try:
        answer = _ask(cluster, "DescribeClientQuotas", components=[], strict=False)
    except UnknownRequestError:
        answer = None
    if answer is None or answer.error_code in _NOT_OFFERED:
        log.info("the backup has no quotas: the cluster does not show them to this client")
        return []
    if answer.error_code:
        raise MessagingError(f"the quotas cannot be read: {error_name(answer.error_code)}")
    quotas = []
    for entry in answer.entries or ():
        entity = {part.entity_type: part.entity_name for part in entry.entity}
        limits = {limit.key: limit.value for limit in entry.values}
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
    entries = [
        ([*quota["entity"].items()], [(key, value, False) for key, value in quota["limits"].items()])
        for quota in quotas
    ]
    for entry in _ask(cluster, "AlterClientQuotas", entries=entries, validate_only=False).entries:
        if entry.error_code:
            reason = entry.error_message or error_name(entry.error_code)
            raise MessagingError(f"a quota was refused: {reason}")


def _ask(cluster: KafkaReader, name: str, **fields: Any) -> Any:
    addresses = cluster.addresses(Deadline(_SECONDS))
    return first_answer(addresses, lambda address: call(address, name, timeout=_SECONDS, version=0, **fields))
