"""How far restores have got, kept in Kafka as the committed offsets of a temporary consumer group.

The offset says where the restore of a partition began, and its metadata has the rest.
"""

import json
import logging
from collections.abc import Collection, Mapping
from contextlib import suppress
from dataclasses import asdict, dataclass

from messaging.admin.alter import groups
from messaging.admin.cluster import KafkaReader
from messaging.admin.lookup import deadline
from messaging.admin.model import PartitionId
from messaging.admin.timed_reads import ReadError
from messaging.operations.backup.contents import RESTORE_GROUP
from messaging.waiting import until

log = logging.getLogger(__name__)

_COORDINATOR_SECONDS = 120


@dataclass(frozen=True, kw_only=True)
class Note:
    """The restore of one partition."""

    begun: int
    producer: int
    moment: int | None
    """The time of its point; None for an archive."""
    origin: str = ""
    """That of the saved topic; earlier releases noted none."""
    skipped: str = ""
    """A checksum of the damaged ranges that it leaves out."""
    is_filled: bool = False
    has_groups: bool = False


def read(cluster: KafkaReader) -> dict[PartitionId, Note]:
    """Return the notes of all restores that have not ended."""

    def ask() -> dict[PartitionId, str] | None:
        with suppress(ReadError):
            return cluster.notes(RESTORE_GROUP, deadline())
        log.info("waiting for Kafka's group coordinators")
        return None

    # A new cluster creates __consumer_offsets when it is first asked for a group.
    texts = until(ask, seconds=_COORDINATOR_SECONDS, done=lambda answer: answer is not None)
    texts = cluster.notes(RESTORE_GROUP, deadline()) if texts is None else texts
    begun = cluster.committed([RESTORE_GROUP], deadline()).get(RESTORE_GROUP, {}) if texts else {}
    return {
        partition: _parse(text, begun[partition]) for partition, text in texts.items() if partition in begun
    }


def _parse(text: str, begun: int) -> Note:
    if text.startswith("{"):
        return Note(**json.loads(text), begun=begun)
    producer, _, moment = text.partition(" ")  # as earlier releases wrote it
    return Note(begun=begun, producer=int(producer), moment=int(moment) if moment else None)


def write(cluster: KafkaReader, notes: Mapping[PartitionId, Note]) -> None:
    """Commit notes, in one request for those that differ only in their offset."""
    by_text: dict[str, dict[PartitionId, int]] = {}
    for partition, note in notes.items():
        members = {name: value for name, value in asdict(note).items() if name != "begun"}
        by_text.setdefault(json.dumps(members), {})[partition] = note.begun
    for text, offsets in by_text.items():
        groups.commit(cluster, RESTORE_GROUP, offsets, text)


def forget(cluster: KafkaReader, topics: Collection[str]) -> None:
    """Delete the notes of these topics, and leave those of other restores."""
    noted = read(cluster).keys() if topics else set()
    own = {partition for partition in noted if partition[0] in topics}
    if own and own == noted:
        groups.forget(cluster, RESTORE_GROUP)
    elif own:
        groups.forget_offsets(cluster, RESTORE_GROUP, own)
