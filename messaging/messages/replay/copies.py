"""Recognises dead letters that only repeat another one, so that a replay writes an original once for a group.

A consumer that crashes before its commit writes a dead letter twice. And a consumer of a queue may have
written copies of those that it failed on: with their source, its own group and a higher `dlq.attempt`.
"""

import hashlib
from collections.abc import Callable, Collection, Iterable
from functools import lru_cache
from typing import Final, NamedTuple

from messaging.admin.dead_letters import number, stream_of
from messaging.admin.model import Record
from messaging.messages.replay.messages import Fate

_ANY_GROUP: Final = None


class Readers(NamedTuple):
    """The consumer groups that have offsets in a stream, and those that have offsets in its queues."""

    of_stream: Collection[str] = ()
    of_queues: Collection[str] = ()


class _First(NamedTuple):
    """The dead letter with the fewest attempts among those of one original."""

    attempts: int
    is_left: bool
    """Whether it still waits after this replay."""


class Copies:
    """Decides on the chosen dead letters of one replay. Pure."""

    def __init__(self, readers: Readers, everything: Callable[[], Iterable[tuple[Record, bool]]]) -> None:
        """`everything` yields the dead letters of all queues, each with whether it is done or chosen."""
        self._readers = readers
        self._everything = everything
        self._replayed: set[bytes] = set()
        self._firsts: dict[bytes, _First] = {}
        self._last: Record | None = None
        self._original = b""
        """The digest for the dead letter `_last`, which is needed several times in a row."""

    def prepare(self, waiting: Iterable[Record]) -> None:
        """Read all queues, but only if one of these dead letters may come from a consumer of a queue."""
        if self._firsts or not any(map(self._may_be_copy, waiting)):
            return
        for letter, is_served in self._everything():
            own = _First(_attempts(letter), is_left=not is_served)
            for name in (self._name(letter, _group(letter)), self._name(letter, _ANY_GROUP)):
                self._firsts[name] = min(self._firsts.get(name, own), own)

    def fate(self, letter: Record) -> Fate | None:
        """Return the fate of a copy; None for a dead letter that has to be replayed itself."""
        name = self._name(letter, self._group_in_stream(letter))
        if name in self._replayed or self._name(letter, _ANY_GROUP) in self._replayed:
            return Fate.COPY
        first = self._firsts.get(name)
        if first is None or not self._may_be_copy(letter) or first.attempts >= _attempts(letter):
            return None
        return Fate.COPY_OF_UNCHOSEN if first.is_left else Fate.COPY

    def note_replayed(self, letter: Record, *, is_for_all: bool = False) -> None:
        """Make later dead letters of the same original count as copies: of its group, or of any."""
        self._replayed.add(self._name(letter, _ANY_GROUP if is_for_all else self._group_in_stream(letter)))

    def _name(self, letter: Record, group: str | None) -> bytes:
        """The name of a dead letter's original for a group."""
        if letter is not self._last:
            self._last = letter
            self._original = _original(letter)
        return self._original if group is _ANY_GROUP else b"%b/%b" % (self._original, group.encode())

    def _group_in_stream(self, letter: Record) -> str | None:
        """The group that may have failed on the original; any group if the writer has read a queue."""
        group = _group(letter)
        reads_only_queues = group in self._readers.of_queues and group not in self._readers.of_stream
        return _ANY_GROUP if reads_only_queues or _is_queue(letter.header("dlq.source.topic")) else group

    def _may_be_copy(self, letter: Record) -> bool:
        group = _group(letter)
        may_read_queues = group in self._readers.of_queues or group not in self._readers.of_stream
        return _is_queue(letter.header("dlq.source.topic")) or (may_read_queues and _attempts(letter) > 1)


def _original(letter: Record) -> bytes:
    """A digest of a dead letter's original. The content counts, because a restored stream reuses offsets.

    A rejected MQTT payload has no source. Its copies name the dead letter itself.
    """
    source = (
        letter.header("dlq.source.topic") or letter.topic.encode(),
        letter.header("dlq.source.partition") or str(letter.partition).encode(),
        letter.header("dlq.source.offset") or str(letter.offset).encode(),
        letter.header("dlq.source.timestamp") or str(letter.timestamp).encode(),
    )
    digest = hashlib.blake2b(repr((source, letter.key)).encode(), digest_size=16)
    digest.update(letter.value or b"")
    return digest.digest()


def _group(letter: Record) -> str:
    return (letter.header("dlq.group") or b"").decode(errors="replace")


def _attempts(letter: Record) -> int:
    return _number(letter.header("dlq.attempt"))


@lru_cache(256)
def _number(header: bytes | None) -> int:
    return number((header or b"").decode(errors="replace")) or 0


@lru_cache(256)
def _is_queue(topic: bytes | None) -> bool:
    return stream_of((topic or b"").decode(errors="replace")) is not None
