"""Stopping, starting and removing a stack's Docker objects: the order, and which ones are left alone."""

import threading
from types import SimpleNamespace

import pytest
from docker.errors import APIError

from messaging.errors import CommandError
from messaging.stack import containers, stop_order
from messaging.stack.containers import StackContainers
from messaging.stack.engines import DockerEngine
from tests.fakes import docker_containers
from tests.fakes.docker_containers import OWNER, PAUSED, STOPPED
from tests.fakes.pulumi_cli import CONTAINER, docker


@pytest.fixture
def engine():
    return docker_containers.FakeDocker()


@pytest.fixture
def on_host(engine, pulumi):
    pulumi.knows(docker(CONTAINER, "kafka-dev", "broker"))
    return StackContainers([DockerEngine(client=engine)], OWNER)


def test_brokers_stop_last_with_their_own_grace_and_start_first(on_host, engine):
    names = ["kafka-ui-dev", "schema-registry-dev", "kafka-dev"]

    assert on_host.stop() == names
    assert on_host.stop() == [], "what is stopped already is left alone"
    on_host.start(names)

    stopped = [("stop", name, "45") for name in names]
    assert engine.calls == stopped + [("start", name) for name in reversed(names)]


@pytest.mark.parametrize(
    ("error", "published", "advice"),
    [
        ("Bind for 127.0.0.1:9092 failed: port is already allocated", 9092, "docker stop other"),
        ("Bind for :::9092 failed: port is already allocated", 9092, "docker stop other"),
        ("listen tcp4 0.0.0.0:9092: bind: address already in use", 80, "ss -ltnp"),
        ("bind host port for 127.0.0.1:9092:172.19.0.2:19092/tcp: address already in use", 80, "ss -ltnp"),
    ],
)
def test_start_names_a_taken_port_and_what_has_it(on_host, engine, error, published, advice):
    def refuse(_):
        raise APIError("500", explanation=f"driver failed programming external connectivity: {error}")

    other = {"Names": ["/other"], "Labels": {}, "Ports": [{"PublicPort": published}]}
    listed = [*engine.containers(), other]
    engine.containers = lambda **_: listed
    engine.start = refuse
    engine.states["kafka-dev"] = STOPPED

    with pytest.raises(CommandError, match=f"kafka-dev .*port 9092 .*{advice}"):
        on_host.start(["kafka-dev"])


@pytest.mark.parametrize("known", [[], [docker(CONTAINER, "kafka-dev", "broker") | {"id": "elsewhere"}]])
@pytest.mark.parametrize(
    "act",
    [
        lambda host: host.stop(),
        lambda host: host.start(["kafka-ui-dev"]),
        lambda host: host.restart(["kafka-dev"]),
    ],
    ids=["stop", "start", "restart"],
)
def test_commands_refuse_containers_of_another_checkout(on_host, engine, pulumi, known, act):
    pulumi.knows(*known)
    engine.states["kafka-ui-dev"] = STOPPED

    with pytest.raises(CommandError, match=r"kafka-dev.*another checkout"):
        act(on_host)

    assert engine.calls == []


@pytest.mark.parametrize(
    ("brokers", "voters", "expected"),
    [("1", 1, ["1"]), ("123", 3, ["1", "23"]), ("12345", 5, ["1", "2", "345"]), ("12", 3, ["12"])],
)
def test_voters_stop_one_by_one_while_a_quorum_remains_then_together(brokers, voters, expected):
    assert ["".join(batch) for batch in stop_order.batches(list(brokers), voters=voters)] == expected


@pytest.mark.parametrize(
    ("leads", "heartbeat", "expected"),
    [
        ({"a": 9, "b": 5}, 0.2, {}),
        ({"a": 9, "b": 5}, 1.0, {"b": 1.0}),
        ({"a": 0, "b": 5}, 0.5, {"a": 0.5}),
        ({"a": 4, "b": 5, "c": 6}, 1.0, {"a": 1.0}),
        ({"a": 0, "b": 5, "c": 0}, 1.0, {"a": 1.0, "c": 1.0}),
        ({"a": 0, "b": 0}, 1.0, {}),
    ],
)
def test_a_voter_that_is_let_go_at_once_waits_for_the_next_heartbeat_of_the_rest(leads, heartbeat, expected):
    assert stop_order.delays(leads, heartbeat=heartbeat) == expected


def test_stop_order_is_non_voters_then_the_busiest_leader_then_the_rest_together(
    on_host, engine, monkeypatch
):
    for name in ("kafka-2", "kafka-3", "kafka-4"):
        engine.have(name, "broker")
    engine.plain_brokers = {"kafka-4"}
    last = threading.Barrier(2)
    stop = engine.stop

    def together(name, timeout):
        if name in {"kafka-2", "kafka-dev"}:
            last.wait(10)
        stop(name, timeout)

    monkeypatch.setattr(engine, "stop", together)
    nodes = SimpleNamespace(leads=lambda: {"kafka-3": 9, "kafka-dev": 2, "kafka-2": 1})
    monkeypatch.setattr(StackContainers, "nodes", lambda _: nodes)
    delays = []
    monkeypatch.setattr(containers, "sleep", delays.append)

    assert on_host.stop()[2:] == ["kafka-4", "kafka-3", "kafka-dev", "kafka-2"]
    assert [seconds for seconds in delays if seconds] == [2.0], "Kafka's default heartbeat is 2 s"


def test_nodes_that_need_each_other_are_all_started_before_any_is_waited_for(on_host, engine, monkeypatch):
    monkeypatch.setattr(containers, "HEALTHY_SECONDS", 0.0)
    for name, role in (("kafka-1", "broker"), ("kafka-controller-1", "controller")):
        engine.have(name, role, STOPPED)
    engine.quorum = {"kafka-1", "kafka-controller-1"}
    engine.states["schema-registry-dev"] = PAUSED

    on_host.start(["schema-registry-dev", "kafka-1", "kafka-controller-1"])

    assert engine.calls == [
        ("start", "kafka-controller-1"),
        ("start", "kafka-1"),
        ("unpause", "schema-registry-dev"),
        ("start", "schema-registry-dev"),
    ]


def test_remove_first_stops_all_containers_with_controllers_last(on_host, engine):
    engine.have("a-controller", "controller")
    engine.have("from-another-version", "exporter")

    on_host.remove(on_host.items())

    names = ["from-another-version", "kafka-ui-dev", "schema-registry-dev", "kafka-dev", "a-controller"]
    assert engine.calls == [
        *(("stop", name, "45") for name in names),
        *(("remove", name, "anonymous volumes True") for name in sorted(names)),
        ("remove network", "iot-platform-dev"),
        ("remove volume", "kafka-dev-data"),
    ]


def test_wait_names_only_the_containers_that_stay_unhealthy(on_host, engine, monkeypatch):
    monkeypatch.setattr(containers, "HEALTHY_SECONDS", 0.0)
    engine.states["kafka-ui-dev"] = STOPPED

    with pytest.raises(
        CommandError, match="kafka-ui-dev is stopped, with exit code 0: docker logs"
    ) as refused:
        on_host.wait_for(["kafka-dev", "kafka-ui-dev"])

    assert "kafka-dev" not in str(refused.value)


def test_containers_of_a_role_that_is_not_known_here_stop_first_and_start_last(on_host, engine):
    engine.have("connect", "kafka-connect")

    assert on_host.stop()[0] == "connect"
    assert list(on_host.states())[-1] == "connect"
    on_host.start(on_host.states())
    assert engine.calls[-1] == ("start", "connect")
