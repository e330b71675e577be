"""Monitoring: Prometheus, Alertmanager, the exporters and Grafana."""

from collections.abc import Sequence

import pulumi

from messaging.components.container import ServiceArgs
from messaging.components.dynamic.container_files import MAY_WAIT, ContainerFiles
from messaging.components.plan import monitoring, monitoring_files, pages
from messaging.components.plan.blueprint import Blueprint, arguments, built_from
from messaging.components.runtime.options import component_options
from messaging.conventions import tokens


class Monitoring(pulumi.ComponentResource):
    """The monitoring containers. They keep their data on volumes, and no other resource depends on them."""

    def __init__(
        self,
        name: str,
        args: ServiceArgs,
        opts: pulumi.ResourceOptions,
        topics: pulumi.Input[Sequence[str]] = (),
        nodes: Sequence[Blueprint] = (),
    ) -> None:
        """Declares the containers. An alert fires if the stack's own cluster lacks one of ``topics``.

        Prometheus learns when an update replaces one of the Kafka ``nodes``, and counts that as no crash.
        """
        opts = component_options("Monitoring", name, opts, engine=args.settings.host.engine)
        super().__init__(tokens.MONITORING, name, None, opts)
        containers = args.all_containers(name, parent=self)
        host = pages.host(args.settings)
        if (exporter := monitoring.node_exporter_name(args.settings, host)) in containers:
            revisions = monitoring_files.node_revisions(
                {node.name: built_from(arguments(node, args.settings.owner)) for node in nodes}
            )
            inputs = {
                "dockerHost": host.engine,
                "container": exporter,
                "containerId": containers[exporter].id,
                "files": pulumi.Output.from_input(topics).apply(
                    lambda names: monitoring_files.declared_topics(names) | revisions
                ),
                MAY_WAIT: True,
            }
            ContainerFiles(f"{name}-topics", inputs, pulumi.ResourceOptions(parent=self))
        self.register_outputs({})
