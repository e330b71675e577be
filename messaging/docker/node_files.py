"""Reads and changes the files in a Kafka node's data folder, whether or not the node runs."""

from __future__ import annotations

import io
import secrets
import tarfile
import time
from collections.abc import Generator, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from messaging.docker.docker_engine import DockerEngineError

if TYPE_CHECKING:
    from docker import APIClient

DATA_FOLDER = "/var/lib/kafka/data"
_DONE = b"done"
_ABANDONED_SECONDS = 300
_UNFINISHED = "messaging-upload"
# Docker's upload belongs to root. The copy belongs to Kafka's user.
_REPLACE = 'cat "$1" >"$1.new" && sync "$1.new" && mv -f -- "$1.new" "$2" && rm -f "$1" && sync -f .'


@dataclass(frozen=True, slots=True)
class NodeFiles:
    """The data folder of one node. Scripts may use bash, coreutils and findutils, which all images have."""

    client: APIClient
    node: str

    def run(self, script: str, *arguments: str) -> bytes:
        """Runs a script in the folder, and returns its output."""
        return b"".join(self.stream(script, *arguments))

    def stream(self, script: str, *arguments: str) -> Iterator[bytes]:
        """Yields the output of a script; raises a DockerEngineError if that fails."""
        command = ["bash", "-c", f"cd {DATA_FOLDER} || exit\n{script}", "bash", *arguments]
        details = self.client.inspect_container(self.node)
        # A node that has crashed may crash again, and would take the script with it.
        is_steady = not details.get("RestartCount") or _health(details) == "healthy"
        errors: list[bytes] = []
        if details["State"]["Status"] == "running" and is_steady:
            started = self.client.exec_create(self.node, command)["Id"]
            yield from _output(self.client.exec_start(started, stream=True, demux=True), errors)
            code = self.client.exec_inspect(started)["ExitCode"]
        else:
            code = yield from self._beside(details, command, errors)
        if code != 0:
            reason = b"".join(errors).decode(errors="replace").strip().rpartition("\n")[2]
            raise DockerEngineError(
                f"cannot use the data folder of {self.node}: {reason or 'its container has ended'}"
            )

    def _beside(
        self, details: Mapping[str, Any], command: Sequence[str], errors: list[bytes]
    ) -> Generator[bytes, None, int]:
        """Runs a command in a container of its own, which Docker removes even if this process is killed."""
        import docker

        client = self.client
        prefix = f"{self.node}-files-"
        settings = client.create_host_config(
            volumes_from=[self.node],
            network_mode="none",
            auto_remove=True,
            log_config=docker.types.LogConfig(type="none"),
        )
        # Docker forgets the exit code with the container, so the command reports it.
        entrypoint = ["bash", "-c", f'"$@" && echo {_DONE.decode()} >&2', "bash", *command]
        # One that a killed command has created and not started would keep the volume from being removed.
        for left in client.containers(all=True, filters={"name": f"^/{prefix}", "status": "created"}):
            if time.time() - left["Created"] > _ABANDONED_SECONDS:
                with suppress(docker.errors.APIError):
                    client.remove_container(left["Id"], v=True)
        helper = client.create_container(
            details["Image"],
            name=prefix + secrets.token_hex(4),
            entrypoint=entrypoint,
            user=details["Config"].get("User"),
            host_config=settings,
        )
        try:
            chunks = client.attach(helper, stream=True, demux=True)
            client.start(helper)
            yield from _output(chunks, errors)
        finally:
            with suppress(docker.errors.APIError):  # Docker is removing it
                client.remove_container(helper, force=True, v=True)
        return 0 if b"".join(errors).rstrip().endswith(_DONE) else 1

    def write(self, name: str, content: str | bytes) -> None:
        """Replaces a small file, so that a failure leaves the old one or the new one."""
        data = content.encode() if isinstance(content, str) else content
        entry = tarfile.TarInfo(_UNFINISHED)
        entry.size = len(data)
        archive = io.BytesIO()
        with tarfile.open(fileobj=archive, mode="w") as files:
            files.addfile(entry, io.BytesIO(data))
        self.client.put_archive(self.node, DATA_FOLDER, archive.getvalue())
        self.run(_REPLACE, _UNFINISHED, name)

    def read(self, name: str) -> bytes:
        """Returns the content of a small file; empty if there is none."""
        return self.run('[ ! -e "$1" ] || cat -- "$1"', name)

    def remove(self, *names: str) -> None:
        """Removes files; missing ones are no error."""
        self.run('rm -f -- "$@" && sync -f .', *names)


def _health(details: Mapping[str, Any]) -> str:
    return str((details["State"].get("Health") or {}).get("Status", ""))


def _output(chunks: Any, errors: list[bytes]) -> Iterator[bytes]:
    """Yields the standard output of Docker's stream, and adds its standard error to `errors`."""
    try:
        for out, error in chunks:
            if error:
                errors.append(error)
            if out:
                yield out
    finally:
        chunks._response.close()  # noqa: SLF001 - the library's own `close` does not work through SSH
