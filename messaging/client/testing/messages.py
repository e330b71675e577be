"""Builds messages for tests, without a broker."""

import time
from collections.abc import Callable, Mapping, Sequence
from copy import copy, deepcopy
from functools import lru_cache
from typing import Any, TypedDict, Unpack, overload

from messaging.client.handle_codec import HandleCodec
from messaging.client.handles import Given, Readable, StreamHandle, name_of
from messaging.client.letters import Headers
from messaging.client.message import Message
from messaging.client.reading import Bytes
from messaging.client.testing.fake_registry import FakeCodec, FakeRegistry

GivenHeaders = Sequence[tuple[str, bytes | str | None]] | Mapping[str, bytes | str | None]


class FakeRecord:
    """Has the methods of confluent-kafka's record that the consumer uses."""

    def __init__(
        self, value: Any, key: Any, headers: Headers, position: tuple[str, int, int], timestamp: int = 0
    ) -> None:
        self.value: Callable[[], Any] = lambda: value
        self.key: Callable[[], Any] = lambda: key
        self.headers: Callable[[], Headers] = lambda: list(headers)
        self.topic: Callable[[], str] = lambda: position[0]
        self.partition: Callable[[], int] = lambda: position[1]
        self.offset: Callable[[], int] = lambda: position[2]
        self.timestamp: Callable[[], tuple[int, int]] = lambda: (0, timestamp)

    def __len__(self) -> int:
        return len(self.value()) if isinstance(self.value(), bytes) else 0


class _AsGiven(Bytes):
    def key(self, data: Any, topic: str) -> Any:
        del topic
        return deepcopy(data)

    def value_as(self, data: Any, generated: Any) -> Any:
        if isinstance(data, bytes):
            return super().value_as(data, generated)
        if isinstance(data, generated):
            return deepcopy(data)
        raise TypeError(
            f"value_as needs a {generated.__name__}: pass one to message(), or use FakeProducer.messages()"
        )


class _Details(TypedDict, total=False):
    headers: GivenHeaders
    partition: int
    offset: int
    timestamp: int | None
    attempt: int


@overload
def message[Value, Key](
    value: None,
    *,
    key: Given[Key] | None = None,
    topic: Readable[Value, Key],
    **details: Unpack[_Details],
) -> Message[Value | None, Key]: ...


@overload
def message[Value, Key, Input](
    value: Given[Input],
    *,
    key: Given[Key] | None = None,
    topic: StreamHandle[Value, Key, Input],
    **details: Unpack[_Details],
) -> Message[Value, Key]: ...


@overload
def message[Value, Key](
    value: Given[Value],
    *,
    key: Given[Key] | None = None,
    topic: StreamHandle[Value, Key, Any],
    **details: Unpack[_Details],
) -> Message[Value, Key]: ...


@overload
def message(
    value: Any,
    *,
    key: Any = None,
    topic: str = "test",
    **details: Unpack[_Details],
) -> Message: ...


def message(
    value: Any,
    *,
    key: Any = None,
    headers: GivenHeaders = (),
    topic: str | Readable = "test",
    partition: int = 0,
    offset: int = 0,
    timestamp: int | None = None,
    attempt: int = 1,
) -> Message:
    """Builds a message to test a handler with.

    With a handle as its `topic`, the handle's schemas check value and key, and add defaults. Otherwise no
    schema checks it: for a name's schema, use `FakeProducer.messages`.

    Args:
        value: the decoded value, as the handler gets it; None is a tombstone.
        key: the decoded key, as the handler gets it.
        headers: a mapping, or pairs; text becomes bytes.
        topic: the handle or the name of its stream.
        partition: `deliver` keeps the order, and makes batches, within each partition.
        offset: `deliver` increases it if it is not above the previous offset of the partition.
        timestamp: milliseconds since 1970; by default the present time.
        attempt: matters only if you call the handler directly; `deliver` counts attempts itself.

    Raises:
        InvalidMessage: value or key do not fit the handle's schemas.
    """
    if timestamp is None:
        timestamp = time.time_ns() // 1_000_000
    position = name_of(topic), partition, offset
    if isinstance(topic, str):
        return Message(
            value, FakeRecord(value, key, header_pairs(headers), position, timestamp), _AsGiven(), attempt
        )
    codec = _codec_of(topic)
    data, key = codec.write(topic.name, value, key)
    record = FakeRecord(data, key, header_pairs(headers), position, timestamp)
    return Message(None if data is None else codec.value(topic.name, data), record, codec, attempt)


@lru_cache
def _codec_of(handle: Readable) -> HandleCodec:
    return HandleCodec(FakeCodec(FakeRegistry()), handle)


def for_attempt(original: Message, attempt: int) -> Message:
    """A copy that a handler may change, as the consumer decodes a message anew for each attempt."""
    fresh = copy(original)
    fresh.value = deepcopy(original.value)
    fresh.headers = list(original.headers)
    fresh.attempt = attempt
    return fresh


def header_pairs(headers: GivenHeaders) -> Headers:
    """Headers as a consumer gets them; a TypeError for those that Kafka's client rejects."""
    pairs = list(headers.items() if isinstance(headers, Mapping) else headers)
    for name, content in pairs:
        if not all((isinstance(name, str), isinstance(content, bytes | str | None))):
            raise TypeError(f"the header {name!r} needs a str as its name, and bytes, a str or None as value")
    return [(name, as_bytes(content)) for name, content in pairs]


def as_bytes(content: bytes | str | None) -> bytes | None:
    """Converts a key, value or header to the bytes that Kafka would store."""
    if isinstance(content, str):
        return content.encode()
    return None if content is None else bytes(content)
