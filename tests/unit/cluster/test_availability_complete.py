"""When a cluster counts as complete, and which partitions it does not serve."""

import pytest

from messaging.cluster.availability import Problems, missing, unserved
from messaging.kafka.model import NO_BROKER, NO_LEADER, Partition, Quorum
from messaging.texts.text import SHOWN

NOW = 1_700_000_000_000


def quorum(*, leader=1, **caught_up):
    ages = caught_up or {"v1": 0, "v2": 0, "v3": 0}
    return Quorum(leader_id=leader, voters={int(name[1:]): NOW - age for name, age in ages.items()})


@pytest.mark.parametrize(
    ("quorums", "brokers", "words"),
    [
        ({"kafka-1": quorum(), "kafka-2": quorum()}, {1, 2, 3}, []),
        ({"kafka-1": quorum(v1=0, v2=1_999, v3=10)}, {1, 2, 3}, []),
        ({"kafka-1": quorum()}, {1, 2, 3, 4}, []),
        ({"kafka-1": quorum(), "kafka-2": "no answer"}, {1, 2, 3}, ["kafka-2: no answer"]),
        ({"kafka-1": quorum(leader=NO_LEADER)}, {1, 2, 3}, ["no leader"]),
        ({"kafka-1": quorum(v1=0, v2=0)}, {1, 2, 3}, ["[1, 2] instead of [1, 2, 3]"]),
        ({"kafka-1": quorum(v1=0, v2=0, v3=0, v4=0)}, {1, 2, 3}, ["instead of"]),
        ({"kafka-1": quorum(v1=0, v2=2_000, v3=0)}, {1, 2, 3}, ["controller 2"]),
        ({"kafka-1": quorum()}, {1, 3}, ["fenced: 2"]),
    ],
    ids=[
        "complete",
        "a voter that is a little behind",
        "a broker that nobody asked for",
        "one that does not answer",
        "no leader",
        "a voter too few",
        "a voter too many",
        "a voter behind",
        "a broker too few",
    ],
)
def test_incomplete_cluster_is_reported_with_each_reason(quorums, brokers, words):
    reasons = missing(quorums, brokers, brokers=[1, 2, 3], voters=[1, 2, 3])

    assert [word in reason for word, reason in zip(words, reasons, strict=True)] == [True] * len(words)


def partition(name="a", *, leader=1, of=(1, 2, 3), isr=(1, 2, 3), least=2):
    return Partition(topic=name, number=0, leader=leader, replicas=of, in_sync=isr, min_in_sync=least)


def problems_of(*partitions):
    return unserved(partitions, brokers=[1, 2, 3])


@pytest.mark.parametrize(
    "served",
    [
        partition(),
        partition(isr=(1, 2)),
        partition(of=(1,), isr=(1,), least=1),
        partition(of=(1,), isr=(1,), least=2),
        partition(of=(1, 9), isr=(1,), least=1),
    ],
    ids=["whole", "one copy behind", "a single copy", "a minimum that it cannot reach", "a copy elsewhere"],
)
def test_available_partition_is_no_problem(served):
    assert problems_of(served) == Problems()


def test_partition_without_a_leader_is_a_blocking_problem():
    result = problems_of(partition("b", leader=NO_BROKER, isr=()), partition("a", leader=NO_BROKER, isr=(2,)))

    assert result.blocking == (
        "partitions without a leader, so that nobody can read or write them: a-0, b-0",
    )
    assert not result.temporary


def test_partition_below_min_isr_is_a_temporary_problem_if_enough_replicas_exist():
    result = problems_of(partition(isr=(1,)), partition("b", of=(1, 2, 9), isr=(1,)))

    assert result == Problems(
        temporary=("partitions below their min.insync.replicas, so that acks=all is refused: a-0, b-0",),
        summary="partitions below their min.insync.replicas",
    )


def test_partition_that_needs_removed_brokers_is_a_permanent_problem():
    result = problems_of(
        partition("gone", leader=NO_BROKER, of=(8, 9), isr=(9,)), partition("half", of=(1, 9), isr=(1,))
    )

    assert result == Problems(
        permanent=(
            "partitions not served, with replicas on brokers that this stack does not have: gone-0, half-0",
        )
    )


def test_long_list_of_partitions_is_shortened_with_a_count():
    (message,) = problems_of(*(partition(f"t{n}", leader=NO_BROKER) for n in range(SHOWN + 3))).blocking

    assert message.count("-0") == SHOWN
    assert message.endswith(" and 3 more")
