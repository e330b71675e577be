"""SchemaRegistry: keeps the schemas of messages in a Kafka topic, which several registries may share."""

import pulumi
import pulumi_docker as docker

from components.container import ServiceArgs
from components.dynamic.healthy import ContainerHealthy
from messaging import tokens


class SchemaRegistry(pulumi.ComponentResource):
    """One registry, of one container or several, which are replaced one after another.

    It needs a complete cluster.
    """

    containers: list[docker.Container]
    """They answer seconds after their start; whoever registers something depends on them."""

    def __init__(self, name: str, args: ServiceArgs, opts: pulumi.ResourceOptions | None = None) -> None:
        super().__init__(tokens.SCHEMA_REGISTRY, name, None, opts)
        blueprints = args.service.containers
        self.containers, before = [], list(args.depends_on)
        for number, blueprint in enumerate(blueprints, start=1):
            # The first keeps the name that a platform with a single one has given it.
            logical = f"{name}-container" if number == 1 else f"{name}-{number}-container"
            made = args.container(logical, blueprint, parent=self, depends_on=before)
            self.containers.append(made)
            if number < len(blueprints):
                inputs = blueprint.reference | {"containerId": made.id}
                healthy = ContainerHealthy(
                    f"{name}-{number}-healthy", inputs, pulumi.ResourceOptions(parent=self)
                )
                before = [*args.depends_on, healthy]
        self.register_outputs({"url": args.url})
