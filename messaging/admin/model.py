"""Plain values that commands and pages show: settings, offsets and records."""

from dataclasses import dataclass, field

from messaging.kafka.model import Group, PartitionId

Offsets = dict[PartitionId, int]


@dataclass(frozen=True, kw_only=True)
class ConfigEntry:
    """One effective configuration value; `value` is None if the broker hides it."""

    name: str
    value: str | None
    source: str
    default: bool
    read_only: bool


Settings = tuple[ConfigEntry, ...]


@dataclass(frozen=True, kw_only=True)
class Watermarks:
    """First available offset, and the offset of the next record."""

    low: int
    high: int

    @property
    def count(self) -> int:
        """Number of records; an estimate that is too high after compaction or transactions."""
        return max(0, self.high - self.low)

    def before(self, end: int) -> "Watermarks":
        """The part of the range before an offset."""
        return Watermarks(low=min(self.low, end), high=min(self.high, end))


@dataclass(slots=True)
class Record:
    """One record of a log; `timestamp` is in ms since 1970, a `value` of None is a tombstone.

    Never change one. It is not frozen, because that takes five times as long to create.
    """

    topic: str
    partition: int
    offset: int
    timestamp: int | None = None
    key: bytes | None = None
    value: bytes | None = None
    headers: tuple[tuple[str, bytes | None], ...] = ()
    _by_name: dict[str, bytes | None] | None = field(default=None, init=False, repr=False, compare=False)

    def header(self, name: str) -> bytes | None:
        """Return the value of the last header with this name."""
        if self._by_name is None:
            self._by_name = dict(self.headers)
        return self._by_name.get(name)


Described = tuple[list[Group], list[str]]
"""Groups, and what could not be read."""
