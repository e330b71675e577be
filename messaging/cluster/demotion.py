"""Decides how a broker hands over its partitions and gets them back. Pure.

A restart alone would not keep a broker from leading: Kafka gives each partition back to its first replica
within minutes. So the broker becomes the last replica everywhere, which Kafka stores in its metadata. Unlike
a stopped broker, it still follows the new leaders and votes.
"""

from collections.abc import Collection, Iterable, Mapping

from messaging.kafka.model import Partition

Key = tuple[str, int]
RECORD_FILE = "messaging-demoted.json"
"""In a demoted broker's data folder: its former position among the replicas of each partition."""


def led_by(partitions: Iterable[Partition], broker: int) -> list[Partition]:
    """Returns the partitions that a broker leads, and that have other replicas."""
    return [part for part in partitions if part.leader == broker and len(part.replicas) > 1]


def without_successor(
    partitions: Iterable[Partition],
    broker: int,
    successors: Collection[int],
    eligible: Mapping[Key, Collection[int]],
) -> list[Partition]:
    """Returns the broker's partitions of which none of the `successors` has all acknowledged messages.

    `eligible` has Kafka's eligible leader replicas. Without them, only in-sync replicas count.
    """
    return [
        part
        for part in led_by(partitions, broker)
        if {*part.in_sync, *eligible.get(part.key, ())}.isdisjoint(successors)
    ]


def demoted(partitions: Iterable[Partition], broker: int) -> dict[Key, tuple[int, ...]]:
    """Returns the replicas with the broker last, for the partitions where it is not."""
    return {
        part.key: (*(replica for replica in part.replicas if replica != broker), broker)
        for part in partitions
        if broker in part.replicas[:-1]
    }


def positions(partitions: Iterable[Partition], broker: int) -> dict[str, int]:
    """Returns what `demoted` changes, as the record keeps it."""
    return {part.name: part.replicas.index(broker) for part in partitions if broker in part.replicas[:-1]}


def reinstated(
    partitions: Iterable[Partition], broker: int, former: Mapping[str, int]
) -> dict[Key, tuple[int, ...]]:
    """Returns the replicas with the broker at its former position, for the partitions that it still has."""
    orders = {}
    for part in partitions:
        if broker in part.replicas and part.name in former:
            replicas = [replica for replica in part.replicas if replica != broker]
            replicas.insert(former[part.name], broker)
            if tuple(replicas) != part.replicas:
                orders[part.key] = tuple(replicas)
    return orders
