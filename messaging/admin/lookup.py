"""Finds the topics, partitions, offsets and consumer groups that a user names."""

import itertools
import logging
from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress

from messaging.admin import failover, groups
from messaging.admin.alter.results import SECONDS
from messaging.admin.cluster import KafkaReader
from messaging.admin.model import Described, Offsets, Watermarks
from messaging.admin.positions import Position
from messaging.admin.timed_reads import Deadline, ReadError
from messaging.errors import CommandError, unknown
from messaging.kafka.model import PartitionId, TopicMetadata
from messaging.texts.text import counted, shell_word, short_list
from messaging.waiting import until

log = logging.getLogger(__name__)

_ELECTION_SECONDS = 5.0
"""A partition that is new, or whose leader changes, answers within this time."""
_SHOWN = 50


def deadline() -> Deadline:
    """Return the deadline for one request of a command."""
    return Deadline(SECONDS)


def topic(cluster: KafkaReader, name: str) -> TopicMetadata:
    """Return a topic, or raise an error that suggests similar names."""
    topics = cluster.metadata(deadline()).topics
    if name not in topics:
        raise _not_listed(cluster, "topic", name, topics)
    return topics[name]


def group(cluster: KafkaReader, name: str, *, new: bool = False) -> groups.GroupLag:
    """Return a consumer group with its lag. It must exist, unless it may be `new`."""
    listed, problems = listed_groups(cluster)
    if name not in (names := [group.id for group in listed]) and not new:
        require_all_groups(problems)
        raise _not_listed(cluster, "group", name, names)
    lag, _ = failover.read(
        cluster,
        lambda: groups.lag_of(cluster, name, deadline()),
        lambda answer: _has_all_offsets(answer[0]) and not answer[1],
    )
    return lag


def listed_groups(cluster: KafkaReader) -> Described:
    """Return all groups without their members, and what could not be read even after a failover."""
    return failover.read(cluster, lambda: cluster.groups(deadline().share(0.5)), lambda answer: not answer[1])


def group_lags(cluster: KafkaReader, most: int, seconds: float = SECONDS) -> groups.GroupList:
    """Return the first `most` groups with their lag, and what could not be read even after a failover."""
    return failover.read(
        cluster,
        lambda: groups.list_groups(cluster, Deadline(seconds), most=most),
        lambda listing: not listing.problems and all(map(_has_all_offsets, listing.rows)),
    )


def _has_all_offsets(lag: groups.GroupLag) -> bool:
    return all(partition.offsets is not None for partition in lag.partitions)


def partitions(cluster: KafkaReader, name: str, numbers: str = "") -> list[PartitionId]:
    """Return the partitions of a topic that a list such as ``0,2`` names; all by default."""
    every = {str(partition[1]): partition for partition in topic(cluster, name).partition_ids}
    chosen = [number.strip() for number in numbers.split(",") if number.strip()]
    if missing := [number for number in chosen if number not in every]:
        raise CommandError(f"{name} has no partition {', '.join(missing)}. There are: {', '.join(every)}")
    return [every[number] for number in dict.fromkeys(chosen) or every]


def reachable_watermarks(
    cluster: KafkaReader, wanted: Sequence[PartitionId], seconds: float = _ELECTION_SECONDS
) -> dict[PartitionId, Watermarks]:
    """Return first and next offset of the partitions that answer; waits while one has no leader."""
    marks: dict[PartitionId, Watermarks] = {}
    attempts = itertools.count()

    def has_all() -> bool:
        with suppress(ReadError):
            topics = cluster.metadata(deadline(), fresh=next(attempts) > 0).topics.values()
            online = {partition for topic in topics for partition in topic.online_partitions} - marks.keys()
            marks.update(
                cluster.watermarks(
                    [partition_id for partition_id in wanted if partition_id in online], deadline()
                )
            )
        return all(partition in marks for partition in wanted)

    def report(*_: object) -> None:
        silent = [f"{name}-{number}" for name, number in wanted if (name, number) not in marks]
        log.info("waiting for a leader of %s", short_list(silent))

    if not until(has_all, seconds=seconds, progress=report):
        # One request to a lost leader can use up the time, while another broker takes over.
        has_all()
    return {partition: marks[partition] for partition in wanted if partition in marks}


def watermarks(cluster: KafkaReader, wanted: Sequence[PartitionId]) -> dict[PartitionId, Watermarks]:
    """Return first and next offset of all these partitions, or raise an error that names the silent ones."""
    marks = reachable_watermarks(cluster, wanted)
    require_all_partitions(partition for partition in wanted if partition not in marks)
    return marks


def readable(cluster: KafkaReader, wanted: Sequence[PartitionId]) -> dict[PartitionId, Watermarks]:
    """Like `watermarks`, but only up to an open transaction: consumers get nothing from its start on."""
    marks = watermarks(cluster, wanted)
    ends = cluster.stable_ends(wanted, deadline())
    require_all_partitions(partition for partition in wanted if partition not in ends)
    if held := [f"{key[0]}-{key[1]}" for key, mark in marks.items() if ends[key] < mark.high]:
        log.info("newer messages wait behind an open transaction in %s", short_list(held))
    return {partition: mark.before(ends[partition]) for partition, mark in marks.items()}


def require_all_partitions(silent: Iterable[PartitionId]) -> None:
    """Raise an error if there are partitions that did not answer: a result without them would be wrong."""
    if names := [f"{name}-{number}" for name, number in sorted(set(silent))]:
        raise CommandError(
            f"no leader answers for {counted(len(names), 'partition')}: {short_list(names, shown=_SHOWN)}. "
            "`messaging health` says why"
        )


def require_all_groups(problems: Sequence[str]) -> None:
    """Raise an error if groups could not be read: a result without them would be wrong."""
    if causes := "; ".join(dict.fromkeys(problems)):
        raise CommandError(f"not all groups can be read: {causes}. `messaging health` says why")


def offsets(cluster: KafkaReader, found: Mapping[PartitionId, Watermarks], position: Position) -> Offsets:
    """Resolve a position to an offset in each partition."""
    times: Offsets = {}
    if position.base == "time":
        times = cluster.offsets_at(list(found), position.number, deadline())
        # Kafka's client reports "no later message" and "no answer" alike.
        unresolved = [partition for partition, mark in found.items() if mark.count and partition not in times]
        if unresolved:
            times = {
                **times,
                **cluster.offsets_at(list(watermarks(cluster, unresolved)), position.number, deadline()),
            }
    elif position.is_like_time and all(mark.high < position.number for mark in found.values()):
        raise CommandError(f"no partition has the offset {position.number}. A time is @{position.number}")
    return {partition: position.offset(mark, times.get(partition)) for partition, mark in found.items()}


def _not_listed(cluster: KafkaReader, kind: str, name: str, listed: Iterable[str]) -> CommandError:
    error = unknown(kind, name, listed)
    if not cluster.login:
        return error
    return CommandError(
        f"{error}\nKafka also hides a {kind} from a login without a right on it: "
        f"an operator sees the rights with `messaging acl list --{kind} {shell_word(name, kind.upper())}`"
    )
