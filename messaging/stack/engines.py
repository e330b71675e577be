"""Finds the Docker engines of a stack's hosts, and connects to them."""

from collections.abc import Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import AbstractContextManager, ExitStack, contextmanager
from dataclasses import dataclass
from typing import Any

import docker
import requests

from messaging.docker.docker_engine import DockerEngineError, NoAnswerError, connected
from messaging.stack.project import StackFiles, mapping
from messaging.stack.state import hosts_in


@dataclass(frozen=True, kw_only=True, slots=True)
class DockerEngine:
    """The Docker engine of one host."""

    client: docker.APIClient
    host: str = ""
    """The host's name; empty if the stack has a single host."""
    address: str = ""
    """Empty for the one that the environment names."""


def addresses(stack: StackFiles, resources: Sequence[Mapping[str, Any]]) -> dict[str, str]:
    """Return the addresses of a stack's Docker engines by host; a single host has no name.

    The state wins over the configuration, which may have changed since the last update.
    """
    hosts = stack.section("hosts")
    configured = {str(name): str(mapping(values).get("docker", "")) for name, values in hosts.items()}
    if not configured:
        return {"": stack.docker_host}
    deployed = {name: host.address for name, host in hosts_in(resources).items()}
    if not deployed:
        deployed = configured if len(configured) > 1 else {"": ""}
    if deployed.get("") == "":
        deployed[""] = stack.docker_host or next(iter(configured.values()))
    return deployed


def client_of(address: str) -> AbstractContextManager[docker.APIClient]:
    """Connect to one engine."""
    return connected(address)


@contextmanager
def connected_to(addresses: Mapping[str, str]) -> Iterator[tuple[list[DockerEngine], dict[str, str]]]:
    """Connect to engines by host; yield those that answer, and the error of each other host.

    Raise a DockerEngineError if none of them answers.
    """
    engines: list[DockerEngine] = []
    silent: dict[str, DockerEngineError] = {}
    with ExitStack() as connections:
        with ThreadPoolExecutor(len(addresses)) as pool:
            answers = dict(zip(addresses, pool.map(_connect, addresses.values()), strict=True))
        for host, answer in answers.items():
            if isinstance(answer, DockerEngineError):
                silent[host] = answer
                continue
            connection, client = answer
            connections.push(connection)
            engines.append(DockerEngine(client=client, host=host, address=addresses[host]))
        if not engines:
            raise next(iter(silent.values()))
        try:
            yield engines, {host: str(error) for host, error in silent.items()}
        except (docker.errors.DockerException, requests.RequestException) as error:
            if len(engines) == 1 or isinstance(error, docker.errors.APIError):
                raise
            # Otherwise the first connection to close would blame its own engine.
            raise NoAnswerError(
                f"the Docker engine of a host stopped answering ({error}). `messaging health` says which one"
            ) from None


def _connect(
    address: str,
) -> tuple[AbstractContextManager[docker.APIClient], docker.APIClient] | DockerEngineError:
    connection = connected(address)
    try:
        return connection, connection.__enter__()
    except DockerEngineError as error:
        return error
