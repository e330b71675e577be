"""The load balancer when no DNS server answers: on an isolated site, or while the uplink is down.

Takes Docker and half a minute.
"""

import uuid
from typing import TYPE_CHECKING, Any

import pytest

from messaging.components.dynamic.haproxy import LoadBalancerConfigProvider
from messaging.components.plan import haproxy_config, platform
from messaging.conventions import ports
from messaging.streams.model import Catalogue
from tests.support import default_settings, harness, site_images

if TYPE_CHECKING:
    from collections.abc import Iterator


SILENT = """\
log-forward questions
  dgram-bind 0.0.0.0:53
  log stdout format raw local0
"""
"""Configures HAProxy as a DNS server that logs queries and never answers."""


@pytest.fixture
def network() -> Iterator[Any]:
    """A new Docker network, which is removed afterwards with its containers."""
    created = harness.client().networks.create(f"names-{uuid.uuid4().hex[:8]}")
    try:
        yield created
    finally:
        # Including stopped containers.
        for container in harness.client().containers.list(all=True, filters={"network": str(created.name)}):
            container.remove(force=True, v=True)
        created.remove()


def test_the_load_balancer_loads_its_configuration_while_dns_does_not_answer(network: Any) -> None:
    containers = harness.client().containers
    image = site_images.images_in_use()["loadBalancer"]
    silent = containers.run(
        image,
        ["bash", "-c", f"echo '{SILENT}' > /tmp/silent.cfg && exec haproxy -f /tmp/silent.cfg"],
        user="0",
        network=network.name,
        detach=True,
    )
    silent.reload()
    balancer = containers.run(
        image,
        list(haproxy_config.START_COMMAND),
        network=network.name,
        dns=[silent.attrs["NetworkSettings"]["Networks"][network.name]["IPAddress"]],
        volumes=[haproxy_config.FOLDER],
        detach=True,
    )
    (config,) = platform.plan(default_settings.prod(), Catalogue(streams=())).haproxy_configs.values()
    wanted = {
        "container": balancer.name,
        "dockerHost": "",
        "path": haproxy_config.FILE,
        "config": config.text,
        "version": config.version,
        "versionUrl": f"http://127.0.0.1:{ports.STATISTICS}{haproxy_config.VERSION_PATH}",
    }

    result = LoadBalancerConfigProvider().create(wanted)

    assert result.id == balancer.name
    assert b"kafka-2" in silent.logs(), "somebody was asked"
