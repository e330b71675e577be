"""Which data is lost with volumes."""

from dataclasses import replace

import pytest

from messaging.kafka.model import NO_BROKER, Broker, Partition, View
from messaging.operations.repair.loss import Loss, assess, explain
from messaging.stack.declared import NOTHING

PLATFORM = replace(
    NOTHING,
    topics={"readings": 3, "scratch": 1},
    subjects=frozenset({"readings-value"}),
    brokers={1: "kafka-1", 2: "kafka-2", 3: "kafka-3"},
    voters=frozenset({"kafka-1", "kafka-2", "kafka-3"}),
    complete=True,
)


def partition(topic, *, leader=1, replicas=(1, 2, 3), in_sync=()):
    return Partition(topic=topic, number=0, leader=leader, replicas=replicas, in_sync=in_sync, min_in_sync=1)


def seen(*partitions, there=(1, 3), eligible=()):
    brokers = tuple(Broker(id=id_, rack=None) for id_ in there)
    view = View(cluster_id="", brokers=brokers, partitions=partitions)
    return view, {(part.topic, part.number): eligible for part in partitions if not part.in_sync}


SILENCE = (None, {})


def view(**in_sync):
    return seen(*(partition(topic, in_sync=left) for topic, left in in_sync.items()))


@pytest.mark.parametrize(
    ("volumes", "seen", "topics", "subjects"),
    [
        (["kafka-2-data"], view(readings=(1, 3), scratch=(1,)), (), ()),
        (["kafka-2-data"], view(readings=(1, 3), scratch=(2,)), ("scratch",), ()),
        (["kafka-2-data"], view(_schemas=(2,)), (), ("readings-value",)),
        (["kafka-2-data"], SILENCE, ("scratch",), ("readings-value",)),
        (["kafka-lb-config"], SILENCE, (), ()),
        (["kafka-1-data", "kafka-2-data"], view(readings=(3,)), ("readings", "scratch"), ("readings-value",)),
    ],
    ids=["copies", "only copy", "schemas", "nobody answers", "not Kafka's", "most of the quorum"],
)
def test_data_is_lost_with_its_only_replica_or_with_most_controllers_volumes(volumes, seen, topics, subjects):
    loss = assess(PLATFORM, volumes, *seen, keeps_schemas=True)

    assert (loss.topics, loss.subjects) == (topics, subjects)
    assert loss.is_new == bool(topics or subjects)


@pytest.mark.parametrize(
    ("replicas", "eligible", "is_lost"),
    [
        ((2,), (2,), True),
        ((2,), (), True),
        ((1, 2, 3), (2,), True),
        ((1, 2, 3), (2, 3), False),
        ((1, 2, 3), (3,), False),
        ((1, 2, 3), (), True),
        ((1, 3), (), False),
    ],
    ids=[
        "its only replica, known to Kafka",
        "its only replica, forgotten by Kafka",
        "the others lack something",
        "another one has everything, too",
        "another one was the last",
        "nobody knows who had everything",
        "not its replica",
    ],
)
def test_partition_with_an_empty_isr_is_judged_by_its_eligible_leader_replicas(
    replicas, eligible, *, is_lost
):
    answers = seen(partition("readings", leader=NO_BROKER, replicas=replicas), eligible=eligible)

    loss = assess(PLATFORM, ["kafka-2-data"], *answers, keeps_schemas=True)

    assert loss.is_new == is_lost
    assert loss.topics == (("readings",) if is_lost else ())
    assert loss.partitions == ({("readings", 0)} if is_lost else frozenset())


def test_loss_is_uncertain_if_a_volume_is_missing_and_no_broker_answers():
    copied = replace(PLATFORM, topics={"readings": 3})

    assert assess(copied, ["kafka-2-data"], *SILENCE, keeps_schemas=True).may_be_more
    assert assess(copied, ["kafka-2-data"], *SILENCE, keeps_schemas=True)
    assert not assess(copied, ["kafka-2-data"], *view(readings=(1, 3)), keeps_schemas=True).is_new
    assert assess(copied, [], *SILENCE, keeps_schemas=True) == Loss()


SERVED = partition("readings", in_sync=(1, 2, 3))
SCHEMAS = partition("_schemas", in_sync=(1, 2, 3))
SCRATCH = partition("scratch", in_sync=(1,), replicas=(1,))
WANTED = replace(PLATFORM, wanted_topics=frozenset({"readings", "scratch"}))


@pytest.mark.parametrize(
    ("found", "expected"),
    [
        (seen(SERVED, SCHEMAS, SCRATCH), Loss()),
        (seen(SERVED, SCHEMAS), Loss(missing_topics=("scratch",))),
        (
            seen(SERVED, SCHEMAS, partition("scratch", leader=NO_BROKER, replicas=(1,))),
            Loss(leaderless=frozenset({("scratch", 0)})),
        ),
        (seen(SERVED, SCHEMAS, partition("scratch", leader=NO_BROKER, replicas=(2,))), Loss()),
    ],
    ids=[
        "all is there",
        "a topic is not there",
        "led by nobody",
        "its broker is still away",
    ],
)
def test_earlier_loss_is_detected_although_no_volume_is_missing(found, expected):
    assert assess(WANTED, [], *found, keeps_schemas=True) == expected


def test_subjects_of_an_external_registry_are_not_lost():
    assert not assess(PLATFORM, ["kafka-2-data"], *view(_schemas=(2,)), keeps_schemas=False).subjects


@pytest.mark.parametrize("complete", [True, False])
def test_lost_quorum_without_declared_topics_is_a_loss_only_if_the_cluster_was_complete(*, complete):
    bare = replace(PLATFORM, topics={}, subjects=frozenset(), complete=complete)

    assert bool(assess(bare, ["kafka-1-data", "kafka-2-data"], *SILENCE, keeps_schemas=True)) == complete


def test_topics_that_the_state_lacks_too_are_no_loss_to_accept():
    text = explain(Loss(missing_topics=("new",), not_created=("new",)), "prod")

    assert "`pulumi up --stack prod`" in text
    assert "--accept-loss" not in text
