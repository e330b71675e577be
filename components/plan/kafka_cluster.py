"""Plans the container of each Kafka node."""

from messaging.components.plan import broker_properties, health_checks, hosts_file, listeners, topology
from messaging.components.plan.blueprint import Blueprint
from messaging.components.plan.topology import Node, Topology
from messaging.config.hosts import is_loopback
from messaging.config.keys import LOCAL
from messaging.config.security import DONE
from messaging.config.settings import Settings
from messaging.conventions.naming import BROKER, CONTROLLER, data_volume
from messaging.security import own_users


def blueprint(node: Node, cluster: Topology, settings: Settings) -> Blueprint:
    """Returns the blueprint of a broker or controller."""
    proxied = topology.is_proxied(settings)
    published = {
        listener.port: node.external_port + listener.outside
        for listener in cluster.listeners_of(node)
        if listener.outside is not None
        and node.is_broker
        # In proxy mode, clients go through the load balancer; operators still reach brokers directly.
        and (listener.outside == listeners.OPERATOR or not proxied)
    }
    published |= {
        listener.port: listener.port
        for listener in cluster.listeners_of(node)
        if listener.between_hosts and (node.is_controller if listener.of_controllers else node.is_broker)
    }
    jmx = {node.jmx_port: node.jmx_port}
    # JMX is not encrypted and advertises localhost, so it is published on loopback only.
    is_open = not is_loopback(node.host.bind_address)
    folder = settings.cluster.folder_of(node.id, node.host)
    return Blueprint(
        name=node.name,
        role=BROKER if node.is_broker else CONTROLLER,
        image=settings.images.kafka,
        network=cluster.network,
        host=node.host,
        memory_mib=(settings.cluster.kafka if node.is_broker else settings.cluster.controller).memory_mib,
        cpus=settings.deployment.cpus,
        health=_health(node, cluster),
        environment=broker_properties.environment(node, cluster, settings),
        command=broker_properties.start_command(node, cluster, settings),
        ports=published if is_open else published | jmx,
        local_ports=jmx if is_open else {},
        names_volume=hosts_file.volume(cluster) if cluster.has_several_hosts else "",
        open_files=settings.deployment.open_files,
        data_volume=data_volume(node.name),
        data_folder=broker_properties.DATA_FOLDER,
        data_path=folder and f"{folder}/{data_volume(node.name)}",
        user=own_users.NODE if settings.security.is_on else "",
        is_confined=settings.images.source == LOCAL,
        scratch=("/tmp", "/etc/kafka"),  # noqa: S108 - inside the container
    )


def _health(node: Node, cluster: Topology) -> tuple[str, ...]:
    security = cluster.security
    if security.step == DONE or (node.is_broker and security.is_on):
        return health_checks.kafka(listeners.HEALTH_PORT)
    if node.is_broker:
        return health_checks.kafka(node.peer_port or listeners.INTERNAL_PORT)
    return health_checks.kafka(node.voter_port or listeners.CONTROLLER_PORT)
