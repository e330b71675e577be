"""A paced producer's pollers: the direct one, and the lanes, which are created when a topic needs them."""

import logging
from collections.abc import Mapping
from typing import Any

from messaging.client.errors import SettingsError
from messaging.client.pacing.layout import LaneDealer, Layout
from messaging.client.sending.poller import Poller
from messaging.client.sending.turns import Turns

log = logging.getLogger("messaging.client")

DIRECT = -1
"""The lane of messages that are not paced."""
_OF_LANES = {"linger.ms": 1}
"""The batches have formed already. With 0, librdkafka would send the first message of each alone."""


class Lanes:
    """The pollers by lane. They run the application's callbacks one at a time, as a single poller does."""

    def __init__(self, kafka: Mapping[str, Any], turns: Turns) -> None:
        """Raises a SettingsError if librdkafka rejects the settings."""
        self._kafka = kafka
        self._turns = turns
        self._dealer = LaneDealer()
        self._partition_counts: dict[tuple[str, int], int] = {}
        """What each lane has last been told, by topic and lane."""
        self.pollers = {DIRECT: Poller(kafka, self._turns)}

    def look_up(self, topic: str) -> Layout | None:
        """Asks Kafka for a topic's layout, and prepares its lanes; None if Kafka does not say. It blocks."""
        try:
            return self._look_up(topic)
        except (SettingsError, RuntimeError) as error:  # a certificate's file is gone, or no thread is left
            log.debug("cannot open more connections for %s: %s", topic, error)
            return None

    def _look_up(self, topic: str) -> Layout | None:
        # The direct lane so knows the same partitions: no key returns to its old one after the pacing.
        leaders = self.pollers[DIRECT].leaders(topic)
        if not leaders:
            return None
        layout = self._dealer.layout(topic, leaders)
        self._open(set(layout.lanes))
        for lane in set(layout.lanes):  # a lane refuses a message for a partition that it does not know
            if self._partition_counts.get((topic, lane)) != len(leaders):
                self._partition_counts[topic, lane] = len(self.pollers[lane].leaders(topic))
        agree = all(self._partition_counts[topic, lane] == len(leaders) for lane in layout.lanes)
        return layout if agree else None

    def _open(self, lanes: set[int]) -> None:
        for lane in lanes - self.pollers.keys():
            self.pollers = self.pollers | {lane: Poller({**self._kafka, **_OF_LANES}, self._turns)}

    def close(self) -> None:
        """Waits until each poller has delivered or refused its messages."""
        for poller in self.pollers.values():
            poller.close()
