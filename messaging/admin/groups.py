"""Consumer groups and their lag.

Lag is the high watermark minus the committed offset, and never negative. A share group's start offset counts
as its committed offset, and its lag is Kafka's own count.
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import NamedTuple

from messaging.admin.cluster import KafkaReader
from messaging.admin.model import Watermarks
from messaging.admin.timed_reads import Deadline, NotFoundError, ReadError, attempt
from messaging.conventions.naming import (
    REGISTRY_GROUP_PREFIXES,
    REPLAY_PREFIX,
    RESTORE_GROUP,
    RESTORED_GROUP,
    SETTING_GROUP_PREFIX,
)
from messaging.kafka.model import CONSUMER, SHARE, Group, PartitionId

MAX_GROUPS = 1_000


class _NamedPartition(NamedTuple):
    """A partition's id that becomes ``orders-0`` as a key in JSON."""

    topic: str
    partition: int

    def __str__(self) -> str:
        return f"{self.topic}-{self.partition}"


@dataclass(frozen=True, kw_only=True)
class PartitionLag:
    """A group's offset in one partition; None for what is not known."""

    topic: str
    partition: int
    committed: int | None
    offsets: Watermarks | None
    client_id: str | None = None
    done_to: int | None = None
    """How far a consumer with `concurrency` has read, if its commit has a note."""
    unfinished_keys: int = 0
    """The keys with messages before `done_to` that run or wait."""
    share_lag: int | None = None
    """Kafka's count for a share group, without what is acknowledged beyond the start offset."""

    @property
    def lag(self) -> int | None:
        """Records from the group's oldest unfinished one to the end."""
        if self.committed is None or self.offsets is None:
            return None
        return max(0, self.offsets.high - self.committed) if self.share_lag is None else self.share_lag

    @property
    def unread(self) -> int | None:
        """Records that the group has not read yet. Without a note, that is the lag."""
        if self.done_to is None or self.offsets is None:
            return self.lag
        return max(0, self.offsets.high - self.done_to)

    @property
    def lost(self) -> int:
        """Records that retention deleted before the group read them."""
        if self.committed is None or self.offsets is None:
            return 0
        if self.share_lag is not None:  # its start offset may be before messages that it has finished
            return max(0, self.share_lag - self.offsets.count)
        return max(0, self.offsets.low - self.committed)


@dataclass(frozen=True, kw_only=True)
class GroupLag:
    """A group and its offsets; `lag` is the sum of what is known, None if nothing is."""

    group: Group
    partitions: tuple[PartitionLag, ...]

    @property
    def topics(self) -> tuple[str, ...]:
        """Topics with committed offsets or assigned members."""
        return tuple(sorted({partition.topic for partition in self.partitions}))

    @property
    def committed(self) -> dict[PartitionId, int | None]:
        """The committed offset of each partition."""
        return {_NamedPartition(row.topic, row.partition): row.committed for row in self.partitions}

    def in_topic(self, topic: str) -> "GroupLag":
        """Return the group's lag in one topic."""
        return replace(self, partitions=tuple(row for row in self.partitions if row.topic == topic))

    @property
    def internal(self) -> bool:
        """Whether it reads only internal topics, is the registry's, or holds a command's progress."""
        name = self.group.id
        if name in (RESTORE_GROUP, RESTORED_GROUP) or name.startswith((REPLAY_PREFIX, SETTING_GROUP_PREFIX)):
            return True
        if self.topics:
            return all(topic.startswith("_") for topic in self.topics)
        # Confluent's group only elects a leader. Apicurio leaves groups without offsets when it restarts.
        return name.startswith(REGISTRY_GROUP_PREFIXES)

    @property
    def lag(self) -> int | None:
        """The lag of all partitions."""
        lags = [partition.lag for partition in self.partitions if partition.lag is not None]
        return sum(lags) if lags else None

    @property
    def has_notes(self) -> bool:
        """Whether it has finished messages beyond a committed offset, so that its lag says too little."""
        return any(partition.done_to is not None for partition in self.partitions)

    @property
    def unfinished_keys(self) -> int:
        """The keys in all partitions whose messages are read, and run or wait."""
        return sum(partition.unfinished_keys for partition in self.partitions)

    @property
    def unread(self) -> int | None:
        """Records in all partitions that the group has not read yet."""
        counts = [partition.unread for partition in self.partitions if partition.unread is not None]
        return sum(counts) if counts else None

    @property
    def lost(self) -> int:
        """Records that retention deleted before the group read them."""
        return sum(partition.lost for partition in self.partitions)


@dataclass(frozen=True, kw_only=True)
class GroupList:
    """Groups; `more` is how many were left out, `problems` says what could not be read."""

    rows: Sequence[GroupLag]
    more: int
    problems: Sequence[str]
    listed: int
    """How many groups are not internal, those that were left out included."""


def list_groups(cluster: KafkaReader, deadline: Deadline, *, most: int = MAX_GROUPS) -> GroupList:
    """Return the first `most` groups by id; internal groups come last."""
    # A broker that has just stopped must not use up the time of the others.
    listed, unlisted = cluster.groups(deadline.share(0.3))
    rows, problems = _lags(cluster, listed, deadline)
    ordered = sorted(rows, key=lambda row: row.internal)
    problems = sorted({*unlisted, *problems})
    count = sum(not row.internal for row in rows)
    return GroupList(rows=ordered[:most], more=len(ordered[most:]), problems=problems, listed=count)


def detail(cluster: KafkaReader, group: str, deadline: Deadline) -> GroupLag:
    """Return a group with its members and its lag in each partition; a NotFoundError if there is none."""
    lag, _ = lag_of(cluster, group, deadline)
    if lag.group.state == "dead" and not lag.partitions:
        raise NotFoundError(f"the cluster has no consumer group {group!r}")
    return lag


def lag_of(cluster: KafkaReader, group: str, deadline: Deadline) -> tuple[GroupLag, list[str]]:
    """Return a group with its lag, and what could not be read. An unknown group is dead and empty."""
    (lag,), problems = _lags(cluster, [Group(id=group, state="unknown")], deadline)
    if lag.group.state == "dead":  # Kafka reports share groups and streams groups as dead, too
        others = (other for other in cluster.groups(deadline)[0] if other.kind != CONSUMER)
        lag = replace(lag, group=next((other for other in others if other.id == group), lag.group))
        if lag.group.kind == SHARE:
            (lag,), problems = _lags(cluster, [lag.group], deadline)
    if problems and not lag.partitions:
        raise ReadError("; ".join(dict.fromkeys(problems)))
    return lag, problems


def _lags(
    cluster: KafkaReader, groups: Sequence[Group], deadline: Deadline
) -> tuple[list[GroupLag], list[str]]:
    """Return offsets and lag of `groups`, and what could not be read."""
    names = [group.id for group in groups if group.kind != SHARE]
    shares = [group.id for group in groups if group.kind == SHARE]
    offsets, no_offsets = attempt(lambda: _commits(cluster, names, deadline.share(0.5)))
    starts, no_starts = attempt(lambda: _share_starts(cluster, shares, deadline.share(0.3)))
    committed = (offsets or {}) | (starts or {})
    answer, no_members = attempt(lambda: cluster.describe(names, deadline.share(0.5)))
    members, silent_brokers = answer or ([], [])
    by_id = {member.id: member for member in members}
    described = [by_id.get(group.id, group) if group.kind == CONSUMER else group for group in groups]
    in_use = {partition for partition_ids in committed.values() for partition in partition_ids}
    in_use |= {partition for group in described for member in group.members for partition in member.assigned}
    topics = cluster.metadata(deadline).topics.values()
    leaders = {partition for topic in topics for partition in topic.online_partitions}
    marks, no_marks = attempt(lambda: cluster.watermarks(sorted(in_use & leaders), deadline))
    silent = len(groups) - len(committed)
    problems = [*silent_brokers, no_offsets, no_starts, no_members, no_marks]
    if silent and offsets is not None and starts is not None:
        problems.append(f"the committed offsets of {silent} groups could not be read")
    rows = []
    for group in described:
        own = committed.get(group.id, {})
        holders = {partition: member.client_id for member in group.members for partition in member.assigned}
        partitions = tuple(
            replace(
                own.get(partition) or _position(partition, None),
                offsets=(marks or {}).get(partition),
                client_id=holders.get(partition),
            )
            for partition in sorted({*own, *holders})
        )
        rows.append(GroupLag(group=group, partitions=partitions))
    return rows, [problem for problem in problems if problem]


_Positions = dict[str, dict[PartitionId, PartitionLag]]
"""Where each group is, still without the partitions' ends."""


def _commits(cluster: KafkaReader, groups: Sequence[str], deadline: Deadline) -> _Positions:
    return {
        group: {
            partition: replace(
                _position(partition, progress.offset),
                done_to=progress.done_to if progress.done_to > progress.offset else None,
                unfinished_keys=len(progress.unfinished),
            )
            for partition, progress in partitions.items()
        }
        for group, partitions in cluster.progress(groups, deadline).items()
    }


def _share_starts(cluster: KafkaReader, groups: Sequence[str], deadline: Deadline) -> _Positions:
    return {
        group: {
            partition: replace(_position(partition, start.offset), share_lag=start.lag)
            for partition, start in (partitions or {}).items()
        }
        for group, partitions in cluster.share_offsets(groups, deadline).items()
    }


def _position(partition: PartitionId, committed: int | None) -> PartitionLag:
    return PartitionLag(topic=partition[0], partition=partition[1], committed=committed, offsets=None)
