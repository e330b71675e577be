"""A broker leaves the cluster only when it has no replica."""

from contextlib import nullcontext
from unittest.mock import Mock

import pytest

from messaging.cluster.roll import NodeContainer
from messaging.components.dynamic import scaling
from messaging.components.dynamic.provider import Refusal
from messaging.components.dynamic.scaling import BrokerDrainProvider
from messaging.kafka import cluster
from messaging.kafka.model import Broker, Partition, Quorum, View
from messaging.kafka.protocol import Address, NodeError
from messaging.operations.rebalance import moves
from messaging.stack.containers import KafkaNodes

IDS = {f"kafka-{number}": number for number in (1, 2, 3, 4)}


class Brokers:
    """Four brokers with one partition, and their Docker engine."""

    def __init__(self):
        self.running = set(IDS)
        self.replicas = (1, 4)
        self.calls = []

    def deployed(self, *_):
        containers = {
            name: NodeContainer(
                state="running" if name in self.running else "exited",
                built_from="",
                advertised=Address(host=name, port=9092),
            )
            for name in IDS
        }
        return scaling._Deployed(KafkaNodes(ids=IDS, containers=containers), dict.fromkeys(IDS, ""))

    def read_view(self, _address):
        partition = Partition(
            topic="orders", number=0, leader=1, replicas=self.replicas, in_sync=self.replicas, min_in_sync=1
        )
        brokers = tuple(Broker(id=IDS[name], rack=None) for name in self.running)
        return View(cluster_id="c", brokers=brokers, partitions=(partition,))

    def check_cluster_id(self, _address, cluster_id):
        if cluster_id != "c":
            raise NodeError("it belongs to another cluster")

    def move(self, *_, **__):
        self.calls.append("move")
        self.replicas = (1, 2)

    def stop(self, name, timeout):
        self.calls.append("stop")
        self.running.discard(name)

    def start(self, name):
        self.calls.append("start")
        self.running.add(name)


@pytest.fixture(autouse=True)
def brokers(monkeypatch):
    brokers = Brokers()
    monkeypatch.setattr(scaling, "_deployed", brokers.deployed)
    monkeypatch.setattr(scaling, "connected", lambda _: nullcontext(brokers))
    monkeypatch.setattr(moves, "carry_out", brokers.move)
    monkeypatch.setattr(cluster, "read_view", brokers.read_view)
    monkeypatch.setattr(cluster, "check_cluster_id", brokers.check_cluster_id)
    monkeypatch.setattr(cluster, "quorum", lambda _: Quorum(leader_id=1, voters={1: 0, 2: 0, 3: 0}))
    monkeypatch.setattr(cluster, "unregister", lambda *_: brokers.calls.append("unregister"))
    return brokers


def inputs(count, **changes):
    nodes = [{"id": number, "name": name, "dockerHost": ""} for name, number in IDS.items()][:count]
    return {
        "count": count,
        "nodes": nodes,
        "clusterId": "c",
        "moves": True,
        "rate": 1,
        "timeoutSeconds": 1,
    } | changes


def drain(count=3, **changes):
    BrokerDrainProvider().apply(inputs(4), inputs(count, **changes))


def test_drain_moves_replicas_before_it_stops_the_broker(brokers):
    drain()

    assert brokers.calls == ["move", "stop", "unregister"]


@pytest.mark.parametrize(
    ("changes", "reason"), [({"count": 2}, "is a controller"), ({"clusterId": "d"}, "another cluster")]
)
def test_drain_of_a_controller_or_another_cluster_changes_nothing(brokers, changes, reason):
    with pytest.raises(Refusal, match=reason):
        drain(**changes)

    assert brokers.calls == []


def test_drain_never_stops_a_broker_that_still_has_replicas(brokers, monkeypatch):
    monkeypatch.setattr(moves, "carry_out", Mock(return_value=[]))

    with pytest.raises(Refusal, match="kafka-4 cannot be removed"):
        drain()

    assert brokers.calls == []


def test_drain_starts_and_empties_a_broker_that_got_a_replica_while_it_stopped(brokers):
    def stop_with_a_new_replica(name, timeout):
        del brokers.stop
        brokers.replicas = (4,)
        brokers.stop(name, timeout)

    brokers.stop = stop_with_a_new_replica

    drain()

    assert brokers.calls[3:] == ["start", "move", "stop", "unregister"]


def test_drain_does_not_unregister_a_broker_that_keeps_running(brokers):
    brokers.stop = Mock()

    with pytest.raises(Refusal, match="still runs"):
        drain()

    assert "unregister" not in brokers.calls


def test_preview_refuses_a_broker_removal_if_kafka_is_unreachable(monkeypatch):
    monkeypatch.setattr(cluster, "read_view", Mock(side_effect=NodeError("timed out")))

    failures = BrokerDrainProvider().check(inputs(4), inputs(3)).failures

    assert ["while Kafka does not answer" in failure.reason for failure in failures] == [True]


def test_drain_runs_again_if_the_drained_broker_was_started(brokers):
    drain()
    assert not BrokerDrainProvider().diff("drain", inputs(3), inputs(3)).changes

    brokers.start("kafka-4")

    assert BrokerDrainProvider().diff("drain", inputs(3), inputs(3)).changes


def test_drained_broker_is_started_if_the_broker_count_is_raised_again(brokers):
    drain()

    BrokerDrainProvider().apply(inputs(3), inputs(4))

    assert "kafka-4" in brokers.running
