"""LoadBalancer: HAProxy in front of the brokers, the Schema Registries and the web pages."""

from collections.abc import Mapping

import pulumi

from messaging.components.container import ServiceArgs
from messaging.components.dynamic.haproxy import LoadBalancerConfig
from messaging.components.plan.haproxy_config import FILE, VERSION_PATH, Config
from messaging.components.runtime.options import component_options
from messaging.conventions import ports, tokens


class LoadBalancer(pulumi.ComponentResource):
    """One HAProxy on each host. It may start before its backends, and reloads its configuration in place."""

    ready: list[LoadBalancerConfig]
    """Resources that connect through the load balancer depend on these."""

    def __init__(
        self,
        name: str,
        args: ServiceArgs,
        configs: pulumi.Input[Mapping[str, Config]],
        opts: pulumi.ResourceOptions,
    ) -> None:
        """Declares the containers. ``configs`` maps each container's name to its configuration."""
        opts = component_options("LoadBalancer", name, opts, engine=args.settings.host.engine)
        super().__init__(tokens.LOAD_BALANCER, name, None, opts)
        self.ready = []
        for blueprint in args.service.containers:
            prefix = f"{name}{blueprint.host.suffix}"
            config = pulumi.Output.from_input(configs)[blueprint.name]
            proxy = args.container(
                f"{prefix}-container", blueprint, parent=self, data=f"{name}-config-volume"
            )
            inputs = {
                **blueprint.reference,
                "containerId": proxy.id,
                "path": FILE,
                "config": config.apply(lambda config: config.text),
                "version": config.apply(lambda config: config.version),
                "versionUrl": f"http://127.0.0.1:{ports.STATISTICS}{VERSION_PATH}",
            }
            options = pulumi.ResourceOptions(parent=self)
            self.ready.append(LoadBalancerConfig(f"{prefix}-config", inputs, options))
        self.register_outputs({"containerName": args.service.containers[0].name})
