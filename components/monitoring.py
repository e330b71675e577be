"""Monitoring: Prometheus, Alertmanager, the exporters and Grafana."""

import pulumi

from components.container import ServiceArgs
from components.runtime.options import component_options
from messaging import tokens


class Monitoring(pulumi.ComponentResource):
    """The monitoring containers. They keep their data on volumes, and no other resource depends on them."""

    def __init__(self, name: str, args: ServiceArgs, opts: pulumi.ResourceOptions) -> None:
        opts = component_options("Monitoring", name, opts, engine=args.settings.host.engine)
        super().__init__(tokens.MONITORING, name, None, opts)
        args.all_containers(name, parent=self)
        self.register_outputs({})
