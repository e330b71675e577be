"""Reads and changes the files in a Kafka node's data folder, whether or not the node runs."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from contextlib import AbstractContextManager, nullcontext
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from messaging.docker.commands import StreamedCommand
from messaging.docker.docker_engine import DockerEngineError
from messaging.docker.files import put_files
from messaging.docker.helpers import helper_container

if TYPE_CHECKING:
    from docker import APIClient

DATA_FOLDER = "/var/lib/kafka/data"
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
        errors = b""
        with self._container(details) as container:
            started = StreamedCommand(self.client, container, command)
            for out, error in started.run():
                errors += error
                if out:
                    yield out
            code = started.exit_code()
        if code != 0:
            reason = errors.decode(errors="replace").strip().rpartition("\n")[2]
            raise DockerEngineError(
                f"cannot use the data folder of {self.node}: {reason or 'its container has ended'}"
            )

    def _container(self, details: Mapping[str, Any]) -> AbstractContextManager[str]:
        """Returns the node's container if that runs steadily, or else a helper with its volumes."""
        # A node that has crashed may crash again, and would take the script with it.
        is_steady = not details.get("RestartCount") or _health(details) == "healthy"
        if details["State"]["Status"] == "running" and is_steady:
            return nullcontext(self.node)
        return helper_container(
            self.client,
            details["Image"],
            "node-files",
            host={"volumes_from": [self.node]},
            finishes_commands=True,  # a repair's script cleans up after itself
            user=details["Config"].get("User"),
        )

    def write(self, name: str, content: str | bytes) -> None:
        """Replaces a small file, so that a failure leaves the old one or the new one."""
        put_files(self.client, self.node, DATA_FOLDER, {_UNFINISHED: content}, sync=False)
        self.run(_REPLACE, _UNFINISHED, name)

    def read(self, name: str) -> bytes:
        """Returns the content of a small file; empty if there is none."""
        return self.run('[ ! -e "$1" ] || cat -- "$1"', name)

    def remove(self, *names: str) -> None:
        """Removes files; missing ones are no error."""
        self.run('rm -f -- "$@" && sync -f .', *names)


def _health(details: Mapping[str, Any]) -> str:
    return str((details["State"].get("Health") or {}).get("Status", ""))
