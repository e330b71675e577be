"""Declares containers and volumes, in the same way for every component.

:mod:`messaging.components.plan.blueprint` decides all of a container's arguments. An argument added here
would be missing from the fingerprint, so no gate would notice that it replaces the container.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field

import pulumi
import pulumi_docker as docker

from messaging.components.container_updates import ignored_changes, limit_hooks
from messaging.components.dynamic.container_files import ContainerFiles
from messaging.components.dynamic.data_folder import DataFolder
from messaging.components.dynamic.inputs import FolderInputs
from messaging.components.plan import manual
from messaging.components.plan.blueprint import Blueprint, arguments, label_list
from messaging.components.plan.service import ServicePlan
from messaging.components.runtime.options import component_options
from messaging.config.settings import Settings
from messaging.conventions import service_table, tokens
from messaging.conventions.naming import DATA, Owner
from messaging.docker.data_folders import IMAGE_LABEL, repository, volume_options


@dataclass(frozen=True, slots=True)
class ServiceArgs:
    """The arguments of a component that runs a service."""

    service: ServicePlan
    settings: Settings
    depends_on: Sequence[pulumi.Resource]
    providers: Mapping[str, docker.Provider] = field(default_factory=dict)
    """The Docker provider of each host, by host name. Other hosts use the component's provider."""
    secret_files: Mapping[str, Mapping[str, pulumi.Input[str]]] = field(default_factory=dict)
    """Replaces the planned secret files, by container name, for a program that declares streams later."""

    def container(
        self,
        logical_name: str,
        blueprint: Blueprint,
        *,
        parent: pulumi.Resource,
        data: str = "",
        depends_on: Sequence[pulumi.Resource] | None = None,
        run_as: pulumi.Input[str | None] = None,
    ) -> docker.Container:
        """Declares one of the service's containers. ``depends_on`` defaults to the service's."""
        stores_messages = service_table.entry(blueprint.role).stores_messages
        return container(
            logical_name,
            blueprint,
            self.settings.owner,
            parent=parent,
            depends_on=self.depends_on if depends_on is None else depends_on,
            data=data,
            protect=(stores_messages and self.settings.deployment.protect_data) or None,
            provider=self.providers.get(blueprint.host.name),
            secret_files=self.secret_files.get(blueprint.name),
            run_as=run_as,
        )

    def all_containers(self, name: str, *, parent: pulumi.Resource) -> dict[str, docker.Container]:
        """Declares all of the service's containers, with ``name`` as the prefix of their logical names."""
        prefix = self.settings.owner.name("")
        declared: dict[str, docker.Container] = {}
        servers: dict[str, list[pulumi.Resource]] = {}
        for blueprint in self.service.containers:
            # A proxy follows its server, which may have published the proxy's port until now.
            after = [*self.depends_on, *servers.get(blueprint.name, ())]
            logical = f"{name}-{blueprint.name.removeprefix(prefix)}"
            declared[blueprint.name] = self.container(logical, blueprint, parent=parent, depends_on=after)
            servers[blueprint.proxy] = [declared[blueprint.name]]
        return declared

    @property
    def url(self) -> str:
        """The URL of the service's web page."""
        return self.service.pages[0].url(self.settings)


class OtherService(pulumi.ComponentResource):
    """A service without a component of its own."""

    def __init__(self, name: str, args: ServiceArgs, opts: pulumi.ResourceOptions) -> None:
        opts = component_options("Service", name, opts, engine=args.settings.host.engine)
        super().__init__(tokens.SERVICE, name, None, opts)
        self.containers = args.all_containers(name, parent=self)
        self.register_outputs({})


def container(
    logical_name: str,
    blueprint: Blueprint,
    owner: Owner,
    *,
    parent: pulumi.Resource,
    depends_on: Sequence[pulumi.Resource],
    data: str = "",
    protect: bool | None = None,
    retain: bool = False,
    provider: docker.Provider | None = None,
    secret_files: Mapping[str, pulumi.Input[str]] | None = None,
    run_as: pulumi.Input[str | None] = None,
) -> docker.Container:
    """Declares the container of a blueprint, and its data volume. Only ``depends_on`` orders it.

    ``data`` overrides the volume's logical name. ``protect`` keeps Pulumi from deleting the volume. With
    ``retain``, the volume stays on its host when the stack drops it. ``secret_files`` replaces the
    blueprint's. Like them, ``run_as`` (``UID:GID``) is not in the fingerprint, so Kafka nodes must have none.
    """
    host = blueprint.host
    inputs = arguments(blueprint, owner)
    for path, text in (secret_files or blueprint.secret_files).items():
        inputs.setdefault("uploads", []).append({"file": path, "content": pulumi.Output.secret(text)})
    if blueprint.data_volume:
        data = f"{data or f'{logical_name}-data'}{host.suffix}"
        stays = retain or bool(protect and host.name)
        opts = (
            pulumi.ResourceOptions(retain_on_delete=True)
            if stays
            else pulumi.ResourceOptions(protect=protect)
        )
        folder = None
        if blueprint.data_path:
            # The folder waits only for the provider: a protected resource keeps all that it depends on.
            placed = pulumi.ResourceOptions(parent=parent, depends_on=provider)
            folder = _folder(f"{data}-folder", blueprint, owner, pulumi.ResourceOptions.merge(opts, placed))
        name = blueprint.data_volume
        if stays:
            disk = retained_volume(data, name, owner, parent=parent, provider=provider, folder=folder)
        else:
            disk = volume(data, name, owner, DATA, parent=parent, provider=provider, opts=opts, folder=folder)
        depends_on = [*depends_on, disk]
    declared = docker.Container(
        logical_name,
        **inputs,
        user=run_as,
        # Not in the fingerprint, because it replaces nothing. Without it, the official plugin forgets the
        # ports of a container that is stopped during a refresh, and replaces it later.
        must_run=False,
        opts=pulumi.ResourceOptions(
            parent=parent,
            provider=provider,
            depends_on=depends_on,
            # The provider changes these in its state and leaves the running container as it was.
            replace_on_changes=["healthcheck", "init", "tmpfs"],
            # The plugins report Docker's default under different names.
            ignore_changes=sorted({"networkMode", *ignored_changes(logical_name, blueprint, inputs)}),
            hooks=limit_hooks(logical_name, blueprint),
            delete_before_replace=True,
        ),
    )
    if blueprint.live_files:
        files = {**blueprint.reference, "containerId": declared.id, "files": dict(blueprint.live_files)}
        ContainerFiles(f"{logical_name}-live-files", files, pulumi.ResourceOptions(parent=parent))
    if blueprint.manual_folder:
        pages = {
            **blueprint.reference,
            "containerId": declared.id,
            "files": {},
            "manualFolder": blueprint.manual_folder,
            "manualDigest": manual.digest(),
        }
        ContainerFiles(f"{logical_name}-runbooks", pages, pulumi.ResourceOptions(parent=parent))
    return declared


@dataclass(frozen=True, slots=True)
class _Folder:
    """A declared folder of the host, to which a volume is bound."""

    resource: DataFolder
    inputs: FolderInputs


def _folder(logical_name: str, blueprint: Blueprint, owner: Owner, opts: pulumi.ResourceOptions) -> _Folder:
    inputs: FolderInputs = {
        "dockerHost": blueprint.host.engine,
        "path": blueprint.data_path,
        "clusterId": owner.cluster_id(),
        "image": blueprint.image,
        "volume": str(blueprint.data_volume),
        "labels": owner.labels(DATA) | {IMAGE_LABEL: repository(blueprint.image)},
    }
    return _Folder(DataFolder(logical_name, inputs, opts), inputs)


def volume(
    logical_name: str,
    name: str,
    owner: Owner,
    role: str,
    *,
    parent: pulumi.Resource,
    provider: docker.Provider | None = None,
    opts: pulumi.ResourceOptions | None = None,
    folder: _Folder | None = None,
) -> docker.Volume:
    """Declares a named volume. Changes of its labels or folder are ignored: they would delete the data."""
    options = pulumi.ResourceOptions(parent=parent, provider=provider, ignore_changes=["labels"])
    labels = label_list(folder.inputs["labels"] if folder else owner.labels(role))
    if folder:
        options.depends_on = [folder.resource]
        options.ignore_changes = ["labels", "driverOpts"]
    return docker.Volume(
        logical_name,
        name=name,
        labels=labels,
        driver_opts=volume_options(folder.inputs["path"]) if folder else None,
        opts=pulumi.ResourceOptions.merge(options, opts),
    )


def retained_volume(
    logical_name: str,
    name: str,
    owner: Owner,
    *,
    parent: pulumi.Resource,
    provider: docker.Provider | None,
    folder: _Folder | None = None,
) -> docker.Volume:
    """Declares a data volume that Pulumi never deletes. The alias takes over a volume not yet retained."""
    opts = pulumi.ResourceOptions(retain_on_delete=True, aliases=[pulumi.Alias(parent=parent)])
    holder = RetainedVolume(logical_name, parent)
    return volume(logical_name, name, owner, DATA, parent=holder, provider=provider, opts=opts, folder=folder)


class RetainedVolume(pulumi.ComponentResource):
    """Holds a volume that stays on its host when the stack drops it, as when a node moves or leaves.

    `messaging reclaim --volumes` removes it. A protected volume would keep the node where it is.
    """

    def __init__(self, name: str, parent: pulumi.Resource | None) -> None:
        super().__init__(tokens.RETAINED_VOLUME, name, None, pulumi.ResourceOptions(parent=parent))
