"""The types of a consumer's options, for the signatures that tie a handler to its stream."""

from collections.abc import Callable, Mapping, Sequence
from typing import Any, TypedDict

from messaging.client.hooks import Hook
from messaging.client.rules import Event


class HandlingOptions(TypedDict, total=False):
    """The options that need no cluster, and do not change what the handler is called with."""

    service: str
    attempts: int
    retry_delay: float | Sequence[float] | None
    batch_wait: float | None
    concurrency: int | None
    breaker: int
    outages: tuple[type[Exception], ...]
    always_wait: bool | None
    dead_letters: bool
    tracing: bool
    watch: Callable[[Event], Any]


class ConsumerOptions(HandlingOptions, total=False):
    """All options of `Consumer` that do not change what the handler is called with."""

    kafka: Mapping[str, Any] | None
    registry: Mapping[str, str] | None
    on_assign: Hook | None
    on_revoke: Hook | None
    stop_timeout: float
