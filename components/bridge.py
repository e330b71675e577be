"""Bridge: the container that writes the MQTT messages of devices to streams."""

import pulumi

from components.container import ServiceArgs, container
from components.runtime.options import component_options
from messaging import tokens


class Bridge(pulumi.ComponentResource):
    """The bridge. It waits for topics, schemas and rights by itself, and no other resource depends on it."""

    def __init__(
        self, name: str, args: ServiceArgs, files: dict[str, pulumi.Output[str]], opts: pulumi.ResourceOptions
    ) -> None:
        """``files`` replace the planned secret files, for a program that declares streams later."""
        opts = component_options("Bridge", name, opts, engine=args.settings.host.engine)
        super().__init__(tokens.BRIDGE, name, None, opts)
        (blueprint,) = args.service.containers
        container(
            f"{name}-container",
            blueprint,
            args.settings.owner,
            parent=self,
            depends_on=args.depends_on,
            provider=args.providers.get(blueprint.host.name),
            secret_files=files,
        )
        self.register_outputs({})
