"""What the report of a cluster says, and how bad it finds things."""

from dataclasses import replace

import pytest

from messaging.kafka.availability import NO_LEADER, Partition, Quorum
from messaging.kafka.cluster import Broker, Features, View
from messaging.kafka.roll import Container, Fact
from messaging.operations.health.cluster import Schemas, Status
from messaging.operations.health.cluster import judge as judge_of
from messaging.stack.declared import NOTHING

BEHIND = Quorum(leader_id=1, voters={1: 9000, 3: 1})
NAMES = {"kafka-1": 1, "kafka-2": 2, "kafka-3": 3}
QUORUM = Quorum(leader_id=2, voters=dict.fromkeys((1, 2, 3), 9000))


def judge(nodes, brokers, **known):
    return judge_of(nodes, brokers, stack="prod", **known)


def view(*in_sync, leader=1, brokers=(1, 2, 3)):
    partition = Partition(
        topic="orders", number=0, leader=leader, replicas=(1, 2, 3), in_sync=in_sync, min_in_sync=2
    )
    known = tuple(Broker(id=number, rack=None) for number in brokers)
    return View(cluster_id="c", brokers=known, partitions=(partition,))


def up(seen=None):
    running = Container(state="running", built_from="h")
    return Fact(container=running, view=seen or view(1, 2, 3), quorum=QUORUM)


DOWN = Fact(container=Container(state="exited", built_from="h"), view="silence", quorum="silence")


def facts(*of_nodes):
    return dict(zip(NAMES, of_nodes, strict=True))


def features(finalized, *supported):
    return [
        Features(supported={"metadata.version": one}, finalized={"metadata.version": finalized})
        for one in supported
    ]


def test_a_cluster_that_lacks_nothing_is_healthy():
    found = judge(facts(up(), up(), up()), NAMES, features=features(27, 27, 27, 27))

    assert found.status == Status.HEALTHY
    assert found.problems == ()
    assert found.facts["quorumLeader"] == 2
    assert found.facts["metadataVersion"] == {"finalized": 27, "supported": 27}


@pytest.mark.parametrize(
    ("nodes", "status", "words"),
    [
        (facts(up(), up(), DOWN), Status.DEGRADED, "kafka-3 is exited: `messaging repair`"),
        (facts(up(), up(), replace(up(), view="silence")), Status.DEGRADED, "kafka-3 runs but does not"),
        (facts(*[up(view(1, 2))] * 3), Status.DEGRADED, "1 partition at min ISR: no broker"),
        (facts(*[up(view(1, 2, brokers=(1, 2)))] * 3), Status.DEGRADED, "kafka-3 has not joined the cluster"),
        (facts(*[up(view(1))] * 3), Status.CRITICAL, "1 partition below min ISR"),
        (facts(*[up(view(leader=-1))] * 3), Status.CRITICAL, "1 partition without a leader: orders-0"),
        (facts(DOWN, DOWN, DOWN), Status.CRITICAL, "no broker answers"),
        (
            facts(*[replace(up(), quorum=replace(QUORUM, leader_id=NO_LEADER))] * 3),
            Status.CRITICAL,
            "the controllers have no leader",
        ),
        (
            facts(*[replace(up(), quorum=BEHIND)] * 3),
            Status.DEGRADED,
            "controller 3 is behind the leader",
        ),
    ],
)  # fmt: skip
def test_what_is_wrong_is_told_and_how_bad_it_is(nodes, status, words):
    found = judge(nodes, NAMES)

    assert found.status == status
    assert any(words in problem.text for problem in found.problems), found.problems
    assert found.problems[0].status == status, "the worst comes first"


@pytest.mark.parametrize(
    ("least", "way"),
    [(2, "messaging rebalance --stack prod --copies 3 --execute"), (4, "messaging topic config scratch ")],
    ids=["more copies", "more than there are brokers"],
)
def test_a_topic_with_fewer_copies_than_its_minimum_is_told_with_the_command_that_mends_it(least, way):
    single = Partition(topic="scratch", number=0, leader=1, replicas=(1,), in_sync=(1,), min_in_sync=least)

    found = judge(facts(*[up(replace(view(1, 2, 3), partitions=(single,)))] * 3), NAMES)

    assert found.facts["partitions"]["underMinInSync"] == [], "nothing is refused while all are in sync"
    (problem,) = found.problems
    assert problem.status == Status.DEGRADED
    assert "scratch-0" in problem.text
    assert way in problem.text


def test_the_leader_of_the_controllers_is_believed_before_the_others():
    found = judge(facts(up(view(1)), up(), up(view(1))), NAMES)

    assert found.status == Status.HEALTHY


def test_an_upgrade_that_was_not_finished_is_told_only_when_all_brokers_have_it():
    assert judge(facts(up(), up(), up()), NAMES, features=features(25, 27, 25, 27)).problems == ()

    (problem,) = judge(facts(up(), up(), up()), NAMES, features=features(25, 27, 27, 27)).problems

    assert "metadata.version is 25 and could be 27" in problem.text
    assert "messaging upgrade-metadata --stack prod" in problem.text


def test_an_upgrade_of_the_metadata_alone_is_not_finished():
    shared = Features(
        supported={"metadata.version": 29, "share.version": 1}, finalized={"metadata.version": 29}
    )

    (problem,) = judge(
        facts(up(), up(), up()), NAMES, features=[shared] * 3, released={"share.version": 1}
    ).problems

    assert "share.version is 0 and could be 1" in problem.text
    assert (
        judge(facts(up(), up(), up()), NAMES, features=[shared], released={"share.version": 0}).problems == ()
    )


def test_a_plain_report_names_everything():
    plain = judge(facts(*[up(view(1, 2))] * 3), NAMES, moving=["orders-0"]).plain()

    assert plain["status"] == "degraded"
    assert plain["partitions"]["atMinInSync"] == ["orders-0"]
    assert plain["partitions"]["moving"] == ["orders-0"]
    assert plain["nodes"][0] == {"name": "kafka-1", "broker": 1, "container": "running", "answers": True}


STACK = replace(
    NOTHING,
    topics={"orders": 3},
    wanted_topics=frozenset({"orders", "returns"}),
    subjects=frozenset({"orders-value"}),
    wanted_subjects=frozenset({"orders-value", "returns-value"}),
)
ALL_SUBJECTS = Schemas(subjects=frozenset({"orders-value", "returns-value"}))


def declared(*topics, schemas=ALL_SUBJECTS):
    partitions = tuple(replace(view(1, 2, 3).partitions[0], topic=topic) for topic in topics)
    seen = replace(view(1, 2, 3), partitions=partitions)
    return judge(facts(*[up(seen)] * 3), NAMES, declared=STACK, schemas=schemas)


def test_a_cluster_with_all_that_the_stack_declares_is_healthy():
    assert declared("orders", "returns").problems == ()


@pytest.mark.parametrize(
    ("topics", "schemas", "status", "words"),
    [
        (("returns",), ALL_SUBJECTS, Status.CRITICAL, "missing: 1 topic of the stack (orders)"),
        (("orders",), ALL_SUBJECTS, Status.DEGRADED, "not created: 1 topic of the stack (returns)"),
        (
            ("orders", "returns"),
            Schemas(subjects=frozenset({"returns-value"})),
            Status.CRITICAL,
            "missing: 1 subject of the stack (orders-value). `pulumi refresh`",
        ),
        (
            ("orders", "returns"),
            Schemas(subjects=frozenset({"orders-value"})),
            Status.DEGRADED,
            "not created: 1 subject of the stack (returns-value). `pulumi up`",
        ),
        (
            ("orders", "returns"),
            replace(ALL_SUBJECTS, containers=("schema-registry-dev",)),
            Status.CRITICAL,
            "answers from memory and is read-only. `docker restart schema-registry-dev`",
        ),
        (
            ("orders", "returns"),
            Schemas(error="no answer"),
            Status.CRITICAL,
            "schemas are unavailable: no answer",
        ),
    ],
)
def test_what_the_stack_declares_and_is_not_there_is_told(topics, schemas, status, words):
    (problem,) = declared(*topics, schemas=schemas).problems

    assert problem.status == status
    assert words in problem.text
