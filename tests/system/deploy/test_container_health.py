"""Commands that wait for a container notice that it is healthy before Docker's next check."""

import uuid

import pytest

from messaging.engine.docker_engine import health
from tests.support import harness

HOUR = 3600 * 10**9


@pytest.mark.parametrize("check", [["CMD", "test", "-e", "/tmp/ready"], ["CMD-SHELL", "test -e /tmp/ready"]])
def test_a_container_is_healthy_as_soon_as_its_check_passes(platform, check):
    engine = harness.client()
    container = engine.containers.run(
        platform.container("kafka-ui-dev").image,
        entrypoint=["sleep", "600"],
        name=platform.name(uuid.uuid4().hex[:6]),
        healthcheck={"test": check, "interval": HOUR},
        detach=True,
    )
    try:
        assert health(engine.api, container.id) == "starting"
        container.exec_run(["touch", "/tmp/ready"])
        assert health(engine.api, container.id) == "healthy"
        container.kill()
        container.wait()
        assert health(engine.api, container.id) != "healthy"
    finally:
        container.remove(force=True, v=True)
