"""Asks where the consumer groups stand, and whether the batches that they read next are intact."""

import sys
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any

from messaging.admin import groups, lookup
from messaging.admin.groups import GroupLag, GroupList, PartitionLag
from messaging.admin.prometheus import Prometheus
from messaging.admin.timed_reads import Deadline
from messaging.cluster.node_findings import newest
from messaging.cluster.roll import NodeFacts
from messaging.conventions.naming import REPLAY_PREFIX, RESTORE_GROUP, SETTING_GROUP_PREFIX
from messaging.kafka import replica_reads
from messaging.kafka.model import SHARE
from messaging.kafka.protocol import Address
from messaging.kafka.replica_reads import Key, Position
from messaging.operations.health.answers import Answers, ExpiredOffsets, SurveyedNode
from messaging.operations.health.checks import ANSWER_SECONDS
from messaging.operations.health.questions import DiagnosisDeadline, Gaps, NoAnswer, Question
from messaging.security.credentials import Login
from messaging.stack.connection import ClusterConnection
from messaging.texts.text import SHOWN, counted, short_list

_PROGRESS_GROUPS = (REPLAY_PREFIX, RESTORE_GROUP, SETTING_GROUP_PREFIX)
"""Groups that only store the progress of replays and restores; they have no consumers."""
_PURGED = "-repartition"
"""Kafka Streams deletes from such topics what it has just committed, so an offset is soon outdated."""
_WITHOUT_MEMBERS = ("empty", "dead")
_AHEAD_BYTES = 32 * 1024
_EXPIRED = ("min_over_time(group:expired_offset:first[1d])", "max_over_time(group:expired_offset:last[1d])")


def listed(connect: Callable[[], ClusterConnection]) -> GroupList:
    """Returns all groups with their offsets."""
    return groups.list_groups(connect().cluster, lookup.deadline(), most=sys.maxsize)


def expired_earlier(address: str, login: Login | None) -> list[ExpiredOffsets]:
    """Asks Prometheus what groups have missed in the last day. Once they go on, Kafka has no trace of it."""
    prometheus = Prometheus(address, login)

    def offsets(query: str) -> dict[tuple[str, str, int], int]:
        return {
            (labels["consumergroup"], labels["topic"], int(labels["partition"])): int(float(each["value"][1]))
            for each in prometheus.now(query, Deadline(ANSWER_SECONDS))
            for labels in [each["metric"]]
        }

    first, last = map(offsets, _EXPIRED)
    return [ExpiredOffsets(*key, range(first[key], last[key] + 1)) for key in sorted(first.keys() & last)]


def answers_of(rows: Sequence[GroupLag], earlier: Iterable[ExpiredOffsets]) -> dict[str, Any]:
    """Returns the members of the answers that follow from the groups' offsets."""
    readers = [row for row in _consuming(rows) if not row.internal]
    lags = {row.group.id: row.lag for row in readers if row.lag}
    # The ends of the logs were read after the offsets.
    beyond = {
        row.group.id: [
            part for part in row.partitions if part.offsets and (part.committed or 0) > part.offsets.high
        ]
        for row in readers
        if row.group.kind != SHARE
    }
    expired = [
        ExpiredOffsets(row.group.id, part.topic, part.partition, range(part.committed, part.offsets.low))
        for row in readers
        for part in row.partitions
        if part.offsets and part.committed is not None and part.committed < part.offsets.low
        if part.lost and not part.topic.endswith(_PURGED)
    ]
    passed = {(row.group.id, part.topic, part.partition) for row in readers for part in row.partitions}
    passed -= {entry[:3] for entry in expired}
    return {
        "lag": {name: lags[name] for name in sorted(lags, key=lambda name: -lags[name])[:SHOWN]},
        "unread": {row.group.id: row.unread for row in rows if row.has_notes and row.unread is not None},
        "beyond_end": {group: parts for group, parts in beyond.items() if parts},
        "expired": expired,
        "expired_earlier": [entry for entry in earlier if entry[:3] in passed],
    }


def problems(listing: GroupList, answers: Answers) -> str:
    """Says what the list of groups lacks; empty if it is complete."""
    leaders = _leaders(answers.nodes, answers.facts)
    silent = {
        f"{part.topic}-{part.partition}"
        for row in listing.rows
        for part in row.partitions
        if part.offsets is None and (part.topic, part.partition) in leaders
    }
    return "; ".join(listing.problems) or (f"no offsets of {short_list(sorted(silent))}" if silent else "")


class BatchChecks:
    """Checks the batches that groups read next, on all brokers at once, until the deadline.

    Groups with members come first. The others count, too: a consumer may have died at such a batch.
    """

    def __init__(
        self,
        deadline: DiagnosisDeadline,
        groups: Question[GroupList],
        nodes: Sequence[SurveyedNode],
        facts: Mapping[str, NodeFacts],
    ) -> None:
        self._deadline = deadline
        self._groups = groups
        self._leaders = _leaders(nodes, facts)
        self._results: dict[Position, range | None] = {}
        self._questions = {
            node: deadline.ask(self._check, node.id, address)
            for node in nodes
            if facts[node.name].answers and (address := facts[node.name].address)
        }

    def damaged(self, rows: Sequence[GroupLag], gaps: Gaps) -> dict[Key, tuple[int, range]]:
        """Returns the broker and the offsets of damaged batches, and notes what was left unchecked."""
        damaged: dict[Key, tuple[int, range]] = {}
        for node, question in self._questions.items():
            answer = question.answer()
            positions = self._positions(rows, node.id)
            for position in positions:
                if offsets := self._results.get(position):
                    damaged.setdefault(position[0], (node.id, offsets))
            if unchecked := [position for position in positions if position not in self._results]:
                why = "it returned no batch" if self._deadline.left() else self._deadline.late.reason
                gaps.note(
                    f"the batches on {node.name} at {counted(len(unchecked), 'offset')} of consumer groups",
                    answer.reason if isinstance(answer, NoAnswer) else why,
                    is_expected=not any(positions[position] for position in unchecked),
                )
        return damaged

    def _check(self, broker: int, address: Address) -> None:
        groups = self._groups.answer()
        if not isinstance(groups, NoAnswer) and (positions := self._positions(groups.rows, broker)):
            for position, offsets in replica_reads.damaged_batches(address, positions, _AHEAD_BYTES):
                self._results[position] = offsets
                if not self._deadline.left():
                    break

    def _positions(self, rows: Sequence[GroupLag], broker: int) -> dict[Position, bool]:
        """Returns where groups read next on a broker, and whether a live one does; abandoned groups last."""
        parts = [
            (row.group.state not in _WITHOUT_MEMBERS, part)
            for row in _consuming(rows)
            for part in row.partitions
            if self._leaders.get((part.topic, part.partition)) == broker
        ]
        positions: dict[Position, bool] = {}
        for is_live, part in sorted(parts, key=lambda entry: (not entry[0], entry[1].lag or 0)):
            for offset in _next_offsets(part):
                positions.setdefault(((part.topic, part.partition), offset), is_live)
        return positions


def _consuming(rows: Iterable[GroupLag]) -> list[GroupLag]:
    return [row for row in rows if not row.group.id.startswith(_PROGRESS_GROUPS)]


def _leaders(nodes: Sequence[SurveyedNode], facts: Mapping[str, NodeFacts]) -> dict[Key, int]:
    view, _ = newest(nodes, facts)
    return {partition.key: partition.leader for partition in view.partitions} if view else {}


def _next_offsets(part: PartitionLag) -> list[int]:
    """A consumer without an offset, or with an expired one, begins at the start of the log."""
    if not part.offsets:
        return []
    offsets = (
        max(offset or 0, part.offsets.low) for offset in (part.done_to or part.committed, part.committed)
    )
    return [offset for offset in offsets if offset < part.offsets.high]
