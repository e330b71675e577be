"""Plans and carries out the reassignment of replicas.

Kafka's internal topics keep the number of replicas from their creation, so they get as many as a new topic
has now. Other topics get more only on request, as they may be large.

Moves are throttled, so that clients do not notice, and carried out in small groups. Kafka completes moves by
itself: if a run is killed, the next one continues and removes old throttles.
"""

import logging
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import replace

from messaging.errors import CommandError
from messaging.kafka import cluster
from messaging.kafka.protocol import Address, NodeError
from messaging.operations.rebalance import placement
from messaging.operations.rebalance.placement import Key, Move
from messaging.stack.containers import KafkaNodes
from messaging.waiting import until

log = logging.getLogger(__name__)

AT_A_TIME = 20
_RATES = ("leader.replication.throttled.rate", "follower.replication.throttled.rate")
_LISTS = ("leader.replication.throttled.replicas", "follower.replication.throttled.replicas")


def plan(nodes: KafkaNodes, without: Sequence[str], copies: int | None = None) -> list[Move]:
    """Returns the moves that remain after the current ones.

    Without a number of `copies`, only internal topics get more replicas: as many as a new topic.
    """
    if unknown := sorted(set(without) - set(nodes.brokers)):
        raise CommandError(f"no broker is called {', '.join(unknown)}. There are {', '.join(nodes.brokers)}")
    address = nodes.anyone()
    # Read first: a move that ends in the meantime still counts for its target brokers.
    targets = cluster.moving(address)
    view = cluster.look(address)
    if absent := [name for name, broker in nodes.brokers.items() if broker not in view.broker_ids]:
        raise CommandError(f"not running: {', '.join(absent)}. Run `messaging repair` first, then rebalance")
    emptied = {nodes.brokers[name] for name in without}
    left = len(view.broker_ids - emptied)
    if copies is not None and copies > left:
        raise CommandError(f"{copies} replicas need {copies} brokers, but only {left} can have them")
    partitions = [
        replace(partition, replicas=targets.get((partition.topic, partition.number), partition.replicas))
        for partition in view.partitions
    ]
    if copies is not None:
        return placement.plan(partitions, view.brokers, without=emptied, copies=copies, grows=lambda _: True)
    # Each broker is asked, as they may differ during a rolling restart.
    usual = (
        cluster.configuration(address, cluster.BROKER, [str(nodes.brokers[name])], keys=[cluster.COPIES])
        for name, address in nodes.addresses.items()
    )
    least = min(int(defaults[cluster.COPIES]) for counts in usual for defaults in counts.values())
    grows = placement.is_internal
    return placement.plan(partitions, view.brokers, without=emptied, copies=least, grows=grows)


def carry_out(nodes: KafkaNodes, without: Sequence[str], copies: int | None, *, rate: int) -> list[Move]:
    """Carries out the plan, after the moves of an earlier run; returns its moves."""
    begun = cluster.moving(nodes.anyone())
    try:
        if begun:
            log.info("waiting for moves that have begun earlier: %d", len(begun))
            # moves that the last run throttled continue at this run's rate
            _set_rates(nodes, str(rate))
            _wait(nodes, begun)
        moves = plan(nodes, without, copies)
        _throttle(nodes, moves, rate)
        for first in range(0, len(moves), AT_A_TIME):
            group = moves[first : first + AT_A_TIME]
            log.info("moving %d to %d of %d", first + 1, first + len(group), len(moves))
            replicas = {(move.topic, move.number): move.after for move in group}
            cluster.move(nodes.anyone(), replicas)
            _wait(nodes, replicas)
    except KeyboardInterrupt:
        raise CommandError(
            "interrupted: Kafka completes the moves that have begun. Run the same command again for the rest"
        ) from None
    _unthrottle(nodes)
    return moves


def _throttle(nodes: KafkaNodes, moves: Sequence[Move], rate: int) -> None:
    """Throttles the replication of moved partitions only."""
    copied = [move for move in moves if move.joining]
    if copied:
        _set_rates(nodes, str(rate))
    changes: dict[str, dict[str, str | None]] = {}
    for topic in {move.topic for move in copied}:
        own = [move for move in copied if move.topic == topic]
        leaders = [f"{move.number}:{broker}" for move in own for broker in move.before]
        followers = [f"{move.number}:{broker}" for move in own for broker in move.joining]
        changes[topic] = dict(zip(_LISTS, (",".join(leaders), ",".join(followers)), strict=True))
    cluster.configure(nodes.anyone(), cluster.TOPIC, changes)


def _unthrottle(nodes: KafkaNodes) -> None:
    """Removes all throttles, including those of an earlier run."""
    address = nodes.anyone()
    topics = {partition.topic for partition in cluster.look(address).partitions}
    overrides = cluster.configuration(address, cluster.TOPIC, topics, keys=list(_LISTS), dynamic=True)
    removals = {name: dict.fromkeys(values) for name, values in overrides.items()}
    cluster.configure(address, cluster.TOPIC, removals)
    _set_rates(nodes, None)


def _set_rates(nodes: KafkaNodes, rate: str | None) -> None:
    """Sets the limits of all brokers, at each broker itself."""
    for name, address in nodes.addresses.items():
        cluster.configure(address, cluster.BROKER, {str(nodes.brokers[name]): dict.fromkeys(_RATES, rate)})


def _wait(nodes: KafkaNodes, replicas: Mapping[Key, Sequence[int]]) -> None:
    """Waits until all partitions have moved; the user may interrupt it."""

    def remaining() -> int:
        # A broker may be restarting; the controllers keep the moves.
        with suppress(NodeError):
            return len(_under_way(nodes.anyone(), replicas))
        return len(replicas)

    def report(count: int, _: float) -> None:
        log.info("still copying %d of these", count)

    until(remaining, done=lambda count: not count, progress=report, every=5)


def _under_way(address: Address, target: Mapping[Key, Sequence[int]]) -> set[Key]:
    """Partitions that are being moved, or whose old replicas the node still sees."""
    late = {
        (partition.topic, partition.number)
        for partition in cluster.look(address).partitions
        if len(partition.replicas) > len(target.get((partition.topic, partition.number), partition.replicas))
    }
    return late | (cluster.moving(address).keys() & target.keys())
