"""Whether a topic is slow, and how its messages change lanes without losing their order."""

from collections import defaultdict
from collections.abc import Iterable

from messaging.client.delivery import Delivery
from messaging.client.pacing.lanes import DIRECT
from messaging.client.pacing.layout import ANY, Layout
from messaging.client.pacing.schedule import Backlog
from messaging.client.sending.message import Outgoing

SLOW_SECONDS = 0.05
BUSY_SECONDS = 0.5
"""A topic is paced after so long without a pause, and without an answer within `SLOW_SECONDS`."""


class Pressure:
    """Notices that a topic's messages queue, from the sender's side. It looks at few of them."""

    def __init__(self) -> None:
        self.last: Delivery | None = None
        self._sample: Delivery | None = None
        self._sampled_at = self._since = 0.0

    def note(self, delivery: Delivery, now: float) -> bool:
        """Notes a new message, and returns whether the topic should be paced."""
        if self.last is None or self.last.is_answered:
            self._since = now
        self.last = delivery
        if self._sample is None or self._sample.is_answered:
            if now - self._sampled_at < SLOW_SECONDS:
                self._since = now
            self._sample, self._sampled_at = delivery, now
        # Up to the last answer: in an outage, more connections would not help.
        return self._sampled_at - self._since > BUSY_SECONDS


class Routing:
    """Sorts a topic's messages into backlogs.

    With a new layout, keys belong to other lanes. So a partition's new messages wait until the earlier ones
    of its keys are answered. Other partitions go on meanwhile.
    """

    def __init__(self) -> None:
        self.layout: Layout | None = None
        self._backlogs: dict[int, Backlog[Outgoing]] = {}
        self._earlier: dict[int, list[Delivery]] = {}
        self._later: defaultdict[int, list[Outgoing]] = defaultdict(list)

    @property
    def is_switching(self) -> bool:
        """Whether new messages of some partition wait for earlier ones."""
        return bool(self._earlier)

    def take_leaders(self, layout: Layout) -> bool:
        """Takes a layout over if no key changes its lane by that."""
        if self.layout is None or self.layout.lanes != layout.lanes:
            return False
        self.layout = layout
        for partition, backlog in self._backlogs.items():
            backlog.leader = ANY if partition == ANY else layout.leaders[partition]
        return True

    def switch(self, layout: Layout, earlier: Iterable[Delivery]) -> None:
        """Changes the layout; `earlier` are all unanswered messages that were sorted before."""
        self.layout, self._backlogs = layout, {}
        for delivery in earlier:
            partition = layout.partition_of(delivery.key, delivery.placement.partition)
            if partition != ANY:
                self._earlier.setdefault(partition, []).append(delivery)

    def take_released(self) -> list[Outgoing]:
        """Returns the messages whose wait for earlier ones is over."""
        released: list[Outgoing] = []
        for partition, earlier in tuple(self._earlier.items()):
            while earlier and earlier[-1].is_answered:
                earlier.pop()
            if not earlier:
                del self._earlier[partition]
                released += self._later.pop(partition, ())
        return released

    def backlog_of(self, message: Outgoing) -> Backlog[Outgoing] | None:
        """Returns where a message waits for its turn; None if it is kept for `take_released`."""
        assert self.layout  # noqa: S101 - for mypy: the first switch comes before any message
        partition = self.layout.partition_of(message.key, message.delivery.placement.partition)
        if partition in self._earlier:
            self._later[partition].append(message)
            return None
        message.delivery.chosen_partition = partition
        if partition not in self._backlogs:
            leader = ANY if partition == ANY else self.layout.leaders[partition]
            lane = DIRECT if partition == ANY else self.layout.lanes[partition]
            self._backlogs[partition] = Backlog(lane=lane, leader=leader)
        return self._backlogs[partition]
