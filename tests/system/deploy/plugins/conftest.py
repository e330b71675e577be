"""Fixtures for the plugins' tests: Docker, a small image, unique names, and running plugins."""

import uuid
from typing import TYPE_CHECKING

import docker
import pytest

from messaging.plugins.provider.resource import AS_OFFICIAL
from tests.system.deploy.plugins.driver import Driver
from tests.system.deploy.plugins.small_image import small_image

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from messaging.plugins.provider.values import Values


@pytest.fixture(scope="session")
def engine() -> Iterator[docker.DockerClient]:
    """A direct Docker client, to verify what the plugin did."""
    client = docker.from_env()
    yield client
    client.close()


@pytest.fixture(scope="session")
def image(engine: docker.DockerClient) -> Iterator[str]:
    """A small image that needs no registry."""
    with small_image(engine) as name:
        yield name


@pytest.fixture(scope="session")
def plugin() -> Iterator[Driver]:
    """The docker plugin."""
    driver = Driver("docker", {})
    yield driver
    assert driver.close() == ("", "")


@pytest.fixture
def start() -> Iterator[Callable[..., Driver]]:
    """Starts plugins for one test."""
    started: list[Driver] = []

    def start(package: str, config: Values | None = None) -> Driver:
        started.append(Driver(package, config or {}))
        return started[-1]

    yield start
    for driver in started:
        driver.close()


@pytest.fixture
def start_as_official(start: Callable[..., Driver], monkeypatch: pytest.MonkeyPatch) -> Callable[..., Driver]:
    """Starts plugins as the other system tests run them, for tests that the official ones must pass, too."""
    monkeypatch.setenv(AS_OFFICIAL, "yes")
    return start


@pytest.fixture
def name(engine: docker.DockerClient) -> Iterator[Callable[[str], str]]:
    """Creates unique names. Docker objects with these names are removed after the test."""
    prefix = f"ptest-{uuid.uuid4().hex[:8]}"
    yield lambda suffix: f"{prefix}-{suffix}"
    for container in engine.containers.list(all=True, filters={"name": prefix}):
        container.remove(force=True, v=True)
    for network in engine.networks.list(names=[prefix]):
        network.remove()
    for volume in engine.volumes.list(filters={"name": prefix}):
        volume.remove(force=True)
