"""Starts a throw-away Kafka and Schema Registry, and puts the catalogue into them."""

import os
import socket
import subprocess
from collections.abc import Iterator

import pytest
from testcontainers.core.config import testcontainers_config
from testcontainers.core.container import DockerContainer

KAFKA = os.environ.get("KAFKA_IMAGE", "confluentinc/cp-kafka:8.4.2")
REGISTRY = os.environ.get("REGISTRY_IMAGE", "confluentinc/cp-schema-registry:8.4.2")
testcontainers_config.ryuk_disabled = True  # it would pull one more image; `with` removes the containers


@pytest.fixture(scope="session")
def platform() -> Iterator[None]:
    """Sets the variables by which the clients find both servers."""
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]  # a broker must know its port before it starts
    brokers = f"127.0.0.1:{port}"
    with kafka(port) as broker, registry(broker, brokers), pytest.MonkeyPatch.context() as patch:
        url = f"http://127.0.0.1:{broker.get_exposed_port(8081)}"
        apply = ["messaging", "apply", "schemas", "--brokers", brokers, "--registry", url, "--wait", "3m"]
        subprocess.run(apply, check=True)
        patch.setenv("KAFKA_BOOTSTRAP_SERVERS", brokers)
        patch.setenv("SCHEMA_REGISTRY_URL", url)
        yield


def kafka(port: int) -> DockerContainer:
    """A broker. It also publishes the port of the registry, which shares its network."""
    container = DockerContainer(KAFKA).with_env_file("kafka.env")
    container.ports = {port: ("127.0.0.1", port), 8081: ("127.0.0.1", None)}
    return container.with_envs(
        KAFKA_LISTENERS=f"PLAINTEXT://:{port},CONTROLLER://localhost:9093",
        KAFKA_ADVERTISED_LISTENERS=f"PLAINTEXT://127.0.0.1:{port}",
    )


def registry(broker: DockerContainer, brokers: str) -> DockerContainer:
    """A Schema Registry that keeps its schemas in that broker."""
    return DockerContainer(REGISTRY, network_mode=f"container:{broker.get_container_id()}").with_envs(
        SCHEMA_REGISTRY_HOST_NAME="localhost",
        SCHEMA_REGISTRY_KAFKASTORE_BOOTSTRAP_SERVERS=brokers,
        SCHEMA_REGISTRY_CUB_KAFKA_TIMEOUT="120",
    )
