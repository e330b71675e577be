"""Inspects a Docker host: its objects' names, free ports, memory and disk space."""

import errno
import os
import socket
import time
from collections.abc import Iterable, Mapping
from contextlib import suppress
from datetime import datetime
from typing import Any

from docker import APIClient
from docker.errors import APIError

from messaging.components.dynamic import preflight_probe
from messaging.components.dynamic.provider import notify, warn_once
from messaging.components.plan.host_requirements import HostFacts, Port, ports
from messaging.conventions.naming import BROKER, CONTROLLER, ROLE_LABEL
from messaging.docker.docker_engine import (
    DockerEngineError,
    address_of,
    connected,
    has_image,
    pull_if_missing,
)
from messaging.docker.helpers import remove_abandoned
from messaging.docker.node_files import NodeFiles
from messaging.docker.stack_engine import is_remote

_MIB = 1024 * 1024
_LOOPBACKS = ("127.0.0.1", "::1")
_CONNECT_SECONDS = 1


def observe(
    claim: Mapping[str, Any], images: Iterable[str] = (), *, probe: str = "", pulls: bool = False
) -> HostFacts:
    """Return the facts of a Docker host that a claim depends on, and which of ``images`` it lacks.

    A remote host is inspected from a container of the image ``probe``, which is pulled only with ``pulls``.
    """
    address = address_of(claim["dockerHost"])
    is_local = address.startswith("unix://")
    with connected(claim["dockerHost"]) as client:
        remove_abandoned(client)  # they would keep this update from removing a volume
        before = time.time()
        information = client.info()
        after = time.time()
        containers = {
            # Legacy links give their targets further names, such as /other/name.
            name[1:]: container
            for container in client.containers(all=True)
            for name in container["Names"]
            if name.count("/") == 1
        }
        named = {
            "container": containers,
            "network": {network["Name"]: network for network in client.networks()},
            "volume": {volume["Name"]: volume for volume in client.volumes()["Volumes"] or ()},
        }
        _warn_of_held_nodes(client, claim, containers)
        missing = {image for image in {*claim["localImages"], *images} if not has_image(client, image)}
        if is_local and not claim.get("host"):
            probe = ""
        elif pulls and probe in missing.difference(claim["localImages"]):
            notify(f"pulling {probe} at {address}, to check which ports are free there")
            pull_if_missing(client, probe)
            missing.remove(probe)
        can_probe = bool(probe) and has_image(client, probe)
        seen = (
            preflight_probe.inspect(client, probe)
            if can_probe and not is_local
            else preflight_probe.ProbeResult()
        )
    if is_remote(claim["dockerHost"]):
        missing -= available_locally(missing.intersection(claim["localImages"]))
    published = {
        name: tuple(
            Port(port.get("IP", ""), int(port["PublicPort"]))
            for port in item.get("Ports") or ()
            if port.get("PublicPort") and port.get("Type") == "tcp"
        )
        for name, item in containers.items()
    }
    taken = [port for items in published.values() for port in items]
    # A container in a restart loop holds its ports intermittently, and Docker lists none of them.
    restarting = {
        name
        for name, item in containers.items()
        if item.get("State") in {"running", "restarting"} and not item.get("Ports")
    }
    free = {
        port
        for port, name in ports(claim)
        if name not in restarting and not any(port.clashes(other) for other in taken)
    }
    data_root = str(information.get("DockerRootDir", ""))
    if is_local:
        held = {port for port in free if not _can_bind(port) or any(map(_answers, _on_loopback(port)))}
        free_disk = _free_disk(data_root)
    else:
        held = {
            port
            for port in free
            if any(own.clashes(other) for own in (port, *_on_loopback(port)) for other in seen.listening)
        }
        free_disk = seen.free_disk_mib
    return HostFacts(
        engine=str(information.get("ID", "")),
        address=address,
        # Podman, which names its Buildah, has no daemon that containers depend on.
        lacks_live_restore=information.get("LiveRestoreEnabled") is False
        and "BuildahVersion" not in information,
        labels={
            (kind, name): item.get("Labels") or {}
            for kind, items in named.items()
            for name, item in items.items()
        },
        ids={
            (kind, name): item.get("Id", "") for kind, items in named.items() for name, item in items.items()
        },
        running=frozenset(name for name, item in containers.items() if _is_reachable(item)),
        published=published,
        held=frozenset(held),
        free=frozenset(free - held),
        missing_images=frozenset(missing),
        memory_mib=int(information["MemTotal"]) // _MIB,
        data_root=data_root,
        free_disk_mib=free_disk,
        clock=_clock_offset(str(information.get("SystemTime", "")), before, after),
        can_probe=can_probe,
        unseen=seen.problem,
    )


def _warn_of_held_nodes(client: APIClient, claim: Mapping[str, Any], containers: Mapping[str, Any]) -> None:
    """A node that waits for a repair has a running container, so an update would not notice it."""
    for name in claim["containers"]:
        container = containers.get(name, {})
        is_node = (container.get("Labels") or {}).get(ROLE_LABEL) in {BROKER, CONTROLLER}
        if is_node and _is_reachable(container) and "(healthy)" not in container.get("Status", "(healthy)"):
            from messaging.cluster import held_nodes  # few runs need it

            with suppress(DockerEngineError, APIError):  # it has just ended
                if held_nodes.held_on(NodeFiles(client, name)):
                    warn_once(held_nodes.waits_for_repair([name], claim["stack"]))


def _is_reachable(container: Mapping[str, Any]) -> bool:
    networks = (container.get("NetworkSettings") or {}).get("Networks")
    return container.get("State") == "running" and bool(networks)


def engine(docker_host: str) -> str:
    """The id of the Docker engine at an address; empty if it does not answer."""
    with suppress(DockerEngineError), connected(docker_host) as client:
        return str(client.info().get("ID", ""))
    return ""


def pull(docker_host: str, image: str) -> None:
    """Pulls an image with the operator's `docker login`, or raises a DockerEngineError."""
    with connected(docker_host) as client:
        pull_if_missing(client, image)


def build(docker_host: str, python: str) -> None:
    """Builds the project's own image on a public Python image, or raises a DockerEngineError."""
    from messaging.images import on_public  # few runs need it

    with connected(docker_host) as client:
        on_public.build(client, python)


def available_locally(images: Iterable[str]) -> frozenset[str]:
    """Return the images that the operator's own engine has, and can copy to other hosts."""
    if wanted := list(images):
        with suppress(DockerEngineError), connected() as client:
            return frozenset(image for image in wanted if has_image(client, image))
    return frozenset()


def _clock_offset(remote_time: str, before: float, after: float) -> tuple[float, float] | None:
    """Return the least and the most seconds by which a remote clock is ahead of this machine's."""
    try:
        shown = datetime.fromisoformat(remote_time).timestamp()
    except ValueError:
        return None
    return shown - after, shown - before


def _can_bind(port: Port) -> bool:
    with socket.socket() as probe:
        # As Docker does: ignore connections in TIME_WAIT.
        probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        try:
            probe.bind(port)
        except OSError as error:
            return error.errno != errno.EADDRINUSE
        return True


def _on_loopback(port: Port) -> list[Port]:
    """Returns where clients look for a port that they reach as `localhost`: often at ::1 first."""
    is_reached = port.clashes(Port(_LOOPBACKS[0], port.number))
    return [Port(address, port.number) for address in _LOOPBACKS] if is_reached else []


def _answers(port: Port) -> bool:
    """Returns whether a program accepts connections. On macOS, a bind succeeds beside a wildcard."""
    try:
        with socket.create_connection(port, timeout=_CONNECT_SECONDS) as connection:
            # The kernel may pick this very port as the source, which connects the socket to itself.
            return bool(connection.getsockname()[1] != port.number)
    except OSError:
        return False


def _free_disk(folder: str) -> int | None:
    try:
        status = os.statvfs(folder)
    except OSError:
        # Docker Desktop keeps its data in a virtual machine; elsewhere, this user may lack the permission.
        return None
    return status.f_bavail * status.f_frsize // _MIB
