"""Lists consumer groups, and plans new offsets for one."""

import logging
from collections.abc import Sequence
from itertools import product
from typing import NamedTuple

from messaging.admin import groups, lookup
from messaging.admin.alter.groups import IDLE
from messaging.admin.cluster import KafkaReader
from messaging.admin.lookup import deadline
from messaging.admin.model import Offsets
from messaging.admin.positions import Position, position
from messaging.admin.topics import matches_pattern
from messaging.errors import CommandError
from messaging.kafka.model import CONSUMER, SHARE, PartitionId
from messaging.texts.text import short_list

log = logging.getLogger(__name__)

MAX_GROUPS = 10_000


class Listed(NamedTuple):
    """Groups with their lag, and why others may be missing."""

    lags: list[groups.GroupLag]
    problems: list[str]


def list_groups(cluster: KafkaReader, *, internal: bool = False) -> Listed:
    """Return all consumer groups with their lag."""
    listing = lookup.group_lags(cluster, MAX_GROUPS)
    more = [f"there are {listing.more:,} more than {MAX_GROUPS:,}, so name them"] if listing.more else []
    return Listed([row for row in listing.rows if internal or not row.internal], [*listing.problems, *more])


def chosen_groups(cluster: KafkaReader, names: Sequence[str]) -> Listed:
    """Return the groups with these names, or that match them; all by default."""
    listed = list_groups(cluster) if not names or any("*" in name for name in names) else Listed([], [])
    chosen = {
        lag.group.id: lag
        for name in names
        for lag in [
            candidate
            for candidate in listed.lags
            if "*" in name and matches_pattern(candidate.group.id, name)
        ]
        or [lookup.group(cluster, name)]
    }
    return listed._replace(lags=[*chosen.values()]) if names else listed


def refuse_incomplete(cluster: KafkaReader, listed: Listed) -> None:
    """Raise an error if groups are missing, or their lag lacks partitions that did not answer."""
    topics = cluster.metadata(deadline()).topics.values()
    existing = {partition for topic in topics for partition in topic.partition_ids}
    rows = (row for lag in listed.lags for row in lag.partitions)
    lookup.require_all_partitions(
        {(row.topic, row.partition) for row in rows if row.offsets is None} & existing
    )
    lookup.require_all_groups(listed.problems)


def refuse_topics(lags: Sequence[groups.GroupLag], topics: Sequence[str]) -> None:
    """Raise an error unless each group has offsets in each topic, and none of its members reads it."""
    faults = []
    for lag, topic in product(lags, topics):
        name = lag.group.id
        readers = {member.client_id for member in lag.group.members if topic in dict(member.assigned)}
        if lag.group.kind == SHARE:
            faults.append(f"{name} is a share group, see docs/cli.md#share-groups")
        elif readers:
            faults.append(
                f"{name} has members that read {topic} ({short_list(sorted(readers))}): stop them first"
            )
        elif topic not in lag.topics:
            faults.append(f"{name} has no offsets in {topic}. Its topics: {short_list(lag.topics) or 'none'}")
        elif lag.group.state not in IDLE and (lag.group.kind, lag.group.state) != (CONSUMER, "stable"):
            # Kafka goes by subscriptions. Only a stable consumer group shows them, by its assignments.
            faults.append(f"{name} has members that may read {topic} ({lag.group.state}): stop them first")
    if faults:
        raise CommandError("\n".join([*faults, "nothing was deleted"]))


def refuse_running(lags: Sequence[groups.GroupLag]) -> None:
    """Raise an error if a group has members: Kafka deletes no such group, of whatever kind."""
    if running := [lag.group.id for lag in lags if lag.group.state not in IDLE]:
        faults = [f"{name} has running members: stop them first" for name in running]
        raise CommandError("\n".join([*faults, "nothing was deleted"]))


def plan_reset(
    cluster: KafkaReader, name: str, to: str, topics: Sequence[str]
) -> tuple[dict[PartitionId, int | None], Offsets]:
    """Return a group's committed offsets and its new ones. A topic is ``TOPIC`` or ``TOPIC:0,2``."""
    group = _idle_group(cluster, name, new=bool(topics))
    committed = group.committed
    existing = cluster.metadata(deadline()).topics
    partitions = _partitions(cluster, topics) or [each for each in committed if each[0] in existing]
    if not partitions:
        raise CommandError("nothing was changed: the group has no offsets yet, so name a --topic")
    marks = lookup.watermarks(cluster, partitions)
    offsets = lookup.offsets(cluster, marks, position(to))
    if to[:1] in ("+", "-"):
        log.info(
            "%s counts from the group's committed offsets, not from the %s of the topic",
            to,
            position(to).base,
        )
        if new := [f"{topic}-{number}" for topic, number in marks if committed.get((topic, number)) is None]:
            log.info("%s has no committed offset in %s: there it counts from offset 0", name, short_list(new))
        for partition, mark in marks.items():
            target = Position(base="offset", number=(committed.get(partition) or 0) + int(to))
            offsets[partition] = target.offset(mark)
    _report_repeats(name, group, offsets)
    return committed, offsets


def plan_copy(
    cluster: KafkaReader, name: str, source: str, topics: Sequence[str]
) -> tuple[dict[PartitionId, int | None], Offsets]:
    """Like `plan_reset`, with the offsets of the group `source` as the new ones."""
    if source == name:
        raise CommandError(f"--to-group is {name} itself. Name the group whose offsets {name} should get")
    original = lookup.group(cluster, source)
    if original.group.kind == SHARE:
        raise CommandError(
            f"{source} is a share group: its offsets cannot be copied, see docs/cli.md#share-groups"
        )
    committed = _idle_group(cluster, name, new=True).committed
    existing = cluster.metadata(deadline()).topics
    partitions = _partitions(cluster, topics or [topic for topic in original.topics if topic in existing])
    available = original.committed
    offsets = {each: offset for each in partitions if (offset := available.get(each)) is not None}
    if not offsets:
        raise CommandError(
            f"nothing was changed: {source} has no offsets in {short_list(topics) or 'any topic'}. "
            f"Its topics: {short_list(original.topics) or 'none'}"
        )
    if left := [f"{topic}-{number}" for topic, number in partitions if (topic, number) not in offsets]:
        log.info("%s has no committed offset in %s: nothing is copied there", source, short_list(left))
    if original.group.state not in IDLE:
        log.info("%s has running members: %s will repeat what they process from now on", source, name)
    _report_repeats(name, original, offsets)
    return committed, offsets


def _report_repeats(name: str, noted: groups.GroupLag, offsets: Offsets) -> None:
    """Say where a group repeats what a note calls finished: new offsets are committed without notes."""
    partitions = [
        f"{row.topic}-{row.partition}"
        for row in noted.partitions
        if row.done_to and offsets.get((row.topic, row.partition), row.done_to) < row.done_to
    ]
    if partitions:
        log.info(
            "%s gets all messages from its new offsets on, also those that %s has finished in %s",
            name,
            "it" if name == noted.group.id else noted.group.id,
            short_list(partitions),
        )


def _idle_group(cluster: KafkaReader, name: str, *, new: bool) -> groups.GroupLag:
    """Return a group; raise an error if its offsets cannot be set."""
    lag = lookup.group(cluster, name, new=new)
    if lag.group.kind == SHARE:
        raise CommandError(
            f"{name} is a share group: only kafka-share-groups resets it, see docs/cli.md#share-groups"
        )
    if lag.group.state not in IDLE:
        members = ", ".join(sorted({member.client_id for member in lag.group.members})) or lag.group.state
        raise CommandError(
            f"{name} has running members ({members}): stop them first, or they keep their old offsets"
        )
    return lag


def _partitions(cluster: KafkaReader, topics: Sequence[str]) -> list[PartitionId]:
    parts = (text.partition(":") for text in topics)
    return [each for topic, _, numbers in parts for each in lookup.partitions(cluster, topic, numbers)]
