"""KafkaPlatform: a Kafka cluster and all its services as one component."""

from dataclasses import replace
from typing import TYPE_CHECKING, Any, Unpack, overload

import pulumi

from messaging.components import (
    deployed_changes,
    judges,
    outline,
    platform_arguments,
    recovery,
    stack_catalogue,
    wiring,
)
from messaging.components.declarations import Applications, Declarations
from messaging.components.dynamic.existing import login_inputs
from messaging.components.dynamic.haproxy import LoadBalancerConfig
from messaging.components.dynamic.provider import platforms
from messaging.components.dynamic.stopped import KEPT
from messaging.components.dynamic.stream_check import BROKERS_SETTINGS, KEPT_BROKERS
from messaging.components.event_stream import StreamTarget
from messaging.components.kafka_cluster import KafkaCluster
from messaging.components.moves.platforms import prefix_outputs
from messaging.components.plan import client, existing_cluster, platform
from messaging.components.runtime import calls, platform_addresses, policy_check, sdk, unknown
from messaging.components.runtime.options import component_options, is_protected
from messaging.components.wiring.parts import Scope
from messaging.config.argument_types import KafkaPlatformArgs
from messaging.conventions import tokens
from messaging.streams.model import Catalogue, StreamEntry

if TYPE_CHECKING:
    import pulumi_docker as docker
    import pulumi_kafka as kafka

    from messaging.components.team import Team


class KafkaPlatform(pulumi.ComponentResource):
    """A Kafka cluster with its services. Declare streams with ``Stream``, applications with ``Client``.

    The platform runs its own brokers on Docker, or uses the existing cluster in the argument ``kafka``.
    Depending on its arguments, it also runs the Schema Registry, HAProxy, a web page, monitoring, a canary,
    a continuous backup, and the MQTT bridge with RabbitMQ.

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
        run = judges.current()
        with platform_arguments.errors_of(name):
            recovery.guard()
        given = unknown.resolve(args)
        checked = platform_arguments.read(name, given.values, given.faults)
        settings = checked.settings
        brokers = platform_addresses.brokers_of(settings)
        policy_check.enforce_platform(run.policies, name, settings.environment, brokers)
        options = component_options("KafkaPlatform", name, given.options(opts), engine=settings.host.engine)
        super().__init__(tokens.KAFKA_PLATFORM, name, None, options)
        prefix = run.moves.prefix_for(name, opts, settings.owner.instance)
        platforms[prefix] = name
        catalogue = stack_catalogue.in_deployed_order(checked.catalogue, prefix)
        streams: dict[str, StreamEntry] = {}
        self._teams: dict[str, Team] = {}
        scope = Scope(
            parent=self,
            prefix=prefix,
            services=tuple(checked.services),
            streams=streams,
            teams=self._teams,
        )
        with platform_arguments.errors_of(name):
            self._parts = parts = wiring.declare(settings, catalogue, scope)
        self.settings = parts.settings
        self._exports = unknown.hide(dict(parts.exports))
        self.bootstrap_servers = self._when_ready(self._exports["bootstrapServers"])
        self.schema_registry_url = self._when_ready(self._exports.get("schemaRegistryUrl", ""))
        self.ui_url = self._when_ready(self._exports.get("uiUrl", ""))
        self.cluster_id = self._when_ready(self._exports["clusterId"])
        self.network = self._when_ready(parts.plan.topology.network if parts.hosts else "")
        # Streams are not the platform's children, but their data is the platform's.
        self.target = replace(parts.target, protect_data=True) if is_protected(opts) else parts.target
        self.declarations = self._declarations(f"KafkaPlatform {name!r}", catalogue, streams)
        """Internal: each ``Stream`` and ``Client`` of the platform registers itself here."""
        self.declarations.guard_removals()
        outline.write_if_asked(
            name, self.settings, self.declarations, declared=settings, unknown=given.unknown
        )
        sdk.wait_for_calls_first()
        names = {"instance": settings.owner.instance, "environment": settings.environment}
        self.register_outputs(parts.once_accepted(self._exports | names | prefix_outputs(name, prefix)))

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
        from messaging.components.team import declare_team

        if not (isinstance(name, str) and name in self._teams):
            parts = self._parts
            self._teams[name] = declare_team(
                name, self.declarations, parts.plan, parts.cluster, parts.certificates
            )
        return self._teams[name].access

    @property
    def docker_provider(self) -> docker.Provider | None:
        """The first host's Docker provider, for your containers. None if the platform has no containers."""
        hosts = self._parts.hosts
        return hosts.providers[self.settings.host.name] if hosts else None

    @property
    def kafka_provider(self) -> kafka.Provider:
        """The Kafka provider, for your own topics, ACLs and quotas. It waits for the cluster, and logs in."""
        return self.target.provider

    def _when_ready(self, value: pulumi.Input[str]) -> pulumi.Output[str]:
        """No output comes from a container, or replacing that container would delete what uses the output."""
        cluster = self._parts.cluster
        ready = cluster.ready if isinstance(cluster, KafkaCluster) else cluster.identity
        return ready.urn.apply(lambda _: value)

    def _declarations(
        self, label: str, catalogue: Catalogue, streams: dict[str, StreamEntry]
    ) -> Declarations:
        """Returns what streams and clients need to know of the platform."""
        parts = self._parts
        settings = parts.settings
        cluster = parts.cluster
        certificates = parts.certificates
        ready: list[pulumi.Resource]
        if isinstance(cluster, KafkaCluster):
            promises = platform.promises(settings)
            balancers = (part for part in self.target.depends_on if isinstance(part, LoadBalancerConfig))
            ready = [cluster.ready, *balancers]
            check = {"nodes": cluster.connection_inputs["nodes"], "clusterId": parts.plan.topology.cluster_id}
            check[BROKERS_SETTINGS] = self.target.brokers
            check[KEPT_BROKERS] = deployed_changes.unchanged_broker_containers(
                parts.plan.nodes, settings.owner
            ).get(KEPT, [])
            check |= deployed_changes.unchanged_registry_containers(parts.plan)
            applications = Applications(
                inside=client.inside(parts.plan),
                outside=client.outside(parts.plan),
                trust=certificates.trust if certificates else "",
                logins=certificates.logins if certificates and parts.users else None,
                credentials=parts.users.credentials if parts.users else {},
                acting=settings.security.acting,
                principal="User:{}".format if parts.users else None,
                users=parts.users,
                transactions=parts.transactions,
            )
        elif existing := settings.existing:
            promises = existing_cluster.promises(settings)
            ready = [cluster.identity]
            login = pulumi.Output.secret(login_inputs(existing.credentials))
            check = {"brokers": existing.brokers, "clusterId": existing.cluster_id, "login": login}
            connection = client.to_existing(parts.plan, existing)
            applications = Applications(
                inside=connection,
                outside=connection,
                trust=existing.credentials.trust if existing.credentials else "",
                principal=existing.principal if existing.has_rights else None,
                own_acls=parts.rights.before_client if parts.rights else None,
                transactions=parts.transactions,
            )
        return Declarations(
            platform=self,
            label=label,
            environment=settings.environment,
            promises=promises,
            target=self.target,
            ready=ready,
            check_inputs=check | {"overrides": settings.overrides},
            applications=applications,
            catalogue=catalogue,
            deleted=catalogue.deleted,
            streams=streams,
            may_have_bridge=True,
            guarded=parts.hosts.guarded if parts.hosts else [],
        )
