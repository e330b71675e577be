"""The messaging platform: settings to components to outputs."""

import signal
import sys
from pathlib import Path

import pulumi

from components import existing_cluster, policy_check, sdk_tuning
from components.container import ServiceArgs
from components.docker_hosts import DockerHosts
from components.event_stream import StreamCatalogue, make_streams
from components.kafka_cluster import KafkaCluster, KafkaClusterArgs, Users
from components.plan import haproxy_config, pages, platform, topology
from components.plan.listeners import OPERATOR
from components.schema_registry import SchemaRegistry
from components.services import KafkaUI, LoadBalancer, Monitoring, OtherService
from components.target import Target
from messaging.config import settings as configuration
from messaging.errors import MessagingError
from messaging.naming import LOAD_BALANCER, MONITORING, SCHEMA_REGISTRY, UI
from messaging.streams import catalogue, overruled, rights
from messaging.streams.model import Catalogue

_IN_THEIR_PLACE = (LOAD_BALANCER, SCHEMA_REGISTRY, UI)
"""Services that others wait for, or that begin earlier than the rest."""


def deploy(project: Path) -> None:
    """Declares the platform of a project's folder: its ``schemas/``, its stack's file, its ``.site.yaml``."""
    try:
        _declare(project)
    except (pulumi.RunError, MessagingError) as error:
        pulumi.log.error(str(error))
        sys.exit(policy_check.ERROR_WAS_SHOWN)


def _plan(settings: configuration.Settings, wanted: Catalogue) -> platform.Platform:
    """Plans the platform, and warns of values in the catalogue that have no effect."""
    for entry in wanted.entries:
        for setting, value in entry.overruled(settings.environment).items():
            pulumi.log.warn(overruled.message(entry.name, setting, value))
    return platform.plan(settings, wanted)


def _declare(project: Path) -> None:
    # Python's own handler would show a traceback when the engine ends the program of a failed deployment.
    signal.signal(signal.SIGINT, signal.SIG_DFL)
    sdk_tuning.tune()
    settings = configuration.load(project)
    security = settings.security
    wanted = catalogue.load(project / "schemas")
    policy_check.enforce(project, settings)
    if settings.existing:
        existing_cluster.declare(settings, settings.existing, wanted)
        return
    planned = _plan(settings, wanted)
    users = rights.users(wanted.entries, security.acting) if security.has_users else {}
    if security.is_on:
        # Imported here: cryptography takes long to load, and most platforms are open.
        from components.certificates import Certificates, refuse_unusable

        refuse_unusable(planned)

    access = settings.registry_access or configuration.RegistryAccess(
        url=planned.own_urls["schemaRegistryUrl"],
        login=planned.login if pages.are_behind_balancer(settings) else None,
    )
    streams = StreamCatalogue("streams", wanted, access)
    hosts = DockerHosts("docker", planned)
    providers = hosts.providers
    on_host = pulumi.ResourceOptions(providers=[providers[settings.host.name]])
    certificates, before = None, hosts.ready
    if security.is_on:
        certificates = Certificates("certificates", planned, users, providers, on_host)
        before += certificates.files

    def service(role: str, *needed: pulumi.Resource) -> ServiceArgs:
        return ServiceArgs(planned.services[role], settings, [*before, *needed], providers)

    balancers = []
    if LOAD_BALANCER in planned.services:
        configs = {
            balancer.name: haproxy_config.render(planned, balancer.host)
            for balancer in planned.containers_of(LOAD_BALANCER)
        }
        balancers = LoadBalancer("load-balancer", service(LOAD_BALANCER), configs, on_host).ready
    # In proxy mode, whoever waits for brokers reaches them through the load balancer alone.
    in_the_way = balancers if topology.is_proxied(settings) else []
    cluster_args = KafkaClusterArgs(
        settings=settings,
        topology=planned.topology,
        nodes=planned.nodes,
        topics=planned.topics,
        depends_on=[*before, streams.checked, *in_the_way],
        certificates=certificates,
        providers=providers,
    )
    cluster = KafkaCluster("kafka", cluster_args, on_host)
    hosts.settle(planned.topology, cluster.ready)
    if certificates and security.has_users:
        inside = pulumi.ResourceOptions(providers=[cluster.provider])
        rules = rights.rules(wanted.entries, users)
        own = planned.rules
        before += Users("users", cluster, certificates, own=own, rules=rules, opts=inside).of_services
        pulumi.export("logins", certificates.logins)
        pulumi.export("operatorPassword", certificates.password)
    registry = SchemaRegistry("schema-registry", service(SCHEMA_REGISTRY, *cluster.started), on_host)
    # Nothing waits for it, and brokers that start need the processors.
    KafkaUI("kafka-ui", service(UI, cluster.ready), on_host)
    # Monitoring that watched from the beginning would alert because of what is not there yet.
    for role in planned.services:
        if role not in _IN_THEIR_PLACE:
            component = Monitoring if role == MONITORING else OtherService
            component(role, service(role, *registry.containers), on_host)
    target = Target(
        provider=cluster.provider,
        registry=access,
        identity=cluster.identity,
        depends_on=[*registry.containers, *balancers],
        protect_data=settings.level.protect_data,
    )
    make_streams(wanted, planned.streams, target)
    for output, value in planned.outputs.items():
        pulumi.export(output, value)
    if certificates:
        servers = ",".join(
            f"{node.advertised_host}:{node.external_port + OPERATOR}" for node in planned.topology.brokers
        )
        pulumi.export("authorities", certificates.trust)
        pulumi.export("operators", {"servers": servers, **planned.login.inputs, **planned.own_urls})
