"""SchemaRegistry: stores the schemas of messages in a Kafka topic."""

from collections.abc import Sequence

import pulumi
import pulumi_docker as docker

from messaging.components.container import ServiceArgs
from messaging.components.dynamic.healthy import READY_SECONDS, ContainerHealthy
from messaging.components.plan.blueprint import Blueprint
from messaging.components.runtime.options import component_options
from messaging.conventions import tokens


class SchemaRegistry(pulumi.ComponentResource):
    """One or more registry containers that share a topic. They are replaced one at a time."""

    containers: list[docker.Container]
    """Subjects depend on these. A registry answers some seconds after its container starts."""
    healthy: list[ContainerHealthy]
    """Each waits until a registry answers."""

    def __init__(
        self,
        name: str,
        args: ServiceArgs,
        opts: pulumi.ResourceOptions | None = None,
        kafka_ready: Sequence[pulumi.Resource] = (),
    ) -> None:
        """Declares the containers, and a wait until each is healthy. Waits begin after ``kafka_ready``."""
        opts = component_options("SchemaRegistry", name, opts, engine=args.settings.host.engine)
        super().__init__(tokens.SCHEMA_REGISTRY, name, None, opts)
        servers = {blueprint.proxy: blueprint for blueprint in args.service.containers if blueprint.proxy}
        # Never shorter than the default: unlike a broker, a starting registry shows no progress.
        seconds = max(READY_SECONDS, args.settings.cluster.ready_timeout_seconds)
        self.containers = []
        self.healthy = []

        def wait(
            logical: str, blueprint: Blueprint, container: docker.Container, after: Sequence[pulumi.Resource]
        ) -> ContainerHealthy:
            self.containers.append(container)
            inputs = blueprint.reference | {"containerId": container.id, "timeoutSeconds": seconds}
            return ContainerHealthy(logical, inputs, pulumi.ResourceOptions(parent=self, depends_on=after))

        before = list(args.depends_on)
        for number, blueprint in enumerate(args.service.fronts, start=1):
            # The first container has no number, so adding a second one does not replace it.
            logical = f"{name}-container" if number == 1 else f"{name}-{number}-container"
            registry = args.container(logical, blueprint, parent=self, depends_on=before)
            after = list(kafka_ready)
            if planned := servers.get(blueprint.name):
                # The first resource always has the registry's name and port, so no two claim them.
                logical = f"{name}-{number}-server"
                server = args.container(logical, planned, parent=self, depends_on=[*before, registry])
                after = [wait(f"{logical}-healthy", planned, server, after)]
            self.healthy.append(wait(f"{name}-{number}-healthy", blueprint, registry, after))
            before = [*args.depends_on, self.healthy[-1]]
        self.register_outputs({"url": args.url})
