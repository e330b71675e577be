"""The docker plugin without Docker: the request that creates a container, and removals on old engines."""

import threading
from concurrent.futures import ThreadPoolExecutor
from typing import Any
from unittest.mock import Mock

import pytest
from docker.errors import NotFound

from messaging.components.plan.blueprint import processors
from messaging.plugins.docker.container_form import create_body
from messaging.plugins.docker.package import DockerPackage
from messaging.plugins.provider.resource import Call, ProviderError

INPUTS = {"name": "it", "image": "i:1", "restart": "no"}
HEALTH = {"tests": ["CMD", "true"], "interval": "500ms", "timeout": "1m30s", "startPeriod": "0s"}


def test_create_request_has_durations_and_cpus_in_dockers_units() -> None:
    health = HEALTH | {"startInterval": "0s"}

    body = create_body(INPUTS | {"healthcheck": health, "cpus": processors(10)})

    assert (body["Healthcheck"]["Interval"], body["Healthcheck"]["Timeout"]) == (500 * 10**6, 90 * 10**9)
    assert body["HostConfig"]["NanoCpus"] == 10 * 10**9
    with pytest.raises(ProviderError, match="'10' is not a duration"):
        create_body(INPUTS | {"healthcheck": health | {"interval": "10"}})


class StopWatcher:
    """A Docker engine that sees whether two containers stop at the same moment."""

    def __init__(self, api_version: str, seconds: float) -> None:
        self.api_version = api_version
        self.seconds = seconds
        self.met = threading.Barrier(2)
        self.together = 0

    def stop(self, _identifier: str, **_: object) -> None:
        try:
            self.met.wait(self.seconds)
        except threading.BrokenBarrierError:
            self.met.reset()
        else:
            self.together += 1

    def remove_container(self, *_: object, **__: object) -> None:
        pass

    def inspect_container(self, _identifier: str) -> dict[str, Any]:
        raise NotFound("gone", response=Mock(status_code=404))


@pytest.mark.parametrize(("api_version", "together"), [("1.41", 0), ("1.42", 2), ("1.100", 2)])
def test_containers_are_removed_one_at_a_time_only_on_engines_that_can_deadlock(
    api_version: str, together: int
) -> None:
    package = DockerPackage()
    docker: Any = StopWatcher(api_version, seconds=30 if together else 0.2)
    package.system.api = docker
    container = package.resources["docker:index/container:Container"]

    def delete(name: str) -> None:
        container.delete(name, {}, Call(threading.Event()))

    with ThreadPoolExecutor(2) as pool:
        list(pool.map(delete, ("one", "another")))

    assert docker.together == together
