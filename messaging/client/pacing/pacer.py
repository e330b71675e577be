"""Takes the place of a single `Poller`: it passes messages straight on, and paces those of slow topics.

One thread makes all decisions about held messages. Senders and pollers only put work into its queue.
"""

import logging
import math
import queue
import threading
import time
from collections import defaultdict, deque
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from functools import partial
from typing import Any

from messaging.client.delivery import Delivery
from messaging.client.letters import Headers
from messaging.client.pacing.flood import Flood
from messaging.client.pacing.lanes import DIRECT, Lanes
from messaging.client.pacing.layout import Layout
from messaging.client.pacing.schedule import Batch, Schedule
from messaging.client.pacing.topic import Pressure, Routing
from messaging.client.sending.message import Outgoing
from messaging.client.sending.turns import ReportingThread, Turns

log = logging.getLogger("messaging.client")

MOST_MESSAGES = 100_000
MOST_BYTES = 1024**3
"""The limits of librdkafka's queue. Here they hold for the paced messages of all lanes together."""
LOOK_UP_SECONDS = 5.0
_RETRY_SECONDS = 1.0
_TICK_SECONDS = 0.02
_MOST_TOPICS = 10_000
"""Beyond it, idle topics are forgotten."""
MOST_PRODUCERS = 4
"""With more slow producers in a process, the threads of their lanes would mostly wait for each other."""
_slow_at: dict[int, float] = {}
"""When each open producer has last had a slow topic."""


@dataclass(eq=False, slots=True)
class _Topic:
    name: str
    pressure: Pressure = field(default_factory=Pressure)
    routing: Routing | None = None
    """None while senders pass its messages to the direct lane themselves."""
    unanswered: int = 0
    """Counts its paced messages, and a switch of its layout."""
    look_up_at: float = -math.inf

    @property
    def is_idle(self) -> bool:
        """Whether its next message may take any lane."""
        return not self.unanswered and (self.pressure.last is None or self.pressure.last.is_answered)


class Pacer:
    """The pollers of one producer. Thread-safe."""

    def __init__(self, kafka: Mapping[str, Any], turns: Turns) -> None:
        """Connects in the background. Raises a SettingsError if librdkafka rejects the settings."""
        self._lanes = Lanes(kafka, turns)
        self._direct = self._lanes.pollers[DIRECT]
        self._lock = threading.RLock()
        """Guards the topics and the counts. The callback of a refused message may send, and take it again."""
        self._interruptions: list[None] = []
        """One for each `offer` that has given up the lock halfway. No topic changes its lanes meanwhile."""
        self._topics: dict[str, _Topic] = {}
        self._unanswered: dict[Delivery, int] = {}
        """The paced messages, with their sizes."""
        self._bytes = 0
        self._flood = Flood()
        self._is_closing = False
        self._threads: list[threading.Thread] = []
        self._look_ups: queue.SimpleQueue[_Topic | None] = queue.SimpleQueue()
        self._work: queue.SimpleQueue[Callable[[], object]] = queue.SimpleQueue()
        # Only the pacing thread uses the rest.
        self._schedule: Schedule[Outgoing] = Schedule()
        self._unsent: defaultdict[int, deque[Outgoing]] = defaultdict(deque)
        """What each lane has not accepted yet."""
        self._switching: dict[_Topic, Routing] = {}
        self._sorted: dict[Delivery, None] = {}
        """The messages in `_schedule` and `_unsent`."""

    def offer(
        self,
        delivery: Delivery,
        value: bytes | None,
        key: bytes | None = None,
        headers: Headers | None = None,
    ) -> bool:
        """Writes a message unless that would block."""
        delivery.key = key
        with self._lock:
            topic = self._topics.get(delivery.topic) or self._add_topic(delivery.topic)
            if topic.routing and topic.is_idle and not self._interruptions:
                topic.routing = None
            if not topic.routing:
                is_taken = self._direct.offer(delivery, value, key, headers)
            elif self._flood.must_wait(time.monotonic()):
                return False
            else:
                is_taken = self._hold(topic.routing, topic, Outgoing(delivery, value, key, headers))
            if is_taken and (not self._flood.note(delivery.sent_at) or topic.routing):
                may_gain = topic.pressure.note(delivery, delivery.sent_at) and not self._direct.is_throttled
                if (may_gain or topic.routing) and delivery.sent_at >= topic.look_up_at:
                    self._begin_look_up(topic)
        return is_taken

    def in_flight(self) -> tuple[Delivery, ...]:
        """The deliveries without a report. One that moves to the direct lane may be listed twice."""
        return tuple(self._unanswered) + self._direct.in_flight()

    @contextmanager
    def waiting(self) -> Iterator[None]:
        """Gives up the lock while the caller waits: it may be a signal handler within `offer`."""
        self._interruptions.append(None)
        depth = 0
        with suppress(RuntimeError):  # this thread does not hold it, or no longer
            while True:
                self._lock.release()
                depth += 1
        if not depth:
            self._interruptions.pop()
        try:
            yield
        finally:
            for _ in range(depth):
                self._lock.acquire()
            if depth:
                self._interruptions.pop()

    def close(self) -> None:
        """Hands all held messages over, and waits until each message is delivered or refused."""
        with self._lock:
            self._is_closing = True
        _slow_at.pop(id(self), None)
        self._look_ups.put(None)
        self._work.put(lambda: None)
        for thread in self._threads:
            thread.join()
        self._lanes.close()

    def _add_topic(self, name: str) -> _Topic:
        if len(self._topics) >= _MOST_TOPICS:
            self._topics = {topic.name: topic for topic in self._topics.values() if topic.routing}
        return self._topics.setdefault(name, _Topic(name))

    def _hold(self, routing: Routing, topic: _Topic, message: Outgoing) -> bool:
        if len(self._unanswered) >= MOST_MESSAGES or self._bytes >= MOST_BYTES:
            return False
        message.check_headers()
        delivery = message.delivery
        delivery.after_answer = self._forget
        size = len(message.value or b"") + len(message.key or b"")
        self._bytes += size
        topic.unanswered += 1
        self._unanswered[delivery] = size
        self._work.put(partial(self._sort, routing, message))
        return True

    def _forget(self, delivery: Delivery) -> None:
        with self._lock:
            self._bytes -= self._unanswered.pop(delivery)
            self._topics[delivery.topic].unanswered -= 1

    def _begin_look_up(self, topic: _Topic) -> None:
        topic.look_up_at = math.inf
        _slow_at[id(self)] = time.monotonic()
        if not self._threads and not self._is_closing:
            with suppress(RuntimeError):  # no thread can start, as while Python exits: nothing is paced then
                for target, name in ((self._pace, "messaging-pacing"), (self._look_up, "messaging-layouts")):
                    thread = ReportingThread(target=target, name=name, daemon=True)
                    thread.start()
                    self._threads.append(thread)
        self._look_ups.put(topic)

    def _look_up(self) -> None:
        while (topic := self._look_ups.get()) and not self._is_closing:
            layout = self._lanes.look_up(topic.name) if topic.routing or not _is_crowded() else None
            if layout:
                self._work.put(partial(self._take_layout, topic, layout))
            topic.look_up_at = time.monotonic() + (LOOK_UP_SECONDS if layout else _RETRY_SECONDS)

    def _pace(self) -> None:
        while True:
            is_idle = not self._sorted and not self._switching
            if is_idle and self._is_closing and self._work.empty():
                return
            with suppress(queue.Empty):
                self._work.get(timeout=None if is_idle else _TICK_SECONDS)()
                for _ in range(self._work.qsize()):
                    self._work.get()()
            self._end_switches()
            for batch in self._schedule.due(time.monotonic(), everything=self._is_closing):
                self._unsent[batch.backlog.lane] += batch.messages
                batch.messages[-1].delivery.add_done_callback(partial(self._answered, batch))
            self._send_unsent()

    def _answered(self, batch: Batch[Outgoing], _: object) -> None:
        batch.messages = []
        self._work.put(partial(self._schedule.note_answer, batch, time.monotonic()))

    def _take_layout(self, topic: _Topic, layout: Layout) -> None:
        with self._lock:
            routing = topic.routing or Routing()
            if self._is_closing or self._interruptions or self._topics.get(topic.name) is not topic:
                return
            if routing.take_leaders(layout) or routing.is_switching or (not topic.routing and _is_crowded()):
                return
            topic.routing = self._switching[topic] = routing
            topic.unanswered += 1
        in_lanes = (delivery for poller in self._lanes.pollers.values() for delivery in poller.in_flight())
        earlier = [delivery for delivery in (*self._sorted, *in_lanes) if delivery.topic == topic.name]
        routing.switch(layout, earlier)

    def _end_switches(self) -> None:
        for topic, routing in tuple(self._switching.items()):
            for message in routing.take_released():
                self._sort(routing, message)
            if not routing.is_switching:
                del self._switching[topic]
                with self._lock:
                    topic.unanswered -= 1

    def _sort(self, routing: Routing, message: Outgoing) -> None:
        if backlog := routing.backlog_of(message):
            self._sorted[message.delivery] = None
            self._schedule.add(backlog, message, time.monotonic())

    def _send_unsent(self) -> None:
        for lane, messages in self._unsent.items():
            poller = self._lanes.pollers[lane]
            while messages:
                first = messages[0]
                try:
                    if not poller.offer(first.delivery, first.value, first.key, first.headers):
                        break
                except BaseException as error:  # noqa: BLE001 - from a wrong header, or from a callback
                    _fail(first.delivery, error)
                del self._sorted[messages.popleft().delivery]


def _is_crowded() -> bool:
    since = time.monotonic() - 2 * LOOK_UP_SECONDS
    return sum(moment > since for moment in tuple(_slow_at.values())) > MOST_PRODUCERS


def _fail(delivery: Delivery, error: BaseException) -> None:
    if isinstance(error, Exception) and not delivery.done():
        delivery.refuse(error)
    else:
        log.error("the report on a message for %s failed", delivery.topic, exc_info=error)
