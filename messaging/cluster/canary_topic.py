"""The canary's topic: a partition for each broker, which that broker leads.

Its messages are worth nothing a second later, so its partitions never hold up a restart or a repair. Kafka
cannot remove partitions: after brokers have left, the others take turns in leading theirs.
"""

from collections.abc import Collection, Mapping, Sequence
from typing import Any

from messaging.conventions.naming import CANARY_TOPIC
from messaging.kafka import cluster
from messaging.kafka.model import Broker
from messaging.kafka.protocol import ANSWER_SECONDS, Address, NodeError, call, error_name

SETTINGS = {"cleanup.policy": "delete", "retention.ms": "3600000", "segment.ms": "3600000"}
"""Everything else is the cluster's default, as for an application's topic."""
_UNKNOWN_TOPIC = 3
_TOPIC_EXISTS = 36
_CHANGE_MS = 10_000
_CHANGE_SECONDS = 15


def replicas(partition: int, brokers: Collection[Broker], copies: int) -> tuple[int, ...]:
    """Return a partition's brokers: its leader, then the next ones, in different racks if possible."""
    ring = sorted(brokers, key=lambda broker: broker.id)
    start = partition % len(ring)
    free = ring[start:] + ring[:start]
    chosen: list[Broker] = []
    while free and len(chosen) < copies:
        racks = [broker.rack for broker in chosen if broker.rack]
        chosen.append(free.pop(min(range(len(free)), key=lambda index: racks.count(free[index].rack or ""))))
    return tuple(broker.id for broker in chosen)


def describe(
    address: Address, *, timeout: float = ANSWER_SECONDS
) -> tuple[list[Broker], dict[int, tuple[int, ...]]]:
    """Return the brokers that serve, and the replicas of each partition; none if the topic is missing."""
    fields = {"topics": [CANARY_TOPIC], "allow_auto_topic_creation": False, "version": 7}
    answer = call(address, "Metadata", **fields, timeout=timeout)
    return [Broker(id=broker.node_id, rack=broker.rack) for broker in answer.brokers], {
        partition.partition_index: tuple(partition.replica_nodes)
        for topic in answer.topics
        for partition in topic.partitions
    }


def spread(address: Address, brokers: Collection[Broker], copies: int) -> dict[int, tuple[int, ...]]:
    """Create the topic, or add and move partitions, so that it covers these brokers; return the target."""
    _, present = describe(address)
    count = max(len(brokers), len(present))
    wanted = {number: replicas(number, brokers, copies) for number in range(count)}
    if not present:
        _create(address, (-1, -1, [(number, list(ids)) for number, ids in wanted.items()]), SETTINGS)
        return wanted
    if count > len(present):
        # Kafka wants as many replicas for a new partition as the first one has.
        added = [replicas(number, brokers, len(present[0])) for number in range(len(present), count)]
        add_partitions(address, count, added)
        present |= dict(enumerate(added, len(present)))
    if moved := {(CANARY_TOPIC, number): ids for number, ids in wanted.items() if ids != present[number]}:
        cluster.move(address, moved)
    return wanted


def create(
    address: Address, partitions: int, copies: int, settings: Mapping[str, str], *, dry_run: bool
) -> None:
    """Create the topic on brokers that Kafka chooses: hosted clusters refuse an assignment."""
    _create(address, (partitions, copies, []), settings, dry_run=dry_run)


def _create(
    address: Address, size: tuple[int, int, list[Any]], settings: Mapping[str, str], *, dry_run: bool = False
) -> None:
    fields = {"topics": [(CANARY_TOPIC, *size, list(settings.items()))], "validate_only": dry_run}
    answer = call(
        address, "CreateTopics", **fields, timeout_ms=_CHANGE_MS, version=5, timeout=_CHANGE_SECONDS
    )
    _raise("create", answer.topics[0], unless=_TOPIC_EXISTS)


def add_partitions(
    address: Address, count: int, assigned: Sequence[Sequence[int]] = (), *, dry_run: bool = False
) -> None:
    """Raise the number of partitions to ``count``; ``assigned`` has the brokers of the new ones."""
    topics = [(CANARY_TOPIC, count, [(list(ids),) for ids in assigned] or None)]
    fields = {"topics": topics, "timeout_ms": _CHANGE_MS, "validate_only": dry_run}
    answer = call(address, "CreatePartitions", **fields, version=3, timeout=_CHANGE_SECONDS)
    _raise("add partitions to", answer.results[0])


def delete(address: Address) -> None:
    """Delete the topic, if it exists."""
    fields = {"topic_names": [CANARY_TOPIC], "timeout_ms": _CHANGE_MS}
    answer = call(address, "DeleteTopics", **fields, version=5, timeout=_CHANGE_SECONDS)
    _raise("delete", answer.responses[0], unless=_UNKNOWN_TOPIC)


def _raise(action: str, result: Any, *, unless: int = 0) -> None:
    if result.error_code not in (0, unless):
        reason = str(result.error_message or error_name(result.error_code)).removesuffix(".")
        raise NodeError(f"Kafka refuses to {action} the topic {CANARY_TOPIC}: {reason}")
