"""Inspects, creates and removes the folders of a host in which Kafka nodes keep their data.

Such a node still has a named volume, which is bound to a folder of the same name inside the chosen one. That
folder exists only on the disk, and Docker never creates it. So without the disk the container does not start,
whatever its image, and whoever starts it.
"""

from __future__ import annotations

import posixpath
import re
from collections.abc import Mapping
from dataclasses import dataclass
from enum import StrEnum
from typing import TYPE_CHECKING, Any

from messaging.conventions import naming
from messaging.docker.commands import run_in
from messaging.docker.docker_engine import DockerEngineError, has_image, pull_if_missing
from messaging.docker.helpers import helper_container, remove_abandoned

if TYPE_CHECKING:
    from docker import APIClient

IMAGE_LABEL = f"{naming.LABEL_PREFIX}.folder-image"
"""Marks a volume whose folder the platform manages. It names Kafka's image, without a version."""
LOG_LEVEL_FILE = "log-level"
"""In a node's data folder, possibly before Kafka has formatted it. The start script reads it."""
_MIB = 1024 * 1024
_NOT_MOUNTED = re.compile(r"failed to mount local volume: mount (/[^:]+):.*no such file or directory")
# The scripts need only bash and coreutils, which every Kafka image has.
_CONTENT = r"""
set -o errexit; shopt -s nullglob dotglob
own=/disk/$1; entries=("$own"/*); content=foreign
if [ -L "$own" ]; then :
elif [ ! -e "$own" ]; then content=absent
elif [ ! -d "$own" ] || [ "$(stat -c %d "$own")" != "$(stat -c %d /disk)" ]; then :
elif [ ${#entries[@]} = 0 ] || [ "${entries[*]}" = "$own/log-level" ]; then content=empty
elif [ -f "$own/meta.properties" ] && [[ $(<"$own/meta.properties") == *"cluster.id=$2"* ]]; then content=data
fi
"""
_REPORT = """
echo $content $(stat --file-system -c '%a %S %t' /disk) $(stat -c %d /disk /system-file /etc/hosts)
"""
_CREATE = """
[ $content != absent ] || { mkdir "$own"; content=empty; }
[ $content != empty ] || { chown --reference=/var/lib/kafka/data "$own"; sync /disk; }
"""
# meta.properties goes last, so that an interrupted removal can be repeated.
_REMOVE = f"""
if [ $content = data ] || [ $content = empty ]; then
  for entry in "${{entries[@]}}"; do
    [ "$entry" = "$own/meta.properties" ] || rm -rf --one-file-system "$entry"
  done
  rm -f "$own/meta.properties"
  rmdir "$own"
  rmdir /disk/{naming.MEASURED_FOLDER} 2>/dev/null || true
fi
"""
_IN_MEMORY = ("1021994", "858458f6")
"""The kernel's numbers for tmpfs and ramfs."""


class Content(StrEnum):
    """What is at the path of a node's folder."""

    NO_PARENT = "no-parent"
    ABSENT = "absent"
    EMPTY = "empty"
    DATA = "data"
    """Data of this cluster."""
    FOREIGN = "foreign"
    """Other files, a link or a mount point."""

    @property
    def is_ours(self) -> bool:
        """Whether the folder exists, and is empty or holds this cluster's data."""
        return self in {Content.EMPTY, Content.DATA}


@dataclass(frozen=True, slots=True)
class FolderFacts:
    """A node's folder and its disk, as the host has them."""

    content: Content
    free_mib: int = 0
    has_own_disk: bool = False
    """False on the system's disk, on Docker's, and in memory."""


@dataclass(frozen=True, kw_only=True, slots=True)
class NodeFolder:
    """The folder of one node. Each operation runs in a short-lived container on its host."""

    path: str
    cluster_id: str
    image: str

    def inspect(self, client: APIClient) -> FolderFacts:
        """Return what is there, and change nothing."""
        return self._run(client, "inspect", "")

    def create(self, client: APIClient) -> Content:
        """Create the folder for Kafka's user, but never its parent; return what is there now."""
        return self._run(client, "create", _CREATE).content

    def remove(self, client: APIClient) -> Content:
        """Remove the folder if it is ours, and return what was there."""
        return self._run(client, "remove", _REMOVE).content

    def not_removed(self, content: Content) -> str:
        """Say why the folder was left as it is."""
        if content is Content.FOREIGN:
            return f"{self.path} was not removed: it does not have this cluster's data"
        return f"{self.path} was not found. If its disk is not mounted, the data is still on that disk"

    def _run(self, client: APIClient, verb: str, change: str) -> FolderFacts:
        import docker

        parent, name = posixpath.split(self.path)
        # Unlike binds, mounts do not create a source that is missing.
        mounts = [
            docker.types.Mount("/disk", parent, type="bind", read_only=not change),
            docker.types.Mount("/system-file", "/etc/hosts", type="bind", read_only=True),
        ]
        image = _available(client, self.image)
        command = ["bash", "-c", _CONTENT + change + _REPORT, "bash", name, self.cluster_id]
        try:
            with helper_container(client, image, "data-folder", host={"mounts": mounts}, user="0") as helper:
                code, output = run_in(client, helper, command)
        except docker.errors.APIError as error:
            if f"does not exist: {parent}" in str(error.explanation):
                return FolderFacts(Content.NO_PARENT)
            raise
        if code:
            reason = output.strip().rpartition(": ")[2]
            raise DockerEngineError(f"cannot {verb} {self.path} on the Docker host: {reason}. Check its disk")
        report = next(line for line in output.splitlines() if line.startswith(tuple(Content)))
        content, blocks, block_size, kind, device, *system_devices = report.split()
        return FolderFacts(
            Content(content),
            free_mib=int(blocks) * int(block_size) // _MIB,
            has_own_disk=device not in system_devices and kind not in _IN_MEMORY,
        )


def repository(image: str) -> str:
    """Return an image's name without its tag and digest."""
    return re.sub(r"(:[\w.-]+)?(@.*)?$", "", image)


def _available(client: APIClient, image: str) -> str:
    """Return the image, or another version of it: a volume can outlive the one that it was created with."""
    if has_image(client, image):
        return image
    if versions := client.images(repository(image), quiet=True):
        return str(versions[0])
    if image == repository(image):
        raise DockerEngineError(
            f"the Docker host needs any version of the image {image} to remove a data folder"
        )
    pull_if_missing(client, image)
    return image


def volume_options(path: str) -> dict[str, str]:
    """Return the options that bind a volume to a folder."""
    return {"type": "none", "o": "bind", "device": path}


def find_volume(client: APIClient, name: str) -> Mapping[str, Any] | None:
    """Return Docker's description of a volume; None if there is none."""
    listed = client.volumes({"name": name})["Volumes"] or ()
    return next((volume for volume in listed if volume["Name"] == name), None)


def folder_of(volume: Mapping[str, Any]) -> NodeFolder | None:
    """Return a volume's folder; None for a plain volume, and for one that somebody else has bound."""
    labels = volume.get("Labels") or {}
    path = (volume.get("Options") or {}).get("device")
    if not path or IMAGE_LABEL not in labels:
        return None
    owner = naming.Owner(
        project=labels[naming.PROJECT_LABEL],
        stack=labels[naming.STACK_LABEL],
        instance=labels[naming.INSTANCE_LABEL],
        recovered_id=labels.get(naming.CLUSTER_LABEL, ""),
    )
    return NodeFolder(path=path, cluster_id=owner.cluster_id(), image=labels[IMAGE_LABEL])


def remove_volume(client: APIClient, volume: Mapping[str, Any]) -> None:
    """Remove a volume with its data; Docker alone would leave the data in a folder."""
    name = volume["Name"]
    folder = folder_of(volume)
    if folder and not (content := folder.inspect(client).content).is_ours:
        raise DockerEngineError(
            f"{folder.not_removed(content)}. So the volume {name} stays. To remove it without any data, run "
            f"`docker volume rm {name}` on its host"
        )
    remove_abandoned(client, volume=name)
    # First, because Docker refuses this while a container uses the data.
    client.remove_volume(name)
    if folder:
        folder.remove(client)


def missing_folder(error: str) -> str:
    """Return the missing folder that kept Docker from starting a container; empty for other errors."""
    match = _NOT_MOUNTED.search(error)
    return match[1] if match else ""
