"""KafkaCluster: the brokers and their KRaft quorum, with the gates that make a rolling restart safe."""

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, cast

import pulumi
import pulumi_docker as docker
import pulumi_kafka as kafka

from messaging.cluster.release import kafka_release
from messaging.components import deployed_changes, judges, legacy, scaling
from messaging.components.container import container
from messaging.components.deployed_comparison import recorded_sizes
from messaging.components.dynamic.broker_gate import CHOSEN, BrokerGate
from messaging.components.dynamic.broker_guard import CONTAINER_ID, BrokerGuard, inputs_from
from messaging.components.dynamic.cluster_settings import ClusterSettings
from messaging.components.dynamic.gate import ClusterReady
from messaging.components.dynamic.gate_nodes import MOVES_FROM
from messaging.components.dynamic.identity import RETAINED, TO_RETAIN, ClusterIdentity
from messaging.components.dynamic.log_level import LogLevel
from messaging.components.dynamic.provider import FROM_SITE, IN_STATE, PREVIEWING
from messaging.components.plan import broker_properties
from messaging.components.plan.blueprint import arguments, built_from
from messaging.components.plan.listeners import OPERATOR
from messaging.components.runtime import deployed
from messaging.components.runtime.options import component_options
from messaging.components.runtime.transforms import NodeWatch
from messaging.config.keys import COMBINED, DEDICATED, DEFAULT_LOG_LEVEL
from messaging.config.security import SWITCHED
from messaging.conventions import tokens
from messaging.conventions.naming import REGISTRY_TOPICS
from messaging.texts.phrases import phrase, stack_key

if TYPE_CHECKING:
    from messaging.components.certificates import Certificates
    from messaging.components.dynamic.inputs import (
        GateInputs,
        GateNode,
        IdentityInputs,
        NodeAddress,
        NodeInCluster,
        NodeMove,
        ReadyInputs,
    )
    from messaging.components.dynamic.scaling import BrokerDrain
    from messaging.components.plan.blueprint import Blueprint
    from messaging.components.plan.topology import Node, Topology
    from messaging.config.settings import Settings
    from messaging.streams.model import TopicSpec


@dataclass(frozen=True, kw_only=True, slots=True)
class KafkaClusterArgs:
    """The arguments of a :class:`KafkaCluster`."""

    settings: Settings
    topology: Topology
    nodes: Sequence[Blueprint]
    """The nodes' containers, in the order of the topology's nodes."""
    topics: Sequence[TopicSpec]
    """The topics that the cluster will have. It refuses a change that would damage them."""
    depends_on: Sequence[pulumi.Resource]
    certificates: Certificates | None = None
    """Pulumi logs in with these. None for a cluster without security."""
    providers: Mapping[str, docker.Provider] = field(default_factory=dict)
    """The Docker provider of each host, by host name. Other hosts use the component's provider."""
    drain: BrokerDrain | None = None
    """Set it if something outside the cluster must wait until leaving brokers are empty."""
    canary: Blueprint | None = None
    """The canary's container, which reports on its probes after a rolling restart."""
    prefix: str = ""
    """The prefix of the topics' logical names."""
    deleted: Collection[str] = ()
    """The streams and dead letter queues that may be deleted with their messages."""


class KafkaCluster(pulumi.ComponentResource):
    """A Kafka cluster in KRaft mode. Its controllers run in the brokers, or as nodes of their own."""

    identity: ClusterIdentity
    """Topics, ACLs and other resources inside Kafka are ``deleted_with`` it."""
    ready: ClusterReady
    """Resources that need all brokers and the quorum depend on this."""
    started: Sequence[pulumi.Resource]
    """Services that wait for a broker by themselves depend on these."""
    provider: kafka.Provider
    """Creates topics, quotas and ACLs, after :attr:`ready`."""
    connection_inputs: dict[str, Any]
    """The cluster's id and the brokers' addresses, as inputs for dynamic resources."""

    def __init__(self, name: str, args: KafkaClusterArgs, opts: pulumi.ResourceOptions | None = None) -> None:
        opts = component_options("KafkaCluster", name, opts, engine=args.settings.host.engine)
        super().__init__(tokens.KAFKA_CLUSTER, name, None, opts)
        pairs = zip(args.topology.nodes, args.nodes, strict=True)
        nodes = [_gate_node(node, blueprint, args.settings) for node, blueprint in pairs]
        brokers = [node for node in nodes if node["broker"]]
        self.connection_inputs = {"clusterId": args.topology.cluster_id, "nodes": _addresses(brokers)}
        # Every container waits for the identity, which refuses a change that would lose data.
        in_state = {IN_STATE: True} if deployed.has(tokens.CLUSTER_IDENTITY, f"{name}-identity") else {}
        self.identity = ClusterIdentity(
            f"{name}-identity",
            {**_identity_inputs(args, [*_moves(name, args, nodes)]), **in_state},
            pulumi.ResourceOptions(parent=self),
        )
        settings = args.settings
        topology = args.topology
        provider = args.providers.get(settings.host.name)
        legacy.retain_former_volumes(name, settings, self.identity, cluster=self, provider=provider)
        drain = args.drain or scaling.drain(name, settings, topology, parent=self, after=args.depends_on)
        containers = self._declare_nodes(name, args, nodes, [drain] if drain else [])
        self.ready = ClusterReady(
            f"{name}-ready",
            _ready_inputs(args, brokers, containers),
            pulumi.ResourceOptions(parent=self, depends_on=containers),
        )
        # A registry gives its topic no more replicas than there are brokers at that moment, so it may start
        # early only beside a single broker.
        self.started = [*args.depends_on, self.identity] if len(brokers) == 1 else [self.ready]
        dynamic_settings = ClusterSettings(
            f"{name}-settings",
            self.connection_inputs | _settings_inputs(args) | recorded_sizes(args.topics, args.prefix),
            pulumi.ResourceOptions(parent=self, depends_on=[self.ready], deleted_with=self.identity),
        )
        # Topics change only when no replica moves any more.
        settled: list[pulumi.Resource] = [self.ready, dynamic_settings]
        if drain:
            options = pulumi.ResourceOptions(parent=self, depends_on=[*settled], deleted_with=self.identity)
            settled.append(scaling.rebalance(name, settings, topology, drain, options))
        is_secure = args.topology.security.step in SWITCHED
        certificates = args.certificates if is_secure else None
        self.provider = kafka.Provider(
            f"{name}-provider",
            bootstrap_servers=[f"{node['host']}:{node['port']}" for node in brokers],
            tls_enabled=is_secure,
            # Without these defaults, the SDK would store values from the operator's environment.
            sasl_mechanism="plain",
            skip_tls_verify=False,
            ca_cert=certificates and certificates.own.certificate,
            client_cert=certificates and certificates.operator.certificate,
            client_key=certificates and certificates.operator.key,
            # The provider connects once, for its first resource, and never retries after a failure.
            opts=pulumi.ResourceOptions(parent=self, depends_on=settled),
        )
        servers = ",".join(args.topology.external_bootstrap)
        self.register_outputs({"bootstrapServers": servers, **args.topology.dns_outputs})

    def _declare_nodes(
        self, name: str, args: KafkaClusterArgs, nodes: Sequence[GateNode], drain: Sequence[pulumi.Resource]
    ) -> list[docker.Container]:
        """Chains the nodes for a rolling restart, and returns their containers in the topology's order."""
        containers: dict[int, docker.Container] = {}
        kept = [scaling.kept_volumes(name, args.settings, args.topology, self)] if drain else []
        for node, blueprint in _in_restart_order(args):
            # A node does not wait for the previous one to be healthy: the quorum forms only when a majority
            # runs. Once it has formed, the gates do the waiting.
            previous = list(containers.values())[-1:]
            may_leave = args.topology.may_leave(node)
            # The first node waits for the drain, and the others wait for that node.
            before = [*(previous or drain), *(kept if may_leave else ())]
            guard = self.connection_inputs | {"node": node.name}
            containers[node.id] = KafkaNode(
                f"{name}-{node.id}",
                self,
                args.settings,
                blueprint,
                gate=_gate_inputs(args, blueprint, nodes, previous),
                guard=guard | {"broker": node.id} if node.is_broker else guard,
                # Children do not inherit a component's ``depends_on``.
                depends_on=[*args.depends_on, self.identity, *before],
                may_leave=may_leave,
                provider=args.providers.get(blueprint.host.name),
            ).container
        return [containers[node.id] for node in args.topology.nodes]


class KafkaNode(pulumi.ComponentResource):
    """A broker or controller: its container, data volume, gate and guard.

    A healthy container only means that the node listens, not that the cluster is complete.
    """

    container: docker.Container

    def __init__(
        self,
        name: str,
        cluster: KafkaCluster,
        settings: Settings,
        blueprint: Blueprint,
        *,
        gate: GateInputs,
        guard: Mapping[str, Any] | None,
        depends_on: Sequence[pulumi.Resource],
        may_leave: bool = False,
        provider: docker.Provider | None = None,
    ) -> None:
        super().__init__(tokens.KAFKA_NODE, name, None, pulumi.ResourceOptions(parent=cluster))
        judges.current().checks.append(NodeWatch(self, cluster, blueprint.role).check_transformed)
        options = pulumi.ResourceOptions(parent=self, depends_on=depends_on, deleted_with=cluster.identity)
        self.container = container(
            f"{name}-container",
            blueprint,
            settings.owner,
            parent=self,
            depends_on=[*depends_on, BrokerGate(f"{name}-gate", gate, options)],
            data=f"{name}-data",
            protect=settings.deployment.protect_data,
            retain=may_leave,
            provider=provider,
        )
        if guard:
            options = pulumi.ResourceOptions(
                parent=self, depends_on=[self.container], deleted_with=cluster.identity
            )
            inputs = {**guard, **inputs_from(gate), CONTAINER_ID: self.container.id}
            BrokerGuard(f"{name}-guard", inputs, options)
        if settings.cluster.log_level != DEFAULT_LOG_LEVEL:
            level = {"level": settings.cluster.log_level, PREVIEWING: pulumi.runtime.is_dry_run()}
            LogLevel(
                f"{name}-log-level",
                {**blueprint.reference, CONTAINER_ID: self.container.id, **level},
                pulumi.ResourceOptions(parent=self, deleted_with=cluster.identity),
            )
        self.register_outputs({"containerName": blueprint.name})


def _moves(name: str, args: KafkaClusterArgs, nodes: Sequence[GateNode]) -> Iterator[NodeMove]:
    """Yields the nodes that may change hosts in this update. A preview yields none: the gates check them."""
    if pulumi.runtime.is_dry_run():
        return
    earlier: list[str] = []
    for node, blueprint in _in_restart_order(args):
        olds = deployed.outputs(tokens.BROKER_GATE, f"{name}-{node.id}-gate")
        olds.pop("__provider", None)
        if olds and (olds["dockerHost"] != blueprint.host.engine or MOVES_FROM in olds):
            yield {
                "olds": cast("NodeInCluster", olds),
                "news": _gate_inputs(args, blueprint, nodes, ()),
                "after": [*earlier],
                "timeoutSeconds": args.settings.cluster.ready_timeout_seconds,
            }
        earlier.append(node.name)


def _identity_inputs(args: KafkaClusterArgs, moves: Sequence[NodeMove]) -> IdentityInputs:
    topology = args.topology
    settings = args.settings
    inputs: IdentityInputs = {
        "clusterId": topology.cluster_id,
        "voters": topology.voters,
        "processRoles": COMBINED if all(node.is_broker for node in topology.nodes) else DEDICATED,
        "brokers": {str(node.id): node.name for node in topology.brokers},
        "data": {node.name: {str(node.data_folder): str(node.data_volume)} for node in args.nodes},
        "imageSource": settings.images.source,
        "registryProduct": "Confluent" if settings.images.registry_is_confluent else "Apicurio",
        "kafkaRelease": kafka_release(args.nodes[0].image),
        "topics": {
            topic.name: {"partitions": topic.partitions, "replicationFactor": topic.replication_factor}
            for topic in args.topics
        },
        "overrides": settings.overrides,
        "dockerHost": settings.host.engine,
        TO_RETAIN: None,
    }
    if retained := [str(node.id) for node in topology.nodes if topology.may_leave(node)]:
        inputs[RETAINED] = retained
    if moves:
        inputs["moves"] = moves
    if any(node.data_path for node in args.nodes):
        inputs["hasFolders"] = True
    if settings.other_hosts:
        inputs |= {
            "spread": topology.hosts_step,
            "otherEngines": [host.engine for host in settings.other_hosts],
        }
    if topology.security.is_on:
        # Stacks without security have no such inputs in their state.
        inputs |= {"security": topology.security.step, "authorities": topology.security.authorities}
    return inputs


def _gate_node(node: Node, blueprint: Blueprint, settings: Settings) -> GateNode:
    """Returns what the gates need to know about a node."""
    inputs: GateNode = {
        "id": node.id,
        "name": node.name,
        "host": node.operator_host,
        "port": node.external_port,
        "broker": node.is_broker,
        "voter": node.is_controller,
        "wanted": built_from(arguments(blueprint, settings.owner)),
        "cpus": blueprint.cpus,
    }
    if blueprint.host.name:
        inputs["dockerHost"] = blueprint.host.engine
    if settings.security.step in SWITCHED:
        inputs["port"] += OPERATOR
        inputs["login"] = blueprint.reference
    return inputs


def _gate_inputs(
    args: KafkaClusterArgs,
    blueprint: Blueprint,
    nodes: Sequence[GateNode],
    previous: Sequence[docker.Container],
) -> GateInputs:
    settings = args.settings
    return {
        "node": blueprint.name,
        "clusterId": args.topology.cluster_id,
        "nodes": nodes,
        "previous": [container.id for container in previous],
        "settings": blueprint.described,
        "dockerHost": blueprint.host.engine,
        "timeoutSeconds": settings.cluster.ready_timeout_seconds,
        PREVIEWING: pulumi.runtime.is_dry_run(),
        CHOSEN: bool(settings.cluster.kafka_settings),
        FROM_SITE: {**settings.from_site, "stack": settings.owner.stack},
    }


def _ready_inputs(
    args: KafkaClusterArgs, brokers: Sequence[GateNode], containers: Sequence[docker.Container]
) -> ReadyInputs:
    is_apicurio = not args.settings.images.registry_is_confluent
    inputs: ReadyInputs = {
        "clusterId": args.topology.cluster_id,
        "nodes": [_address(broker) for broker in brokers],
        "voters": [node.id for node in args.topology.controllers],
        "containers": [container.id for container in containers],
        "timeoutSeconds": args.settings.cluster.ready_timeout_seconds,
        "topics": REGISTRY_TOPICS if is_apicurio and len(brokers) > 1 else [],
    }
    if args.canary:
        inputs["canary"] = args.canary.reference
    return inputs


def _settings_inputs(args: KafkaClusterArgs) -> dict[str, Any]:
    return {
        "settings": broker_properties.dynamic(args.settings),
        "partitions": {topic.name: topic.partitions for topic in args.topics},
        "topicSettings": {topic.name: dict(topic.config) for topic in args.topics},
        "overrides": args.settings.overrides,
        PREVIEWING: pulumi.runtime.is_dry_run(),
        **deployed_changes.unchanged_broker_containers(args.nodes, args.settings.owner),
        **deployed_changes.in_kafka(
            args.topics, args.prefix, adopted=args.settings.adopted, deleted=args.deleted, with_logins=True
        ),
    }


def _address(node: GateNode) -> NodeAddress:
    address: NodeAddress = {
        "id": node["id"],
        "name": node["name"],
        "host": node["host"],
        "port": node["port"],
    }
    if "login" in node:
        address["login"] = node["login"]
    return address


def _addresses(nodes: Sequence[GateNode]) -> list[dict[str, object]]:
    return [{key: value for key, value in _address(node).items() if key != "name"} for node in nodes]


def _in_restart_order(args: KafkaClusterArgs) -> list[tuple[Node, Blueprint]]:
    """Returns the nodes in the order of a rolling restart."""
    names = [node.name for node in args.topology.nodes]
    first = args.settings.owner.full_name(args.settings.roll_first, names)
    if first and first not in names:
        raise pulumi.RunError(
            phrase(stack_key("rollFirst"), f" is {first!r}, but the nodes are {', '.join(names)}")
        )
    pairs = zip(args.topology.nodes, args.nodes, strict=True)
    return sorted(pairs, key=lambda pair: pair[0].name != first)
