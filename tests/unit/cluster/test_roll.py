"""When a rolling restart may replace a node, and how long it waits for that."""

from dataclasses import replace

import pytest

from messaging.cluster.roll import (
    NodeContainer,
    NodeFacts,
    ProgressTimeout,
    RollNode,
    Verdict,
    decide,
    decide_move,
    move_refusal,
)
from messaging.kafka.model import Broker, Partition, Quorum, View
from messaging.kafka.protocol import Address

NEW = "new"
OLD = "old"
NODES = [
    RollNode(id=number, name=f"kafka-{number}", broker=True, voter=True, wanted=NEW) for number in (1, 2, 3)
]
QUORUM = Quorum(leader_id=1, voters=dict.fromkeys((1, 2, 3), 1))


def view(in_sync=(1, 2, 3), brokers=(1, 2, 3)):
    partition = Partition(
        topic="orders", number=0, leader=in_sync[0], replicas=(1, 2, 3), in_sync=in_sync, min_in_sync=2
    )
    known = tuple(Broker(id=number, rack=None) for number in brokers)
    return View(cluster_id="c", brokers=known, partitions=(partition,))


def up(built_from=OLD, seen=None):
    return NodeFacts(
        container=NodeContainer(state="running", built_from=built_from), view=seen or view(), quorum=QUORUM
    )


def down(state="exited", built_from=OLD):
    return NodeFacts(
        container=NodeContainer(state=state, built_from=built_from), view="no answer", quorum="no answer"
    )


def verdict(number, *facts, behind=0):
    by_name = {node.name: fact for node, fact in zip(NODES, facts, strict=True)}
    return decide(NODES[number - 1], NODES, by_name, behind=behind)


def test_gate_passes_the_first_node_of_a_healthy_cluster():
    assert verdict(1, up(), up(), up()).passes


def test_gate_refuses_a_node_that_answers_but_runs_on_another_docker_engine():
    elsewhere = replace(
        up(), container=NodeContainer(state="missing", built_from=""), address=Address(host="h", port=9092)
    )

    result = verdict(1, elsewhere, elsewhere, elsewhere)

    assert not result.passes
    assert result.hopeless
    assert "this Docker engine knows no container kafka-1, but h:9092 answers" in result.reasons[0]


def test_gate_passes_an_up_to_date_node_without_checks():
    broken = up(NEW, view(in_sync=(1,)))

    assert verdict(1, broken, down(), down()).passes


@pytest.mark.parametrize(
    "facts",
    [
        (down("missing"), down("missing"), down("missing")),
        (up(NEW), down("missing"), down("missing")),
        (replace(up(), view="no answer"), down("restarting"), down("restarting")),
    ],
    ids=["nothing there", "the first of three", "bad settings on all"],
)
def test_gate_passes_all_nodes_of_a_cluster_that_is_down_or_not_created_yet(facts):
    assert all(verdict(number, *facts).passes for number in (1, 2, 3))


def test_gate_gives_no_remark_for_the_second_node_of_a_new_cluster():
    assert verdict(2, down("running"), down("missing"), down("missing")).reasons == ()


def test_gate_blocks_a_serving_broker_without_a_majority_of_controllers():
    """A stopped broker could not come back, but a running one keeps serving its partitions."""
    controllers = [
        RollNode(id=number, name=f"controller-{number}", broker=False, voter=True, wanted=OLD)
        for number in (4, 5, 6)
    ]
    nodes = [replace(node, voter=False) for node in NODES] + controllers
    facts = {node.name: up() for node in NODES} | {
        "controller-4": down(),
        "controller-5": down(),
        "controller-6": replace(down("running"), view="it has no listener"),
    }

    result = decide(nodes[0], nodes, facts)

    assert not result.passes
    assert result.reasons[:2] == ("controller-4 is exited", "controller-5 is exited")


def test_gate_blocks_the_last_serving_node_while_the_others_keep_crashing():
    assert not verdict(3, down("restarting"), down("restarting"), up(OLD, view(in_sync=(3,)))).passes


def test_gate_checks_a_container_whose_cpu_limit_was_changed_by_hand():
    drifted = replace(
        up(NEW, view(in_sync=(1,))), container=NodeContainer(state="running", built_from=NEW, cpus=4)
    )

    assert not verdict(1, drifted, up(NEW), up(NEW)).passes


@pytest.mark.parametrize("state", ["missing", "exited", "restarting", "dead"])
def test_nothing_blocks_the_repair_of_a_node_that_is_down(state):
    at_minimum = up(OLD, view(in_sync=(1, 2)))

    result = verdict(3, at_minimum, at_minimum, down(state))

    assert result.passes
    # A missing container may be a new node, which needs no remark.
    assert bool(result.reasons) == (state != "missing")


def test_gate_waits_for_the_previous_node_to_answer_even_if_it_is_listed_as_in_sync():
    """After a hard kill the others count it as in sync for several seconds."""
    returning = replace(up(NEW), view="localhost:9092 does not answer yet")

    result = verdict(2, returning, up(), up())

    assert not result.passes
    assert not result.hopeless
    assert result.reasons == ("kafka-1 runs but is not ready: localhost:9092 does not answer yet",)


def test_gate_waits_until_all_nodes_see_the_restarted_broker():
    result = verdict(2, up(NEW), up(), up(OLD, view(brokers=(2, 3))))

    assert not result.passes
    assert [reason.split()[0] for reason in result.reasons] == ["kafka-1"]


@pytest.mark.parametrize("teller", [0, 1, 2])
def test_gate_waits_if_any_node_sees_a_partition_at_min_isr(teller):
    facts = [up(NEW), up(), up()]
    facts[teller] = replace(facts[teller], view=view(in_sync=(2, 3)))

    result = verdict(2, *facts)

    assert not result.passes
    assert "orders-0 is at its minimum: 2 of 3 replicas in sync (brokers 2, 3), needs 2" in result.reasons


def test_gate_blocks_the_next_node_if_the_replaced_one_keeps_crashing():
    result = verdict(2, down("restarting", NEW), up(OLD, view((2, 3))), up(OLD, view((2, 3))))

    assert not result.passes
    assert result.reasons[0] == "kafka-1 is restarting"


def test_a_paused_node_is_named_and_not_waited_for_long():
    result = verdict(1, up(), down("paused"), up())

    assert (result.passes, result.hopeless, result.reasons) == (False, True, ("kafka-2 is paused",))


def test_a_broken_node_blocks_even_where_no_partition_needs_it():
    nothing = View(cluster_id="c", brokers=(Broker(id=2, rack=None), Broker(id=3, rack=None)), partitions=())

    assert not verdict(2, down("restarting", NEW), up(OLD, nothing), up(OLD, nothing)).passes


def test_gate_advises_roll_first_if_an_outdated_node_is_down():
    at_minimum = up(OLD, view(in_sync=(1, 2), brokers=(1, 2)))

    result = verdict(1, at_minimum, at_minimum, down("exited", OLD))

    assert not result.passes
    assert result.hopeless, "nobody brings kafka-3 back but its own replacement"
    assert "pulumi config set messaging:rollFirst kafka-3" in result.advice


def test_gate_passes_a_hanging_node_if_the_others_can_do_without_it():
    silent = replace(up(OLD), view="no answer", quorum="no answer")
    others = up(OLD, view(in_sync=(2, 3), brokers=(2, 3)))

    assert verdict(1, silent, others, others).passes


def test_gate_blocks_a_silent_node_if_one_of_its_partitions_is_below_min_isr():
    silent = replace(up(OLD), view="no answer", quorum="no answer")
    below = up(OLD, view(in_sync=(2,), brokers=(2, 3)))

    assert not verdict(1, silent, below, below).passes


def test_controllers_that_are_behind_stop_the_roll():
    behind = replace(QUORUM, voters={1: 1, 2: 9000, 3: 9000})
    facts = [replace(up(), quorum=behind) for _ in NODES]

    assert not verdict(2, *facts).passes
    assert verdict(1, *facts).passes, "the one behind itself may go"


def test_gate_decides_by_the_listeners_if_docker_does_not_answer():
    blind = [replace(up(), container=None) for _ in NODES]
    gone = replace(down(), container=None)

    assert verdict(1, *blind).passes
    assert not verdict(2, gone, *blind[1:]).passes
    assert verdict(1, gone, *blind[1:]).passes


def test_gate_does_not_take_controllers_for_stopped_if_docker_does_not_answer():
    controllers = [
        RollNode(id=number, name=f"controller-{number}", broker=False, voter=True, wanted=NEW)
        for number in (4, 5, 6)
    ]
    nodes = [replace(node, voter=False) for node in NODES] + controllers
    blind = {node.name: replace(down(), container=None) for node in controllers}
    endangered = {node.name: replace(up(OLD, view(in_sync=(1, 2))), container=None) for node in NODES}
    healthy = {node.name: replace(up(), container=None) for node in NODES}

    assert not decide(nodes[0], nodes, endangered | blind).passes
    assert decide(nodes[0], nodes, healthy | blind).passes, "the listeners decide"


def test_gate_passes_a_single_node_and_names_the_interrupted_partitions():
    node = NODES[0]
    only = Partition(topic="orders", number=0, leader=1, replicas=(1,), in_sync=(1,), min_in_sync=1)
    seen = View(cluster_id="c", brokers=(Broker(id=1, rack=None),), partitions=(only,))
    alone = Quorum(leader_id=1, voters={1: 1})

    result = decide(node, [node], {node.name: replace(up(OLD, seen), quorum=alone)})

    assert result.passes
    assert result.reasons == (
        "1 partition with no spare replica will be unavailable while kafka-1 restarts: orders-0",
    )


def test_timeout_restarts_whenever_the_cluster_makes_progress():
    timeout = ProgressTimeout(seconds=60, hopeless_seconds=10)

    def waiting(behind, *, hopeless=False):
        return Verdict(passes=False, hopeless=hopeless, progress=(0, 0, 0, 1, behind))

    assert not timeout.is_over(waiting(1000), 0)
    assert not timeout.is_over(waiting(900), 50)
    assert not timeout.is_over(waiting(950), 105), "worse than before is not better, but not over either"
    assert timeout.is_over(waiting(900), 111)
    assert not timeout.is_over(waiting(899), 112), "it gets better again"
    assert timeout.is_over(waiting(899, hopeless=True), 123), "nobody waits long for what a person must do"


def with_replicas(replicas, in_sync):
    [partition] = view(in_sync).partitions
    return up(seen=replace(view(), partitions=(replace(partition, replicas=replicas),)))


def named(*facts):
    return {node.name: fact for node, fact in zip(NODES, facts, strict=True)}


@pytest.mark.parametrize("runs", [True, False])
@pytest.mark.parametrize(
    ("replicas", "in_sync", "passes", "is_refused"),
    [
        ((3,), (3,), False, True),
        ((2, 3), (3,), False, False),
        ((2, 3), (2, 3), True, False),
        ((1,), (1,), True, False),
    ],
    ids=["the only replica", "the other one still copies", "two in sync", "another broker's"],
)
def test_a_broker_moves_only_if_another_has_its_partitions(runs, replicas, in_sync, passes, is_refused):
    other = with_replicas(replicas, in_sync)
    facts = named(other, other, other if runs else down())

    assert decide(NODES[2], NODES, facts).passes, "a restart keeps the volume"
    assert decide_move(NODES[2], NODES, facts).passes is passes
    assert ("orders-0" in move_refusal(NODES[2], NODES, facts)) is is_refused


def test_no_node_moves_without_a_quorum_to_copy_from():
    assert move_refusal(NODES[2], NODES, named(down(), down(), down()))
    assert move_refusal(NODES[0], NODES[:1], {"kafka-1": up()})
    assert not decide_move(NODES[2], NODES, named(replace(up(), quorum="timed out"), down(), down())).passes


def test_a_refused_move_advises_no_more_replicas_than_there_are_brokers():
    alone = with_replicas((3,), (3,))
    nodes = [replace(NODES[0], broker=False), *NODES[1:]]

    assert "--copies 2 " in move_refusal(nodes[2], nodes, named(alone, alone, alone))
