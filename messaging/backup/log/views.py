"""Compares what brokers say of their cluster. Pure.

A broker that is cut off from its peers goes on answering clients, and still calls itself the leader of its
partitions. But all views are states of one metadata log, so one of them is the newest.
"""

from collections import Counter
from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass, field
from typing import Any
from uuid import UUID

from messaging.kafka.model import PartitionId, PartitionMetadata, TopicMetadata
from messaging.kafka.protocol import Address

UNCONFIRMED = (
    "its leader may be cut off and replaced: neither the controllers nor all other replicas confirm it"
)


@dataclass(frozen=True, kw_only=True, slots=True)
class Layout:
    """The cluster's topics and the leaders of their partitions, at one moment."""

    cluster_id: str
    brokers: Mapping[int, Address]
    topics: Mapping[str, TopicMetadata]
    ids: Mapping[str, UUID | None]
    """The id of each topic; None in a cluster that has no topic ids."""
    epochs: Mapping[PartitionId, int] = field(default_factory=dict)
    """The leader epoch of each partition."""
    unconfirmed: Collection[PartitionId] = frozenset()
    """The partitions that may have a newer leader among the brokers that do not answer."""

    def partition(self, partition: PartitionId) -> PartitionMetadata | None:
        """Return the leader and the replicas of a partition; None if it does not exist."""
        name, number = partition
        known = self.topics[name].partitions if name in self.topics else ()
        return known[number] if number < len(known) else None

    def leader(self, partition: PartitionId) -> int | None:
        """Return the id of a partition's leader; None if it has none."""
        known = self.partition(partition)
        return known.leader if known else None

    def by_leader(self, partitions: Iterable[PartitionId]) -> dict[Address, list[PartitionId]]:
        """Group partitions by their leaders; those without one are left out."""
        groups: dict[Address, list[PartitionId]] = {}
        for partition in partitions:
            if (leader := self.leader(partition)) is not None:
                groups.setdefault(self.brokers[leader], []).append(partition)
        return groups


def of_answer(answer: Any, login: Any) -> Layout:
    """Return the view in a broker's Metadata response. `login` is that of the brokers' addresses."""
    brokers = {at.node_id: Address(host=at.host, port=at.port, login=login) for at in answer.brokers}
    return Layout(
        cluster_id=answer.cluster_id or "",
        brokers=brokers,
        topics={topic.name: _topic(topic, brokers) for topic in answer.topics},
        ids={topic.name: topic.topic_id or None for topic in answer.topics},
        epochs={
            (topic.name, partition.partition_index): partition.leader_epoch
            for topic in answer.topics
            for partition in topic.partitions
        },
    )


def newest(views: Mapping[Address, Layout]) -> Address:
    """Return the broker with the newest view."""
    votes = Counter(frozenset(view.ids.items()) for view in views.values())

    def rank(broker: Address, other: Address) -> tuple[int, bool, int, int]:
        view = views[broker]
        rival = views[other]
        shared = (key for key in rival.epochs if key in view.epochs and view.ids[key[0]] == rival.ids[key[0]])
        return (
            sum(view.epochs[key] for key in shared),
            broker in rival.brokers.values(),  # a fenced broker is not listed, except by itself
            len(view.epochs),
            votes[frozenset(view.ids.items())],
        )

    best, *others = views
    for broker in others:
        if rank(broker, best) > rank(best, broker):
            best = broker
    return best


def with_silent_replicas(
    layout: Layout, views: Mapping[Address, Layout], *, in_sync: bool
) -> set[PartitionId]:
    """Return the partitions with a follower that has given no view; with `in_sync`, an in-sync one."""
    heard = {number for broker, view in views.items() for number, at in view.brokers.items() if at == broker}
    return {
        (name, partition.id)
        for name, topic in layout.topics.items()
        for partition in topic.partitions
        if {*(partition.isr if in_sync else partition.replicas)} - heard - {partition.leader}
    }


def _topic(topic: Any, brokers: Mapping[int, Address]) -> TopicMetadata:
    partitions = (
        PartitionMetadata(
            id=partition.partition_index,
            leader=partition.leader_id if partition.leader_id in brokers else None,
            replicas=tuple(partition.replica_nodes),
            isr=tuple(partition.isr_nodes),
        )
        for partition in sorted(topic.partitions, key=lambda partition: partition.partition_index)
    )
    return TopicMetadata(name=topic.name, partitions=tuple(partitions))
