"""Sends MQTT payloads that the bridge has rejected through their stream's deployed route again."""

import json
import logging
from collections.abc import Callable
from dataclasses import replace
from functools import cached_property

from messaging.admin.codec import TopicCodec
from messaging.admin.model import Record
from messaging.conventions import tokens
from messaging.errors import CommandError, MessagingError
from messaging.languages.interface import Coder, WireError
from messaging.messages.replay import messages
from messaging.messages.replay.messages import Decision, Fate
from messaging.registry.versions import VisibleVersions
from messaging.stack import Stack
from messaging.streams.devices import rejected, traces
from messaging.streams.devices.route import OUTPUT, Route

log = logging.getLogger(__name__)

_MOST_REASONS = 5
_LONGEST_REASON = 300


def deployed_route(stack: Stack, cluster_id: str, stream: str) -> Route:
    """Return the route of the last `pulumi up`, whatever the catalogue says now; raise a CommandError."""
    if stack.outputs.get("clusterId") != cluster_id:
        raise CommandError(f"the stack {stack.name} is not deployed on this cluster")
    # A program may have two platforms with the same stream. Only its topics tell which is which.
    streams = {item.get("parent") for item in stack.resources if item["type"] == tokens.TOPIC}
    for resource in stack.all_resources:
        text = (resource.get("outputs") or {}).get(OUTPUT)
        if text and resource["urn"] in streams and (plain := json.loads(text))["stream"] == stream:
            return Route.of_plain(plain)
    raise CommandError(
        f"the stack {stack.name} has no route for it. Give the stream `mqtt`, and run "
        f"`pulumi up --stack {stack.name}`"
    )


class Payloads:
    """The rejected payloads of one stream. Route and schemas are read when the first one is found."""

    def __init__(self, stream: str, route: Callable[[], Route], codec: TopicCodec | None, limit: int) -> None:
        """`limit` is the stream's ``max.message.bytes``."""
        self._stream = stream
        self._find_route = route
        self._codec = codec
        self._limit = limit
        self._reasons: set[str] = set()

    @cached_property
    def _deployed(self) -> tuple[Route, Coder, Coder | None, tuple[Coder, ...]] | None:
        try:
            route = replace(self._find_route(), limit=self._limit)
        except MessagingError as error:
            log.warning(
                "the MQTT payloads of %s stay, because their route is unknown: %s", self._stream, error
            )
            return None
        if self._codec is None:
            log.warning(
                "the MQTT payloads of %s stay, because they need its schemas: give --registry", self._stream
            )
            return None
        of_value = self._codec.newest(f"{self._stream}-value")
        of_key = self._codec.newest(f"{self._stream}-key")
        if of_value is None or (of_key is None and route.has_key_schema):
            raise CommandError(
                f"the registry lacks a schema of {self._stream}. `messaging health` says how to get it back"
            )
        earlier = VisibleVersions(self._codec.registry, f"{self._stream}-value").earlier(of_value)
        return route, of_value, of_key, earlier

    def decide(self, dead_letter: Record) -> Decision:
        """Return all messages that a payload becomes, or why it stays."""
        topic, arrived_ms, is_cut = rejected.origin(dict(dead_letter.headers), dead_letter.timestamp or 0)
        if is_cut:
            return Decision(dead_letter, Fate.CUT)
        if not self._deployed:
            return Decision(dead_letter, Fate.PAYLOAD)
        route, of_value, of_key, earlier = self._deployed
        try:
            records, _ = route.convert(topic, dead_letter.value or b"", arrived_ms, of_value, of_key, earlier)
        except WireError as error:
            return self._misfit(dead_letter, str(error))
        converted = [
            {"key": record.key, "value": record.value, "headers": record.headers} for record in records
        ]
        if any(messages.needed_limit(message, self._limit) > self._limit for message in converted):
            return self._misfit(dead_letter, f"{self._stream} takes at most {self._limit} bytes")
        sequence = dead_letter.header(rejected.SEQUENCE_HEADER)
        replay_headers = (
            *([(messages.SEQUENCE_HEADER, sequence)] if sequence else ()),
            (messages.ARRIVAL_HEADER, b"%d" % arrived_ms),
            (messages.OFFSET_HEADER, b"%d" % dead_letter.offset),
            (messages.COUNT_HEADER, b"1"),
        )
        marked = [
            {"key": record.key, "value": record.value, "headers": [*record.headers, *replay_headers]}
            for record in route.traced(records, traces.context(dead_letter.headers))
        ]
        return Decision(dead_letter, Fate.REPLAYED, marked)

    def _misfit(self, dead_letter: Record, reason: str) -> Decision:
        """Log the first few reasons why payloads do not fit now: a dead letter has only its old reason."""
        reason = "".join(char if char.isprintable() else "?" for char in reason[:_LONGEST_REASON])
        if reason not in self._reasons and len(self._reasons) < _MOST_REASONS:
            self._reasons.add(reason)
            log.info("%d:%d still does not fit: %s", dead_letter.partition, dead_letter.offset, reason)
        return Decision(dead_letter, Fate.MISFIT)
