"""Detects that the consumer, as its group's leader, has given partitions to no member.

librdkafka shares out the partitions that the coordinator names at that moment. If that broker lacks some, and
no other answer does, librdkafka sees no change and never rebalances again. Only its debug log shows that.
"""

import logging
import math
import re
import time

from messaging.client.join_state import JoinState

log = logging.getLogger("messaging.client")

WAIT_SECONDS = 3.0
"""Time for librdkafka to find that a topic is really gone, and for the coordinator to catch up."""
_NEW_TOPICS = "effective subscription list changed"
_TOPIC = re.compile(r" Topic \S+ with (\d+) partition\(s\)$")
_JOINS = " -> wait-join "
_SHARE = re.compile(r' Member ".* assigned (\d+) partition\(s\):$')


class UnassignedWatcher:
    """Reads the debug log `cgrp`."""

    def __init__(self) -> None:
        self._subscribed = 0
        """The number of partitions in the consumer's topics."""
        self._assigned = 0
        self._check_at = math.inf

    def note(self, line: str) -> None:
        """Takes a line of librdkafka's log."""
        if _NEW_TOPICS in line:
            self._subscribed = 0
        elif topic := _TOPIC.search(line):
            self._subscribed += int(topic[1])
        elif _JOINS in line:
            self._assigned, self._check_at = 0, math.inf
        elif share := _SHARE.search(line):
            self._assigned += int(share[1])
            self._check_at = time.monotonic() + WAIT_SECONDS

    def take_gap(self, join_state: JoinState) -> bool:
        """Whether the consumer must join again; true once for an assignment, with a warning."""
        if time.monotonic() < self._check_at or not join_state.is_settled:
            return False
        self._check_at = math.inf
        if has_gap := self._assigned < self._subscribed:
            log.warning(
                "the group has assigned only %d of %d partitions, and the consumer joins it again",
                self._assigned,
                self._subscribed,
            )
        return has_gap
