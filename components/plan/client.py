"""Plans what an application gets: addresses, environment variables and files."""

from collections.abc import Mapping
from dataclasses import dataclass, field

from messaging.components.plan import haproxy_config, listeners, load_balancer, schema_registry
from messaging.components.plan.platform import PlatformPlan
from messaging.config.existing_cluster import ExistingClusterSettings
from messaging.config.security import SCRAM
from messaging.conventions import ports
from messaging.security import oauth_settings


@dataclass(frozen=True, kw_only=True, slots=True)
class ClientAddresses:
    """The addresses of a cluster and its registry, as seen from one place."""

    servers: str
    registry: str
    protocol: str = "PLAINTEXT"
    mechanism: str = ""
    registry_trust: str = ""
    """The authority of the registry's certificate, if it is not the brokers'."""
    oauth: Mapping[str, str] = field(default_factory=dict)
    """The variables for OAuth, except the application's own client id and secret."""


def inside(plan: PlatformPlan) -> ClientAddresses:
    """Returns the connection from the Docker network of the platform's first host."""
    settings = plan.settings
    offset = listeners.SECURE if settings.security.is_on else 0
    balancer = load_balancer.name(settings, settings.host)
    if settings.other_hosts:
        # Docker cannot resolve the names of brokers on other hosts.
        servers = plan.outputs["bootstrapServers"]
    elif settings.load_balancer:
        # This address stays when brokers are added.
        servers = f"{balancer}:{haproxy_config.INSIDE_PORT + offset}"
    else:
        brokers = plan.topology.lasting_brokers
        servers = ",".join(f"{node.name}:{listeners.CLIENT_PORT + offset}" for node in brokers)
    if not settings.security.has_users:
        registry = schema_registry.address(settings, settings.host)
    elif settings.other_hosts:
        # A configured certificate need not be valid for the load balancer's container.
        registry = outside(plan).registry
    else:
        registry = f"https://{balancer}:{ports.SCHEMA_REGISTRY + offset}"
    return _own(plan, servers, registry)


def network_outputs(plan: PlatformPlan) -> dict[str, str]:
    """Returns the stack's outputs for applications in containers."""
    connection = inside(plan)
    return {
        "network": plan.topology.network,
        "networkBootstrapServers": connection.servers,
        "networkSchemaRegistryUrl": connection.registry,
    }


def outside(plan: PlatformPlan) -> ClientAddresses:
    """Returns the connection from everywhere else."""
    outputs = plan.outputs
    registry = outputs.get("schemaRegistryUrls") or outputs["schemaRegistryUrl"]
    return _own(plan, outputs["bootstrapServers"], registry)


def _own(plan: PlatformPlan, servers: str, registry: str) -> ClientAddresses:
    security = plan.settings.security
    if security.profile == SCRAM and security.is_on:
        return ClientAddresses(
            servers=servers, registry=registry, protocol="SASL_SSL", mechanism="SCRAM-SHA-512"
        )
    return ClientAddresses(
        servers=servers, registry=registry, protocol="SSL" if security.is_on else "PLAINTEXT"
    )


def to_existing(plan: PlatformPlan, existing: ExistingClusterSettings) -> ClientAddresses:
    """Returns the connection to a cluster that somebody else runs, without the platform's own login."""
    login = existing.credentials.librdkafka() if existing.credentials else {}
    registry = plan.settings.registry_access
    return ClientAddresses(
        servers=existing.brokers,
        registry=registry.url if registry else "",
        protocol=login.get("security.protocol", "PLAINTEXT"),
        mechanism=login.get("sasl.mechanism", ""),
        registry_trust=registry.trust if registry else "",
        oauth=_oauth_variables(plan, existing),
    )


def _oauth_variables(plan: PlatformPlan, existing: ExistingClusterSettings) -> dict[str, str]:
    login = existing.oauth.settings() if existing.oauth else {}
    settings = {f"kafka.{name}": value for name, value in login.items() if ".client." not in name}
    registry = plan.settings.registry_access
    if registry and registry.bearer:
        token = oauth_settings.inheriting(registry.bearer)
        settings |= {f"schema.registry.{name}": value for name, value in token.items()}
    return {name.replace(".", "_").upper(): value for name, value in settings.items()}


def variables(connection: ClientAddresses, trust: str, login: Mapping[str, str]) -> dict[str, str]:
    """Returns the variables that both clients read. Those with ``KAFKA_`` are librdkafka's settings."""
    has_registry_login = connection.registry.startswith("https:") and "password" in login
    values = {
        "KAFKA_BOOTSTRAP_SERVERS": connection.servers,
        "KAFKA_SECURITY_PROTOCOL": connection.protocol,
        "KAFKA_SASL_MECHANISM": connection.mechanism,
        "KAFKA_SASL_USERNAME": login.get("username"),
        "KAFKA_SASL_PASSWORD": login.get("password"),
        "KAFKA_SSL_CA_PEM": trust,
        "KAFKA_SSL_CERTIFICATE_PEM": login.get("certificate"),
        "KAFKA_SSL_KEY_PEM": login.get("key"),
        "SCHEMA_REGISTRY_URL": connection.registry,
        "SCHEMA_REGISTRY_SSL_CA_PEM": connection.registry_trust,
        "SCHEMA_REGISTRY_BASIC_AUTH_USER_INFO": has_registry_login
        and "{username}:{password}".format(**login),
        **connection.oauth,
    }
    return {name: value for name, value in values.items() if value}
