"""Compares the size of a recovery with the free space on its hosts, which may have no image yet."""

import shlex
import shutil
import socket
from collections import Counter
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass

from messaging.admin import formats
from messaging.docker import context
from messaging.docker.errors import HostError
from messaging.docker.stack_engine import is_remote
from messaging.docker.tunnel import Tunnel
from messaging.stack.engines import DockerEngine

Folders = Mapping[str, Sequence[str]]
"""For each host, the data folder of each of its brokers; an empty text stands for a plain volume."""


@dataclass(frozen=True, kw_only=True, slots=True)
class Disk:
    """A folder of a host in which brokers will keep their data."""

    host: str
    folder: str
    needed: int
    free: int | None
    """None if it cannot be measured from here."""

    @property
    def fits(self) -> bool | None:
        """Whether it has room; None if that is not known."""
        return None if self.free is None else self.needed <= self.free

    def __str__(self) -> str:
        """Return its line in a plan."""
        place = f"{self.folder} on {self.host}" if self.host else self.folder
        needs = f"{place} needs about {formats.size(self.needed)}"
        if self.free is None:
            return f"{needs}. Its free space cannot be measured from here: check it with `df -h` on that host"
        if self.fits:
            return f"{needs}, and has {formats.size(self.free)} free"
        return (
            f"TOO SMALL: {needs}, and has only {formats.size(self.free)} free. Use a larger disk, or bring "
            "less back with --recent"
        )


def measure(engines: Mapping[str, DockerEngine], folders: Folders, size: float) -> list[Disk]:
    """Return the disks, given the bytes of all replicas. Each broker gets an equal share of them."""
    brokers = Counter((host, folder) for host in engines for folder in folders.get(host, ()))
    disks = []
    for (host, chosen), count in brokers.items():
        information = engines[host].client.info()
        folder = chosen or str(information.get("DockerRootDir", ""))
        address = context.address(engines[host].address)
        free = None
        with suppress(OSError, ValueError, HostError):
            if address.startswith(context.SSH):
                free = _free_over_ssh(address, folder)
            # A local socket may lead into a tunnel, or into Docker Desktop's virtual machine.
            elif not is_remote(address) and information.get("Name") == socket.gethostname():
                free = shutil.disk_usage(folder).free
        disks.append(Disk(host=host, folder=folder, needed=round(size * count / brokers.total()), free=free))
    return disks


def _free_over_ssh(address: str, folder: str) -> int:
    command = shlex.join(("stat", "-f", "-c", "%a %S", folder))
    blocks, size = Tunnel.to(address).output_of(command).split()[-2:]
    return int(blocks) * int(size)
