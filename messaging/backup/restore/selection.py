"""Reads which parts, topics and point a restore is asked for."""

import re
from collections.abc import Collection

from messaging.admin.cluster import KafkaReader
from messaging.admin.lookup import deadline
from messaging.backup import checkpoints, contents
from messaging.backup.log.reader import watermarks
from messaging.conventions.naming import DEVICES_TOPIC
from messaging.errors import MessagingError

PARTS = ("topics", "quotas", "schemas", "records", "offsets")
_NAME = re.compile(r"(?!\.\.?$)[\w.-]{1,249}", re.ASCII)


def choice(chosen: Collection[str]) -> dict[str, str]:
    """Parse ``TOPIC`` and ``TOPIC:NEW-NAME``. The result maps names in the cluster to names in the backup."""
    names: dict[str, str] = {}
    for text in chosen:
        saved, colon, new = text.partition(":")
        is_taken = new.startswith(contents.OF_SERVICES) and not new.startswith(f"{DEVICES_TOPIC}-")
        if colon and (not _NAME.fullmatch(new) or is_taken):
            raise MessagingError(
                f"-t {text}: the new name must have up to 249 letters, digits, . _ and -, and not be one of "
                f"a service's own topics. Write it as -t {saved}:{saved}-restored"
            )
        if names.setdefault(new or saved, saved) != saved:
            raise MessagingError(f"-t {text}: {names[new or saved]} is restored as {new or saved}, too")
    return names


def interrupted(cluster: KafkaReader, topics: Collection[str]) -> int | None:
    """Return the time of the point that an interrupted restore of these topics (default: any) used."""
    moments = {
        partition: note.moment
        for partition, note in checkpoints.read(cluster).items()
        if note.moment
        and (not topics or partition[0] in topics)
        and partition[0] in cluster.metadata(deadline()).topics
    }
    bounds = watermarks(cluster, [*moments])
    return max((moment for partition, moment in moments.items() if bounds[partition].count), default=None)
