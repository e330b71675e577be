"""KafkaPlatform: a Kafka cluster and all its services as one component."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING, Any, Self, Unpack, overload

import pulumi

from components import deployed_changes, deployed_comparison, platform_arguments, recovery, scaling
from components.access import Rights, Users
from components.declarations import Applications, Declarations
from components.docker_hosts import DockerHosts
from components.dynamic.existing import login_inputs
from components.dynamic.haproxy import LoadBalancerConfig
from components.dynamic.provider import platforms
from components.dynamic.stopped import KEPT
from components.dynamic.stream_check import KEPT_BROKERS
from components.event_stream import StreamCatalogue, StreamTarget, make_streams
from components.existing_cluster import ExistingCluster
from components.kafka_cluster import KafkaCluster, KafkaClusterArgs
from components.load_balancer import LoadBalancer
from components.plan import client, existing_cluster, platform, topology
from components.plan.haproxy_config import Config
from components.runtime import calls, policy_check, program_end, unknown
from components.runtime.options import component_options, declared_later, is_protected
from components.schema_registry import SchemaRegistry
from components.services import Foundation, declare_services
from messaging import tokens
from messaging.config.argument_types import KafkaPlatformArgs
from messaging.config.settings import RegistryAccess, Settings
from messaging.naming import CANARY, LOAD_BALANCER, SCHEMA_REGISTRY
from messaging.streams import overruled, rights
from messaging.streams.model import Catalogue, StreamEntry

if TYPE_CHECKING:
    import pulumi_docker as docker

    from components.certificates import Certificates
    from components.team import Team
    from messaging.config.existing_cluster import ExistingClusterSettings


class KafkaPlatform(pulumi.ComponentResource):
    """A Kafka cluster with its services. Declare streams with ``Stream``, applications with ``Client``.

    The platform runs its own brokers on Docker, or uses the existing cluster in the argument ``kafka``.
    Depending on its arguments, it also runs the Schema Registry, HAProxy, a web page, monitoring, a canary,
    a continuous backup, and the MQTT bridge with Mosquitto.

    Pass the keys of :class:`KafkaPlatformArgs` as keywords, or as one dictionary. Only ``environment`` is
    required: ``KafkaPlatform("shop", environment="dev")``. The name is the default prefix of containers,
    volumes and networks. ``opts`` takes Pulumi's resource options; ``protect`` applies only to the data.

    A resource that uses one of the Outputs waits until the cluster is ready.
    """

    bootstrap_servers: pulumi.Output[str]
    """Kafka's ``bootstrap.servers`` for clients outside the Docker network."""
    schema_registry_url: pulumi.Output[str]
    """The Schema Registry's URL outside the Docker network. Empty for an existing cluster without one."""
    ui_url: pulumi.Output[str]
    """The URL of the web page, which is Kafka UI or the console. Empty if the platform has none."""
    cluster_id: pulumi.Output[str]
    """Kafka's cluster id."""
    target: StreamTarget
    """Internal: the cluster and the Schema Registry in which the platform's streams are created."""
    network: pulumi.Output[str]
    """The name of the Docker network that your containers join. Empty if the platform has no containers."""

    @overload
    def __init__(
        self, name: str, args: KafkaPlatformArgs, opts: pulumi.ResourceOptions | None = None
    ) -> None: ...

    @overload
    def __init__(
        self, name: str, opts: pulumi.ResourceOptions | None = None, **keywords: Unpack[KafkaPlatformArgs]
    ) -> None: ...

    def __init__(self, name: str, args: Any = None, opts: Any = None, **keywords: Any) -> None:  # type: ignore[misc]
        args, opts = calls.arguments(f"KafkaPlatform {name!r}", args, opts, keywords)
        platform_arguments.check_mapping(name, args)
        given = unknown.resolve(args)
        checked = platform_arguments.read(name, given.values, given.faults)
        settings = checked.settings
        catalogue = checked.catalogue
        policy_check.enforce_platform(name, settings.environment)
        options = component_options("KafkaPlatform", name, given.options(opts), engine=settings.host.engine)
        super().__init__(tokens.KAFKA_PLATFORM, name, None, options)
        platforms.add(name)
        with platform_arguments.errors_of(name):
            self._declare(settings, catalogue, checked.services, prefix=f"{name}-", parent=self)
        if is_protected(opts):
            # Streams are not the platform's children, but their data is the platform's.
            self.target = replace(self.target, protect_data=True)
        self.declarations = self._declarations(f"KafkaPlatform {name!r}")
        """Internal: each ``Stream`` and ``Client`` of the platform registers itself here."""
        self.declarations.guard_removals()
        names = {"instance": settings.owner.instance, "environment": settings.environment}
        self.register_outputs(self._once_accepted(self._exports | names))

    @classmethod
    def as_stack(cls, settings: Settings, catalogue: Catalogue) -> Self:
        """Declares the platform as the whole stack: without a component around it, and without a prefix."""
        self = cls.__new__(cls)
        self._declare(settings, catalogue, (), prefix="", parent=None)
        self._exports = self._once_accepted(self._exports)
        return self

    def exports(self) -> dict[str, Any]:
        """Returns the platform's outputs by name, such as ``bootstrapServers``, for ``pulumi.export``."""
        return dict(self._exports)

    def team(self, name: str) -> pulumi.Output[dict[str, Any]]:
        """Gives the team ``name`` all topics, consumer groups and subjects that begin with ``NAME.``.

        The name has up to 40 characters of ``a-z``, ``0-9`` and ``-``, and begins with a letter. The platform
        needs its own brokers, and the security profile ``tls+scram`` or ``mtls``.

        Returns a secret with the team's logins. Export it; the team's stack passes it to ``SharedPlatform``.
        """
        # Imported here: it loads cryptography, which only secured platforms need.
        from components.team import declare_team

        if not (isinstance(name, str) and name in self._teams):
            self._teams[name] = declare_team(
                name, self.declarations, self.plan, self.cluster, self.certificates
            )
        return self._teams[name].access

    @property
    def docker_provider(self) -> docker.Provider | None:
        """The first host's Docker provider, for your containers. None if the platform has no containers."""
        return self.hosts.providers[self.settings.host.name] if self.hosts else None

    def _once_accepted(self, outputs: dict[str, Any]) -> dict[str, Any]:
        """Keeps a refused change out of the outputs, from which commands learn how to connect.

        Pulumi stores all outputs together, so it is enough that one waits for the identity's check.
        """
        return outputs | {"clusterId": self.cluster.identity.urn.apply(lambda _: outputs["clusterId"])}

    def _declare(
        self,
        settings: Settings,
        catalogue: Catalogue,
        services: Sequence[str],
        *,
        prefix: str,
        parent: pulumi.Resource | None,
    ) -> None:
        settings = deployed_comparison.with_bridge_routes(deployed_comparison.with_brokers(settings))
        self.settings = settings = deployed_changes.for_this_run(settings)
        recovery.warn_of_state(settings, is_recoverable=parent is None)
        self.catalogue = catalogue
        self.services = tuple(services)
        self.prefix = prefix
        self._is_in_user_program = parent is not None
        self._parent_of_parts = parent
        self.cluster: KafkaCluster | ExistingCluster
        self.certificates: Certificates | None = None
        self.hosts: DockerHosts | None = None
        self._teams: dict[str, Team] = {}
        self.users: Users | None = None
        self._rights: Rights | None = None
        if settings.existing:
            self._exports = self._existing_cluster(settings.existing)
        else:
            self._exports = self._own_cluster()
        deployed_comparison.warn_of_containers(self.plan, prefix)
        self._exports = unknown.hide(self._exports) if self._is_in_user_program else self._exports
        # No output comes from a container, or replacing that container would delete what uses the output.
        ready = self.cluster.ready if isinstance(self.cluster, KafkaCluster) else self.cluster.identity

        def when_ready(value: pulumi.Input[str]) -> pulumi.Output[str]:
            return ready.urn.apply(lambda _: value)

        self.bootstrap_servers = when_ready(self._exports["bootstrapServers"])
        self.schema_registry_url = when_ready(self._exports.get("schemaRegistryUrl", ""))
        self.ui_url = when_ready(self._exports.get("uiUrl", ""))
        self.cluster_id = when_ready(self._exports["clusterId"])
        self.network = when_ready(self.plan.topology.network if self.hosts else "")

    def _declarations(self, label: str) -> Declarations:
        """Returns what streams and clients need to know of the platform."""
        settings = self.settings
        cluster = self.cluster
        certificates = self.certificates
        ready: list[pulumi.Resource]
        if isinstance(cluster, KafkaCluster):
            promises = platform.promises(settings)
            balancers = (part for part in self.target.depends_on if isinstance(part, LoadBalancerConfig))
            ready = [cluster.ready, *balancers]
            check = {"nodes": cluster.connection_inputs["nodes"], "clusterId": self.plan.topology.cluster_id}
            check["overrides"] = settings.overrides
            check[KEPT_BROKERS] = deployed_changes.kept_brokers(self.plan.nodes, settings.owner).get(KEPT, [])
            check |= deployed_changes.kept_registry(self.plan)
            applications = Applications(
                inside=client.inside(self.plan),
                outside=client.outside(self.plan),
                trust=certificates.trust if certificates else "",
                logins=certificates.logins if certificates and self.users else None,
                credentials=self.users.credentials if self.users else {},
                acting=settings.security.acting,
                principal="User:{}".format if self.users else None,
                users=self.users,
            )
        elif existing := settings.existing:
            promises = existing_cluster.promises(settings)
            ready = [cluster.identity]
            login = pulumi.Output.secret(login_inputs(existing.credentials))
            check = {"brokers": existing.brokers, "clusterId": existing.cluster_id, "login": login}
            connection = client.to_existing(self.plan, existing)
            applications = Applications(
                inside=connection,
                outside=connection,
                trust=existing.credentials.trust if existing.credentials else "",
                principal=existing.principal if existing.has_rights else None,
                own_acls=self._rights.before_client if self._rights else None,
            )
        return Declarations(
            platform=self,
            label=label,
            environment=settings.environment,
            promises=promises,
            target=self.target,
            ready=ready,
            check_inputs=check,
            applications=applications,
            catalogue=self.catalogue,
            deleted=self.catalogue.deleted,
            may_have_bridge=True,
            guarded=self.hosts.guarded if self.hosts else [],
        )

    def _own_cluster(self) -> dict[str, Any]:
        """Declares a Kafka cluster with its services and streams, and returns the exports."""
        settings = self.settings
        catalogue = self.catalogue
        prefix = self.prefix
        parent = self._parent_of_parts
        for entry in catalogue.entries:
            for setting, value in entry.overruled(settings.environment).items():
                pulumi.log.warn(overruled.message(entry.name, setting, value))
        self.plan = plan = platform.plan(settings, catalogue)
        if not self._is_in_user_program:  # there, Streams may follow, and the program's end checks the names
            platform.refuse_undeclared(settings.adopted, plan.topics)
        security = settings.security
        services = (*self.services, *rights.services_in(catalogue))
        users = rights.users(catalogue.entries, security.acting, services) if security.has_users else {}
        if security.is_on:
            # Imported here: cryptography is slow to load, and only secured platforms need it.
            from components.certificates import Certificates, check_given_certificate

            check_given_certificate(plan)

        kept = deployed_changes.kept_registry(plan)
        streams = StreamCatalogue(
            f"{prefix}streams", catalogue, plan.registry_access, kept=kept, prefix=prefix, parent=parent
        )
        # Networks, certificates and load balancers change before the nodes do. Without a preview, they
        # could lock applications out while a check is still about to refuse the change.
        with declared_later() as (after_checks, checks):
            self.hosts = hosts = DockerHosts(f"{prefix}docker", plan, parent, after_checks)
            if security.is_on:
                self.certificates = Certificates(f"{prefix}certificates", plan, users, hosts, prefix)
            certificates = self.certificates
            files = certificates.files if certificates else []
            # The load balancer must serve leaving brokers until they are empty.
            after = [*hosts.ready, streams.checked]
            drain = scaling.drain(f"{prefix}kafka", settings, plan.topology, parent=parent, after=after)
            balancers = []
            if LOAD_BALANCER in plan.services:
                args = hosts.service(LOAD_BALANCER, *files, *([drain] if drain else []))
                balancers = LoadBalancer(
                    f"{prefix}load-balancer", args, self._haproxy_configs(), hosts.options
                ).ready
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
                drain=drain,
                canary=next(iter(plan.containers_of(CANARY)), None),
                prefix=prefix,
                deleted=catalogue.deleted,
            )
            self.cluster = cluster = KafkaCluster(f"{prefix}kafka", cluster_args, hosts.options)
            checks += [streams.checked, cluster.identity]
        hosts.pin_node_addresses(after=cluster.ready)
        logins = files
        if certificates and security.has_users:
            rules = rights.rules(catalogue.entries, users, catalogue.services)
            self.users = Users(
                f"{prefix}users",
                cluster,
                certificates,
                own=plan.rules,
                rules=() if recovery.keeps_applications_out() else rules,
                prefix=prefix,
                parent=parent,
            )
            self._cover_later_streams(self.users, users, rules)
            logins = [*files, *self.users.service_acls]
        registry_args = hosts.service(SCHEMA_REGISTRY, *logins, *cluster.started)
        registry = SchemaRegistry(f"{prefix}schema-registry", registry_args, hosts.options, [cluster.ready])
        registries = registry.containers
        declare_services(
            Foundation(
                plan=plan,
                prefix=prefix,
                hosts=hosts,
                cluster=cluster,
                kafka_ready=cluster.ready,
                registries=registries,
                logins=logins,
                users=self.users,
                secrets=certificates.generated if certificates and not parent else (),
                final_streams=self._final_streams if parent else None,
            )
        )
        self.target = StreamTarget(
            provider=cluster.provider,
            registry=plan.registry_access,
            identity=cluster.identity,
            depends_on=[*registries, *registry.healthy[:1], *balancers],
            protect_data=settings.deployment.protect_data,
            adopted=settings.adopted,
            prefix=prefix,
            brokers=deployed_comparison.brokers_settings(settings, prefix),
        )
        make_streams(catalogue, plan.streams, self.target, parent)
        return plan.outputs | client.network_outputs(plan) | (certificates.exports if certificates else {})

    def _cover_later_streams(
        self, grantor: Users | Rights, users: Mapping[str, str], granted: Sequence[rights.AclRule]
    ) -> None:
        """Extends the catalogue's prefixes to the dead letter queues of the program's streams."""

        def grant() -> None:
            rules = rights.of_prefixes(self._final_streams(), users, self.catalogue.services)
            grantor.grant(sorted(rules.difference(granted)))

        if self._parent_of_parts and self.catalogue.services:
            program_end.at_end(grant)

    def _final_streams(self) -> list[StreamEntry]:
        """Returns the streams of the catalogue and of the program."""
        # A platform that fails in its constructor has no declarations.
        declared = self.declarations.streams.values() if hasattr(self, "declarations") else ()
        return [*self.catalogue.entries, *declared]

    def _haproxy_configs(self) -> pulumi.Input[Mapping[str, Config]]:
        """Returns HAProxy's configurations. They name the teams, which the program adds later."""
        if not (self._is_in_user_program and self.settings.security.has_users):
            return self.plan.haproxy_configs
        teams = program_end.value_at_end(lambda: [self._teams[name].digests for name in sorted(self._teams)])
        logins: pulumi.Output[list[Any]] = teams.apply(lambda digests: pulumi.Output.all(*digests))
        return logins.apply(self.plan.haproxy_configs_with)

    def _existing_cluster(self, existing: ExistingClusterSettings) -> dict[str, Any]:
        """Declares streams and services for a cluster that somebody else runs, and returns the exports."""
        settings = self.settings
        catalogue = self.catalogue
        prefix = self.prefix
        parent = self._parent_of_parts
        self.plan = plan = existing_cluster.plan(
            settings, existing, catalogue, has_more_streams=self._is_in_user_program
        )
        registry = settings.registry_access or RegistryAccess(url="")

        streams = StreamCatalogue(
            f"{prefix}streams", catalogue, registry, is_external=True, prefix=prefix, parent=parent
        )
        self.cluster = cluster = ExistingCluster(
            f"{prefix}kafka", existing, plan, catalogue, after=streams.checked, parent=parent, prefix=prefix
        )
        self.target = StreamTarget(
            provider=cluster.provider,
            registry=registry,
            identity=cluster.identity,
            depends_on=[],
            protect_data=settings.deployment.protect_data,
            adopted=existing.adopted,
            without=existing.without,
            prefix=prefix,
        )
        make_streams(catalogue, plan.streams, self.target, parent)
        if plan.services:
            self.hosts = hosts = DockerHosts(f"{prefix}docker", plan, parent)
            declare_services(
                Foundation(
                    plan=plan,
                    prefix=prefix,
                    hosts=hosts,
                    cluster=cluster,
                    kafka_ready=cluster.identity,
                    final_streams=self._final_streams if parent else None,
                )
            )
        if existing.has_rights:
            users = {service: service for service in rights.services_in(catalogue)}
            rules = rights.rules(catalogue.entries, users, catalogue.services)
            self._rights = Rights(f"{prefix}rights", cluster, existing, rules, prefix, platform=parent)
            self._cover_later_streams(self._rights, users, rules)
        return {
            **plan.service_outputs,
            "bootstrapServers": existing.brokers,
            **({"schemaRegistryUrl": registry.url} if registry.url else {}),
            "clusterId": cluster.identity.id,
            "topics": [topic.name for topic in plan.topics],
        }
