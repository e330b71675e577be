"""Declares the planned services, beside the stack's own cluster or an existing one."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from functools import cache
from typing import TYPE_CHECKING

import pulumi

from messaging.components import device_logins, mosquitto_upgrade
from messaging.components.access import Users
from messaging.components.backup import Backup, Secret
from messaging.components.bridge import Bridge
from messaging.components.canary import Canary
from messaging.components.container import OtherService, ServiceArgs
from messaging.components.docker_hosts import DockerHosts
from messaging.components.existing_cluster import ExistingCluster
from messaging.components.kafka_cluster import KafkaCluster
from messaging.components.kafka_ui import KafkaUI
from messaging.components.monitoring import Monitoring
from messaging.components.plan import pages
from messaging.components.plan.platform import PlatformPlan
from messaging.components.plan.service import ServicePlan
from messaging.components.plan.services import PLANNERS
from messaging.components.runtime import program_end
from messaging.config.keys import CONSOLE
from messaging.conventions import naming, service_table
from messaging.streams.model import StreamEntry

if TYPE_CHECKING:
    from messaging.components.certificates import Certificates


@dataclass(frozen=True, kw_only=True, slots=True)
class Foundation:
    """The parts of a platform that are declared before its services."""

    plan: PlatformPlan
    prefix: str
    hosts: DockerHosts
    cluster: KafkaCluster | ExistingCluster
    kafka_ready: pulumi.Resource
    registries: Sequence[pulumi.Resource] = ()
    """The stack's own Schema Registries, which start after the brokers."""
    logins: Sequence[pulumi.Resource] = ()
    """The services' certificates and ACLs."""
    certificates: Certificates | None = None
    users: Users | None = None
    secrets: Sequence[Secret] = ()
    """The generated secrets of which the backup keeps a copy."""
    streams: Sequence[StreamEntry] = ()
    """Those of the catalogue."""
    final_streams: Callable[[], Sequence[StreamEntry]] | None
    """Returns all streams when a user's program has ended. None if the catalogue has them all."""


def declare_services(base: Foundation) -> None:
    """Declares each planned service, except those that the platform declares with its cluster."""
    for warning in pages.refused_by_browsers(base.plan.pages, base.plan.settings):
        pulumi.log.warn(warning)
    mosquitto_upgrade.prepare(base.plan, base.hosts, base.registries or [base.kafka_ready])
    declared: dict[str, pulumi.Resource | None] = {}
    for role in base.plan.services:
        if role in _DECLARED_WITH_CLUSTER:
            continue
        # Services start last: most use the registry, and monitoring would alert about missing containers.
        args = base.hosts.service(role, *base.logins, *(base.registries or [base.kafka_ready]))
        # In an existing cluster, the canary measures only the streams' topics.
        names_topics = role == naming.CANARY and args.settings.existing is not None
        if base.final_streams and (names_topics or service_table.entry(role).follows_streams):
            args = _follow_streams(role, args, base, base.final_streams)
        declared[role] = _DECLARATIONS.get(role, _containers)(base.prefix + role, args, base)
    _device_logins(declared.get(naming.MQTT), declared.get(naming.BRIDGE), base)


def _device_logins(broker: pulumi.Resource | None, bridge: pulumi.Resource | None, base: Foundation) -> None:
    cluster = base.cluster
    if not (
        isinstance(broker, OtherService)
        and bridge
        and base.certificates
        and isinstance(cluster, KafkaCluster)
    ):
        return

    def patterns() -> dict[str, str]:
        streams = base.final_streams() if base.final_streams else base.streams
        return {stream.name: stream.mqtt_topic for stream in streams if stream.mqtt_topic}

    device_logins.declare(
        base.prefix + naming.MQTT,
        base.hosts.service(naming.MQTT),
        program_end.value_at_end(patterns) if base.final_streams else patterns(),
        broker=broker,
        bridge=bridge,
        cluster=cluster,
        certificates=base.certificates,
    )


def _follow_streams(
    role: str, args: ServiceArgs, base: Foundation, streams: Callable[[], Sequence[StreamEntry]]
) -> ServiceArgs:
    """Plans a service again when the program has ended, for its secret files and its further ACLs."""

    @cache
    def final() -> ServicePlan:
        return PLANNERS[role](args.settings, base.plan.topology, streams()) or args.service

    def final_file(index: int, path: str) -> pulumi.Output[str]:
        return program_end.value_at_end(lambda: final().containers[index].secret_files[path])

    files = {
        blueprint.name: {path: final_file(index, path) for path in blueprint.secret_files}
        for index, blueprint in enumerate(args.service.containers)
    }
    if users := base.users:
        granted = set(args.service.rules)
        program_end.at_end(lambda: users.grant(rule for rule in final().rules if rule not in granted))
    return replace(args, secret_files=files)


def _containers(name: str, args: ServiceArgs, base: Foundation) -> None:
    OtherService(name, args, base.hosts.options)


def _mqtt(name: str, args: ServiceArgs, base: Foundation) -> OtherService:
    # The MQTT broker needs nothing of Kafka, so it boots beside the brokers.
    return OtherService(name, replace(args, depends_on=[*base.hosts.ready, *base.logins]), base.hosts.options)


def _ui(_name: str, args: ServiceArgs, base: Foundation) -> None:
    # The UI starts after the brokers, which need the CPU while they start.
    args = replace(args, depends_on=[*base.hosts.ready, *base.logins, base.kafka_ready])
    page = KafkaUI(f"{base.prefix}kafka-ui", args, base.hosts.options)
    if args.settings.ui_product != CONSOLE:
        return
    if streams := base.final_streams:
        program_end.at_end(lambda: page.declare_owners(streams()))
    else:
        page.declare_owners(base.streams)


def _monitoring(name: str, args: ServiceArgs, base: Foundation) -> None:
    topics: pulumi.Input[Sequence[str]] = [topic.name for topic in base.plan.topics]
    if streams := base.final_streams:
        topics = program_end.value_at_end(lambda: [name for item in streams() for name in item.topic_names])
    Monitoring(name, args, base.hosts.options, topics, base.plan.nodes)


def _canary(name: str, args: ServiceArgs, base: Foundation) -> None:
    # The canary needs no registry, and its topic waits for the cluster.
    args = replace(args, depends_on=[*base.hosts.ready, *base.logins])
    Canary(name, args, base.cluster, base.plan.topology, base.hosts.options)


def _backup(name: str, args: ServiceArgs, base: Foundation) -> None:
    if backup := args.settings.backup:
        Backup(name, backup.store, args, base.hosts.ready, base.hosts.options, base.secrets)


def _bridge(name: str, args: ServiceArgs, base: Foundation) -> Bridge:
    return Bridge(name, args, base.hosts.options)


_DECLARED_WITH_CLUSTER = (naming.LOAD_BALANCER, naming.SCHEMA_REGISTRY)
"""Brokers and streams depend on these."""
_DECLARATIONS: dict[str, Callable[[str, ServiceArgs, Foundation], pulumi.Resource | None]] = {
    naming.UI: _ui,
    naming.MONITORING: _monitoring,
    naming.CANARY: _canary,
    naming.BACKUP: _backup,
    naming.MQTT: _mqtt,
    naming.BRIDGE: _bridge,
}
"""The services with their own component or order. Every other one is an ``OtherService`` that starts last."""
