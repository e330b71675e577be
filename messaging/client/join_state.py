"""Knows whether the consumer takes part in a rebalance, which only librdkafka's debug log says in time.

A commit during a rebalance waits behind the request to join, and is then refused for its old generation.
"""

import math
import re
import time

_CHANGE = re.compile(r" changed join state \S+ -> (\S+) ")
_LEAVE = '": leave (in state '
_SETTLE_SECONDS = 0.1
"""A member that has given partitions up is steady for a moment, before it joins again."""


class JoinState:
    """Reads the debug log `cgrp`."""

    def __init__(self) -> None:
        self.rebalancing_since: float | None = None
        self._changed_at = -math.inf
        self.leaves = 0
        """How often the consumer has left its group."""

    @property
    def is_rebalancing(self) -> bool:
        """Whether the consumer joins its group, or takes or gives up partitions."""
        return self.rebalancing_since is not None

    @property
    def is_settled(self) -> bool:
        """Whether the last rebalance is over, with all its rounds."""
        return not self.is_rebalancing and time.monotonic() > self._changed_at + _SETTLE_SECONDS

    def note(self, line: str) -> None:
        """Takes a line of librdkafka's log."""
        self.leaves += _LEAVE in line
        if change := _CHANGE.search(line):
            self._changed_at = now = time.monotonic()
            self.rebalancing_since = None if change[1] == "steady" else self.rebalancing_since or now
