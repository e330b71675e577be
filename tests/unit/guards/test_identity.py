"""Changes of listeners and authorities go step by step once any host has data."""

from contextlib import nullcontext
from types import SimpleNamespace

import pytest

from messaging.components.dynamic import identity

FACTS = {
    "clusterId": "c",
    "voters": ["1@kafka-1:9093"],
    "brokers": {"1": "kafka-1", "2": "kafka-2"},
    "data": {name: {"/data": f"{name}-data"} for name in ("kafka-1", "kafka-2")},
    "imageSource": "local",
    "kafkaRelease": "4.1",
    "topics": {},
    "overrides": {},
    "dockerHost": "replaced",
    "otherEngines": ["filled"],
}


@pytest.fixture(autouse=True)
def _data_only_on_the_second_host(monkeypatch):
    volumes = {"replaced": [], "filled": [{"Name": "kafka-2-data", "UsageData": {"Size": 1}}]}

    def connected(engine):
        return nullcontext(SimpleNamespace(df=lambda: {"Volumes": volumes[engine]}))

    monkeypatch.setattr(identity, "connected", connected)


def refusal(key, old, new):
    checked = identity.ClusterIdentityProvider().check(FACTS | {key: old}, FACTS | {key: new})
    return "".join(failure.reason for failure in checked.failures)


@pytest.mark.parametrize("key", ["security", "spread"])
@pytest.mark.parametrize(
    ("old", "step", "new"), [("plain", "prepare", "switch"), ("done", "switch", "plain")]
)
def test_transition_that_skips_a_step_is_refused_with_the_next_step(key, old, step, new):
    assert f"transition to {step}" in refusal(key, old, new)
    assert not refusal(key, old, step)


@pytest.mark.parametrize(
    ("old", "new", "is_refused"),
    [
        (["a"], ["a", "b"], False),
        (["a", "b"], ["b", "a"], False),
        (["b", "a"], ["b"], False),
        (["a"], ["b", "a"], True),
        (["a", "b"], ["b"], True),
    ],
)
def test_rotation_of_authorities_is_refused_unless_both_signers_are_trusted(old, new, is_refused):
    assert ("step by step" in refusal("authorities", old, new)) == is_refused
