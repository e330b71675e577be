"""What the bridge tells `messaging health` and Prometheus."""

import time
from collections import defaultdict
from collections.abc import Callable, Iterable, Sequence
from functools import partial
from http import HTTPStatus
from typing import Any

from prometheus_client import CollectorRegistry, Counter, Gauge

from messaging.services.bridge.forwarding import Delay, Forwarder
from messaging.services.bridge.state import StateFile
from messaging.services.bridge.unrouted import UnroutedTopics
from messaging.services.bridge.writing import COPY, INVALID, TOO_LARGE, UNROUTED, WRITTEN, Waiting
from messaging.services.http_server import Pages, json_response, metrics_response
from messaging.streams import mqtt_losses
from messaging.streams.devices.route import Route

_STUCK_SECONDS = 120.0
_SILENT_SECONDS = 10.0
"""A broker that sends nothing for so long while a message waits may have a full window."""
_NAMED_DELAYS = 3


class BridgeStatus:
    """The bridge sets the attributes, and the threads of the HTTP server read them."""

    def __init__(
        self, url: str, routes: Sequence[Route], asked_seconds: int, forwarder: Forwarder, state: StateFile
    ) -> None:
        """`asked_seconds` is the session expiry that the bridge asks for."""
        self.is_connected = False
        self.broker_problem = ""
        self.granted_seconds = asked_seconds
        self.held: dict[str, str] = {}
        """By topic, why an operator's command has stopped the bridge from writing to it."""
        self.caught_up_at = self.last_turn_at = time.monotonic()
        streams = [route.stream for route in routes]
        self._unrouted = UnroutedTopics([route.pattern for route in routes])
        self._url = url
        self._streams = streams
        self._asked_seconds = asked_seconds
        self._forwarder = forwarder
        self._state = state
        self._metrics = CollectorRegistry()
        self._add_gauges()
        counter = partial(Counter, namespace="messaging_bridge", registry=self._metrics)
        self._repeats = counter("repeats", "Messages that the broker sent again")
        ignored = counter("ignored_fields", "Fields of payloads that the schema lacks", ["stream"])
        self._ignored = {stream: ignored.labels(stream) for stream in streams}
        messages = counter("messages", "Acknowledged messages", ["stream", "outcome"])
        labels = [(stream, outcome) for stream in streams for outcome in (WRITTEN, INVALID, TOO_LARGE, COPY)]
        self._messages = {pair: messages.labels(*pair) for pair in (*labels, ("", UNROUTED))}

    def count(self, finished: Iterable[Waiting]) -> None:
        """Counts the messages that the bridge has finished."""
        counts: defaultdict[tuple[str, str], int] = defaultdict(int)  # each `inc` takes a lock
        for done in finished:
            stream = done.route.stream if done.route else ""
            counts[stream, done.outcome] += 1
            if done.outcome == UNROUTED:
                self._unrouted.add(done.message.topic, done.arrived_ms)
            if done.message.is_repeat:
                self._repeats.inc()
            if done.ignored_fields:
                self._ignored[stream].inc(done.ignored_fields)
        for labels, count in counts.items():
            self._messages[labels].inc(count)

    def count_repeat(self) -> None:
        """Counts a message that the broker has sent again while it was waiting."""
        self._repeats.inc()

    def pages(self) -> Pages:
        """Returns the pages by their paths."""
        return {
            "/metrics": lambda _: metrics_response(self._metrics),
            "/status": lambda _: json_response(self._plain()),
            "/health": lambda _: json_response(self._plain(), self._liveness()),
        }

    def _liveness(self) -> HTTPStatus:
        is_stuck = time.monotonic() - self.last_turn_at > _STUCK_SECONDS
        return HTTPStatus.SERVICE_UNAVAILABLE if is_stuck else HTTPStatus.OK

    def _plain(self) -> dict[str, Any]:
        delays = self._forwarder.delays()
        unrouted = self._unrouted.plain()
        blocking, effect = self._blocking(delays)
        problems = [
            self.broker_problem,
            *map(_sentence, delays[:_NAMED_DELAYS]),
            blocking and f"{blocking} {effect}",
            self._state.problem,
        ]
        return {
            "broker": self._url,
            "connected": self.is_connected,
            "behindSeconds": round(time.monotonic() - self.caught_up_at),
            "problem": "; ".join(filter(None, problems)),
            "streams": self._streams,
            "waiting": [_plain_delay(delay) for delay in delays],
            "blockedBy": blocking or None,
            "held": self.held,
            "lastUnrouted": max(unrouted, key=lambda topic: topic["at"], default=None),
            "unrouted": unrouted,
            "sessionSeconds": {"asked": self._asked_seconds, "granted": self.granted_seconds},
            "losses": [{"cause": cause, "at": loss["at"]} for cause, loss in self._state.losses.items()],
        }

    def _blocking(self, delays: Sequence[Delay]) -> tuple[str, str]:
        """Returns the stream of the oldest waiting message, if the others may have stopped behind it."""
        if delays and len(self._streams) > 1:
            if self._forwarder.is_full:
                return delays[0].stream, "holds up all other streams"
            if time.monotonic() - self._forwarder.taken_at > _SILENT_SECONDS:
                return delays[0].stream, "may hold up all other streams: the broker sends nothing more"
        return "", ""

    def _add_gauges(self) -> None:
        gauge = partial(Gauge, namespace="messaging_bridge", registry=self._metrics)
        values: dict[tuple[str, str], Callable[[], float]] = {
            ("connected", "1 while it is subscribed at the MQTT broker"): lambda: self.is_connected,
            ("behind_seconds", "Time since it had caught up"): lambda: time.monotonic() - self.caught_up_at,
            ("session_asked_seconds", "Session expiry that it asks for"): lambda: self._asked_seconds,
            ("session_granted_seconds", "Session expiry that it got"): lambda: self.granted_seconds,
        }
        for name_and_help, value in values.items():
            gauge(*name_and_help).set_function(value)
        losses = gauge("last_loss_timestamp_seconds", "When it last noticed a possible loss", ["cause"])
        for cause in mqtt_losses.CAUSES:
            losses.labels(cause).set_function(partial(self._loss_time, cause))

    def _loss_time(self, cause: str) -> float:
        return float(self._state.losses.get(cause, {}).get("at", 0)) / 1000


def _sentence(delay: Delay) -> str:
    waits = f"{delay.stream} has waited {delay.seconds} s for {delay.waits_for}"
    return f"{waits}: {delay.reason}" if delay.reason else waits


def _plain_delay(delay: Delay) -> dict[str, Any]:
    return {
        "stream": delay.stream,
        "for": delay.waits_for,
        "reason": delay.reason,
        "seconds": delay.seconds,
        "messages": delay.messages,
    }
