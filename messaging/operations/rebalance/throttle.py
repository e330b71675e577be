"""Sets, finds and removes the limits on replication that apply while replicas move."""

from collections.abc import Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor

from messaging.kafka import cluster, configs
from messaging.kafka.protocol import Address, NodeError
from messaging.operations.rebalance.placement import Move

_RATES = ("leader.replication.throttled.rate", "follower.replication.throttled.rate")
_LISTS = ("leader.replication.throttled.replicas", "follower.replication.throttled.replicas")


def apply(brokers: Mapping[int, Address], moves: Sequence[Move], rate: int) -> None:
    """Throttles the replication of moved partitions only."""
    changes: dict[str, dict[str, str | None]] = {}
    copied = [move for move in moves if move.joining]
    for topic in {move.topic for move in copied}:
        own = [move for move in copied if move.topic == topic]
        leaders = [f"{move.number}:{broker}" for move in own for broker in move.before]
        followers = [f"{move.number}:{broker}" for move in own for broker in move.joining]
        changes[topic] = dict(zip(_LISTS, (",".join(leaders), ",".join(followers)), strict=True))
    if changes:
        set_rate(brokers, rate)
        cluster.configure(next(iter(brokers.values())), configs.TOPIC, changes)


def remove(brokers: Mapping[int, Address]) -> None:
    """Removes all throttles, also an earlier run's. Rates go last, because `left_behind` looks for them."""
    address = next(iter(brokers.values()))
    topics = {partition.topic for partition in cluster.read_view(address).partitions}
    overrides = cluster.configuration(address, configs.TOPIC, topics, keys=list(_LISTS), dynamic=True)
    removals = {name: dict.fromkeys(values) for name, values in overrides.items()}
    cluster.configure(address, configs.TOPIC, removals)
    set_rate(brokers, None)


def set_rate(brokers: Mapping[int, Address], rate: int | None) -> None:
    """Sets the bytes a second that each broker copies, at each broker itself. None removes the limit."""
    values = dict.fromkeys(_RATES, None if rate is None else str(rate))
    for broker, address in brokers.items():
        cluster.configure(address, configs.BROKER, {str(broker): values})


def left_behind(brokers: Mapping[int, Address], cluster_id: str, *, timeout: float) -> dict[int, Address]:
    """Returns the brokers that answer and have a throttle, although no partition moves."""

    def has_throttle(broker: int) -> bool:
        address = brokers[broker]
        name = str(broker)
        try:
            cluster.check_cluster_id(address, cluster_id, timeout=timeout)
            own = cluster.configuration(address, configs.BROKER, [name], dynamic=True, timeout=timeout)
            return not own.get(name, {}).keys().isdisjoint(_RATES) and not cluster.reassignments(address)
        except NodeError:
            return False

    with ThreadPoolExecutor(len(brokers)) as pool:
        answers = dict(zip(brokers, pool.map(has_throttle, brokers), strict=True))
    return {broker: address for broker, address in brokers.items() if answers[broker]}
