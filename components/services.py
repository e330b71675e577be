"""What stands around a cluster, and may be replaced at any time."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pulumi

from components.dynamic.haproxy import LoadBalancerConfig
from components.plan.haproxy_config import FILE, VERSION_PATH
from messaging import ports

if TYPE_CHECKING:
    from collections.abc import Mapping

    from components.container import ServiceArgs
    from components.plan.blueprint import Blueprint
    from components.plan.haproxy_config import Config


class LoadBalancer(pulumi.ComponentResource):
    """HAProxy before brokers and Schema Registries, which it waits for by itself; its file is on a volume."""

    ready: list[LoadBalancerConfig]
    """Whatever goes through the load balancers depends on them."""

    def __init__(
        self, name: str, args: ServiceArgs, configs: Mapping[str, Config], opts: pulumi.ResourceOptions
    ) -> None:
        """Makes one on each host that the service has containers on; ``configs`` are by container."""
        super().__init__("messaging:index:LoadBalancer", name, None, opts)
        self.ready = [
            self._on_host(name, blueprint, args, configs[blueprint.name])
            for blueprint in args.service.containers
        ]
        self.register_outputs({"containerName": args.service.containers[0].name})

    def _on_host(
        self, name: str, blueprint: Blueprint, args: ServiceArgs, config: Config
    ) -> LoadBalancerConfig:
        own = f"{name}{blueprint.host.suffix}"
        made = args.container(f"{own}-container", blueprint, parent=self, data=f"{name}-config-volume")
        return LoadBalancerConfig(
            f"{own}-config",
            {
                **blueprint.reference,
                "containerId": made.id,
                "path": FILE,
                "config": config.text,
                "version": config.version,
                "versionUrl": f"http://127.0.0.1:{ports.STATISTICS}{VERSION_PATH}",
            },
            pulumi.ResourceOptions(parent=self),
        )


class KafkaUI(pulumi.ComponentResource):
    """The web page for people: Kafka UI or the project's own console, which take the same environment."""

    def __init__(self, name: str, args: ServiceArgs, opts: pulumi.ResourceOptions) -> None:
        super().__init__("messaging:index:KafkaUI", name, None, opts)
        (page,) = args.service.containers
        args.container(f"{name}-container", page, parent=self)
        self.register_outputs({"url": args.url})


class Monitoring(pulumi.ComponentResource):
    """What watches the others. What it saw is on volumes, and nothing depends on it."""

    def __init__(self, name: str, args: ServiceArgs, opts: pulumi.ResourceOptions) -> None:
        super().__init__("messaging:index:Monitoring", name, None, opts)
        _make_containers(self, name, args)
        self.register_outputs({})


class OtherService(pulumi.ComponentResource):
    """A service on which nothing else of the platform depends."""

    def __init__(self, name: str, args: ServiceArgs, opts: pulumi.ResourceOptions) -> None:
        super().__init__("messaging:index:Service", name, None, opts)
        _make_containers(self, name, args)
        self.register_outputs({})


def _make_containers(component: pulumi.ComponentResource, name: str, args: ServiceArgs) -> None:
    owner = args.settings.owner
    for blueprint in args.service.containers:
        logical = f"{name}-{blueprint.name.removeprefix(owner.name(''))}"
        args.container(logical, blueprint, parent=component)
