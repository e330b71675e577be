"""Whether a topic is slow, and how its messages change lanes without losing their order."""

from collections.abc import Iterable

from messaging.client.delivery import Delivery
from messaging.client.pacing.lanes import DIRECT
from messaging.client.pacing.layout import ANY, Layout
from messaging.client.pacing.schedule import LATE_SECONDS, Backlog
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
    """Sorts a topic's messages into backlogs. Without a layout, they all go to the direct lane.

    With another number of partitions, keys belong to other lanes. So new messages wait until all earlier ones
    are answered. If those get stuck, the former layout stays, and other partitions are not held up.
    """

    def __init__(self) -> None:
        self.layout: Layout | None = None
        self._backlogs: dict[int, Backlog[Outgoing]] = {}
        self._next: Layout | None = None
        self._earlier: list[Delivery] = []
        self._progress_at = 0.0
        self._later: list[Outgoing] = []

    @property
    def is_switching(self) -> bool:
        """Whether new messages wait for earlier ones."""
        return self._next is not None

    def take_leaders(self, layout: Layout) -> bool:
        """Takes a layout over if no key changes its lane by that."""
        if self.layout is None or self.layout.lanes != layout.lanes:
            return False
        self.layout = layout
        for partition, backlog in self._backlogs.items():
            backlog.leader = ANY if partition == ANY else layout.leaders[partition]
        return True

    def may_switch(self) -> bool:
        """Whether no switch is under way, and nothing is left of what the last one has waited for in vain."""
        return not self.is_switching and all(delivery.is_answered for delivery in self._earlier)

    def switch(self, layout: Layout, earlier: Iterable[Delivery], now: float) -> None:
        """Begins to change the layout; `earlier` are all unanswered messages that were sorted before."""
        self._next = layout
        self._earlier = list(earlier)
        self._progress_at = now

    def wait(self, message: Outgoing) -> None:
        """Keeps a message until the switch has ended."""
        self._later.append(message)

    def end_switch(self, now: float) -> list[Outgoing]:
        """Ends the switch if it can, or is stuck; returns the messages that have waited for it."""
        earlier = [delivery for delivery in self._earlier if not delivery.is_answered]
        if len(earlier) < len(self._earlier):
            self._progress_at = now
        self._earlier = earlier
        if earlier and now - self._progress_at < LATE_SECONDS:
            return []
        if not earlier:
            self.layout, self._backlogs = self._next, {}
        later, self._later, self._next = self._later, [], None
        return later

    def backlog_of(self, message: Outgoing) -> Backlog[Outgoing] | None:
        """Returns where a message waits for its turn; None if it goes to the direct lane at once."""
        if self.layout is None:
            return None
        partition = self.layout.partition_of(message.key, message.delivery.placement.partition)
        message.delivery.chosen_partition = partition
        if partition not in self._backlogs:
            leader = ANY if partition == ANY else self.layout.leaders[partition]
            lane = DIRECT if partition == ANY else self.layout.lanes[partition]
            self._backlogs[partition] = Backlog(lane=lane, leader=leader)
        return self._backlogs[partition]
