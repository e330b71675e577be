"""BrokerGuard: goes before its broker does, and does not go while the broker still holds replicas.

It depends on the broker's container, so a removal begins with it; where it fails, the run ends and the broker
stays. Moving replicas away is left to ``messaging rebalance``.
"""

from collections.abc import Mapping
from typing import Any

from components.dynamic.provider import DynamicResource, EmptyProvider, Refusal, addresses, without_traceback
from messaging.kafka import cluster
from messaging.kafka.protocol import NodeError, first
from messaging.text import some


class BrokerGuardProvider(EmptyProvider):
    """Asks the cluster when it is to be deleted."""

    called = "{node}"

    @without_traceback
    def delete(self, _id: str, _props: dict[str, Any]) -> None:
        """Refuses while the broker holds anything, and where nobody can tell."""
        try:
            kept = why_kept({int(_props["broker"]): _props["node"]}, _props)
        except NodeError as error:
            raise Refusal(
                f"{_props['node']} was not removed, because no broker answers which replicas it has: "
                f"{error}. Run `pulumi up` again when the cluster answers"
            ) from None
        if kept:
            raise Refusal(*kept)


class BrokerGuard(DynamicResource, provider=BrokerGuardProvider):
    """Keeps one broker as long as it is needed. Its inputs are what it asks by when it is deleted."""


def why_kept(brokers: Mapping[int, str], props: Mapping[str, Any]) -> list[str]:
    """Why brokers, whose names are told by their ids, have to stay; a NodeError if nobody answers."""
    view = first(addresses(props).values(), lambda one: cluster.look(one, cluster_id=str(props["clusterId"])))
    held = {
        name: [partition.name for partition in view.partitions if id_ in partition.replicas]
        for id_, name in brokers.items()
    }
    return [
        (
            f"{name} still has replicas of {len(partitions)} partitions ({some(partitions)}), which would "
            f"be lost. Move them first: `messaging rebalance --without {name} --execute`, then `pulumi up`"
        )
        for name, partitions in held.items()
        if partitions
    ]
