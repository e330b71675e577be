"""The Docker hosts of a platform, each ready to run its share of the containers."""

from __future__ import annotations

import os
from contextlib import contextmanager
from typing import TYPE_CHECKING

import pulumi
import pulumi_docker as docker

from components.container import ServiceArgs, volume
from components.dynamic.engine_guard import EngineGuard
from components.dynamic.host_images import HostImages
from components.dynamic.host_names import HostNames
from components.dynamic.preflight import CHECKED_WITH, Preflight
from components.dynamic.provider import FROM_SITE, PREVIEWING
from components.plan import hosts_file
from components.plan.blueprint import label_list
from components.plan.host_requirements import claim, images
from components.runtime import absent_engine, sdk_tuning
from messaging import tokens
from messaging.config.keys import LOCAL
from messaging.config.security import PLAIN
from messaging.docker_engine import ssh_options
from messaging.naming import NAMES, NETWORK
from messaging.stack_engine import is_elsewhere

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence
    from typing import Any

    from components.plan.platform import Platform
    from components.plan.topology import Topology
    from messaging.config.hosts import Host


class DockerHost(pulumi.ComponentResource):
    """A Docker engine that is ready to run this stack's containers."""

    provider: docker.Provider
    """For everything on this host. It waits for the preflight check, and so does everything that uses it."""
    ready: list[pulumi.Resource]
    """What every container of this host waits for."""
    preflight: Preflight
    network: docker.Network
    names: NodeNames | None = None
    """None for a platform on a single host."""

    def __init__(
        self, name: str, planned: Platform, host: Host, depends_on: Sequence[pulumi.Resource] = ()
    ) -> None:
        tolerant = pulumi.ResourceOptions(transformations=absent_engine.transformations(host.engine))
        super().__init__(tokens.DOCKER_HOST, name, None, tolerant)
        settings = planned.settings
        waiting = pulumi.ResourceOptions(parent=self, depends_on=depends_on)
        self.preflight = preflight = Preflight(f"{name}-preflight", _preflight(planned, host), waiting)
        with _without_docker_host():
            self.provider = docker.Provider(
                f"{name}-provider",
                host=host.engine or None,
                ssh_opts=ssh_options(host.engine) if host.engine else None,
                opts=pulumi.ResourceOptions(parent=self, depends_on=[preflight]),
            )
        self.network = network = docker.Network(
            f"{name}-network",
            name=planned.topology.network,
            driver="bridge",
            labels=label_list(settings.owner.labels(NETWORK)),
            # Every container would lose its peers with it.
            opts=pulumi.ResourceOptions(
                parent=self, provider=self.provider, protect=settings.level.protect_data
            ),
        )
        self.ready = [network]
        if settings.spread != PLAIN and planned.nodes:
            self.names = NodeNames(f"{name}-node-names", planned, host, self)
            self.ready.append(self.names.written)
        self.register_outputs({"networkName": planned.topology.network})


class NodeNames(pulumi.ComponentResource):
    """Where a host's Kafka nodes find those of other hosts."""

    written: HostNames
    """With all hosts of each node, for nodes that are yet to move."""

    def __init__(self, name: str, planned: Platform, host: Host, parent: DockerHost) -> None:
        super().__init__(tokens.NODE_NAMES, name, None, pulumi.ResourceOptions(parent=parent))
        cluster, settings = planned.topology, planned.settings
        called = hosts_file.volume(cluster)
        kept = volume(f"{name}-volume", called, settings.owner, NAMES, parent=self, provider=parent.provider)
        self._name = name
        self._inputs = {"dockerHost": host.engine, "volume": called, "image": settings.images.kafka}
        files = {"files": hosts_file.files(cluster, settings.hosts)}
        options = pulumi.ResourceOptions(parent=self, depends_on=[kept])
        self.written = HostNames(name, self._inputs | files, options)
        self.register_outputs({})

    def pin(self, cluster: Topology, ready: pulumi.Resource) -> None:
        """Leaves only the host on which each node is, once all of them have moved."""
        options = pulumi.ResourceOptions(parent=self, depends_on=[self.written, ready])
        HostNames(f"{self._name}-settled", self._inputs | {"files": hosts_file.files(cluster)}, options)


@contextmanager
def _without_docker_host() -> Iterator[None]:
    """Hides DOCKER_HOST, which the SDK would store in the state. The plugin reads it itself, in each run."""
    address = os.environ.pop("DOCKER_HOST", None)
    try:
        yield
    finally:
        if address is not None:
            os.environ["DOCKER_HOST"] = address


async def _all_but_guards() -> list[pulumi.Resource]:
    """The stack's resources. A coroutine begins only when the program has declared all of them."""
    return [resource for resource in sdk_tuning.declared if not isinstance(resource, EngineGuard)]


def _preflight(planned: Platform, host: Host) -> dict[str, Any]:
    """What the check of a host is given: of the first one, that of the others, too."""
    settings = planned.settings
    if host.name != settings.host.name:
        return claim(planned, host) | {CHECKED_WITH: settings.host.name}
    probe = settings.images.kafka if planned.nodes else ""
    first, *others = (
        claim(planned, one) | {"images": images(planned, one), "probe": probe} for one in settings.hosts
    )
    unkept = {PREVIEWING: pulumi.runtime.is_dry_run(), FROM_SITE: dict(settings.from_site)}
    return first | ({"others": others} if others else {}) | unkept


class DockerHosts:
    """All hosts of a platform."""

    ready: list[pulumi.Resource]
    """Every container depends on these."""
    providers: dict[str, docker.Provider]
    """The Docker provider of each host, by host name."""
    options: pulumi.ResourceOptions
    """Gives a component the first host's provider as its default."""

    def __init__(self, name: str, planned: Platform) -> None:
        """Declares them; the first is called as the only one is."""
        self._plan, settings = planned, planned.settings
        self._hosts: dict[str, DockerHost] = {}
        # The first host's preflight checks all of them, with an image that must be there.
        before: list[pulumi.Resource] = [
            HostImages(
                f"{name}{host.suffix}-images",
                {
                    "dockerHost": host.engine,
                    "images": images(planned, host),
                    PREVIEWING: pulumi.runtime.is_dry_run(),
                },
                pulumi.ResourceOptions(),
            )
            for host in settings.hosts
            if settings.images.source == LOCAL and is_elsewhere(host.engine)
        ]
        for host in settings.hosts:
            self._hosts[host.name] = made = DockerHost(f"{name}{host.suffix}", planned, host, before)
            before = [made.preflight]
        self.ready = [resource for host in self._hosts.values() for resource in host.ready]
        self.providers = {name: host.provider for name, host in self._hosts.items()}
        self.options = pulumi.ResourceOptions(providers=[self.providers[settings.host.name]])
        owner = settings.owner
        hosts = [
            {"host": host.name, "dockerHost": host.engine, "network": self._hosts[host.name].network.id}
            for host in settings.hosts
        ]
        EngineGuard(
            f"{name}-guard",
            {"project": owner.project, "stack": owner.stack, "instance": owner.instance, "hosts": hosts},
            pulumi.ResourceOptions(
                parent=self._hosts[settings.host.name], depends_on=pulumi.Output.from_input(_all_but_guards())
            ),
        )

    def service(self, role: str, *depends_on: pulumi.Resource) -> ServiceArgs:
        """Returns the arguments for a service's component, which also waits for the hosts."""
        plan = self._plan
        return ServiceArgs(plan.services[role], plan.settings, [*self.ready, *depends_on], self.providers)

    def pin_node_addresses(self, *, after: pulumi.Resource) -> None:
        """Leaves one address for each node in the hosts files, once all nodes have moved."""
        for host in self._hosts.values():
            if host.names:
                host.names.pin(self._plan.topology, after)
