"""Keeps a backup with its own cluster when another one answers at some of its brokers' addresses.

An old site meets that if the recovered platform has taken over the address of one of its hosts.
"""

from typing import Any

from messaging.backup.log.brokers import Brokers, Layout
from messaging.kafka.protocol import Address, NodeError


class OwnBrokers(Brokers):
    """Takes the layout from a broker of the cluster `preferred_id`, if one answers."""

    preferred_id = ""
    _has_met_other = False

    def layout(self) -> Layout:
        """Return the topics of the preferred cluster, or else of the one that answers."""
        self._has_met_other = False
        try:
            return super().layout()
        except NodeError:
            if not self._has_met_other:
                raise
        self.preferred_id = ""
        return super().layout()

    def ask(self, broker: Address, request: Any, response: Any) -> Any:
        """Return a broker's answer, unless it names another cluster."""
        answer = super().ask(broker, request, response)
        if self.preferred_id and getattr(answer, "cluster_id", None) not in {None, self.preferred_id}:
            self._has_met_other = True
            raise NodeError(f"{broker} belongs to the cluster {answer.cluster_id}")
        return answer
