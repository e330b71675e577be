"""The table as an application uses it."""

import asyncio
import math
import os
import time
import weakref
from collections.abc import Callable, ItemsView, Iterator, Mapping, ValuesView
from typing import Any, Generic, Literal, Self, overload

from messaging.client import settings
from messaging.client.codec import Codec
from messaging.client.errors import BrokenTable, StaleTable
from messaging.client.handles import Key, Readable, Value, name_of
from messaging.client.table.follower import Follower
from messaging.client.table.rows import Rows
from messaging.client.threads import in_thread
from messaging.kafka.newest_values import NewestValues

MAX_BYTES = 512 * 1024**2
MAX_STALENESS = 30.0
_LEAST_STALENESS = 1
_LOOK_SECONDS = 0.02


class Table(Mapping[Key, Value], Generic[Value, Key]):  # noqa: UP046 - invariant, and the value comes first
    """The newest value of each key of a stream, as a read-only mapping. Safe in any thread, and in asyncio.

    A lookup never waits. It raises StaleTable instead of an answer that may be partial or too old, and
    Unprocessable if the key's newest value cannot be read.
    """

    @overload
    def __init__(
        self,
        stream: Readable[Value, Key],
        *,
        kafka: Mapping[str, Any] | None = None,
        registry: Mapping[str, str] | None = None,
        plain: Literal[False] = False,
        max_bytes: int = MAX_BYTES,
        max_staleness: float = MAX_STALENESS,
    ) -> None: ...

    @overload
    def __init__(
        self,
        stream: str,
        *,
        kafka: Mapping[str, Any] | None = None,
        registry: Mapping[str, str] | None = None,
        plain: bool = False,
        max_bytes: int = MAX_BYTES,
        max_staleness: float = MAX_STALENESS,
    ) -> None: ...

    def __init__(
        self,
        stream: str | Readable[Value, Key],
        *,
        kafka: Mapping[str, Any] | None = None,
        registry: Mapping[str, str] | None = None,
        plain: bool = False,
        max_bytes: int = MAX_BYTES,
        max_staleness: float = MAX_STALENESS,
    ) -> None:
        """Begins to read in a thread. Call `wait`, or use `with`, before the first lookup.

        Args:
            stream: a stream's handle or a topic's name.
            kafka: librdkafka's settings, as for `Consumer`.
            registry: the Schema Registry's `url` and login, as for `Consumer`.
            plain: gives each value as bytes, and never asks the registry.
            max_bytes: the limit of memory. Each key counts with its bytes, its value's, and 200 more.
            max_staleness: a lookup fails if the table may lack a message that was written more than this
                many seconds ago. With `math.inf`, a loaded table keeps answering through an outage.

        Raises:
            SettingsError: arguments or settings are invalid; the message lists every fault.
        """
        numbers = (max_bytes, max_staleness)
        is_right = {
            "stream must be one handle or name": isinstance(stream, str | Readable),
            "plain must be True or False": isinstance(plain, bool),
            "max_bytes and max_staleness must be numbers": all(
                type(each) in (int, float) for each in numbers
            ),
        }
        if wrong := [rule for rule, holds in is_right.items() if not holds]:
            raise TypeError(f"{'; '.join(wrong)}. Call Table(stream, ...)")
        kafka, registry = settings.complete(kafka, registry)
        settings.check(
            {name: value for name, value in kafka.items() if name not in settings.FIXED},
            registry,
            "" if name_of(stream) else "there is no topic to read",
            "plain=True gives bytes, but the handle has a schema: remove it, or pass the stream's name"
            if plain and isinstance(stream, Readable) and not stream.is_plain
            else "",
            "" if max_bytes > 0 else f"max_bytes must be more than 0, got {max_bytes}",
            ""
            if max_staleness >= _LEAST_STALENESS
            else f"max_staleness must be at least {_LEAST_STALENESS} second, got {max_staleness}",
        )
        self._rows = Rows(Codec(settings.registry(registry)), stream, plain=plain)
        self._max_staleness = max_staleness
        self._process = os.getpid()
        self._follower = Follower(self._rows, kafka, max_bytes, max_staleness)
        self._close: Callable[[], object] = weakref.finalize(self, self._follower.close)

    def wait(self, timeout: float | None = None) -> None:
        """Returns when the table has every message that was written before this call.

        Raises:
            StaleTable: that took more than `timeout` seconds; the message says why.
            BrokenTable: the topic, its schema or a right is missing, or the table is too large or closed.
        """
        for pause in self._pauses(timeout):
            time.sleep(pause)

    async def wait_async(self, timeout: float | None = None) -> None:  # noqa: ASYNC109 - its error says why
        """Like `wait`, without blocking the event loop."""
        for pause in self._pauses(timeout):
            await asyncio.sleep(pause)

    def close(self) -> None:
        """Stops reading, and frees the memory."""
        self._close()

    def __enter__(self) -> Self:
        """Waits, as `wait` does."""
        try:
            self.wait()
        except BaseException:
            self.close()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    async def __aenter__(self) -> Self:
        """Waits, as `wait_async` does."""
        try:
            await self.wait_async()
        except BaseException:
            await in_thread(self.close)
            raise
        return self

    async def __aexit__(self, *_: object) -> None:
        await in_thread(self.close)

    def __repr__(self) -> str:
        return f"<Table {self._rows.topic}>"

    def __getitem__(self, key: Key) -> Value:
        value: Value = self._rows.look_up(self._values(), key)
        return value

    def __contains__(self, key: object) -> bool:
        return self._values().value(self._rows.key_bytes(key)) is not None

    def __len__(self) -> int:
        return len(self._values())

    def __iter__(self) -> Iterator[Key]:
        return (self._rows.key(key) for key, _ in self._values().entries())

    def items(self) -> ItemsView[Key, Value]:
        """Each iteration shows the table as it was at its beginning."""
        return _Items(self)

    def values(self) -> ValuesView[Value]:
        """Each iteration shows the table as it was at its beginning."""
        return _Values(self)

    def _pairs(self) -> Iterator[tuple[Key, Value]]:
        return ((self._rows.key(key), self._rows.value(entry)) for key, entry in self._values().entries())

    def _values(self) -> NewestValues:
        contents = self._follower.contents
        age = time.monotonic() - contents.complete_at
        if age < self._max_staleness and not self._follower.end:
            return contents.values
        self._refuse_if_ended()
        state = (
            "has not caught up, so wait for it with wait()"
            if age == math.inf
            else f"was last complete {age:.0f} s ago, and max_staleness is {self._max_staleness:g}"
        )
        raise StaleTable(f"the table of {self._rows.topic} {state}: {self._follower.reason}")

    def _pauses(self, timeout: float | None) -> Iterator[float]:
        called_at = time.monotonic()
        self._follower.hurry()
        while True:
            self._refuse_if_ended()
            now = time.monotonic()
            # after a long load, the first lookups need some time to spare
            if self._follower.contents.complete_at >= max(called_at, now - self._max_staleness / 2):
                return
            if timeout is not None and now > called_at + timeout:
                late = f"the table of {self._rows.topic} has not caught up in {timeout:g} s"
                raise StaleTable(f"{late}: {self._follower.reason}")
            yield _LOOK_SECONDS

    def _refuse_if_ended(self) -> None:
        forked = "" if os.getpid() == self._process else "it was created before a fork: create it afterwards"
        if reason := self._follower.end or forked:
            raise BrokenTable(f"the table of {self._rows.topic} cannot be used: {reason}")


class _Items(ItemsView[Any, Any]):
    _mapping: Table

    def __iter__(self) -> Iterator[tuple[Any, Any]]:
        return self._mapping._pairs()  # noqa: SLF001


class _Values(ValuesView[Any]):
    _mapping: Table

    def __iter__(self) -> Iterator[Any]:
        return (value for _, value in self._mapping._pairs())  # noqa: SLF001

    def __contains__(self, value: object) -> bool:
        return any(each == value for each in self)
