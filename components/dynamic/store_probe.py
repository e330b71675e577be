"""Asks a Docker host about the backup's store: from a temporary container, or through the running service.

The machine on which Pulumi runs never connects to the store, because it may have no route to it.
"""

import json
import re
from collections.abc import Mapping
from contextlib import suppress
from typing import TYPE_CHECKING, Any

from messaging.components.plan import service_settings
from messaging.docker.commands import TIMED_OUT, get_page, run_in
from messaging.docker.docker_engine import DockerEngineError
from messaging.docker.files import put_files
from messaging.docker.helpers import helper_container
from messaging.services.settings_file import PORT

if TYPE_CHECKING:
    import docker

ANSWER_SECONDS = 180
_MEMORY = "256m"
_STATUS_SECONDS = 5


class NoFolderError(DockerEngineError):
    """The Docker engine does not see the folder."""


def service_status(client: docker.APIClient, container: str) -> Mapping[str, Any] | None:
    """Return the answer of the running service to ``/status``; None if it gives none."""
    import docker

    with suppress(docker.errors.APIError, ValueError):
        page = get_page(client, container, f"http://127.0.0.1:{PORT}/status", seconds=_STATUS_SECONDS)
        return dict(json.loads(page))
    return None


def keep_seconds(client: docker.APIClient, container: str) -> float | None:
    """Return how long the running service keeps restore points; None if no service runs."""
    import docker

    with suppress(docker.errors.APIError, ValueError):
        command = ["grep", "-oP", r'^  "keepSeconds": \K\d+', service_settings.FILE]
        return float(run_in(client, container, command).output)
    return None


def owner(client: docker.APIClient, image: str, folder: str) -> str:
    """Return ``UID:GID`` of a host's folder, as containers see it."""
    command = ["stat", "-c", "%u:%g", folder]
    output = _run(client, image, command, folder=folder, network="none")
    if not re.fullmatch(r"\d+:\d+", output):
        raise DockerEngineError(
            f"{image} does not tell the owner of {folder}: {output[-200:] or 'no output'}"
        )
    return output


def check(
    client: docker.APIClient, image: str, store: Mapping[str, str], *, network: str, user: str
) -> Mapping[str, Any]:
    """Return the result of :mod:`messaging.services.store_check`. An empty ``user`` is the image's."""
    folder = store["to"] if store["to"].startswith("/") else ""
    # An S3 server may be a container on the stack's network, which a new stack does not have yet.
    has_network = any(known["Name"] == network for known in client.networks(names=[network]))
    if folder:
        network = "none"
    elif not has_network:
        network = "bridge"
    output = _run(
        client,
        image,
        ["python3", "-m", "messaging.services.store_check"],
        folder=folder,
        network=network,
        user=user,
        files=service_settings.files({"kafka": {"bootstrap.servers": "unused:9092"}, "store": store}),
    )
    try:
        return dict(json.loads(output))
    except ValueError, TypeError:
        raise DockerEngineError(
            f"the check in {image} gave no result: {output[-200:] or 'no output'}"
        ) from None


def _run(
    client: docker.APIClient,
    image: str,
    command: list[str],
    *,
    folder: str,
    network: str,
    user: str = "",
    files: Mapping[str, str] | None = None,
) -> str:
    """Run a command in a temporary container, and return the last line of its output."""
    import docker

    host = {
        "network_mode": network,
        "mem_limit": _MEMORY,
        "cap_drop": ["ALL"],
        # Unlike a bind, a mount does not create a missing folder.
        "mounts": [docker.types.Mount(folder, folder, type="bind")] if folder else None,
    }
    try:
        with helper_container(
            client,
            image,
            "store-check",
            host=host,
            seconds=2 * ANSWER_SECONDS,
            user=user or None,
            environment=service_settings.ENVIRONMENT,
            use_config_proxy=False,  # the service gets no proxy from the operator's Docker settings either
        ) as helper:
            if files:
                put_files(client, helper, "/", {path[1:]: text for path, text in files.items()}, sync=False)
            code, output = run_in(client, helper, command, seconds=ANSWER_SECONDS)
    except docker.errors.APIError as error:
        if folder and "mount" in str(error.explanation).lower():
            raise NoFolderError(" ".join(str(error.explanation).split())) from None
        raise
    if code == TIMED_OUT:
        raise DockerEngineError(f"the check in {image} gave no result within {ANSWER_SECONDS} s")
    return output.strip().rpartition("\n")[2]
