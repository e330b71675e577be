"""Keeps a reader that leaves early, as in ``pulumi up | head``, from killing Pulumi while it holds a lock."""

import os
import stat
import subprocess

LOCKING = frozenset({"up", "update", "destroy", "down", "dn", "refresh", "import"})
"""The commands that lock a stack while they print."""
_RELAY = "trap '' INT TERM HUP; exec 3<&0; { cat <&3 2>/dev/null; cat <&3 >/dev/null; } &"
"""Copies its input until the reader has left, and then discards the rest. It ends when Pulumi does."""


def relay_output() -> None:
    """Puts a relay behind standard output and error, where they are pipes. One pipe keeps one relay."""
    pipes: dict[tuple[int, int], list[int]] = {}
    for descriptor in (1, 2):
        status = os.fstat(descriptor)
        if stat.S_ISFIFO(status.st_mode):
            pipes.setdefault((status.st_dev, status.st_ino), []).append(descriptor)
    for descriptors in pipes.values():
        reading, writing = os.pipe()
        subprocess.run(
            ["/bin/sh", "-c", _RELAY],
            stdin=reading,
            stdout=descriptors[0],
            stderr=subprocess.DEVNULL,
            check=True,
        )
        for descriptor in descriptors:
            os.dup2(writing, descriptor)
        os.close(reading)
        os.close(writing)
