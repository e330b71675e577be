"""Inspects remote Docker hosts from short-lived containers."""

import ipaddress
import sys
from collections.abc import Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from messaging.components.plan.host_requirements import Port
from messaging.docker.commands import run_in
from messaging.docker.docker_engine import connected
from messaging.docker.helpers import helper_container

if TYPE_CHECKING:
    from docker import APIClient

_MIB = 1024 * 1024
_PROBE_SECONDS = 120
_LISTENING = "0A"
"""The kernel's number for a socket that waits for connections."""
_INSPECT = "stat --file-system --format='%a %S' /etc/hosts; cat /proc/net/tcp /proc/net/tcp6 2>/dev/null"
"""Prints the free space of the volumes' disk, and the TCP sockets.

Docker keeps a container's hosts file beside the volumes. With containerd's image store, `/` is elsewhere.
"""
_CONNECT = """\
for place; do
  {
    problem=$(LC_ALL=C timeout 2 bash -c "exec 3<>/dev/tcp/$place" 2>&1)
    if [ $? = 124 ] || [[ $problem == *"No route to host"* ]]; then echo "$place"; fi
  } &
done
wait
"""
"""Prints the targets that do not answer; a refused connection counts as an answer."""


@dataclass(frozen=True, kw_only=True, slots=True)
class ProbeResult:
    """What a probe finds on a host."""

    listening: tuple[Port, ...] = ()
    free_disk_mib: int | None = None
    problem: str = ""
    """Why the probe failed."""


@dataclass(frozen=True, kw_only=True, slots=True)
class Reach:
    """The ports that a host publishes for a connectivity test, and those that it must reach."""

    engine: str
    free: tuple[Port, ...]
    """Unused ports; the probe publishes them, as firewalls may treat published ports differently."""
    targets: tuple[tuple[str, int], ...]
    """Addresses and ports of other hosts."""


def inspect(client: APIClient, image: str) -> ProbeResult:
    """Inspect the host from a container on its network."""
    import docker

    host = {"network_mode": "host", "userns_mode": "host"}
    try:
        with helper_container(client, image, "preflight", host=host, seconds=_PROBE_SECONDS) as container:
            return read(_execute(client, container, _INSPECT))
    except (docker.errors.APIError, ValueError) as error:  # some Docker engines forbid the host's network
        return ProbeResult(problem=str(error))


def unanswered(hosts: Mapping[str, Reach], image: str) -> dict[str, list[tuple[str, int]]]:
    """Return the targets that each host cannot reach; all hosts are probed in parallel."""

    def ready(reach: Reach) -> tuple[APIClient, str]:
        client = stack.enter_context(connected(reach.engine))
        numbers = {port.number for port in reach.free}
        bindings: dict[int | str, Any] = {
            number: [port for port in reach.free if port.number == number] for number in numbers
        }
        host = {"network_mode": "default", "port_bindings": bindings}
        helper = helper_container(
            client, image, "preflight", host=host, seconds=_PROBE_SECONDS, ports=sorted(numbers)
        )
        return client, stack.enter_context(helper)

    def ask(container: tuple[APIClient, str], reach: Reach) -> list[tuple[str, int]]:
        targets = [f"{address}/{port}" for address, port in reach.targets]
        silent = _execute(*container, _CONNECT, *targets).split()
        return [(address, int(port)) for address, _, port in (target.partition("/") for target in silent)]

    with ExitStack() as stack, ThreadPoolExecutor(max(len(hosts), 1)) as pool:
        containers = list(pool.map(ready, hosts.values()))
        return dict(zip(hosts, pool.map(ask, containers, hosts.values()), strict=True))


def _execute(client: APIClient, container: str, script: str, *arguments: str) -> str:
    return run_in(client, container, ["bash", "-c", script, "bash", *arguments], stderr=False).output


def read(text: str) -> ProbeResult:
    """Parse a probe's output: free blocks and block size, then the kernel's socket tables."""
    first, *lines = text.splitlines()
    blocks, size = first.split()
    sockets = [line.split() for line in lines]
    listening = (socket[1] for socket in sockets if len(socket) > 3 and socket[3] == _LISTENING)  # noqa: PLR2004
    return ProbeResult(listening=tuple(map(_port, listening)), free_disk_mib=int(blocks) * int(size) // _MIB)


def _port(text: str) -> Port:
    """Parse an address of /proc/net/tcp, which consists of 32-bit words in the processor's byte order."""
    address, _, number = text.partition(":")
    words = (bytes.fromhex(address[start : start + 8]) for start in range(0, len(address), 8))
    packed = b"".join(word[::-1] if sys.byteorder == "little" else word for word in words)
    ip = ipaddress.ip_address(packed)
    return Port(str(getattr(ip, "ipv4_mapped", None) or ip), int(number, 16))
