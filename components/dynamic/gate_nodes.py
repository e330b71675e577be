"""Reads the nodes from a gate's inputs, and finds them on their old and new Docker engines."""

from typing import Final

from messaging.cluster import observe, roll
from messaging.components.dynamic.inputs import NodeInCluster
from messaging.components.dynamic.provider import addresses
from messaging.kafka.protocol import Address

MOVES_FROM: Final = "movesFrom"


def facts_of(olds: NodeInCluster, news: NodeInCluster) -> dict[str, roll.NodeFacts]:
    """Return the facts about each node, from Kafka and from the node's Docker engine."""
    engines = engines_of(olds, news)
    containers = observe.containers(engines)
    candidates = observe.candidate_addresses(addresses_by_name(news), containers)
    return observe.facts(candidates, containers, engines, cluster_id=str(news["clusterId"]))


def former_engine(olds: NodeInCluster, news: NodeInCluster) -> str | None:
    """Return the Docker engine that the node leaves for another one; None if it stays."""

    def is_on(engine: str) -> bool:
        container = observe.containers({news["node"]: (engine,)})[news["node"]]
        return container is not None and container.state != roll.MISSING

    # The only engine of a stack cannot change, but its address may differ between operators.
    if not olds or not any("dockerHost" in node for node in (*olds["nodes"], *news["nodes"])):
        return None
    is_changed = olds["dockerHost"] != news["dockerHost"]
    if not (is_changed or MOVES_FROM in olds) or is_on(news["dockerHost"]):
        return None
    if MOVES_FROM in olds and is_on(olds[MOVES_FROM]):
        return str(olds[MOVES_FROM])  # an earlier update passed the gate, and then failed
    return str(olds["dockerHost"]) if is_changed else None


def nodes_of(props: NodeInCluster) -> list[roll.RollNode]:
    """Return all nodes as they are declared."""
    return [
        roll.RollNode(
            id=int(node["id"]),
            name=node["name"],
            broker=node["broker"],
            voter=node["voter"],
            wanted=node["wanted"],
            cpus=node["cpus"],
        )
        for node in props["nodes"]
    ]


def own_node(props: NodeInCluster) -> roll.RollNode:
    """Return the gate's own node."""
    return next(node for node in nodes_of(props) if node.name == props["node"])


def engines_of(olds: NodeInCluster | None, news: NodeInCluster) -> dict[str, tuple[str, ...]]:
    """The Docker engines on which each node may be: where it is wanted, and where it was before."""

    def by_node(props: NodeInCluster) -> dict[str, str]:
        return {node["name"]: str(node.get("dockerHost", props["dockerHost"])) for node in props["nodes"]}

    before = by_node(olds) if olds else {}
    if MOVES_FROM in news:
        before[news["node"]] = news[MOVES_FROM]
    return {
        name: tuple(dict.fromkeys((engine, before.get(name, engine))))
        for name, engine in by_node(news).items()
    }


def addresses_by_name(props: NodeInCluster) -> dict[str, Address]:
    """Return the brokers' declared addresses, by name."""
    names = {int(node["id"]): str(node["name"]) for node in props["nodes"]}
    return {names[broker]: address for broker, address in addresses(props).items()}
