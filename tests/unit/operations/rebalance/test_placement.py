"""Replicas are placed evenly and across racks, without unnecessary moves."""

import re
from dataclasses import replace
from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st

from messaging.conventions.naming import REPLAYS_TOPIC
from messaging.errors import CommandError
from messaging.kafka.model import Broker, Partition
from messaging.operations.rebalance.placement import is_platform_topic, loads, plan

ROOT = Path(__file__).parents[4]


def brokers(*ids, racks=None):
    return [Broker(id=number, rack=(racks or {}).get(number)) for number in ids]


def named(topic, *replicas):
    return [
        Partition(topic=topic, number=number, leader=ids[0], replicas=ids, in_sync=ids, min_in_sync=len(ids))
        for number, ids in enumerate(replicas)
    ]


def partitions(*replicas):
    return named("orders", *replicas)


def after(current, wanted, *, without=()):
    moves = {move.number: move.after for move in plan(current, wanted, without=without)}
    return [moves.get(partition.number, partition.replicas) for partition in current]


def test_new_brokers_get_their_share_and_old_ones_keep_the_rest():
    current = partitions(*[(1, 2, 3), (2, 3, 1), (3, 1, 2)] * 5)

    placed = after(current, brokers(1, 2, 3, 4, 5))

    assert set(loads(placed).values()) == {9}
    moved = sum(
        len(set(new) - set(partition.replicas)) for partition, new in zip(current, placed, strict=True)
    )
    assert moved == 18, "no replica is copied that need not be"


def test_replicas_of_a_partition_are_spread_over_racks():
    racks = {1: "a", 2: "b", 3: "c", 4: "a", 5: "b", 6: "c"}
    current = partitions(*[(1, 2, 3)] * 6)

    placed = after(current, brokers(*racks, racks=racks))

    assert all({racks[broker] for broker in replicas} == {"a", "b", "c"} for replicas in placed)
    assert set(loads(placed).values()) == {3}


def test_replicas_that_share_a_rack_move_to_an_unused_rack():
    racks = {1: "a", 2: "a", 3: "b", 4: "b", 5: "c", 6: "c"}
    current = partitions((1, 2, 3), (4, 5, 6), (2, 1, 4), (3, 5, 6))

    placed = after(current, brokers(*racks, racks=racks))

    assert all({racks[broker] for broker in replicas} == {"a", "b", "c"} for replicas in placed)
    moved = [len(set(new) - set(old.replicas)) for old, new in zip(current, placed, strict=True)]
    assert moved == [1, 1, 1, 1], "no replica is copied that need not be"


def test_spreading_over_racks_keeps_the_preferred_leader():
    racks = {1: "a", 2: "a", 3: "b"}

    assert after(partitions((1, 2), (2, 1)), brokers(*racks, racks=racks)) == [(1, 3), (2, 3)]


def test_plan_adds_missing_replicas_and_removes_none():
    current = [*partitions((3,)), *named("__offsets", (1, 2)), *named("_schemas", (1, 2, 3, 4))]

    moves = plan(current, brokers(1, 2, 3, 4), copies=3)

    assert {move.topic: len(move.after) for move in moves} == {"orders": 3, "__offsets": 3}
    assert all(set(move.after) > set(move.before) for move in moves)


def test_topics_of_the_registrys_image_are_platform_topics():
    lines = (ROOT / "images/schema-registry/docker/configure").read_text()

    (topic,) = re.findall(r"^topic=\$\{\w+:-(\S+)\}$", lines, re.MULTILINE)
    endings = re.findall(r'^set_property \S*topic "\$topic(\S*)"$', lines, re.MULTILINE)

    assert len(endings) == 3
    assert all(is_platform_topic(topic + ending) for ending in endings)


def test_replay_ledger_is_a_platform_topic():
    assert is_platform_topic(REPLAYS_TOPIC)


def test_plan_is_refused_with_a_partitions_name_if_too_few_brokers_remain():
    with pytest.raises(CommandError, match="more replicas than the 2 brokers that would be left, orders-0"):
        plan(partitions((1, 2, 3)), brokers(1, 2, 3), without=(3,))


def test_plan_is_refused_if_an_offline_broker_holds_replicas():
    with pytest.raises(CommandError, match="the brokers 4 hold replicas but are offline"):
        plan(partitions((1, 2, 4)), brokers(1, 2, 3))


def test_a_dead_broker_can_be_emptied_from_the_other_replicas():
    (move,) = plan(partitions((1, 2, 4)), brokers(1, 2, 3), without=[4])

    assert move.after == (1, 2, 3)


def test_replicas_stay_on_different_hosts_although_each_broker_has_its_own_rack():
    hosts = {1: "a", 2: "b", 3: "c", 4: "a", 5: "b"}

    moves = plan(partitions(*[(1, 2, 3)] * 20), brokers(*hosts), hosts=hosts)

    assert {4, 5} <= {broker for move in moves for broker in move.after}
    assert all(len({hosts[broker] for broker in move.after}) == 3 for move in moves)


def test_a_new_broker_gets_a_part_of_each_topic():
    rotated = [(1, 2, 3), (2, 3, 1), (3, 1, 2)] * 4
    topics = [partition for topic in "abcd" for partition in named(topic, *rotated)]

    moves = plan(topics, brokers(1, 2, 3, 4))

    assert [sum(move.topic == topic and 4 in move.after for move in moves) for topic in "abcd"] == [9] * 4


@st.composite
def clusters(draw):
    """Draws partitions, the brokers' racks, the brokers to empty, and a replication factor."""
    racks = draw(
        st.dictionaries(st.integers(1, 9), st.sampled_from("abcd"), min_size=3, max_size=9), label="racks"
    )
    without = draw(st.sets(st.sampled_from(sorted(racks)), max_size=len(racks) - 3), label="without")
    placed = st.lists(st.sampled_from(sorted(racks)), min_size=1, max_size=3, unique=True).map(tuple)
    ours, internal = (draw(st.lists(placed, max_size=8)) for _ in range(2))
    return [*partitions(*ours), *named("_schemas", *internal)], racks, without, draw(st.integers(0, 5))


@given(clusters())
def test_any_plan_keeps_all_replicas_uses_the_most_racks_and_needs_no_second_run(drawn):
    current, racks, without, copies = drawn
    known = brokers(*racks, racks=racks)
    left = {broker: rack for broker, rack in racks.items() if broker not in without}

    def planned(partitions):
        return plan(partitions, known, without=without, copies=copies, grows=is_platform_topic)

    moves = {(move.topic, move.number): move for move in planned(current)}

    placed = []
    for partition in current:
        move = moves.get((partition.topic, partition.number))
        new = move.after if move else partition.replicas
        wanted = min(copies, len(left)) if partition.topic == "_schemas" else 0
        assert len(new) == len(set(new)) == max(len(partition.replicas), wanted)
        assert set(new) <= set(left)
        assert len({left[broker] for broker in new}) == min(len(new), len(set(left.values())))
        placed.append(replace(partition, replicas=new))
    assert planned(placed) == []
