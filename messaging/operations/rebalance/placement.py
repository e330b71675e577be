"""Which brokers each partition should be on: even, spread over racks, with as few moves as possible. Pure."""

import math
from collections import Counter
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass

from messaging.errors import MessagingError
from messaging.kafka.availability import Partition
from messaging.kafka.cluster import Broker

Key = tuple[str, int]

_APART = 2
"""Brokers that are only one apart are even."""
_PLATFORMS_OWN = {
    *("__consumer_offsets", "__transaction_state", "__share_group_state", "__remote_log_metadata"),
    *("_schemas", "_schemas-snapshots", "_schemas-events"),
    "_messaging-replays",
}
"""What Kafka, the Schema Registry's images and the command line make for themselves."""


def is_platforms_own(topic: str) -> bool:
    """Whether the platform cannot do without it; others may make topics that begin with ``_``, too."""
    return topic in _PLATFORMS_OWN


class PlacementError(MessagingError):
    """The partitions cannot be placed as asked; the message says why."""


@dataclass(frozen=True, kw_only=True, slots=True, order=True)
class Move:
    """A partition that goes to other brokers, or gets another preferred leader."""

    topic: str
    number: int
    before: tuple[int, ...]
    after: tuple[int, ...]

    @property
    def name(self) -> str:
        """As Kafka's logs write it."""
        return f"{self.topic}-{self.number}"

    @property
    def joining(self) -> tuple[int, ...]:
        """The brokers that have to copy it."""
        return tuple(broker for broker in self.after if broker not in self.before)


def plan(
    partitions: Sequence[Partition],
    brokers: Sequence[Broker],
    *,
    without: Collection[int] = (),
    copies: int = 0,
    grows: Callable[[str], bool] = lambda _: True,
) -> list[Move]:
    """The moves that are needed so that brokers ``without`` partitions hold none, and all others as many.

    A partition of a topic that ``grows`` gets so many ``copies``, as far as there are brokers, and keeps
    what it has above that.
    """
    if strangers := loads(partition.replicas for partition in partitions).keys() - {
        one.id for one in brokers
    }:
        listed = ", ".join(map(str, sorted(strangers)))
        raise PlacementError(f"the brokers {listed} hold replicas and do not serve: `messaging repair` first")
    left = [broker for broker in brokers if broker.id not in without]
    if short := [partition.name for partition in sorted(partitions) if len(partition.replicas) > len(left)]:
        raise PlacementError(
            f"{len(short)} partitions have more replicas than the {len(left)} brokers that would be left, "
            f"{short[0]} among them"
        )
    before = {(partition.topic, partition.number): partition.replicas for partition in sorted(partitions)}
    after = _Placing(left, before.values()).place(before, lambda topic: copies if grows(topic) else 0)
    return [
        Move(topic=topic, number=number, before=before[topic, number], after=tuple(replicas))
        for (topic, number), replicas in after.items()
        if tuple(replicas) != before[topic, number]
    ]


def loads(replicas: Iterable[Sequence[int]]) -> Counter[int]:
    """How many replicas each broker has."""
    return Counter(broker for replica in replicas for broker in replica)


class _Placing:
    """Replicas on brokers, moved one at a time."""

    def __init__(self, brokers: Sequence[Broker], replicas: Iterable[Sequence[int]]) -> None:
        self._racks = {broker.id: broker.rack or f"broker {broker.id}" for broker in brokers}
        self._load = loads(replicas)

    def place(
        self, before: Mapping[Key, Sequence[int]], copies: Callable[[str], int]
    ) -> dict[Key, list[int]]:
        after = {key: list(replicas) for key, replicas in before.items()}
        for (topic, _), replicas in after.items():
            for broker in [replica for replica in replicas if replica not in self._racks]:
                self._move(replicas, broker, self._best(replicas))
            while len(replicas) < min(copies(topic), len(self._racks)):
                chosen = self._best(replicas)
                replicas.append(chosen)
                self._load[chosen] += 1
        # Racks first: what is even already would be moved again for them.
        for apart in (math.inf, _APART):
            while sum(self._improve(replicas, apart) for replicas in after.values()):
                pass
        leaders = Counter(replicas[0] for replicas in after.values() if replicas)
        # What one partition gives may let an earlier one give, too: until nothing is two apart any more.
        while sum(_lead(replicas, leaders) for replicas in after.values()):
            pass
        return after

    def _move(self, replicas: list[int], giver: int, taker: int) -> None:
        replicas[replicas.index(giver)] = taker
        self._load[giver] -= 1
        self._load[taker] += 1

    def _best(self, replicas: Sequence[int]) -> int:
        """Who takes one more: the broker whose rack has none yet, then the one with the least."""
        taken = {self._racks.get(broker) for broker in replicas}
        free = [broker for broker in self._racks if broker not in replicas]
        return min(free, key=lambda broker: (self._racks[broker] in taken, self._load[broker], broker))

    def _improve(self, replicas: list[int], apart: float) -> bool:
        """Moves one replica to a rack without any, or to a broker that has so many less; whether it did."""
        free = sorted(self._racks.keys() - set(replicas), key=lambda broker: (self._load[broker], broker))
        # The preferred leader gives last.
        for giver in sorted(replicas, key=lambda one: (-self._load[one], -replicas.index(one))):
            others = {self._racks[broker] for broker in replicas if broker != giver}
            for taker in free:
                racks = (self._racks[taker] not in others) - (self._racks[giver] not in others)
                if racks > 0 or (racks == 0 and self._load[giver] - self._load[taker] >= apart):
                    self._move(replicas, giver, taker)
                    return True
        return False


def _lead(replicas: list[int], leaders: Counter[int]) -> bool:
    """Prefers another of a partition's brokers as leader if that one leads two less; whether it did."""
    first = replicas[0]
    other = min(replicas, key=lambda broker: (leaders[broker], replicas.index(broker)))
    if leaders[first] - leaders[other] < _APART:
        return False
    replicas.remove(other)
    replicas.insert(0, other)
    leaders[first] -= 1
    leaders[other] += 1
    return True
