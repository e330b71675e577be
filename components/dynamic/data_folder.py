"""DataFolder: the host's folder to which a node's volume is bound. It is created and deleted with the volume.

The preflight has checked its disk before: :mod:`messaging.components.dynamic.preflight_folders`.
"""

from contextlib import suppress
from typing import Any, cast

from messaging.components.dynamic.inputs import FolderInputs
from messaging.components.dynamic.provider import (
    DynamicResource,
    EmptyProvider,
    Refusal,
    notify,
    without_traceback,
)
from messaging.docker.data_folders import Content, NodeFolder, find_volume, volume_options
from messaging.docker.docker_engine import DockerEngineError, connected


class DataFolderProvider(EmptyProvider):
    """Creates the folder before its volume, and removes it after it."""

    id_format = "{volume}"

    def changed(self, olds: FolderInputs, news: FolderInputs) -> bool:
        """Whether an input has changed, or the volume is gone, as after a disk was replaced."""
        with suppress(DockerEngineError), connected(news["dockerHost"]) as client:
            if not find_volume(client, news["volume"]):
                return True
        return super().changed(olds, news)

    def apply(self, olds: FolderInputs, news: FolderInputs) -> None:
        """Create the folder only for a new volume: if an existing volume has none, its disk is unmounted."""
        path = news["path"]
        with connected(news["dockerHost"]) as client:
            if find_volume(client, news["volume"]):
                return
            content = _folder(news).create(client)
            if not content.is_ours:
                raise Refusal(f"cannot use {path} for {news['volume']}: `pulumi preview` says why")
            if content is Content.DATA:
                # Without a refresh, Pulumi would not recreate the volume, and Docker would create it empty.
                options = volume_options(path)
                client.create_volume(news["volume"], driver_opts=options, labels=dict(news["labels"]))
        if olds and olds["path"] != path:
            notify(f"{olds['path']} is no longer used. Remove it once `messaging health` finds no fault")

    @without_traceback
    def delete(self, _id: str, _props: dict[str, Any]) -> None:
        """Remove the folder with its data, unless its volume still exists."""
        props = cast("FolderInputs", _props)
        folder = _folder(props)
        with connected(props["dockerHost"]) as client:
            if not find_volume(client, props["volume"]) and not (content := folder.remove(client)).is_ours:
                notify(f"warning: {folder.not_removed(content)}")


class DataFolder(DynamicResource, provider=DataFolderProvider):
    """One node's folder on a chosen disk."""


def _folder(props: FolderInputs) -> NodeFolder:
    return NodeFolder(path=props["path"], cluster_id=props["clusterId"], image=props["image"])
