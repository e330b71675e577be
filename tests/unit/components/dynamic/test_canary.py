"""Tests that the canary's topic never fails an update, and that a refused topic is not drift."""

from types import SimpleNamespace

import pytest

from messaging.cluster import canary_topic
from messaging.components.dynamic import existing
from messaging.components.dynamic.canary import CanaryTopicProvider, ExistingCanaryTopicProvider
from messaging.kafka import cluster
from messaging.kafka.model import Broker
from messaging.kafka.protocol import NodeError

OWN = {
    "clusterId": "c",
    "nodes": [{"id": 1.0, "host": "localhost", "port": 9092.0}],
    "racks": {"1": ""},
    "replicationFactor": 1.0,
}
EXISTING = {"brokers": "localhost:9092", "login": {}, "without": ["segment.ms"], "replicationFactor": 3.0}


@pytest.fixture
def kafka(monkeypatch):
    """One fake broker, which refuses the first ``refusals`` attempts to create the topic."""
    state = SimpleNamespace(refusals=0, partitions={}, settings=None)

    def create(_address, topic, *, dry_run=False):
        if state.refusals:
            state.refusals -= 1
            raise NodeError("Authorization failed")
        if not dry_run:
            state.partitions = {0: (1,)}
            state.settings = topic.settings
            state.copies = topic.replicas

    monkeypatch.setattr(canary_topic, "_create", create)
    monkeypatch.setattr(
        canary_topic, "describe", lambda *_, **__: ([Broker(id=1, rack=None)], state.partitions)
    )
    monkeypatch.setattr(cluster, "check_cluster_id", lambda *_, **__: None)
    monkeypatch.setattr(cluster, "elect", lambda *_: None)
    monkeypatch.setattr(existing, "find", lambda *_: SimpleNamespace(controller=None))
    return state


@pytest.mark.parametrize(("refusals", "fails"), [(2, False), (1000, True)])
def test_a_failure_that_lasts_is_a_warning_and_the_next_update_tries_again(kafka, capsys, refusals, fails):
    provider = CanaryTopicProvider()
    kafka.refusals = refusals

    outputs = provider.create(OWN).outs

    assert ("warning" in capsys.readouterr().out) == fails
    assert provider.changed(outputs, OWN) == fails


def test_login_that_may_not_create_the_topic_gets_one_warning_and_no_drift(kafka, capsys):
    provider = ExistingCanaryTopicProvider()
    kafka.refusals = 1000

    assert provider.check({}, dict(EXISTING)).failures == []
    outputs = provider.create(EXISTING).outs

    assert not provider.changed(outputs, EXISTING)
    assert capsys.readouterr().out.count("canary.enabled") == 1

    kafka.refusals = 0
    assert provider.changed(outputs, EXISTING)
    provider.update("id", outputs, EXISTING)
    assert kafka.settings.keys() == {"cleanup.policy", "retention.ms"}
    assert not provider.changed(outputs, EXISTING)


@pytest.mark.parametrize(("refusals", "copies"), [(0, 3), (2, 1), (3, -1)])
def test_topic_gets_fewer_replicas_only_if_an_existing_cluster_refuses_more(kafka, refusals, copies):
    kafka.refusals = refusals

    ExistingCanaryTopicProvider().create(EXISTING)

    assert kafka.copies == copies
