"""Chooses how a handler is called: in a span of OpenTelemetry, or without."""

from collections.abc import Callable, Iterator
from typing import Any

from messaging.client.results import Caller
from messaging.client.rules import Rules


def begin_of(rules: Rules, handler: Caller) -> Callable[[Any], Iterator[Any] | None]:
    """The handler's `begin`, traced if the rules say so. Raises a SettingsError if that lacks its package."""
    if not rules.tracing:
        return handler.begin
    from messaging.client.tracing import TracedHandler

    return TracedHandler(handler, rules.group).begin
