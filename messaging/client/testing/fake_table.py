"""The real table, with given contents in the place of a topic."""

import math
import os
from collections.abc import Iterable, Mapping
from os import PathLike
from typing import Any, cast, overload

from messaging.client.handles import Given, Key, StreamHandle, Value, name_of
from messaging.client.table.contents import Contents
from messaging.client.table.mapping import Table
from messaging.client.table.rows import Rows
from messaging.client.testing.fake_producer import FakeProducer

type Pairs[K, V] = Mapping[K, V] | Iterable[tuple[K, V]]


class _Loaded:
    """Takes the place of a table's `Follower`."""

    end = ""

    def __init__(self, contents: Contents) -> None:
        self.contents = contents

    def hurry(self) -> None:
        """Has caught up for ever."""

    def close(self) -> None:
        self.end = "it is closed"


class FakeTable(Table[Value, Key]):
    """A Table for tests, without connections. It has caught up, and reads with the schema's defaults."""

    @overload
    def __init__[Input](
        self, stream: StreamHandle[Value, Key, Input], contents: Given[Mapping[Key, Input | None]]
    ) -> None: ...

    @overload
    def __init__[Input](
        self,
        stream: StreamHandle[Value, Key, Input],
        contents: Given[Iterable[tuple[Key, Input | None]]] = (),
    ) -> None: ...

    @overload
    def __init__(
        self, stream: str, contents: Pairs[Any, Any] = (), *, schemas: str | PathLike[str]
    ) -> None: ...

    def __init__(
        self,
        stream: str | StreamHandle,
        contents: Pairs[Any, Any] = (),
        *,
        schemas: str | PathLike[str] | None = None,
    ) -> None:
        """Checks the contents as `send` does.

        Args:
            stream: a stream's handle or name.
            contents: the value of each key, as a mapping or as pairs.
            schemas: the folder with `streams.yaml` and its schemas. Only a name needs it.
        """
        producer = FakeProducer(schemas)
        producer.messages(stream)  # refuses an unknown stream
        is_plain = any(entry.name == stream for entry in producer._catalogue.topics)  # noqa: SLF001
        for key, value in contents.items() if isinstance(contents, Mapping) else contents:
            (producer.send_bytes if is_plain else producer.send)(stream, value, key=key).result()
        self._rows = Rows(producer._codec, stream, plain=is_plain)  # noqa: SLF001
        self._rows.fetch_schemas()
        loaded = _Loaded(Contents(name_of(stream), self._rows.admit, math.inf))
        if records := producer._topics.records[name_of(stream)]:  # noqa: SLF001
            loaded.contents.put(records)
        loaded.contents.complete_at = self._max_staleness = math.inf
        self._process = os.getpid()
        self._follower = cast("Any", loaded)
        self._close = loaded.close
