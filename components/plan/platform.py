"""Plans the whole platform: its Kafka nodes, services and topics."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any

from messaging.components.plan import haproxy_config, kafka_cluster, listeners, services, topology
from messaging.components.plan.blueprint import Blueprint
from messaging.components.plan.broker_properties import JMX_HOST
from messaging.components.plan.haproxy_teams import TeamLogins
from messaging.components.plan.pages import Page, are_behind_balancer
from messaging.components.plan.service import ServicePlan
from messaging.components.plan.topology import Topology
from messaging.config.settings import RegistryAccess, Settings
from messaging.conventions import ports
from messaging.conventions.naming import LOAD_BALANCER, SCHEMA_REGISTRY
from messaging.errors import MessagingError
from messaging.security.credentials import Login
from messaging.streams import age_limit, model, topics
from messaging.streams.model import Catalogue, TopicSpec
from messaging.streams.rights import AclRule
from messaging.texts.phrases import CATALOGUE_FILE, phrase, stack_key


@dataclass(frozen=True, kw_only=True, slots=True)
class PlatformPlan:
    """All containers and topics of a stack, as plain values."""

    settings: Settings
    topology: Topology
    nodes: tuple[Blueprint, ...]
    """The Kafka containers, in the order of the topology's nodes."""
    services: Mapping[str, ServicePlan]
    """The services, by the role of their containers."""
    streams: Mapping[str, tuple[TopicSpec, ...]]
    """The topics of each stream or plain topic, by its name."""

    @property
    def containers(self) -> tuple[Blueprint, ...]:
        """All containers."""
        others = (
            blueprint
            for role, service in self.services.items()
            if role != LOAD_BALANCER
            for blueprint in service.containers
        )
        return (*self.containers_of(LOAD_BALANCER), *self.nodes, *others)

    def containers_of(self, role: str) -> tuple[Blueprint, ...]:
        """Returns a service's containers; none if the platform lacks that service."""
        return self.services[role].containers if role in self.services else ()

    @property
    def pages(self) -> tuple[Page, ...]:
        """All web pages."""
        return tuple(page for service in self.services.values() for page in service.pages)

    @property
    def rules(self) -> tuple[AclRule, ...]:
        """The access rules of the platform's own services."""
        return tuple(rule for service in self.services.values() for rule in service.rules)

    @property
    def topics(self) -> tuple[TopicSpec, ...]:
        """All topics of all streams."""
        return tuple(topic for topics in self.streams.values() for topic in topics)

    @property
    def outputs(self) -> dict[str, Any]:
        """The stack's outputs. Addresses are for clients outside the Docker network."""
        settings = self.settings
        brokers = ",".join(self.topology.external_bootstrap)
        kafka = {"bootstrapServers": brokers}
        if settings.load_balancer:
            port = ports.LOAD_BALANCER + (listeners.SECURE if settings.security.is_on else 0)
            hosts = dict.fromkeys(balancer.host.advertised for balancer in self.containers_of(LOAD_BALANCER))
            addresses = ",".join(f"{host}:{port + settings.port_offset}" for host in hosts)
            kafka = {"bootstrapServers": addresses, "brokers": brokers}
        return {
            **kafka,
            **self.service_outputs,
            **({"schemaRegistryUrls": ",".join(self._registries())} if settings.other_hosts else {}),
            **self.topology.dns_outputs,
            "jmx": ",".join(f"{JMX_HOST}:{node.jmx_port}" for node in self.topology.nodes),
            "clusterId": self.topology.cluster_id,
            "topics": [topic.name for topic in self.topics],
        }

    @property
    def service_outputs(self) -> dict[str, str]:
        """The URLs of the web pages and the services' other addresses, by output name."""
        outputs = {page.output: page.url(self.settings) for page in self.pages if page.output}
        for service in self.services.values():
            outputs |= service.outputs
        return outputs

    @property
    def haproxy_configs(self) -> dict[str, haproxy_config.Config]:
        """The configuration of each load balancer, by container name."""
        return self.haproxy_configs_with(())

    def haproxy_configs_with(self, teams: Sequence[TeamLogins]) -> dict[str, haproxy_config.Config]:
        """Returns the configurations for a platform with these teams."""
        return {
            balancer.name: haproxy_config.render(
                self.settings, self.topology, self.services, balancer.host, teams
            )
            for balancer in self.containers_of(LOAD_BALANCER)
        }

    @property
    def registry_access(self) -> RegistryAccess:
        """How Pulumi reaches the Schema Registry."""
        login = self.login if are_behind_balancer(self.settings) else None
        return self.settings.registry_access or RegistryAccess(
            url=self.own_urls["schemaRegistryUrl"], login=login
        )

    def _registries(self, *, own: bool = False) -> Iterator[str]:
        """Yields each host's registry URL for applications or, with ``own``, for the platform."""
        role = LOAD_BALANCER if are_behind_balancer(self.settings) else SCHEMA_REGISTRY
        (page,) = (page for page in self.pages if page.output == "schemaRegistryUrl")
        for container in self.services[role].fronts:
            yield replace(page, host=container.host).url(self.settings, own=own)

    @property
    def login(self) -> Login:
        """The brokers, one on each host, from which the platform's programs read a client certificate."""
        containers: dict[str, str] = {}
        for node in self.topology.brokers:
            containers.setdefault(node.host.engine, node.name)
        return Login(",".join(containers), ",".join(containers.values()))

    @property
    def own_urls(self) -> dict[str, str]:
        """The URLs of pages for the platform's own programs, by output name.

        On several hosts, the Schema Registry has a comma-separated list.
        """
        pages = (page for page in self.pages if page.output and page.is_for_tools)
        urls = {page.output: page.url(self.settings, own=True) for page in pages}
        if self.settings.other_hosts:
            urls["schemaRegistryUrl"] = ",".join(self._registries(own=True))
        return urls


def plan(settings: Settings, catalogue: Catalogue) -> PlatformPlan:
    """Returns the platform that the settings and the stream catalogue describe."""
    cluster = topology.plan(settings)
    streams = topics.plan(catalogue.entries, settings.environment, promises(settings))
    return PlatformPlan(
        settings=settings,
        topology=cluster,
        nodes=tuple(kafka_cluster.blueprint(node, cluster, settings) for node in cluster.nodes),
        services=services.plan(settings, cluster, catalogue.entries),
        streams=streams,
    )


def refuse_undeclared(adopted: Sequence[str], declared: Sequence[TopicSpec]) -> None:
    """Raises an error if ``kafka.adopt`` names a topic that the catalogue lacks."""
    names = {topic.name for topic in declared}
    if unknown := [name for name in adopted if name not in names]:
        raise MessagingError(
            phrase(
                stack_key("kafka.adopt"),
                " has topics that are not in ",
                CATALOGUE_FILE,
                f": {', '.join(unknown)}. Write their entries first, or take the names out of the list",
            )
        )


def promises(settings: Settings) -> topics.TopicConstraints:
    """Returns the cluster's defaults and limits for topics."""
    deployment = settings.deployment
    largest = settings.cluster.kafka_settings.get("message.max.bytes", model.LARGEST_BYTES)
    tiered_storage = settings.cluster.kafka_settings.get("remote.log.storage.system.enable", "")
    return topics.TopicConstraints(
        brokers=deployment.brokers,
        replication_factor=deployment.replication_factor,
        min_insync_replicas=deployment.min_insync_replicas,
        is_durable=deployment.durable,
        largest_bytes=int(float(largest)),
        defaults=age_limit.of_brokers(settings.cluster.kafka_settings),
        lacks_tiered_storage=tiered_storage.lower() != "true",
    )
