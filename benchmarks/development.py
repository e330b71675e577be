"""The development platform against a compose file with the same images, measured in one run.

Needs the images and Docker; as root on Debian it installs docker-compose. It makes copies of the project with
their own names and ports and removes them again.
"""

import argparse
import subprocess
import sys
import tempfile
from contextlib import closing
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any

import requests
import yaml
from confluent_kafka.admin import AdminClient, NewTopic
from rich.console import Console

from benchmarks.figures import Figures
from messaging.machine import packages
from messaging.registry.client import RegistryClient, SchemaReference
from messaging.streams import model
from messaging.streams.catalogue import loading
from tests.support import harness

if TYPE_CHECKING:
    from collections.abc import Callable

SCHEMAS = harness.ROOT / "schemas"
BROKER = "kafka-dev"
CONTAINERS = (BROKER, "schema-registry-dev", "kafka-ui-dev")
FROM_NOTHING = "from nothing to all topics and subjects, s"
MEMORY = "resident memory of the three containers, MB"


def main() -> int:
    """Measures as many rounds as asked for and prints the table."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=3, help="how often each figure is measured")
    options = parser.parse_args()
    packages.install(packages.BENCHMARKS)
    figures = Figures()
    for number in range(options.rounds):
        sys.stderr.write(f"round {number + 1} of {options.rounds}\n")
        peer = _platform_round(figures)
        _compose_round(figures, peer)
    Console(width=140).print(figures.table())
    return 0


@dataclass(frozen=True)
class Peer:
    """The services, port offset and instance name for one round's compose file."""

    services: dict[str, Any]
    offset: int
    instance: str


def _platform_round(figures: Figures) -> Peer:
    with tempfile.TemporaryDirectory() as folder, harness.new_workspace(Path(folder)) as workspace:
        figures.time(FROM_NOTHING, workspace.up, "pulumi up")
        _wait_until_ready(workspace.port)
        figures.note(MEMORY, _resident(workspace.name), "pulumi up")
        peer = _peer(workspace)
        workspace.pulumi("destroy", "--yes")
        # Like compose, this run has no preview that policies check before the first change.
        figures.time(FROM_NOTHING, partial(workspace.up, "--skip-preview"), "pulumi up --skip-preview")
        return peer


def _compose_round(figures: Figures, peer: Peer) -> None:
    with tempfile.TemporaryDirectory() as folder:
        file = Path(folder) / "docker-compose.yml"
        file.write_text(_compose_file(peer.services))
        compose = ["docker-compose", "--project-name", peer.instance, "--file", str(file)]

        def everything() -> None:
            _run(*compose, "up", "--detach")
            _wait_until_ready(lambda port: port + peer.offset)
            _topics_and_subjects(peer)

        try:
            figures.time(FROM_NOTHING, everything, "compose and scripts")
            figures.note(MEMORY, _resident(lambda name: f"{peer.instance}-{name}"), "compose and scripts")
        finally:
            subprocess.run(
                [*compose, "down", "--volumes", "--timeout", "20"], check=False, capture_output=True
            )


def _topics() -> list[model.TopicSpec]:
    return [
        topic
        for stream in loading.load(SCHEMAS).streams
        for topic in model.topics(stream, "dev", min_insync_replicas=1, replication_factor=1)
    ]


def _run(*command: str) -> None:
    done = subprocess.run(command, check=False, capture_output=True, text=True)
    if done.returncode:
        raise SystemExit(f"{' '.join(command)}: exit code {done.returncode}\n{done.stderr}")


def _topics_by_script(peer: Peer) -> None:
    """Creates all topics as fast as a script can: in one request."""
    admin = AdminClient({"bootstrap.servers": f"localhost:{9092 + peer.offset}"})
    wanted = [
        NewTopic(topic.name, num_partitions=topic.partitions, replication_factor=1, config=dict(topic.config))
        for topic in _topics()
    ]
    for future in admin.create_topics(wanted).values():
        future.result(30)


def _topics_and_subjects(peer: Peer) -> None:
    """Creates the platform's topics and subjects as fast as a script can."""
    _topics_by_script(peer)
    with closing(RegistryClient(f"http://localhost:{8081 + peer.offset}")) as registry:
        versions: dict[str, int] = {}
        for subject in loading.load(SCHEMAS).subjects:
            references = [
                SchemaReference(name=name, subject=name, version=versions[name])
                for name in subject.references
            ]
            registry.set_compatibility(subject.name, subject.compatibility)
            registered = registry.register(subject.name, subject.schema.text, references)
            versions[subject.name] = registered.version


def _wait_until_ready(port: Callable[[int], int]) -> None:
    """Waits until the broker, the Schema Registry and the web page answer."""
    admin = AdminClient({"bootstrap.servers": f"localhost:{port(9092)}", "log_level": 0})
    harness.wait_for(lambda: admin.list_topics(timeout=2).brokers, "the broker", 120)
    for address in (
        f"http://localhost:{port(8081)}/subjects",
        f"http://localhost:{port(8080)}/actuator/health",
    ):
        harness.wait_for(partial(_answers, address), address, 120)


def _answers(address: str) -> bool:
    return requests.get(address, timeout=2).ok


def _resident(name: Callable[[str], str]) -> float:
    """Megabytes of memory that the containers use and that cannot be dropped: usage less page cache."""
    total = 0
    for container in CONTAINERS:
        memory: Any = harness.client().containers.get(name(container)).stats(stream=False)
        memory = memory["memory_stats"]
        cache = memory["stats"].get("total_inactive_file", memory["stats"].get("inactive_file", 0))
        total += memory["usage"] - cache
    return total / 1e6


def _peer(workspace: harness.Workspace) -> Peer:
    services = _services(workspace.name)
    broker = services[BROKER]
    # A compose file would not have the platform's choice of the JVM's compiler and collector.
    broker["command"] = [word for word in broker["command"] if not word.startswith("KAFKA_JVM_PERFORMANCE")]
    return Peer(services, workspace.offset, workspace.instance)


def _services(name: Callable[[str], str]) -> dict[str, Any]:
    """The running containers as compose services: the same images, settings, limits and health checks."""
    services: dict[str, Any] = {}
    for container in CONTAINERS:
        running: Any = harness.client().containers.get(name(container))
        config = running.attrs["Config"]
        host = running.attrs["HostConfig"]
        inherited = set(running.image.attrs["Config"]["Env"] or ())
        health = config["Healthcheck"]
        services[container] = {
            "image": config["Image"],
            "container_name": running.name,
            "hostname": running.name,
            "command": config["Cmd"],
            "environment": [entry for entry in config["Env"] if entry not in inherited],
            "ports": [
                f"{binding['HostIp']}:{binding['HostPort']}:{port.split('/')[0]}"
                for port, bindings in host["PortBindings"].items()
                for binding in bindings
            ],
            "volumes": [bind.removesuffix(":rw") for bind in host["Binds"] or ()],
            "mem_limit": host["Memory"],
            "memswap_limit": host["MemorySwap"],
            "healthcheck": {
                "test": health["Test"],
                "interval": f"{health['Interval'] // 10**6}ms",
                "timeout": f"{health['Timeout'] // 10**6}ms",
                "retries": health["Retries"],
            },
            "restart": "unless-stopped",
        }
    return services


def _compose_file(services: dict[str, Any]) -> str:
    volumes = [bind.split(":")[0] for service in services.values() for bind in service["volumes"]]
    document = {"version": "2.4", "services": services, "volumes": {name: {"name": name} for name in volumes}}
    document["services"] = {
        name: {key: value for key, value in service.items() if value} for name, service in services.items()
    }
    # Compose reads a single dollar sign as the start of a variable.
    return str(yaml.safe_dump(document)).replace("$", "$$")


if __name__ == "__main__":
    sys.exit(main())
