"""Looks around on Docker hosts that are other machines, with containers that are there for a moment."""

from __future__ import annotations

import ipaddress
import sys
from collections.abc import Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from components.plan.host_requirements import Port
from messaging.docker_engine import connected

if TYPE_CHECKING:
    from docker import APIClient

_MIB = 1024 * 1024
_LISTENING = "0A"
"""The kernel's number for a socket that waits for connections."""
_SEE = "stat --file-system --format='%a %S' /; cat /proc/net/tcp /proc/net/tcp6 2>/dev/null"
"""A container's own files are on the engine's disk."""
_ASK = """\
for place; do
  {
    problem=$(LC_ALL=C timeout 2 bash -c "exec 3<>/dev/tcp/$place" 2>&1)
    if [ $? = 124 ] || [[ $problem == *"No route to host"* ]]; then echo "$place"; fi
  } &
done
wait
"""
"""Tells which places do not answer; one that refuses a connection has answered."""


@dataclass(frozen=True, kw_only=True, slots=True)
class Seen:
    """What of a host only those see who are there."""

    listening: tuple[Port, ...] = ()
    free_disk_mib: int | None = None
    problem: str = ""
    """Why nothing was seen."""


UNSEEN = Seen()


@dataclass(frozen=True, kw_only=True, slots=True)
class Reach:
    """What a host offers to others, and what it wants to reach."""

    engine: str
    free: tuple[Port, ...]
    """Ports that nobody has yet: published meanwhile, as firewalls may treat published ones otherwise."""
    places: tuple[tuple[str, int], ...]
    """Addresses and ports of other hosts."""


def look(client: APIClient, image: str) -> Seen:
    """What a container of an image sees on the host's own network."""
    import docker

    try:
        with _running(client, image, network_mode="host", userns_mode="host") as container:
            return read(_execute(client, container, _SEE))
    except (docker.errors.APIError, ValueError) as error:  # not every engine lets containers into its network
        return Seen(problem=str(error))


def unanswered(hosts: Mapping[str, Reach], image: str) -> dict[str, list[tuple[str, int]]]:
    """The places that do not answer, for each host, all asked at the same time."""

    def ready(reach: Reach) -> tuple[APIClient, str]:
        client = made.enter_context(connected(reach.engine))
        numbers = {port.number for port in reach.free}
        bindings: dict[int | str, Any] = {
            number: [port for port in reach.free if port.number == number] for number in numbers
        }
        return client, made.enter_context(_running(client, image, sorted(numbers), port_bindings=bindings))

    def ask(container: tuple[APIClient, str], reach: Reach) -> list[tuple[str, int]]:
        places = [f"{address}/{port}" for address, port in reach.places]
        silent = _execute(*container, _ASK, *places).split()
        return [(address, int(port)) for address, _, port in (place.partition("/") for place in silent)]

    with ExitStack() as made, ThreadPoolExecutor(max(len(hosts), 1)) as pool:
        containers = list(pool.map(ready, hosts.values()))
        return dict(zip(hosts, pool.map(ask, containers, hosts.values()), strict=True))


@contextmanager
def _running(client: APIClient, image: str, ports: Sequence[int] = (), **options: Any) -> Iterator[str]:
    """A container that does nothing. Should this process be killed, it ends by itself and is gone."""
    import docker

    config = client.create_host_config(auto_remove=True, **options)
    made = client.create_container(
        image, ["120"], entrypoint=["sleep"], host_config=config, ports=list(ports)
    )
    try:
        client.start(made["Id"])
        yield made["Id"]
    finally:
        with suppress(docker.errors.NotFound):
            client.remove_container(made["Id"], force=True, v=True)


def _execute(client: APIClient, container: str, script: str, *arguments: str) -> str:
    command = client.exec_create(container, ["bash", "-c", script, "bash", *arguments], stderr=False)
    output: bytes = client.exec_start(command["Id"])
    return output.decode(errors="replace")


def read(text: str) -> Seen:
    """What a container tells: its disk's free blocks and their size, then the kernel's tables of sockets."""
    first, *lines = text.splitlines()
    blocks, size = first.split()
    sockets = [line.split() for line in lines]
    listening = (socket[1] for socket in sockets if len(socket) > 3 and socket[3] == _LISTENING)  # noqa: PLR2004
    return Seen(listening=tuple(map(_port, listening)), free_disk_mib=int(blocks) * int(size) // _MIB)


def _port(place: str) -> Port:
    """The kernel writes an address as numbers of four bytes, each in the processor's order."""
    address, _, number = place.partition(":")
    words = (bytes.fromhex(address[start : start + 8]) for start in range(0, len(address), 8))
    packed = b"".join(word[::-1] if sys.byteorder == "little" else word for word in words)
    found = ipaddress.ip_address(packed)
    return Port(str(getattr(found, "ipv4_mapped", None) or found), int(number, 16))
