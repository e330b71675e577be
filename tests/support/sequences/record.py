"""What was observed during one sequence. Times are seconds since 1970."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from tests.support.sequences.messages import Name


class Stored(NamedTuple):
    """A message in a partition, as Kafka, the backup or a consumer had it."""

    partition: int
    offset: int
    name: Name | None
    """None if its content has changed."""


@dataclass(kw_only=True)
class Writes:
    """When the writer handed each message to the client, and when it got the answer."""

    sent: dict[Name, float] = field(default_factory=dict)
    acknowledged: dict[Name, float] = field(default_factory=dict)
    refused: dict[Name, float] = field(default_factory=dict)


@dataclass(kw_only=True)
class Reads:
    """What the handler of one consumer group got, and when."""

    since: float
    """From when on its consumer was meant to run without a break."""
    messages: list[tuple[Stored, float]] = field(default_factory=list)


@dataclass(frozen=True, kw_only=True)
class Report:
    """One answer of `messaging health`."""

    began: float
    ended: float
    status: str
    findings: Sequence[Mapping[str, Any]] = ()

    @property
    def is_healthy(self) -> bool:
        return self.status == "healthy"


class Claim(NamedTuple):
    """A restore point's word that it has a partition in full up to a time, and the offset where it ends."""

    point: int
    partition: int
    complete_at: float
    end: int


@dataclass(frozen=True, kw_only=True)
class Record:
    """All that a sequence is judged by."""

    writes: Writes
    earlier: frozenset[Name]
    """What was acknowledged in earlier sequences on the same platform."""
    groups: Mapping[str, Reads]
    reports: Sequence[Report]
    kafka: Sequence[Stored]
    """The whole topic at the end, each partition in the order of its offsets."""
    backup: Sequence[Stored]
    claims: Sequence[Claim]
    ended: float
