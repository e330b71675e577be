"""What the providers of gates and checks refuse, from their inputs and the cluster's answers."""

import json
from dataclasses import replace
from unittest.mock import Mock

import pytest
from pulumi.runtime import rpc

from messaging.cluster import observe, roll
from messaging.cluster.roll import NodeContainer, NodeFacts
from messaging.components.dynamic import broker_gate, broker_guard, canary_report, gate
from messaging.components.dynamic.broker_gate import BrokerGateProvider
from messaging.components.dynamic.engine_guard import EngineGuardProvider
from messaging.components.dynamic.identity import ClusterIdentityProvider
from messaging.components.dynamic.provider import FROM_SITE, IN_STATE, Refusal
from messaging.components.dynamic.topics import refusals
from messaging.config import site
from messaging.config.keys import DEDICATED
from messaging.docker import stack_engine
from messaging.docker.docker_engine import NoAnswerError
from messaging.kafka import cluster, wanted_topics
from messaging.kafka.model import Broker, Partition, Quorum, View
from messaging.kafka.protocol import NodeError
from tests.fakes import docker_api
from tests.fakes.topic_sizes import existing
from tests.support.default_settings import IMAGES, PRODUCTION_IMAGES

RUNNING = NodeContainer(state="running", built_from="old")
MISSING = NodeContainer(state=roll.MISSING, built_from="")
QUORUM = Quorum(leader_id=1, voters={1: 0, 2: 0, 3: 0})


def inputs(host="localhost", wanted="new", **changes):
    """The gate of the second of three nodes."""
    shared = {"host": host, "port": 1, "broker": True, "voter": True, "wanted": wanted, "cpus": 0}
    return {
        "node": "kafka-2",
        "nodes": [{"id": number, "name": f"kafka-{number}", **shared} for number in (1, 2, 3)],
        "previous": ["first"],
        "settings": {"image": "i:1"},
        "dockerHost": "new-host",
        "clusterId": "c",
        "timeoutSeconds": 2,
    } | changes


def view(replicas=(1, 2, 3), in_sync=(1, 2, 3)):
    partition = Partition(
        topic="orders", number=0, leader=in_sync[0], replicas=replicas, in_sync=in_sync, min_in_sync=2
    )
    brokers = tuple(Broker(id=number, rack=None) for number in (1, 2, 3))
    return View(cluster_id="c", brokers=brokers, partitions=(partition,))


@pytest.fixture
def answer(monkeypatch):
    """Sets the view of all nodes, and the container of kafka-2 with its engine."""
    monkeypatch.setattr(canary_report, "_began", {})
    monkeypatch.setattr(broker_gate, "_checked", {})
    monkeypatch.setattr(broker_gate, "cleared", set())
    monkeypatch.setattr(observe, "bytes_behind", lambda *_: 0)

    def arrange(cluster_view, own=RUNNING, engine="new-host"):
        def containers(engines):
            on_engine = own if engine in engines.get("kafka-2", ()) else MISSING
            return {name: on_engine if name == "kafka-2" else RUNNING for name in engines}

        def facts(_addresses, containers, *_, **__):
            return {
                name: NodeFacts(container=containers[name], view=cluster_view, quorum=QUORUM)
                for name in containers
            }

        monkeypatch.setattr(observe, "containers", containers)
        monkeypatch.setattr(observe, "facts", facts)

    return arrange


@pytest.mark.parametrize("changes", [{}, {"movesFrom": "old-host"}], ids=["restart", "move"])
def test_gate_passes_only_while_the_others_are_in_sync(answer, changes):
    answer(view())
    BrokerGateProvider().apply(inputs(), inputs(**changes))

    answer(view(in_sync=(1, 2)))
    with pytest.raises(Refusal, match="orders-0 is at its minimum"):
        BrokerGateProvider().apply(inputs(), inputs(**changes))


@pytest.mark.parametrize(
    ("replicas", "reason"), [((2,), "the only replica of orders-0"), ((2, 3), "in sync on no other broker")]
)
def test_move_of_a_stopped_broker_with_the_only_complete_replica_is_refused(answer, replicas, reason):
    answer(view(replicas, in_sync=(2,)), own=replace(RUNNING, state="exited"))

    with pytest.raises(Refusal, match=reason):
        BrokerGateProvider().apply(inputs(), inputs(movesFrom="old-host"))


def test_gate_runs_for_a_move_even_if_the_container_stays_the_same(answer, monkeypatch):
    monkeypatch.setattr(broker_gate, "stack_name", lambda: "prod")
    answer(view(), engine="old-host")

    moving = inputs(wanted="old", movesFrom="old-host")

    assert BrokerGateProvider().diff("kafka-2", moving, moving).changes


def test_refresh_after_an_interrupted_move_finds_the_node_on_its_old_host(answer):
    answer(view(), engine="old-host")

    moving = inputs(wanted="old", movesFrom="old-host")

    assert not BrokerGateProvider().diff("kafka-2", moving, moving).changes


def test_restart_is_refused_while_controllers_run_but_no_node_reports_partitions():
    broker = roll.RollNode(id=1, name="kafka-1", broker=True, voter=False, wanted="new")
    controller = roll.RollNode(id=101, name="controller-1", broker=False, voter=True, wanted="old")
    silent = NodeFacts(container=RUNNING, view="timed out", quorum="timed out")

    verdict = roll.decide(broker, [broker, controller], {broker.name: silent, controller.name: silent})

    assert not verdict.passes


def test_gate_does_not_pass_if_neither_the_node_nor_docker_answers():
    nodes = [
        roll.RollNode(id=id_, name=f"kafka-{id_}", broker=True, voter=True, wanted="") for id_ in (1, 2, 3)
    ]
    facts = {node.name: NodeFacts(container=None, view=view(in_sync=(1, 2)), quorum=QUORUM) for node in nodes}
    facts["kafka-2"] = NodeFacts(container=None, view="timed out", quorum="timed out")

    assert not roll.decide(nodes[1], nodes, facts).passes


def test_advertised_host_from_another_machines_site_file_is_refused(answer):
    answer(view())
    news = inputs() | {FROM_SITE: {site.ADVERTISED_HOST: "localhost", "stack": "prod"}}

    failures = BrokerGateProvider().check(inputs(host="kafka.example"), news).failures

    assert [".site.yaml" in failure.reason for failure in failures] == [True]


def test_registrys_topics_are_created_without_a_retention_limit(monkeypatch):
    monkeypatch.setattr(gate, "wait_until_complete", Mock())
    monkeypatch.setattr(cluster, "read_view", lambda _: view())
    monkeypatch.setattr(cluster, "create", Mock())

    gate.ClusterReadyProvider().apply({}, inputs(voters=[1, 2, 3], topics=["orders"]))

    settings = cluster.create.call_args.args[-1]
    assert settings == {"cleanup.policy": "delete", "retention.ms": "-1", "retention.bytes": "-1"}


def test_fewer_partitions_are_refused_even_if_another_cluster_answers_first(monkeypatch):
    def confirm(address, *_, **__):
        if address.host == "foreign":
            raise NodeError("it belongs to another cluster")

    counts = {"foreign": {}, "localhost": {"orders": 6}}
    monkeypatch.setattr(cluster, "check_cluster_id", confirm)
    monkeypatch.setattr(
        wanted_topics, "find", lambda address, *_, **__: existing(address, counts[address.host])
    )
    monkeypatch.setattr(wanted_topics, "refused_topics", Mock(return_value=[]))
    monkeypatch.setattr(wanted_topics, "refused_settings", Mock(return_value=[]))
    news = inputs(partitions={"orders": 3})
    news["nodes"][0]["host"] = "foreign"

    assert ["deleted with its messages" in reason for reason in refusals(news)] == [True]


def stack_on(engine):
    hosts = [{"dockerHost": engine, "network": "ours"}]
    return {"project": "messaging", "stack": "prod", "instance": "", "hosts": hosts, "engines": ["here"]}


def test_update_and_refresh_are_refused_if_docker_has_another_stack_of_the_same_name(socket_folder):
    answers = {"/_ping": b"OK", "/info": {"ID": "elsewhere"}, "/networks": [{"Id": "theirs"}]}

    with docker_api.serve(answers, socket=socket_folder / "socket") as engine:
        assert EngineGuardProvider().check(stack_on(engine), stack_on(engine)).failures
        with pytest.raises(Refusal, match="a different stack of the same name"):
            EngineGuardProvider().read("id", stack_on(engine))


def test_destroy_is_refused_if_the_docker_engine_is_unreachable(monkeypatch):
    monkeypatch.setattr(stack_engine, "connected", Mock(side_effect=NoAnswerError("timed out")))

    with pytest.raises(Refusal, match="nothing was deleted"):
        EngineGuardProvider().delete("id", stack_on("silent"))


def ask_guard(container_id=rpc.UNKNOWN):
    """Calls the guard of kafka-2 as Pulumi does; with an unknown id, before it replaces the container."""
    olds = {"node": "kafka-2", "clusterId": "c"}
    container_id = rpc.deserialize_property(container_id, keep_unknowns=True)
    news = olds | broker_guard.inputs_from(inputs(wanted="old")) | {broker_guard.CONTAINER_ID: container_id}
    return broker_guard.BrokerGuardProvider().diff("kafka-2", olds, news)


def test_guard_refuses_a_replacement_without_a_gate_until_the_others_are_in_sync(answer):
    answer(view(in_sync=(1, 2)))
    assert not ask_guard("same").changes
    with pytest.raises(Refusal, match="messaging restart kafka-2"):
        ask_guard()

    answer(view())
    assert not ask_guard().changes


def test_guard_leaves_the_waiting_only_to_a_gate_that_runs(answer, monkeypatch):
    monkeypatch.setattr(broker_gate, "stack_name", lambda: "prod")
    answer(view(in_sync=(1, 2)))
    BrokerGateProvider().diff("kafka-2", inputs(wanted="old"), inputs(wanted="old"))
    with pytest.raises(Refusal):
        ask_guard()

    BrokerGateProvider().diff("kafka-2", inputs(wanted="old"), inputs())
    ask_guard()


def test_replaced_gate_does_not_unregister_its_broker(answer, monkeypatch):
    answer(view())
    monkeypatch.setattr(cluster, "check_cluster_id", Mock())
    monkeypatch.setattr(cluster, "unregister", Mock())

    BrokerGateProvider().check({}, inputs())
    BrokerGateProvider().delete("kafka-2", inputs())

    cluster.unregister.assert_not_called()


def test_identity_in_the_state_is_not_checked_without_its_old_inputs():
    (failure,) = ClusterIdentityProvider().check({}, {IN_STATE: True}).failures

    assert "--replace" in failure.reason


def test_guard_of_each_broker_and_controller_has_its_container_as_an_input(configure, recording_engine):
    sections = {"images": IMAGES | PRODUCTION_IMAGES, "cluster": {"controllers": DEDICATED}}
    configure({"environment": "prod"} | {key: json.dumps(value) for key, value in sections.items()})
    engine = recording_engine("prod")

    engine.run_project()

    nodes = [node.name for node in engine.of_type(":KafkaNode")]
    assert len(nodes) == 6
    for node in nodes:
        (urn,) = engine.named(f"{node}-guard").options["propertyDependencies"][broker_guard.CONTAINER_ID][
            "urns"
        ]
        assert urn.endswith(f"::{node}-container")
