"""Brings the spans of the last point up to date, and reads compacted and damaged partitions anew."""

import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace

from messaging.admin import formats
from messaging.backup.log.brokers import Brokers, Ends, TopicSettings
from messaging.backup.log.views import UNCONFIRMED
from messaging.backup.rounds import partition
from messaging.backup.rounds.copying import LEADER_SECONDS, Copier, Known
from messaging.backup.rounds.partition import PartitionCopy
from messaging.backup.store import Damage, Gap, Point, Span, Store
from messaging.backup.store.layout import topic_id
from messaging.kafka.damage import ReplicaDamage
from messaging.kafka.model import Metadata, PartitionId
from messaging.waiting import until

_NO_LEADER = "its leader does not answer"
_RENEWED_AT_ONCE = 16
_MOST_OPEN_TARGETS = 1000
_UNREAD = "unread"
"""A span's note that its leader has never answered."""


@dataclass(kw_only=True, slots=True)
class PointRecords:
    """The records of a point."""

    spans: list[Span] = field(default_factory=list)
    pending: list[Span] = field(default_factory=list)
    gaps: list[Gap] = field(default_factory=list)
    unfinished: dict[PartitionId, str] = field(default_factory=dict)
    """Why a partition lacks records from before the round; empty for an open transaction."""
    damaged: dict[PartitionId, ReplicaDamage] = field(default_factory=dict)
    """The damaged batches that keep partitions from being copied."""
    has_moved: bool = False
    records: int = 0
    bytes: int = 0


class Records:
    """The partitions of a cluster in its store."""

    def __init__(self, brokers: Brokers, store: Store, *, every: float, keep: float) -> None:
        """`every` and `keep` are in seconds."""
        self._brokers = brokers
        self._store = store
        self._every = every
        self._keep = keep
        self._known = Known()
        self._open_targets: dict[str, list[tuple[int, int]]] = {}
        """For each folder, the time and end offset of the rounds that the folder has not caught up with."""

    def forget(self) -> None:
        """Drop what is cached about the store: a round has failed, and may have left pieces."""
        self._known = Known()

    def ends(self, layout: Metadata, topics: Sequence[str]) -> dict[PartitionId, Ends]:
        """Return the offsets of the topics' partitions; waits a little for those that change their leader."""
        partitions = {(name, each.id) for name in topics for each in layout.topics[name].partitions}
        ends = self._brokers.ends(layout, partitions)

        def unconfirmed() -> set[PartitionId]:
            return {key for key in partitions if key not in ends or not ends[key].is_confirmed}

        def ask_again() -> bool:
            current = self._brokers.layout()
            partitions.difference_update(
                [key for key in partitions if current.ids.get(key[0]) != layout.ids[key[0]]]
            )
            ends.update(self._brokers.ends(current, unconfirmed()))
            return not unconfirmed()

        if unconfirmed():
            until(ask_again, seconds=LEADER_SECONDS)
        return ends

    def copy(
        self,
        layout: Metadata,
        previous: Point,
        ends: Mapping[PartitionId, Ends],
        settings: Mapping[str, TopicSettings],
        topics: Sequence[str],
        *,
        now: int,
        damage: Sequence[Damage],
    ) -> PointRecords:
        """Copy the topics up to their `ends`, for the point after `previous`."""
        number = previous.number + 1
        spans_before = _spans(layout, previous, topics, ends, now)

        def new_task(span: Span) -> PartitionCopy:
            key = span.topic, span.partition
            has_expired = now - span.complete_at >= _tombstone_ms(settings.get(span.topic))
            return PartitionCopy(
                span=partition.continued(span, ends[key].low), ends=ends[key], tombstones_expired=has_expired
            )

        copier = Copier(self._brokers, self._store, layout, number, self._known)
        tasks = {key: new_task(span) for key, span in spans_before.items() if key in ends}
        copier.run([*tasks.values()])
        result = PointRecords(gaps=[gap for task in tasks.values() for gap in task.gaps])

        # A new folder is filled beside the old one, a part in each round, and replaces it once complete.
        renewals = [*map(new_task, self._spans_to_renew(tasks, previous, settings, now, damage))]
        copier.run(renewals, self._every / 2)
        result.damaged = {task.id: task.damage for task in (*renewals, *tasks.values()) if task.damage}
        for renewal in renewals:
            if (renewal.is_done or renewal.is_blocked) and renewal.span.end >= tasks[renewal.id].span.end:
                tasks[renewal.id] = renewal
            else:
                result.pending.append(renewal.span)

        for key, before in spans_before.items():
            after = self._span_for_point(before, tasks.get(key), now, result)
            result.spans.append(after)
            is_replaced = before.since != after.since and before.start < before.end
            if is_replaced and tasks[key].has_lost:
                reason = (
                    f"Kafka has lost some or all of them. --at @{formats.iso(previous.time)} restores them "
                    "until that restore point expires"
                )
                result.gaps.append(Gap(*key, before.start, before.end, reason))
        self._forget_other_folders({span.folder for span in (*result.spans, *result.pending)})
        result.records = copier.records
        result.bytes = copier.bytes
        return result

    def _spans_to_renew(
        self,
        tasks: Mapping[PartitionId, PartitionCopy],
        previous: Point,
        settings: Mapping[str, TopicSettings],
        now: int,
        damage: Sequence[Damage],
    ) -> list[Span]:
        """Return the spans of new folders: those that earlier rounds have begun, then those that are due."""
        number = previous.number + 1
        in_old_folder = {key: task for key, task in tasks.items() if task.span.since != number}
        begun = {(span.topic, span.partition, span.topic_id): span for span in previous.pending}
        spans = {}
        for key, task in in_old_folder.items():
            if span := begun.get((*key, task.span.topic_id)):
                spans[key] = span
        for key, task in in_old_folder.items():
            if len(spans) < _RENEWED_AT_ONCE and self._is_due(task.span, settings.get(key[0]), now, damage):
                spans.setdefault(key, partition.begin(task.span, number, task.ends.low, now))
        return [*spans.values()]

    def _forget_other_folders(self, folders: set[str]) -> None:
        """Drop what is cached about folders that the new point does not use."""
        self._known.clean &= folders
        self._known.compared = {
            folder: connection for folder, connection in self._known.compared.items() if folder in folders
        }
        self._open_targets = {
            folder: targets for folder, targets in self._open_targets.items() if targets and folder in folders
        }

    def _is_due(self, span: Span, settings: TopicSettings | None, now: int, damage: Sequence[Damage]) -> bool:
        """Return whether to copy a partition anew. A compacted one's copy grows and keeps deleted keys."""
        is_old = now - span.begun_at >= self._keep * 1000 and span.start < span.end
        is_damaged = any(fault.folder == span.folder for fault in damage)
        return is_damaged or (is_old and math.isfinite(_tombstone_ms(settings)))

    def _span_for_point(
        self, before: Span, task: PartitionCopy | None, now: int, result: PointRecords
    ) -> Span:
        """Return a partition's span for the point, and note in `result` why it is unfinished."""
        key = before.topic, before.partition
        if task is None:
            result.unfinished[key] = _NO_LEADER
            return before
        if not task.is_done:
            result.unfinished[key] = task.error or ("" if task.is_blocked else _NO_LEADER)
            if task.span.since != before.since and not task.is_blocked:
                self._known.clean.discard(before.folder)
                self._known.compared.pop(before.folder, None)
                return before  # the old folder has more than a half-filled new one
        span = task.span
        result.has_moved |= span.end != before.end
        if not task.ends.is_confirmed:
            result.unfinished[key] = UNCONFIRMED
            return span
        # With a transactional producer some transaction is always open, so a later round completes this one.
        targets = [*self._open_targets.get(span.folder, ())[: _MOST_OPEN_TARGETS - 1], (now, task.target)]
        reached = [at for at, end in targets if end <= span.end and task.is_confirmed]
        self._open_targets[span.folder] = [(at, end) for at, end in targets if end > span.end]
        return replace(span, complete_at=max([span.complete_at, *reached]))


def _spans(
    layout: Metadata, previous: Point, topics: Sequence[str], ends: Mapping[PartitionId, Ends], now: int
) -> dict[PartitionId, Span]:
    """Return the span to continue for each partition. A topic that was made anew has another id."""
    known = {(span.topic, span.partition, span.topic_id): span for span in previous.spans}
    spans = {}
    for name in topics:
        topic = layout.topics[name]
        identity = topic_id(layout.ids[name])
        for key in ((name, each.id) for each in topic.partitions):
            span = known.get((*key, identity))
            if span is None or (span.notes.get(_UNREAD) and key in ends):
                # A partition created after the last restore point began at offset 0. Records that Kafka has
                # deleted since are a gap.
                is_young = span is None and previous.number > 0 and not topic.internal
                like = span or Span(*key, identity, 0, 0, 0, complete_at=previous.time if is_young else 0)
                start = ends[key].low if key in ends and not is_young else 0
                span = partition.begin(like, previous.number + 1, start, now)
                if key not in ends:
                    span = replace(span, notes={_UNREAD: True})
            spans[key] = span
    return spans


def _tombstone_ms(settings: TopicSettings | None) -> float:
    """Return how long a topic keeps tombstones: for ever if it is not compacted."""
    effective = settings.effective if settings else {}
    if "compact" not in (effective.get("cleanup.policy") or ""):
        return math.inf
    return int(effective.get("delete.retention.ms") or 0)
