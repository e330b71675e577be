"""Stacks on several Docker hosts: each object is found, stopped, removed and made again where it is."""

import json
import re
import threading
import time
from contextlib import contextmanager

import pytest
from typer.testing import CliRunner

from messaging.cli import main
from messaging.cluster.roll import Verdict
from messaging.docker.docker_engine import NoAnswerError
from messaging.errors import CommandError, MessagingError
from messaging.kafka import cluster
from messaging.kafka.model import Quorum
from messaging.kafka.protocol import NodeError
from messaging.operations import maintenance, maintenance_plan
from messaging.operations.health import services
from messaging.operations.health.diagnosis import diagnose
from messaging.operations.repair import lost_hosts
from messaging.stack import Stack, engines
from messaging.stack.containers import StackContainers
from messaging.stack.state_file import find_project
from tests.fakes.docker_containers import STOPPED, FakeDocker
from tests.fakes.lost_kafka import Kafka
from tests.fakes.pulumi_cli import CONTAINER, DYNAMIC, VOLUME, docker, resource
from tests.support.repairs import names, repair_containers

PLACES = {"a": "ssh://a", "b": "ssh://b", "c": "ssh://c"}


def of_host(name, *resources):
    """Returns the resources of one host, as a state has them."""
    component = f"urn:docker-{name}"
    provider = f"urn:provider-{name}"
    claim = resource(f"{DYNAMIC}:Preflight", f"check-{name}", host=name, dockerHost=PLACES[name], engine=name)
    files = {"volume": "names", "dockerHost": PLACES[name], "files": {}}
    return [
        claim | {"parent": component},
        resource(f"{DYNAMIC}:HostNames", f"names-{name}", **files) | {"parent": component},
        resource("pulumi:providers:docker", f"provider-{name}") | {"parent": component},
        *(entry | {"provider": f"{provider}::id", "urn": f"{entry['urn']}-{name}"} for entry in resources),
    ]


class Machines:
    """Three hosts with a broker each; the first one has a page, too."""

    def __init__(self):
        self.engines = {name: FakeDocker() for name in PLACES}
        self.silent = set()
        self.calls = []
        for number, (name, engine) in enumerate(self.engines.items(), 1):
            engine.roles = {}
            engine.states = {}
            engine.calls = self.calls
            engine.volume_names = [f"kafka-{number}-data", "names"]
            engine.network_names = ["network"]
            engine.have(f"kafka-{number}", "broker")
            engine.info = lambda name=name: {"ID": name}
        self.engines["a"].have("page", "ui")

    @contextmanager
    def connected(self, address):
        name = next(name for name, place in PLACES.items() if place == address)
        if name in self.silent:
            raise NoAnswerError("no route")
        yield self.engines[name]

    def lose(self, name):
        """Replaces a host by an empty machine."""
        engine = self.engines[name]
        engine.roles = {}
        engine.states = {}
        engine.volume_names = []
        engine.network_names = []
        engine.info = lambda: {"ID": "another"}


@pytest.fixture
def machines(project, pulumi, monkeypatch):
    fake = Machines()
    monkeypatch.setattr(engines, "connected", fake.connected)
    wanted = json.dumps({name: {"docker": place} for name, place in PLACES.items()})
    (project.folder / "Pulumi.dev.yaml").write_text(f"config:\n  messaging:hosts: {wanted}\n")
    brokers = {str(number): f"kafka-{number}" for number in (1, 2, 3)}
    voters = [f"{number}@{name}:9093" for number, name in brokers.items()]
    pulumi.knows(
        *(
            entry
            for number, name in enumerate(PLACES, 1)
            for entry in of_host(
                name,
                docker(CONTAINER, f"kafka-{number}", "broker"),
                docker(VOLUME, f"kafka-{number}-data", "data"),
                docker(VOLUME, "names", "names"),
            )
        ),
        resource(f"{DYNAMIC}:ClusterIdentity", "identity", brokers=brokers, voters=voters),
        resource(f"{DYNAMIC}:ClusterReady", "ready"),
    )
    return fake


@pytest.fixture
def silent_kafka(monkeypatch):
    def silence(*_, **__):
        raise NodeError("silence")

    monkeypatch.setattr(StackContainers, "nodes", silence)


def stack():
    return Stack(find_project(), "dev")


def run(*arguments):
    return CliRunner().invoke(main.app, arguments)


def test_host_addresses_come_from_the_state_or_without_one_from_the_settings(project, pulumi, machines):
    def addresses():
        stack = Stack(project.folder, "dev")
        return engines.addresses(stack, stack.resources)

    settings = project.folder / "Pulumi.dev.yaml"
    assert addresses() == PLACES
    settings.write_text("config:\n  messaging:hosts: {a: {docker: 'ssh://new'}, d: {docker: 'ssh://d'}}\n")
    assert addresses() == PLACES

    (pulumi.folder / "state").unlink()
    assert addresses() == {"a": "ssh://new", "d": "ssh://d"}
    settings.write_text("config:\n  messaging:hosts: {a: {docker: 'ssh://new'}}\n")
    assert addresses() == {"": "ssh://new"}


@pytest.mark.usefixtures("silent_kafka")
def test_stop_stops_services_before_the_brokers_of_all_hosts(machines):
    result = json.loads(run("stop", "--output=json").stdout)

    assert result["stopped"][0] == "page"
    assert {*result["stopped"][1:]} == {"kafka-1", "kafka-2", "kafka-3"}
    calls = [name for _, name, _ in machines.calls]
    # The last two brokers stop together, in either order.
    assert (calls[:2], sorted(calls[2:])) == (result["stopped"][:2], sorted(result["stopped"][2:]))


@pytest.mark.usefixtures("silent_kafka")
def test_stop_with_an_unreachable_host_stops_the_others_and_names_it(machines):
    machines.silent = {"b"}

    result = run("stop", "--output=json")

    assert isinstance(result.exception, MessagingError)
    assert "host b does not answer: no route" in str(result.exception)
    assert {*json.loads(result.stdout)["stopped"]} == {"page", "kafka-1", "kafka-3"}
    with pytest.raises(CommandError, match="host b does not answer"), stack().containers():
        pass


@pytest.mark.parametrize(("host", "reason"), [("b", "host b does not answer"), ("d", "There are: a, c, b")])
@pytest.mark.parametrize("command", ["stop", "start"])
def test_stop_and_start_refuse_an_unreachable_or_unknown_host(machines, command, host, reason):
    machines.silent = {"b"}

    assert reason in str(run(command, "--host", host).exception)
    assert machines.calls == []


def test_reclaim_removes_a_moved_nodes_volume_only_on_its_old_host(machines):
    machines.engines["a"].volume_names.append("kafka-2-data")

    left_over = json.loads(run("reclaim", "--volumes", "--output=json").stdout)["leftOver"]
    assert {"kind": "volume", "name": "kafka-2-data", "host": "a"} in left_over
    assert {item["kind"] for item in left_over} == {"container", "network", "volume"}, (
        "the page and the networks"
    )

    run("reclaim", "--volumes", "--yes", "--output=json")
    assert machines.calls.count(("remove volume", "kafka-2-data")) == 1
    assert ("remove volume", "kafka-1-data") not in machines.calls


@pytest.mark.parametrize("hangs", [False, True])
def test_a_host_that_does_not_answer_makes_only_its_own_nodes_unknown(machines, hangs):
    ended = threading.Event()
    started = time.monotonic()
    if hangs:
        machines.engines["b"].containers = lambda **_: ended.wait(60) and []
    else:
        machines.silent = {"b"}

    diagnosis = diagnose(stack(), seconds=3)
    waited = time.monotonic() - started
    ended.set()

    assert waited < 30
    assert (diagnosis.findings[0].kind, diagnosis.findings[0].subject, diagnosis.findings[0].cure) == (
        "host",
        "b",
        "",
    )
    states = {node["name"]: node["container"] for node in diagnosis.plain()["nodes"]}
    assert states == {"kafka-1": "running", "kafka-2": "unknown", "kafka-3": "running"}
    assert {"name": "b", "answers": False} in diagnosis.plain()["hosts"]


def test_the_advice_for_a_slow_host_is_a_longer_timeout_than_the_one_that_ran_out(machines, monkeypatch):
    monkeypatch.setattr(services, "_LEAST_ADVISED_SECONDS", 1)  # so that the test need not wait that long
    ended = threading.Event()
    machines.engines["b"].containers = lambda **_: ended.wait(60) and []
    left_after_a_slow_start = 3

    diagnosis = diagnose(stack(), seconds=left_after_a_slow_start)
    ended.set()

    advised = int(re.search(r"--timeout (\d+)", diagnosis.findings[0].text)[1])
    assert 2 * left_after_a_slow_start < advised <= 4 * left_after_a_slow_start


@pytest.fixture
def kafka(machines, monkeypatch):
    """The cluster as it answers after host b is lost."""
    kafka = Kafka(monkeypatch, 1, 3)
    kafka.have("readings", 1, 2, 3, in_sync=(1, 3))
    quorum = Quorum(leader_id=1, voters={1: 9000, 2: 0, 3: 9000})
    monkeypatch.setattr(cluster, "quorum", lambda _: quorum)
    return kafka


def repair():
    with stack().containers(partly=True) as host:
        return repair_containers(host)


def test_repair_recreates_all_objects_of_a_host_that_was_replaced_by_an_empty_machine(
    machines, pulumi, kafka
):
    machines.lose("b")

    recreate = repair()[-1]

    assert [(item.name, item.host) for item in recreate.items] == [
        ("kafka-2", "b"),
        ("kafka-2-data", "b"),
        ("names", "b"),
    ]
    preview, refresh, update = pulumi.commands
    assert preview == "preview --json --replace urn:check-b --replace urn:names-b --stack dev"
    targets = "--target urn:kafka-2-b --target urn:kafka-2-data-b --target urn:names-b"
    assert refresh == f"refresh --yes --skip-preview {targets} --stack dev"
    assert "--replace urn:check-b --replace urn:names-b" in update


def test_repair_starts_no_empty_controller_until_a_majority_has_all_metadata(
    machines, pulumi, kafka, monkeypatch
):
    machines.lose("b")
    monkeypatch.setattr(lost_hosts, "HEALTHY_SECONDS", 0.0)
    behind = Quorum(leader_id=1, voters={1: 9000, 2: 0, 3: 0})
    monkeypatch.setattr(cluster, "quorum", lambda _: behind)

    with pytest.raises(CommandError, match="kafka-1, kafka-3 must have all metadata"):
        repair()
    assert pulumi.verbs == ["preview"]

    machines.silent = {"c"}
    with pytest.raises(CommandError, match=r"once all hosts answer.*host c does not answer"):
        repair()
    machines.silent = set()
    machines.lose("c")
    with pytest.raises(CommandError, match="--accept-loss"):
        repair()
    assert pulumi.verbs == ["preview"]


@pytest.mark.usefixtures("silent_kafka")
def test_repair_removes_a_killed_runs_network_only_on_its_own_host(machines, pulumi):
    network = docker("docker:index/network:Network", "network", "network")
    state = [resource for name in PLACES for resource in of_host(name)]
    pulumi.knows(*state, pending=[network | {"provider": "urn:provider-c::id"}])

    with stack().containers() as host:
        assert [names(step) for step in repair_containers(host)] == [["network"]]

    assert machines.calls == [("remove network", "network")]


def test_kafkas_tools_run_on_the_host_of_the_broker(machines, monkeypatch):
    outputs = {"bootstrapServers": "10.0.0.1:9092"}
    monkeypatch.setattr(Stack, "outputs", outputs)
    with (find_project() / "Pulumi.dev.yaml").open("a") as settings:
        settings.write("  messaging:environment: dev\n")

    assert "docker -H ssh://a exec kafka-1 " in run("client-config", "--for", "kafka-tools").stdout


def test_a_dry_run_of_stopping_a_host_is_refused_if_the_gate_refuses(machines, monkeypatch):
    def gate(names, *_, **__):
        return Verdict(passes=False, reasons=(f"clients need {', '.join(names)}",))

    monkeypatch.setattr(maintenance_plan, "may_stop", gate)
    monkeypatch.setattr(maintenance.NodeWatcher, "look", lambda _: ([], {}))
    monkeypatch.setattr(maintenance.ProgressTimeout, "is_over", lambda *_: True)

    result = run("stop", "--host", "a", "--dry-run")

    assert "clients need kafka-1" in str(result.exception)
    assert machines.calls == []


def test_a_dry_run_of_starting_one_host_of_a_stopped_cluster_is_refused(machines):
    for engine in machines.engines.values():
        engine.states = dict.fromkeys(engine.states, STOPPED)

    result = run("start", "--host", "b", "--dry-run")

    assert "one host alone cannot start" in str(result.exception)
    assert machines.calls == []
