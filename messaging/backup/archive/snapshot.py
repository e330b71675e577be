"""Creates and inspects backups: offsets, topics, quotas and schemas, then the records up to the offsets."""

import logging
import os
import time
from collections import Counter
from collections.abc import Callable, Collection, Mapping, Sequence
from contextlib import closing
from itertools import chain
from pathlib import Path
from typing import Any

from messaging.admin import formats, lookup
from messaging.admin.cluster import KafkaReader
from messaging.admin.lookup import listed_groups
from messaging.admin.model import Watermarks
from messaging.admin.timed_reads import Deadline
from messaging.backup import contents, missing_types, quotas, replays, share_groups
from messaging.backup.archive import ends, members
from messaging.backup.archive import records as partitions
from messaging.backup.archive.archive import RECORDS, ArchiveError, ArchiveReader, ArchiveWriter
from messaging.backup.log.brokers import Ends
from messaging.conventions.naming import DEVICES_TOPIC
from messaging.errors import CommandError, MessagingError
from messaging.kafka.damage import RUNBOOK
from messaging.kafka.model import PartitionId, TopicMetadata
from messaging.registry.client import RegistryClient, UnreachableError
from messaging.registry.transport import OUTAGE_SECONDS
from messaging.stack.connection import ClusterConnection

log = logging.getLogger(__name__)

FORMAT = 1
PLATFORM, TOPICS, QUOTAS, SCHEMAS, GROUPS = (
    f"{name}.json" for name in ("platform", "topics", "quotas", "schemas", "groups")
)
DELETED = "deleted.json"
"""Schemas without a subject, which records may still use. Early backups do not have them."""
REPLAYS = "replays.json"
"""Which dead letters were replayed. Early backups do not have it."""
REGISTRY = "registry.json"
"""The registry's own settings. Early backups do not have them."""
SHARE_GROUPS = "share-groups.json"
"""Early backups do not have them."""
_SECONDS = 60.0


def create(
    connection: ClusterConnection,
    file: Path,
    chosen: Sequence[str],
    *,
    records: bool,
    wait: float,
    skips_damaged: bool = False,
) -> dict[str, int]:
    """Write a backup, or continue an interrupted one. Return its numbers of topics and missing offsets."""
    platform, cluster = connection
    _check_names(connection, chosen)
    try:
        with platform.registry_client(OUTAGE_SECONDS) as registry, closing(ArchiveWriter(file)) as writer:
            try:
                counts = take(
                    cluster,
                    registry,
                    writer,
                    chosen,
                    records=records,
                    declared=platform.topics,
                    wait=wait,
                    skips_damaged=skips_damaged,
                )
            except UnreachableError as error:
                raise CommandError(f"{error}. Run the same command again to finish {file}.partial") from None
            writer.complete()
    except OSError as error:
        raise CommandError(f"{file} cannot be written: {error.strerror or error}") from None
    return counts


def plan(connection: ClusterConnection, file: Path, chosen: Sequence[str]) -> dict[str, int]:
    """Return the numbers of topics and partitions that `create` would save. Writes nothing."""
    platform, cluster = connection
    _check_names(connection, chosen)
    if not (file.parent.is_dir() and os.access(file.parent, os.W_OK)):
        raise CommandError(f"{file} cannot be written: {file.parent} is not a folder that you can write to")
    wanted = _wanted(cluster.metadata(Deadline(_SECONDS)).topics, chosen, platform.topics)
    return {"topics": len(wanted), "partitions": sum(len(topic.partitions) for topic in wanted)}


def _check_names(connection: ClusterConnection, chosen: Sequence[str]) -> None:
    platform, cluster = connection
    if not chosen and not _wanted(cluster.metadata(Deadline(_SECONDS)).topics, (), platform.topics):
        hidden = ", and that the login has rights on them" if cluster.login else ""
        raise CommandError(
            f"nothing was saved: {platform.name} has no topics but internal ones. "
            f"Check that this is the cluster with your topics{hidden}"
        )
    for name in chosen:
        lookup.topic(cluster, name)
        if name.startswith(contents.OF_SERVICES) and name not in (*platform.topics, DEVICES_TOPIC):
            raise CommandError(
                f"{name} is not backed up: it is internal to a service, which creates it again"
            )


def _wanted(
    topics: Mapping[str, TopicMetadata], chosen: Sequence[str], declared: Collection[str]
) -> list[TopicMetadata]:
    return [topics[name] for name in chosen] or [
        topic for topic in topics.values() if not topic.internal or topic.name in (*declared, DEVICES_TOPIC)
    ]


def inspect(file: Path) -> dict[str, Any]:
    """Verify a backup's checksums, and return a summary of its contents."""
    with closing(ArchiveReader(file)) as archive:
        description = about(archive)
        shares = archive.document(SHARE_GROUPS, {})
        sizes: Counter[str] = Counter()
        damage = []
        for name in archive.names(RECORDS):
            sizes[name.split("/")[1]] += archive.size(name)
            scan = members.scan(name, archive.read(name), unpacks=True)
            damage += [members.explain(name, damaged) for damaged in scan.damaged]
        if damage:
            advice = f"Kafka's replica may still have the damage: {RUNBOOK}. {contents.SKIP_DAMAGED}"
            raise ArchiveError("\n  ".join((f"{file} has damaged batches:", *damage, advice)))
        return {
            "madeAt": formats.iso(description["madeAt"]),
            **description["asked"],
            "topics": [
                {"topic": topic["name"], "partitions": topic["partitions"], "bytes": sizes[topic["name"]]}
                for topic in archive.document(TOPICS)
            ],
            "subjects": [schema["subject"] for schema in archive.document(SCHEMAS)],
            "groups": [*archive.document(GROUPS), *share_groups.offsets(shares)],
            "lostShareGroups": [*share_groups.lacks(shares)],
            "lost": partitions.lost(archive.members),
            "unconfirmed": [text for _, text in ends.doubts(description)],
            "lostSchemas": missing_types.warnings(archive.document(SCHEMAS), archive.document(DELETED, [])),
        }


def about(archive: ArchiveReader) -> dict[str, Any]:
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
    writer: ArchiveWriter,
    chosen: Sequence[str],
    *,
    records: bool,
    declared: Collection[str] = (),
    wait: float = partitions.WAIT_SECONDS,
    skips_damaged: bool = False,
) -> dict[str, int]:
    """Write or continue a backup. Return its numbers of topics, partitions and missing offsets.

    If no topics are `chosen`, it saves all, except those that begin with ``_`` and are not `declared`.
    """
    metadata = ends.current_metadata(cluster, chosen)
    options = {"clusterId": metadata.cluster_id or None, "chosen": sorted(chosen), "records": records}
    description = writer.documents.get(PLATFORM)
    if description is not None and description["asked"] != options:
        raise MessagingError(
            "an interrupted backup of something else has this name: remove its .partial file"
        )
    wanted = _wanted(metadata.topics, chosen, declared)
    if not chosen:
        for name in sorted(metadata.topics.keys() - {topic.name for topic in wanted}):
            if not name.startswith(contents.OF_SERVICES):
                log.info(
                    "%s is not in the backup, as its name marks it as internal: save it with -t %s",
                    name,
                    name,
                )
    partition_ids = [(topic.name, partition.id) for topic in wanted for partition in topic.partitions]
    if description is None or not {GROUPS, REPLAYS, SHARE_GROUPS} <= {*writer.names}:
        # Read groups and replays before the end offsets, so every record that they count as done is saved.
        ids = contents.topic_ids(cluster)
        committed = contents.committed_offsets(cluster, {topic.name for topic in wanted})
        replayed = contents.of_each(cluster, wanted, lambda topic: replays.read(cluster, topic, committed))
        shares = contents.share_groups_in(cluster, {topic.name for topic in wanted})
        writer.add(GROUPS, committed)
        writer.add(SHARE_GROUPS, share_groups.of_topics(shares, chosen) if chosen else shares)
        writer.add(REPLAYS, [*chain(*replayed)])
        online = [at for topic in wanted for at in topic.online_partitions]
        saved_ends = ends.read(cluster, partition_ids) if records else {}
        bounds: Mapping[PartitionId, Ends | Watermarks] = saved_ends or cluster.watermarks(
            online, Deadline(_SECONDS)
        )
        starts = (
            {(topic, number): start for topic, number, start, _ in description["partitions"]}
            if description
            else {}
        )
        ranges = [
            [*partition, starts.get(partition, partition_bounds.low), partition_bounds.high]
            for partition, partition_bounds in sorted(bounds.items())
        ]
        description = {
            "format": FORMAT,
            "madeAt": int(time.time() * 1000),
            "asked": options,
            "partitions": ranges,
            "unconfirmed": [partition for partition, end in saved_ends.items() if not end.is_confirmed],
        }
        description["topicIds"] = {topic.name: ids[topic.name] for topic in wanted if topic.name in ids}
        writer.add(PLATFORM, description)

    def topic_entries() -> list[dict[str, Any]]:
        known = [group.id for group in listed_groups(cluster)[0]]
        return [*contents.of_each(cluster, wanted, lambda topic: contents.topic_entry(cluster, topic, known))]

    documents: dict[str, Callable[[], Any]] = {
        TOPICS: topic_entries,
        QUOTAS: lambda: quotas.read(cluster),
        SCHEMAS: lambda: contents.subjects_in(registry) if registry else [],
        DELETED: lambda: contents.deleted_schemas(registry, writer.documents[SCHEMAS]) if registry else [],
        REGISTRY: lambda: contents.registry_settings(registry) if registry else {},
    }
    for name, content in documents.items():
        if name not in writer.names:
            writer.add(name, content())
    if records:
        partitions.copy(cluster, writer, description["partitions"], wait, skips_damaged=skips_damaged)
        current = contents.topic_ids(cluster)
        if recreated := [
            name for name, old in description.get("topicIds", {}).items() if current.get(name, old) != old
        ]:
            raise MessagingError(
                f"{', '.join(recreated)}: deleted and created again since the backup began, so its "
                "records may be of either topic. Remove the .partial file and begin again"
            )
    gaps = partitions.lost(writer.names)
    for gap in gaps:
        log.info(partitions.explain(gap))
    gone = sum(gap["to"] - gap["from"] + 1 for gap in gaps)
    lost_schemas = missing_types.warnings(writer.documents[SCHEMAS], writer.documents[DELETED])
    doubts = [text for _, text in ends.doubts(description)]
    lost_groups = [*share_groups.lacks(writer.documents[SHARE_GROUPS])]
    for warning in (*lost_schemas, *doubts, *lost_groups):
        log.info(warning)
    counts = {"topics": len(wanted), "partitions": len(partition_ids), "lost": gone}
    counts |= {"unconfirmed": len(doubts)} if doubts else {}
    counts |= {"lostShareGroups": len(lost_groups)} if lost_groups else {}
    return counts | ({"lostSchemas": len(lost_schemas)} if lost_schemas else {})
