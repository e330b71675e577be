"""Takes one round after another: groups, replays, ends, records, schemas, and then the point.

In this order, nothing in a point refers to something that the point lacks. The store is the only state: after
a failure or a kill, the next round starts from the newest point and the pieces behind it.
"""

import logging
import time
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any

from messaging.admin.alter import topic_setting
from messaging.admin.cluster import KafkaReader
from messaging.admin.model import PartitionId
from messaging.errors import MessagingError
from messaging.operations.backup import contents, quotas
from messaging.operations.backup.rounds import history, progress
from messaging.operations.backup.rounds.brokers import Brokers, Layout, TopicSettings
from messaging.operations.backup.rounds.records import Records
from messaging.operations.backup.rounds.schema_reader import SchemaReader
from messaging.operations.backup.store import Point, Store, StoreError
from messaging.operations.backup.store.layout import point_name
from messaging.registry.client import RegistryClient
from messaging.streams.dead_letters import stream_of

log = logging.getLogger(__name__)

_OPTIONAL = ("quotas", "schemas", "deleted")
_SLOW_REGISTRY = "the registry is still being read"


class ForeignHistoryError(StoreError):
    """The store has the backup of another cluster."""


@dataclass(frozen=True, kw_only=True, slots=True)
class Outcome:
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
    ) -> None:
        """Does not connect yet. Of the topics that begin with ``_``, only the `declared` ones are saved."""
        self._brokers, self._store, self._declared = Brokers(cluster), store, declared
        self._schemas = SchemaReader(registry) if registry else None
        self._replays = progress.Replays(self._brokers)
        self._records = Records(self._brokers, store, every=every, keep=keep)
        self._is_current = False
        self.newest: Point | None = None
        """The store's newest point as last seen; None if it has none, or one of another cluster."""

    def close(self) -> None:
        """Close the connections."""
        self._brokers.close()

    def take(self, damage: Sequence[str] = ()) -> Outcome:
        """Copy what is new, and write a point. What the sentences in `damage` name is written again."""
        was_current, self._is_current = self._is_current, False
        if was_current and self.newest:  # another service may have written a point meanwhile
            was_current = not self._store.objects.has(point_name(self.newest.number + 1))
        if not was_current:
            self._records.forget()
            self.newest = self._store.newest()
        now = int(time.time() * 1000)
        layout = self._brokers.layout()
        if self.newest and history.is_foreign(self.newest, layout):
            self.newest = None
            raise ForeignHistoryError(
                f"the backup store {self._store.location} holds the backup of another platform, so nothing "
                f"is written to it: restore from it with `messaging restore {self._store.location.to}`, and "
                "set messaging:backup.to to a new location"
            )
        if not was_current:
            self._store.check()
        outcome = self._round(layout, now, damage)
        self.newest, self._is_current = outcome.point, True
        return outcome

    def _round(self, layout: Layout, now: int, damage: Sequence[str]) -> Outcome:
        previous = self.newest or Point(0, 0)
        names = [
            name
            for name, topic in sorted(layout.topics.items())
            if not topic.internal or name in self._declared
        ]
        same = {
            span.topic
            for span in previous.spans
            if span.topic in layout.ids and span.topic_id == progress.topic_id(layout.ids[span.topic])
        }
        listed = self._brokers.groups(layout)
        before = {group: [row for row in rows if row[0] in same] for group, rows in previous.groups.items()}
        groups, unread = progress.offsets(self._brokers, listed, set(names), before)
        problems = (
            [f"the offsets of {_some(unread)} are not backed up: no coordinator answers"] if unread else []
        )
        replays = self._replays.read(layout, names, listed)
        if replays is None:
            problems.append("the record of replays is not backed up: its topic cannot be read")
        settings = self._brokers.settings(layout, names)
        if hidden := [name for name in names if name not in settings]:
            problems.append(
                f"the settings of {_some(hidden)} are not backed up: Kafka does not describe them"
            )
        ends = self._records.ends(layout, names)
        copied = self._records.copy(layout, previous, ends, settings, names, now=now, damage=damage)
        problems = [*_unfinished(copied.unfinished), *problems]

        # What cannot be read now stays as the last point has it, unless that document is damaged.
        usable = {kind: name for kind, name in previous.documents.items() if name not in " ".join(damage)}
        documents: dict[str, Any] = {kind: [] for kind in _OPTIONAL if kind not in usable}
        documents["topics"] = self._topics(layout, names, settings, listed, usable.get("topics"))
        try:
            documents["quotas"] = sorted(quotas.read(self._brokers.cluster), key=repr)
        except MessagingError as error:
            problems.append(f"the quotas are not backed up: {error}")
        schemas_at = previous.schemas_at
        if self._schemas:
            self._schemas.refresh(is_needed=copied.has_moved)
            if latest := self._schemas.latest:
                documents["schemas"], documents["deleted"], schemas_at = latest
            if self._schemas.error or not latest:
                problems.append(f"the schemas are not backed up: {self._schemas.error or _SLOW_REGISTRY}")
        known = replace(previous, documents=usable)
        point = Point(
            number=previous.number + 1,
            time=now,
            cluster_id=layout.cluster_id,
            spans=copied.spans,
            pending=copied.pending,
            gaps=copied.gaps,
            groups=groups,
            replays=_replays(replays, previous, same, copied.unfinished),
            documents=usable
            | {kind: self._store.add_document(each, known) for kind, each in documents.items()},
            schemas_at=schemas_at,
            notes=history.notes(layout) | {"lacksSchemas": bool(self._schemas) and not schemas_at},
        )
        point = self._store.add_point(point, self.newest)
        for gap in copied.gaps:
            log.warning("%s", gap)
        return Outcome(point=point, records=copied.records, bytes=copied.bytes, problems=problems)

    def _topics(
        self,
        layout: Layout,
        names: Sequence[str],
        settings: Mapping[str, TopicSettings],
        groups: Collection[str],
        earlier: str | None,
    ) -> list[dict[str, Any]]:
        """Return the document of topics; `earlier` is the name of the last one."""
        own = {name: topic.own for name, topic in settings.items()}
        if earlier and len(own) < len(names):
            own = {topic["name"]: topic["config"] for topic in self._store.document(earlier)} | own
        temporary = [group for group in groups if group.startswith(topic_setting.GROUPS)]
        lasting = {name: topic_setting.previous(self._brokers.cluster, name, temporary) for name in names}
        return [contents.described(layout.topics[name], own.get(name, {}) | lasting[name]) for name in names]


def _replays(
    current: progress.Rows | None, previous: Point, same: Collection[str], unfinished: Collection[PartitionId]
) -> progress.Rows:
    """Return the ledgers for a point. A replay does not count while its stream may lack the message."""
    behind = {topic for topic, _ in unfinished}

    def is_held(queue: str) -> bool:
        return current is None or (stream_of(queue) or ("",))[0] in behind

    held = [row for row in previous.replays if row[0] in same and is_held(row[0])]
    return held + [row for row in current or () if not is_held(row[0])]


def _unfinished(reasons: Mapping[PartitionId, str]) -> list[str]:
    """Return a sentence for each reason. Open transactions have none: they are usual until they are old."""
    names: dict[str, list[str]] = {}
    for (topic, number), reason in sorted(reasons.items()):
        names.setdefault(reason, []).append(f"{topic}-{number}")
    return [
        f"the backup of {_some(some)} is not up to date: {reason}" for reason, some in names.items() if reason
    ]


def _some(names: Sequence[str], most: int = 3) -> str:
    return ", ".join(names[:most]) + (f" and {len(names) - most} more" if len(names) > most else "")
