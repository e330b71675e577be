"""What `health` makes of the disk guard's status."""

from collections import Counter
from dataclasses import replace

import pytest

from messaging.cluster.data_folder import DataFolder
from messaging.cluster.findings import Severity
from messaging.cluster.node_findings import judge_container
from messaging.cluster.roll import NodeContainer
from messaging.operations.health import disk_guard
from messaging.operations.health.answers import Answers, SurveyedNode
from messaging.operations.health.hosts import InspectedContainer

GIB = 1024**3
ANSWERS = Answers(stack="prod", nodes=[SurveyedNode(2, "kafka-2", broker=True)])
FLOOD = {
    "growing": {"topic": "doors", "bytes": 20 * GIB, "seconds": 600},
    "writer": {"user": "gate", "clientId": ""},
}
TRICKLE = FLOOD | {"growing": {"topic": "doors", "bytes": 1000, "seconds": 600}}


def findings(free_gib, at_fault=(), answers=ANSWERS, **members):
    disk = {"broker": 2, "freeBytes": free_gib * GIB, "bytes": 100 * GIB, "neededBytes": 5 * GIB}
    status = {"holds": free_gib < 5, "disks": [disk], "problem": "", "uncheckedSeconds": 0} | FLOOD | members
    return list(disk_guard.judge(status, "kafka-disk-guard", answers, at_fault))


def test_a_hold_is_critical_and_names_the_broker_the_topic_and_the_writer():
    (finding,) = findings(4)

    assert (finding.kind, finding.status) == ("disk-guard-holds", Severity.CRITICAL)
    assert all(name in finding.cause for name in ("kafka-2", "doors", "gate"))


def test_no_topic_is_blamed_for_a_disk_that_something_else_fills():
    (finding,) = findings(4, **TRICKLE)

    assert "doors" not in finding.text
    assert "gate" not in finding.text


@pytest.mark.parametrize(
    ("free_gib", "members", "kinds"), [(9, FLOOD, ["disk-guard-filling"]), (9, TRICKLE, []), (50, FLOOD, [])]
)
def test_a_flood_is_named_before_the_hold_once_the_disk_is_nearly_full(free_gib, members, kinds):
    assert [finding.kind for finding in findings(free_gib, **members)] == kinds


def test_a_guard_that_cannot_work_is_reported_unless_a_node_is_at_fault():
    blind = {"problem": "ClusterAuthorizationFailed", "uncheckedSeconds": 61}

    assert [finding.kind for finding in findings(50, **blind)] == ["disk-guard-blind"]
    assert findings(50, at_fault={"kafka-2"}, **blind) == []


WAITING = NodeContainer(state="running", built_from="", is_out_of_disk=True, lacking_room="9 MiB are free")
STOPPED = replace(
    ANSWERS,
    containers={"kafka-2": InspectedContainer(name="kafka-2", role="broker", host="", container=WAITING)},
    folders={"kafka-2": DataFolder(topic_bytes=Counter(orders=GIB, doors=9 * GIB))},
)


@pytest.mark.parametrize(
    ("free_gib", "members"),
    [(1, {"problem": "silence"}), (50, {}), (1, {"problem": "silence", "disks": [], "growing": None})],
    ids=["all brokers", "one whose disk the guard no longer sees", "before the guard has started"],
)
def test_topic_and_writer_are_still_named_when_brokers_have_stopped(free_gib, members):
    (finding,) = findings(free_gib, {"kafka-2"}, STOPPED, **members)

    assert all(name in finding.cause for name in ("kafka-2", "doors", "gate"))


def test_no_repair_is_advised_for_a_node_that_waits_for_room():
    assert "repair" not in judge_container("kafka-2", WAITING, "messaging repair").text
