"""Reads and writes the files of a container, whether or not that runs. Its image needs no tar."""

from __future__ import annotations

import io
import tarfile
import time
from collections.abc import Iterable, Mapping
from contextlib import suppress
from pathlib import PurePosixPath
from typing import TYPE_CHECKING

from messaging.docker.commands import run_in

if TYPE_CHECKING:
    from docker import APIClient


def read_files(client: APIClient, container: str, path: str) -> dict[str, bytes]:
    """Return a file, or the files in a folder, by their names. Docker raises NotFound for a missing path."""
    chunks, _ = client.get_archive(container, path)
    with tarfile.open(fileobj=io.BytesIO(b"".join(chunks))) as archive:
        return {
            PurePosixPath(entry.name).name: file.read()
            for entry in archive
            if entry.isfile() and (file := archive.extractfile(entry))
        }


def read_file(client: APIClient, container: str, path: str) -> str:
    """Return the text of a file."""
    return read_files(client, container, path).get(PurePosixPath(path).name, b"").decode(errors="replace")


def put_files(
    client: APIClient,
    container: str,
    folder: str,
    files: Mapping[str, str | bytes],
    *,
    subfolders: Iterable[str] = (),
    sync: bool = True,
) -> None:
    """Write files by their paths in a folder. They and the ``subfolders`` belong to root, and all may read.

    With ``sync``, a power failure does not leave the files empty. Docker itself syncs the disk only for a
    container that does not run, when it unmounts that container again.
    """
    import docker

    buffer = io.BytesIO()
    with tarfile.open(fileobj=buffer, mode="w") as archive:
        for name in subfolders:
            entry = tarfile.TarInfo(name)
            entry.type = tarfile.DIRTYPE
            entry.mode = 0o755
            archive.addfile(entry)
        for name, content in files.items():
            data = content.encode() if isinstance(content, str) else content
            entry = tarfile.TarInfo(name)
            entry.size = len(data)
            # Safe for secrets, too: the container has one user, and only root reaches a volume's folder.
            entry.mode = 0o444
            entry.mtime = int(time.time())  # Kafka reloads only newer files
            archive.addfile(entry, io.BytesIO(data))
    client.put_archive(container, folder, buffer.getvalue())
    if sync:
        with suppress(docker.errors.APIError):  # the container does not run, or is paused
            run_in(client, container, ["sync", "-f", folder], user="0")
