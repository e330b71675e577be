"""Turns a cluster's existing topics into catalogue entries, without changing cluster or registry."""

import re
from collections.abc import Collection, Iterable, Mapping
from dataclasses import asdict, dataclass, field
from functools import partial
from pathlib import Path
from typing import Any

from messaging.admin.alter.results import SECONDS
from messaging.admin.cluster import KafkaReader
from messaging.admin.lookup import deadline
from messaging.admin.topics import matches_pattern
from messaging.config.environments import ENVIRONMENT_DEFAULTS
from messaging.conventions.naming import CANARY_TOPIC
from messaging.kafka import cluster as nodes
from messaging.kafka import configs
from messaging.kafka.model import TopicMetadata
from messaging.kafka.protocol import first_answer
from messaging.operations.importing.entries import (
    FoundTopic,
    obstacles,
    policy_remark,
    stream_entry,
    topic_entry,
)
from messaging.operations.importing.messages import newest_records, plain_remark, stream_remarks
from messaging.operations.importing.schemas import FoundSchemas, UnfitError
from messaging.registry.client import RegistryClient
from messaging.registry.subject import Pin, Subject
from messaging.streams.catalogue.keys import INHERITABLE, SETTING_NAMES
from messaging.streams.catalogue.names import collisions
from messaging.streams.dead_letters import stream_of
from messaging.streams.model import Catalogue

_NO_SCHEMA = "without its schema"
_TYPE = re.compile(r"[A-Za-z_][\w.]*")
"""What follows a topic's name in its subjects: a record's name with TopicRecordNameStrategy, or `key`."""


@dataclass(slots=True)
class Import:
    """What an import adds to the catalogue, and remarks for the user."""

    streams: dict[str, dict[str, Any]] = field(default_factory=dict)
    topics: dict[str, dict[str, Any]] = field(default_factory=dict)
    subjects: list[Subject] = field(default_factory=list)
    """Schemas of the streams."""
    types: dict[str, Subject] = field(default_factory=dict)
    """Types that several schemas share, by name, each after those that it references."""
    pins: dict[str, Pin] = field(default_factory=dict)
    """The types that are only referenced: the stack does not manage their subjects."""
    remarks: dict[str, str] = field(default_factory=dict)
    """Remarks about topics, by name."""
    lost_schemas: set[str] = field(default_factory=set)
    """Topics whose subjects cannot be taken over."""

    def remark(self, topic: str, text: str) -> None:
        """Adds to the remarks about a topic."""
        if text:
            self.remarks[topic] = "; ".join(filter(None, (self.remarks.get(topic), text)))

    @property
    def names(self) -> list[str]:
        """All imported topics, sorted."""
        return sorted([*self.streams, *self.topics])

    @property
    def shared(self) -> list[Subject]:
        """The types that the streams' schemas reference."""
        needed = {name for subject in self.subjects for name in subject.references}
        return [subject for name, subject in self.types.items() if name in needed]

    def entries(self, owner: str) -> dict[str, dict[str, Any]]:
        """Return the entries for the catalogue, by its top-level keys."""
        types = {
            subject.file: {"owner": owner, "compatibility": subject.compatibility}
            | (asdict(self.pins[subject.name]) if subject.name in self.pins else {})
            for subject in self.shared
        }
        return {"types": types, "streams": self.streams, "topics": self.topics}


def choose(cluster: KafkaReader, catalogue: Catalogue, pattern: str) -> list[TopicMetadata]:
    """Return the matching topics that the catalogue lacks; internal ones only for a pattern with _."""
    declared = {name for entry in catalogue.entries for name in entry.topic_names} | {CANARY_TOPIC}
    return [
        topic
        for name, topic in cluster.metadata(deadline()).topics.items()
        if matches_pattern(name, pattern)
        and name not in declared
        and (not topic.internal or pattern[:1] == "_")
    ]


def find(
    cluster: KafkaReader,
    registry: RegistryClient | None,
    chosen: Collection[TopicMetadata],
    catalogue: Catalogue,
    *,
    folder: Path | None,
    owner: str,
    environment: str,
    without: Collection[str] = (),
) -> Import:
    """Imports topics; everything in the catalogue and its folder stays as it is.

    ``without`` are the settings that the stack leaves to the cluster.
    """
    plan = Import()
    topics = _described(cluster, chosen, {*without} - SETTING_NAMES - {*INHERITABLE})
    files = (
        [file.relative_to(folder).as_posix() for file in folder.rglob("*")]
        if folder and folder.is_dir()
        else []
    )
    schemas = FoundSchemas(registry, catalogue, [*files, "streams.schema.json"]) if registry else None
    registered = registry.subjects() if registry else frozenset()
    if schemas:
        schemas.prefetch(
            registered & {f"{topic.name}-{part}" for topic in topics for part in ("key", "value")}
        )
    streams = {stream.name.lower(): stream.name for stream in catalogue.streams}
    for topic in sorted(topics, key=lambda topic: topic.name):  # a stream comes before its queues
        name = topic.name
        entry = topic_entry(topic, owner, environment)
        reasons = [*obstacles(topic, entry, environment)]
        if name in catalogue.deleted_anywhere:
            reasons.append("it is in the catalogue's list `deleted`")
        if (queue := stream_of(name)) and streams.get(queue[0].lower()) == queue[0]:
            reasons = ["it is a dead letter queue. Set deadLetters.queues of its stream"]
        if reasons:
            plan.remark(name, f"left out: {'; '.join(reasons)}")
            continue
        try:
            pair = schemas and _subjects(schemas, name, registered, streams)
        except UnfitError as error:
            pair = None
            plan.remark(name, f"{_NO_SCHEMA}: {error}")
            plan.lost_schemas.add(name)
        if pair:
            streams[name.lower()] = name
            plan.streams[name] = stream_entry(entry, *pair)
            plan.subjects += filter(None, pair)
        else:
            plan.topics[name] = entry
        plan.remark(name, policy_remark(topic, environment))
    if schemas:
        plan.types = schemas.types
        plan.pins = schemas.pins
        _remark_on_messages(plan, cluster, chosen, schemas, registered)
    if ENVIRONMENT_DEFAULTS[environment].durable:
        present = [name for entry in catalogue.entries for name in entry.topic_names]
        for twins in collisions([*present, *plan.names]):
            for name in {*twins}.intersection(plan.names):
                plan.remark(name, f"the policy topic-names-differ refuses {' beside '.join(twins)}")
    return plan


def _remark_on_messages(
    plan: Import,
    cluster: KafkaReader,
    chosen: Iterable[TopicMetadata],
    schemas: FoundSchemas,
    registered: frozenset[str],
) -> None:
    """Looks at the newest message of each stream, and of each plain topic that has no subjects."""
    registry = schemas.registry
    names = {*plan.streams, *plan.topics} - plan.lost_schemas
    for name, record in newest_records(cluster, [topic for topic in chosen if topic.name in names]).items():
        if name in plan.streams:
            for remark in stream_remarks(
                registry, schemas, record, has_key_schema=f"{name}-key" in registered
            ):
                plan.remark(name, remark)
        elif remark := plain_remark(registry, record):
            plan.remark(name, f"{_NO_SCHEMA}: {remark}")


def _described(
    cluster: KafkaReader, chosen: Iterable[TopicMetadata], ignored: Collection[str]
) -> list[FoundTopic]:
    """Return topics with their own and their effective settings, in two requests."""
    by_name = {topic.name: topic for topic in chosen}
    ask = partial(nodes.configuration, kind=configs.TOPIC, names=by_name, timeout=SECONDS)
    addresses = cluster.addresses(deadline())
    stated = first_answer(addresses, partial(ask, dynamic=True))
    in_force = first_answer(addresses, partial(ask, keys=list(INHERITABLE)))
    return [
        FoundTopic(
            name=name,
            partitions=len(by_name[name].partitions),
            replicas=by_name[name].replication,
            stated={key: value for key, value in stated[name].items() if key not in ignored},
            in_force=in_force[name],
        )
        for name in by_name
        if name in stated and name in in_force  # otherwise it was just deleted
    ]


def _subjects(
    schemas: FoundSchemas, topic: str, registered: frozenset[str], streams: Mapping[str, str]
) -> tuple[Subject | None, Subject] | None:
    """Return the schemas of a topic's keys and values; None if it has no subjects.

    ``streams`` has the other streams by their names in lower case.
    """
    key = f"{topic}-key"
    value = f"{topic}-value"
    prefix = f"{topic}-"
    if value not in registered:
        others = [
            name for name in registered if name.startswith(prefix) and _TYPE.fullmatch(name, len(prefix))
        ]
        if others:
            raise UnfitError(f"it has the subjects {', '.join(sorted(others))}, and a stream needs {value}")
        return None
    if stream_of(topic):
        raise UnfitError("it is named like a dead letter queue, and clients would read it as one")
    if twin := streams.get(topic.lower()):
        raise UnfitError(f"its name differs from the stream {twin} only in case")
    keys = schemas.subject(key, key) if key in registered else None
    return keys, schemas.subject(value, topic)
