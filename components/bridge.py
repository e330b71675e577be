"""Bridge: the container that writes the MQTT messages of devices to streams."""

import pulumi

from messaging.components.container import ServiceArgs
from messaging.components.runtime.options import component_options
from messaging.conventions import tokens


class Bridge(pulumi.ComponentResource):
    """The bridge. It waits for topics, schemas and rights by itself."""

    def __init__(self, name: str, args: ServiceArgs, opts: pulumi.ResourceOptions) -> None:
        opts = component_options("Bridge", name, opts, engine=args.settings.host.engine)
        super().__init__(tokens.BRIDGE, name, None, opts)
        (blueprint,) = args.service.containers
        args.container(f"{name}-container", blueprint, parent=self)
        self.register_outputs({})
