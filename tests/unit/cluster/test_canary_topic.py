"""Where the canary's partitions are, and that they hold up no restart, move or repair."""

from dataclasses import replace

from hypothesis import given
from hypothesis import strategies as st

from messaging.cluster import availability
from messaging.cluster.canary_topic import replicas
from messaging.conventions.naming import CANARY_TOPIC
from messaging.kafka.model import NO_BROKER, Broker, Partition
from messaging.operations.rebalance.placement import plan


def brokers(count, racks=0):
    return [Broker(id=id_, rack=f"rack-{id_ % racks}" if racks else None) for id_ in range(1, count + 1)]


def partition(number, ids, topic=CANARY_TOPIC):
    return Partition(topic=topic, number=number, leader=ids[0], replicas=ids, in_sync=ids, min_in_sync=2)


def spread(cluster, copies=3):
    return [partition(number, replicas(number, cluster, copies)) for number in range(len(cluster))]


@given(count=st.integers(1, 12), racks=st.integers(0, 4), copies=st.integers(1, 5))
def test_each_broker_leads_a_partition_whose_replicas_use_as_many_racks_as_possible(count, racks, copies):
    cluster = brokers(count, racks)

    placed = [part.replicas for part in spread(cluster, copies)]

    assert [ids[0] for ids in placed] == [broker.id for broker in cluster]
    for ids in placed:
        assert len(set(ids)) == len(ids) == min(copies, count)
        assert not racks or len({id_ % racks for id_ in ids}) == min(racks, copies, count)


def test_rebalance_of_other_topics_does_not_move_the_canary():
    uneven = [partition(number, (1, 2, 3), "orders") for number in range(4)]

    moves = plan([*uneven, *spread(brokers(5))], brokers(5), copies=3)

    assert moves == plan(uneven, brokers(5), copies=3) != []


def test_rebalance_moves_the_canary_off_a_drained_broker_and_back_later():
    before = spread(brokers(3))

    emptied = plan(before, brokers(3), without=[3], copies=2)

    assert [move.after for move in emptied] == [(1, 2), (2, 1), (1, 2)]
    back = plan([partition(move.number, move.after) for move in emptied], brokers(3), copies=3)
    assert [move.after for move in back] == [part.replicas for part in before]


def test_canary_partitions_never_block_a_restart():
    def verdicts(topic):
        healthy = partition(0, (1, 2, 3), topic)
        return (
            availability.obstacles([replace(healthy, in_sync=(1, 2))], 1),
            availability.interrupted([replace(healthy, min_in_sync=3)], 1),
            availability.unserved([replace(healthy, leader=NO_BROKER)], brokers=[1, 2, 3]).pending,
        )

    assert all(verdicts("orders"))
    assert not any(verdicts(CANARY_TOPIC))
