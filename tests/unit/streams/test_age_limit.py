"""A topic refuses a message that its retention would delete at once, and no other."""

import pytest

from messaging.streams import age_limit
from messaging.streams.age_limit import FORMER_SETTING, SETTING
from messaging.streams.catalogue import loading
from messaging.streams.topics import TopicConstraints, plan

DAY, WEEK, MONTH = (str(days * 86_400_000) for days in (1, 7, 30))
UNLIMITED = str(2**63 - 1)
INHERITING = {"inherit": ["retention.ms"]}


def limit(entry, brokers=None, retention="30d"):
    """The limit of a catalogue's topic. `brokers` are their settings; None if others run them."""
    sizes = {name: {"partitions": 1, "retention": retention} for name in ("dev", "prod")}
    read, faults = loading.plain_topic("t", {"owner": "a", "purpose": "B.", "environments": sizes, **entry})
    assert not faults
    defaults = {} if brokers is None else age_limit.of_brokers(brokers)
    constraints = TopicConstraints(brokers=1, replication_factor=1, min_insync_replicas=1, defaults=defaults)
    (topic,) = plan([read], "dev", constraints)["t"]
    return topic.config.get(SETTING)


@pytest.mark.parametrize(
    ("entry", "brokers", "expected"),
    [
        ({}, None, MONTH),
        ({"cleanup": "compact,delete"}, {}, MONTH),
        ({"cleanup": "compact"}, {}, None),
        ({"settings": {"message.timestamp.type": "LogAppendTime"}}, {}, None),
        ({"settings": {SETTING: int(DAY)}}, {}, DAY),
        ({"settings": {SETTING: int(UNLIMITED)}}, {}, MONTH),
        ({"inherit": [SETTING]}, {}, None),
        ({}, {f"log.{SETTING}": DAY}, None),
        (INHERITING, {}, WEEK),
        (INHERITING, {"log.retention.ms": DAY}, DAY),
        (INHERITING, {"log.retention.ms": "-1"}, None),
        (INHERITING, None, None),
        ({"inherit": ["cleanup.policy"]}, {"log.cleanup.policy": "compact"}, None),
    ],
)
def test_a_declared_topic_gets_its_retention_as_its_limit_unless_a_lower_one_applies(
    entry, brokers, expected
):
    assert limit(entry, brokers) == expected


def test_a_topic_that_keeps_messages_for_ever_gets_no_limit():
    assert limit({}, {}, retention="forever") is None


@pytest.mark.parametrize("name", [SETTING, FORMER_SETTING])
@pytest.mark.parametrize(
    ("before", "changes", "after"),
    [
        (MONTH, {"retention.ms": DAY}, DAY),
        (MONTH, {"retention.ms": MONTH + "0"}, MONTH + "0"),
        (MONTH, {"retention.ms": None}, WEEK),
        (MONTH, {"retention.ms": "-1"}, None),
        (MONTH, {"cleanup.policy": "compact"}, None),
        (None, {"retention.ms": DAY}, DAY),
        (None, {"segment.ms": DAY}, None),
        (WEEK, {"retention.ms": "-1"}, WEEK),
        (WEEK, {"retention.ms": DAY}, DAY),
    ],
)
def test_the_limit_follows_a_changed_retention_unless_somebody_chose_a_lower_one(
    name, before, changes, after
):
    own = {"retention.ms": MONTH} | ({name: before} if before else {})

    following = age_limit.following(own, {"retention.ms": WEEK, name: UNLIMITED}, changes)

    assert following == ({} if before == after else {name: after})


def test_a_limit_that_the_change_names_is_left_as_given():
    assert age_limit.following({}, {}, {"retention.ms": DAY, SETTING: WEEK}) == {}


def test_a_cluster_without_the_setting_gets_its_former_name_unless_it_lacks_that_too():
    assert age_limit.for_cluster({SETTING: DAY}, []) == {SETTING: DAY}
    assert age_limit.for_cluster({SETTING: DAY}, [SETTING]) == {FORMER_SETTING: DAY}
    assert age_limit.for_cluster({SETTING: DAY}, [SETTING, FORMER_SETTING]) == {}
