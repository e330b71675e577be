"""Finds the node exporters that may measure the wrong disk.

A container keeps the file system that was at a path when it started, even if a disk is mounted there later.
"""

from collections.abc import Collection, Iterable

from messaging.conventions.naming import MEASURED_FOLDER, MONITORING, data_volume
from messaging.docker.data_folders import missing_folder
from messaging.stack.containers import StackContainers
from messaging.stack.state import DockerObject


def stale_exporters(
    containers: StackContainers,
    on_disks: Collection[str],
    stopped: Collection[str],
    missing: Iterable[DockerObject],
) -> list[str]:
    """Returns the running exporters of data disks, if a node has lacked its disk or lost its volume there.

    ``on_disks`` are the volumes that are bound to a folder. The exporters of all hosts count, because an
    earlier repair may have started one host's node and then failed at another's.
    """

    def lacked_disk(name: str) -> bool:
        state = containers.engine(name).client.inspect_container(name)["State"]
        return bool(missing_folder(state.get("Error", "")))

    def measures_disk(name: str) -> bool:
        mounts = containers.engine(name).client.inspect_container(name).get("Mounts") or ()
        return any(mount["Destination"].endswith(f"/{MEASURED_FOLDER}") for mount in mounts)

    nodes = (name for name in stopped if data_volume(name) in on_disks)
    if not (any(item.name in on_disks for item in missing) or any(map(lacked_disk, nodes))):
        return []
    monitoring = (
        item.name for item in containers.items() if (item.kind, item.role) == ("container", MONITORING)
    )
    return sorted(name for name in monitoring if name not in stopped and measures_disk(name))
