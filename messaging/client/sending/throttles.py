"""Receives Kafka's throttles, and says what they mean for librdkafka's producer and its successor."""

import logging
import time
from collections.abc import Mapping
from typing import Any

from messaging.client.sending import allowance
from messaging.client.sending.allowance import Allowance

log = logging.getLogger("messaging.client")

_READING_SECONDS = 1.0
"""How long Kafka may take to read a request once a throttle has ended."""


class ThrottleWatcher:
    """Receives them as librdkafka's `throttle_cb`, and passes them to the application's own callback."""

    def __init__(self, kafka: Mapping[str, Any]) -> None:
        self._callback = kafka.get("throttle_cb")
        self.allowance: Allowance | None = None
        """None while the producer may send freely."""
        self.needs_successor = False
        self._muted_until = 0.0

    def settings(self) -> dict[str, Any]:
        """The settings to add to those of the next producer, which no throttle binds yet."""
        self.needs_successor = False
        self._muted_until = 0.0
        return {"throttle_cb": self._on_throttle}

    @property
    def is_muted(self) -> bool:
        """Whether Kafka may yet read a request from a throttled connection, even from a closed one."""
        return time.monotonic() < self._muted_until

    def _on_throttle(self, event: Any) -> None:
        if seconds := event.throttle_time:
            now = time.monotonic()
            self._muted_until = max(self._muted_until, now + seconds + _READING_SECONDS)
            # librdkafka would send all that it has in full batches, and wait out a throttle of any length.
            self.needs_successor |= self.allowance is None or seconds > 2 * allowance.PAUSE_SECONDS
            if self.allowance:
                self.allowance.note_throttle(seconds, now)
            else:
                log.warning("Kafka throttles this producer: it is over its quota, or a disk is nearly full")
                self.allowance = Allowance(seconds, now)
        if self._callback:
            self._callback(event)
