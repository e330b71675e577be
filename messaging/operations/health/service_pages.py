"""Reads a page of one of the project's own services through the Docker engine: they publish no port."""

from typing import Any

from messaging.admin.backup_status import PORT
from messaging.docker.commands import get_page
from messaging.stack import Stack, engines
from messaging.stack.state import DockerObject

_MOST_SECONDS = 20


def page(stack: Stack, container: DockerObject, path: str) -> str:
    """Returns the body of a page; empty if the service does not answer."""
    address = engines.addresses(stack, stack.resources).get(container.host, stack.docker_host)
    with engines.client_of(address) as client:
        return fetch(client, container.name, path)


def fetch(client: Any, container: str, path: str) -> str:
    """Returns the body of a page, read through a client of the container's Docker engine."""
    return get_page(client, container, f"http://127.0.0.1:{PORT}{path}", seconds=_MOST_SECONDS)
