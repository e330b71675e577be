"""Reads a broker's answer to a fetch, and lets only intact batches through. Pure."""

from dataclasses import dataclass, replace

from messaging.kafka import batches, damage
from messaging.kafka.batches import Batch
from messaging.kafka.damage import DamagedRange
from messaging.kafka.logs import LogPiece
from messaging.kafka.protocol import error_name

TEMPORARY = frozenset({3, 5, 6, 7, 9, 14, 15, 16, 19, 20, 56, 74, 75, 76, 78, 100, 103})
"""Kafka's errors for no leader, a new leader, a topic that is not known yet, or too few in-sync replicas."""
_OUT_OF_RANGE = 1
_UNREADABLE = frozenset({-1, 2, 87})
"""Kafka's errors for a batch whose header it cannot parse: unknown, corrupt message and invalid record."""


@dataclass(frozen=True, kw_only=True, slots=True)
class Fetched:
    """A leader's answer for one partition."""

    stored: tuple[Batch, ...] = ()
    """All batches before any damage, with transaction markers and aborted records."""
    aborted: tuple[tuple[int, int], ...] = ()
    stable: int = -1
    low: int = -1
    """The first offset of the log."""
    is_out_of_range: bool = False
    has_diverged: bool = False
    """Whether the log was truncated before the position, even if it has grown past it again."""
    error: str = ""
    is_temporary: bool = False
    damaged: DamagedRange | None = None
    """The damage that follows the `stored` batches."""
    next_base: int | None = None
    """The base offset of the batch that follows the `stored` ones in the log, if the answer shows it."""

    def committed(self) -> list[Batch]:
        """Return the batches that consumers see."""
        return list(batches.committed(self.stored, self.aborted))

    def following(self, offset: int) -> int:
        """Return the next offset to read, given the one that was asked for."""
        return int(self.stored[-1].head.next_offset) if self.stored else offset

    def damaged_at(self, offset: int, reason: str) -> "Fetched":
        """Return the answer without its batches, because the log is damaged where it was read."""
        return replace(self, stored=(), next_base=None, damaged=DamagedRange(offset, None, reason))


def of_answer(answer: LogPiece, offset: int) -> Fetched:
    """Return one partition's part of a Fetch response, for a request that began at `offset`."""
    if answer.code == _OUT_OF_RANGE:
        return Fetched(is_out_of_range=True)
    if answer.code in _UNREADABLE:
        reason = f"the broker fails to read its log there, with the error {error_name(answer.code)}"
        return Fetched().damaged_at(offset, reason)
    if answer.code:
        return Fetched(error=error_name(answer.code), is_temporary=answer.code in TEMPORARY)
    if answer.has_diverged:
        return Fetched(has_diverged=True)
    if damage.has_old_format(answer.records):
        return Fetched(
            error=f"offset {offset} has the message format of Kafka before 0.11, which is not read"
        )
    scan = damage.of_response(answer.records, offset)
    damaged = next(iter(scan.damaged), None)
    stored = batches.split(scan.intact)
    fetched = Fetched(
        stored=tuple(each for each in stored if not damaged or each.head.next_offset <= damaged.first),
        aborted=answer.aborted,
        stable=answer.stable,
        low=answer.low,
        damaged=damaged,
        next_base=scan.cut_off,
    )
    return _with_sure_end(fetched, offset)


def _with_sure_end(fetched: Fetched, offset: int) -> Fetched:
    """Return the answer without its last batch if that one's base offset may be too high.

    The next fetch would begin behind messages that were never read.
    """
    if not fetched.stored:
        return fetched
    last = fetched.stored[-1].head
    before = replace(fetched, stored=fetched.stored[:-1], damaged=None, next_base=last.base_offset)
    expected = before.following(offset)
    if last.base_offset <= expected:
        return fetched
    if last.next_offset > (fetched.stable if fetched.next_base is None else fetched.next_base):
        return replace(before, next_base=None, damaged=DamagedRange(expected, None, damage.ORDER))
    is_sure = fetched.next_base is not None or last.next_offset == fetched.stable
    return fetched if is_sure or not before.stored else before
