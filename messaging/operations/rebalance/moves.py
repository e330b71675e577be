"""Plans and carries out the reassignment of replicas, for `messaging rebalance` and for `pulumi up`.

Kafka's internal topics keep the number of replicas from their creation, so they get as many as a new topic
has now. Other topics get more only on request, as they may be large.

Moves are throttled, so that clients do not notice, and carried out in small groups. Kafka completes moves by
itself: if a run is killed, the next one continues and removes old throttles.
"""

import logging
import math
import time
from collections.abc import Callable, Collection, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace

from messaging.admin.formats import size
from messaging.cluster.findings import command
from messaging.cluster.leadership import AT_ONCE, misplaced_leaders
from messaging.errors import CommandError
from messaging.kafka import cluster, configs
from messaging.kafka.model import NO_BROKER, Broker
from messaging.kafka.protocol import Address, NodeError
from messaging.operations.rebalance import placement, throttle
from messaging.operations.rebalance.placement import Key, Move
from messaging.stack.containers import KafkaNodes
from messaging.texts.text import counted, short_list
from messaging.waiting import until

log = logging.getLogger(__name__)

AT_A_TIME = 20
PROGRESS_SECONDS = 10.0
ELECTION_SECONDS = 60.0


@dataclass(frozen=True, kw_only=True, slots=True)
class Goal:
    """Where replicas should be."""

    without: Collection[int] = ()
    """The brokers to empty. They need not run."""
    copies: int | None = None
    """Each topic gets at least this many replicas. None: only internal topics, as many as a new topic."""
    hosts: Mapping[int, str] = field(default_factory=dict)
    """The host of each broker."""
    expected: Sequence[Broker] = ()
    """Brokers that a preview counts on, although they do not run yet."""
    stack: str = ""
    """The stack's name, for commands in messages. Providers leave it out: their messages get it later."""
    platform: str = ""

    def command(self, name: str) -> str:
        """Returns a command of `messaging` for the stack."""
        return f"`{command(name, self.stack, self.platform)}`" if self.stack else f"`messaging {name}`"


def broker_ids(nodes: KafkaNodes, names: Sequence[str], prefix: str = "") -> set[int]:
    """Returns the ids of brokers, whose names may lack the instance's `prefix`."""
    ids = {name.removeprefix(prefix): id_ for name, id_ in nodes.brokers.items()} | nodes.brokers
    if unknown := sorted(set(names) - ids.keys()):
        raise CommandError(f"no broker is called {', '.join(unknown)}. There are {', '.join(nodes.brokers)}")
    return {ids[name] for name in names}


def plan(nodes: KafkaNodes, goal: Goal) -> list[Move]:
    """Returns the moves that remain after the current ones."""
    address = nodes.anyone()
    # Read first: a move that ends in the meantime still counts for its target brokers.
    targets = cluster.reassignments(address)
    view = cluster.read_view(address)
    brokers = {broker.id: broker for broker in (*goal.expected, *view.brokers)}
    if absent := [name for name, id_ in nodes.brokers.items() if id_ not in {*brokers, *goal.without}]:
        raise CommandError(f"not running: {', '.join(absent)}. Run {goal.command('repair')} first")
    emptied = set(goal.without)
    if stuck := [
        part.name for part in view.partitions if part.leader == NO_BROKER and emptied & {*part.replicas}
    ]:
        raise CommandError(
            f"{short_list(stuck)} cannot move without a leader. Run {goal.command('repair')} first"
        )
    left = len(brokers.keys() - emptied)
    if goal.copies is not None and goal.copies > left:
        raise CommandError(
            f"{goal.copies} replicas need {goal.copies} brokers, but only {left} can have them"
        )
    partitions = [
        replace(partition, replicas=targets.get((partition.topic, partition.number), partition.replicas))
        for partition in view.partitions
    ]
    return placement.plan(
        partitions,
        [brokers[id_] for id_ in sorted(brokers)],
        without=goal.without,
        copies=goal.copies or _default_copies(_serving(nodes)),
        grows=placement.is_platform_topic if goal.copies is None else lambda _: True,
        hosts=goal.hosts,
    )


def _default_copies(brokers: Mapping[int, Address]) -> int:
    """Returns the replicas of a new topic. Each broker is asked: they differ during a rolling restart."""
    answers = (
        cluster.configuration(address, configs.BROKER, [str(id_)], keys=[cluster.COPIES])
        for id_, address in brokers.items()
    )
    return min(int(defaults[cluster.COPIES]) for answer in answers for defaults in answer.values())


def bytes_to_copy(nodes: KafkaNodes, moves: Sequence[Move]) -> int:
    """Returns how many bytes the brokers copy for these moves, at the partitions' present sizes."""
    sizes: dict[Key, int] = {}
    for address in _serving(nodes).values():
        for key, count in cluster.log_sizes(address).items():
            sizes[key] = max(count, sizes.get(key, 0))
    return sum(sizes.get(move.key, 0) * len(move.joining) for move in moves)


def carry_out(
    nodes: KafkaNodes,
    goal: Goal,
    *,
    rate: int,
    report: Callable[[str], object] = log.info,
    patience: float = math.inf,
) -> list[Move]:
    """Carries out the plan after the moves of an earlier run, and elects the preferred leaders.

    Each broker copies at most `rate` bytes a second. Raises if nothing is copied for `patience` seconds.
    """
    progress = _Progress(nodes, goal, report, patience)
    try:
        if under_way := cluster.reassignments(nodes.anyone()):
            report(f"waiting for {counted(len(under_way), 'partition')} that an earlier run began to move")
            # Moves that the last run throttled continue at this run's rate.
            throttle.set_rate(_serving(nodes), rate)
            progress.wait(under_way, done=0, total=len(under_way))
        moves = plan(nodes, goal)
        throttle.apply(_serving(nodes), moves, rate)
        for first in range(0, len(moves), AT_A_TIME):
            group = _start(nodes, moves[first : first + AT_A_TIME])
            progress.wait(group, done=first, total=len(moves))
        throttle.remove(_serving(nodes))
        _elect_preferred_leaders(nodes, report)
    except KeyboardInterrupt:
        raise CommandError(
            "interrupted: Kafka completes the moves that have begun. Run the same command again for the rest"
        ) from None
    return moves


def _start(nodes: KafkaNodes, moves: Sequence[Move]) -> dict[Key, tuple[int, ...]]:
    """Starts the moves of topics that still exist, and returns their target brokers."""
    address, view = nodes.look()
    topics = {partition.topic for partition in view.partitions}
    replicas = {move.key: move.after for move in moves if move.topic in topics}
    cluster.move(address, replicas)
    return replicas


def _serving(nodes: KafkaNodes) -> dict[int, Address]:
    """Returns the addresses of the brokers that are not fenced, by id."""
    serving = nodes.look()[1].broker_ids
    return {id_: nodes.addresses[name] for name, id_ in nodes.brokers.items() if id_ in serving}


def _elect_preferred_leaders(nodes: KafkaNodes, report: Callable[[str], object]) -> None:
    """Gives each partition to its first replica, a few at a time. Kafka would do that only minutes later."""

    def elect_some() -> int:
        address, view = nodes.look()
        if misplaced := misplaced_leaders(view.partitions, view.broker_ids):
            with suppress(NodeError):
                cluster.elect(address, misplaced[:AT_ONCE])
        return len(misplaced)

    # Twice in a row: the broker that is asked may not have heard of the last move yet.
    if left := until(elect_some, done=lambda count: not count, times=2, seconds=ELECTION_SECONDS):
        report(f"{counted(left, 'partition')} kept another leader. Kafka elects the preferred one later")


class _Progress:
    """Waits for groups of moves, and reports now and then how far they are."""

    def __init__(
        self, nodes: KafkaNodes, goal: Goal, report: Callable[[str], object], patience: float
    ) -> None:
        self._nodes = nodes
        self._goal = goal
        self._report = report
        self._patience = patience
        self._reported = time.monotonic()

    def wait(self, replicas: Mapping[Key, Sequence[int]], *, done: int, total: int) -> None:
        """Waits until these partitions have moved; `done` of `total` have moved before them."""
        least = (len(replicas), math.inf)
        changed = time.monotonic()

        def remaining() -> int:
            nonlocal least, changed
            count = len(replicas)
            now = time.monotonic()
            # A broker may be restarting; the controllers keep the moves.
            with suppress(NodeError):
                keys = _under_way(self._nodes.anyone(), replicas)
                count = len(keys)
                if keys and now - self._reported >= PROGRESS_SECONDS:
                    self._reported = now
                    # While a target is down, the missing bytes still change with writes and retention.
                    if (state := (count, self._missing_bytes({key: replicas[key] for key in keys}))) < least:
                        least = state
                        changed = now
                        moved = f"moved {done + len(replicas) - count} of {total} partitions"
                        self._report(f"{moved}; {size(state[1])} to copy for the next {count}")
            if count and now - changed > max(self._patience, 2 * PROGRESS_SECONDS):
                raise CommandError(
                    f"the move of {counted(count, 'partition')} got no further for {now - changed:.0f} s. "
                    f"{self._goal.command('doctor')} says why. Then run this again"
                )
            return count

        until(remaining, done=lambda count: not count)

    def _missing_bytes(self, replicas: Mapping[Key, Sequence[int]]) -> int:
        """Returns the bytes that the target brokers lack of these partitions."""
        sizes = {id_: cluster.log_sizes(address) for id_, address in _serving(self._nodes).items()}
        return sum(
            max(logs.get(key, 0) for logs in sizes.values()) - sizes.get(broker, {}).get(key, 0)
            for key, brokers in replicas.items()
            for broker in brokers
        )


def _under_way(address: Address, target: Mapping[Key, Sequence[int]]) -> set[Key]:
    """Partitions that are being moved, or whose old replicas the node still sees."""
    late = {
        (partition.topic, partition.number)
        for partition in cluster.read_view(address).partitions
        if len(partition.replicas) > len(target.get((partition.topic, partition.number), partition.replicas))
    }
    return late | (cluster.reassignments(address).keys() & target.keys())
