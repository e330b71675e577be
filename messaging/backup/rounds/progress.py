"""Reads how far groups have consumed and dead letters were replayed.

Both are read before the partitions' ends, so a point has every record that they count as done. What cannot be
read stays as the last point has it: an older state repeats messages after a restore, and loses none.
"""

import base64
import json
from collections.abc import Collection, Mapping, Sequence
from contextlib import suppress
from typing import Any
from uuid import UUID

from messaging.admin import ledger, legacy
from messaging.admin.timed_reads import Deadline, ReadError
from messaging.backup import contents, share_groups
from messaging.backup.log.brokers import SECONDS, Brokers
from messaging.backup.log.reader import DamagedReplicaError
from messaging.backup.share_groups import ShareGroups
from messaging.backup.store import Gap
from messaging.backup.store.layout import Notes, Point, topic_id
from messaging.conventions.naming import REPLAYS_TOPIC
from messaging.kafka.damage import ReplicaDamage
from messaging.kafka.logs import FetchPosition
from messaging.kafka.model import SHARE, Metadata
from messaging.kafka.protocol import NodeError
from messaging.streams.dead_letters import stream_of

Rows = list[list[Any]]
"""Each row begins with a topic and a partition."""
_LEDGER = (REPLAYS_TOPIC, 0)
_MOST_WAITING = 10


def offsets(
    brokers: Brokers, listed: Collection[str], topics: Collection[str], before: Mapping[str, Rows]
) -> tuple[dict[str, Rows], list[str]]:
    """Return the offsets of each group in these topics, and the groups that could not be read."""
    # No broker lists a group while its coordinator moves, so the known ones are always asked for.
    names = sorted(filter(contents.is_saved, {*listed, *before}))
    groups = dict(before)
    answers = {}
    with suppress(ReadError):
        answers = brokers.cluster.committed(names, Deadline(SECONDS))
    for name, committed in answers.items():
        groups[name] = [
            [*partition, at] for partition, at in sorted(committed.items()) if partition[0] in topics
        ]
    unread = [name for name in names if name not in answers]
    return {name: rows for name, rows in groups.items() if rows}, unread


def of_share_groups(
    brokers: Brokers,
    kinds: Mapping[str, str],
    topics: Collection[str],
    previous: Point,
    same: Collection[str],
) -> tuple[ShareGroups, list[str]]:
    """Return the share groups, and what could not be read. `same` are the topics that `previous` has, too."""
    known = {
        name: group
        for name, group in (previous.share_groups or {}).items()
        if kinds.get(name, SHARE) == SHARE
    }
    rows = {
        name: [row for row in rows if row[0] in same] for name, rows in share_groups.offsets(known).items()
    }
    listed = {name for name, kind in kinds.items() if kind == SHARE}
    return share_groups.read(brokers.cluster, listed, topics, share_groups.with_offsets(known, rows), SECONDS)


def without_processed(brokers: Brokers, gaps: Sequence[Gap], listed: Collection[str]) -> list[Gap]:
    """Return the gaps, but not those that Kafka Streams makes when it trims what it has processed."""
    topics = {gap.topic for gap in gaps if gap.topic.endswith("-repartition")}
    owners = [group for group in listed if any(topic.startswith(f"{group}-") for topic in topics)]
    # Asked again: the application may have committed and trimmed during this round.
    groups = offsets(brokers, owners, topics, {})[0] if owners else {}
    reached = {
        (topic, number): at
        for group, rows in groups.items()
        for topic, number, at in rows
        if topic.startswith(f"{group}-")
    }
    return [gap for gap in gaps if reached.get((gap.topic, gap.partition), -1) < gap.next]


class HeldGroups:
    """Holds the groups' offsets back while a partition is not saved up to the time at which they were read.

    That partition may hold a group's output. After a restore, the group must produce that output again.
    """

    def __init__(self) -> None:
        self._waiting: list[tuple[int, Mapping[str, Rows]]] = []

    def of_point(
        self, groups: Mapping[str, Rows], now: int, complete_at: int, previous: Point
    ) -> tuple[Mapping[str, Rows], int]:
        """Return the offsets for a point whose partitions are saved up to `complete_at`, and their time."""
        self._waiting = [*self._waiting[: _MOST_WAITING - 1], (now, groups)]
        reached = [(at, offsets) for at, offsets in self._waiting if at <= complete_at]
        del self._waiting[: len(reached)]
        at, safe = (
            reached[-1] if reached else (previous.notes.get(Notes.GROUPS_AT, previous.time), previous.offsets)
        )
        limits = {
            (group, topic, number): offset for group, rows in safe.items() for topic, number, offset in rows
        }
        return {
            group: [
                [topic, number, min(offset, limits.get((group, topic, number), 0))]
                for topic, number, offset in rows
            ]
            for group, rows in groups.items()
        }, at


class Replays:
    """Follows the topic of ledgers, up to its first open transaction."""

    def __init__(self, brokers: Brokers) -> None:
        """Does not read yet."""
        self._brokers = brokers
        self._source: object = None
        """The topic's id and the connection to its leader: a restart may have truncated the log."""
        self._position = FetchPosition(0)
        self._records: dict[bytes | None, dict[str, Any]] = {}
        self.error = ""
        """Why the last reading failed."""

    def read(self, layout: Metadata, topics: Sequence[str], groups: Collection[str]) -> Rows | None:
        """Return the ledgers of the queues among these topics; None if they cannot be read now."""
        try:
            self._follow(layout)
            return [row for queue in topics if stream_of(queue) for row in self._rows(layout, queue, groups)]
        except (NodeError, ReadError) as error:
            self.error = str(error) if isinstance(error, DamagedReplicaError) else "its topic cannot be read"
            return None

    def _rows(self, layout: Metadata, queue: str, groups: Collection[str]) -> Rows:
        ledgers = {}
        if (group := legacy.replay_group(queue)) in groups:
            cluster = self._brokers.cluster
            deadline = Deadline(SECONDS)
            firsts = cluster.committed([group], deadline).get(group, {})
            notes = cluster.notes(group, deadline)
            ledgers = {at[1]: (first, notes.get(at, "")) for at, first in firsts.items() if at[0] == queue}
        queue_id = base64.b64encode(UUID(topic_id(layout.ids[queue])).bytes).decode().rstrip("=")
        for partition in layout.topics[queue].partitions:
            record = self._records.get(ledger.key_of((queue, partition.id)), {})
            if record.get("queueId") == queue_id:
                ledgers[partition.id] = (record["first"], record["note"])
        return [[queue, number, *summary] for number, summary in sorted(ledgers.items())]

    def _follow(self, layout: Metadata) -> None:
        if REPLAYS_TOPIC not in layout.topics:
            self._source = None
            self._records = {}
            return
        ends = self._brokers.ends(layout, [_LEDGER]).get(_LEDGER)
        if ends is None:
            raise NodeError(f"{REPLAYS_TOPIC} has no leader")
        (leader,) = layout.by_leader([_LEDGER])
        if (source := (layout.ids[REPLAYS_TOPIC], self._brokers.connection(leader))) != self._source:
            self._source = source
            self._position = FetchPosition(0)
            self._records = {}
        self._position = max(self._position, FetchPosition(ends.low))
        while True:
            fetched = self._brokers.fetch(layout, leader, {_LEDGER: self._position}).get(_LEDGER)
            if fetched and (fetched.is_out_of_range or fetched.has_diverged):
                self._position = FetchPosition(0)
                self._records = {}
            if fetched and fetched.damaged:
                raise DamagedReplicaError(ReplicaDamage(_LEDGER, layout.leader(_LEDGER), fetched.damaged))
            if not fetched or fetched.stable < 0:
                raise NodeError(f"{REPLAYS_TOPIC} cannot be read")
            for batch in fetched.committed():
                self._records |= {record.key: _content(record.value) for record in batch.records()}
            if fetched.stored:
                last = fetched.stored[-1].head
                self._position = FetchPosition(last.next_offset, last.leader_epoch)
            if not fetched.stored or self._position.offset >= ends.stable:
                return


def _content(value: bytes | None) -> dict[str, Any]:
    """Return a ledger's record; a foreign record in its topic must not stop the backup."""
    with suppress(ValueError):
        if isinstance(content := json.loads(value or b"{}"), dict) and {"first", "note"} <= content.keys():
            return content
    return {}
