"""The docker plugin pings its engine when it is configured; a stand-in socket can answer that ping."""

import pytest

from messaging.docker import docker_engine, engine_ping
from messaging.plugins.docker.package import DockerPackage
from messaging.plugins.provider.resource import ProviderError
from tests.support.closed_port import CLOSED_ADDRESS

NOWHERE = "unix:///nowhere/docker.sock"


@pytest.mark.parametrize("config", [{}, {"host": NOWHERE}, {"host": f"tcp://{CLOSED_ADDRESS}"}])
def test_the_plugin_cannot_be_configured_without_an_engine(monkeypatch, config):
    monkeypatch.setenv("DOCKER_HOST", NOWHERE)

    with pytest.raises(ProviderError, match=config.get("host", NOWHERE)):
        DockerPackage().configure(config)


def test_the_plugin_does_not_ping_an_engine_behind_ssh():
    DockerPackage().configure({"host": f"ssh://nobody@{CLOSED_ADDRESS}"})


def test_stand_in_answers_the_plugins_ping_but_no_docker_client():
    with engine_ping.stand_in() as address:
        DockerPackage().configure({"host": address})
        with pytest.raises(docker_engine.NoAnswerError), docker_engine.connected(address):
            pass

    assert engine_ping.is_absent(address, seconds=5)
