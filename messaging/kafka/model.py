"""Plain frozen values of a cluster: its brokers, topics, partitions, controllers and groups. Pure."""

from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass, field
from functools import cached_property
from uuid import UUID

from messaging.conventions.naming import CANARY_TOPIC
from messaging.kafka.protocol import Address
from messaging.security.credentials import Credentials, Login

PartitionId = tuple[str, int]
"""A topic, and the number of one of its partitions."""

NO_BROKER = -1
NO_LEADER = -1
CAUGHT_UP_WITHIN_MS = 2_000
"""Voters that hear nothing from their leader for a little longer elect another one."""


def has_internal_prefix(topic: str) -> bool:
    """Whether the name begins with ``_``, as those of internal topics do. A user's topic may, too."""
    return topic.startswith("_")


@dataclass(frozen=True, kw_only=True, slots=True, order=True)
class Partition:
    """A partition and its replicas."""

    topic: str
    number: int
    leader: int
    """:data:`NO_BROKER` if the partition has no leader."""
    replicas: tuple[int, ...]
    """Ids of brokers, the preferred leader first."""
    in_sync: tuple[int, ...]
    min_in_sync: int
    """The topic's min.insync.replicas, which may exceed its replicas: Kafka then requires all of them."""
    epoch: int = field(default=0, compare=False)
    """Grows with each change of the leader."""

    @property
    def key(self) -> tuple[str, int]:
        """The topic and the number."""
        return self.topic, self.number

    @property
    def name(self) -> str:
        """The name that Kafka's logs use."""
        return f"{self.topic}-{self.number}"

    @property
    def is_canary(self) -> bool:
        """Whether it holds only the canary's probes, which restarts, moves and repairs need not protect."""
        return self.topic == CANARY_TOPIC

    @property
    def missing(self) -> tuple[int, ...]:
        """Brokers whose replica is not in sync."""
        return tuple(replica for replica in self.replicas if replica not in self.in_sync)

    @property
    def is_under_min(self) -> bool:
        """Whether Kafka rejects producers with ``acks=all``."""
        return len(self.in_sync) < min(self.min_in_sync, len(self.replicas))

    @property
    def is_at_min(self) -> bool:
        """Whether the loss of one in-sync replica would interrupt producers, despite spare replicas."""
        return self.can_lose_one and len(self.in_sync) == self.min_in_sync

    @property
    def can_lose_one(self) -> bool:
        """Whether it has a spare replica. If not, it is unavailable whenever one of its brokers stops."""
        return len(self.replicas) > self.min_in_sync


@dataclass(frozen=True, kw_only=True, slots=True)
class Quorum:
    """The controllers of a cluster at one moment."""

    leader_id: int
    """:data:`NO_LEADER` during an election."""
    voters: Mapping[int, int]
    """By id: when each voter last caught up with the leader, in ms by the leader's clock; -1 for never."""
    epoch: int = field(default=0, compare=False)
    """Grows with each election."""

    @property
    def behind(self) -> list[int]:
        """Ids of the voters that have not caught up."""
        latest = max(self.voters.values(), default=0)
        return [voter for voter, ms in self.voters.items() if latest - ms >= CAUGHT_UP_WITHIN_MS]


@dataclass(frozen=True, kw_only=True, slots=True)
class Broker:
    """A registered broker that is not fenced."""

    id: int
    rack: str | None = None
    host: str = field(default="", compare=False)
    """With `port`, what it advertises to this client."""
    port: int = field(default=0, compare=False)


@dataclass(frozen=True, kw_only=True, slots=True)
class View:
    """What restarts are judged by: one node's :class:`Metadata`, with each topic's min.insync.replicas."""

    cluster_id: str
    brokers: tuple[Broker, ...]
    partitions: tuple[Partition, ...]

    @property
    def broker_ids(self) -> set[int]:
        """Ids of the brokers."""
        return {broker.id for broker in self.brokers}


@dataclass(frozen=True, kw_only=True, slots=True)
class Features:
    """Feature levels that a node supports at most, and those that the cluster has finalized."""

    supported: Mapping[str, int]
    finalized: Mapping[str, int]


@dataclass(frozen=True, kw_only=True)
class PartitionMetadata:
    """Replicas of a partition: broker ids, the preferred leader first; `leader` is None if there is none."""

    id: int
    leader: int | None
    replicas: tuple[int, ...]
    isr: tuple[int, ...]

    @property
    def under_replicated(self) -> bool:
        """Whether a replica is not in sync."""
        return len(self.isr) < len(self.replicas)


@dataclass(frozen=True, kw_only=True)
class TopicMetadata:
    """A topic and its partitions in the order of their ids."""

    name: str
    partitions: tuple[PartitionMetadata, ...]

    @property
    def internal(self) -> bool:
        """Whether Kafka or a service uses it internally: such names begin with ``_``."""
        return self.name.startswith("_")

    @property
    def replication(self) -> int:
        """The lowest number of replicas of a partition."""
        return min((len(partition.replicas) for partition in self.partitions), default=0)

    @property
    def under_replicated(self) -> int:
        """Number of under-replicated partitions."""
        return sum(partition.under_replicated for partition in self.partitions)

    @property
    def offline(self) -> int:
        """Number of partitions without a leader."""
        return sum(partition.leader is None for partition in self.partitions)

    @property
    def partition_ids(self) -> tuple[PartitionId, ...]:
        """All partitions, with or without a leader."""
        return tuple((self.name, partition.id) for partition in self.partitions)

    @property
    def online_partitions(self) -> tuple[PartitionId, ...]:
        """The partitions with a leader, which can answer requests for offsets."""
        return tuple(
            (self.name, partition.id) for partition in self.partitions if partition.leader is not None
        )


@dataclass(frozen=True, kw_only=True)
class Metadata:
    """The cluster's brokers and topics, as one broker has them. librdkafka gives only the first three."""

    cluster_id: str
    """Empty if the cluster has none."""
    brokers: tuple[Broker, ...]
    topics: Mapping[str, TopicMetadata]
    ids: Mapping[str, UUID | None] = field(default_factory=dict)
    """The id of each topic; None if it was not asked for, or the cluster has no topic ids."""
    epochs: Mapping[PartitionId, int] = field(default_factory=dict)
    """The leader epoch of each partition."""
    unlisted_leaders: Mapping[PartitionId, int] = field(default_factory=dict)
    """What the answer names as the leader, where that is none of `brokers`; mostly :data:`NO_BROKER`."""
    failed: Collection[str] = frozenset()
    """The topics with an error, such as those that were asked for and do not exist."""
    controller_id: int = NO_BROKER
    login: Credentials | Login | None = field(default=None, compare=False, repr=False)
    """That of the `addresses`."""
    unconfirmed: Collection[PartitionId] = frozenset()
    """The partitions that may have a newer leader among the brokers that do not answer."""

    @cached_property
    def addresses(self) -> Mapping[int, Address]:
        """The address of each broker, by its id."""
        return {at.id: Address(host=at.host, port=at.port, login=self.login) for at in self.brokers}

    @property
    def down_brokers(self) -> list[int]:
        """The brokers that have replicas but do not serve: Kafka leaves them out of `brokers`."""
        partitions = (partition for topic in self.topics.values() for partition in topic.partitions)
        assigned = {broker for partition in partitions for broker in partition.replicas}
        return sorted(assigned - {broker.id for broker in self.brokers})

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
                groups.setdefault(self.addresses[leader], []).append(partition)
        return groups


@dataclass(frozen=True, kw_only=True)
class Member:
    """A member of a consumer group and its assigned partitions."""

    id: str
    client_id: str
    host: str
    assigned: tuple[PartitionId, ...]


CONSUMER = "consumer"
SHARE = "share"


@dataclass(frozen=True, kw_only=True)
class ShareStart:
    """Where a share group goes on in a partition."""

    offset: int | None
    """All messages before it are finished. None until the group has acknowledged one.

    Kafka stores it before it applies an acknowledgement, so it trails by the last acknowledged messages.
    """
    lag: int | None
    """Kafka's count of the unfinished messages from there on; None before Kafka 4.2."""


@dataclass(frozen=True, kw_only=True)
class Group:
    """A consumer group; `coordinator` is a broker id."""

    id: str
    state: str
    assignor: str = ""
    coordinator: int | None = None
    members: tuple[Member, ...] = ()
    kind: str = CONSUMER
    """``consumer``, ``share`` or ``streams``. Members are read only for ``consumer`` groups."""
