"""Decides where each partition begins if only recent and unread messages are restored.

It reads points and the names of pieces, but no message. So a long or damaged history does not hold it up.
"""

import re
from collections import Counter, defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from typing import Any, NamedTuple

from messaging.backup import share_groups
from messaging.backup.store import Point, Span, Store, layout
from messaging.backup.store.layout import Piece
from messaging.kafka.model import PartitionId
from messaging.streams.dead_letters import stream_of

_LISTINGS = 8
"""Folders that are listed at the same time."""

_AS_GOOD_AS_FOR_EVER_MS = 2**62
"""Some tools write the largest number in place of -1."""
_DEAD_LETTERS = re.compile(r"(?i)(^|[._-])(dlq|dlt|dead[._-]?letters?)($|[._-])")
"""How other libraries name their queues."""


class Share(NamedTuple):
    """A stored piece, and how much of it lies in a range. That is estimated for a piece at either end."""

    topic: str
    piece: Piece
    messages: int
    size: int


@dataclass(frozen=True, kw_only=True, slots=True)
class Cut:
    """Divides a point into what comes back and what stays in the store."""

    since: int
    """All that has arrived after this time comes back."""
    starts: Mapping[PartitionId, int]
    """The first offset that comes back, for each partition that leaves something behind."""
    left: Sequence[Share]
    pins: Mapping[tuple[str, str], int]
    """The number of older messages that a group has not read, by group and topic."""
    by_timestamps: bool
    """Whether the store has no point of that time, so that the producers' clocks decide."""


class History:
    """The stored pieces of a point's topics: the `chosen` ones, or all."""

    def __init__(self, store: Store, point: Point, chosen: Collection[str] = ()) -> None:
        self._store = store
        self._point = point
        entries = store.document(point.documents["topics"]) if "topics" in point.documents else ()
        self.topics: dict[str, Mapping[str, Any]] = {entry["name"]: entry for entry in entries}
        names = {name for name in self.topics if not chosen or name in chosen}
        self._spans = [span for span in point.spans if span.start < span.end and span.topic in names]
        with ThreadPoolExecutor(_LISTINGS) as pool:
            self._pieces = dict(pool.map(self._list, self._spans))

    def _list(self, span: Span) -> tuple[str, list[Piece]]:
        return span.folder, layout.cover(self._store.stored(span.folder), span.start, span.end)[0]

    def shares(self, starts: Mapping[PartitionId, int]) -> list[Share]:
        """Return what a restore reads if these partitions begin later."""
        return [
            share
            for span in self._spans
            for share in self._between(span, starts.get((span.topic, span.partition), span.start), span.end)
        ]

    def cut(self, seconds: int, whole: Collection[str] = ()) -> Cut:
        """Keep the last `seconds` before the point, all that a group has not read, and the `whole` topics."""
        since = self._point.time - seconds * 1000
        numbers = [number for number in self._store.numbers() if number <= self._point.number]
        earlier = self._store.last_where(lambda point: point.time <= since, numbers)
        reference = earlier or next(self._store.readable(numbers), self._point)
        before = {span.folder: span for span in reference.spans}
        readers = _readers(self._point)
        if share_groups.without_offsets(self._point.share_groups):
            whole = self.topics.keys()  # such a group may read any of them
        starts = {}
        left = []
        pins: Counter[tuple[str, str]] = Counter()
        for span in self._spans:
            known = before.get(span.folder)
            if not known or span.topic in whole or is_always_whole(self.topics[span.topic]):
                continue
            recent = known.end if earlier else self._first_stamped(span, since, known)
            # A group that reads the topic, and has no offset in this partition, has all of it to read.
            offsets = {group: at.get(span.partition, 0) for group, at in readers[span.topic].items()}
            for group, offset in offsets.items():
                pins[group, span.topic] += messages_in(self._between(span, max(offset, span.start), recent))
            if (start := min((recent, *offsets.values()))) > span.start:
                starts[span.topic, span.partition] = start
                left += self._between(span, span.start, start)
        return Cut(since=since, starts=starts, left=left, pins=+pins, by_timestamps=not earlier)

    def _first_stamped(self, span: Span, since: int, oldest: Span) -> int:
        """Return the offset up to which all timestamps are older, and the `oldest` point had the messages."""
        start = span.start
        for piece in self._pieces[span.folder]:
            if piece.records and not 0 < piece.latest < since:
                break
            start = piece.next
        return min(start, oldest.end if oldest.complete_at else span.end)

    def _between(self, span: Span, start: int, end: int) -> list[Share]:
        if start >= end:
            return []
        shares = []
        for piece in self._pieces[span.folder]:
            if (offsets := min(end, piece.next) - max(start, piece.first)) > 0:
                part = offsets / (piece.next - piece.first)
                shares.append(Share(span.topic, piece, round(piece.records * part), round(piece.size * part)))
                start = piece.next
        return shares


def is_always_whole(topic: Mapping[str, Any]) -> bool:
    """Whether a saved topic's old messages still count: it is compacted, kept for ever, or has dead letters.

    So is a topic whose retention the backup does not know.
    """
    settings = topic.get("inherited", {}) | topic["config"]
    return (
        settings.get("cleanup.policy", "delete").strip() != "delete"
        or not 0 <= int(settings.get("retention.ms", -1)) < _AS_GOOD_AS_FOR_EVER_MS
        or stream_of(topic["name"]) is not None
        or _DEAD_LETTERS.search(topic["name"]) is not None
    )


def messages_in(shares: Iterable[Share]) -> int:
    """Return the number of their messages."""
    return sum(share.messages for share in shares)


def _readers(point: Point) -> defaultdict[str, dict[str, dict[int, int]]]:
    """Return the offsets of consumer groups and share groups by topic, group and partition."""
    readers: defaultdict[str, dict[str, dict[int, int]]] = defaultdict(dict)
    for group, rows in point.offsets.items():
        for topic, number, offset in rows:
            readers[topic].setdefault(group, {})[number] = offset
    return readers
