"""Keeps the checkpoints of restores in Kafka, as committed offsets of a temporary consumer group.

The offset says where the restore of a partition began. Its metadata holds the checkpoint's other fields.
"""

import json
import logging
from collections.abc import Collection, Mapping
from contextlib import suppress
from dataclasses import asdict, dataclass

from messaging.admin.alter import groups
from messaging.admin.cluster import KafkaReader
from messaging.admin.lookup import deadline
from messaging.admin.timed_reads import Deadline, ReadError
from messaging.backup import legacy
from messaging.conventions.naming import OFFSETS_TOPIC, RESTORE_GROUP, RESTORED_GROUP
from messaging.errors import MessagingError
from messaging.kafka.model import PartitionId
from messaging.waiting import until

log = logging.getLogger(__name__)

_COORDINATOR_SECONDS = 120
ANNOUNCED = -1
"""The producer of a checkpoint that only says that a restore will fill the topic."""


@dataclass(frozen=True, kw_only=True)
class RestoreCheckpoint:
    """The restore of one partition. Kafka stores the fields' names, except `start_offset`: keep them."""

    start_offset: int
    producer: int
    moment: int | None
    """The time of its point; None for an archive."""
    origin: str = ""
    """`SavedTopic.origin` of the restored content; earlier releases recorded none."""
    skipped: str = ""
    """A checksum of the damaged ranges that it leaves out."""
    is_filled: bool = False
    has_groups: bool = False

    @property
    def saved_name(self) -> str:
        """The topic's name in the backup; empty if an earlier release has written the checkpoint."""
        return self.origin.partition(" ")[0]

    @property
    def made_at(self) -> int:
        """The time of the backup; 0 if that is not known."""
        return int(self.origin.split()[1]) if self.origin else self.moment or 0


def read(cluster: KafkaReader) -> dict[PartitionId, RestoreCheckpoint]:
    """Return the checkpoints of the partitions that unfinished restores have begun to fill."""
    return {partition: each for partition, each in _all(cluster).items() if each.producer != ANNOUNCED}


def in_group(cluster: KafkaReader, group: str, within: Deadline) -> dict[PartitionId, RestoreCheckpoint]:
    """Return a group's checkpoints, without their offsets. Waits for no coordinator."""
    return {partition: _parse(text, 0) for partition, text in cluster.notes(group, within).items() if text}


def _all(cluster: KafkaReader) -> dict[PartitionId, RestoreCheckpoint]:
    def ask() -> dict[PartitionId, str] | None:
        with suppress(ReadError):
            return cluster.notes(RESTORE_GROUP, deadline())
        log.info("waiting for Kafka's group coordinators")
        return None

    # A new cluster creates __consumer_offsets when it is first asked for a group.
    texts = until(ask, seconds=_COORDINATOR_SECONDS, done=lambda answer: answer is not None)
    texts = cluster.notes(RESTORE_GROUP, deadline()) if texts is None else texts
    start_offsets = cluster.committed([RESTORE_GROUP], deadline()).get(RESTORE_GROUP, {}) if texts else {}
    return {
        partition: _parse(text, start_offsets[partition])
        for partition, text in texts.items()
        if partition in start_offsets
    }


def partly_filled(cluster: KafkaReader) -> list[str]:
    """Return the topics that a restore is to fill and has not finished. Waits for no coordinator."""
    topics = cluster.metadata(deadline()).topics
    if OFFSETS_TOPIC not in topics:  # the question would create it
        return []
    noted = in_group(cluster, RESTORE_GROUP, deadline())
    begun = {topic for (topic, _), checkpoint in noted.items() if not checkpoint.is_filled}
    return sorted(begun & topics.keys())


def _parse(text: str, start_offset: int) -> RestoreCheckpoint:
    if text.startswith("{"):
        return RestoreCheckpoint(**json.loads(text), start_offset=start_offset)
    producer, moment = legacy.checkpoint_fields(text)
    return RestoreCheckpoint(start_offset=start_offset, producer=producer, moment=moment)


def write(
    cluster: KafkaReader, notes: Mapping[PartitionId, RestoreCheckpoint], group: str = RESTORE_GROUP
) -> None:
    """Commit checkpoints. Those that differ only in their offset share one request."""
    by_text: dict[str, dict[PartitionId, int]] = {}
    for partition, note in notes.items():
        members = {name: value for name, value in asdict(note).items() if name != "start_offset"}
        by_text.setdefault(json.dumps(members), {})[partition] = note.start_offset
    for text, offsets in by_text.items():
        groups.commit(cluster, group, offsets, text)


def record_end(cluster: KafkaReader, notes: Mapping[PartitionId, RestoreCheckpoint]) -> None:
    """Tell the backup service of a restore, which may have begun and ended between two of its rounds."""
    try:
        write(cluster, notes, RESTORED_GROUP)
    except MessagingError as error:  # on an existing cluster, the login may lack this group
        log.info("the backup may not mark its earlier restore points as incomplete: %s", error)


def forget(cluster: KafkaReader, topics: Collection[str]) -> None:
    """Delete the checkpoints of these topics, and keep those of other restores."""
    noted = _all(cluster).keys() if topics else set()
    own = {partition for partition in noted if partition[0] in topics}
    if own and own == noted:
        groups.delete_if_exists(cluster, RESTORE_GROUP)
    elif own:
        groups.delete_offsets(cluster, RESTORE_GROUP, own)
