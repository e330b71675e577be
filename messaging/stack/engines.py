"""The Docker hosts of a stack: where their engines are, and a connection to each one that answers."""

from collections.abc import Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import AbstractContextManager, ExitStack, contextmanager
from dataclasses import dataclass

import docker
import requests

from messaging.docker_engine import EngineError, NoAnswerError, connected
from messaging.stack.project import configured, engine_of, mapping, resources_of
from messaging.stack.state_hosts import hosts_in


@dataclass(frozen=True, kw_only=True, slots=True)
class Engine:
    """The Docker engine of one host."""

    client: docker.APIClient
    host: str = ""
    """What the stack calls the host; empty for its only one."""
    address: str = ""
    """Empty for the one that the environment names."""


def engines_of(stack: str) -> dict[str, str]:
    """The addresses of the Docker engines that a stack is on, by host; its only host has no name.

    Of several hosts, the state says where the stack is: its settings may have changed since.
    """
    wanted = {
        str(name): str(mapping(values).get("docker", ""))
        for name, values in mapping(configured(stack, "hosts")[1]).items()
    }
    if not wanted:
        return {"": engine_of(stack)}
    made = {name: host.address for name, host in hosts_in(resources_of(stack)).items()}
    if not made:
        made = wanted if len(wanted) > 1 else {"": ""}
    if made.get("", "known") == "":
        made[""] = engine_of(stack) or next(iter(wanted.values()))
    return made


@contextmanager
def connected_to(addresses: Mapping[str, str]) -> Iterator[tuple[list[Engine], dict[str, str]]]:
    """Connects to engines by host: those that answer, and why each of the others does not.

    It is an EngineError if none of them answers.
    """
    engines: list[Engine] = []
    silent: dict[str, EngineError] = {}
    with ExitStack() as connections:
        with ThreadPoolExecutor(len(addresses)) as pool:
            answers = dict(zip(addresses, pool.map(_connect, addresses.values()), strict=True))
        for host, answer in answers.items():
            if isinstance(answer, EngineError):
                silent[host] = answer
                continue
            connection, client = answer
            connections.push(connection)
            engines.append(Engine(client=client, host=host, address=addresses[host]))
        if not engines:
            raise next(iter(silent.values()))
        try:
            yield engines, {host: str(error) for host, error in silent.items()}
        except (docker.errors.DockerException, requests.RequestException) as error:
            if len(engines) == 1 or isinstance(error, docker.errors.APIError):
                raise
            # Each connection would take it for a fault of its own engine.
            raise NoAnswerError(
                f"the Docker engine of a host stopped answering ({error}). `messaging health` says which one"
            ) from None


def _connect(address: str) -> tuple[AbstractContextManager[docker.APIClient], docker.APIClient] | EngineError:
    connection = connected(address)
    try:
        return connection, connection.__enter__()
    except EngineError as error:
        return error
