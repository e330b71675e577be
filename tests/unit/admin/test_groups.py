"""Offsets and lag of consumer groups, also while their coordinators move or fail."""

from types import SimpleNamespace

import pytest
from kafka.protocol.consumer.metadata import ConsumerProtocolAssignment

from messaging.admin import coordinators, groups
from messaging.admin.model import Watermarks
from messaging.admin.timed_reads import Deadline, NotFoundError, ReadError
from messaging.conventions.naming import RESTORED_GROUP
from messaging.kafka import protocol
from messaging.kafka.group_messages import ConsumerGroupDescribeResponse
from messaging.kafka.model import Group, Member
from messaging.kafka.protocol import Address, NodeError

ANY = Address(host="k", port=1)
NOT_COORDINATOR = 16
NO_SUCH_GROUP = 69


@pytest.fixture
def brokers(monkeypatch):
    """Two brokers that coordinate groups by the last letter of their names; `answers` are given in turn."""
    fake = SimpleNamespace(answers={1: [], 2: []}, looks=0)

    def ask(address, request, _, **options):
        if request.name == "FindCoordinatorRequest":
            fake.looks += 1
            entries = [
                {"key": key, "node_id": int(key[-1]), "port": int(key[-1])}
                for key in request.coordinator_keys
            ]
            return SimpleNamespace(
                coordinators=[SimpleNamespace(host="k", error_code=0, **row) for row in entries]
            )
        answer = fake.answers[address.port].pop(0)
        if isinstance(answer, Exception):
            raise answer
        return SimpleNamespace(groups=answer)

    monkeypatch.setattr(protocol, "ask", ask)
    return fake


def offset_answer(group, offset, error=0):
    partition = SimpleNamespace(partition_index=0, committed_offset=offset, metadata="")
    topic = SimpleNamespace(name="t", partitions=[partition])
    return SimpleNamespace(group_id=group, error_code=error, topics=[topic])


def committed(*names, seconds=5.0):
    return coordinators.committed([ANY], names, Deadline(seconds))


def test_offsets_of_all_groups_are_read_at_once(brokers):
    brokers.answers = {1: [[offset_answer("a1", 3), offset_answer("b1", -1)]], 2: [[offset_answer("c2", 4)]]}
    assert committed("a1", "b1", "c2") == {"a1": {("t", 0): 3}, "b1": {}, "c2": {("t", 0): 4}}


def test_reading_offsets_finds_a_moved_coordinator_again(brokers):
    brokers.answers[1] = [
        [offset_answer("a1", 0, NOT_COORDINATOR)],
        NodeError("gone"),
        [offset_answer("a1", 3)],
    ]
    assert committed("a1") == {"a1": {("t", 0): 3}}
    assert brokers.looks == 3


def test_reading_offsets_omits_only_the_groups_of_a_failed_coordinator(brokers):
    brokers.answers = {1: [NodeError("gone")] * 99, 2: [[offset_answer("c2", 4)]] * 99}
    assert committed("a1", "c2", seconds=0.2) == {"c2": {("t", 0): 4}}
    with pytest.raises(ReadError):
        committed("a1", seconds=0.2)


def test_describe_returns_members_of_new_and_classic_groups(brokers):
    new = ConsumerGroupDescribeResponse.Group
    other = ConsumerProtocolAssignment.TopicPartition
    topic = new.Member.One.Topic(topic_name="t", partitions=[1, 0])
    member = new.Member(
        member_id="m", client_id="c", client_host="h", assignment=new.Member.One(topic_partitions=[topic])
    )
    encoded = ConsumerProtocolAssignment(assigned_partitions=[other(topic="t", partitions=[2])], version=0)
    classic = SimpleNamespace(
        member_id="n", client_id="c", client_host="h", member_assignment=encoded.encode()
    )
    brokers.answers[1] = [
        [
            new(group_id="a1", group_state="Stable", assignor_name="uniform", members=[member], error_code=0),
            new(group_id="b1", error_code=NO_SUCH_GROUP),
            new(group_id="x1", error_code=NO_SUCH_GROUP),
        ],
        [
            SimpleNamespace(
                group_id="b1",
                group_state="PreparingRebalance",
                protocol_type="consumer",
                protocol_data="range",
                members=[classic],
                error_code=0,
            ),
            SimpleNamespace(
                group_id="x1", group_state="", protocol_data="", members=[], error_code=NO_SUCH_GROUP
            ),
        ],
    ]
    described, _ = coordinators.describe([ANY], ["a1", "b1", "x1"], Deadline())
    assert [(entry.state, entry.assignor, entry.coordinator) for entry in described] == [
        ("stable", "uniform", 1),
        ("preparing rebalance", "range", 1),
        ("dead", "", 1),
    ]
    assert [[entry.assigned for entry in group.members] for group in described] == [
        [(("t", 0), ("t", 1))],
        [(("t", 2),)],
        [],
    ]


@pytest.mark.parametrize(
    ("committed", "marks", "lag", "lost"),
    [
        (5, (0, 12), 7, 0),
        (20, (0, 12), 0, 0),
        (5, (8, 12), 7, 3),
        (None, (0, 4), None, 0),
        (4, None, None, 0),
    ],
)
def test_lag_counts_unread_records_and_lost_counts_those_deleted_by_retention(committed, marks, lag, lost):
    offsets = Watermarks(low=marks[0], high=marks[1]) if marks else None
    partition = groups.PartitionLag(topic="t", partition=0, committed=committed, offsets=offsets)
    assert (partition.lag, partition.lost) == (lag, lost)


def test_group_detail_lists_committed_and_assigned_partitions(kafka):
    kafka.add_topic("t", partitions=2)
    kafka.add_record("t", b"v")
    member = Member(id="m", client_id="worker", host="h", assigned=(("t", 1),))
    kafka.found_groups.append(Group(id="g", state="stable", members=(member,)))
    kafka.offsets["g"] = {("t", 0): 0, ("gone", 0): 5}
    detail = groups.detail(kafka, "g", Deadline())
    assert [(row.topic, row.partition, row.lag, row.client_id) for row in detail.partitions] == [
        ("gone", 0, None, None),
        ("t", 0, 1, None),
        ("t", 1, None, "worker"),
    ]
    assert detail.lag == 1


def test_an_unknown_group_is_not_found(kafka):
    with pytest.raises(NotFoundError):
        groups.detail(kafka, "x", Deadline())


def test_groups_of_internal_topics_do_not_crowd_out_others(kafka):
    for name, topic in (("apicurio-1", "_schemas"), ("apicurio-2", "_schemas"), ("ingest", "t")):
        kafka.found_groups.append(Group(id=name, state="empty"))
        kafka.offsets[name] = {(topic, 0): 0}
    listed = groups.list_groups(kafka, Deadline(), most=2)
    assert ([row.group.id for row in listed.rows], listed.more) == (["ingest", "apicurio-1"], 1)


def test_group_list_has_lag_and_names_the_problem_if_members_cannot_be_read(kafka, monkeypatch):
    def refuse(*_):
        raise ReadError("no coordinator")

    kafka.add_record("t", b"v")
    kafka.found_groups.append(Group(id="g", state="stable"))
    kafka.offsets["g"] = {("t", 0): 0}
    monkeypatch.setattr(kafka, "describe", refuse)
    listed = groups.list_groups(kafka, Deadline())
    assert (listed.rows[0].lag, listed.problems) == (1, ["no coordinator"])


def test_the_record_of_ended_restores_is_no_applications_group():
    assert groups.GroupLag(group=Group(id=RESTORED_GROUP, state="empty"), partitions=()).internal


def test_the_group_of_a_replay_is_not_counted_as_an_applications(kafka):
    for name in ("messaging-replay.t.dlq", "reader"):
        kafka.found_groups.append(Group(id=name, state="empty"))
        kafka.offsets[name] = {("t.dlq", 0): 0}
    listed = groups.list_groups(kafka, Deadline())
    assert [(row.group.id, row.internal) for row in listed.rows] == [
        ("reader", False),
        ("messaging-replay.t.dlq", True),
    ]
    assert listed.listed == 1
