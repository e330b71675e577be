"""What a rebalance plans and does, given the brokers' answers."""

from itertools import cycle

import pytest

from messaging.cluster.roll import NodeContainer
from messaging.errors import CommandError
from messaging.kafka import cluster, configs
from messaging.kafka.model import Broker, Partition, View
from messaging.kafka.protocol import Address
from messaging.operations.rebalance import moves as rebalance
from messaging.operations.rebalance.moves import Goal
from messaging.stack.containers import KafkaNodes

RATE = {"leader.replication.throttled.rate": "7", "follower.replication.throttled.rate": "7"}


class Brokers:
    """Four brokers, and three topics with three replicas each."""

    def __init__(self):
        self.default_replicas = ["4", "4", "4", "4"]
        """Each broker's replication factor for new topics."""
        self.leaders = (1, 1, 1)
        self.moved = []
        self.configured = []
        self.elected = []

    def read_view(self, _):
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
        if kind == configs.TOPIC:
            return {}
        return {name: {cluster.COPIES: self.default_replicas[address.port - 1]} for name in names}

    def configure(self, _, kind, changes):
        self.configured.append((kind, changes))

    def move(self, _, wanted):
        self.moved.append(wanted)

    def elect(self, _, partitions):
        self.elected += partitions
        self.leaders = (1, 1, 1)


@pytest.fixture
def brokers(monkeypatch):
    """Replaces the requests to a cluster by the fake brokers."""
    fake = Brokers()
    for name in ("read_view", "configuration", "configure", "move", "elect"):
        monkeypatch.setattr(cluster, name, getattr(fake, name))
    monkeypatch.setattr(cluster, "reassignments", lambda _: {})
    monkeypatch.setattr(KafkaNodes, "anyone", lambda _: Address(host="127.0.0.1", port=1))
    return fake


IDS = {f"kafka-{number}": number for number in (1, 2, 3, 4)}
NODES = KafkaNodes(
    ids=IDS,
    containers={
        name: NodeContainer(state="running", built_from="", advertised=Address(host="127.0.0.1", port=number))
        for name, number in IDS.items()
    },
)


def grown(moves):
    return {move.name: len(move.after) for move in moves if len(move.after) != len(move.before)}


def test_internal_topics_grow_to_the_lowest_default_replication_factor(brokers):
    assert grown(rebalance.plan(NODES, Goal())) == {"__consumer_offsets-0": 4}

    brokers.default_replicas[3] = "3"
    assert grown(rebalance.plan(NODES, Goal())) == {}, "not all brokers have been told yet"


def test_all_topics_grow_to_the_requested_replication_factor(brokers):
    moves = rebalance.plan(NODES, Goal(copies=4))

    assert grown(moves) == {"__consumer_offsets-0": 4, "_telemetry-0": 4, "sensor-data-0": 4}


def test_plan_counts_a_moving_partition_on_its_target_brokers(brokers, monkeypatch):
    under_way = {("sensor-data", 0): (4, 2, 3)}
    monkeypatch.setattr(cluster, "reassignments", lambda _: under_way)

    moves = rebalance.plan(NODES, Goal(copies=4))

    assert [move.before for move in moves if move.topic == "sensor-data"] == [(4, 2, 3)]


def test_move_counts_as_under_way_while_a_broker_still_reports_the_old_replicas(brokers, monkeypatch):
    assert rebalance._under_way(None, {("sensor-data", 0): (1, 2)}) == {("sensor-data", 0)}


def test_leaders_are_counted_per_broker(brokers):
    brokers.leaders = (3, 1, 3)

    assert NODES.leads() == {"kafka-1": 1, "kafka-2": 0, "kafka-3": 2, "kafka-4": 0}


def test_added_replica_is_throttled_like_a_moved_one(brokers):
    moves = rebalance.carry_out(NODES, Goal(copies=4), rate=7)

    assert len(moves) == len(brokers.moved[0])
    (after,) = [
        replicas for (topic, _), replicas in brokers.moved[0].items() if topic == "__consumer_offsets"
    ]
    assert sorted(after) == [1, 2, 3, 4]
    assert (configs.BROKER, {"4": RATE}) in brokers.configured
    lists = next(changes for kind, changes in brokers.configured if kind == configs.TOPIC)
    assert lists["__consumer_offsets"] == {
        "leader.replication.throttled.replicas": "0:1,0:2,0:3",
        "follower.replication.throttled.replicas": "0:4",
    }


def test_a_rebalance_ends_with_the_preferred_leaders(brokers):
    brokers.leaders = (1, 3, 1)

    rebalance.carry_out(NODES, Goal(), rate=7)

    assert brokers.elected == [("_telemetry", 0)]


def test_broker_name_is_accepted_with_or_without_the_instance_prefix():
    nodes = KafkaNodes(
        ids={f"shop-{name}": id_ for name, id_ in IDS.items()},
        containers={f"shop-{name}": container for name, container in NODES.containers.items()},
    )

    assert rebalance.broker_ids(nodes, ["kafka-4", "shop-kafka-3"], "shop-") == {3, 4}
    with pytest.raises(CommandError, match="kafka-9"):
        rebalance.broker_ids(nodes, ["kafka-9"], "shop-")


@pytest.mark.parametrize("sizes", [[0], [100, 200, 300, 150]], ids=["quiet", "written to and trimmed"])
def test_rebalance_fails_if_its_moves_make_no_progress(brokers, monkeypatch, sizes):
    source = cycle(sizes)
    monkeypatch.setattr(cluster, "reassignments", lambda _: {("sensor-data", 0): (4, 2, 3)})
    monkeypatch.setattr(
        cluster, "log_sizes", lambda at: {("sensor-data", 0): next(source)} if at.port == 1 else {}
    )
    monkeypatch.setattr(rebalance, "PROGRESS_SECONDS", 0)

    with pytest.raises(CommandError, match="messaging doctor --stack prod"):
        rebalance.carry_out(NODES, Goal(stack="prod"), rate=7, patience=0.1)
