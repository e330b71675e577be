"""How `health` judges the bridge's status."""

import time
from types import SimpleNamespace

import pytest

from messaging.cluster.findings import Severity
from messaging.operations.health import bridge

RELEASED = {"broker": "mqtt://m", "connected": True, "behindSeconds": 0, "problem": "", "streams": ["s"]}


def findings(**members):
    answers = SimpleNamespace(command=lambda words: f"messaging {words}")
    return [
        (finding.kind, finding.status)
        for finding in bridge.judge(RELEASED | members, "mqtt-bridge", answers, ())
    ]


@pytest.mark.parametrize(
    ("members", "kinds"),
    [
        ({}, []),
        ({"problem": "of a bridge of an earlier release"}, ["bridge-behind"]),
        ({"problem": "slow", "waiting": [{"reason": "", "seconds": 2}]}, []),
        ({"problem": "slow", "waiting": [{"reason": "", "seconds": 11}]}, ["bridge-behind"]),
        ({"problem": "refused", "waiting": [{"reason": "no topic", "seconds": 0}]}, ["bridge-behind"]),
        ({"held": {"s": "a restore"}, "blockedBy": None, "behindSeconds": 99}, ["bridge-held"]),
        ({"held": {"s": "a restore"}, "blockedBy": "s"}, ["bridge-held", "bridge-behind"]),
        ({"sessionSeconds": {"asked": 60, "granted": 60}}, []),
        ({"sessionSeconds": {"asked": 60, "granted": 0}}, ["bridge-short-session"]),
    ],
)
def test_each_fault_in_the_status_degrades_the_platform(members, kinds):
    assert findings(**members) == [(kind, Severity.DEGRADED) for kind in kinds]


@pytest.mark.parametrize(("hours", "grades"), [(0, [Severity.DEGRADED]), (2, [Severity.HEALTHY]), (200, [])])
def test_a_possible_loss_is_a_fault_for_an_hour_and_then_a_hint(hours, grades):
    loss = {"cause": "killed", "at": round((time.time() - hours * 3600) * 1000)}

    assert findings(losses=[loss]) == [("bridge-possible-loss", grade) for grade in grades]


def test_a_message_without_a_route_is_a_hint():
    last = {"topic": "a/b", "at": round(time.time() * 1000)}

    assert findings(lastUnrouted=last) == [("bridge-unrouted", Severity.HEALTHY)]
