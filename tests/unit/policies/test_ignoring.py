"""`ignore_changes` exempts no topic: a new one is refused, and a deployed one gets a warning."""

import pytest

from messaging.guardrails.ignoring import DEPLOYED, Tolerated
from messaging.guardrails.reading import EXISTING_CLUSTER, STREAM, TOPIC
from tests.unit.policies.judging import QUEUES, resource, said, stack, topic

ISR = "min.insync.replicas"


def ignoring(setting, value, deployed=None):
    known = {"name": QUEUES[0], "config": {setting: deployed}} if deployed else {}
    queue = topic(QUEUES[0], {setting: value}, **{DEPLOYED: known})
    queue.opts.ignore_changes = [f'config["{setting}"]']
    queue.urn = queue.urn.replace(TOPIC, f"{STREAM}${TOPIC}")
    return queue


@pytest.mark.parametrize("deployed", [None, "1", "2"])
@pytest.mark.parametrize(
    ("policy", "setting"),
    [("topic-min-isr", ISR), ("topic-retention", "retention.ms"), ("dead-letter-retention", "retention.ms")],
)
def test_an_ignored_value_is_tolerated_only_if_it_is_deployed(policy, setting, deployed):
    (violation,) = said(policy, stack(**{QUEUES[0]: ignoring(setting, "1", deployed)}))

    assert isinstance(violation, Tolerated) == (deployed == "1")


def test_an_ignored_setting_that_is_inherited_is_judged_by_the_clusters_value():
    cluster = resource(EXISTING_CLUSTER, "identity", {"inherited": {QUEUES[0]: {ISR: "1"}}})

    assert said("topic-min-isr", [cluster, ignoring(ISR, None)])


def test_a_state_that_cannot_be_read_tolerates_nothing(monkeypatch, tmp_path):
    monkeypatch.setenv("PATH", str(tmp_path))
    queue = ignoring(ISR, "1")
    del queue.props[DEPLOYED]

    (violation,) = said("topic-min-isr", [queue])

    assert not isinstance(violation, Tolerated)
    assert "pulumi stack export" in violation
