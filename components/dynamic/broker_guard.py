"""BrokerGuard: keeps a node's container when Pulumi's flags skip its drain or its gate.

BrokerDrain normally empties the broker first, but an update with `--target` can skip the drain. The guard
depends on the broker's container, so Pulumi deletes it first. If that fails, the broker stays.

`--replace`, a taint and `--target` replace a container without its gate. But before Pulumi deletes it, it
calls ``diff`` of each resource with the container's id as an input, targeted or not, with that id unknown.
The guard waits there. A `before_delete` hook could do that, too, but `pulumi destroy` would need the program.
"""

from collections.abc import Mapping
from typing import Any, Final

import pulumi

from messaging.components.dynamic import broker_gate
from messaging.components.dynamic.inputs import GateInputs, NodeInCluster
from messaging.components.dynamic.provider import (
    DynamicResource,
    EmptyProvider,
    Refusal,
    addresses,
    without_traceback,
)
from messaging.kafka import cluster
from messaging.kafka.protocol import NodeError, first_answer
from messaging.texts.phrases import phrase
from messaging.texts.text import short_list

CONTAINER_ID: Final = "containerId"
_GATE: Final = "gate"
_TIMEOUT: Final = "timeoutSeconds"


class BrokerGuardProvider(EmptyProvider):
    """Waits before a replacement that no gate has seen; checks on delete that a broker has no replicas."""

    id_format = "{node}"
    # Pulumi stores new inputs even without an update.
    ignored_inputs = (CONTAINER_ID, _GATE, _TIMEOUT)

    @without_traceback
    def changed(self, olds: dict[str, Any], news: dict[str, Any]) -> bool:
        """If the container is about to be replaced without its gate, wait until the node may stop."""
        node = (news["clusterId"], news["node"])
        if pulumi.contains_unknowns(news.get(CONTAINER_ID)) and node not in broker_gate.cleared:
            _wait_in_place_of(news[_GATE], float(news[_TIMEOUT]))
            broker_gate.cleared.add(node)
        return super().changed(olds, news)

    @without_traceback
    def delete(self, _id: str, _props: dict[str, Any]) -> None:
        """Refuse if the broker has replicas, or if no broker answers."""
        if "broker" not in _props:
            return
        try:
            refusals = removal_refusals({int(_props["broker"]): _props["node"]}, _props)
        except NodeError as error:
            raise Refusal(
                f"{_props['node']} was not removed, because its replicas cannot be listed: "
                f"{error}. Run `pulumi up` again when the cluster answers"
            ) from None
        if refusals:
            raise Refusal(*refusals)


class BrokerGuard(DynamicResource, provider=BrokerGuardProvider):
    """Guards one node's container. A controller's guard has no input ``broker``."""


def inputs_from(gate: GateInputs) -> dict[str, Any]:
    """Return the inputs with which a guard can wait in place of this gate."""
    node: NodeInCluster = {
        "node": gate["node"],
        "clusterId": gate["clusterId"],
        "nodes": gate["nodes"],
        "dockerHost": gate["dockerHost"],
    }
    return {_GATE: node, _TIMEOUT: gate[_TIMEOUT]}


def _wait_in_place_of(gate: NodeInCluster, timeout: float) -> None:
    name = gate["node"]
    forced = gate.copy()
    # A gate passes at once if the container is the wanted one.
    forced["nodes"] = [
        {**node, "wanted": "another"} if node["name"] == name else node for node in gate["nodes"]
    ]
    try:
        broker_gate.wait_for_turn(gate, forced, timeout, moves_leaders=False)
    except Refusal as error:
        advice = f"To restart a node without a change, use `messaging restart {name}`."
        raise Refusal(phrase(str(error), "\n", advice)) from None


def removal_refusals(brokers: Mapping[int, str], props: Mapping[str, Any]) -> list[str]:
    """Return why brokers, given as names by id, must stay; raise a NodeError if no broker answers."""
    view = first_answer(
        addresses(props).values(),
        lambda broker: cluster.read_view(broker, cluster_id=str(props["clusterId"])),
    )
    held = {
        name: [partition.name for partition in view.partitions if id_ in partition.replicas]
        for id_, name in brokers.items()
    }
    return [
        f"{name} still has replicas of {len(partitions)} partitions ({short_list(partitions)}), which would "
        f"be lost. Start it if it is stopped, and run `pulumi up` again, which empties it first"
        for name, partitions in held.items()
        if partitions
    ]
