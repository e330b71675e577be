"""A file system of a test's own: small, or one that loses its power."""

from __future__ import annotations

import fcntl
import os
import struct
import subprocess
from contextlib import contextmanager
from typing import TYPE_CHECKING

from tests.support import harness

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

SHUTDOWN = 0x8004587D
"""The request that ends a file system at once, as its tests do: FS_IOC_SHUTDOWN of Linux."""
WITHOUT_LOG = 2
"""With it nothing more is written, not even the journal: FS_SHUTDOWN_FLAGS_NOLOGFLUSH."""


class Disk:
    """A file system in a file, which can lose what it has not written."""

    def __init__(self, folder: Path, size: int) -> None:
        """Args: where its file and its mount lie, and its size in bytes."""
        self.file, self.mount = folder / "disk", folder / "mount"
        with self.file.open("wb") as file:
            file.truncate(size)
        self.mount.mkdir()
        subprocess.run(["mkfs.ext4", "-q", self.file], check=True)
        self.attach()

    def attach(self) -> None:
        """Mounts it; what it holds is brought in order first."""
        subprocess.run(["mount", "-o", "loop", self.file, self.mount], check=True)

    def lose_power(self) -> None:
        """From now on it takes nothing, and what was not written yet never will be."""
        folder = os.open(self.mount, os.O_RDONLY)
        try:
            fcntl.ioctl(folder, SHUTDOWN, struct.pack("I", WITHOUT_LOG))
        finally:
            os.close(folder)

    def detach(self) -> None:
        """Unmounts it, once nobody uses it any more."""
        harness.wait_for(
            lambda: subprocess.run(["umount", self.mount], check=False).returncode == 0, "it is unmounted", 30
        )


@contextmanager
def new(folder: Path, size: int) -> Iterator[Disk]:
    """One of these, gone afterwards."""
    made = Disk(folder, size)
    try:
        yield made
    finally:
        made.detach()
        made.file.unlink()
