"""Places replicas evenly on brokers, racks and hosts, with as few moves as possible. Pure."""

import math
from collections import Counter
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass

from messaging.cluster import canary_topic
from messaging.conventions.naming import DEVICES_TOPIC, OFFSETS_TOPIC, REGISTRY_TOPICS, REPLAYS_TOPIC
from messaging.errors import CommandError
from messaging.kafka.model import Broker, Partition
from messaging.texts.text import short_list

Key = tuple[str, int]

_APART = 2
"""Brokers whose counts differ by less than this are balanced."""
_PLATFORM_TOPICS = {
    *(OFFSETS_TOPIC, "__transaction_state", "__share_group_state", "__remote_log_metadata"),
    *REGISTRY_TOPICS,
    REPLAYS_TOPIC,
    DEVICES_TOPIC,
}
"""Topics that Kafka, the Schema Registry and the command line create for themselves."""


def is_platform_topic(topic: str) -> bool:
    """Whether the platform itself needs a topic. Users' topics may begin with ``_``, too."""
    return topic in _PLATFORM_TOPICS


@dataclass(frozen=True, kw_only=True, slots=True, order=True)
class Move:
    """A partition that goes to other brokers, or gets another preferred leader."""

    topic: str
    number: int
    before: tuple[int, ...]
    after: tuple[int, ...]

    @property
    def key(self) -> Key:
        """The partition's topic and number."""
        return self.topic, self.number

    @property
    def name(self) -> str:
        """The partition's name in Kafka's logs."""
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
    hosts: Mapping[int, str] | None = None,
) -> list[Move]:
    """Returns the moves that empty the brokers in `without`, and balance the others.

    Each topic that `grows` gets at least `copies` replicas, if there are enough brokers. A partition's
    replicas go to different racks and, where racks leave a choice, to different `hosts`. The canary's
    partitions are not balanced: they have fixed places, so that every broker leads one.
    """
    holders = {broker for partition in partitions for broker in partition.replicas}
    if offline := holders - {broker.id for broker in brokers} - set(without):
        listed = ", ".join(map(str, sorted(offline)))
        raise CommandError(
            f"the brokers {listed} hold replicas but are offline: run `messaging repair` first"
        )
    left = [broker for broker in brokers if broker.id not in without]
    probed = [partition for partition in partitions if partition.is_canary]
    partitions = [partition for partition in partitions if not partition.is_canary]
    if short := [partition for partition in sorted(partitions) if len(partition.replicas) > len(left)]:
        most = max(len(partition.replicas) for partition in short)
        raise CommandError(
            f"{len(short)} partitions have more replicas than the {len(left)} brokers that would be left, "
            f"{short[0].name} among them. Keep {most} brokers, or first give fewer replicas to "
            f"{short_list(sorted({partition.topic for partition in short}))}. If their messages may go, "
            "you can delete these topics instead"
        )
    # Topics take turns, so that a new broker gets a part of each topic, and not a few whole topics.
    counts = Counter(partition.topic for partition in partitions)
    in_turns = sorted(partitions, key=lambda part: ((part.number + 0.5) / counts[part.topic], part.topic))
    before = {(partition.topic, partition.number): partition.replicas for partition in in_turns}
    placing = _Placing(left, before.values(), hosts or {})
    after = placing.place(before, lambda topic: copies if grows(topic) else 0)
    if left:
        for partition in probed:
            key = (partition.topic, partition.number)
            count = max(copies, len(partition.replicas))
            before[key] = partition.replicas
            after[key] = [*canary_topic.replicas(partition.number, left, count)]
    return [
        Move(topic=topic, number=number, before=before[topic, number], after=tuple(replicas))
        for (topic, number), replicas in sorted(after.items())
        if tuple(replicas) != before[topic, number]
    ]


def loads(replicas: Iterable[Sequence[int]]) -> Counter[int]:
    """Counts the replicas of each broker."""
    return Counter(broker for replica in replicas for broker in replica)


class _Placing:
    """Moves replicas between brokers, one at a time."""

    def __init__(
        self, brokers: Sequence[Broker], replicas: Iterable[Sequence[int]], hosts: Mapping[int, str]
    ) -> None:
        self._hosts = {broker.id: hosts.get(broker.id, "") for broker in brokers}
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
        # Racks first: spreading over them later would undo the balance.
        for apart in (math.inf, _APART):
            while sum(self._improve(replicas, apart) for replicas in after.values()):
                pass
        leaders = Counter(replicas[0] for replicas in after.values() if replicas)
        # Changing one leader can allow another change, so repeat until there is none.
        while sum(_lead(replicas, leaders) for replicas in after.values()):
            pass
        return after

    def _move(self, replicas: list[int], source: int, target: int) -> None:
        replicas[replicas.index(source)] = target
        self._load[source] -= 1
        self._load[target] += 1

    def _shared(self, broker: int, others: Sequence[int]) -> tuple[bool, bool]:
        """Returns whether a broker shares its rack, and whether it shares its host, with any of `others`."""
        return (
            any(self._racks.get(other) == self._racks[broker] for other in others),
            any(self._hosts.get(other) == self._hosts[broker] for other in others),
        )

    def _best(self, replicas: Sequence[int]) -> int:
        """Chooses a broker for a new replica: by an unused rack, an unused host, and the fewest replicas."""
        free = [broker for broker in self._racks if broker not in replicas]
        return min(free, key=lambda broker: (self._shared(broker, replicas), self._load[broker], broker))

    def _improve(self, replicas: list[int], apart: float) -> bool:
        """Moves one replica to an unused rack or host, or to a broker with `apart` fewer replicas, if any."""
        free = sorted(self._racks.keys() - set(replicas), key=lambda broker: (self._load[broker], broker))
        # The preferred leader is moved last.
        for source in sorted(replicas, key=lambda broker: (-self._load[broker], -replicas.index(broker))):
            others = [broker for broker in replicas if broker != source]
            shared_before = self._shared(source, others)
            for target in free:
                shared_after = self._shared(target, others)
                evens_load = self._load[source] - self._load[target] >= apart
                if shared_after < shared_before or (shared_after == shared_before and evens_load):
                    self._move(replicas, source, target)
                    return True
        return False


def _lead(replicas: list[int], leaders: Counter[int]) -> bool:
    """Makes a replica the preferred leader if its broker leads two partitions fewer; says if it did."""
    first = replicas[0]
    other = min(replicas, key=lambda broker: (leaders[broker], replicas.index(broker)))
    if leaders[first] - leaders[other] < _APART:
        return False
    replicas.remove(other)
    replicas.insert(0, other)
    leaders[first] -= 1
    leaders[other] += 1
    return True
