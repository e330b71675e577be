"""Turns a blueprint into a container, the same way for every role, and makes the volumes.

What a container is given is decided in :mod:`components.plan.blueprint` alone: an argument that is added here
is in no fingerprint, and no gate would see that it replaces the container.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

import pulumi
import pulumi_docker as docker

from components.plan.blueprint import arguments, label_list
from messaging.naming import DATA

if TYPE_CHECKING:
    from components.plan.blueprint import Blueprint
    from components.plan.service import Service
    from messaging.config.settings import Settings
    from messaging.naming import Owner


@dataclass(frozen=True, slots=True)
class ServiceArgs:
    """What a component is given that runs a service."""

    service: Service
    settings: Settings
    depends_on: Sequence[pulumi.Resource]
    providers: Mapping[str, docker.Provider] = field(default_factory=dict)
    """Who makes the containers of each host, by its name; the component's own for those of others."""

    def container(
        self,
        logical_name: str,
        blueprint: Blueprint,
        *,
        parent: pulumi.Resource,
        data: str = "",
        depends_on: Sequence[pulumi.Resource] | None = None,
    ) -> docker.Container:
        """One of its containers, on its host. It waits for what the service does, unless told otherwise."""
        return container(
            logical_name,
            blueprint,
            self.settings.owner,
            parent=parent,
            depends_on=self.depends_on if depends_on is None else depends_on,
            data=data,
            provider=self.providers.get(blueprint.host.name),
        )

    @property
    def url(self) -> str:
        """Where people find its page."""
        return self.service.pages[0].url(self.settings)


def container(
    logical_name: str,
    blueprint: Blueprint,
    owner: Owner,
    *,
    parent: pulumi.Resource,
    depends_on: Sequence[pulumi.Resource],
    data: str = "",
    protect: bool | None = None,
    provider: docker.Provider | None = None,
) -> docker.Container:
    """The container of a blueprint. Order comes from ``depends_on`` alone.

    ``data`` is the logical name of its volume, where that is not its own, and ``protect`` keeps the volume.
    """
    host = blueprint.host
    given = arguments(blueprint, owner)
    for path, text in blueprint.secret_files.items():
        given.setdefault("uploads", []).append({"file": path, "content": pulumi.Output.secret(text)})
    if blueprint.data_volume:
        data = f"{data or f'{logical_name}-data'}{host.suffix}"
        kept = (
            _retained(data, blueprint.data_volume, owner, parent=parent, provider=provider)
            if protect and host.name
            else volume(
                data, blueprint.data_volume, owner, DATA, parent=parent, protect=protect, provider=provider
            )
        )
        depends_on = [*depends_on, kept]
    return docker.Container(
        logical_name,
        **given,
        # In no fingerprint, because it replaces nothing. Without it, the official plugin forgets the ports of
        # a container that is stopped during a refresh, and replaces it later.
        must_run=False,
        opts=pulumi.ResourceOptions(
            parent=parent,
            provider=provider,
            depends_on=depends_on,
            # The provider changes these in its state and leaves the running container as it was.
            replace_on_changes=["healthcheck", "init", "tmpfs"],
            # The plugins read back different words for the same one, Docker's default.
            ignore_changes=["networkMode"],
            delete_before_replace=True,
        ),
    )


def volume(
    logical_name: str,
    name: str,
    owner: Owner,
    role: str,
    *,
    parent: pulumi.Resource,
    protect: bool | None = None,
    provider: docker.Provider | None = None,
    opts: pulumi.ResourceOptions | None = None,
) -> docker.Volume:
    """A named volume. It is replaced by deleting it first: no other label is worth the data."""
    return docker.Volume(
        logical_name,
        name=name,
        labels=label_list(owner.labels(role)),
        opts=pulumi.ResourceOptions.merge(
            pulumi.ResourceOptions(
                parent=parent, provider=provider, protect=protect, ignore_changes=["labels"]
            ),
            opts,
        ),
    )


class RetainedVolume(pulumi.ComponentResource):
    """A volume that its engine keeps when the stack lets go of it, as of a node that moves to another host.

    `messaging reclaim --volumes` removes it. A protected one would keep the node from moving.
    """

    def __init__(self, name: str, parent: pulumi.Resource) -> None:
        super().__init__("messaging:index:RetainedVolume", name, None, pulumi.ResourceOptions(parent=parent))


def _retained(
    logical_name: str,
    name: str,
    owner: Owner,
    *,
    parent: pulumi.Resource,
    provider: docker.Provider | None,
) -> docker.Volume:
    # On a single host, it was protected, and had no component of its own.
    before = pulumi.Alias(parent=parent)
    opts = pulumi.ResourceOptions(retain_on_delete=True, aliases=[before])
    retained = RetainedVolume(logical_name, parent)
    return volume(logical_name, name, owner, DATA, parent=retained, provider=provider, opts=opts)
