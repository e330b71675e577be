"""Keeps a backup with its own cluster when another one answers at some of its brokers' addresses.

An old site meets that if the recovered platform has taken over the address of one of its hosts.
"""

from contextlib import suppress

from messaging.admin.cluster import KafkaReader
from messaging.backup.log.brokers import SECONDS, Brokers
from messaging.conventions.cluster_ids import are_of_one_platform
from messaging.kafka.cluster import read_view
from messaging.kafka.model import Metadata
from messaging.kafka.protocol import Address, NodeError


class OwnBrokers(Brokers):
    """Reads from the cluster `preferred_id`, if one of its brokers answers."""

    preferred_id = ""

    def __init__(self, cluster: KafkaReader) -> None:
        super().__init__(cluster)
        self._bootstrap: list[str] = cluster.client["bootstrap.servers"].split(",")

    def layout(self) -> Metadata:
        """Return the topics of the preferred cluster, or else of the one that has most of its addresses."""
        layout = super().layout()
        if layout.cluster_id == self.preferred_id or not are_of_one_platform(
            layout.cluster_id, self.preferred_id
        ):
            return layout
        ids = {server: self._id_at(server) for server in self._bootstrap}
        own = [server for server in ids if ids[server] == self.preferred_id]
        if not own and 2 * [*ids.values()].count(layout.cluster_id) > len(ids):
            return layout
        if own:
            # A client that has reached the other cluster has learnt its brokers, and never comes back.
            self.cluster = KafkaReader(",".join(own), self.cluster.login, call_seconds=SECONDS)
            layout = super().layout()
        if layout.cluster_id != self.preferred_id:
            raise NodeError(
                f"waiting for the brokers of the cluster {self.preferred_id}: the cluster "
                f"{layout.cluster_id} answers at one of their addresses"
            )
        return layout

    def _id_at(self, server: str) -> str:
        host, _, port = server.strip().rpartition(":")
        with suppress(NodeError):
            return read_view(
                Address(host=host.strip("[]"), port=int(port), login=self.cluster.login)
            ).cluster_id
        return ""
