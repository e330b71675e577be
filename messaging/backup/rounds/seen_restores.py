"""Follows the restores into the cluster, so that points can say which of them are incomplete."""

from collections.abc import Iterable, Mapping
from contextlib import closing
from dataclasses import replace

from messaging.admin.cluster import KafkaReader
from messaging.admin.timed_reads import Deadline, ReadError
from messaging.backup import checkpoints
from messaging.backup.log.brokers import SECONDS, Brokers
from messaging.backup.store.layout import topic_id
from messaging.backup.store.restores import TopicRestore
from messaging.conventions.naming import OFFSETS_TOPIC, RESTORE_GROUP, RESTORED_GROUP
from messaging.kafka.model import Metadata

Seen = Mapping[TopicRestore, bool]
"""Each restore that Kafka has a record of, without ``until``, and whether it has ended."""


def read(cluster: KafkaReader, layout: Metadata) -> Seen | None:
    """Return the restores that Kafka has a record of; None if no coordinator answers."""
    if OFFSETS_TOPIC not in layout.topics:  # the question would create it
        return {}
    try:
        begun, ended = (
            checkpoints.in_group(cluster, group, Deadline(SECONDS))
            for group in (RESTORE_GROUP, RESTORED_GROUP)
        )
    except ReadError:
        return None
    seen: dict[TopicRestore, bool] = {}
    for (topic, number), checkpoint in (*ended.items(), *begun.items()):
        if topic in layout.ids:
            restore = TopicRestore(
                topic=topic,
                topic_id=topic_id(layout.ids[topic]),
                since=checkpoint.made_at,
                is_copy=checkpoint.saved_name not in {"", topic},
            )
            has_ended = checkpoint.is_filled and (
                checkpoint.has_groups or ended.get((topic, number)) == checkpoint
            )
            seen[restore] = seen.get(restore, True) and has_ended
    return seen


def ask(cluster: KafkaReader, cluster_id: str) -> Seen:
    """Return the restores that Kafka has a record of; raise an error unless this cluster answers."""
    with closing(Brokers(cluster)) as brokers:
        layout = brokers.layout()
    if layout.cluster_id != cluster_id:
        raise ReadError(f"the backup is of the cluster {cluster_id}, but {layout.cluster_id} answers")
    if (seen := read(cluster, layout)) is None:
        raise ReadError(f"the groups {RESTORE_GROUP} and {RESTORED_GROUP} cannot be read")
    return seen


def missed(known: Iterable[TopicRestore], seen: Seen) -> list[TopicRestore]:
    """Return the restores that have begun since a point noted the `known` ones. Pure."""
    ends = {replace(restore, until=0): restore.until for restore in known}
    return [
        restore
        for restore, has_ended in seen.items()
        if restore not in ends or (ends[restore] and not has_ended)
    ]


def follow(
    known: Iterable[TopicRestore], before: Seen | None, after: Seen | None, *, now: int, keep: float
) -> list[TopicRestore]:
    """Return the restores for a new point. Pure.

    Kafka was read `before` and `after` the partitions' ends. A restore has ended for this point only if it
    had ended before, or if its record was gone by then: it was finished or given up.
    """
    ends = {replace(restore, until=0): restore.until for restore in known}
    if before is not None:
        for restore in {*ends, *before}:
            ends[restore] = (ends.get(restore) or now) if before.get(restore, True) else 0
    for restore, has_ended in (after or {}).items():
        if not has_ended or restore not in ends:
            ends[restore] = 0
    # A point outlives `keep` until the next expiry.
    expired = now - 2 * keep * 1000
    return [
        replace(restore, until=until)
        for restore, until in sorted(ends.items(), key=lambda item: (item[0].topic, item[0].since))
        if not 0 < until < expired or before is None or restore in before
    ]
