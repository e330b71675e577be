"""What is asked of the brokers, and what a rebalance then plans and does."""

import pytest

from messaging.kafka import cluster
from messaging.kafka.availability import Partition
from messaging.kafka.cluster import Broker, View
from messaging.kafka.protocol import Address
from messaging.kafka.roll import Container
from messaging.operations.rebalance import moves as rebalance
from messaging.stack.containers import KafkaNodes

RATE = {"leader.replication.throttled.rate": "7", "follower.replication.throttled.rate": "7"}


class Brokers:
    """Four brokers with three copies of their offsets."""

    def __init__(self):
        self.usual = ["4", "4", "4", "4"]
        """The copies that each gives a new topic."""
        self.leaders = (1, 1, 1)
        self.moved = []
        self.told = []

    def look(self, _):
        replicas = (1, 2, 3)
        return View(
            cluster_id="",
            brokers=tuple(Broker(id=number, rack=None) for number in (1, 2, 3, 4)),
            partitions=tuple(
                Partition(
                    topic=topic, number=0, leader=leader, replicas=replicas, in_sync=replicas, min_in_sync=2
                )
                for leader, topic in zip(
                    self.leaders, ("__consumer_offsets", "_telemetry", "sensor-data"), strict=True
                )
            ),
        )

    def configuration(self, address, kind, names, **_):
        if kind == cluster.TOPIC:
            return {}
        return {name: {cluster.COPIES: self.usual[address.port - 1]} for name in names}

    def configure(self, _, kind, changes):
        self.told.append((kind, changes))

    def move(self, _, wanted):
        self.moved.append(wanted)


@pytest.fixture
def brokers(monkeypatch):
    """The brokers, instead of a cluster."""
    made = Brokers()
    for name in ("look", "configuration", "configure", "move"):
        monkeypatch.setattr(cluster, name, getattr(made, name))
    monkeypatch.setattr(cluster, "moving", lambda _: {})
    monkeypatch.setattr(KafkaNodes, "anyone", lambda _: Address(host="127.0.0.1", port=1))
    return made


IDS = {f"kafka-{number}": number for number in (1, 2, 3, 4)}
NODES = KafkaNodes(
    ids=IDS,
    containers={
        name: Container(state="running", built_from="", advertised=Address(host="127.0.0.1", port=number))
        for name, number in IDS.items()
    },
)


def grown(moves):
    return {move.name: len(move.after) for move in moves if len(move.after) != len(move.before)}


def test_internal_topics_get_as_many_copies_as_the_brokers_give_a_new_topic(brokers):
    assert grown(rebalance.plan(NODES, [])) == {"__consumer_offsets-0": 4}

    brokers.usual[3] = "3"
    assert grown(rebalance.plan(NODES, [])) == {}, "not all brokers have been told yet"


def test_every_topic_gets_the_copies_that_are_asked_for(brokers):
    moves = rebalance.plan(NODES, [], 4)

    assert grown(moves) == {"__consumer_offsets-0": 4, "_telemetry-0": 4, "sensor-data-0": 4}


def test_what_is_being_moved_counts_with_the_brokers_that_it_goes_to(brokers, monkeypatch):
    under_way = {("sensor-data", 0): (4, 2, 3)}
    monkeypatch.setattr(cluster, "moving", lambda _: under_way)

    assert all(move.before == (4, 2, 3) for move in rebalance.plan(NODES, []) if move.topic == "sensor-data")


def test_a_broker_that_hears_late_that_a_move_has_ended_is_waited_for(brokers, monkeypatch):
    assert rebalance._under_way(None, {("sensor-data", 0): (1, 2)}) == {("sensor-data", 0)}


def test_brokers_know_how_much_they_lead(brokers):
    brokers.leaders = (3, 1, 3)

    assert NODES.leads() == {"kafka-1": 1, "kafka-2": 0, "kafka-3": 2, "kafka-4": 0}


def test_a_copy_that_is_added_is_braked_like_one_that_moves(brokers):
    done = rebalance.carry_out(NODES, [], 4, rate=7)

    assert len(done) == len(brokers.moved[0])
    (after,) = [one for (topic, _), one in brokers.moved[0].items() if topic == "__consumer_offsets"]
    assert sorted(after) == [1, 2, 3, 4]
    assert (cluster.BROKER, {"4": RATE}) in brokers.told
    lists = next(changes for kind, changes in brokers.told if kind == cluster.TOPIC)
    assert lists["__consumer_offsets"] == {
        "leader.replication.throttled.replicas": "0:1,0:2,0:3",
        "follower.replication.throttled.replicas": "0:4",
    }
