"""Plans the Schema Registry's containers, which share one topic.

In production, the built registry uses the group protocol of Kafka 4, which has no initial rebalance delay.
Setting the brokers' delay to 0 instead would make applications' groups rebalance for each member that starts.
"""

from collections.abc import Mapping, Sequence
from dataclasses import replace

from messaging.components.plan import health_checks, load_balancer, page_proxy, pages, service_logins
from messaging.components.plan.blueprint import Blueprint
from messaging.components.plan.pages import Page
from messaging.components.plan.service import JAVA_TLS, ServicePlan
from messaging.components.plan.topology import Topology
from messaging.config.cluster_settings import round_robin
from messaging.config.hosts import Host
from messaging.config.security import SWITCHED
from messaging.config.settings import Settings
from messaging.conventions import ports
from messaging.conventions.naming import REGISTRY_GROUP_PREFIXES, SCHEMA_REGISTRY, SCHEMAS_TOPIC, numbered
from messaging.security import own_users
from messaging.streams import rights
from messaging.streams.model import StreamEntry
from messaging.streams.rights import AclRule

_HEALTH_PATH = "/subjects"
_SHORTEST_SESSION_MS = 6000
"""Kafka's default of ``group.min.session.timeout.ms``."""
_STORE_TIMEOUT_MS = 8000
"""How long Confluent's registry waits for Kafka, instead of 500 ms. A lost leader is replaced after 4 s."""
_FORWARD_CONNECT_MS = 2000
_FORWARD_READ_MS = 2 * _STORE_TIMEOUT_MS + 1000
"""A write waits for its acknowledgement, and then until it is read back. With the time to connect, this stays
below the 20 s of our client and the 60 s of the load balancer, so the client gets an error code."""
_SHORTEST_START_SECONDS = 300
"""The built registry ends a start that takes longer than this and than ``cluster.readyTimeout``. So a stack
can shorten that timeout for its brokers without replacing its registries."""
_JAAS_FILE = "/etc/messaging/jaas.conf"
_JAAS = f"""\
// Jetty 12, from Confluent's version 8 on, has moved the module.
registry {{
  org.eclipse.jetty.security.jaas.spi.PropertyFileLoginModule sufficient file="{service_logins.JETTY_USERS}";
  org.eclipse.jetty.jaas.spi.PropertyFileLoginModule sufficient file="{service_logins.JETTY_USERS}";
}};
"""
_CONFLUENT_LOGIN = {
    "SCHEMA_REGISTRY_AUTHENTICATION_METHOD": "BASIC",
    "SCHEMA_REGISTRY_AUTHENTICATION_REALM": "registry",
    "SCHEMA_REGISTRY_AUTHENTICATION_ROLES": service_logins.JETTY_ROLE,
    "SCHEMA_REGISTRY_OPTS": f"-Djava.security.auth.login.config={_JAAS_FILE}",
}
"""A follower forwards a write to its leader with the login that the write came with."""
_RULES = (
    *(
        AclRule(own_users.REGISTRY, rights.TOPIC, SCHEMAS_TOPIC, operation, rights.PREFIXED)
        for operation in ("Read", "Write", "Create", "DescribeConfigs")
    ),
    *(
        AclRule(own_users.REGISTRY, rights.GROUP, name, "Read", rights.PREFIXED)
        for name in REGISTRY_GROUP_PREFIXES
    ),
)


def service(settings: Settings, cluster: Topology, _streams: Sequence[StreamEntry] = ()) -> ServicePlan:
    """Returns the Schema Registry service."""
    names = _names(settings)
    hosts = round_robin(
        settings.hosts if cluster.uses_host_addresses else (pages.host(settings),), len(names)
    )
    registries = (
        _registry(name, host, _advertised(name, host, hosts, cluster, settings), cluster, settings)
        for name, host in zip(names, hosts, strict=True)
    )
    return ServicePlan(
        containers=tuple(container for registry in registries for container in _guarded(registry, settings)),
        pages=(Page(port=ports.SCHEMA_REGISTRY, container=names[0], output="schemaRegistryUrl"),),
        rules=_RULES,
    )


def address(settings: Settings, host: Host) -> str:
    """Returns the registry's URL for the platform's own services on a host's Docker network."""
    return f"http://{load_balancer.name(settings, host) or _names(settings)[0]}:{ports.SCHEMA_REGISTRY}"


def _guarded(registry: Blueprint, settings: Settings) -> tuple[Blueprint, ...]:
    """Returns the containers of a registry that asks for the login, or else checks the host name."""
    variables = dict(registry.environment)
    if not settings.images.registry_is_confluent:
        names = {"MESSAGING_HOST_NAMES": pages.names(ports.SCHEMA_REGISTRY, settings).pattern}
        login = {"MESSAGING_HEADER_FILE": service_logins.HEADER}
        return (replace(registry, environment=variables | (login if settings.security.is_closed else names)),)
    if settings.security.is_closed:
        return (replace(registry, environment=variables | _CONFLUENT_LOGIN, files={_JAAS_FILE: _JAAS}),)
    # The proxy takes the name and the port, at which the other registry finds this one, too.
    server = replace(
        registry,
        name=f"{registry.name}-server",
        health=health_checks.http(page_proxy.SERVER_PORT, _HEALTH_PATH, reads_all=True),
        environment={
            "SCHEMA_REGISTRY_HOST_PORT": str(ports.SCHEMA_REGISTRY),
            **variables,
            "SCHEMA_REGISTRY_LISTENERS": f"http://0.0.0.0:{page_proxy.SERVER_PORT}",
        },
    )
    proxy, server = page_proxy.in_front_of(server, registry.name, ports.SCHEMA_REGISTRY, settings)
    return replace(proxy, health=registry.health), server


def _names(settings: Settings) -> list[str]:
    deployment = settings.deployment
    return [
        settings.owner.name(name)
        for name in numbered("schema-registry", deployment.registries, deployment.suffix)
    ]


def _skips_rebalance_delays(settings: Settings) -> bool:
    """Whether the registry's consumers use the group protocol of Kafka 4 (KIP-848).

    Apicurio's registry joins three new consumer groups before it answers. With the classic protocol, each
    of them waits for ``group.initial.rebalance.delay.ms``. Brokers with another image may not offer the new
    one whatever their tag says: after an upgrade from Kafka 3, it is off until the upgrade is finished.
    """
    return (
        not settings.images.registry_is_confluent
        and settings.deployment.rebalance_delay_ms > 0
        and not settings.images.kafka_is_chosen
        and "group.coordinator.rebalance.protocols" not in settings.cluster.kafka_settings
    )


def _advertised(
    name: str, host: Host, hosts: Sequence[Host], cluster: Topology, settings: Settings
) -> dict[str, str]:
    """Returns the variables that tell the other registry where to reach this one.

    Confluent's registries elect a leader, and the follower forwards writes to that address. Across hosts it
    is a port of the follower's own load balancer, which has the route and the certificate for the other host.
    """
    others = [other for other in hosts if other.name != host.name]
    if not others or not settings.images.registry_is_confluent:
        return {"SCHEMA_REGISTRY_HOST_NAME": host.address if cluster.uses_host_addresses else name}
    (other,) = others
    return {
        "SCHEMA_REGISTRY_HOST_NAME": load_balancer.name(settings, other),
        "SCHEMA_REGISTRY_HOST_PORT": str(ports.OTHER_REGISTRY),
    }


def _confluent_timeouts(settings: Settings) -> dict[str, str]:
    """Returns the variables that say how long Confluent's registry waits for Kafka and for its leader."""
    variables = {"SCHEMA_REGISTRY_KAFKASTORE_TIMEOUT_MS": str(_STORE_TIMEOUT_MS)}
    if settings.deployment.registries == 1:
        return variables
    # Only the leader writes. If it dies, another takes over after the shortest session timeout that the
    # brokers allow, instead of 10 s.
    least = int(settings.cluster.kafka_settings.get("group.min.session.timeout.ms", 0))
    session = max(least, _SHORTEST_SESSION_MS)
    return variables | {
        "SCHEMA_REGISTRY_KAFKAGROUP_HEARTBEAT_INTERVAL_MS": str(session // 3),
        "SCHEMA_REGISTRY_KAFKAGROUP_SESSION_TIMEOUT_MS": str(session),
        # By default, a follower that forwards a write to a silent leader waits for a minute.
        "SCHEMA_REGISTRY_LEADER_CONNECT_TIMEOUT_MS": str(_FORWARD_CONNECT_MS),
        "SCHEMA_REGISTRY_LEADER_READ_TIMEOUT_MS": str(_FORWARD_READ_MS),
    }


def _registry(
    name: str, host: Host, advertised: Mapping[str, str], cluster: Topology, settings: Settings
) -> Blueprint:
    heap = settings.schema_registry.heap_mib
    is_confluent = settings.images.registry_is_confluent
    secure = settings.security.step in SWITCHED
    variables = {
        "SCHEMA_REGISTRY_HEAP_OPTS": f"-Xms{heap}m -Xmx{heap}m",
        **advertised,
        "SCHEMA_REGISTRY_KAFKASTORE_BOOTSTRAP_SERVERS": ",".join(
            f"{'SSL' if secure else 'PLAINTEXT'}://{address}" for address in cluster.service_bootstrap
        ),
        "SCHEMA_REGISTRY_KAFKASTORE_TOPIC_REPLICATION_FACTOR": str(settings.deployment.replication_factor),
        "SCHEMA_REGISTRY_LISTENERS": f"http://0.0.0.0:{ports.SCHEMA_REGISTRY}",
        "SCHEMA_REGISTRY_SCHEMA_COMPATIBILITY_LEVEL": "backward",
    }
    if is_confluent:
        variables |= _confluent_timeouts(settings)
    else:
        seconds = max(_SHORTEST_START_SECONDS, settings.cluster.ready_timeout_seconds)
        variables["SCHEMA_REGISTRY_KAFKASTORE_INIT_TIMEOUT_MS"] = str(seconds * 1000)
    if _skips_rebalance_delays(settings):
        variables["SCHEMA_REGISTRY_OPTS"] = "-Dapicurio.kafkasql.consumer.group.protocol=consumer"
    if secure:
        variables |= {f"SCHEMA_REGISTRY_KAFKASTORE_{name}": value for name, value in JAVA_TLS.items()}
    return Blueprint(
        name=name,
        role=SCHEMA_REGISTRY,
        image=settings.images.schema_registry,
        network=cluster.network,
        host=host,
        memory_mib=settings.schema_registry.memory_mib,
        health=health_checks.http(
            ports.SCHEMA_REGISTRY,
            _HEALTH_PATH,
            reads_all=is_confluent,
            header_file=service_logins.HEADER if settings.security.is_closed else "",
        ),
        environment=variables,
        ports={} if settings.load_balancer else pages.published(ports.SCHEMA_REGISTRY, settings),
        user=own_users.REGISTRY if settings.security.is_on else "",
        is_confined=not is_confluent,
        scratch=("/tmp", "/etc/schema-registry"),  # noqa: S108 - inside the container
    )
