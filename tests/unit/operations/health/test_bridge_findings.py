"""How `health` judges the bridge's status."""

import time
from types import SimpleNamespace

import pytest

from messaging.cluster.findings import Severity
from messaging.operations.health import bridge
from messaging.services.bridge.unrouted import UnroutedTopics
from messaging.streams.mqtt import Pattern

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
    loss = {"cause": "session_lost", "at": round((time.time() - hours * 3600) * 1000)}

    assert findings(losses=[loss]) == [("bridge-possible-loss", grade) for grade in grades]


def unrouted(*topics, hours=0):
    noted = UnroutedTopics([Pattern("devices/{id}/readings"), Pattern("zigbee2mqtt/{name}")])
    for topic in topics:
        noted.add(topic, round((time.time() - hours * 3600) * 1000))
    return noted.plain()


@pytest.mark.parametrize(
    "typo", ["devices/a/reading", "Devices/a/readings", "/devices/a/readings/", "device/a/raedings"]
)
def test_a_typo_is_a_hint_for_a_day_however_many_commands_follow(typo):
    topics = [typo, *(f"devices/{number}/commands" for number in range(5000))]

    assert findings(unrouted=unrouted(*topics)) == [("bridge-unrouted", Severity.HEALTHY)]
    assert findings(unrouted=unrouted(typo, hours=25)) == []
    assert len(unrouted(*topics)) < 200


@pytest.mark.parametrize("topic", ["devices/a/commands", "zigbee2mqtt/bridge/logging", "other"])
def test_another_topic_without_a_route_is_only_in_the_summary(topic):
    assert findings(unrouted=unrouted(topic)) == []
    assert topic in bridge.summary(RELEASED | {"unrouted": unrouted(topic)})
