"""An update warns of a retention that it would shorten, and stops at topics that are gone or foreign."""

import pytest

from messaging.components.dynamic import kafka_drift, stopped
from messaging.kafka import cluster, stored_messages, wanted_topics
from messaging.kafka.wanted_topics import Size
from tests.fakes import docker_api

WEEK = {"retention.ms": "604800000"}
QUARTER = {"retention.ms": "7776000000"}
PRESENT = {"orders": Size(partitions=1, replicas=1)}


@pytest.fixture
def check(monkeypatch, capsys):
    """Returns refusals and warnings for ``orders``, an empty topic that state and program keep a week."""

    def check(live, *, refreshed=False, **changes):
        monkeypatch.setattr(kafka_drift, "has_refreshed", lambda: refreshed)
        monkeypatch.setattr(cluster, "configuration", lambda _a, _k, names, **_: dict.fromkeys(names, live))
        monkeypatch.setattr(wanted_topics, "defaults", lambda *_, **__: {})
        monkeypatch.setattr(stored_messages, "topics_with_messages", lambda *_, **__: [])
        changes = {"retention": {"orders": WEEK}} | changes
        present = PRESENT if live else {}
        refused = kafka_drift.of_topics(None, changes, present, {"orders": WEEK}, overrides={}, timeout=1)
        return [*refused], capsys.readouterr().out

    return check


@pytest.mark.parametrize(
    "run", [{"refreshed": True}, {"updated": ["orders"]}, {"adopted": {"orders": 1}, "retention": {}}]
)
def test_an_update_that_reverts_a_longer_retention_warns_of_it(check, run):
    refused, warned = check(QUARTER, **run)

    assert refused == []
    assert "90 days -> 7 days deletes messages of orders" in warned


def test_a_retention_that_the_update_leaves_alone_or_lengthens_gets_no_warning(check):
    assert check(QUARTER) == check({"retention.ms": "1000"}, refreshed=True) == ([], "")


@pytest.mark.parametrize("change", ["updated", "deleted"])
def test_a_deleted_topic_stops_only_an_update_that_changes_it_without_a_refresh(check, change):
    (reason,), _ = check(None, **{change: ["orders"]})
    refused, warned = check(None, refreshed=True, **{change: ["orders"]})

    assert "`pulumi up --refresh`" in reason
    assert (refused, "again, empty" in warned) == ([], True)
    assert check(None) == ([], "")


@pytest.mark.parametrize(
    ("changes", "words"),
    [
        ({"created": ["orders"], "toAdopt": ["other"]}, "'messaging:kafka.adopt[1]=orders'"),
        ({"adopted": {"absent": 1.0}}, "which Kafka lacks"),
        ({"adopted": {"orders": 3.0}}, "has 1 replicas and would have 3."),
    ],
)
def test_a_topic_that_can_be_neither_created_nor_adopted_is_refused(changes, words):
    (reason,) = kafka_drift.of_existing_names(changes, PRESENT)

    assert words in reason


@pytest.mark.parametrize(
    ("states", "may_recover", "advice"),
    [
        (("exited", "paused"), True, "messaging repair"),
        (("restarting", "exited"), False, "messaging health"),
        (("restarting", "exited"), True, None),
        (("running", "exited"), False, None),
    ],
)
def test_a_change_is_refused_only_if_no_container_can_serve_it(states, may_recover, advice):
    details = {
        f"/containers/c{number}/json": {
            "State": {"Status": status},
            "NetworkSettings": {"Networks": {"n": {}}},
        }
        for number, status in enumerate(states)
    }
    with docker_api.serve(details) as engine:
        containers = [{"dockerHost": engine, "container": name} for name in ("c0", "c1")]
        refused = stopped.refusals(
            "the topic orders", [{"containers": containers, "mayRecover": may_recover}]
        )

    assert [advice in reason for reason in refused] == [True] * bool(advice)
