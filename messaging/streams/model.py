"""Streams, and the topics and subjects that they become, with all settings. Pure.

:mod:`messaging.streams.catalogue.keys` defines what may be declared, :mod:`messaging.streams.catalogue` reads
it, and the components create the topics and subjects.
"""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from typing import Any

from messaging.registry.subject import Pin, Subject
from messaging.streams import age_limit, dead_letters
from messaging.streams.dead_letters import DeadLetterClass

LOW_VOLUME_SEGMENT_MS = 24 * 3_600_000
"""A quiet topic's segment would stay open for a week, and keep messages beyond their retention."""
HEADERS_BYTES = 16 * 1024
"""How much larger a dead letter may be than its original, for its additional headers."""
LARGEST_BYTES = 1024 * 1024 + 12


@dataclass(frozen=True, kw_only=True, slots=True)
class StreamSize:
    """The size of a stream in one environment or stack, and the settings that differ there."""

    partitions: int
    retention_ms: int | None
    """-1 for ever, as in Kafka; None if the entry states none."""
    dead_letter_retention_ms: int | None
    """None for the cluster's default."""
    replicas: int | None
    """None for the environment's default."""
    min_insync_replicas: int | None = None
    """How many replicas a write needs; None for the environment's default."""
    dead_letter_partitions: int | None = None
    """None for as many as the stream's own topic has."""
    settings: Mapping[str, str | None] = field(default_factory=dict)
    """They replace the entry's; None leaves one out."""


@dataclass(frozen=True, kw_only=True, slots=True)
class Quota:
    """Bandwidth limits of a client, by its ``client.id``."""

    client: str
    config: Mapping[str, str]
    """The limits, by the names of Kafka's quotas."""


@dataclass(frozen=True, kw_only=True, slots=True)
class PayloadRules:
    """How a device's payload becomes records. By default it is one whole message in JSON."""

    constants: Mapping[str, Any] = field(default_factory=dict, hash=False)
    """JSON for the fields that a payload lacks."""
    arrival_time: str = ""
    """The field that gets the time of arrival, if a payload lacks it."""
    field: str = ""
    """The field that gets a payload which is no JSON object."""
    split: bool = False
    is_binary: bool = False
    ignores_unknown: bool = False
    time_unit: str = ""
    """The unit of the payload's times; empty if each has that of its field."""
    time_zone: str = ""
    """The IANA zone of the payload's times that name none; empty for UTC."""


@dataclass(frozen=True, kw_only=True, slots=True)
class StreamEntry:
    """An entry of the catalogue: a topic with its dead letter queues and schemas.

    A plain topic has neither queues nor schemas.
    """

    name: str
    owner: str
    purpose: str
    low_volume: bool
    """Whether segments are closed by time, so that messages do not outlive their retention in an open one."""
    cleanup: str
    """Empty if the entry states none: `delete`, unless the policy is inherited."""
    sizes: Mapping[str, StreamSize]
    """By environment or stack, for those that have the entry."""
    subjects: tuple[Subject, ...]
    settings: Mapping[str, str] = field(default_factory=dict)
    """Further settings of its own topic, by Kafka's names. Its sizes may differ: see `settings_in`."""
    inherited: frozenset[str] = frozenset()
    """Settings that its own topic takes from the cluster's defaults."""
    queues: tuple[DeadLetterClass, ...] = tuple(DeadLetterClass)
    """The classes of errors that have a dead letter queue."""
    quotas: tuple[Quota, ...] = ()
    produce: tuple[str, ...] = ()
    consume: tuple[str, ...] = ()
    """Services that read it and write to its dead letter queues."""
    repair: tuple[str, ...] = ()
    """Services that replay its dead letters."""
    mqtt_topic: str = ""
    """The pattern of the MQTT topics from which the bridge fills it; empty for none."""
    mqtt_payload: PayloadRules = field(default_factory=PayloadRules)
    file: str = field(default="", compare=False)
    """The included file that has the entry, as messages name it; empty for the catalogue's main file."""

    @property
    def topic_names(self) -> tuple[str, ...]:
        """The names of its own topic and its dead letter queues."""
        return (self.name, *dead_letters.queue_names(self.name, self.queues))

    def settings_in(self, environment: str) -> dict[str, str]:
        """The further settings of its own topic in an environment or stack."""
        merged = {**self.settings, **self.sizes[environment].settings}
        return {name: value for name, value in merged.items() if value is not None}

    def overruled(self, environment: str) -> dict[str, str]:
        """The values that its entry states although it inherits the settings, by Kafka's names."""
        retention = self.sizes[environment].retention_ms
        stated = {"cleanup.policy": self.cleanup, "retention.ms": "" if retention is None else str(retention)}
        return {name: value for name, value in stated.items() if value and name in self.inherited}


@dataclass(frozen=True, kw_only=True, slots=True)
class ServiceRights:
    """The rights of a service beyond single streams. A prefix ends with ``*``."""

    name: str
    produce: tuple[str, ...] = ()
    consume: tuple[str, ...] = ()
    repair: tuple[str, ...] = ()
    groups: tuple[str, ...] = ()
    """Consumer groups beside those that are named after it: names or prefixes."""
    manage: tuple[str, ...] = ()
    """Prefixes of the topics that it creates, uses and deletes itself."""
    inspect: str = ""
    """What it may look at in all topics and groups: `metadata`, `messages` or nothing."""

    @property
    def is_empty(self) -> bool:
        """Whether it gives no right."""
        return not (self.produce or self.consume or self.repair or self.groups or self.manage or self.inspect)


@dataclass(frozen=True, kw_only=True, slots=True)
class Catalogue:
    """The content of the catalogue."""

    streams: tuple[StreamEntry, ...]
    topics: tuple[StreamEntry, ...] = ()
    """Plain topics, without schemas and dead letter queues."""
    types: tuple[Subject, ...] = ()
    """Shared types, each after the types that it references."""
    pinned: tuple[tuple[Subject, Pin], ...] = ()
    """Shared types that others have registered."""
    deleted: tuple[str, ...] = ()
    """Streams and topics that may be deleted with their messages."""
    services: tuple[ServiceRights, ...] = ()
    include: tuple[str, ...] = ()
    """The patterns of its further files."""
    stacks: Mapping[str, str] = field(default_factory=dict)
    """The environment of each stack that it names."""
    defaults: tuple[str, ...] = ()
    """The keys that have a default. The entries contain the values already."""
    elsewhere: Mapping[str, str] = field(default_factory=dict)
    """In one stack's part: the entries that only other stacks have, each as `deleted` would name it here."""
    files: Mapping[str, str] = field(default_factory=dict, compare=False)
    """As `entry_files`, for the entries of all stacks, and as `type NAME` for the shared types."""

    @property
    def entries(self) -> tuple[StreamEntry, ...]:
        """Streams and plain topics."""
        return (*self.streams, *self.topics)

    @property
    def deleted_anywhere(self) -> frozenset[str]:
        """The names in `deleted`, without their stacks."""
        return frozenset(item.partition("@")[0] for item in self.deleted)

    @property
    def subjects(self) -> tuple[Subject, ...]:
        """All subjects, each after the subjects that it references."""
        return (*self.types, *(subject for stream in self.streams for subject in stream.subjects))

    @property
    def registered(self) -> tuple[Subject, ...]:
        """All subjects, including the companion subjects that only name a stream's message."""
        return tuple(member for subject in self.subjects for member in subject.with_companion())


@dataclass(frozen=True, kw_only=True, slots=True)
class TopicSpec:
    """A topic with all its settings."""

    name: str
    partitions: int
    replication_factor: int
    config: Mapping[str, str]
    """The topic's settings, sorted by Kafka's names."""


def entry_files(entries: Iterable[StreamEntry]) -> dict[str, str]:
    """The included file of each topic, and as `quota of CLIENT` of each quota, for `with_entry_files`."""
    return {
        name: entry.file
        for entry in entries
        if entry.file
        for name in (*entry.topic_names, *(f"quota of {quota.client}" for quota in entry.quotas))
    }


def topics(
    stream: StreamEntry,
    environment: str,
    *,
    min_insync_replicas: int,
    replication_factor: int,
    largest_bytes: int = LARGEST_BYTES,
    defaults: Mapping[str, str] | None = None,
) -> tuple[TopicSpec, ...]:
    """A stream's own topic and its dead letter queues, in this order.

    ``largest_bytes`` is the brokers' default for ``max.message.bytes``. ``defaults`` are those from which the
    age limit follows, by the names of topic settings, as far as they are known.
    """
    size = stream.sizes[environment]
    settings = stream.settings_in(environment)
    shared = {
        "cleanup.policy": "delete",
        "compression.type": "snappy",
        "min.insync.replicas": str(size.min_insync_replicas or min_insync_replicas),
    }
    topic_config = shared | {"cleanup.policy": stream.cleanup or "delete"}
    if stream.cleanup != "compact" and size.retention_ms is not None:
        topic_config["retention.ms"] = str(size.retention_ms)
    if stream.low_volume:
        topic_config["segment.ms"] = str(LOW_VOLUME_SEGMENT_MS)
    inherited = stream.inherited - ({"min.insync.replicas"} if size.min_insync_replicas else set())
    topic_config = {name: value for name, value in topic_config.items() if name not in inherited} | settings
    if age_limit.SETTING not in inherited:
        # An imported entry states the cleanup policy that it inherits.
        assumed = {"cleanup.policy": stream.cleanup or "delete", **(defaults or {})}
        topic_config |= age_limit.missing(assumed | topic_config)
    queue_config = shared | {
        "segment.ms": str(LOW_VOLUME_SEGMENT_MS),
        # Retention of dead letters counts from their arrival: the timestamp of the original
        # may already be older.
        "message.timestamp.type": "LogAppendTime",
    }
    if size.dead_letter_retention_ms is not None:
        queue_config["retention.ms"] = str(size.dead_letter_retention_ms)
    largest = int(settings.get("max.message.bytes", largest_bytes))
    queue_config["max.message.bytes"] = str(min(largest + HEADERS_BYTES, 2**31 - 1))
    name, *queues = stream.topic_names
    planned = [(name, size.partitions, topic_config)]
    planned += [(queue, size.dead_letter_partitions or size.partitions, queue_config) for queue in queues]
    return tuple(
        TopicSpec(
            name=name,
            partitions=partitions,
            replication_factor=size.replicas or replication_factor,
            config=dict(sorted(config.items())),
        )
        for name, partitions, config in planned
    )
