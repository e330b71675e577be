"""Asks a Docker host about a stack's containers."""

import re
import time
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from datetime import datetime
from typing import Any

import docker

from messaging.cluster import observe
from messaging.cluster.roll import NodeContainer, Probe
from messaging.conventions import naming
from messaging.docker.commands import TIMED_OUT, run_in
from messaging.docker.node_files import DATA_FOLDER
from messaging.stack import engines
from messaging.stack.containers import KAFKA_ROLES

_LEAST_PROBE_SECONDS = 3
_PROBE_SHARE = 0.25
"""A process hangs if it does not answer within this share of the diagnosis's timeout."""
_PROBED = (*KAFKA_ROLES, naming.SCHEMA_REGISTRY, naming.LOAD_BALANCER)
_FULL_BYTES = 1024 * 1024
_ROOM_BYTES = 100 * 1024 * 1024
"""The free space that a node needs: at its start it deletes some files, and needs that space again."""
_NO_SPACE = b"No space left on device"
_LOG_TAIL_SECONDS = 30
_CATCH_UP_SECONDS = 120
_WAITS_FILE = "/dev/shm/waits-for-disk"  # noqa: S108 - in the node's container
_AROUND_CHECK = (
    f'date "+clock %s.%N"; df -Pk {DATA_FOLDER}; '
    f'[ ! -e {_WAITS_FILE} ] || echo "waits $(cat {_WAITS_FILE})"; '
    '"$@"; code=$?; echo; date "+clock %s.%N"; exit $code'
)


@dataclass(frozen=True, kw_only=True, slots=True)
class InspectedContainer:
    """One of the stack's containers, as its host describes it."""

    name: str
    role: str
    host: str
    container: NodeContainer
    node_id: int = 0
    check: Sequence[str] = ()
    """The command of its health check."""
    disk: tuple[int, int] | None = None
    """Free and total bytes of the disk of a Kafka node's data."""
    ended_at: float = 0
    """When its process last ended, in seconds since 1970 by its host's clock."""
    has_just_started: bool = False
    """Whether it has run for so short a time that a broker in it may still be catching up."""
    clock: tuple[float, float] | None = None
    """The least and the most seconds by which a Kafka node's clock is ahead of this machine's."""


def containers(
    host: str, address: str, owner: naming.Owner, networks: Mapping[str, Any]
) -> list[InspectedContainer]:
    """Lists the stack's containers; `networks` has the declared networks of each."""
    stack_containers = []
    with engines.client_of(address) as client:
        labels = {"label": [f"{name}={value}" for name, value in owner.labels().items()]}
        for listed in client.containers(all=True, filters=labels):
            if not owner.owns(listed["Labels"]):
                continue
            name = listed["Names"][0][1:]
            role = listed["Labels"].get(naming.ROLE_LABEL, "")
            with suppress(docker.errors.NotFound):  # an update is replacing it
                details = client.inspect_container(name)
                container = observe.container(details, address)
                if declared := networks.get(name):
                    attached = details["NetworkSettings"]["Networks"] or {}
                    container = replace(container, is_off_network=not declared.keys() <= attached.keys())
                variables = dict(entry.partition("=")[::2] for entry in details["Config"]["Env"] or ())
                form, *words = (details["Config"].get("Healthcheck") or {}).get("Test") or ["NONE"]
                started_at = datetime.fromisoformat(details["State"]["StartedAt"]).timestamp()
                inspected = InspectedContainer(
                    name=name,
                    role=role,
                    host=host,
                    container=container,
                    node_id=int(variables.get("KAFKA_NODE_ID", 0)),
                    check=["/bin/sh", "-c", *words] if form == "CMD-SHELL" else words,
                    ended_at=datetime.fromisoformat(details["State"]["FinishedAt"]).timestamp(),
                    has_just_started=abs(time.time() - started_at) < _CATCH_UP_SECONDS,
                )
                stack_containers.append(inspected)
    return stack_containers


def examine(seen: InspectedContainer, address: str, timeout: float) -> InspectedContainer:
    """Looks into a container: whether its process answers now, and whether its disk is full."""
    if seen.role not in _PROBED:
        return seen
    with engines.client_of(address) as client:
        if seen.container.state == "running":
            with suppress(docker.errors.APIError):  # it has just ended
                seen = _probed(client, seen, probe_seconds(timeout))
        if seen.role in KAFKA_ROLES:
            with suppress(docker.errors.APIError):  # it has just been removed
                container = replace(seen.container, is_out_of_disk=_is_out_of_disk(client, seen))
                seen = replace(seen, container=container)
    return seen


def probe_seconds(timeout: float) -> int:
    """Returns how long a process or a port may take to answer, in a diagnosis with this timeout."""
    return max(_LEAST_PROBE_SECONDS, round(timeout * _PROBE_SHARE))


def _probed(client: docker.APIClient, inspected: InspectedContainer, seconds: int) -> InspectedContainer:
    """Runs the health check now: Docker calls a container unhealthy only after a minute of failed checks."""
    command = ["timeout", str(seconds), *(inspected.check or ["true"])]
    if inspected.role in KAFKA_ROLES:
        command = ["sh", "-c", _AROUND_CHECK, "-", *command]
    before = time.time()
    code, text = run_in(client, inspected.name, command)
    after = time.time()
    times = [float(shown) for shown in re.findall(r"(?m)^clock (\d+\.\d+)$", text)]
    waits = re.search(r"(?m)^waits (.*)", text)
    container = inspected.container
    if waits:  # it waits for room, or has done so since its last restart: that was no crash
        container = replace(container, lacking_room=waits[1], restarts=0)
    sizes = re.search(r"(\d+) +\d+ +(\d+) +\d+%", text)
    probe = {0: Probe.ANSWERS, TIMED_OUT: Probe.HANGS}.get(code, Probe.FAILS) if inspected.check else None
    return replace(
        inspected,
        container=replace(container, probe=probe),
        clock=(times[-1] - after, times[0] - before) if times else None,
        disk=(int(sizes[2]) * 1024, int(sizes[1]) * 1024) if sizes else None,
    )


def _is_out_of_disk(client: docker.APIClient, inspected: InspectedContainer) -> bool:
    """Whether a node's disk is full, or was full when the node exited and has too little room still."""
    container = inspected.container
    if container.lacking_room:
        return True
    free = inspected.disk[0] if inspected.disk else None
    if free is not None and not _FULL_BYTES <= free < _ROOM_BYTES:
        return free < _FULL_BYTES
    has_crashed = container.state == "running" and container.restarts and container.probe is not Probe.ANSWERS
    since = max(1, int(inspected.ended_at - _LOG_TAIL_SECONDS))
    return bool(has_crashed or not container.runs) and _NO_SPACE in client.logs(inspected.name, since=since)
