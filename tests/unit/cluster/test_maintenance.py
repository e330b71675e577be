"""When a host's nodes may stop for maintenance, and when they have recovered."""

import re
from dataclasses import replace

import pytest

from messaging.cluster.maintenance import have_caught_up, may_replace, may_stop, restart_order
from messaging.cluster.roll import NodeContainer, NodeFacts, RollNode
from messaging.kafka.model import Broker, Partition, Quorum, View

BROKERS = (1, 2, 3, 4, 5)
NODES = [
    RollNode(id=number, name=f"kafka-{number}", broker=True, voter=True, wanted="built") for number in BROKERS
]
QUORUM = Quorum(leader_id=1, voters=dict.fromkeys(BROKERS, 10_000))
ALONE = Quorum(leader_id=1, voters={1: 10_000})
RUNS = NodeContainer(state="running", built_from="built")


def cluster(*partitions, quorum=QUORUM, **others):
    """Returns the facts of all nodes. Each partition is a pair of replicas and in-sync replicas."""
    described = tuple(
        Partition(
            topic="orders", number=number, leader=in_sync[0], replicas=all_, in_sync=in_sync, min_in_sync=2
        )
        for number, (all_, in_sync) in enumerate(partitions)
    )
    brokers = tuple(Broker(id=number, rack=None) for number in BROKERS)
    view = View(cluster_id="c", brokers=brokers, partitions=described)
    return {node.name: NodeFacts(container=RUNS, view=view, quorum=quorum) for node in NODES} | others


SPREAD = ((1, 2, 3), (1, 2, 3)), ((2, 3, 4), (2, 3, 4))
DOWN = NodeFacts(container=replace(RUNS, state="exited"), view="silence", quorum="silence")
UNKNOWN = NodeFacts(container=None, view="its host does not answer", quorum="")


@pytest.mark.parametrize(
    ("names", "facts", "reason"),
    [
        ({"kafka-1"}, cluster(*SPREAD), ""),
        ({"kafka-1", "kafka-5"}, cluster(*SPREAD), ""),
        ({"kafka-1", "kafka-2"}, cluster(*SPREAD), "orders-0 is at its minimum"),
        ({"kafka-1", "kafka-2", "kafka-5"}, cluster(SPREAD[1]), "2 are caught up and 3 must be"),
        ({"kafka-1"}, cluster(((1, 2, 3), (1, 2))), "orders-0 is at its minimum"),
        ({"kafka-4"}, cluster(((1, 2, 3), (1, 2))), ""),
        ({"kafka-1"}, cluster(((1, 2), (1, 2))), "1 partition with no spare replica"),
        ({"kafka-1"}, cluster(*SPREAD, quorum=ALONE), "the controllers cannot do without kafka-1"),
        ({"kafka-2"}, cluster(*SPREAD, quorum=ALONE), ""),
        ({"kafka-1"}, cluster(*SPREAD, **{"kafka-5": DOWN}), "kafka-5 is exited"),
        ({"kafka-1"}, cluster(*SPREAD, **{"kafka-5": UNKNOWN}), "kafka-5 is silent: its host does not"),
        ({"kafka-5"}, cluster(*SPREAD, **{"kafka-5": DOWN}), ""),
    ],
)
def test_host_may_stop_only_if_clients_and_the_quorum_can_do_without_all_of_its_nodes(names, facts, reason):
    verdict = may_stop(names, NODES, facts)

    assert verdict.passes is not bool(reason)
    assert reason in "; ".join(verdict.reasons)


@pytest.mark.parametrize(
    ("facts", "reason"),
    [
        (cluster(*SPREAD), ""),
        (cluster(((2, 3, 4), (2, 3))), ""),
        (cluster(((1, 2, 3), (2, 3))), "1 partitions are not in sync yet: orders-0"),
        (cluster(*SPREAD, **{"kafka-1": replace(DOWN, container=RUNS)}), "kafka-1 does not answer yet"),
        (
            cluster(*SPREAD, quorum=replace(QUORUM, voters=QUORUM.voters | {1: 0})),
            "controller 1 is behind the leader",
        ),
    ],
)
def test_host_has_recovered_when_its_own_nodes_have_caught_up(facts, reason):
    verdict = have_caught_up({"kafka-1"}, NODES, facts)

    assert verdict.passes is not bool(reason)
    assert "; ".join(verdict.reasons) == reason


def test_host_has_not_recovered_if_no_node_answers():
    assert not have_caught_up({"kafka-1"}, NODES, dict.fromkeys((node.name for node in NODES), DOWN)).passes


@pytest.mark.parametrize(
    ("facts", "passes"),
    [
        (cluster(*SPREAD), True),
        (cluster(((1, 2, 3), (1, 2))), False),
        (cluster(((1,), (1,))), True),
        (cluster(*SPREAD, **{"kafka-5": replace(DOWN, container=replace(RUNS, state="missing"))}), True),
    ],
    ids=["in sync", "needed", "the only copy, as in a rolling restart", "a later node is not created yet"],
)
def test_may_replace_applies_the_gate_of_a_rolling_restart(facts, passes):
    assert may_replace({"kafka-1"}, NODES, facts).passes == passes


def test_a_restart_begins_with_a_silent_broker_and_ends_with_the_active_controller():
    facts = cluster(*SPREAD, **{"kafka-4": NodeFacts(container=RUNS, view="silence", quorum="silence")})

    assert restart_order(NODES, facts) == [f"kafka-{number}" for number in (4, 2, 3, 5, 1)]


@pytest.mark.parametrize(
    ("brokers", "min_in_sync", "copies"), [(2, 1, ["2"]), (2, 2, []), (5, 1, ["3"]), (5, 3, ["4"])]
)
def test_the_advised_replicas_fit_the_brokers_and_leave_one_to_spare(brokers, min_in_sync, copies):
    replicas = BROKERS[:min_in_sync]
    fact = cluster((replicas, replicas))["kafka-1"]
    partition = replace(fact.view.partitions[0], min_in_sync=min_in_sync)
    nodes = [replace(node, broker=node.id <= brokers) for node in NODES]
    facts = {node.name: replace(fact, view=replace(fact.view, partitions=(partition,))) for node in nodes}

    (reason,) = may_stop({"kafka-1"}, nodes, facts).reasons

    assert re.findall(r"--copies (\d)", reason) == copies
