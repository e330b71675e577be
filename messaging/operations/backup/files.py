"""Creates a backup file, and reports what one contains."""

import logging
from collections import Counter
from collections.abc import Sequence
from contextlib import closing
from pathlib import Path
from typing import Any

from messaging.admin import formats, lookup
from messaging.errors import CommandError
from messaging.operations.backup import snapshot
from messaging.operations.backup.archive import Reader, Writer
from messaging.operations.backup.records import RECORDS, lost
from messaging.stack.connection import Connection

log = logging.getLogger(__name__)


def create(
    connection: Connection, file: Path, topics: Sequence[str], *, records: bool, wait: float
) -> dict[str, int]:
    """Write a backup, or continue an interrupted one. Return its numbers of topics and missing offsets."""
    platform, cluster = connection
    for name in topics:
        lookup.topic(cluster, name)
        if name.startswith(snapshot.OF_SERVICES) and name not in platform.topics:
            raise CommandError(
                f"{name} is not backed up: it is internal to a service, which creates it again"
            )
    try:
        with platform.registry_client() as registry, closing(Writer(file)) as writer:
            counts = snapshot.take(
                cluster,
                registry,
                writer,
                topics,
                records=records,
                declared=platform.topics,
                wait=wait,
                progress=log.info,
            )
            writer.complete()
    except OSError as error:
        raise CommandError(f"{file} cannot be written: {error.strerror or error}") from None
    return counts


def inspect(file: Path) -> dict[str, Any]:
    """Verify a backup's checksums, and return a summary of its contents."""
    with closing(Reader(file)) as archive:
        about = snapshot.about(archive)
        sizes: Counter[str] = Counter()
        for name in archive.names(RECORDS):
            sizes[name.split("/")[1]] += archive.size(name)
        return {
            "madeAt": formats.iso(about["madeAt"]),
            **about["asked"],
            "topics": [
                {"topic": topic["name"], "partitions": topic["partitions"], "bytes": sizes[topic["name"]]}
                for topic in archive.document(snapshot.TOPICS)
            ],
            "subjects": [schema["subject"] for schema in archive.document(snapshot.SCHEMAS)],
            "groups": list(archive.document(snapshot.GROUPS)),
            "lost": lost(archive.members),
        }
