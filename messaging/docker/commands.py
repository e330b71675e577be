"""Runs commands in a container that runs."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, Any, NamedTuple

if TYPE_CHECKING:
    from docker import APIClient

TIMED_OUT = 124
"""The exit code of a command that has reached its time limit."""
_CHECK_SECONDS = 5
# Public images have no curl. The login is read inside the container, and is in no process's arguments.
_GET = r"""
login=$(cat "$3" 2>/dev/null)
exec 3<>"/dev/tcp/$1" || exit
printf 'GET %s HTTP/1.0\r\n%s\r\n' "$2" "${login:+Authorization: $login$'\r\n'}" >&3
while read -r header && [[ $header != $'\r' ]]; do :; done <&3
[[ $4 ]] || exec cat <&3
while read -r line; do [[ $line != "$4"* ]] || echo "$line"; done < <(cat <&3)
"""


class CommandResult(NamedTuple):
    """How a command has ended."""

    code: int
    output: str


def run_in(
    client: APIClient,
    container: str,
    command: Sequence[str],
    *,
    seconds: int | None = None,
    user: str = "",
    environment: Mapping[str, str] | None = None,
    stderr: bool = True,
) -> CommandResult:
    """Run a command to its end, or for so many ``seconds``. An empty ``user`` is the container's.

    Docker raises an APIError if the container does not run, or is paused.
    """
    limit = ["timeout", str(seconds)] if seconds else []
    started = client.exec_create(
        container, [*limit, *command], user=user, environment=dict(environment or {}), stderr=stderr
    )["Id"]
    output = client.exec_start(started).decode(errors="replace")
    return CommandResult(client.exec_inspect(started)["ExitCode"], output)


class StreamedCommand:
    """A command whose output is read while it runs."""

    def __init__(
        self,
        client: APIClient,
        container: str,
        command: Sequence[str],
        *,
        environment: Mapping[str, str] | None = None,
    ) -> None:
        self._client = client
        self._id = client.exec_create(container, list(command), environment=dict(environment or {}))["Id"]

    def run(self) -> Iterator[tuple[bytes, bytes]]:
        """Start the command, and yield the pieces of its standard output and its standard error."""
        chunks: Any = self._client.exec_start(self._id, stream=True, demux=True)
        try:
            for out, error in chunks:
                yield out or b"", error or b""
        finally:
            chunks._response.close()  # noqa: SLF001 - the library's own `close` does not work through SSH

    def exit_code(self) -> int | None:
        """Return the exit code; None if the command still runs."""
        code: int | None = self._client.exec_inspect(self._id)["ExitCode"]
        return code


def get_page(
    client: APIClient,
    container: str,
    url: str,
    *,
    seconds: int | None = None,
    user: str = "",
    login_file: str = "",
    only_lines: str = "",
) -> str:
    """Return the body of ``http://HOST:PORT/PATH``, read inside a container; empty if nothing answers.

    ``login_file`` is the container's file with the value of the header Authorization, and may be missing.
    With ``only_lines``, only the lines that start with it are transferred.
    """
    address, _, path = url.removeprefix("http://").partition("/")
    command = ["bash", "-c", _GET, "bash", address.replace(":", "/"), f"/{path}", login_file, only_lines]
    return run_in(client, container, command, seconds=seconds, user=user, stderr=False).output


def health(client: APIClient, container: str) -> str:
    """A container's health status, such as ``healthy``; empty if it has no health check.

    Docker runs a check only every few seconds. So while a container is starting, this runs the check, too.
    """
    import docker

    details = client.inspect_container(container)
    status = str(details["State"].get("Health", {}).get("Status", ""))
    if status != "starting":
        return status
    form, *words = details["Config"]["Healthcheck"]["Test"]
    check = ["/bin/sh", "-c", *words] if form == "CMD-SHELL" else words
    with suppress(docker.errors.APIError):  # the container has ended, or is paused
        if run_in(client, container, check, seconds=_CHECK_SECONDS).code == 0:
            return "healthy"
    return status
