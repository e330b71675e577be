"""Declares the resources for adding and removing brokers: replica moves and retained volumes."""

from typing import TYPE_CHECKING

import pulumi

from messaging.components.dynamic.kept_volumes import KeptVolumes
from messaging.components.dynamic.scaling import LAST_CHANGE, BrokerDrain, Rebalance
from messaging.components.plan.listeners import OPERATOR
from messaging.config.security import SWITCHED
from messaging.conventions.naming import BROKER, DATA

if TYPE_CHECKING:
    from collections.abc import Sequence

    from messaging.components.dynamic.inputs import CountChange, PlacedBroker, ScalingInputs
    from messaging.components.plan.topology import Node, Topology
    from messaging.config.settings import Settings

_MIB = 1024 * 1024


def drain(
    name: str,
    settings: Settings,
    topology: Topology,
    *,
    parent: pulumi.Resource | None,
    after: Sequence[pulumi.Resource],
) -> BrokerDrain | None:
    """Declares the drain of brokers above ``cluster.brokers``. None if there has always been one broker."""
    if len(topology.brokers) == 1 and not settings.had_several_brokers:
        return None
    options = pulumi.ResourceOptions(parent=parent, depends_on=after)
    return BrokerDrain(f"{name}-drain", _inputs(settings, topology, None), options)


def rebalance(
    name: str, settings: Settings, topology: Topology, drained: BrokerDrain, opts: pulumi.ResourceOptions
) -> Rebalance:
    """Declares the rebalance that moves replicas to new brokers."""
    inputs = _inputs(settings, topology, getattr(drained, LAST_CHANGE))
    return Rebalance(f"{name}-rebalance", inputs, opts)


def _placed(node: Node, settings: Settings) -> PlacedBroker:
    broker: PlacedBroker = {
        "id": node.id,
        "name": node.name,
        "host": node.operator_host,
        "port": node.external_port,
        "rack": node.rack,
        "dockerHost": node.host.engine,
    }
    if settings.security.step in SWITCHED:
        broker["port"] += OPERATOR
        broker["login"] = {"dockerHost": node.host.engine, "container": node.name}
    return broker


def _inputs(settings: Settings, topology: Topology, last_change: CountChange | None) -> ScalingInputs:
    return {
        "count": len(topology.brokers),
        "clusterId": topology.cluster_id,
        "nodes": [_placed(node, settings) for node in topology.brokers],
        "engines": [host.engine for host in settings.hosts],
        "labels": settings.owner.labels(BROKER),
        "moves": settings.cluster.moves_replicas,
        "rate": settings.cluster.move_rate_mib * _MIB,
        "timeoutSeconds": settings.cluster.ready_timeout_seconds,
        LAST_CHANGE: last_change,
    }


def kept_volumes(name: str, settings: Settings, topology: Topology, parent: pulumi.Resource) -> KeptVolumes:
    """Declares the resource that deletes the brokers' retained volumes when the cluster is destroyed."""
    protect = settings.deployment.protect_data
    inputs = {
        "prefix": settings.owner.name(f"kafka{settings.deployment.suffix}-"),
        "firstBroker": 1 + sum(not topology.may_leave(node) for node in topology.brokers),
        "engines": [host.engine for host in settings.hosts],
        "labels": settings.owner.labels(DATA),
        # In production on several hosts, every node's volume stays.
        "removes": not (protect and settings.host.name),
    }
    return KeptVolumes(f"{name}-kept-volumes", inputs, pulumi.ResourceOptions(parent=parent, protect=protect))
