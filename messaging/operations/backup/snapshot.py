"""Creates and inspects backups: offsets, topics, quotas and schemas, then the records up to the offsets."""

import logging
import time
from collections import Counter
from collections.abc import Callable, Collection, Iterator, Sequence
from contextlib import closing
from functools import partial
from itertools import chain
from pathlib import Path
from typing import Any, TypeVar

from messaging.admin import formats, groups, lookup, topics
from messaging.admin.alter import topic_setting
from messaging.admin.cluster import KafkaReader
from messaging.admin.model import Topic
from messaging.admin.timed_reads import Deadline
from messaging.errors import CommandError, MessagingError
from messaging.kafka.protocol import call, first
from messaging.operations.backup import quotas, replays
from messaging.operations.backup import records as partitions
from messaging.operations.backup.archive import Reader, Writer
from messaging.operations.backup.log import watermarks
from messaging.registry.client import RegisteredSchema, RegistryClient
from messaging.stack.connection import Connection

log = logging.getLogger(__name__)

Answer = TypeVar("Answer")

FORMAT = 1
PLATFORM, TOPICS, QUOTAS, SCHEMAS, GROUPS = (
    f"{name}.json" for name in ("platform", "topics", "quotas", "schemas", "groups")
)
DELETED = "deleted.json"
"""Schemas without a subject, which records may still use. Early backups do not have them."""
REPLAYS = "replays.json"
"""Which dead letters were replayed. Early backups do not have it."""
RESTORE_GROUP = "messaging-restore"
"""This group has the offset where the restore of each partition began, and the id of its producer."""
OF_SERVICES = ("__", "_schemas", "_messaging-", "_confluent", "_redpanda")
"""Prefixes of the internal topics of Kafka, registries and this project."""
_SECONDS = 60.0
_MOST_GROUPS = 100_000
_GAP = 50
"""After this many ids in a row without a schema, the search for more ends."""


def create(
    connection: Connection, file: Path, chosen: Sequence[str], *, records: bool, wait: float
) -> dict[str, int]:
    """Write a backup, or continue an interrupted one. Return its numbers of topics and missing offsets."""
    platform, cluster = connection
    for name in chosen:
        lookup.topic(cluster, name)
        if name.startswith(OF_SERVICES) and name not in platform.topics:
            raise CommandError(
                f"{name} is not backed up: it is internal to a service, which creates it again"
            )
    try:
        with platform.registry_client() as registry, closing(Writer(file)) as writer:
            counts = take(
                cluster, registry, writer, chosen, records=records, declared=platform.topics, wait=wait
            )
            writer.complete()
    except OSError as error:
        raise CommandError(f"{file} cannot be written: {error.strerror or error}") from None
    return counts


def inspect(file: Path) -> dict[str, Any]:
    """Verify a backup's checksums, and return a summary of its contents."""
    with closing(Reader(file)) as archive:
        description = about(archive)
        sizes: Counter[str] = Counter()
        for name in archive.names(partitions.RECORDS):
            sizes[name.split("/")[1]] += archive.size(name)
        return {
            "madeAt": formats.iso(description["madeAt"]),
            **description["asked"],
            "topics": [
                {"topic": topic["name"], "partitions": topic["partitions"], "bytes": sizes[topic["name"]]}
                for topic in archive.document(TOPICS)
            ],
            "subjects": [schema["subject"] for schema in archive.document(SCHEMAS)],
            "groups": list(archive.document(GROUPS)),
            "lost": partitions.lost(archive.members),
        }


def about(archive: Reader) -> dict[str, Any]:
    """Return the description of a backup; an error if a later release wrote it."""
    description: dict[str, Any] = archive.document(PLATFORM)
    if description["format"] > FORMAT:
        raise MessagingError(
            f"the backup has format {description['format']}: restore it with the later release that wrote it"
        )
    return description


def take(
    cluster: KafkaReader,
    registry: RegistryClient | None,
    writer: Writer,
    chosen: Sequence[str],
    *,
    records: bool,
    declared: Collection[str] = (),
    wait: float = partitions.WAIT_SECONDS,
) -> dict[str, int]:
    """Writes a backup or continues one; returns what it has.

    No topics means all, but of those that begin with ``_`` only the ones `declared` in the catalogue.
    """
    metadata = cluster.metadata(Deadline(_SECONDS), fresh=True)
    options = {"clusterId": metadata.cluster_id, "chosen": sorted(chosen), "records": records}
    begun = writer.documents.get(PLATFORM)
    if begun is not None and begun["asked"] != options:
        raise MessagingError(
            "an interrupted backup of something else has this name: remove its .partial file"
        )
    wanted = [metadata.topics[name] for name in chosen] or [
        topic for topic in metadata.topics.values() if not topic.internal or topic.name in declared
    ]
    if not chosen:
        for name in sorted(metadata.topics.keys() - {topic.name for topic in wanted}):
            if not name.startswith(OF_SERVICES):
                log.info(
                    "%s is not in the backup, as its name marks it as internal: save it with -t %s",
                    name,
                    name,
                )
    partition_ids = [partition for topic in wanted for partition in topic.online_partitions]
    if begun is None or not {GROUPS, REPLAYS} <= {*writer.names}:
        # Groups and replays come before the ends, so that the backup has all that they count as done.
        ids = _topic_ids(cluster)
        committed = _groups(cluster, {topic.name for topic in wanted})
        replayed = _of_each(cluster, wanted, lambda topic: replays.read(cluster, topic, committed))
        writer.add(GROUPS, committed)
        writer.add(REPLAYS, [*chain(*replayed)])
        marks = (
            watermarks(cluster, partition_ids)
            if records
            else cluster.watermarks(partition_ids, Deadline(_SECONDS))
        )
        starts = {(topic, number): start for topic, number, start, _ in begun["partitions"]} if begun else {}
        ranges = [
            [*partition, starts.get(partition, mark.low), mark.high]
            for partition, mark in sorted(marks.items())
        ]
        begun = {"format": FORMAT, "madeAt": int(time.time() * 1000), "asked": options, "partitions": ranges}
        begun["topicIds"] = {topic.name: ids[topic.name] for topic in wanted if topic.name in ids}
        writer.add(PLATFORM, begun)

    def described() -> list[dict[str, Any]]:
        known = [group.id for group in cluster.groups(Deadline(_SECONDS))[0]]
        return [*_of_each(cluster, wanted, lambda topic: _topic(cluster, topic, known))]

    contents: dict[str, Callable[[], list[Any]]] = {
        TOPICS: described,
        QUOTAS: lambda: quotas.read(cluster),
        SCHEMAS: lambda: _schemas(registry) if registry else [],
        DELETED: lambda: _deleted(registry, writer.documents[SCHEMAS]) if registry else [],
    }
    for name, content in contents.items():
        if name not in writer.names:
            writer.add(name, content())
    if records:
        partitions.copy(cluster, writer, begun["partitions"], wait)
        current = _topic_ids(cluster)
        if recreated := [
            name for name, old in begun.get("topicIds", {}).items() if current.get(name, old) != old
        ]:
            raise MessagingError(
                f"{', '.join(recreated)}: deleted and created again since the backup began, so its "
                "records may be of either topic. Remove the .partial file and begin again"
            )
    gaps = partitions.lost(writer.names)
    for gap in gaps:
        log.info(partitions.explain(gap))
    gone = sum(gap["to"] - gap["from"] + 1 for gap in gaps)
    return {"topics": len(wanted), "partitions": len(partition_ids), "lost": gone}


def _of_each(
    cluster: KafkaReader, wanted: Sequence[Topic], ask: Callable[[Topic], Answer]
) -> Iterator[Answer]:
    """Yield the answer for each topic; topics that are deleted in the meantime are left out."""
    for topic in wanted:
        try:
            yield ask(topic)
        except MessagingError:
            if topic.name in cluster.metadata(Deadline(_SECONDS), fresh=True).topics:
                raise
            log.info("%s is not in the backup: it was deleted before it was read", topic.name)


def _topic_ids(cluster: KafkaReader) -> dict[str, str]:
    """Return the id of each topic, if the cluster gives them ids."""
    ask = partial(
        call, name="Metadata", topics=None, allow_auto_topic_creation=False, version=10, timeout=_SECONDS / 6
    )
    answer = first(cluster.addresses(Deadline(_SECONDS)), ask)
    return {topic.name: str(topic.topic_id) for topic in answer.topics if topic.topic_id}


def _topic(cluster: KafkaReader, topic: Topic, known_groups: Sequence[str] = ()) -> dict[str, Any]:
    settings = topics.configuration(cluster, topic.name, Deadline(_SECONDS))
    # Settings that come from the brokers' defaults are left to the new cluster.
    own = {entry.name: entry.value for entry in settings if entry.source == "dynamic topic config"}
    own |= topic_setting.previous(cluster, topic.name, known_groups)
    return {
        "name": topic.name,
        "partitions": len(topic.partitions),
        "replicas": topic.replication,
        "config": {name: value for name, value in own.items() if value is not None},
    } | ({"isData": True} if topic.internal else {})


def _groups(cluster: KafkaReader, kept: set[str]) -> dict[str, list[list[Any]]]:
    listing = groups.list_groups(cluster, Deadline(_SECONDS), most=_MOST_GROUPS)
    if listing.problems:
        raise MessagingError(f"cannot read the offsets of all groups: {'; '.join(listing.problems)}")
    committed = {
        row.group.id: [
            [partition.topic, partition.partition, partition.committed]
            for partition in row.partitions
            if partition.committed is not None and partition.topic in kept
        ]
        for row in listing.rows
        if row.group.id != RESTORE_GROUP and not row.group.id.startswith(topic_setting.GROUPS)
    }
    return {name: partitions for name, partitions in committed.items() if partitions}


def _schemas(registry: RegistryClient) -> list[dict[str, Any]]:
    schemas = []
    for subject in sorted(registry.subjects()):
        history = (registry.version(subject, number) for number in registry.versions(subject))
        versions = [{"version": each.version, "id": each.id, **_content(each)} for each in history if each]
        level = registry.compatibility(subject)
        schemas.append({"subject": subject, "compatibility": level, "versions": versions})
    return schemas


def _deleted(registry: RegistryClient, subjects: Sequence[dict[str, Any]]) -> list[dict[str, Any]]:
    """Schemas without a subject, found by their ids, which a registry counts up."""
    live = {version["id"] for subject in subjects for version in subject["versions"]}
    schemas: list[dict[str, Any]] = []
    number = last = max(0, min(live, default=1) - _GAP)
    while number < max(live, default=0) or number - last < _GAP:
        number += 1
        if number in live:
            last = number
        elif schema := registry.by_id(number):
            last = number
            schemas.append({"id": number, **_content(schema)})
    return schemas


def _content(schema: RegisteredSchema) -> dict[str, Any]:
    references = [[used.name, used.subject, used.version] for used in schema.references]
    return {"type": schema.kind, "schema": schema.text, "references": references}
