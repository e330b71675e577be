"""A stream as a build knows it: its name, its types, and one version of its schemas. Pure."""

from collections.abc import Callable, Iterable, Mapping, Sequence
from functools import cached_property
from typing import Any, Generic, TypeVar

Value_co = TypeVar("Value_co", covariant=True, default=Any)
Key_co = TypeVar("Key_co", covariant=True, default=Any)
Value = TypeVar("Value", default=Any)
Key = TypeVar("Key", default=Any)
Input = TypeVar("Input", default=Any)

_MEMBERS = ("name", "version", "value", "key", "queues", "settings")


class Readable(Generic[Value_co, Key_co]):
    """What a reader needs of a `StreamHandle`. It is covariant, so that one handler can take several."""

    def __init__(self, definition: Mapping[str, Any]) -> None:
        """Takes a definition that `messaging generate` has written."""
        if missing := [m for m in _MEMBERS if not (isinstance(definition, Mapping) and m in definition)]:
            raise TypeError(
                f"a stream's definition lacks {', '.join(missing)}: write it with `messaging generate`"
            )
        self.definition = definition
        self.name: str = definition["name"]
        """The name of the topic."""
        self.version: int = definition["version"]
        """The schema's version in the catalogue's history. A registry may have another number for it."""

    def __repr__(self) -> str:
        return f"<StreamHandle {self.name}, version {self.version}>"

    @property
    def is_plain(self) -> bool:
        """Whether the topic has no schema, so that its values are bytes."""
        return self.definition["value"] is None


class StreamHandle(Readable[Value, Key], Generic[Value, Key, Input]):
    """A stream with its types and schemas, as `messaging generate` writes it. It replaces a topic's name.

    Clients write and read with the handle's schemas, whichever version is the registry's newest. `Value` and
    `Key` are the types as read. `Input` is the value as written, which may leave out fields with defaults.
    """

    @cached_property
    def queues(self) -> "tuple[StreamHandle[Value, Key, Input], ...]":
        """Handles for the stream's dead letter queues, which are read with the stream's schemas."""
        return tuple(
            StreamHandle({**self.definition, "name": name, "queues": []})
            for name in self.definition["queues"]
        )


type Streams[V, K] = Readable[V, K] | Sequence[Readable[V, K] | str]
"""What a typed consumer reads."""


type Given[T, Unused = Callable[[T], None]] = T
"""An argument whose type a handle decides. The callable makes mypy look at the handle first: otherwise it
would take a dict literal for a `dict`, and not for the handle's TypedDict."""


def name_of(stream: str | Readable) -> str:
    """The topic of a name or a handle."""
    return stream.name if isinstance(stream, Readable) else stream


def listed(streams: str | Readable | Iterable[str | Readable]) -> list[str | Readable]:
    """One stream or several, as a list."""
    return [streams] if isinstance(streams, str | Readable) else list(streams)
