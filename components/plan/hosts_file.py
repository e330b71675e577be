"""On which host each Kafka node is found, as a file for Java. Pure.

Controllers are called by name, wherever they are, so no node's settings change when one moves. While nodes
may move, each file has all hosts for every node, the right one first: as its port is its own, one that is yet
to move is found, too. After that it has only the right one, for a host that is lost does not refuse a
connection, and whoever tries it waits.
"""

from components.plan.blueprint import NAMES_FOLDER
from components.plan.topology import Node, Topology
from messaging.config.hosts import Host


def volume(cluster: Topology) -> str:
    """What the volume with the files is called, on each host."""
    return f"{cluster.network}-names"


def path(node: Node) -> str:
    """Where a node finds its file."""
    return f"{NAMES_FOLDER}/{node.name}"


def files(cluster: Topology, hosts: tuple[Host, ...] = ()) -> dict[str, str]:
    """The file of each node, by name, with all of these hosts for nodes that may still be there.

    The node itself is at home, whatever happens to its Docker engine.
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
