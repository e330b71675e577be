"""Commands run a container's health check themselves, without waiting for Docker's next one."""

import uuid

import pytest

from messaging.cluster.roll import NodeContainer, Probe
from messaging.conventions.naming import SCHEMA_REGISTRY
from messaging.docker.commands import health
from messaging.operations.health import hosts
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


@pytest.mark.parametrize(("timeout", "probe"), [(8, Probe.HANGS), (120, Probe.ANSWERS)])
def test_a_longer_timeout_of_health_waits_for_a_slow_process(platform, timeout, probe):
    slow = hosts.InspectedContainer(
        name=platform.name("schema-registry-dev"),
        role=SCHEMA_REGISTRY,
        host="",
        container=NodeContainer(state="running", built_from=""),
        check=["sleep", "5"],
    )

    assert hosts.examine(slow, "", timeout).container.probe is probe
