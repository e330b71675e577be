"""What `health` makes of the disk guard's status."""

import pytest

from messaging.kafka.findings import Severity
from messaging.operations.health import disk_guard
from messaging.operations.health.answers import Answers, SurveyedNode

GIB = 1024**3
ANSWERS = Answers(stack="prod", nodes=[SurveyedNode(2, "kafka-2", broker=True)])
FLOOD = {
    "growing": {"topic": "doors", "bytes": 20 * GIB, "seconds": 600},
    "writer": {"user": "gate", "clientId": ""},
}
TRICKLE = FLOOD | {"growing": {"topic": "doors", "bytes": 1000, "seconds": 600}}


def findings(free_gib, at_fault=(), **members):
    disk = {"broker": 2, "freeBytes": free_gib * GIB, "bytes": 100 * GIB, "neededBytes": 5 * GIB}
    status = {"holds": free_gib < 5, "disks": [disk], "problem": "", "uncheckedSeconds": 0} | FLOOD | members
    return list(disk_guard.judge(status, "kafka-disk-guard", ANSWERS, at_fault))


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
