"""Preferred leader elections: which partitions move, in which batches, and when none does."""

import pytest

from messaging.cluster import leadership
from messaging.cluster.leadership import AT_ONCE, LeaderRebalance, misplaced_leaders
from messaging.cluster.roll import NodeFacts
from messaging.kafka.model import Broker, Partition, View
from messaging.kafka.protocol import Address, NodeError

ADDRESSES = {f"kafka-{node}": Address(host="localhost", port=9091 + node) for node in (1, 2, 3)}
IDS = {f"kafka-{node}": node for node in (1, 2, 3)}


def led(number, leader, replicas=(1, 2, 3), missing=0):
    return Partition(
        topic="orders",
        number=number,
        leader=leader,
        replicas=replicas,
        in_sync=tuple(replica for replica in replicas if replica != missing),
        min_in_sync=2,
    )


def facts(partitions, *, silent=""):
    view = View(
        cluster_id="c",
        brokers=tuple(Broker(id=node, rack=None) for node in (1, 2, 3)),
        partitions=tuple(partitions),
    )
    by_name = {
        name: NodeFacts(container=None, view=view, quorum="", address=address)
        for name, address in ADDRESSES.items()
    }
    return by_name | ({silent: NodeFacts(container=None, view="silent", quorum="")} if silent else {})


@pytest.fixture
def elected(monkeypatch):
    elections = []
    monkeypatch.setattr(leadership, "elect", lambda *given: elections.append(given))
    return elections


@pytest.mark.parametrize(
    ("partition", "goes"),
    [
        (led(0, leader=2), True),
        (led(0, leader=1), False),
        (led(0, leader=2, missing=1), False),
        (led(0, leader=1, replicas=(3, 1, 2)), False),
        (led(0, leader=-1), True),
    ],
    ids=["led by another", "at home", "not in sync", "its home is stopped next", "led by nobody"],
)
def test_leader_moves_back_only_to_an_in_sync_broker_that_does_not_stop_next(partition, goes):
    assert bool(misplaced_leaders([partition], {1, 2})) is goes


def test_leaders_go_back_in_growing_batches_and_each_once(elected):
    leaders = LeaderRebalance(IDS, leaving=2)
    away = facts([led(number, leader=3) for number in range(130)])

    # No election takes effect here, and none is retried.
    assert [leaders.move_batch(away) for _ in range(8)] == [*[True] * 7, False]
    assert [len(partitions) for _, partitions in elected] == [6, 9, 13, 20, 30, AT_ONCE, 12]


def test_no_leader_moves_to_a_broker_that_does_not_answer(elected):
    away = facts([led(0, leader=3)], silent="kafka-1")

    assert not LeaderRebalance(IDS, leaving=2).move_batch(away)
    assert not LeaderRebalance(IDS, leaving=2).move_batch({})
    assert elected == []


def test_refused_election_ends_the_rebalance_without_an_error(monkeypatch):
    def refuse(*_):
        raise NodeError("localhost:9092 refuses to move leaders back: NotController")

    monkeypatch.setattr(leadership, "elect", refuse)

    assert not LeaderRebalance(IDS, leaving=2).move_batch(facts([led(0, leader=3)]))
