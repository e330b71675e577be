"""Tests the check that refuses fewer partitions and invalid settings before any topic changes."""

import pytest

from messaging.components.dynamic import topics
from messaging.components.dynamic.cluster_settings import ClusterSettingsProvider
from messaging.components.dynamic.provider import PREVIEWING
from messaging.components.dynamic.topics import RECORDED
from messaging.kafka import wanted_topics
from messaging.kafka.protocol import NodeError
from tests.fakes.broker_settings import props
from tests.fakes.topic_sizes import existing

WRONG = {"segment.bytes": "0"}


@pytest.fixture
def failures(brokers, monkeypatch):
    """Returns the check's refusals for a cluster whose topic ``readings`` has 3 partitions of 2 replicas."""

    def counts(address, topics, **_):
        if address.port in brokers.silent:
            raise NodeError("does not answer")
        return existing(address, {name: 3 for name in topics if name == "readings"}, replicas=2)

    def failures(wanted, overrides=(), *, previewing=True, recorded=(), **settings):
        news = props() | {
            "partitions": wanted,
            "topicSettings": settings,
            "overrides": dict.fromkeys(overrides, "r"),
            PREVIEWING: previewing,
            RECORDED: dict(recorded),
        }
        checked = ClusterSettingsProvider().check({}, news)
        assert checked.inputs == props(), "the state keeps settings alone"
        return [failure.reason for failure in checked.failures]

    def refused(_address, topics, **_):
        return [(name, "Value must be at least 1") for name in topics if topics[name].settings == WRONG]

    monkeypatch.setattr(wanted_topics, "find", counts)
    monkeypatch.setattr(wanted_topics, "refused_topics", refused)
    monkeypatch.setattr(wanted_topics, "refused_settings", refused)
    return failures


@pytest.mark.parametrize("previewing", [True, False])
def test_fewer_partitions_are_refused_with_the_fix(failures, previewing):
    (reason,) = failures({"readings": 1.0, "new": 1.0}, previewing=previewing)

    for words in ("readings has 3 partitions", "its stream 3 partitions", "messaging topic delete readings"):
        assert words in reason


def test_same_or_more_partitions_pass(failures):
    assert failures({"readings": 3.0}) == failures({"readings": 6.0}) == []


def test_an_override_allows_the_change_that_it_names(failures):
    assert failures({"readings": 1.0}, ["readings partitions 3 -> 1"]) == []
    assert failures({"readings": 2.0}, ["readings partitions 3 -> 1"])


def test_check_needs_one_answering_broker_and_passes_if_none_answers(brokers, failures):
    brokers.silent = {9092}
    assert failures({"readings": 1.0})
    brokers.silent = {9092, 9093}
    assert failures({"readings": 1.0}) == []


def test_check_refuses_topic_settings_that_the_brokers_reject(failures):
    right = {"segment.bytes": "1048576"}

    reasons = failures({"readings": 3.0, "new": 1.0, "other": 1.0}, readings=WRONG, new=WRONG, other=right)

    assert [reason.partition(":")[0].rsplit(" ", 1)[1] for reason in reasons] == ["new", "readings"]


def sizes(state, wanted):
    keys = ("partitions", "replicationFactor")
    return {
        "readings": {
            "state": dict(zip(keys, state, strict=True)),
            "wanted": dict(zip(keys, wanted, strict=True)),
        }
    }


@pytest.mark.parametrize(
    ("state", "wanted", "needs_refresh"),
    [
        pytest.param((1, 2), (3, 2), True, id="killed after Kafka added the partitions"),
        pytest.param((6, 2), (6, 2), True, id="failed before Kafka added them"),
        pytest.param((3, 1), (3, 2), True, id="replicas were added by a rebalance"),
        pytest.param((3, 2), (6, 2), False, id="an ordinary change"),
        pytest.param((4, 2), (6, 2), False, id="a further change after a failed one"),
    ],
)
def test_a_change_that_the_plugin_would_skip_or_repeat_names_the_refresh(
    failures, capsys, state, wanted, needs_refresh
):
    assert failures({"readings": wanted[0]}, recorded=sizes(state, wanted)) == []
    assert ("pulumi up --refresh" in capsys.readouterr().out) == needs_refresh


def test_more_replicas_are_refused_with_the_command_that_adds_them(failures):
    (reason,) = failures({"readings": 3}, recorded=sizes((3, 2), (3, 3)))

    assert "messaging rebalance --copies 3 --execute" in reason
    assert "pulumi refresh" in reason


@pytest.mark.parametrize(("state", "refreshes"), [(2, False), (3, False), (1, True)])
def test_fewer_replicas_than_kafka_has_need_the_override(failures, monkeypatch, state, refreshes):
    monkeypatch.setattr(topics, "has_refreshed", lambda: refreshes)
    recorded = sizes((3, state), (3, 1))

    (reason,) = failures({"readings": 3}, ["readings replicas 3 -> 1"], recorded=recorded)

    assert "Give its stream 2 replicas" in reason
    assert "'readings replicas 2 -> 1'" in reason
    assert failures({"readings": 3}, ["readings replicas 2 -> 1"], recorded=recorded) == []


@pytest.mark.parametrize("declared", [1, 3])
def test_other_replicas_in_kafka_stop_only_an_update_that_refreshes(failures, monkeypatch, declared):
    recorded = sizes((3, declared), (3, declared))
    assert failures({"readings": 3}, recorded=recorded) == []

    monkeypatch.setattr(topics, "has_refreshed", lambda: True)
    assert failures({"readings": 3}, recorded=recorded)


def test_an_update_keeps_the_states_replicas_while_no_broker_answers(brokers, failures):
    brokers.silent = {9092, 9093}

    assert failures({"readings": 3}, previewing=False, recorded=sizes((3, 2), (3, 1)))


@pytest.mark.usefixtures("failures")
def test_adoption_is_advised_only_for_a_topic_that_the_state_lacks():
    news = props() | {"partitions": {"readings": 3}, "newTopics": ["readings"]}

    (reason,) = topics.refusals(news)

    assert "kafka.adopt" in reason
    assert topics.refusals(news | {RECORDED: sizes((3, 2), (3, 2))}) == []


def test_taking_back_a_change_that_was_saved_but_failed_is_refused_until_a_refresh(failures):
    (reason,) = failures({"readings": 3}, recorded=sizes((6, 2), (3, 2)))

    assert "`pulumi refresh" in reason


@pytest.mark.parametrize(("wanted", "warnings"), [(1, 0), (2, 1)])
def test_a_refresh_is_advised_for_added_partitions_only_once_they_are_declared(monkeypatch, wanted, warnings):
    said = []
    monkeypatch.setattr(topics, "notify", said.append)
    sizes = {
        "state": {"partitions": 1, "replicationFactor": 1},
        "wanted": {"partitions": wanted, "replicationFactor": 1},
    }

    refusals = topics.stale_state_refusals({"t": topics.Size(partitions=2, replicas=1)}, {"t": sizes})

    assert (refusals, len(said)) == ([], warnings)
