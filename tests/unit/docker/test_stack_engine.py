"""Which Docker engine is a stack's own, and when another one is refused."""

from contextlib import nullcontext
from dataclasses import replace
from types import SimpleNamespace

import pulumi
import pytest

from messaging.components.dynamic.engine_guard import EngineGuardProvider
from messaging.components.dynamic.provider import Refusal
from messaging.conventions.naming import Owner
from messaging.docker import stack_engine
from messaging.docker.stack_engine import EngineMatch, StackEngine
from messaging.wrapper.docker_check import engines_in

ENGINE = StackEngine(owner=Owner(project="messaging", stack="prod", instance=""), id="one", network_id="net")


@pytest.mark.parametrize(
    ("engine_id", "networks", "has_objects", "finding"),
    [
        pytest.param("one", [], False, EngineMatch.OWN, id="everything was removed by hand"),
        pytest.param("two", ["net"], True, EngineMatch.OWN, id="a new id on the old data"),
        pytest.param("two", [], True, EngineMatch.OWN, id="a new id, and only volumes are left"),
        pytest.param("two", [], False, EngineMatch.EMPTY, id="another engine"),
        pytest.param("two", ["other"], True, EngineMatch.NAMESAKE, id="a colleague's own stack"),
    ],
)
def test_engine_is_recognized_by_its_id_or_by_the_stacks_objects(engine_id, networks, has_objects, finding):
    assert ENGINE.judge(engine_id, networks, has_objects=has_objects) is finding


@pytest.mark.parametrize(
    ("address", "first", "second", "refused"),
    [
        pytest.param("ssh://b", EngineMatch.OWN, EngineMatch.EMPTY, 0, id="a replaced machine"),
        pytest.param("ssh://b", EngineMatch.EMPTY, EngineMatch.EMPTY, 2, id="another network"),
        pytest.param("ssh://b", EngineMatch.OWN, EngineMatch.NAMESAKE, 1, id="another stack's machine"),
        pytest.param(
            "unix:///run/docker.sock", EngineMatch.OWN, EngineMatch.EMPTY, 1, id="the operator's laptop"
        ),
    ],
)
def test_empty_host_is_accepted_only_if_it_is_remote_and_another_host_is_the_stacks_own(
    address, first, second, refused
):
    findings = {
        replace(ENGINE, host="a", address="ssh://a"): first,
        replace(ENGINE, host="b", address=address): second,
    }

    assert len(stack_engine.refusals(findings)) == refused


@pytest.mark.parametrize(("lost", "refused"), [("prod", 0), ("dev", 1), ("1", 1)])
def test_empty_engine_is_accepted_only_if_the_lost_engine_variable_names_the_stack(
    monkeypatch, lost, refused
):
    monkeypatch.setenv("MESSAGING_LOST_ENGINE", lost)

    assert len(stack_engine.refusals({ENGINE: EngineMatch.EMPTY})) == refused


def test_an_engine_that_does_not_answer_is_refused_only_on_request():
    silent = [replace(ENGINE, address="context-not-found://gone")]

    assert stack_engine.check(silent, must_answer=False) == []
    assert len(stack_engine.check(silent, must_answer=True)) == 1


def test_an_empty_clone_with_the_same_id_is_another_engine(monkeypatch):
    information = {"ID": "one", "Name": "first", "DockerRootDir": "/var/lib/docker"}
    client = SimpleNamespace(
        info=lambda: information,
        networks=lambda **_: [],
        containers=lambda **_: [],
        volumes=lambda _: {"Volumes": []},
    )
    for module in ("messaging.docker.stack_engine", "messaging.components.dynamic.preflight_facts"):
        monkeypatch.setattr(f"{module}.connected", lambda _: nullcontext(client))
    claim = {"project": "messaging", "stack": "prod", "instance": "", "engine": "one"}
    guard = (
        EngineGuardProvider()
        .create(claim | {"hosts": [{"host": "", "dockerHost": "", "network": "net"}]})
        .outs
    )
    state = [
        {"type": "pulumi-python:dynamic/messaging:Preflight", "inputs": claim},
        {"type": "pulumi-python:dynamic/messaging:EngineGuard", "outputs": guard},
        {"type": "pulumi:providers:docker", "urn": "provider"},
        {"type": "docker:index/network:Network", "provider": "provider::1", "id": "net"},
    ]
    EngineGuardProvider().delete("id", guard)

    information["Name"] = "clone"

    assert [engine.look() for engine in engines_in(state)] == [EngineMatch.EMPTY]
    with pytest.raises(Refusal, match="another Docker engine"):
        EngineGuardProvider().delete("id", guard)


def test_a_network_that_a_preview_would_replace_is_no_sign_of_another_stack(monkeypatch):
    client = SimpleNamespace(
        info=lambda: {"ID": "one"},
        networks=lambda **_: [{"Id": "net"}],
        containers=lambda **_: [],
        volumes=lambda _: {"Volumes": []},
    )
    monkeypatch.setattr("messaging.docker.stack_engine.connected", lambda _: nullcontext(client))
    owner = {"project": "messaging", "stack": "prod", "instance": ""}

    def refusals(network):
        hosts = [{"host": "", "dockerHost": "", "network": network}]
        return EngineGuardProvider().check(owner, owner | {"hosts": hosts}).failures

    assert refusals("another")
    assert not refusals(pulumi.UNKNOWN)
