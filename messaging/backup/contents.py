"""Reads the parts of a backup other than records: topics, committed offsets and schemas."""

import logging
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any

from messaging.admin import lookup, topics
from messaging.admin.alter import topic_setting
from messaging.admin.cluster import KafkaReader
from messaging.admin.timed_reads import Deadline
from messaging.backup import saved_schemas, share_groups
from messaging.conventions.naming import RESTORE_GROUP, RESTORED_GROUP, SCHEMAS_TOPIC, SETTING_GROUP_PREFIX
from messaging.errors import MessagingError
from messaging.kafka.metadata import read_with_ids
from messaging.kafka.model import SHARE, TopicMetadata
from messaging.kafka.protocol import Node, first_answer
from messaging.registry.client import RegisteredSchema, RegistryClient, RegistryError, UnreachableError
from messaging.registry.referrers import other_schemas
from messaging.report.retention import OF_BROKERS

log = logging.getLogger(__name__)


SKIP_DAMAGED = (
    "`messaging restore --skip-damaged` restores all other messages, and names those that it leaves out"
)
OF_SERVICES = ("__", SCHEMAS_TOPIC, "_messaging-", "_confluent", "_redpanda")
"""Prefixes of the internal topics of Kafka, registries and this project."""
_SECONDS = 60.0
_MOST_GROUPS = 100_000


def of_each[Answer](
    cluster: KafkaReader, wanted: Sequence[TopicMetadata], ask: Callable[[TopicMetadata], Answer]
) -> Iterator[Answer]:
    """Yield the answer for each topic; topics that are deleted in the meantime are left out."""
    for topic in wanted:
        try:
            yield ask(topic)
        except MessagingError:
            if topic.name in cluster.metadata(Deadline(_SECONDS), fresh=True).topics:
                raise
            log.info("%s is not in the backup: it was deleted before it was read", topic.name)


def topic_ids(cluster: KafkaReader) -> dict[str, str]:
    """Return the id of each topic, if the cluster gives them ids."""
    brokers = cluster.addresses(Deadline(_SECONDS))
    answer = first_answer(brokers, lambda broker: read_with_ids(Node.at(broker, _SECONDS / 6)))
    return {name: str(topic_id) for name, topic_id in answer.ids.items() if topic_id}


def topic_entry(
    cluster: KafkaReader, topic: TopicMetadata, known_groups: Sequence[str] = ()
) -> dict[str, Any]:
    """Read a topic's settings, and return its entry for a backup."""
    settings = topics.configuration(cluster, topic.name, Deadline(_SECONDS))
    # Settings that come from the brokers' defaults are left to the new cluster.
    own = {entry.name: entry.value for entry in settings if entry.source == "dynamic topic config"}
    inherited = {entry.name: entry.value for entry in settings if entry.name not in own}
    return described(topic, own | topic_setting.previous(cluster, topic.name, known_groups), inherited)


def described(
    topic: TopicMetadata, own: Mapping[str, str | None], inherited: Mapping[str, str | None]
) -> dict[str, Any]:
    """Return a topic's entry for a backup. It keeps only those broker defaults that delete messages."""
    return {
        "name": topic.name,
        "partitions": len(topic.partitions),
        "replicas": topic.replication,
        "config": {name: value for name, value in own.items() if value is not None},
        "inherited": {
            name: inherited[name] for name in OF_BROKERS if name not in own and inherited.get(name)
        },
    } | ({"isData": True} if topic.internal else {})


def is_saved(group: str) -> bool:
    """Return whether to back up this group. Groups in which commands keep their state are left out."""
    return group not in {RESTORE_GROUP, RESTORED_GROUP} and not group.startswith(SETTING_GROUP_PREFIX)


def committed_offsets(cluster: KafkaReader, kept: set[str]) -> dict[str, list[list[Any]]]:
    """Return the offsets of each group in the `kept` topics, without share groups."""
    listing = lookup.group_lags(cluster, _MOST_GROUPS, _SECONDS)
    if listing.problems:
        raise MessagingError(f"cannot read the offsets of all groups: {'; '.join(listing.problems)}")
    committed = {
        row.group.id: [
            [partition.topic, partition.partition, partition.committed]
            for partition in row.partitions
            if partition.committed is not None and partition.topic in kept
        ]
        for row in listing.rows
        if is_saved(row.group.id) and row.group.kind != SHARE
    }
    return {name: partitions for name, partitions in committed.items() if partitions}


def share_groups_in(cluster: KafkaReader, kept: set[str]) -> dict[str, share_groups.SavedShareGroup]:
    """Return all share groups, with their start offsets in the `kept` topics."""
    listed, problems = lookup.listed_groups(cluster)
    if problems:
        raise MessagingError(f"cannot read the offsets of all groups: {'; '.join(problems)}")
    names = [group.id for group in listed if group.kind == SHARE]
    return share_groups.read(cluster, names, kept, {}, _SECONDS)[0]


def subjects_in(registry: RegistryClient) -> list[dict[str, Any]]:
    """Return all subjects with their versions."""
    schemas = []
    for subject in sorted(registry.subjects()):
        history = (registry.version(subject, number) for number in registry.versions(subject))
        versions = [
            {"version": version.version, "id": version.id, **_content(registry, version)}
            for version in history
            if version
        ]
        level = registry.compatibility(subject)
        schemas.append({"subject": subject, "compatibility": level, "versions": versions})
    return schemas


def registry_settings(registry: RegistryClient) -> dict[str, Any]:
    """Return the global compatibility level, unless the registry hides it from this login."""
    try:
        return {"compatibility": registry.compatibility()}
    except UnreachableError:
        raise
    except RegistryError:
        return {}


def deleted_schemas(registry: RegistryClient, subjects: Sequence[dict[str, Any]]) -> list[dict[str, Any]]:
    """Return the schemas that no subject shows, and the deleted versions that any schema refers to."""
    live = saved_schemas.by_place(subjects, ())
    unlisted = other_schemas(registry, {version["id"] for version in live.values()})
    schemas = {schema.id: {"id": schema.id, **_content(registry, schema)} for schema in unlisted}
    seen = {*live}
    waiting = [*live.values(), *schemas.values()]
    for place in (place for schema in waiting for place in saved_schemas.referenced_places(schema)):
        if place not in seen and (version := registry.version(*place, hidden=True)):
            if version.id not in schemas:  # another subject shows the same schema
                schemas[version.id] = {"id": version.id, **_content(registry, version)}
                waiting.append(schemas[version.id])
            schemas[version.id].setdefault("places", []).append([*place])
        seen.add(place)
    return [schemas[number] for number in sorted(schemas)]


def _content(registry: RegistryClient, schema: RegisteredSchema) -> dict[str, Any]:
    references = [[used.name, used.subject, used.version] for used in schema.references]
    content = {"type": schema.kind, "schema": schema.text, "references": references}
    if schema.is_source and not (compiled := registry.compiled(schema)).is_source:
        content["descriptor"] = compiled.text
    return content
