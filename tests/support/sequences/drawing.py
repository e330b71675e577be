"""Draws a sequence of faults from a seed. Pure."""

import enum
import random
from dataclasses import dataclass


class Kind(enum.StrEnum):
    """A fault. A sequence has them in this order, since the later ones can stop a node."""

    CLOCK = "clock"
    SLOW_DISK = "slow disk"
    LOST_PACKETS = "lost packets"
    NO_APPLICATIONS = "no applications"
    NO_FOLLOWERS = "no followers"
    CUT_OFF = "cut off"
    CHANGED_BIT = "changed bit"
    INDEX = "damaged index"
    CHECKPOINT = "damaged checkpoint"
    FLOOD = "flood"
    FULL_DISK = "full disk"
    NO_INODES = "no inodes"
    SECOND_WRITER = "second writer"


class Event(enum.StrEnum):
    """What else happens while the faults last."""

    KILL = "kill"
    """`docker kill`: the broker stays down."""
    CRASH = "crash"
    """Docker starts the broker again."""
    CRASH_OF_ALL = "crash of all"
    ROLLING_RESTART = "rolling restart"


OF_ROOM = frozenset({Kind.FLOOD, Kind.FULL_DISK, Kind.NO_INODES, Kind.SECOND_WRITER})
"""The faults that fill a disk. A sequence has at most one of them."""
FIXED_SEEDS = (59, 71, 158, 190, 229, 286, 294)
"""Together they have each kind of fault, and each event."""
BROKERS = 3
_DAY = 24 * 3600
_AMOUNTS = {
    Kind.CLOCK: ("s ahead", (2 * _DAY, 600, -600, -7200)),
    Kind.SLOW_DISK: ("writes a second", (5, 20)),
    Kind.LOST_PACKETS: ("%", (10, 30)),
    Kind.CHANGED_BIT: ("% into the batch", (0, 30, 60, 90)),
    Kind.CHECKPOINT: ("of 4 kinds", (1, 2, 3, 4)),
    Kind.FULL_DISK: ("MB left", (0, 40, 300)),
}


@dataclass(frozen=True, kw_only=True)
class Fault:
    """One fault of a sequence."""

    kind: Kind
    place: int
    """Which broker: 0 is the active controller, 1 and 2 are those that follow it."""
    amount: int = 0

    def __str__(self) -> str:
        return f"{self.kind} ({self.amount} {_AMOUNTS[self.kind][0]})" if self.kind in _AMOUNTS else self.kind


@dataclass(frozen=True, kw_only=True)
class Sequence:
    """One or two faults on different brokers, and perhaps an event."""

    seed: int
    faults: tuple[Fault, ...]
    event: Event | None
    event_place: int
    gap_seconds: int
    """The time from one fault to the next, and to the event."""


def draw(seed: int) -> Sequence:
    """Returns the sequence of a seed: always the same."""
    chance = random.Random(seed)  # noqa: S311 - to be repeated
    kinds = [chance.choice(list(Kind))]
    if chance.random() < 2 / 3:
        excluded = OF_ROOM if kinds[0] in OF_ROOM else kinds
        kinds.append(chance.choice([kind for kind in Kind if kind not in excluded]))
    kinds.sort(key=list(Kind).index)
    faults = tuple(
        Fault(kind=kind, place=place, amount=chance.choice(_AMOUNTS[kind][1]) if kind in _AMOUNTS else 0)
        for kind, place in zip(kinds, chance.sample(range(BROKERS), len(kinds)), strict=True)
    )
    event = chance.choice([*Event, None, None, None])
    return Sequence(
        seed=seed,
        faults=faults,
        event=event,
        event_place=chance.randrange(BROKERS),
        gap_seconds=chance.randint(2, 20),
    )
