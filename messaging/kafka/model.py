"""Plain frozen values of a cluster: its brokers, topics, partitions and controllers. Pure."""

from collections.abc import Mapping
from dataclasses import dataclass, field

from messaging.conventions.naming import CANARY_TOPIC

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
    rack: str | None


@dataclass(frozen=True, kw_only=True, slots=True)
class View:
    """The cluster as one node sees it."""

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
