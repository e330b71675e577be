"""Moves the wall clock of all processes in one container. Needs root, gcc, and an image with glibc.

A restart keeps the moved clock. A container that replaces this one has the right time again.
"""

from __future__ import annotations

import functools
import io
import struct
import subprocess
import tarfile
import tempfile
from pathlib import Path
from typing import TYPE_CHECKING

from tests.support.faults.processes import first_process

if TYPE_CHECKING:
    from docker.models.containers import Container

_LIBRARY = "opt/moved-clock/library.so"
_SECONDS = "opt/moved-clock/seconds"


def prepare(container: Container) -> None:
    """Makes a container's clock movable from its next start on. Call it once: it replaces the files."""
    _put(
        container, {_LIBRARY: _library(), _SECONDS: bytes(8), "etc/ld.so.preload": f"/{_LIBRARY}\n".encode()}
    )


def is_movable(container: Container) -> bool:
    """Returns whether a running container was started after `prepare`."""
    return _LIBRARY in (first_process(container) / "maps").read_text()


def move(container: Container, seconds: int) -> None:
    """Sets how far a prepared container's clock is ahead, or behind if negative. 0 is the right time."""
    content = struct.pack("q", seconds)
    try:
        # In place: running processes have mapped this file.
        with (first_process(container) / "root" / _SECONDS).open("r+b") as file:
            file.write(content)
    except ProcessLookupError:
        _put(container, {_SECONDS: content})


def _put(container: Container, files: dict[str, bytes]) -> None:
    archive = io.BytesIO()
    with tarfile.open(fileobj=archive, mode="w") as packed:
        for name, content in files.items():
            member = tarfile.TarInfo(name)
            member.size = len(content)
            packed.addfile(member, io.BytesIO(content))
    container.put_archive("/", archive.getvalue())


@functools.cache
def _library() -> bytes:
    with tempfile.TemporaryDirectory() as folder:
        library = Path(folder, "library.so")
        source = Path(__file__).with_suffix(".c")
        subprocess.run(["gcc", "-O2", "-shared", "-fPIC", "-o", library, source], check=True)
        return library.read_bytes()
