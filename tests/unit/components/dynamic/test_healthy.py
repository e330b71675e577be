"""Tests ContainerHealthy, the wait between two containers of a service."""

import pytest

from messaging.components.dynamic import healthy, provider
from messaging.components.dynamic.provider import Refusal
from tests.fakes import docker_api

INPUTS = {"container": "registry-1", "containerId": "1", "dockerHost": ""}


def test_create_polls_until_the_container_is_healthy(monkeypatch):
    answers = iter(["starting", "starting", "healthy"])
    monkeypatch.setattr(healthy, "_state", lambda *_: healthy._State(next(answers)))

    assert healthy.ContainerHealthyProvider().create(INPUTS).id == "registry-1"

    assert next(answers, None) is None


def test_create_fails_if_the_container_stays_unhealthy(monkeypatch):
    monkeypatch.setattr(healthy, "_state", lambda *_: healthy._State("unhealthy"))

    with pytest.raises(Refusal, match=r"registry-1 is unhealthy .*docker logs registry-1"):
        healthy.ContainerHealthyProvider().create(INPUTS)


def test_the_wait_and_its_error_say_that_the_container_has_restarted(monkeypatch):
    details = {"RestartCount": 0, "State": {"Health": {"Status": "unhealthy"}}}
    lines = []

    def show_and_restart(line):
        lines.append(line.partition("): ")[2])
        details["RestartCount"] += 1

    monkeypatch.setattr(provider, "show_status", show_and_restart)
    monkeypatch.setattr(healthy, "PROGRESS_SECONDS", 0)

    with docker_api.serve({"/containers/restarting/json": details}) as host:
        inputs = INPUTS | {"container": "restarting", "dockerHost": host, "timeoutSeconds": 1}
        with pytest.raises(Refusal, match="has restarted 2 times"):
            healthy.ContainerHealthyProvider().create(inputs)

    assert lines == ["it is unhealthy", "it is unhealthy, and has restarted once"]
