"""Finds a batch whose base offset has changed, which no checksum covers, by the order of the records. Pure.

librdkafka passes on all records of a broker's answer, from the offset that it has asked for on. A batch that
has moved forward shows as a gap, and then as offsets beyond the log's end or as a step back. One that has
moved back shows as a step back. Neither a gap nor a step proves damage: compaction and transactions leave
gaps, and librdkafka itself goes back if a log was cut. But only damage shows the same step on a second fetch.

clients/node/src/consuming/offsetOrder.ts does the same.
"""

from bisect import bisect_left
from collections.abc import Iterable, Iterator
from itertools import groupby
from typing import Any, NamedTuple, Protocol

MOST_AFTER_GAP = 10_000
"""So many records in a row count as more than one batch: librdkafka's `batch.num.messages`."""
MOST_IN_DOUBT = 200_000
"""So many records count as more than one answer of a broker."""


class LogEnd(Protocol):
    """Tells where a partition's log ends."""

    def __call__(self, *, cached: bool) -> int | None:
        """Returns the high watermark of the last fetch, or else asks the leader; None if it is unknown."""


class Doubt(NamedTuple):
    """Why a partition must be fetched again, from `OffsetOrder.next` on."""

    damage: str
    """What is wrong; empty unless it is certain."""
    offset: int | None
    """Where the intact records end; None if there were none."""
    lowest: int | None
    """The first offset to fetch again if `next` is unknown; None if no offset can be trusted."""


def runs(
    events: Iterable[Any], holding: Iterable[tuple[str, int]], *, has_more: bool
) -> Iterator[tuple[tuple[str, int] | None, list[Any], bool]]:
    """Yields each run of a partition's records, and whether it may be cut; other events have no partition.

    librdkafka queues a partition's part of an answer as a whole, so any other event ends it. A partition that
    is `holding` records gets an empty run then. `has_more` says that librdkafka may have further events.
    """
    grouped = [(partition, list(run)) for partition, run in groupby(events, _partition_of)]
    for partition in holding:
        if not grouped or grouped[0][0] != partition:
            yield partition, [], False
    for number, (owner, run) in enumerate(grouped, 1):
        yield owner, run, has_more and number == len(grouped)


def _partition_of(event: Any) -> tuple[str, int] | None:
    return None if event.error() else (event.topic(), event.partition())


class OffsetOrder:
    """Passes on the records of one partition as far as their offsets can be trusted."""

    def __init__(self, start: int | None = None, end: int | None = None) -> None:
        """`start` is where reading begins, if that is known. Records from `end` on are not needed."""
        self.next = start
        """The offset after the last record that has passed."""
        self._end = end
        self._first: int | None = None
        """The first offset that has arrived."""
        self._held: list[Any] = []
        self._offsets: list[int] = []
        """Those of the held records."""
        self._step: tuple[int, int] | None = None
        """The offsets on both sides of the last step back, until a second fetch has got past them."""

    @property
    def is_holding(self) -> bool:
        """Whether records wait for those that follow them."""
        return bool(self._held)

    def drop_held(self) -> None:
        """Forgets the waiting records, before they are fetched again."""
        self._held, self._offsets = [], []

    def reach_end(self, end: int) -> None:
        """Takes the word that the partition ends here for now."""
        self.next = end
        self._step = None

    def take(self, new: list[Any], log_end: LogEnd, *, is_cut: bool) -> tuple[list[Any], Doubt | None]:
        """Returns the records that may pass. `is_cut` says that the broker's answer may have more."""
        records, offsets = self._held + new, self._offsets + [record.offset() for record in new]
        self.drop_held()
        if not records:
            return [], None
        if self._first is None:
            self._first = offsets[0]
        gaps, rising = self._gaps(offsets)
        if gaps and (doubt := self._beyond_end(offsets, gaps, rising, log_end)):
            return self._pass(records, offsets, doubt[0]), doubt[1]
        if rising < len(offsets):
            if gaps or self._end is None or not rising or offsets[rising - 1] < self._end - 1:
                return self._step_back(records, offsets, gaps, rising)
            return self._pass(records, offsets, rising), None
        count = len(records)
        if self._step and is_cut and offsets[-1] <= self._step[0] and count < MOST_IN_DOUBT:
            count = 0
        elif gaps and is_cut and count - gaps[-1] <= MOST_AFTER_GAP:
            count = gaps[-1]
        if count:
            self._step = None
        self._held, self._offsets = records[count:], offsets[count:]
        return self._pass(records, offsets, count), None

    def _gaps(self, offsets: list[int]) -> tuple[list[int], int]:
        """Returns the indexes of the records that follow a gap, and how many come before a step back."""
        expected = self.next or 0
        if offsets == [*range(expected, expected + len(offsets))]:
            return [], len(offsets)
        gaps: list[int] = []
        for index, offset in enumerate(offsets):
            if offset < expected:
                return gaps, index
            if offset > expected:
                gaps.append(index)
            expected = offset + 1
        return gaps, len(offsets)

    def _beyond_end(
        self, offsets: list[int], gaps: list[int], rising: int, log_end: LogEnd
    ) -> tuple[int, Doubt] | None:
        """Returns how many records are intact, if the others may lie beyond the log's end."""
        last = offsets[rising - 1]
        cached = log_end(cached=True)
        if cached is not None and last < cached:
            return None
        # A fetch that fails leaves no watermark, and a new leader's can be behind.
        end = log_end(cached=False)
        if end is None or last < end:
            return gaps[0], Doubt("", self._before(offsets, gaps[0]), offsets[0])
        beyond = bisect_left(offsets, end, hi=rising)
        intact = max((gap for gap in gaps if gap <= beyond), default=None)
        if intact is None:  # no gap leads there, so the log was cut
            return gaps[0], Doubt("", self._before(offsets, gaps[0]), offsets[0])
        damage = f"it claims offset {offsets[beyond]}, but the log ends at {end}"
        return intact, Doubt(damage, self._before(offsets, intact), None)

    def _step_back(
        self, records: list[Any], offsets: list[int], gaps: list[int], rising: int
    ) -> tuple[list[Any], Doubt]:
        """Passes the records before both batches, so that each later fetch shows the step again."""
        back_to = offsets[rising]
        step = ((self._before(offsets, rising) or 0) - 1, back_to)
        intact = max((gap for gap in gaps if (self._before(offsets, gap) or 0) <= back_to), default=rising)
        damage = f"offset {back_to} follows offset {step[0]}" if step == self._step else ""
        # Asked for the very offset that a batch has moved back to, a broker may begin with that batch.
        again = back_to - 1 if intact == rising and back_to > (self._first or 0) else back_to
        doubt = Doubt(damage, self._before(offsets, intact), min(offsets[0], again))
        self._step = step
        passed = self._pass(records, offsets, bisect_left(offsets, again, hi=intact))
        if self.next is not None:
            self.next = min(self.next, again)
        return passed, doubt

    def _before(self, offsets: list[int], index: int) -> int | None:
        """Returns the offset that this record would have without a gap."""
        return offsets[index - 1] + 1 if index else self.next

    def _pass(self, records: list[Any], offsets: list[int], count: int) -> list[Any]:
        self.next = self._before(offsets, count)
        return records[:count]
