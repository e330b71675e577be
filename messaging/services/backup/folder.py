"""Notices that the folder of a store was moved or deleted on the host.

A container keeps the folder that was at a path when it started. The service would go on writing to it, while
commands and a recovery find no backup at that path. Linux's table of mounts shows the folder's present name.
"""

import os
import re
from pathlib import Path

_MOUNTS = Path("/proc/self/mountinfo")
_ESCAPE = re.compile(rb"\\([0-7]{3})")


class MountedFolder:
    """The host's folder that is mounted at a path of this container."""

    def __init__(self, path: str) -> None:
        self._path = path
        self._source_at_start = self._source()

    def problems(self) -> list[str]:
        """Return a sentence if the host no longer has this folder where it was at the start."""
        if self._source() == self._source_at_start:
            return []
        problem = (
            f"the folder {self._path} was moved or deleted on the host, so no new restore point arrives "
            "there: put the store's folder at that path, and restart the backup's container"
        )
        return [problem]

    def _source(self) -> bytes | None:
        """The folder's path within its file system; None if it is not a mount point."""
        try:
            mounts = [line.split(b" ")[3:5] for line in _MOUNTS.read_bytes().splitlines()]
        except OSError:
            return None
        sources = {_unescaped(target): source for source, target in mounts}
        return sources.get(os.fsencode(os.path.realpath(self._path)))


def _unescaped(path: bytes) -> bytes:
    return _ESCAPE.sub(lambda match: bytes([int(match[1], 8)]), path)
