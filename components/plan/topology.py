"""Plans the Kafka nodes: their ids, names, hosts and ports.

Every address is known before any container exists, so no container depends on another's output.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace

from messaging.components.plan import listeners
from messaging.config.cluster_settings import round_robin
from messaging.config.hosts import Host, is_loopback
from messaging.config.keys import PROXY
from messaging.config.security import DONE, OPEN, PLAIN, SWITCHED, Security
from messaging.config.settings import Settings
from messaging.conventions import ports
from messaging.conventions.naming import DNS_RECORDS, FIRST_CONTROLLER_ID, numbered

_FEWEST_DURABLE = 3
"""The number of bootstrap brokers in production, which needs three replicas."""
_FEWEST = 2
"""The number of bootstrap brokers elsewhere: two, so that either may be down."""
_EVERYWHERE = {"0.0.0.0", "::"}  # noqa: S104 - only compared
"""The bind addresses that include the loopback address, on which JMX is published."""


@dataclass(frozen=True, kw_only=True, slots=True)
class Node:
    """One process of Kafka: a broker, a controller, or both."""

    id: int
    """Kafka's ``node.id``: brokers from 1, dedicated controllers from :data:`FIRST_CONTROLLER_ID`."""
    name: str
    is_broker: bool
    is_controller: bool
    advertised_host: str
    external_port: int
    """The published port of the EXTERNAL listener; 0 for a dedicated controller."""
    jmx_port: int
    """The same in the container and on the host, because RMI advertises it."""
    rack: str
    host: Host
    peer_port: int = 0
    """The port of the inter-broker listener between hosts; 0 on a single host."""
    voter_port: int = 0
    """The port of the controller listener between hosts; 0 on a single host."""

    @property
    def operator_host(self) -> str:
        """Where the platform's own programs reach it. A host's name may lead to a former site."""
        is_host_name = self.advertised_host == self.host.advertised_host
        return self.host.address if is_host_name else self.advertised_host

    def published(self, above: int) -> str:
        """Returns a broker's published address, with ``above`` added to the plaintext port."""
        host = self.operator_host if above == listeners.OPERATOR else self.advertised_host
        return f"{host}:{self.external_port + above}"


@dataclass(frozen=True, kw_only=True, slots=True)
class Topology:
    """All Kafka nodes of a cluster."""

    cluster_id: str
    network: str
    """The name of the Docker network, which is also the platform's name."""
    nodes: tuple[Node, ...]
    """In the order of a rolling restart: dedicated controllers first, then brokers."""
    security: Security = OPEN
    hosts_step: str = PLAIN
    """The step of the transition to listeners between hosts. It has the same steps as security."""
    fewest_brokers: int = _FEWEST_DURABLE
    """How many brokers the services bootstrap from. Only development may have fewer."""
    dns_records: Mapping[str, str] = field(default_factory=dict)
    """The address that each host's DNS name must have."""

    @property
    def lasting_brokers(self) -> tuple[Node, ...]:
        """The first brokers, which every cluster of several brokers keeps. Services bootstrap from these."""
        return self.brokers[: self.fewest_brokers]

    def may_leave(self, node: Node) -> bool:
        """Returns whether lowering ``cluster.brokers`` can remove this node."""
        staying = self.lasting_brokers if self.fewest_brokers == _FEWEST_DURABLE else self.brokers[:1]
        return not node.is_controller and node not in staying

    @property
    def brokers(self) -> tuple[Node, ...]:
        """The nodes that store topics."""
        return tuple(node for node in self.nodes if node.is_broker)

    @property
    def controllers(self) -> tuple[Node, ...]:
        """The members of the quorum."""
        return tuple(node for node in self.nodes if node.is_controller)

    @property
    def voters(self) -> tuple[str, ...]:
        """The members of the quorum, each as ``id@host:port``."""
        usual = listeners.CONTROLLER_PORT
        return tuple(
            f"{node.id}@{node.name}:"
            f"{self._tls_offset + (node.voter_port if self.uses_host_addresses else usual)}"
            for node in self.controllers
        )

    @property
    def external_bootstrap(self) -> tuple[str, ...]:
        """The brokers' own addresses for clients outside the Docker network."""
        return self.published(listeners.SECURE if self.security.is_on else 0)

    @property
    def dns_outputs(self) -> dict[str, dict[str, str]]:
        """The output with the DNS records; none for a platform without names."""
        return {DNS_RECORDS: dict(self.dns_records)} if self.dns_records else {}

    @property
    def service_bootstrap(self) -> tuple[str, ...]:
        """The bootstrap servers for the platform's own services."""
        if self.uses_host_addresses:  # there is no Docker network over all hosts
            return self.published(listeners.OPERATOR if self._tls_offset else 0)[: self.fewest_brokers]
        if not self._tls_offset:
            return tuple(f"{node.name}:{listeners.CLIENT_PORT}" for node in self.lasting_brokers)
        return tuple(
            f"{node.name}:{(node.peer_port or listeners.INTERNAL_PORT) + self._tls_offset}"
            for node in self.lasting_brokers
        )

    @property
    def has_several_hosts(self) -> bool:
        """Whether the platform runs on several hosts, or has begun to move to them."""
        return self.hosts_step != PLAIN

    @property
    def uses_host_addresses(self) -> bool:
        """Whether nodes and services find brokers by their hosts' addresses."""
        return self.hosts_step in SWITCHED

    @property
    def _tls_offset(self) -> int:
        """The offset of the ports in use from the plaintext ports."""
        return listeners.SECURE if self.security.step in SWITCHED else 0

    def listeners_of(self, node: Node) -> tuple[listeners.Listener, ...]:
        """Returns the listeners that a node would have as both broker and controller."""
        if not self.has_several_hosts:
            return listeners.listeners(self.security)
        return tuple(listeners.between_hosts(self.security, self.hosts_step, node.peer_port, node.voter_port))

    def published(self, above: int) -> tuple[str, ...]:
        """Returns the brokers' published addresses, with ``above`` added to each plaintext port."""
        return tuple(node.published(above) for node in self.brokers)


def plan(settings: Settings) -> Topology:
    """Returns the nodes that the settings describe."""
    nodes = [*_controllers(settings)]
    for broker in _brokers(settings):
        nodes.append(_off_taken_ports(broker, nodes, settings))
    return Topology(
        cluster_id=settings.owner.cluster_id(),
        network=settings.owner.name(f"iot-platform-{settings.environment}"),
        nodes=tuple(nodes),
        security=settings.security,
        hosts_step=settings.hosts_step,
        fewest_brokers=_FEWEST_DURABLE if settings.deployment.durable else _FEWEST,
        dns_records={host.advertised: host.address for host in settings.hosts if host.has_dns_name},
    )


def is_proxied(settings: Settings) -> bool:
    """Returns whether all traffic of clients outside the Docker network goes through the load balancer."""
    return settings.load_balancer is not None and settings.load_balancer.mode == PROXY


def _brokers(settings: Settings) -> Iterator[Node]:
    """Yields the brokers. The first ones are also controllers, so adding brokers keeps the quorum."""
    deployment = settings.deployment
    offset = settings.port_offset
    proxied = is_proxied(settings)
    voters = 0 if settings.cluster.dedicated else deployment.controllers
    names = [*numbered("kafka", deployment.brokers, deployment.suffix)]
    for count in (1, 2):
        if (
            settings.owner.name(first := numbered("kafka", count, deployment.suffix)[0])
            == settings.first_broker
        ):
            names[0] = first
    for number, (name, address) in enumerate(zip(names, settings.cluster.addresses, strict=True), start=1):
        yield Node(
            id=number,
            name=settings.owner.name(name),
            is_broker=True,
            is_controller=number <= voters,
            advertised_host=address.advertised_host,
            external_port=(ports.FIRST_PROXIED + number - 1 if proxied else address.port) + offset,
            jmx_port=address.jmx_port + offset,
            rack=address.rack,
            host=address.host if settings.other_hosts else settings.host,
            **_between_hosts(number, settings),
        )


def _off_taken_ports(broker: Node, earlier: Sequence[Node], settings: Settings) -> Node:
    """Moves a broker's default ports if an earlier node on its host has them for JMX.

    Only a real collision moves a port: deployed brokers have the same numbers where they do not collide.
    """
    address = settings.cluster.addresses[broker.id - 1]
    taken = {node.jmx_port for node in earlier if node.host.name == broker.host.name}
    if broker.jmx_port in taken and not address.is_jmx_port_chosen:
        broker = replace(broker, jmx_port=broker.jmx_port + ports.JMX_DETOUR)
    if address.is_port_chosen or address.port < ports.FIRST_JMX or is_proxied(settings):
        return broker
    bound = broker.host.bind_address
    is_beside_jmx = settings.security.step != DONE and (is_loopback(bound) or bound in _EVERYWHERE)
    detour = broker.external_port + ports.BROKER_DETOUR
    # The port stays when the collision ends, as it does once a secured cluster closes its plaintext ports.
    has_moved = settings.cluster.deployed_ports.get(broker.name) in {detour, detour + listeners.OPERATOR}
    if has_moved or (is_beside_jmx and broker.external_port in taken):
        return replace(broker, external_port=detour)
    return broker


def _controllers(settings: Settings) -> Iterator[Node]:
    """Yields the dedicated controllers."""
    deployment = settings.deployment
    count = deployment.controllers if settings.cluster.dedicated else 0
    hosts = (
        round_robin(settings.hosts, count)
        if settings.hosts_step in (PLAIN, DONE)
        else [settings.host] * count
    )
    names = numbered("kafka-controller", count, deployment.suffix)
    for number, (name, host) in enumerate(zip(names, hosts, strict=True)):
        yield Node(
            id=FIRST_CONTROLLER_ID + number,
            name=settings.owner.name(name),
            is_broker=False,
            is_controller=True,
            advertised_host=host.address,
            external_port=0,
            jmx_port=ports.FIRST_CONTROLLER_JMX + number + settings.port_offset,
            rack="",
            host=host,
            **_between_hosts(ports.MOST_BROKERS + 1 + number, settings),
        )


def _between_hosts(number: int, settings: Settings) -> dict[str, int]:
    """Returns the ports at which other hosts reach a node; none on a single host."""
    if not settings.has_several_hosts:
        return {}
    offset = number - 1 + settings.port_offset
    return {"peer_port": ports.FIRST_PEER + offset, "voter_port": ports.FIRST_VOTER + offset}
