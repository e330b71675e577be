"""The canary's topic: a partition for each broker, which that broker leads.

Its messages are worth nothing a second later, so its partitions never hold up a restart or a repair. Kafka
cannot remove partitions: after brokers have left, the others take turns in leading theirs.
"""

from collections.abc import Collection, Mapping, Sequence

from messaging.conventions.naming import CANARY_TOPIC
from messaging.kafka import cluster, metadata, topics
from messaging.kafka.model import Broker
from messaging.kafka.protocol import ANSWER_SECONDS, Address, Node, NodeError, Reply
from messaging.kafka.topics import NewTopic

SETTINGS = {"cleanup.policy": "delete", "retention.ms": "3600000", "segment.ms": "3600000"}
"""Everything else is the cluster's default, as for an application's topic."""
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
    answer = metadata.read(Node.at(address, timeout), [CANARY_TOPIC])
    partitions = (partition for topic in answer.topics.values() for partition in topic.partitions)
    return list(answer.brokers), {partition.id: partition.replicas for partition in partitions}


def spread(address: Address, brokers: Collection[Broker], copies: int) -> dict[int, tuple[int, ...]]:
    """Create the topic, or add and move partitions, so that it covers these brokers; return the target."""
    _, present = describe(address)
    count = max(len(brokers), len(present))
    wanted = {number: replicas(number, brokers, copies) for number in range(count)}
    if not present:
        _create(address, NewTopic(SETTINGS, assigned=list(wanted.values())))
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
    _create(address, NewTopic(settings, partitions, copies), dry_run=dry_run)


def _create(address: Address, topic: NewTopic, *, dry_run: bool = False) -> None:
    node = Node.at(address, _CHANGE_SECONDS)
    (result,) = topics.create(node, {CANARY_TOPIC: topic}, timeout_ms=_CHANGE_MS, dry_run=dry_run).values()
    _raise("create", result, unless=topics.EXISTS)


def add_partitions(
    address: Address, count: int, assigned: Sequence[Sequence[int]] = (), *, dry_run: bool = False
) -> None:
    """Raise the number of partitions to ``count``; ``assigned`` has the brokers of the new ones."""
    node = Node.at(address, _CHANGE_SECONDS)
    result = topics.add_partitions(
        node, CANARY_TOPIC, count, assigned, timeout_ms=_CHANGE_MS, dry_run=dry_run
    )
    _raise("add partitions to", result)


def delete(address: Address) -> None:
    """Delete the topic, if it exists."""
    result = topics.delete(Node.at(address, _CHANGE_SECONDS), CANARY_TOPIC, timeout_ms=_CHANGE_MS)
    _raise("delete", result, unless=topics.UNKNOWN)


def _raise(action: str, result: Reply[object], *, unless: int = 0) -> None:
    if result.code not in (0, unless):
        raise NodeError(
            f"Kafka refuses to {action} the topic {CANARY_TOPIC}: {result.reason.removesuffix('.')}"
        )
