"""Builds the hosts file in which a Kafka node's JVM looks up the other nodes.

Controllers are addressed by name, so no node's settings change when one moves. While nodes move, the file
lists every host for each node, the target first; ports are unique, so a node that has not moved yet is found,
too. Afterwards it lists only the node's host, because a connection to a lost host waits for a timeout.
"""

from messaging.components.plan.blueprint import NAMES_FOLDER
from messaging.components.plan.topology import Node, Topology
from messaging.config.hosts import Host


def volume(cluster: Topology) -> str:
    """Returns the name of the volume that holds the files on each host."""
    return f"{cluster.network}-names"


def path(node: Node) -> str:
    """Returns the path of a node's file in its container."""
    return f"{NAMES_FOLDER}/{node.name}"


def files(cluster: Topology, hosts: tuple[Host, ...] = ()) -> dict[str, str]:
    """Returns each node's file, by node name. ``hosts`` are listed for nodes that may not have moved yet.

    A node's own name is always 127.0.0.1.
    """
    return {node.name: _file(node, cluster, hosts) for node in cluster.nodes}


def _file(reader: Node, cluster: Topology, hosts: tuple[Host, ...]) -> str:
    lines = [f"127.0.0.1 {reader.name} localhost"]
    for node in cluster.nodes:
        if node.name == reader.name:
            continue
        others = (host.address for host in hosts if host != node.host)
        lines += [f"{address} {node.name}" for address in (node.host.address, *others)]
    return "\n".join(lines) + "\n"
