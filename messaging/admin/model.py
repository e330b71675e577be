"""Plain frozen values of a Kafka cluster: brokers, topics, partitions, records, groups."""

from collections.abc import Mapping
from dataclasses import dataclass

from confluent_kafka.admin import BrokerMetadata

from messaging.kafka.model import PartitionId, TopicMetadata

Offsets = dict[PartitionId, int]


@dataclass(frozen=True, kw_only=True)
class Metadata:
    """The cluster's metadata; brokers have the addresses that they advertise to this client."""

    cluster_id: str | None
    brokers: tuple[BrokerMetadata, ...]
    topics: Mapping[str, TopicMetadata]

    @property
    def down_brokers(self) -> list[int]:
        """The brokers that have replicas but do not serve: Kafka leaves them out of `brokers`."""
        partitions = (partition for topic in self.topics.values() for partition in topic.partitions)
        assigned = {broker for partition in partitions for broker in partition.replicas}
        return sorted(assigned - {broker.id for broker in self.brokers})


@dataclass(frozen=True, kw_only=True)
class ConfigEntry:
    """One effective configuration value; `value` is None if the broker hides it."""

    name: str
    value: str | None
    source: str
    default: bool
    read_only: bool


Settings = tuple[ConfigEntry, ...]


@dataclass(frozen=True, kw_only=True)
class Watermarks:
    """First available offset, and the offset of the next record."""

    low: int
    high: int

    @property
    def count(self) -> int:
        """Number of records; an estimate that is too high after compaction or transactions."""
        return max(0, self.high - self.low)


@dataclass(frozen=True, kw_only=True)
class Record:
    """One record of a log; `timestamp` is in ms since 1970, a `value` of None is a tombstone."""

    topic: str
    partition: int
    offset: int
    timestamp: int | None = None
    key: bytes | None = None
    value: bytes | None = None
    headers: tuple[tuple[str, bytes | None], ...] = ()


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


Described = tuple[list[Group], list[str]]
"""Groups, and what could not be read."""
