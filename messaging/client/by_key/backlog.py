"""The unfinished records of one partition, in a queue for each key. Pure, and not thread-safe."""

import heapq
from collections import deque
from collections.abc import Callable, Iterable
from typing import Any

from messaging.kafka.progress_note import MOST_KEYS, Progress, key_hash

RECORD = 4_000
"""What each record counts for, besides its own bytes."""
_NOTHING = Progress(0, 0)
type _Key = bytes | int
type _Head = tuple[int, _Key, Any]
"""The oldest unfinished record of a key, after its offset and that key. No two have the same offset."""


class Backlog:
    """Hands out the oldest record whose key is free, and knows what to commit.

    A key is open while it has an unfinished record before the newest one that has begun. A commit's note
    lists the open keys, so no further key begins while the note is full.
    """

    def __init__(self, inherited: Progress | None, is_own: Callable[[Any], bool]) -> None:
        """Drops the records that `inherited` calls finished, and those that are not for this group."""
        self._is_own = is_own
        self.most_keys = MOST_KEYS
        """How many keys may be open: as many as the note can list."""
        self._queues: dict[_Key, deque[Any]] = {}
        self._open: dict[_Key, int] = {}
        """The offset of each open key's head."""
        self._continuing: list[_Head] = []
        """A heap of the open keys' heads that have not begun."""
        self._unopened: list[_Head] = []
        """A heap of the other keys' heads."""
        self._rewound: list[Any] = []
        """Events since the partition's offsets went backwards, as after a truncated log."""
        self.held_bytes = 0
        self._start(inherited or _NOTHING)

    def _start(self, inherited: Progress) -> None:
        self._inherited = inherited
        self._begun_to = inherited.done_to
        self._read_to: int | None = None

    def __bool__(self) -> bool:
        return bool(self._queues)

    @property
    def can_begin(self) -> bool:
        """Whether `begin` has a record."""
        return bool(self._continuing or (self._unopened and len(self._open) < self.most_keys))

    @property
    def is_next_inherited(self) -> bool:
        """Whether `begin` has the first record of a key that the inherited note calls unfinished."""
        if not self._continuing or self._continuing[0][0] >= self._inherited.done_to:
            return False
        offset, _, record = self._continuing[0]
        return self._inherited.unfinished.get(key_hash(record.key(), offset)) == offset

    @property
    def holds_others_back(self) -> bool:
        """Whether any record waits for something else than the records of its own key."""
        return bool(self._continuing or self._unopened or self._rewound)

    def add(self, events: Iterable[Any]) -> None:
        """Takes fetched records and end-of-partition events."""
        for event in events:
            offset = event.offset()
            if self._rewound or offset < (self._read_to or self._inherited.offset):
                if self._queues:
                    self._rewound.append(event)
                    self.held_bytes += len(event) + RECORD
                    continue
                self._start(_NOTHING)
            if event.error():
                if offset < self._inherited.done_to:  # the note speaks of messages that the log has lost
                    self._inherited = _NOTHING
                    self._begun_to = min(self._begun_to, offset)
                self._read_to = offset
            else:
                self._read_to = offset + 1
                if not self._inherited.is_finished(event.key(), offset) and self._is_own(event):
                    self._queue(event)

    def begin(self) -> Any:
        """Returns the next record. Its key stays taken until `finish`."""
        offset, key, record = heapq.heappop(self._continuing or self._unopened)
        self._open[key] = offset
        if offset >= self._begun_to:
            self._begun_to = offset + 1
        return record

    def finish(self, record: Any) -> None:
        """Frees the key of a record that needs no more work."""
        key = _key_of(record)
        queue = self._queues[key]
        queue.popleft()
        del self._open[key]
        self.held_bytes -= len(record) + RECORD
        if queue:
            self._offer(key, queue[0])
            return
        del self._queues[key]
        if self._rewound and not self._queues:
            events, self._rewound, self.held_bytes = self._rewound, [], 0
            self.add(events)

    def progress(self) -> Progress | None:
        """What to commit; None until something was fetched."""
        if self._read_to is None:
            return None
        done_to = self._unopened[0][0] if self._unopened else self._read_to
        offset = min(done_to, *self._open.values()) if self._open else done_to
        if self._rewound:
            offset = min(offset, *(event.offset() for event in self._rewound))
            return Progress(offset, offset)
        unfinished = {}
        if self._read_to < self._inherited.done_to:
            done_to = self._inherited.done_to
            unfinished = {key: max(first, self._read_to) for key, first in self._inherited.unfinished.items()}
        for key, first in self._open.items():
            hashed = key_hash(key if isinstance(key, bytes) else None, first)
            unfinished[hashed] = min(first, unfinished.get(hashed, first))
        return Progress(offset, done_to, unfinished)

    def _queue(self, record: Any) -> None:
        key = _key_of(record)
        self.held_bytes += len(record) + RECORD
        if queue := self._queues.get(key):
            queue.append(record)
        else:
            self._queues[key] = deque([record])
            self._offer(key, record)

    def _offer(self, key: _Key, record: Any) -> None:
        offset = record.offset()
        if offset < self._begun_to:
            self._open[key] = offset
            heapq.heappush(self._continuing, (offset, key, record))
        else:
            heapq.heappush(self._unopened, (offset, key, record))


def _key_of(record: Any) -> _Key:
    """A record without a key has no order, so its offset stands for a key of its own."""
    key: bytes | None = record.key()
    return record.offset() if key is None else key
