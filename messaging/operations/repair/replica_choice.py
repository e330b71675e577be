"""Decides which replicas of a partition are rebuilt, and from which one. Pure."""

from collections.abc import Mapping
from dataclasses import dataclass

from messaging.errors import CommandError
from messaging.kafka import segments
from messaging.kafka.model import Partition
from messaging.operations.health.stored_data import BATCH_RUNBOOK
from messaging.texts.text import short_list


@dataclass(frozen=True, kw_only=True, slots=True)
class ReplicaCheck:
    """The result of reading a whole replica."""

    node: str
    first: int
    """The first offset that it has."""
    damaged: tuple[range, ...] = ()
    indexes: tuple[str, ...] = ()
    """Its damaged index files."""

    @property
    def damage(self) -> str:
        """Names the damaged batches."""
        return f"{self.node} is damaged at offset {short_list(segments.offsets_text(self.damaged))}"

    def has_intact(self, offsets: range) -> bool:
        """Returns whether the replica reaches back to these offsets, and no damage was found in them."""
        return self.first <= offsets.start and not any(
            own.start < offsets.stop and offsets.start < own.stop for own in self.damaged
        )


def intact_copies(checks: Mapping[int, ReplicaCheck]) -> list[tuple[str, range, list[str]]]:
    """Returns the node and the offsets of each damaged batch, with the nodes on which it is not damaged."""
    return [
        (check.node, offsets, [other.node for other in checks.values() if other.has_intact(offsets)])
        for check in checks.values()
        for offsets in check.damaged
    ]


def choose(
    partition: Partition,
    checks: Mapping[int, ReplicaCheck],
    broker: int | None,
    low: int,
    *,
    accept_loss: bool,
) -> tuple[int, list[int]]:
    """Returns a good replica and those to rebuild from it; raises an error if that could lose a message.

    `low` is the first offset that consumers can read. The `broker` is rebuilt even if it looks good.
    """
    damaged = [replica for replica in checks if checks[replica].damaged]
    rebuilt = [*dict.fromkeys(damaged if broker is None else (broker, *damaged))]
    good = [replica for replica in partition.in_sync if replica not in rebuilt]
    if not good:
        state = "; ".join(checks[replica].damage for replica in damaged) or "it has no damaged batch"
        lacks = "other" if len(partition.replicas) == 1 or not damaged else "undamaged"
        raise CommandError(
            f"nothing was rebuilt: {partition.name} has no {lacks} replica in sync ({state}). "
            f"See {BATCH_RUNBOOK}"
        )
    source = min(
        good,
        key=lambda replica: (
            max(low, checks[replica].first),
            bool(checks[replica].indexes),
            replica != partition.leader,
        ),
    )
    first = checks[source].first
    if rebuilt and first > low and not accept_loss:
        raise CommandError(
            f"nothing was rebuilt: the undamaged replicas of {partition.name} begin at offset {first}, so "
            f"the messages from offset {low} to {first - 1} would be lost. Wait until retention has deleted "
            "them, or add --accept-loss"
        )
    return source, rebuilt
