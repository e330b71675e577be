"""KafkaCluster: the nodes, the gate that waits for all of them, and who may use what is inside."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any

import pulumi
import pulumi_docker as docker  # noqa: TC002 - Pulumi looks at the types of a resource's attributes
import pulumi_kafka as kafka

from components.access import acl
from components.container import container
from components.dynamic.broker_gate import CHOSEN, BrokerGate
from components.dynamic.broker_guard import BrokerGuard
from components.dynamic.cluster_settings import ClusterSettings
from components.dynamic.gate import ClusterReady
from components.dynamic.identity import ClusterIdentity
from components.dynamic.provider import FROM_SITE, PREVIEWING
from components.plan import broker_properties
from components.plan.blueprint import arguments, built_from
from components.plan.listeners import OPERATOR
from messaging.config.keys import COMBINED, DEDICATED, LOCAL
from messaging.config.security import SCRAM, SWITCHED
from messaging.kafka.release import kafka_release

if TYPE_CHECKING:
    from components.certificates import Certificates
    from components.plan.blueprint import Blueprint
    from components.plan.topology import Node, Topology
    from messaging.config.settings import Settings
    from messaging.streams.model import Topic
    from messaging.streams.rights import Rule


_REGISTRY_TOPICS = ("_schemas", "_schemas-snapshots", "_schemas-events")


@dataclass(frozen=True, kw_only=True, slots=True)
class KafkaClusterArgs:
    """One cluster."""

    settings: Settings
    topology: Topology
    nodes: Sequence[Blueprint]
    """The nodes' containers, in the order of the topology's nodes."""
    topics: Sequence[Topic]
    """All that will be made in it: a change that they would not survive is refused."""
    depends_on: Sequence[pulumi.Resource]
    certificates: Certificates | None = None
    """With which the platform's own programs get in; None for a cluster that is open to everybody."""
    providers: Mapping[str, docker.Provider] = field(default_factory=dict)
    """Who makes the containers of each host, by its name; the component's own for those of others."""


class KafkaCluster(pulumi.ComponentResource):
    """A Kafka cluster in KRaft mode."""

    identity: ClusterIdentity
    """Whatever lives inside Kafka is ``deleted_with`` it."""
    ready: ClusterReady
    """Whatever needs a complete cluster depends on it."""
    started: Sequence[pulumi.Resource]
    """What services depend on that wait for a broker by themselves."""
    provider: kafka.Provider
    """For topics and the like; it waits for :attr:`ready`."""
    asked: dict[str, Any]
    """Its id, and where its brokers answer, as dynamic resources take them."""

    def __init__(self, name: str, args: KafkaClusterArgs, opts: pulumi.ResourceOptions | None = None) -> None:
        super().__init__("messaging:index:KafkaCluster", name, None, opts)
        topology, settings = args.topology, args.settings
        # Every container waits for it: it refuses a change that the data would not survive.
        self.identity = ClusterIdentity(
            f"{name}-identity", _identity(args), pulumi.ResourceOptions(parent=self)
        )
        nodes = _nodes(args)
        brokers = [node for node in nodes if node["broker"]]
        self.asked = {"clusterId": topology.cluster_id, "nodes": _only(brokers, "id", "host", "port")}
        containers: dict[int, docker.Container] = {}
        for node, blueprint in _in_order(args):
            # Nobody waits for health: a quorum forms only when most of its members run. Once it has, the
            # gates wait.
            previous = list(containers.values())[-1:]
            gate = {
                "node": node.name,
                "clusterId": topology.cluster_id,
                "nodes": nodes,
                "previous": [one.id for one in previous],
                "settings": blueprint.described,
                "dockerHost": blueprint.host.engine,
                "timeoutSeconds": settings.cluster.ready_timeout_seconds,
                PREVIEWING: pulumi.runtime.is_dry_run(),
                CHOSEN: bool(settings.cluster.kafka_settings),
                FROM_SITE: {**settings.from_site, "stack": settings.owner.stack},
            }
            guard = self.asked | {"broker": node.id, "node": node.name} if node.is_broker else None
            # Components pass on nothing of their own ``depends_on``.
            before = [*args.depends_on, self.identity, *previous]
            made = KafkaNode(
                f"{name}-{node.id}",
                self,
                settings,
                blueprint,
                gate=gate,
                guard=guard,
                depends_on=before,
                provider=args.providers.get(blueprint.host.name),
            )
            containers[node.id] = made.container
        in_order = [containers[node.id] for node in topology.nodes]
        self.ready = ClusterReady(
            f"{name}-ready",
            {
                "clusterId": topology.cluster_id,
                "nodes": _only(brokers, "id", "name", "host", "port"),
                "voters": [node.id for node in topology.controllers],
                "containers": [one.id for one in in_order],
                "timeoutSeconds": settings.cluster.ready_timeout_seconds,
                "topics": _REGISTRY_TOPICS if settings.images.source == LOCAL and len(brokers) > 1 else [],
            },
            pulumi.ResourceOptions(parent=self, depends_on=in_order),
        )
        # A registry creates its topic with no more replicas than there are brokers at that moment: only where
        # there will never be a second one may it start beside the first.
        self.started = [*args.depends_on, self.identity] if len(brokers) == 1 else [self.ready]
        told = ClusterSettings(
            f"{name}-settings",
            self.asked
            | {
                "settings": broker_properties.dynamic(settings),
                "partitions": {topic.name: topic.partitions for topic in args.topics},
                "topicSettings": {topic.name: dict(topic.config) for topic in args.topics},
                "overrides": settings.overrides,
                PREVIEWING: pulumi.runtime.is_dry_run(),
            },
            pulumi.ResourceOptions(parent=self, depends_on=[self.ready], deleted_with=self.identity),
        )
        is_secure = topology.security.step in SWITCHED
        certificates = args.certificates if is_secure else None
        self.provider = kafka.Provider(
            f"{name}-provider",
            bootstrap_servers=[f"{node['host']}:{node['port']}" for node in brokers],
            tls_enabled=is_secure,
            # The defaults. If they were left out, the SDK would store those of the operator's environment.
            sasl_mechanism="plain",
            skip_tls_verify=False,
            ca_cert=certificates and certificates.own.certificate,
            client_cert=certificates and certificates.operator.certificate,
            client_key=certificates and certificates.operator.key,
            # It connects once, at its first resource, and remembers a failure for as long as it runs.
            opts=pulumi.ResourceOptions(parent=self, depends_on=[self.ready, told]),
        )
        self.register_outputs({"bootstrapServers": ",".join(topology.external_bootstrap)})


class KafkaNode(pulumi.ComponentResource):
    """A node with its gate and guard, its container and the volume that keeps its data.

    Its health says that it listens, not that the cluster is complete.
    """

    container: docker.Container

    def __init__(
        self,
        name: str,
        cluster: KafkaCluster,
        settings: Settings,
        blueprint: Blueprint,
        *,
        gate: Mapping[str, Any],
        guard: Mapping[str, Any] | None,
        depends_on: Sequence[pulumi.Resource],
        provider: docker.Provider | None = None,
    ) -> None:
        super().__init__("messaging:index:KafkaNode", name, None, pulumi.ResourceOptions(parent=cluster))
        own = pulumi.ResourceOptions(parent=self, depends_on=depends_on, deleted_with=cluster.identity)
        self.container = container(
            f"{name}-container",
            blueprint,
            settings.owner,
            parent=self,
            depends_on=[*depends_on, BrokerGate(f"{name}-gate", gate, own)],
            data=f"{name}-data",
            protect=settings.level.protect_data,
            provider=provider,
        )
        if guard:
            own = pulumi.ResourceOptions(
                parent=self, depends_on=[self.container], deleted_with=cluster.identity
            )
            BrokerGuard(f"{name}-guard", guard, own)
        self.register_outputs({"containerName": blueprint.name})


class Users(pulumi.ComponentResource):
    """Users and their rights. Kafka allows nothing else to anybody but the nodes."""

    of_services: list[pulumi.Resource]
    """The rules of the platform's own services, which wait for them."""

    def __init__(
        self,
        name: str,
        cluster: KafkaCluster,
        certificates: Certificates,
        *,
        own: Sequence[Rule],
        rules: Iterable[Rule],
        opts: pulumi.ResourceOptions,
    ) -> None:
        """Declares them; ``own`` are the rules of the platform's services, ``rules`` those of all others."""
        super().__init__("messaging:index:Users", name, None, opts)
        options = pulumi.ResourceOptions(parent=self, deleted_with=cluster.identity)
        made = {rule: acl(rule, f"User:{rule.user}", options) for rule in (*own, *rules)}
        self.of_services = [made[rule] for rule in own]
        for user, login in certificates.logins.items() if certificates.profile == SCRAM else ():
            kafka.UserScramCredential(
                f"{user}-credential",
                username=user,
                password=login["password"],
                scram_mechanism="SCRAM-SHA-512",
                scram_iterations=8192,
                opts=options,
            )
        self.register_outputs({})


def _identity(args: KafkaClusterArgs) -> dict[str, Any]:
    topology, settings = args.topology, args.settings
    facts = {
        "clusterId": topology.cluster_id,
        "voters": topology.voters,
        "processRoles": COMBINED if all(node.is_broker for node in topology.nodes) else DEDICATED,
        "brokers": {str(node.id): node.name for node in topology.brokers},
        "data": {one.name: {one.data_folder: one.data_volume} for one in args.nodes},
        "imageSource": settings.images.source,
        "kafkaRelease": kafka_release(args.nodes[0].image),
        "topics": {
            topic.name: {"partitions": topic.partitions, "replicationFactor": topic.replication_factor}
            for topic in args.topics
        },
        "overrides": settings.overrides,
        "dockerHost": settings.host.engine,
    }
    if settings.other_hosts:
        facts |= {"spread": topology.spread, "otherEngines": [host.engine for host in settings.other_hosts]}
    if topology.security.is_on:
        # A platform that is open to everybody says nothing, as it always did.
        facts |= {"security": topology.security.step, "authorities": topology.security.authorities}
    return facts


def _nodes(args: KafkaClusterArgs) -> list[dict[str, Any]]:
    """All nodes, as gates ask them."""
    settings = args.settings
    is_secure = settings.security.step in SWITCHED
    return [
        {
            "id": node.id,
            "name": node.name,
            "host": node.advertised_host,
            "port": node.external_port + (OPERATOR if is_secure else 0),
            "broker": node.is_broker,
            "voter": node.is_controller,
            "wanted": built_from(arguments(blueprint, settings.owner)),
            "cpus": blueprint.cpus,
            # On a single host, the gate itself says where that is.
            **({"dockerHost": blueprint.host.engine} if blueprint.host.name else {}),
            # Where whoever asks it finds a certificate to show.
            **({"login": blueprint.reference} if is_secure else {}),
        }
        for node, blueprint in zip(args.topology.nodes, args.nodes, strict=True)
    ]


def _only(nodes: Sequence[Mapping[str, Any]], *keys: str) -> list[dict[str, Any]]:
    return [{key: node[key] for key in (*keys, "login") if key in node} for node in nodes]


def _in_order(args: KafkaClusterArgs) -> list[tuple[Node, Blueprint]]:
    """The nodes in the order in which they are replaced."""
    first, names = args.settings.roll_first, [node.name for node in args.topology.nodes]
    if first and first not in names:
        raise pulumi.RunError(f"messaging:rollFirst is {first!r}, which is no node: {', '.join(names)}")
    pairs = zip(args.topology.nodes, args.nodes, strict=True)
    return sorted(pairs, key=lambda pair: pair[0].name != first)
