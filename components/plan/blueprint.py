"""A container before it exists: everything that decides it, as plain values. Pure.

Preflight looks at blueprints to see what the host must offer. What a container of one is given, and the hash
of it that gates compare, are made here and nowhere else; :mod:`components.container` only passes it on.
"""

import hashlib
import json
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

from messaging.config.hosts import Host
from messaging.naming import BUILT_FROM_LABEL, HOST_LABEL, Owner
from messaging.security.credentials import FOLDER

GRACE_SECONDS = 60
"""Between SIGTERM and SIGKILL. Set from the first deployment on: a deletion takes it from the old state."""
ALWAYS = {
    "log_driver": "json-file",
    "log_opts": {"max-size": "20m", "max-file": "3"},
    "restart": "unless-stopped",
    "stop_timeout": GRACE_SECONDS,
    "destroy_grace_seconds": GRACE_SECONDS,
}
# Failures do not count at the start: a broker may have to recover its log first. In Docker's spelling: the
# official provider reads `60s` back as `1m0s`, and would replace the container for the difference.
_HEALTH_TIMES = {"interval": "5s", "timeout": "5s", "start_period": "1m0s", "retries": 12}
_CONFINED = {
    "capabilities": {"drops": ["ALL"]},
    "security_opts": ["no-new-privileges:true"],
}
_SCRATCH = "exec,uid=1000"
"""Of the images' user. Java unpacks what compresses messages into one, and runs it there."""
NAMES_FOLDER = "/etc/messaging-hosts"
IN_PLACE = frozenset({"memory", "memory_swap", "restart", "destroy_grace_seconds"})
"""What changes while a container runs. Of these only is hashed whether they are there: a limit that is lifted
takes a new container.
"""


@dataclass(frozen=True, kw_only=True, slots=True)
class Blueprint:
    """One container."""

    name: str
    """Its name, its host name and its name on the network."""
    role: str
    image: str
    network: str
    host: Host
    memory_mib: int
    """Its limit, swap included."""
    health: tuple[str, ...]
    environment: Mapping[str, str] = field(default_factory=dict)
    entrypoint: str = ""
    """What is run with the command as its arguments; empty for the image's own."""
    command: tuple[str, ...] = ()
    files: Mapping[str, str] = field(default_factory=dict)
    """Texts by the paths that they get in the container: another text is another container."""
    secret_files: Mapping[str, str] = field(default_factory=dict, repr=False)
    """The same for secrets, of which no hash is told: no Kafka node may have any."""
    ports: Mapping[int, int] = field(default_factory=dict)
    """Those that the host passes on, each with its number there."""
    local_ports: Mapping[int, int] = field(default_factory=dict)
    """The same for the host alone, whatever address the others are published on."""
    cpus: int = 0
    open_files: int | None = None
    data_volume: str | None = None
    data_folder: str | None = None
    names_volume: str = ""
    """Where it finds on which hosts other nodes are; empty on a single host."""
    user: str = ""
    """Whom its certificate names, which is on a volume of secrets; empty for a container without any."""
    is_confined: bool = False
    """Whether its image is known to need no privilege."""
    scratch: tuple[str, ...] = ()
    """Folders that a confined one writes besides its volumes: nothing else in it can be changed then."""

    @property
    def secrets_volume(self) -> str:
        """What that volume is called."""
        return f"{self.name}-secrets"

    @property
    def published(self) -> tuple[tuple[str, Mapping[int, int]], ...]:
        """The ports by the host's address at which they are published."""
        return (self.host.bind_address, self.ports), ("127.0.0.1", self.local_ports)

    @property
    def reference(self) -> dict[str, str]:
        """Where to find the container, as inputs of a resource: its host's Docker engine, and its name."""
        return {"dockerHost": self.host.engine, "container": self.name}

    @property
    def described(self) -> dict[str, str]:
        """What a person may change about it, in words, so that two versions can be compared."""
        return {
            "image": self.image,
            "command": " ".join(self.command),
            "ports": ", ".join(f"{outside}:{inside}" for inside, outside in self.ports.items()),
            **self.environment,
        }


def arguments(blueprint: Blueprint, owner: Owner) -> dict[str, Any]:
    """All that Docker's container is given, as plain values by the names of its arguments.

    Nothing of it is another resource's output: an output in a property that forces a replacement would let
    one container's replacement take others down.
    """
    limit = blueprint.open_files
    given: dict[str, Any] = {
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
        # Without it Docker adds as much swap again, and reports it back as a difference for ever.
        "memory_swap": blueprint.memory_mib,
        "ulimits": [{"name": "nofile", "soft": limit, "hard": limit}] if limit else [],
        **ALWAYS,
        **(_CONFINED if blueprint.is_confined else {}),
        "read_only": True if blueprint.is_confined and blueprint.scratch else None,
        "tmpfs": dict.fromkeys(blueprint.scratch, _SCRATCH) if blueprint.is_confined else {},
    }
    labels = owner.labels(blueprint.role)
    if blueprint.host.suffix:
        # Without it, a container that is to be on another host would stay where it is. The first host has
        # none, so a platform that gets more hosts keeps its containers.
        labels |= {HOST_LABEL: blueprint.host.name}
    hashed = fingerprint(given | {"labels": label_list(labels)})
    return _used(given | {"labels": label_list(labels | {BUILT_FROM_LABEL: hashed})})


def _volumes(blueprint: Blueprint) -> list[dict[str, Any]]:
    found: list[dict[str, Any]] = []
    if blueprint.data_volume:
        found.append({"volume_name": blueprint.data_volume, "container_path": blueprint.data_folder})
    if blueprint.names_volume:
        found.append(
            {"volume_name": blueprint.names_volume, "container_path": NAMES_FOLDER, "read_only": True}
        )
    if blueprint.user:
        found.append({"volume_name": blueprint.secrets_volume, "container_path": FOLDER, "read_only": True})
    return found


def fingerprint(given: Mapping[str, Any]) -> str:
    """A hash of all arguments of a container that make Docker replace it when they change."""
    counted = {name: bool(value) if name in IN_PLACE else value for name, value in _used(given).items()}
    return hashlib.sha256(json.dumps(counted, sort_keys=True).encode()).hexdigest()[:16]


def built_from(given: Mapping[str, Any]) -> str:
    """The fingerprint that a container's label tells, which is that of everything else that it is given."""
    return next(str(label["value"]) for label in given["labels"] if label["label"] == BUILT_FROM_LABEL)


def _used(given: Mapping[str, Any]) -> dict[str, Any]:
    """What is given at all: nothing and none of many are the same to Docker."""
    return {name: value for name, value in given.items() if value is not None and value not in ([], {}, ())}


def processors(number: int) -> str:
    """A number of processors, spelled as the official provider reads it back: ``2.0`` for 2, ``10.`` for 10.

    It compares spellings, and would replace the container at every run for another one.
    """
    return f"{number}." if "0" in str(number) else f"{number}.0"


def label_list(labels: Mapping[str, str]) -> list[dict[str, str]]:
    """Labels in the form that Docker's resources take them, sorted."""
    return [{"label": name, "value": value} for name, value in sorted(labels.items())]
