"""Continues OpenTelemetry's traces from a sender to the handler. Imported only with `tracing=True`."""

from collections.abc import Callable, Iterable, Iterator
from functools import partial
from typing import Any

from messaging.client.delivery import Delivery
from messaging.client.errors import SettingsError
from messaging.client.letters import Headers
from messaging.client.message import Message
from messaging.client.results import Caller
from messaging.client.send_arguments import injected

try:
    from opentelemetry import context, propagate, trace
    from opentelemetry.trace import Link, Span, SpanKind, StatusCode
except ImportError:
    raise SettingsError(
        "tracing=True needs OpenTelemetry's API: run `pip install opentelemetry-api`, or remove the option"
    ) from None

SCHEMA_URL = "https://opentelemetry.io/schemas/1.44.0"
"""The version of the semantic conventions that the spans follow. Version 1.45 renames attributes."""
_tracer = trace.get_tracer("messaging.client", schema_url=SCHEMA_URL)


def send(topic: str, headers: Headers, write: Callable[[Headers], Delivery]) -> Delivery:
    """Writes a message in a span that ends with Kafka's answer.

    The headers name that span, unless the caller's name one already: the span then links to that.
    """
    links = _links([headers]) if headers else []
    kind = SpanKind.CLIENT if links else SpanKind.PRODUCER
    span = _tracer.start_span(f"send {topic}", None, kind, _attributes("send", topic), links)
    with _Inside(span, trace.set_span_in_context(span)):
        delivery = write(headers if links else injected(propagate.inject, headers))
    if span.is_recording():
        delivery.add_done_callback(partial(_end_sending, span))
    return delivery


class TracedHandler:
    """Makes each call of a handler a span, which includes the work that the handler returns."""

    def __init__(self, handler: Caller, group: str) -> None:
        self._handler = handler
        self._group = group

    def begin(self, given: Message | list[Message]) -> Iterator[Any] | None:
        """As `Caller.begin`."""
        span, current = self._start(given)
        with _Inside(span, current):
            futures = self._handler.begin(given)
        if futures is None:
            span.end()
        return futures and _traced_futures(futures, span, current)

    def _start(self, given: Message | list[Message]) -> tuple[Span, context.Context]:
        first = given[0] if isinstance(given, list) else given
        attributes: dict[str, str | int] = {
            **_attributes("process", first.topic),
            "messaging.destination.partition.id": str(first.partition),
            "messaging.consumer.group.name": self._group,
        }
        links = []
        if isinstance(given, list):  # a batch has many senders, so it begins a trace, and links to theirs
            parent = context.Context()
            links = _links(message.headers for message in given)
            attributes["messaging.batch.message_count"] = len(given)
        else:
            parent = _sender(given.headers)
            attributes["messaging.kafka.offset"] = given.offset
        span = _tracer.start_span(f"process {first.topic}", parent, SpanKind.CONSUMER, attributes, links)
        return span, trace.set_span_in_context(span, parent)


def _attributes(operation: str, topic: str) -> dict[str, str | int]:
    return {
        "messaging.system": "kafka",
        "messaging.operation.name": operation,
        "messaging.operation.type": operation,
        "messaging.destination.name": topic,
    }


def _links(messages: Iterable[Headers]) -> list[Link]:
    senders = (trace.get_current_span(_sender(headers)).get_span_context() for headers in messages)
    return [Link(sender) for sender in senders if sender.is_valid]


def _sender(headers: Headers) -> context.Context:
    # A producer takes text as a header's value, too.
    texts = {
        name: value.decode(errors="replace") if isinstance(value, bytes) else str(value)
        for name, value in headers
        if value
    }
    return propagate.extract(texts, context.Context())


def _traced_futures(futures: Iterator[Any], span: Span, current: context.Context) -> Iterator[Any]:
    """Each step may run in another thread, so the span is made current for each."""
    while True:
        with _Inside(span, current):
            future = next(futures, None)
        if future is None:
            span.end()
            return
        yield future


class _Inside:
    """Makes a context current. An error marks the span, and ends it."""

    def __init__(self, span: Span, current: context.Context) -> None:
        self._span = span
        self._current = current

    def __enter__(self) -> None:
        self._token = context.attach(self._current)

    def __exit__(self, kind: object, error: BaseException | None, traceback: object) -> None:
        try:
            if error is not None:
                _end_failed(self._span, error)
        finally:
            context.detach(self._token)


def _end_sending(span: Span, delivery: Delivery) -> None:
    # `exception()` would count a refusal as seen, and `close` would no longer report it.
    if delivery.error is not None:
        _end_failed(span, delivery.error)
    else:
        span.set_attribute("messaging.kafka.offset", delivery.result())
        span.end()


def _end_failed(span: Span, error: BaseException) -> None:
    span.record_exception(error)
    span.set_attribute("error.type", type(error).__qualname__)
    span.set_status(StatusCode.ERROR, f"{type(error).__name__}: {error}")
    span.end()
