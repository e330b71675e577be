"""Temporary file systems: a small one to fill up, and one that simulates a power failure."""

import fcntl
import os
import struct
import subprocess
from contextlib import contextmanager
from typing import TYPE_CHECKING

import pytest

from messaging.components.plan.broker_properties import DATA_FOLDER
from tests.support import harness
from tests.support.cluster import UP_SECONDS

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

    from tests.support.harness import Workspace

MEGABYTE = 1_000_000
SHUTDOWN = 0x8004587D
"""Linux's ioctl FS_IOC_SHUTDOWN, which stops a file system at once. File system test suites use it."""
WITHOUT_LOG = 2
"""FS_SHUTDOWN_FLAGS_NOLOGFLUSH: the shutdown writes nothing more, not even the journal."""


class Disk:
    """A loop-mounted ext4 file system that can lose its unsynced writes."""

    def __init__(self, folder: Path, size: int) -> None:
        """Creates and mounts a disk of `size` bytes. Its file and its mount point are in `folder`."""
        self.file = folder / "disk"
        self.mount = folder / "mount"
        with self.file.open("wb") as file:
            file.truncate(size)
        self.mount.mkdir()
        subprocess.run(["mkfs.ext4", "-q", self.file], check=True)
        self.attach()

    def attach(self) -> None:
        """Mounts the disk, which first replays its journal."""
        subprocess.run(["mount", "-o", "loop", self.file, self.mount], check=True)

    def lose_power(self) -> None:
        """Shuts the file system down: it refuses new writes, and drops those that are not on disk yet."""
        folder = os.open(self.mount, os.O_RDONLY)
        try:
            fcntl.ioctl(folder, SHUTDOWN, struct.pack("I", WITHOUT_LOG))
        finally:
            os.close(folder)

    def regain_power(self) -> None:
        """Mounts the disk again once its loop device is gone: `mount` would reuse the dead file system."""
        self.detach()
        # This also unmounts it in the namespaces that have copied the mount.
        self.mount.rmdir()
        self.mount.mkdir()
        devices = ["losetup", "--associated", self.file]
        harness.wait_for(lambda: not subprocess.check_output(devices), "the loop device is released")
        self.attach()

    def detach(self) -> None:
        """Unmounts it, once nobody uses it any more."""
        harness.wait_for(
            lambda: subprocess.run(["umount", self.mount], check=False).returncode == 0, "it is unmounted", 30
        )

    @contextmanager
    def unmounted(self) -> Iterator[None]:
        """Unmounts the disk until the block ends."""
        self.detach()
        try:
            yield
        finally:
            self.attach()


class SmallDisk:
    """A small tmpfs for kafka-3's data. The broker starts empty on it, as after the loss of its volume."""

    def __init__(self, workspace: Workspace, folder: Path, *, megabytes: int) -> None:
        self.folder = folder
        folder.mkdir()
        size = f"size={megabytes * MEGABYTE}"
        subprocess.run(["mount", "-t", "tmpfs", "-o", size, "disk", str(folder)], check=True)
        try:
            self._take(workspace)
        except BaseException:
            self.unmount()
            raise

    def _take(self, workspace: Workspace) -> None:
        engine = harness.client()
        name = workspace.name("kafka-3-data")
        owner, group = workspace.execute("kafka-3", "stat", "-c", "%u %g", DATA_FOLDER).split()
        os.chown(self.folder, int(owner), int(group))
        workspace.container("kafka-3").remove(force=True, v=True)
        labels = engine.volumes.get(name).attrs["Labels"]
        engine.volumes.get(name).remove()
        bound = {"type": "none", "o": "bind", "device": str(self.folder)}
        engine.volumes.create(name, driver="local", driver_opts=bound, labels=labels)
        workspace.command("messaging", "repair", "--stack", "prod", timeout=UP_SECONDS)
        if workspace.execute("kafka-3", "stat", "-f", "-c", "%T", DATA_FOLDER).strip() != "tmpfs":
            pytest.skip("this Docker engine does not see what is mounted here")

    @property
    def used(self) -> int:
        """Used space in bytes."""
        usage = os.statvfs(self.folder)
        return (usage.f_blocks - usage.f_bfree) * usage.f_frsize

    @property
    def free(self) -> int:
        """Free space in bytes."""
        usage = os.statvfs(self.folder)
        return usage.f_bfree * usage.f_frsize

    def grow(self, *, megabytes: int) -> None:
        """Resizes the disk to `megabytes`."""
        size = f"remount,size={megabytes * MEGABYTE}"
        subprocess.run(["mount", "-o", size, str(self.folder)], check=True)

    def unmount(self) -> None:
        """Unmounts the disk, even if it is in use."""
        subprocess.run(["umount", "--lazy", str(self.folder)], check=True)


@contextmanager
def new(folder: Path, size: int) -> Iterator[Disk]:
    """Yields a new disk, and removes it afterwards."""
    disk = Disk(folder, size)
    try:
        yield disk
    finally:
        disk.detach()
        disk.file.unlink()
