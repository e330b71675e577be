"""Tests adding and removing brokers: changed containers, retained volumes, moves and refusals."""

import json
import time

import pytest

from messaging.cluster.roll import NodeContainer
from messaging.components.dynamic import scaling
from messaging.components.dynamic.identity import RETAINED, TO_RETAIN, ClusterIdentityProvider
from messaging.components.dynamic.provider import Refusal
from messaging.components.dynamic.scaling import LAST_CHANGE, BrokerDrainProvider, RebalanceProvider
from messaging.components.plan import platform
from messaging.components.plan.blueprint import arguments
from messaging.kafka import cluster
from messaging.kafka.model import NO_LEADER, Broker, Partition, Quorum, View
from messaging.kafka.protocol import Address, NodeError
from messaging.stack.containers import KafkaNodes
from messaging.streams.model import Catalogue
from tests.support.default_settings import HOSTS, PRODUCTION


@pytest.mark.parametrize("more", [{}, {"hosts": HOSTS, "security": {"profile": "tls+scram"}}])
def test_more_brokers_change_no_other_container(load, more):
    def containers(brokers):
        settings = load(**PRODUCTION | more, cluster={"brokers": brokers})
        planned = platform.plan(settings, Catalogue(streams=()))
        return {blueprint.name: arguments(blueprint, settings.owner) for blueprint in planned.containers}

    three = containers(3)
    five = containers(5)

    assert five.keys() - three.keys() == {"kafka-4", "kafka-5"}
    assert {name: five[name] for name in three} == three


def test_only_the_volumes_of_brokers_that_may_leave_are_retained(configure, recording_engine):
    values = PRODUCTION | {"cluster": {"brokers": 4}}
    configure({key: value if isinstance(value, str) else json.dumps(value) for key, value in values.items()})
    engine = recording_engine("prod")

    engine.run_project()

    lasting = engine.named("kafka-3-data")
    leaving = engine.of_type("volume:Volume")
    (leaving,) = (volume for volume in leaving if volume.name == "kafka-4-data")
    assert lasting.options["protect"]
    assert leaving.options["retainOnDelete"]
    assert not leaving.options.get("protect")
    assert engine.named("kafka-kept-volumes").inputs["firstBroker"] == 4
    assert "kafka-drain" in engine.named("load-balancer-container").depends_on()
    assert "kafka-rebalance" in engine.named("kafka-provider").depends_on()


def identity(brokers, **more):
    names = {str(number): f"kafka-{number}" for number in range(1, brokers + 1)}
    data = {name: {"/data": f"{name}-data"} for name in names.values()}
    same = {"clusterId": "c", "voters": [], "imageSource": "local", "kafkaRelease": "4.1"}
    return same | {"topics": {}, "overrides": {}, "brokers": names, "data": data} | more


def test_the_volume_of_an_earlier_release_is_declared_for_one_more_update():
    check = ClusterIdentityProvider().check

    first = check(identity(4), identity(3)).inputs

    assert first[TO_RETAIN] == {"4": "kafka-4-data"}
    assert check(first, identity(3)).inputs[TO_RETAIN] == {}
    assert TO_RETAIN not in check(identity(4, **{RETAINED: ["4"]}), identity(3)).inputs


def inputs(count, **more):
    nodes = [
        {"id": number, "name": f"kafka-{number}", "host": "h", "port": number, "rack": "", "dockerHost": ""}
        for number in range(1, count + 1)
    ]
    return {
        "count": count,
        "nodes": nodes,
        "clusterId": "c",
        "stackName": "prod",
        "moves": True,
        "rate": 1,
    } | more


@pytest.fixture
def replica_sets(monkeypatch):
    """Fakes four running brokers with three voters. A test adds each partition's replicas to the list."""
    ids = {f"kafka-{number}": number for number in (1, 2, 3, 4)}
    containers = {
        name: NodeContainer(state="running", built_from="", advertised=Address(host="h", port=number))
        for name, number in ids.items()
    }
    deployed = scaling._Deployed(KafkaNodes(ids=ids, containers=containers), dict.fromkeys(ids, ""))
    brokers = tuple(Broker(id=number, rack=None) for number in ids.values())
    replicas = []

    def read_view(_):
        partitions = (
            Partition(
                topic="orders", number=number, leader=held[0], replicas=held, in_sync=held, min_in_sync=1
            )
            for number, held in enumerate(replicas)
        )
        return View(cluster_id="c", brokers=brokers, partitions=tuple(partitions))

    monkeypatch.setattr(scaling, "_deployed", lambda *_: deployed)
    monkeypatch.setattr(cluster, "read_view", read_view)
    monkeypatch.setattr(cluster, "check_cluster_id", lambda *_: None)
    monkeypatch.setattr(cluster, "reassignments", lambda _: {})
    monkeypatch.setattr(cluster, "quorum", lambda _: Quorum(leader_id=1, voters={1: 0, 2: 0, 3: 0}))
    monkeypatch.setattr(cluster, "configuration", lambda *_, **__: {"1": {cluster.COPIES: "3"}})
    monkeypatch.setattr(cluster, "log_sizes", lambda _: {("orders", 0): 2048})
    return replicas


@pytest.mark.parametrize("olds", [{}, inputs(4)], ids=["earlier release", "this release"])
def test_preview_of_a_drain_reports_the_partitions_and_bytes_to_move(replica_sets, capsys, olds):
    replica_sets += [(1, 2, 4), (2, 3, 1)]

    assert not BrokerDrainProvider().check(olds, inputs(3)).failures
    assert "1 partition (2.0 KiB)" in capsys.readouterr().out


@pytest.mark.parametrize(
    ("replicas", "news", "words"),
    [
        ((1, 2, 3, 4), inputs(3), "Keep 4 brokers"),
        ((1, 2), inputs(2), "kafka-3 is a controller"),
        ((1, 4), inputs(3, moves=False), "`messaging rebalance --without kafka-4 --execute --stack prod`"),
    ],
)
def test_preview_refuses_an_impossible_removal_of_brokers(replica_sets, replicas, news, words):
    replica_sets.append(replicas)

    (failure,) = BrokerDrainProvider().check(inputs(4), news).failures

    assert words in failure.reason


@pytest.mark.parametrize(
    ("rebalanced", "counts", "moves"),
    [(False, [4], False), (False, [5], True), (True, [4], False), (True, [5], True), (True, [3, 4], True)],
)
def test_replicas_move_to_new_brokers_only_after_the_number_has_changed(
    replica_sets, capsys, rebalanced, counts, moves
):
    """Without `rebalanced`, the state is an earlier release's. All updates but the last are interrupted."""
    replica_sets.append((1, 2, 3))
    drained = olds = BrokerDrainProvider().check({}, inputs(4)).inputs if rebalanced else {}
    for count in counts:
        drained = BrokerDrainProvider().check(drained, inputs(count)).inputs

    RebalanceProvider().check(olds, inputs(counts[-1], **{LAST_CHANGE: drained[LAST_CHANGE]}))

    assert ("to fill" in capsys.readouterr().out) == moves


@pytest.fixture
def retire_errors(replica_sets, monkeypatch):
    """For each error in this list, one attempt to retire a broker fails."""
    errors = []

    def retire(*_):
        if errors:
            raise errors.pop()
        return True

    monkeypatch.setattr(scaling, "_retire", retire)
    monkeypatch.setattr(time, "sleep", lambda _: None)
    return errors


def test_drain_resumes_after_kafka_did_not_answer(retire_errors):
    retire_errors += [NodeError("h:1 does not answer")] * 2

    BrokerDrainProvider().apply(inputs(4), inputs(3, moves=False, timeoutSeconds=5))

    assert retire_errors == []


@pytest.mark.parametrize(("leader", "left"), [(1, 4), (NO_LEADER, 8)], ids=["again and again", "no quorum"])
def test_drain_gives_up_with_advice_if_kafka_does_not_recover(retire_errors, monkeypatch, leader, left):
    monkeypatch.setattr(cluster, "quorum", lambda _: Quorum(leader_id=leader, voters={1: 0, 2: 0, 3: 0}))
    retire_errors += [NodeError("h:1 does not answer")] * 9

    with pytest.raises(Refusal, match=r"h:1 does not answer.*messaging health"):
        BrokerDrainProvider().apply(inputs(4), inputs(3, moves=False, timeoutSeconds=0))

    assert len(retire_errors) == left
