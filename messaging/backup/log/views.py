"""Compares what brokers say of their cluster. Pure.

A broker that is cut off from its peers goes on answering clients, and still calls itself the leader of its
partitions. But all views are states of one metadata log, so one of them is the newest.
"""

from collections import Counter
from collections.abc import Mapping

from messaging.kafka.model import Metadata, PartitionId
from messaging.kafka.protocol import Address

UNCONFIRMED = (
    "its leader may be cut off and replaced: neither the controllers nor all other replicas confirm it"
)


def newest(views: Mapping[Address, Metadata]) -> Address:
    """Return the broker with the newest view."""
    votes = Counter(frozenset(view.ids.items()) for view in views.values())

    def rank(broker: Address, other: Address) -> tuple[int, bool, int, int]:
        view = views[broker]
        rival = views[other]
        shared = (key for key in rival.epochs if key in view.epochs and view.ids[key[0]] == rival.ids[key[0]])
        return (
            sum(view.epochs[key] for key in shared),
            broker in rival.addresses.values(),  # a fenced broker is not listed, except by itself
            len(view.epochs),
            votes[frozenset(view.ids.items())],
        )

    best, *others = views
    for broker in others:
        if rank(broker, best) > rank(best, broker):
            best = broker
    return best


def with_silent_replicas(
    layout: Metadata, views: Mapping[Address, Metadata], *, in_sync: bool
) -> set[PartitionId]:
    """Return the partitions with a follower that has given no view; with `in_sync`, an in-sync one."""
    heard = {
        number for broker, view in views.items() for number, at in view.addresses.items() if at == broker
    }
    return {
        (name, partition.id)
        for name, topic in layout.topics.items()
        for partition in topic.partitions
        if {*(partition.isr if in_sync else partition.replicas)} - heard - {partition.leader}
    }
