"""Moves the wall clock of all processes in one container. Needs root, gcc, overlay2, and an image with glibc.

A restart keeps the moved clock. A container that replaces this one has the right time again.
"""

from __future__ import annotations

import functools
import struct
import subprocess
import tempfile
from pathlib import Path
from typing import TYPE_CHECKING

from tests.support.faults.processes import first_process

if TYPE_CHECKING:
    from docker.models.containers import Container

_LIBRARY = "opt/moved-clock/library.so"
_SECONDS = "opt/moved-clock/seconds"


def prepare(container: Container) -> None:
    """Makes a running container's clock movable from its next start on."""
    files = {_LIBRARY: _library(), _SECONDS: bytes(8), "etc/ld.so.preload": f"/{_LIBRARY}\n".encode()}
    for name, content in files.items():
        file = _root(container) / name
        if not file.exists():
            file.parent.mkdir(parents=True, exist_ok=True)
            file.write_bytes(content)


def is_movable(container: Container) -> bool:
    """Returns whether a running container was started after `prepare`."""
    return _LIBRARY in (first_process(container) / "maps").read_text()


def move(container: Container, seconds: int) -> None:
    """Sets how far a prepared container's clock is ahead, or behind if negative. 0 is the right time."""
    file = _own_layer(container) / _SECONDS
    if seconds or file.exists():
        with file.open("r+b") as content:  # in place: running processes have mapped it
            content.write(struct.pack("q", seconds))


def _root(container: Container) -> Path:
    """Returns a running container's files as its Docker engine has mounted them, which is writable.

    A restart keeps that mount, which would not see a file that was added to the layer below it.
    """
    status = (first_process(container) / "status").read_text()
    parent = status.partition("PPid:")[2].split()[0]
    return Path(f"/proc/{parent}/root{container.attrs['GraphDriver']['Data']['MergedDir']}")


def _own_layer(container: Container) -> Path:
    """Returns the folder with a container's own files. Docker copies none into one that is read-only."""
    return Path(container.attrs["GraphDriver"]["Data"]["UpperDir"])


@functools.cache
def _library() -> bytes:
    with tempfile.TemporaryDirectory() as folder:
        library = Path(folder, "library.so")
        source = Path(__file__).with_suffix(".c")
        subprocess.run(["gcc", "-O2", "-shared", "-fPIC", "-o", library, source], check=True)
        return library.read_bytes()
