"""Turns a cluster's existing topics into catalogue entries, without changing cluster or registry."""

from collections.abc import Iterable
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from typing import Any

from messaging.changing.answers import SECONDS
from messaging.cli import kafka
from messaging.kafka import cluster as nodes
from messaging.kafka.protocol import first
from messaging.reading.cluster import KafkaReader
from messaging.reading.model import Record, Topic
from messaging.streams.catalogue_keys import INHERITABLE
from messaging.streams.dead_letters import stream_of
from messaging.streams.found_schemas import FoundSchemas, UnfitError
from messaging.streams.imported import (
    FoundTopic,
    may_be_stream,
    obstacles,
    policy_remark,
    stream_entry,
    topic_entry,
)
from messaging.streams.model import Catalogue, Subject
from messaging.streams.schema_registry import RegistryClient
from messaging.streams.wire import id_of


@dataclass(slots=True)
class Import:
    """What an import adds to the catalogue, and remarks for the user."""

    streams: dict[str, dict[str, Any]] = field(default_factory=dict)
    topics: dict[str, dict[str, Any]] = field(default_factory=dict)
    subjects: list[Subject] = field(default_factory=list)
    """Schemas of the streams."""
    types: dict[str, Subject] = field(default_factory=dict)
    """Types that several schemas share, by name, each after those that it references."""
    remarks: dict[str, str] = field(default_factory=dict)
    """Remarks about topics, by name."""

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
        """The entries for the catalogue, by its top-level keys."""
        types = {
            subject.file: {"owner": owner, "compatibility": subject.compatibility} for subject in self.shared
        }
        return {"types": types, "streams": self.streams, "topics": self.topics}


def find(
    cluster: KafkaReader,
    registry: RegistryClient | None,
    chosen: Iterable[Topic],
    catalogue: Catalogue,
    folder: Path | None,
    owner: str,
    environment: str,
) -> Import:
    """Imports topics; everything in the catalogue and its folder stays as it is."""
    plan = Import()
    topics = _described(cluster, chosen)
    files = [file.name for file in folder.glob("*.avsc")] if folder else []
    schemas = FoundSchemas(registry, catalogue.types, files) if registry else None
    registered = registry.subjects() if registry else frozenset()
    if schemas:
        schemas.look(
            f"{topic.name}-{part}"
            for topic in topics
            for part in ("key", "value")
            if f"{topic.name}-{part}" in registered
        )
    for topic in topics:
        entry = topic_entry(topic, owner, environment)
        if reasons := "; ".join(obstacles(topic, entry, environment)):
            plan.remarks[topic.name] = f"left out: {reasons}"
            continue
        try:
            pair = schemas and _subjects(schemas, topic.name, registered)
        except UnfitError as error:
            pair = None
            plan.remarks[topic.name] = f"without its schema: {error}"
        if pair:
            plan.streams[topic.name] = stream_entry(entry, *pair)
            plan.subjects += filter(None, pair)
        else:
            plan.topics[topic.name] = entry
    streams = {*plan.streams, *(stream.name for stream in catalogue.streams)}
    for queue in [name for name in plan.topics if (stream_of(name) or ("",))[0] in streams]:
        del plan.topics[queue]
        plan.remarks[queue] = "left out: it is a dead letter queue. Set deadLetters.queues of its stream"
    if schemas and registry:
        plan.types = schemas.types
        plan.remarks |= _strange_messages(
            cluster, registry, schemas, [topic for topic in chosen if topic.name in plan.streams]
        )
    for topic in topics:
        is_imported = topic.name in plan.streams or topic.name in plan.topics
        if is_imported and (remark := policy_remark(topic, environment)):
            plan.remarks[topic.name] = "; ".join(filter(None, (plan.remarks.get(topic.name), remark)))
    return plan


def _described(cluster: KafkaReader, chosen: Iterable[Topic]) -> list[FoundTopic]:
    """Topics with their settings, with one request for each kind."""
    by_name = {topic.name: topic for topic in chosen}
    ask = partial(nodes.configuration, kind=nodes.TOPIC, names=by_name, timeout=SECONDS)
    addresses = cluster.addresses(kafka.deadline())
    stated = first(addresses, partial(ask, dynamic=True))
    in_force = first(addresses, partial(ask, keys=list(INHERITABLE)))
    return [
        FoundTopic(
            name=name,
            partitions=len(by_name[name].partitions),
            replicas=by_name[name].replication,
            stated=stated[name],
            in_force=in_force[name],
        )
        for name in by_name
        if name in stated and name in in_force  # otherwise it was just deleted
    ]


def _subjects(
    schemas: FoundSchemas, topic: str, registered: frozenset[str]
) -> tuple[Subject | None, Subject] | None:
    """The schemas of a topic's keys and values; None if its values have none."""
    key, value = f"{topic}-key", f"{topic}-value"
    if value not in registered:
        return None
    if not may_be_stream(topic):
        raise UnfitError("a stream's name has lower-case words, joined by - or .")
    keys = schemas.subject(key, f"{topic}-key.avsc") if key in registered else None
    return keys, schemas.subject(value, f"{topic}.avsc")


def _strange_messages(
    cluster: KafkaReader, registry: RegistryClient, schemas: FoundSchemas, topics: Iterable[Topic]
) -> dict[str, str]:
    """Topics whose newest message does not match their schema."""
    marks = cluster.watermarks([place for topic in topics for place in topic.places], kafka.deadline())
    ends = {place: mark.high for place, mark in marks.items() if mark.count}
    # the last offset of a transaction is no message
    begins = {place: max(marks[place].low, end - 2) for place, end in ends.items()}
    newest: dict[str, Record] = {}
    for record in cluster.scan(begins, ends, kafka.deadline(), 2):
        before = newest.get(record.topic)
        if record.value is not None and (
            before is None or (before.timestamp or 0) <= (record.timestamp or 0)
        ):
            newest[record.topic] = record
    strange = {}
    for topic, record in newest.items():
        subject, number = f"{topic}-value", id_of(record.value)
        if number == schemas.number(subject):
            continue
        written = registry.by_id(number) if number else None
        if written is None or not registry.find(subject, written.text, written.references):
            strange[topic] = (
                f"its newest message was not written with {subject}: the platform's clients cannot read it"
            )
    return strange
