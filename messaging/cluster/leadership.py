"""Moves partition leaders back to their preferred brokers during a rolling restart, a few at a time.

A restarted broker leads no partitions, and Kafka moves leaders back only minutes later
(``leader.imbalance.check.interval.seconds``). Without this, the next broker to stop would hand over its own
partitions and those at once, which clients notice as a pause.
"""

from collections.abc import Collection, Iterable, Mapping
from contextlib import suppress

from messaging.cluster.roll import NodeFacts
from messaging.kafka.cluster import elect
from messaging.kafka.model import Partition, View
from messaging.kafka.protocol import NodeError

AT_ONCE = 40
"""Partitions whose leaders move together; a warm broker takes over that many in a fraction of a second."""
AT_FIRST = 6
"""Size of the first batch; later ones grow. A broker that has just started needs seconds for 40."""


class LeaderRebalance:
    """Moves leaders back, once for each partition, but none to the broker that stops next."""

    def __init__(self, ids: Mapping[str, int], leaving: int | None = None) -> None:
        self._ids = ids
        self._leaving = leaving
        self._tried: set[tuple[str, int]] = set()

    def move_batch(self, facts: Mapping[str, NodeFacts]) -> bool:
        """Move the next few leaders, and return whether any moved.

        Errors end the rebalance: a leader that stays where it is does no harm.
        """
        answers = ((fact.address, fact.view) for fact in facts.values())
        views = [(address, view) for address, view in answers if address and isinstance(view, View)]
        if not views:
            return False
        address, view = views[0]
        eligible = {self._ids[name] for name, fact in facts.items() if fact.answers} - {self._leaving}
        misplaced = misplaced_leaders(view.partitions, eligible)
        size = min(AT_FIRST + len(self._tried) // 2, AT_ONCE)
        batch = [partition for partition in misplaced if partition not in self._tried][:size]
        self._tried.update(batch)
        with suppress(NodeError):
            if batch:
                elect(address, batch)
                return True
        return False


def misplaced_leaders(partitions: Iterable[Partition], eligible: Collection[int]) -> list[tuple[str, int]]:
    """Partitions that are not led by their preferred replica, although it could lead them.

    ``eligible`` are the brokers that may become leaders: they answer, and do not stop next.
    """
    return [
        (partition.topic, partition.number)
        for partition in partitions
        if partition.replicas
        and partition.leader != (preferred := partition.replicas[0])
        and preferred in eligible
        and preferred in partition.in_sync
    ]
