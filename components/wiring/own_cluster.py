"""Wires a platform that runs its own Kafka cluster."""

from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Any

import pulumi

from messaging.components import deployed_changes, deployed_comparison, dns_check, recovery, scaling
from messaging.components.access import Users
from messaging.components.docker_hosts import DockerHosts
from messaging.components.event_stream import StreamCatalogue, StreamTarget, make_streams
from messaging.components.kafka_cluster import KafkaCluster, KafkaClusterArgs
from messaging.components.load_balancer import LoadBalancer
from messaging.components.plan import client, platform, topology
from messaging.components.plan.haproxy_config import Config
from messaging.components.runtime import program_end
from messaging.components.runtime.options import declared_later
from messaging.components.schema_registry import SchemaRegistry
from messaging.components.services import Foundation, declare_services
from messaging.components.transaction_rights import TransactionRights
from messaging.components.wiring.parts import Parts, Scope, cover_later_streams
from messaging.config.settings import Settings
from messaging.conventions.naming import CANARY, LOAD_BALANCER, SCHEMA_REGISTRY
from messaging.streams import overruled, rights
from messaging.streams.model import Catalogue
from messaging.texts.phrases import first_few, with_entry_files

if TYPE_CHECKING:
    from messaging.components.certificates import Certificates


def declare(settings: Settings, catalogue: Catalogue, scope: Scope) -> Parts:
    """Declares a Kafka cluster with its services and streams."""
    wiring = _Wiring(settings, catalogue, scope)
    catalogue_check = wiring.check_catalogue()
    # Networks, certificates and load balancers change before the nodes do. Without a preview, they
    # could lock applications out while a check is still about to refuse the change.
    with declared_later() as (after_checks, checks):
        hosts, certificates = wiring.declare_hosts(after_checks)
        cluster, balancers = wiring.declare_cluster(hosts, certificates, catalogue_check)
        checks += [catalogue_check, cluster.identity]
    hosts.pin_node_addresses(after=cluster.ready)
    users = wiring.declare_users(cluster, certificates)
    registry = wiring.declare_services(hosts, cluster, certificates, users)
    target = wiring.declare_streams(cluster, registry, balancers)

    plan = wiring.plan
    return Parts(
        settings=settings,
        plan=plan,
        cluster=cluster,
        target=target,
        exports=plan.outputs | client.network_outputs(plan) | (certificates.exports if certificates else {}),
        transactions=wiring.transactions,
        hosts=hosts,
        certificates=certificates,
        users=users,
    )


class _Wiring:
    """The plan of one platform, and a method that declares each of its parts."""

    def __init__(self, settings: Settings, catalogue: Catalogue, scope: Scope) -> None:
        self.settings = settings
        self.catalogue = catalogue
        self.scope = scope
        self.prefix = scope.prefix
        self.plan = _checked_plan(settings, catalogue, scope)
        security = settings.security
        services = (*scope.services, *rights.services_in(catalogue))
        self.user_names = (
            rights.users(catalogue.entries, security.acting, services) if security.has_users else {}
        )
        self.transactions = TransactionRights.of_own_cluster(settings, self.user_names.values(), self.prefix)
        if security.is_on:
            # Imported here: cryptography is slow to load, and only secured platforms need it.
            from messaging.components.certificates import check_given_certificate

            check_given_certificate(self.plan, self.prefix)
            dns_check.check_new_names(self.plan.topology, self.prefix)

    def check_catalogue(self) -> pulumi.Resource:
        """Declares the catalogue, and returns the check that refuses a harmful change of its streams."""
        return StreamCatalogue(
            f"{self.prefix}streams",
            self.catalogue,
            self.plan.registry_access,
            kept=deployed_changes.unchanged_registry_containers(self.plan),
            prefix=self.prefix,
            parent=self.scope.parent,
        ).checked

    def declare_hosts(
        self, after_checks: pulumi.Output[list[pulumi.Resource]]
    ) -> tuple[DockerHosts, Certificates | None]:
        """Declares the Docker hosts with their networks and, on a secured platform, their certificates."""
        prefix = self.prefix
        hosts = DockerHosts(f"{prefix}docker", self.plan, self.scope.parent, after_checks)
        if not self.settings.security.is_on:
            return hosts, None
        from messaging.components.certificates import Certificates  # slow to load, as above

        return hosts, Certificates(
            f"{prefix}certificates",
            self.plan,
            self.user_names,
            hosts,
            prefix,
            record=self.transactions.record,
        )

    def declare_cluster(
        self, hosts: DockerHosts, certificates: Certificates | None, catalogue_check: pulumi.Resource
    ) -> tuple[KafkaCluster, Sequence[pulumi.Resource]]:
        """Declares Kafka's nodes and their load balancers. Returns the cluster and the balancers' checks."""
        settings = self.settings
        plan = self.plan
        prefix = self.prefix
        files = certificates.files if certificates else []
        # The load balancer must serve leaving brokers until they are empty.
        after = [*hosts.ready, catalogue_check]
        drain = scaling.drain(
            f"{prefix}kafka", settings, plan.topology, parent=self.scope.parent, after=after
        )
        balancers = []
        if LOAD_BALANCER in plan.services:
            args = hosts.service(LOAD_BALANCER, *files, *([drain] if drain else []))
            configs = _haproxy_configs(plan, self.scope)
            balancers = LoadBalancer(f"{prefix}load-balancer", args, configs, hosts.options).ready
        # In proxy mode, the gates reach the brokers only through the load balancer.
        proxies = balancers if topology.is_proxied(settings) else []
        cluster_args = KafkaClusterArgs(
            settings=settings,
            topology=plan.topology,
            nodes=plan.nodes,
            topics=plan.topics,
            depends_on=[*hosts.ready, *files, catalogue_check, *proxies],
            certificates=certificates,
            providers=hosts.providers,
            drain=drain,
            canary=next(iter(plan.containers_of(CANARY)), None),
            prefix=prefix,
            deleted=self.catalogue.deleted,
        )
        return KafkaCluster(f"{prefix}kafka", cluster_args, hosts.options), balancers

    def declare_users(self, cluster: KafkaCluster, certificates: Certificates | None) -> Users | None:
        """Declares the credentials and ACLs, if the platform has authentication."""
        if not (certificates and self.settings.security.has_users):
            return None
        catalogue = self.catalogue
        wide = self.transactions.wide
        rules = rights.rules(catalogue.entries, self.user_names, catalogue.services, wide=wide)
        self.transactions.warn_of_shared_ids(rules)
        admits_applications = not recovery.keeps_applications_out()
        users = Users(
            f"{self.prefix}users",
            cluster,
            certificates,
            own=self.plan.rules,
            rules=rules if admits_applications else (),
            prefix=self.prefix,
            parent=self.scope.parent,
        )
        if admits_applications:
            cover_later_streams(users, self.user_names, rules, catalogue, self.scope, wide=wide)
        return users

    def declare_services(
        self,
        hosts: DockerHosts,
        cluster: KafkaCluster,
        certificates: Certificates | None,
        users: Users | None,
    ) -> SchemaRegistry:
        """Declares the Schema Registry, which it returns, and then all other services."""
        logins = [*(certificates.files if certificates else ()), *(users.service_acls if users else ())]
        args = hosts.service(SCHEMA_REGISTRY, *logins, *cluster.started)
        registry = SchemaRegistry(f"{self.prefix}schema-registry", args, hosts.options, [cluster.ready])
        declare_services(
            Foundation(
                plan=self.plan,
                prefix=self.prefix,
                hosts=hosts,
                cluster=cluster,
                kafka_ready=cluster.ready,
                registries=registry.containers,
                logins=logins,
                certificates=certificates,
                users=users,
                secrets=certificates.generated if certificates else (),
                streams=self.catalogue.entries,
                final_streams=self.scope.final_streams(self.catalogue),
            )
        )
        return registry

    def declare_streams(
        self, cluster: KafkaCluster, registry: SchemaRegistry, balancers: Sequence[pulumi.Resource]
    ) -> StreamTarget:
        """Declares each stream's topic, dead letter queues and subjects. Returns where further ones go."""
        settings = self.settings
        target = StreamTarget(
            provider=cluster.provider,
            registry=self.plan.registry_access,
            identity=cluster.identity,
            depends_on=[*registry.containers, *registry.healthy[:1], *balancers],
            protect_data=settings.deployment.protect_data,
            adopted=settings.adopted,
            prefix=self.prefix,
            brokers=deployed_comparison.brokers_settings(settings, self.prefix),
            overrides=settings.overrides,
            users=self.user_names,
        )
        make_streams(self.catalogue, self.plan.streams, target, self.scope.parent)
        return target


def _checked_plan(settings: Settings, catalogue: Catalogue, scope: Scope) -> platform.PlatformPlan:
    """Plans the platform. Warns of overruled topic settings, and refuses to adopt undeclared topics."""
    warnings = {
        f"{setting} of {entry.name}": overruled.message(entry.name, setting, value)
        for entry in catalogue.entries
        for setting, value in entry.overruled(settings.environment).items()
    }
    for warning in first_few(warnings):
        pulumi.log.warn(with_entry_files(warning, catalogue.files))
    plan = platform.plan(settings, catalogue)
    if not scope.is_user_program:  # there, Streams may follow, and the program's end checks the names
        platform.refuse_undeclared(settings.adopted, plan.topics)
    return plan


def _haproxy_configs(plan: platform.PlatformPlan, scope: Scope) -> pulumi.Input[Mapping[str, Config]]:
    """Returns HAProxy's configurations. They name the teams, which the program adds later."""
    if not (scope.is_user_program and plan.settings.security.has_users):
        return plan.haproxy_configs
    teams = program_end.value_at_end(lambda: [scope.teams[name].digests for name in sorted(scope.teams)])
    logins: pulumi.Output[list[Any]] = teams.apply(lambda digests: pulumi.Output.all(*digests))
    return logins.apply(plan.haproxy_configs_with)
