"""Takes one round after another: groups, replays, ends, records, schemas, and then the point.

In this order, nothing in a point refers to something that the point lacks. The store is the only state: after
a failure or a kill, the next round starts from the newest point and the pieces written after it.
"""

import logging
import time
from collections.abc import Collection, Mapping, Sequence
from contextlib import suppress
from dataclasses import asdict, dataclass, replace
from typing import Any

from messaging.admin import formats
from messaging.admin.alter import topic_setting
from messaging.admin.cluster import KafkaReader
from messaging.backup import contents, quotas, share_groups
from messaging.backup.log.brokers import Ends, TopicSettings
from messaging.backup.log.views import UNCONFIRMED
from messaging.backup.rounds import history, progress, seen_restores
from messaging.backup.rounds.own_brokers import OwnBrokers
from messaging.backup.rounds.records import PointRecords, Records
from messaging.backup.rounds.schema_reader import SchemaReader
from messaging.backup.store import Damage, Notes, Point, Store, StoreError, marks, restores
from messaging.backup.store.layout import SECRETS, point_name, topic_id
from messaging.conventions.history import HistoryStore, written
from messaging.conventions.naming import DEVICES_TOPIC, SETTING_GROUP_PREFIX
from messaging.errors import MessagingError
from messaging.kafka.damage import RUNBOOK
from messaging.kafka.model import Metadata, PartitionId
from messaging.registry.client import RegistryClient
from messaging.streams.dead_letters import stream_of
from messaging.texts.text import shell_word

log = logging.getLogger(__name__)

LOSS_SECONDS = 24 * 3600
"""How long a loss is reported: it cannot be repaired, so its alert must end by itself."""
_OPTIONAL = ("quotas", "schemas", "deleted")
_MOST_NOTED = 100
_SLOW_REGISTRY = "the registry is still being read"


class ForeignHistoryError(StoreError):
    """The store has the backup of another cluster."""


@dataclass(frozen=True, kw_only=True, slots=True)
class RoundOutcome:
    """What a round did."""

    point: Point
    records: int
    bytes: int
    problems: Sequence[str]
    """A sentence for each part that is not up to date in the point."""


class Rounds:
    """The continuous backup of one cluster to one store."""

    def __init__(
        self,
        cluster: KafkaReader,
        registry: RegistryClient | None,
        store: Store,
        *,
        every: float,
        keep: float,
        declared: Collection[str] = (),
        behind: float | None = None,
        history_stores: Sequence[HistoryStore] = (),
    ) -> None:
        """Does not connect yet. Of the topics that begin with ``_``, only the `declared` ones are saved."""
        self._brokers = OwnBrokers(cluster)
        self._store = store
        self._declared = declared
        self._schemas = SchemaReader(registry) if registry else None
        self._replays = progress.Replays(self._brokers)
        self._records = Records(self._brokers, store, every=every, keep=keep)
        self._groups = progress.HeldGroups()
        self._behind = behind
        self._history_stores = history_stores
        self._keep = keep
        self._is_current = False
        self.is_ours = False
        """Whether the store's newest point was last seen to be of this cluster."""
        self.secrets: Mapping[str, Any] | None = None
        """The copy of the state's secrets for the next points. With None, they keep the last one."""
        self.losses: list[Damage] = []
        """The losses of restore points from the store that were noticed since the start."""
        self.written_before_start: marks.Stamp | None = None
        """The last restore point of the service's previous run. The first look at the store checks it."""
        self.newest: Point | None = None
        """The store's newest point as last seen; None if it has none, or one of another cluster."""
        self.retired: marks.Mark | None = None
        """The mark of the recovery that has replaced this cluster."""
        self._own_id = ""
        """The cluster's id, once the store has turned out to be its own."""

    def close(self) -> None:
        """Close the connections."""
        self._brokers.close()

    def take(self, damage: Sequence[Damage] | None = None) -> RoundOutcome:
        """Copy what is new, write the damaged parts again, and write a point that records the `damage`.

        `damage` defaults to that of the last point.
        """
        was_current = self._is_current
        self._is_current = False
        if was_current and self.newest:  # another service may have written a point meanwhile
            was_current = not self._store.objects.has(point_name(self.newest.number + 1))
        now = int(time.time() * 1000)
        if not was_current:
            self._records.forget()
            self._find_newest(now)
        self._brokers.preferred_id = self._own_id or (self.newest.cluster_id if self.newest else "")
        # Before Kafka is asked: an old site may come back without its quorum.
        self._read_mark(self._brokers.preferred_id)
        layout = self._brokers.layout()
        if self.newest and history.is_foreign(self.newest, layout):
            self.newest = None
            self.retired = self.retired if self._own_id else None
            raise ForeignHistoryError(
                f"the backup store {self._store.location} holds the backup of another platform, so nothing "
                f"is written to it: set messaging:backup.to to a new location, and run `pulumi up`. If you "
                f"have not restored from it yet, first run "
                f"`messaging restore {shell_word(self._store.location.to, 'STORE')}`"
            )
        self.is_ours = True
        self._own_id = layout.cluster_id
        if not was_current:
            self._store.check()
        if damage is None:
            damage = self.newest.damage if self.newest else ()
        outcome = self._round(layout, now, [*dict.fromkeys((*damage, *self.losses))])
        self.newest = outcome.point
        self._is_current = True
        return outcome

    def _read_mark(self, cluster_id: str) -> None:
        with suppress(StoreError):  # saving matters more, and the last answer stays
            own = (mark for mark in marks.read(self._store) if mark.old_cluster_id == cluster_id)
            self.retired = next(own, None)

    def _find_newest(self, now: int) -> None:
        known = self.newest if self.is_ours else None
        newest = self._store.newest()
        expected = marks.Stamp.of(known) if known else self.written_before_start
        self.written_before_start = None
        # One missing point is not a loss: a damaged point is repaired by deleting it.
        if expected and (newest is None or newest.number < expected.number - 1):
            lost = f"its restore points after number {newest.number}" if newest else "all its restore points"
            text = (
                f"the store has lost {lost}, up to number {expected.number} of {formats.iso(expected.time)}: "
                "find out what deleted them, or whether its disk is mounted"
            )
            self.losses = [*self.losses, Damage(text, until=now + LOSS_SECONDS * 1000)]
        self.newest = newest
        self.is_ours = self.is_ours and newest == known

    def _round(self, layout: Metadata, now: int, damage: Sequence[Damage]) -> RoundOutcome:
        previous = self.newest or Point(0, 0)
        names = [
            name
            for name, topic in sorted(layout.topics.items())
            if not topic.internal or name in self._declared or name == DEVICES_TOPIC
        ]
        same_topics = {
            span.topic
            for span in previous.spans
            if span.topic in layout.ids and span.topic_id == topic_id(layout.ids[span.topic])
        }
        restores_before = seen_restores.read(self._brokers.cluster, layout)
        listed = self._brokers.groups(layout)
        groups, shares, problems = self._offsets(listed, set(names), previous, same_topics)
        replays = self._replays.read(layout, names, listed)
        if replays is None:
            problems.append(f"the record of replays is not backed up: {self._replays.error}")
        settings = self._brokers.settings(layout, names)
        if hidden := [name for name in names if name not in settings]:
            problems.append(
                f"the settings of {_first_names(hidden)} are not backed up: Kafka does not describe them"
            )
        ends = self._records.ends(layout, names)
        restores_after = seen_restores.read(self._brokers.cluster, layout)
        copied = self._records.copy(layout, previous, ends, settings, names, now=now, damage=damage)
        problems = [*_unfinished(copied), *problems]
        complete_at = min((span.complete_at for span in copied.spans), default=now)
        saved_offsets, groups_at = self._groups.of_point(_within(groups, ends), now, complete_at, previous)
        notes = history.notes(layout) | ({Notes.GROUPS_AT: groups_at} if groups_at != now else {})
        notes[Notes.DAMAGE] = [asdict(fault) for fault in damage if not 0 < fault.until <= now][:_MOST_NOTED]
        notes[Notes.REGISTRY] = previous.notes.get(Notes.REGISTRY, {})
        notes[Notes.SHARE_GROUPS] = share_groups.with_offsets(shares, saved_offsets)
        notes[Notes.BEHIND] = self._behind
        notes |= _stop_notes(copied) | {Notes.HISTORY: written(self._history_stores)}
        seen = seen_restores.follow(
            restores.listed_in(previous), restores_before, restores_after, now=now, keep=self._keep
        )
        notes[Notes.RESTORES] = [*map(asdict, seen)]

        # What cannot be read now stays as the last point has it, unless that document is damaged.
        damaged = {fault.name for fault in damage}
        usable = {kind: name for kind, name in previous.documents.items() if name not in damaged}
        documents: dict[str, Any] = {kind: [] for kind in _OPTIONAL if kind not in usable}
        documents["topics"] = self._topics(layout, names, settings, listed, usable.get("topics"))
        if self.secrets:
            documents[SECRETS] = self.secrets
        try:
            documents["quotas"] = sorted(quotas.read(self._brokers.cluster), key=repr)
        except MessagingError as error:
            problems.append(f"the quotas are not backed up: {error}")
        schemas_at = previous.schemas_at
        if self._schemas:
            self._schemas.refresh(is_needed=copied.has_moved)
            if latest := self._schemas.latest:
                documents["schemas"], documents["deleted"], notes[Notes.REGISTRY], schemas_at = latest
            if self._schemas.error or not latest:
                problems.append(f"the schemas are not backed up: {self._schemas.error or _SLOW_REGISTRY}")
        gaps = progress.without_processed(self._brokers, copied.gaps, listed)
        known = replace(previous, documents=usable)
        point = Point(
            number=previous.number + 1,
            time=now,
            cluster_id=layout.cluster_id,
            spans=copied.spans,
            pending=copied.pending,
            gaps=gaps,
            groups={name: rows for name, rows in saved_offsets.items() if name not in shares},
            replays=_replays(replays, previous, same_topics, copied.unfinished),
            documents=usable
            | {kind: self._store.add_document(content, known) for kind, content in documents.items()},
            schemas_at=schemas_at,
            notes=notes | {Notes.LACKS_SCHEMAS: bool(self._schemas) and not schemas_at},
        )
        point = self._store.add_point(point, self.newest)
        for gap in gaps:
            log.warning("%s", gap)
        return RoundOutcome(point=point, records=copied.records, bytes=copied.bytes, problems=problems)

    def _offsets(
        self, listed: Mapping[str, str], topics: Collection[str], previous: Point, same: Collection[str]
    ) -> tuple[dict[str, progress.Rows], share_groups.ShareGroups, list[str]]:
        """Return the offsets of all groups, the share groups among them, and what could not be read."""
        shares, problems = progress.of_share_groups(self._brokers, listed, topics, previous, same)
        before = {group: [row for row in rows if row[0] in same] for group, rows in previous.groups.items()}
        groups, unread = progress.offsets(self._brokers, listed.keys() - shares.keys(), topics, before)
        if unread:
            problems.append(
                f"the offsets of {_first_names(unread)} are not backed up: no coordinator answers"
            )
        return groups | share_groups.offsets(shares), shares, problems

    def _topics(
        self,
        layout: Metadata,
        names: Sequence[str],
        settings: Mapping[str, TopicSettings],
        groups: Collection[str],
        earlier: str | None,
    ) -> list[dict[str, Any]]:
        """Return the document of topics; `earlier` is the name of the last one."""
        own = {name: topic.own for name, topic in settings.items()}
        inherited = {name: topic.effective for name, topic in settings.items()}
        if earlier and len(own) < len(names):
            for topic in self._store.document(earlier):
                own.setdefault(topic["name"], topic["config"])
                inherited.setdefault(topic["name"], topic.get("inherited", {}))
        temporary = [group for group in groups if group.startswith(SETTING_GROUP_PREFIX)]
        lasting = {name: topic_setting.previous(self._brokers.cluster, name, temporary) for name in names}
        return [
            contents.described(
                layout.topics[name], own.get(name, {}) | lasting[name], inherited.get(name, {})
            )
            for name in names
        ]


def _within(
    groups: Mapping[str, progress.Rows], ends: Mapping[PartitionId, Ends]
) -> dict[str, progress.Rows]:
    """Return the groups' offsets. One past its partition's end becomes 0: that log has been lost."""
    highs = {key: end.high for key, end in ends.items() if end.is_confirmed}
    return {
        group: [
            [topic, number, 0 if at > highs.get((topic, number), at) else at] for topic, number, at in rows
        ]
        for group, rows in groups.items()
    }


def _replays(
    current: progress.Rows | None, previous: Point, same: Collection[str], unfinished: Collection[PartitionId]
) -> progress.Rows:
    """Return the ledgers for a point. A replay does not count while its stream may lack the message."""
    behind = {topic for topic, _ in unfinished}

    def stays_as_before(queue: str) -> bool:
        return current is None or (stream_of(queue) or ("",))[0] in behind

    unchanged = [row for row in previous.replays if row[0] in same and stays_as_before(row[0])]
    return unchanged + [row for row in current or () if not stays_as_before(row[0])]


def _stop_notes(copied: PointRecords) -> dict[str, list[str]]:
    """Return a point's notes on the partitions that a damaged batch or a doubtful leader holds back."""
    doubtful = [key for key, reason in copied.unfinished.items() if reason == UNCONFIRMED]
    return {
        Notes.DAMAGED_BATCHES: [str(copied.damaged[key]) for key in sorted(copied.damaged)[:_MOST_NOTED]],
        Notes.UNCONFIRMED: [f"{topic}-{number}" for topic, number in sorted(doubtful)[:_MOST_NOTED]],
    }


def _unfinished(copied: PointRecords) -> list[str]:
    """Return a sentence for each reason, except open transactions, which are normal until they are old."""
    names: dict[str, list[str]] = {}
    for (topic, number), reason in sorted(copied.unfinished.items()):
        if (topic, number) not in copied.damaged:
            names.setdefault(reason, []).append(f"{topic}-{number}")
    stopped = [
        f"{copied.damaged[key]}. Its backup goes on once that replica is rebuilt: {RUNBOOK}"
        for key in sorted(copied.damaged)
    ]
    return stopped + [
        f"the backup of {_first_names(partitions)} is not up to date: {reason}"
        for reason, partitions in names.items()
        if reason
    ]


def _first_names(names: Sequence[str], most: int = 3) -> str:
    return ", ".join(names[:most]) + (f" and {len(names) - most} more" if len(names) > most else "")
