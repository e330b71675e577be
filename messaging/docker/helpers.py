"""Creates temporary containers that Docker removes even if this process is killed.

A helper container only reads its standard input, which this process holds open; its work is done by
:mod:`messaging.docker.commands` and :mod:`messaging.docker.files`. When the process ends, the input closes,
the container ends, and Docker removes it. That fails only for a container that was created and never started:
:func:`remove_abandoned` removes those.
"""

from __future__ import annotations

import secrets
import time
from collections.abc import Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager, suppress
from datetime import datetime
from http import HTTPStatus
from typing import TYPE_CHECKING, Any

from messaging.conventions.naming import LABEL_PREFIX
from messaging.waiting import until

if TYPE_CHECKING:
    from docker import APIClient

LABEL = f"{LABEL_PREFIX}.helper"
"""Marks a helper container, and names its purpose."""
ABANDONED_SECONDS = 20
"""The age at which a helper that has not started is abandoned. A run starts its helper at once."""
_REMOVAL_SECONDS = 10
_UNSTARTED = frozenset({"created", "configured", "initialized"})
"""The last two are Podman's."""
# Signal 0 only asks whether the container has another process.
_UNTIL_COMMANDS_END = "cat; while kill -0 -1 2>/dev/null; do sleep 0.2; done"
# The shell must stay: as process 1, the timeout of coreutils 9.10 ends at once.
_LIMITED = 'timeout "$@"; exit'


@contextmanager
def helper_container(
    client: APIClient,
    image: str,
    purpose: str,
    *,
    host: Mapping[str, Any],
    seconds: int | None = None,
    finishes_commands: bool = False,
    **options: Any,
) -> Iterator[str]:
    """Run an idle container within the block, and yield its id.

    Args:
        client: the engine, which must have the image.
        image: it needs `cat`; with ``seconds`` also `sh` and `timeout`, and with ``finishes_commands`` bash.
        purpose: a part of the container's name.
        host: the arguments of Docker's ``create_host_config``. By default there is no network.
        seconds: ends the container even if the engine never notices that this machine is gone.
        finishes_commands: whether commands run to their end after this process was killed.
        options: more arguments of Docker's ``create_container``.
    """
    import docker

    idle = ["bash", "-c", _UNTIL_COMMANDS_END] if finishes_commands else ["cat"]
    entrypoint = ["sh", "-c", _LIMITED, "sh", str(seconds), *idle] if seconds else idle
    remove_abandoned(client, wait=False)
    while True:
        with ExitStack() as cleanup:
            began = time.time()
            name = f"messaging-{purpose}-{secrets.token_hex(4)}"
            container = _create(client, image, purpose, name, entrypoint, host, stdin_open=True, **options)
            try:
                stdin: Any = client.attach_socket(container, {"stdin": 1, "stdout": 1, "stream": 1})
                cleanup.callback(stdin._response.close)  # noqa: SLF001 - only this closes the connection
                client.start(container)
            except docker.errors.NotFound:
                if time.time() - began >= ABANDONED_SECONDS - 1:
                    continue  # this process was suspended, and another one took the container for abandoned
                raise
            finally:
                # It runs before the input closes, and returns when the container's volumes are free.
                cleanup.callback(_remove, client, container)
            yield container
            return


@contextmanager
def expiring_lock(client: APIClient, image: str, name: str, *, seconds: int) -> Iterator[bool]:
    """Yield whether this process has got a lock: the name of a container that only sleeps.

    It outlasts a killed process by up to ``seconds``, because Docker goes on with that process's request.
    """
    import docker

    with ExitStack() as cleanup:
        lock = ""
        try:
            lock = _create(client, image, "lock", name, ["sleep", str(seconds)], {})
            cleanup.callback(_remove, client, lock)
        except docker.errors.APIError as error:
            if error.status_code != HTTPStatus.CONFLICT:
                raise
        with suppress(docker.errors.APIError):
            try:
                client.start(
                    lock or name
                )  # also another's lock: that may have been killed before starting it
            except docker.errors.NotFound:
                lock = ""  # it was taken for abandoned
        yield bool(lock)


def remove_abandoned(client: APIClient, *, wait: bool = True, volume: str = "") -> None:
    """Remove the helpers that killed runs have created and not started: they keep their volumes in use.

    With ``wait``, it also waits until younger ones have started or are abandoned, too. With a ``volume``, it
    considers only the helpers that use that, and waits a while for those that are ending. It never removes a
    helper that runs.
    """
    import docker

    filters: dict[str, Any] = {"label": LABEL} | ({"volume": volume} if volume else {})

    def is_clear() -> bool:
        helpers = client.containers(all=True, filters=filters)
        unstarted = [helper for helper in helpers if helper.get("State") in _UNSTARTED]
        if unstarted:
            now = datetime.fromisoformat(client.info()["SystemTime"]).timestamp()  # this clock may differ
            for helper in unstarted:
                if now - helper["Created"] > ABANDONED_SECONDS:
                    with suppress(docker.errors.APIError):  # it has just started, or was just removed
                        client.remove_container(helper["Id"], v=True)
        return not (helpers if volume else unstarted)

    until(is_clear, seconds=ABANDONED_SECONDS + _REMOVAL_SECONDS if wait else 0, pause=0.2)


def _create(
    client: APIClient,
    image: str,
    purpose: str,
    name: str,
    entrypoint: Sequence[str],
    host: Mapping[str, Any],
    **options: Any,
) -> str:
    config = client.create_host_config(**{"network_mode": "none", **host, "auto_remove": True})
    created = client.create_container(
        image, name=name, entrypoint=list(entrypoint), labels={LABEL: purpose}, host_config=config, **options
    )
    return str(created["Id"])


def _remove(client: APIClient, container: str) -> None:
    import docker

    with suppress(docker.errors.APIError):  # Docker is removing it, or has done so
        client.remove_container(container, force=True, v=True)
