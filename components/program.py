"""The Pulumi program: reads the settings and the catalogue, declares the components, exports the outputs."""

from __future__ import annotations

import signal
import sys
from typing import TYPE_CHECKING, Any

import pulumi

from components.access import Rights, Users
from components.container import OtherService
from components.docker_hosts import DockerHosts
from components.event_stream import StreamCatalogue, Target, make_streams
from components.existing_cluster import ExistingCluster
from components.kafka_cluster import KafkaCluster, KafkaClusterArgs
from components.kafka_ui import KafkaUI
from components.load_balancer import LoadBalancer
from components.monitoring import Monitoring
from components.plan import existing_cluster, platform, topology
from components.runtime import policy_check, sdk_tuning
from components.schema_registry import SchemaRegistry
from messaging.config.settings import RegistryAccess, Settings
from messaging.config.settings import load as load_settings
from messaging.errors import MessagingError
from messaging.naming import LOAD_BALANCER, MONITORING, SCHEMA_REGISTRY, UI
from messaging.streams import overruled, rights
from messaging.streams.catalogue import load as load_catalogue

if TYPE_CHECKING:
    from pathlib import Path

    from messaging.config.existing_cluster import ExistingCluster as Cluster
    from messaging.streams.model import Catalogue


def deploy(project: Path) -> None:
    """Declares the platform of a project folder, from its ``schemas/``, stack file and ``.site.yaml``."""
    # Python's own handler would show a traceback when the engine ends the program of a failed deployment.
    signal.signal(signal.SIGINT, signal.SIG_DFL)
    sdk_tuning.tune()
    try:
        settings = load_settings(project)
        catalogue = load_catalogue(project / "schemas")
        policy_check.enforce(project, settings)
        if settings.existing:
            outputs = _existing_cluster(settings, settings.existing, catalogue)
        else:
            outputs = _own_cluster(settings, catalogue)
    except (pulumi.RunError, MessagingError) as error:
        pulumi.log.error(str(error))
        sys.exit(policy_check.ERROR_WAS_SHOWN)
    for name, value in outputs.items():
        pulumi.export(name, value)


def _own_cluster(settings: Settings, catalogue: Catalogue) -> dict[str, Any]:
    """Declares a Kafka cluster with its services and streams, and returns the outputs."""
    for entry in catalogue.entries:
        for setting, value in entry.overruled(settings.environment).items():
            pulumi.log.warn(overruled.message(entry.name, setting, value))
    plan, security = platform.plan(settings, catalogue), settings.security
    users = rights.users(catalogue.entries, security.acting) if security.has_users else {}
    if security.is_on:
        # Imported here: cryptography is slow to load, and only secured platforms need it.
        from components.certificates import Certificates, check_given_certificate

        check_given_certificate(plan)

    streams = StreamCatalogue("streams", catalogue, plan.registry_access)
    hosts = DockerHosts("docker", plan)
    certificates = Certificates("certificates", plan, users, hosts) if security.is_on else None
    files = certificates.files if certificates else []
    balancers = []
    if LOAD_BALANCER in plan.services:
        args = hosts.service(LOAD_BALANCER, *files)
        balancers = LoadBalancer("load-balancer", args, plan.haproxy_configs, hosts.options).ready
    # In proxy mode, the gates reach the brokers only through the load balancer.
    proxies = balancers if topology.is_proxied(settings) else []
    cluster_args = KafkaClusterArgs(
        settings=settings,
        topology=plan.topology,
        nodes=plan.nodes,
        topics=plan.topics,
        depends_on=[*hosts.ready, *files, streams.checked, *proxies],
        certificates=certificates,
        providers=hosts.providers,
    )
    cluster = KafkaCluster("kafka", cluster_args, hosts.options)
    hosts.pin_node_addresses(after=cluster.ready)
    logins = files
    if certificates and security.has_users:
        rules = rights.rules(catalogue.entries, users)
        logins = [*files, *Users("users", cluster, certificates, own=plan.rules, rules=rules).service_acls]
    registry_args = hosts.service(SCHEMA_REGISTRY, *logins, *cluster.started)
    registries = SchemaRegistry("schema-registry", registry_args, hosts.options).containers
    # The UI starts after the brokers, which need the CPU while they start.
    KafkaUI("kafka-ui", hosts.service(UI, *logins, cluster.ready), hosts.options)
    # Monitoring starts last, or it would alert about containers that do not exist yet.
    if MONITORING in plan.services:
        Monitoring(MONITORING, hosts.service(MONITORING, *logins, *registries), hosts.options)
    for role in sorted(plan.services.keys() - {LOAD_BALANCER, SCHEMA_REGISTRY, UI, MONITORING}):
        OtherService(role, hosts.service(role, *logins, *registries), hosts.options)
    target = Target(
        provider=cluster.provider,
        registry=plan.registry_access,
        identity=cluster.identity,
        depends_on=[*registries, *balancers],
        protect_data=settings.level.protect_data,
    )
    make_streams(catalogue, plan.streams, target)
    return plan.outputs | (certificates.exports if certificates else {})


def _existing_cluster(settings: Settings, existing: Cluster, catalogue: Catalogue) -> dict[str, Any]:
    """Declares streams and services for a cluster that somebody else runs, and returns the outputs."""
    plan = existing_cluster.plan(settings, existing, catalogue)
    registry = settings.registry_access or RegistryAccess(url="")

    streams = StreamCatalogue("streams", catalogue, registry, is_external=True)
    cluster = ExistingCluster("kafka", existing, plan, catalogue, after=streams.checked)
    target = Target(
        provider=cluster.provider,
        registry=registry,
        identity=cluster.identity,
        depends_on=[],
        protect_data=settings.level.protect_data,
        adopted=existing.adopted,
        without=existing.without,
    )
    make_streams(catalogue, plan.streams, target)
    if plan.services:
        hosts = DockerHosts("docker", plan)
        if UI in plan.services:
            KafkaUI("kafka-ui", hosts.service(UI, cluster.identity), hosts.options)
        if MONITORING in plan.services:
            Monitoring(MONITORING, hosts.service(MONITORING, cluster.identity), hosts.options)
    if existing.has_rights:
        Rights(
            "rights", cluster, existing, rights.rules(catalogue.entries, rights.users(catalogue.entries, {}))
        )
    return {
        **plan.page_urls,
        "bootstrapServers": existing.brokers,
        **({"schemaRegistryUrl": registry.url} if registry.url else {}),
        "clusterId": cluster.identity.id,
        "topics": [topic.name for topic in plan.topics],
    }
