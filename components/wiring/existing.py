"""Wires a platform on a Kafka cluster that somebody else runs."""

from messaging.components.access import Rights
from messaging.components.docker_hosts import DockerHosts
from messaging.components.event_stream import StreamCatalogue, StreamTarget, make_streams
from messaging.components.existing_cluster import ExistingCluster
from messaging.components.plan import existing_cluster
from messaging.components.services import Foundation, declare_services
from messaging.components.transaction_rights import TransactionRights
from messaging.components.wiring.parts import Parts, Scope, cover_later_streams
from messaging.config.existing_cluster import ExistingClusterSettings
from messaging.config.settings import RegistryAccess, Settings
from messaging.streams import rights
from messaging.streams.model import Catalogue


def declare(
    settings: Settings, existing: ExistingClusterSettings, catalogue: Catalogue, scope: Scope
) -> Parts:
    """Declares streams and services for a cluster that somebody else runs."""
    prefix = scope.prefix
    parent = scope.parent
    plan = existing_cluster.plan(settings, existing, catalogue, has_more_streams=scope.is_user_program)
    registry = settings.registry_access or RegistryAccess(url="")

    streams = StreamCatalogue(
        f"{prefix}streams", catalogue, registry, is_external=True, prefix=prefix, parent=parent
    )
    cluster = ExistingCluster(
        f"{prefix}kafka", existing, plan, catalogue, after=streams.checked, parent=parent, prefix=prefix
    )
    target = StreamTarget(
        provider=cluster.provider,
        registry=registry,
        identity=cluster.identity,
        depends_on=[],
        protect_data=settings.deployment.protect_data,
        adopted=existing.adopted,
        without=existing.without,
        prefix=prefix,
    )
    make_streams(catalogue, plan.streams, target, parent)
    hosts = None
    if plan.services:
        hosts = DockerHosts(f"{prefix}docker", plan, parent)
        declare_services(
            Foundation(
                plan=plan,
                prefix=prefix,
                hosts=hosts,
                cluster=cluster,
                kafka_ready=cluster.identity,
                streams=catalogue.entries,
                final_streams=scope.final_streams(catalogue),
            )
        )
    acls = None
    transactions = TransactionRights.of_existing_cluster(settings)
    if existing.has_rights:
        users = {service: service for service in rights.services_in(catalogue)}
        rules = rights.rules(catalogue.entries, users, catalogue.services, wide=transactions.wide)
        transactions.warn_of_shared_ids(rules)
        acls = Rights(f"{prefix}rights", cluster, existing, rules, prefix, platform=parent)
        cover_later_streams(acls, users, rules, catalogue, scope, wide=transactions.wide)
    exports = {
        **plan.service_outputs,
        "bootstrapServers": existing.brokers,
        **({"schemaRegistryUrl": registry.url} if registry.url else {}),
        "clusterId": cluster.identity.id,
        "topics": [topic.name for topic in plan.topics],
    }
    return Parts(
        settings=settings,
        plan=plan,
        cluster=cluster,
        target=target,
        exports=exports,
        transactions=transactions,
        hosts=hosts,
        rights=acls,
    )
