"""Whether a node can stop without interrupting clients, and whether a cluster is complete. Pure.

A node may stop if no partition falls below the in-sync replicas that producers with ``acks=all`` need, and if
enough controllers have caught up with their leader. Both rules count what would remain without the node, so
its own state does not matter.
"""

from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass

from messaging.kafka.model import (
    NO_BROKER,
    NO_LEADER,
    Partition,
    Quorum,
)
from messaging.texts.text import short_list


def obstacles(partitions: Iterable[Partition], broker: int) -> dict[str, str]:
    """Why a broker may not stop now, by the names of the affected partitions; empty if it may.

    Partitions without a spare replica are left out, as they would block every restart (:func:`interrupted`).
    """
    reasons = {}
    for partition in sorted(partition for partition in partitions if not partition.is_canary):
        count = len(partition.in_sync)
        least = partition.min_in_sync
        # Even a replica that is not in sync is needed below the minimum: it may be the first to catch up.
        is_essential = count < least or (count == least and broker in partition.in_sync)
        if broker in partition.replicas and partition.can_lose_one and is_essential:
            in_sync = ", ".join(map(str, sorted(partition.in_sync)))
            reasons[partition.name] = (
                f"{partition.name} is {'below' if count < least else 'at'} its minimum: {count} of "
                f"{len(partition.replicas)} replicas in sync (brokers {in_sync}), needs {least}"
            )
    return reasons


def only_on(partitions: Iterable[Partition], broker: int) -> list[Partition]:
    """Partitions of a broker that no other one has in sync: they may lose messages with its disk."""
    return sorted(
        partition
        for partition in partitions
        if broker in partition.replicas and not partition.is_canary and {*partition.in_sync} <= {broker}
    )


def interrupted(partitions: Iterable[Partition], broker: int) -> list[str]:
    """Partitions without a spare replica, which cannot serve ``acks=all`` while the broker is stopped."""
    return sorted(
        partition.name
        for partition in partitions
        if broker in partition.replicas and not partition.is_canary and not partition.can_lose_one
    )


def quorum_obstacle(quorum: Quorum, voter: int) -> str | None:
    """Why a controller may not stop now; None if it may, or if the node is no controller."""
    count = len(quorum.voters)
    if voter not in quorum.voters or count == 1:
        return None
    if quorum.leader_id == NO_LEADER:
        return "the controllers have no leader"
    behind = [controller for controller in quorum.behind if controller != voter]
    caught_up = count - 1 - len(behind)
    needed = (count + 2) // 2 if count > 2 else 1  # noqa: PLR2004 - two are the special case
    if caught_up >= needed:
        return None
    return (
        f"of the other controllers {caught_up} are caught up and {needed} must be: "
        f"{', '.join(map(str, behind))} {'is' if len(behind) == 1 else 'are'} behind"
    )


def missing(
    quorums: Mapping[str, Quorum | str],
    registered: Collection[int],
    *,
    brokers: Collection[int],
    voters: Collection[int],
) -> tuple[str, ...]:
    """Return why the cluster is not complete yet, as sentences without a full stop.

    ``quorums`` has each node's view of the controllers, or the reason why there is none.
    """
    reasons = []
    for node, quorum in quorums.items():
        if isinstance(quorum, str):
            reasons.append(f"{node}: {quorum}")
        elif quorum.leader_id == NO_LEADER:
            reasons.append(f"{node}: the controllers have no leader")
        elif sorted(quorum.voters) != sorted(voters):
            reasons.append(f"{node}: the controllers are {sorted(quorum.voters)} instead of {sorted(voters)}")
        elif quorum.behind:
            reasons.append(f"{node}: behind the leader: controller {', '.join(map(str, quorum.behind))}")
    if absent := sorted(set(brokers) - set(registered)):
        reasons.append(f"brokers that are unregistered or fenced: {', '.join(map(str, absent))}")
    return tuple(reasons)


@dataclass(frozen=True, kw_only=True, slots=True)
class Problems:
    """Problems of a cluster, each as a sentence without a full stop."""

    blocking: tuple[str, ...] = ()
    """Problems that must be solved before the cluster is ready."""
    temporary: tuple[str, ...] = ()
    """Problems that the cluster solves by itself; it serves less until then."""
    permanent: tuple[str, ...] = ()
    """Problems that waiting does not solve."""
    summary: str = ""
    """The pending problems without their lists of partitions, which change with every poll."""

    @property
    def pending(self) -> tuple[str, ...]:
        """The problems that are worth waiting for."""
        return self.blocking + self.temporary


def unserved(partitions: Iterable[Partition], *, brokers: Collection[int]) -> Problems:
    """Return the problems of the partitions that these brokers do not serve."""
    leaderless: list[str] = []
    below: list[str] = []
    lost: list[str] = []
    for partition in (partition for partition in partitions if not partition.is_canary):
        here = len(set(partition.replicas) & set(brokers))
        if partition.leader == NO_BROKER:
            (leaderless if here else lost).append(partition.name)
        elif partition.is_under_min:
            enough = here >= min(partition.min_in_sync, len(partition.replicas))
            (below if enough else lost).append(partition.name)
    pending = {"partitions without a leader": leaderless, "partitions below their min.insync.replicas": below}
    return Problems(
        blocking=_named(leaderless, "without a leader, so that nobody can read or write them"),
        temporary=_named(below, "below their min.insync.replicas, so that acks=all is refused"),
        permanent=_named(lost, "not served, with replicas on brokers that this stack does not have"),
        summary="; ".join(text for text, names in pending.items() if names),
    )


def _named(partitions: Sequence[str], what: str) -> tuple[str, ...]:
    return (f"partitions {what}: {short_list(sorted(partitions))}",) if partitions else ()
