"""Repeats a read that a lost broker has left incomplete, once the other brokers have taken over."""

import logging
from collections.abc import Callable

from messaging.admin.alter.results import SECONDS
from messaging.admin.cluster import KafkaReader
from messaging.admin.timed_reads import Deadline, ReadError
from messaging.kafka import groups
from messaging.kafka.model import Metadata
from messaging.kafka.protocol import Address, Node
from messaging.waiting import until

log = logging.getLogger(__name__)


_FAILOVER_SECONDS = 20.0
"""Kafka lists a lost broker until its session has expired; longer if it was the active controller."""
_PROBE_SECONDS = 5.0


def read[T](cluster: KafkaReader, reader: Callable[[], T], is_complete: Callable[[T], bool]) -> T:
    """Return the result of `reader`. It can still be incomplete, so the caller must check it."""
    before = cluster.metadata(Deadline(SECONDS))
    try:
        result = reader()
    except ReadError:
        if not _has_failed_over(cluster, before):
            raise
    else:
        if is_complete(result) or not _has_failed_over(cluster, before):
            return result
    return reader()


def probe(broker: Address) -> None:
    """Raise a NodeError unless a broker answers."""
    groups.listed(Node.at(broker, _PROBE_SECONDS))


def _has_failed_over(cluster: KafkaReader, before: Metadata) -> bool:
    """Wait until all brokers that Kafka lists answer. Return whether another read may get further."""
    awaited: set[int] = set()

    def all_answer() -> bool:
        listed = _broker_ids(cluster.metadata(Deadline(SECONDS), fresh=True))
        silent = listed - cluster.ask_brokers(probe, Deadline(SECONDS), seconds=_PROBE_SECONDS).keys()
        for broker in sorted(silent - awaited):
            log.info("broker %s does not answer: waiting for the other brokers to take over", broker)
        awaited.update(silent)
        return not silent

    try:
        is_settled = until(all_answer, seconds=_FAILOVER_SECONDS)
        now = cluster.metadata(Deadline(SECONDS))
    except ReadError:
        return False
    has_changed = _broker_ids(now) != _broker_ids(before) or now.topics != before.topics
    return has_changed or (is_settled and bool(awaited))


def _broker_ids(metadata: Metadata) -> set[int]:
    return {broker.id for broker in metadata.brokers}
