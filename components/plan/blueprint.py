"""Blueprint: a container as plain values, and the Docker arguments and fingerprint that follow from it."""

import hashlib
import json
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

from messaging.config.hosts import Host
from messaging.conventions.naming import BUILT_FROM_LABEL, HOST_LABEL, Owner
from messaging.security.credentials import FOLDER

GRACE_SECONDS = 60
"""Time between SIGTERM and SIGKILL. Always set, because a deletion reads it from the old state."""
ALWAYS = {
    "log_driver": "json-file",
    "log_opts": {"max-size": "20m", "max-file": "3"},
    "restart": "unless-stopped",
    "stop_timeout": GRACE_SECONDS,
    "destroy_grace_seconds": GRACE_SECONDS,
}
# Failures do not count during the start period, because a broker may have to recover its log. Durations use
# Docker's spelling: the official provider reads `60s` back as `1m0s`, and would replace the container.
_HEALTH_TIMES = {"interval": "5s", "timeout": "5s", "start_period": "1m0s", "retries": 12}
_CONFINED = {
    "capabilities": {"drops": ["ALL"]},
    "security_opts": ["no-new-privileges:true"],
}
_SCRATCH = "exec,uid=1000"
"""Options of tmpfs mounts. Java unpacks its compression libraries there and must execute them."""
NAMES_FOLDER = "/etc/messaging-hosts"
IN_PLACE = frozenset({"memory", "memory_swap", "restart", "destroy_grace_seconds"})
"""Arguments that Docker changes in a running container. The fingerprint only records whether each is set,
because removing a limit needs a new container.
"""


@dataclass(frozen=True, kw_only=True, slots=True)
class Blueprint:
    """One container."""

    name: str
    """The container's name, host name and network alias."""
    role: str
    image: str
    network: str
    host: Host
    memory_mib: int
    """The memory limit, including swap."""
    health: tuple[str, ...]
    environment: Mapping[str, str] = field(default_factory=dict)
    entrypoint: str = ""
    """Empty for the image's own entry point."""
    command: tuple[str, ...] = ()
    files: Mapping[str, str] = field(default_factory=dict)
    """File contents by path. A change replaces the container."""
    live_files: Mapping[str, str] = field(default_factory=dict)
    """Like ``files``, but written into the running container, which rereads them."""
    manual_folder: str = ""
    """The folder that gets the runbooks as HTML, in the running container. Its parent must exist."""
    secret_files: Mapping[str, str] = field(default_factory=dict, repr=False)
    """Like ``files``, but secret and not in the fingerprint, so Kafka nodes must have none."""
    ports: Mapping[int, int] = field(default_factory=dict)
    """Maps container ports to published ports."""
    local_ports: Mapping[int, int] = field(default_factory=dict)
    """Like ``ports``, but always published on 127.0.0.1."""
    cpus: int = 0
    open_files: int | None = None
    data_volume: str | None = None
    data_folder: str | None = None
    data_path: str = ""
    """The folder of the host to which the data volume is bound. Empty for a plain volume."""
    read_only_folders: Mapping[str, str] = field(default_factory=dict)
    """Folders of the host, by their paths in the container."""
    names_volume: str = ""
    """The volume with the hosts files. Empty on a single host."""
    host_folder: str = ""
    """A folder of the host that the container can write, under the same path."""
    user: str = ""
    """The common name of the container's certificate. Empty if it has none."""
    is_confined: bool = False
    """Whether the container runs without capabilities."""
    scratch: tuple[str, ...] = ()
    """Folders that get a tmpfs. If a confined container has any, its root file system is read-only."""
    proxy: str = ""
    """The name of the container through which others reach its page. Empty if they reach it directly."""

    @property
    def secrets_volume(self) -> str:
        """The name of the volume with the container's keys and certificates."""
        return f"{self.name}-secrets"

    @property
    def published(self) -> tuple[tuple[str, Mapping[int, int]], ...]:
        """The port mappings, each with the address that it binds to."""
        return (self.host.bind_address, self.ports), ("127.0.0.1", self.local_ports)

    @property
    def reference(self) -> dict[str, str]:
        """The container's Docker engine and name, as inputs for a dynamic resource."""
        return {"dockerHost": self.host.engine, "container": self.name}

    @property
    def described(self) -> dict[str, str]:
        """The settings that a user can change, as text, to show why a container is replaced."""
        return {
            "image": self.image,
            "command": " ".join(self.command),
            "ports": ", ".join(f"{outside}:{inside}" for inside, outside in self.ports.items()),
            **self.environment,
        }


def arguments(blueprint: Blueprint, owner: Owner) -> dict[str, Any]:
    """Returns the arguments of ``docker.Container``, as plain values.

    No argument may be an Output: a replacement would cascade to other containers.
    """
    limit = blueprint.open_files
    inputs: dict[str, Any] = {
        "name": blueprint.name,
        "hostname": blueprint.name,
        "image": blueprint.image,
        "entrypoints": [blueprint.entrypoint] if blueprint.entrypoint else [],
        "command": list(blueprint.command),
        "envs": [f"{name}={value}" for name, value in sorted(blueprint.environment.items())],
        "networks_advanced": [{"name": blueprint.network}],
        "ports": [
            {"internal": inside, "external": outside, "ip": address, "protocol": "tcp"}
            for address, ports in blueprint.published
            for inside, outside in ports.items()
        ],
        "volumes": _volumes(blueprint),
        "uploads": [{"file": path, "content": text} for path, text in sorted(blueprint.files.items())],
        "healthcheck": {"tests": list(blueprint.health), **_HEALTH_TIMES},
        "cpus": processors(blueprint.cpus) if blueprint.cpus else None,
        "memory": blueprint.memory_mib,
        # Without it, Docker adds as much swap again, and every preview shows a difference.
        "memory_swap": blueprint.memory_mib,
        "ulimits": [{"name": "nofile", "soft": limit, "hard": limit}] if limit else [],
        **ALWAYS,
        **(_CONFINED if blueprint.is_confined else {}),
        "read_only": True if blueprint.is_confined and blueprint.scratch else None,
        "tmpfs": dict.fromkeys(blueprint.scratch, _SCRATCH) if blueprint.is_confined else {},
    }
    labels = {**owner.container_labels, **owner.labels(blueprint.role)}
    if blueprint.host.suffix:
        # This label replaces a container that moves to another host. The first host has none, so a platform
        # that gets more hosts keeps its containers.
        labels |= {HOST_LABEL: blueprint.host.name}
    hashed = fingerprint(inputs | {"labels": label_list(labels)})
    return _used(inputs | {"labels": label_list(labels | {BUILT_FROM_LABEL: hashed})})


def _volumes(blueprint: Blueprint) -> list[dict[str, Any]]:
    mounts: list[dict[str, Any]] = []
    if blueprint.data_volume:
        mounts.append({"volume_name": blueprint.data_volume, "container_path": blueprint.data_folder})
    if blueprint.names_volume:
        mounts.append(
            {"volume_name": blueprint.names_volume, "container_path": NAMES_FOLDER, "read_only": True}
        )
    if blueprint.host_folder:
        mounts.append({"host_path": blueprint.host_folder, "container_path": blueprint.host_folder})
    for inside, outside in blueprint.read_only_folders.items():
        mounts.append({"host_path": outside, "container_path": inside, "read_only": True})
    if blueprint.user:
        mounts.append({"volume_name": blueprint.secrets_volume, "container_path": FOLDER, "read_only": True})
    return mounts


def fingerprint(inputs: Mapping[str, Any]) -> str:
    """Returns a hash of the arguments whose change replaces the container."""
    counted = {name: bool(value) if name in IN_PLACE else value for name, value in _used(inputs).items()}
    return hashlib.sha256(json.dumps(counted, sort_keys=True).encode()).hexdigest()[:16]


def built_from(inputs: Mapping[str, Any]) -> str:
    """Returns the fingerprint in a container's labels."""
    return next(str(label["value"]) for label in inputs["labels"] if label["label"] == BUILT_FROM_LABEL)


def _used(inputs: Mapping[str, Any]) -> dict[str, Any]:
    """Drops empty arguments, which Docker treats as absent."""
    return {name: value for name, value in inputs.items() if value is not None and value not in ([], {}, ())}


def processors(number: int) -> str:
    """Formats a CPU limit as the official provider reads it back: ``2.0`` for 2, ``10.`` for 10.

    The provider compares the text, and any other spelling would replace the container in every run.
    """
    return f"{number}." if "0" in str(number) else f"{number}.0"


def label_list(labels: Mapping[str, str]) -> list[dict[str, str]]:
    """Returns labels in the form that Docker's resources take, sorted by name."""
    return [{"label": name, "value": value} for name, value in sorted(labels.items())]
