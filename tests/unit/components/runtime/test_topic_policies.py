"""Which values of a topic the built-in check judges, and when it only warns."""

import pytest

from messaging.components.runtime.topic_policies import JudgedTopic
from tests.unit.policies import judging

ISR = "min.insync.replicas"
SPELLINGS = [
    f'config["{ISR}"]',
    f'["config"]["{ISR}"]',
    f'config.["{ISR}"]',
    "config",
    "config.*",
    "config[*]",
    "*",
]


def values(isr):
    return {"name": "orders", "replicationFactor": 3.0, "config": {ISR: str(isr)}} if isr else {}


def judged(declared, deployed=None, *paths, **options):
    def analyze(props, _ignored):
        return judging.said("topic-min-isr", [judging.topic(**props)])

    return JudgedTopic(
        declared=values(declared), deployed=values(deployed), ignore_changes=paths, analyze=analyze, **options
    )


def outcome(verdict):
    return "refused" if verdict.refused else "warned" if verdict.tolerated else "passed"


@pytest.mark.parametrize("path", SPELLINGS)
def test_an_ignored_setting_is_judged_by_the_value_that_kafka_gets(path):
    assert outcome(judged(1, None, path).before()) == "refused"
    assert outcome(judged(1, 2, path).before()) == "passed"
    assert outcome(judged(2, 1, path).before()) == "warned"


@pytest.mark.parametrize("path", [f"config.{ISR}", 'config["retention.ms"]', "partitions", ""])
def test_a_path_that_does_not_reach_the_setting_hides_no_change(path):
    assert outcome(judged(1, 2, path, has_own_provider=True).before()) == "refused"


def test_a_deployed_violation_is_a_warning_only_on_an_own_provider():
    assert outcome(judged(1, 1, has_own_provider=True).before()) == "warned"
    assert outcome(judged(1, 1).before()) == "refused"


def test_a_topic_that_is_created_again_is_judged_as_new():
    assert outcome(judged(1, 2, "config").after({}, is_created=True)) == "refused"


def test_an_import_is_judged_by_the_value_that_it_finds():
    assert outcome(judged(2, None, "config").after(values(1), is_created=False)) == "refused"
