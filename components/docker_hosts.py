"""DockerHosts: the Docker engines of a platform, with their preflight checks, providers and networks."""

import os
from contextlib import contextmanager
from typing import TYPE_CHECKING

import pulumi
import pulumi_docker as docker

from messaging import own_image
from messaging.components import deployed_changes
from messaging.components.container import ServiceArgs, volume
from messaging.components.dynamic.engine_guard import EngineGuard
from messaging.components.dynamic.host_images import HostImages
from messaging.components.dynamic.host_names import HostNames
from messaging.components.dynamic.preflight import ADVISES, CHECKED_WITH, REUSES_VOLUMES, Preflight
from messaging.components.dynamic.provider import FROM_SITE, PREVIEWING, TO_BUILD
from messaging.components.plan import hosts_file
from messaging.components.plan.blueprint import label_list
from messaging.components.plan.host_requirements import claim, images
from messaging.components.runtime import absent_engine, program_end, sdk
from messaging.components.runtime.options import own_providers
from messaging.config.keys import LOCAL
from messaging.conventions import tokens
from messaging.conventions.naming import NAMES, NETWORK
from messaging.docker.docker_engine import ssh_options
from messaging.docker.stack_engine import is_remote

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence
    from typing import Any

    from messaging.components.plan.platform import PlatformPlan
    from messaging.components.plan.topology import Topology
    from messaging.config.hosts import Host

_declared: list[pulumi.CustomResource] = []
"""All custom resources of a stack that consists of one platform. The engine guard depends on them."""


class DockerHost(pulumi.ComponentResource):
    """A Docker engine that is ready to run this stack's containers."""

    provider: docker.Provider
    """Creates everything on this host, after the preflight check."""
    ready: list[pulumi.Resource]
    """Every container on this host depends on these."""
    preflight: Preflight
    network: docker.Network
    names: NodeNames | None = None
    """None for a platform on a single host."""

    def __init__(
        self,
        name: str,
        plan: PlatformPlan,
        host: Host,
        depends_on: Sequence[pulumi.Resource] = (),
        parent: pulumi.Resource | None = None,
        checks: pulumi.Output[list[pulumi.Resource]] | None = None,
    ) -> None:
        tolerant = pulumi.ResourceOptions(
            parent=parent, transformations=absent_engine.transformations(host.engine)
        )
        super().__init__(tokens.DOCKER_HOST, name, None, tolerant)
        settings = plan.settings
        waiting = pulumi.ResourceOptions(parent=self, depends_on=depends_on)
        self.preflight = preflight = Preflight(f"{name}-preflight", _preflight_inputs(plan, host), waiting)
        with _without_docker_host():
            self.provider = docker.Provider(
                f"{name}-provider",
                host=host.engine or None,
                ssh_opts=ssh_options(host.engine) if host.engine else None,
                opts=pulumi.ResourceOptions(parent=self, depends_on=[preflight]),
            )
        own_providers.add(self.provider)
        self.network = network = docker.Network(
            f"{name}-network",
            name=plan.topology.network,
            driver="bridge",
            labels=label_list(settings.owner.labels(NETWORK)),
            # Without the network, no container reaches another.
            opts=pulumi.ResourceOptions(
                parent=self,
                provider=self.provider,
                protect=settings.deployment.protect_data,
                depends_on=checks,
            ),
        )
        self.ready = [network]
        if settings.has_several_hosts and plan.nodes:
            self.names = NodeNames(f"{name}-node-names", plan, host, self)
            self.ready.append(self.names.written)
        self.register_outputs({"networkName": plan.topology.network})


class NodeNames(pulumi.ComponentResource):
    """The hosts files in which this host's Kafka nodes look up the nodes on other hosts."""

    written: HostNames
    """The files with every host's address for each node, so that nodes can still move."""

    def __init__(self, name: str, plan: PlatformPlan, host: Host, parent: DockerHost) -> None:
        super().__init__(tokens.NODE_NAMES, name, None, pulumi.ResourceOptions(parent=parent))
        cluster = plan.topology
        settings = plan.settings
        volume_name = hosts_file.volume(cluster)
        files_volume = volume(
            f"{name}-volume", volume_name, settings.owner, NAMES, parent=self, provider=parent.provider
        )
        self._name = name
        self._inputs = {"dockerHost": host.engine, "volume": volume_name, "image": settings.images.kafka}
        files = {"files": hosts_file.files(cluster, settings.hosts)}
        options = pulumi.ResourceOptions(parent=self, depends_on=[files_volume])
        self.written = HostNames(name, self._inputs | files, options)
        self.register_outputs({})

    def pin(self, cluster: Topology, ready: pulumi.Resource) -> None:
        """Rewrites the files with only each node's own host, once ``ready`` exists."""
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


def guard_whole_stack() -> None:
    """Records all resources that are declared from now on, for the engine guard."""

    def record(args: pulumi.ResourceTransformationArgs) -> None:
        if isinstance(args.resource, pulumi.CustomResource):
            _declared.append(args.resource)

    _declared.clear()
    pulumi.runtime.register_stack_transformation(record)


async def _all_but_guards() -> list[pulumi.Resource]:
    """Returns the stack's resources. As a coroutine, it runs after the program has declared them all."""
    return [resource for resource in _declared if not isinstance(resource, EngineGuard)]


def _preflight_inputs(plan: PlatformPlan, host: Host) -> dict[str, Any]:
    """Returns the inputs of a host's preflight check. The first host's check covers all hosts."""
    settings = plan.settings
    if host.name != settings.host.name:
        return claim(plan, host) | {CHECKED_WITH: settings.host.name}
    probe = settings.images.kafka if plan.nodes else ""
    first, *others = (
        claim(plan, other) | {"images": images(plan, other), "probe": probe} for other in settings.hosts
    )
    this_run = {PREVIEWING: pulumi.runtime.is_dry_run(), FROM_SITE: dict(settings.from_site)}
    if this_run[PREVIEWING] and settings.deployment.durable and plan.nodes:
        first[ADVISES] = True
    # Production's volumes may be stale copies, and several hosts' volumes may not belong together.
    if not settings.deployment.durable and not others:
        first[REUSES_VOLUMES] = True
    if settings.overrides:
        first["overrides"] = settings.overrides
    if python := settings.images.python:
        first[TO_BUILD] = {own_image.on_public(python).sources: python}
    return first | ({"others": others} if others else {}) | this_run | deployed_changes.docker_objects(plan)


class DockerHosts:
    """All hosts of a platform."""

    ready: list[pulumi.Resource]
    """Every container depends on these."""
    providers: dict[str, docker.Provider]
    """The Docker provider of each host, by host name."""
    options: pulumi.ResourceOptions
    """Gives a component the first host's provider as its default."""
    guarded: list[pulumi.Resource]
    """`pulumi destroy` on the wrong engine stops before these. Streams and clients add themselves."""

    def __init__(
        self,
        name: str,
        plan: PlatformPlan,
        parent: pulumi.Resource | None = None,
        checks: pulumi.Output[list[pulumi.Resource]] | None = None,
    ) -> None:
        """Declares the hosts, whose networks wait for ``checks``. The first one's names have no suffix."""
        self._plan = plan
        settings = plan.settings
        self._hosts: dict[str, DockerHost] = {}
        # The first host's preflight checks all hosts, and needs an image on each of them.
        before: list[pulumi.Resource] = [
            HostImages(
                f"{name}{host.suffix}-images",
                {
                    "dockerHost": host.engine,
                    "images": images(plan, host),
                    PREVIEWING: pulumi.runtime.is_dry_run(),
                },
                pulumi.ResourceOptions(parent=parent),
            )
            for host in settings.hosts
            if settings.images.source == LOCAL and is_remote(host.engine)
        ]
        for host in settings.hosts:
            self._hosts[host.name] = docker_host = DockerHost(
                f"{name}{host.suffix}", plan, host, before, parent, checks
            )
            before = [docker_host.preflight]
        self.ready = [resource for host in self._hosts.values() for resource in host.ready]
        self.providers = {name: host.provider for name, host in self._hosts.items()}
        self.options = pulumi.ResourceOptions(parent=parent, providers=[self.providers[settings.host.name]])
        owner = settings.owner
        hosts = [
            {"host": host.name, "dockerHost": host.engine, "network": self._hosts[host.name].network.id}
            for host in settings.hosts
        ]
        first = self._hosts[settings.host.name]
        self.guarded = [parent] if parent else []
        if parent:
            pulumi.runtime.register_stack_transformation(self._guard_if_on_a_host)
        guarded = program_end.value_at_end(lambda: self.guarded) if parent else _all_but_guards()
        guard = EngineGuard(
            f"{name}-guard",
            {"project": owner.project, "stack": owner.stack, "instance": owner.instance, "hosts": hosts},
            pulumi.ResourceOptions(parent=first, depends_on=pulumi.Output.from_input(guarded)),
        )
        # A resource that depends on a component waits for all its children, and the guard may wait for it.
        sdk.disown(first, guard)

    def _guard_if_on_a_host(self, args: pulumi.ResourceTransformationArgs) -> None:
        """Records a resource of the program that uses one of the hosts' providers."""
        if args.opts.provider in self.providers.values():
            self.guarded.append(args.resource)

    def service(self, role: str, *depends_on: pulumi.Resource) -> ServiceArgs:
        """Returns the arguments for a service's component, which also waits for the hosts."""
        plan = self._plan
        return ServiceArgs(plan.services[role], plan.settings, [*self.ready, *depends_on], self.providers)

    def pin_node_addresses(self, *, after: pulumi.Resource) -> None:
        """Leaves one address for each node in the hosts files, once all nodes have moved."""
        for host in self._hosts.values():
            if host.names:
                host.names.pin(self._plan.topology, after)
