"""Canary: a container that writes and reads through every broker, and its topic."""

import pulumi

from messaging.components.container import ServiceArgs
from messaging.components.dynamic.canary import CanaryTopic, ExistingCanaryTopic
from messaging.components.dynamic.existing import login_inputs
from messaging.components.existing_cluster import ExistingCluster
from messaging.components.kafka_cluster import KafkaCluster
from messaging.components.plan.topology import Topology
from messaging.components.runtime.options import component_options
from messaging.conventions import tokens


class Canary(pulumi.ComponentResource):
    """The canary. No other resource depends on it."""

    def __init__(
        self,
        name: str,
        args: ServiceArgs,
        cluster: KafkaCluster | ExistingCluster,
        topology: Topology,
        opts: pulumi.ResourceOptions,
    ) -> None:
        settings = args.settings
        opts = component_options("Canary", name, opts, engine=settings.host.engine)
        super().__init__(tokens.CANARY, name, None, opts)
        replication = {"replicationFactor": settings.deployment.replication_factor}
        # The provider waits until the cluster is ready and no replica moves.
        options = pulumi.ResourceOptions(
            parent=self, depends_on=[cluster.provider], deleted_with=cluster.identity
        )
        topic: pulumi.Resource
        if isinstance(cluster, KafkaCluster):
            racks = {str(node.id): node.rack for node in topology.brokers}
            topic = CanaryTopic(
                f"{name}-topic", {**cluster.connection_inputs, **replication, "racks": racks}, options
            )
        elif existing := settings.existing:
            login = pulumi.Output.secret(login_inputs(existing.credentials))
            inputs = {
                "brokers": existing.brokers,
                "login": login,
                "without": list(existing.without),
                **replication,
            }
            options.additional_secret_outputs = ["login"]
            topic = ExistingCanaryTopic(f"{name}-topic", inputs, options)
        (blueprint,) = args.service.containers
        args.container(f"{name}-container", blueprint, parent=self, depends_on=[*args.depends_on, topic])
        self.register_outputs({})
