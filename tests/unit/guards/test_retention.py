"""A shorter retention of stored messages is deployed only with the override that names its value."""

import re
from types import SimpleNamespace

import pytest
import yaml

from messaging.components.dynamic import topics
from messaging.components.dynamic.cluster_settings import ClusterSettingsProvider
from messaging.components.dynamic.provider import PREVIEWING
from messaging.components.moves import shrinking
from messaging.conventions import tokens
from messaging.conventions.naming import REPAIRING
from messaging.errors import MessagingError
from messaging.kafka import cluster, configs, stored_messages, wanted_topics
from messaging.kafka.model import Broker, Metadata, PartitionMetadata, TopicMetadata
from messaging.kafka.protocol import NodeError
from messaging.report import assemble
from messaging.report.preview import Preview, Step
from tests.fakes.broker_settings import Brokers, props
from tests.fakes.topic_sizes import existing

DAY, WEEK, MONTH = (str(days * 86_400_000) for days in (1, 7, 30))
DEFAULTS = {"cleanup.policy": "delete", "retention.ms": WEEK, "retention.bytes": "-1"}
TO_A_WEEK = "orders retention.ms 30 days -> 7 days"


class Kafka(Brokers):
    """Brokers with the topic ``orders``, which has a message."""

    def __init__(self):
        super().__init__()
        self.live = {}
        self.orders = {"retention.ms": MONTH}
        self.offsets = range(5, 6)
        self.partitions = [SimpleNamespace(topic="orders")]

    def configuration(self, address, kind, names, **options):
        if kind == configs.TOPIC:
            return {name: dict(self.orders) for name in names}
        return super().configuration(address, kind, names, **options)

    def metadata(self, *_, **__):
        topic = TopicMetadata(
            name="orders", partitions=(PartitionMetadata(id=0, leader=1, replicas=(1,), isr=(1,)),)
        )
        return Metadata(cluster_id="c", brokers=(Broker(id=1),), topics={"orders": topic})

    def ends(self, *_):
        if self.offsets is None:
            raise NodeError("the leader does not answer")
        return self.offsets


@pytest.fixture
def kafka(monkeypatch):
    fake = Kafka()
    for name in ("configuration", "configure", "own_settings", "check_cluster_id", "read_view"):
        monkeypatch.setattr(cluster, name, getattr(fake, name))
    monkeypatch.setattr(cluster, "settings_rejection", fake.tried)
    monkeypatch.setattr(stored_messages.metadata, "read", fake.metadata)
    monkeypatch.setattr(stored_messages.replica_reads, "ends", fake.ends)
    monkeypatch.setattr(wanted_topics, "find", lambda address, *_, **__: existing(address, {"orders": 1}))
    monkeypatch.setattr(
        wanted_topics, "defaults", lambda _, names, *__, **___: dict.fromkeys(names, DEFAULTS)
    )
    monkeypatch.setattr(wanted_topics, "refused_settings", lambda *_, **__: [])
    return fake


def named(refusals):
    return [name for text in refusals for name in re.findall(r"\{'(.+?)': \{reason", text)]


def of_topic(wanted, *overrides, brokers=None, previewing=True):
    """The overrides that an update of ``orders`` lacks. The state keeps it for a month."""
    news = props() | {
        "partitions": {"orders": 1},
        "topicSettings": {"orders": wanted},
        "changes": {"updated": ["orders"], "retention": {"orders": {"retention.ms": MONTH}}},
        "overrides": dict.fromkeys(overrides, "a reason"),
        PREVIEWING: previewing,
    }
    return named(topics.refusals(news, brokers))


def of_brokers(before, after, *overrides):
    news = props(**after) | {"overrides": dict.fromkeys(overrides, "a reason")}
    return named(ClusterSettingsProvider().check_inputs(props(**before), news))


@pytest.mark.parametrize(
    ("wanted", "override"),
    [
        ({"retention.ms": WEEK}, TO_A_WEEK),
        ({}, TO_A_WEEK),
        ({"retention.ms": MONTH, "retention.bytes": "9"}, "orders retention.bytes unlimited -> 9"),
        ({"cleanup.policy": "compact"}, "orders cleanup.policy delete -> compact"),
    ],
)
def test_a_topic_with_messages_keeps_less_only_with_the_override_that_the_refusal_names(
    kafka, wanted, override
):
    assert of_topic(wanted) == [override]
    assert of_topic(wanted, override) == []


def test_an_override_does_not_cover_a_shorter_value(kafka):
    assert of_topic({"retention.ms": DAY}, TO_A_WEEK) == ["orders retention.ms 30 days -> 1 day"]
    assert of_topic({}, TO_A_WEEK, brokers=({}, {"log.retention.ms": DAY})) != []


def test_an_override_for_a_new_cleanup_policy_does_not_cover_another_retention(kafka):
    kafka.orders = {"cleanup.policy": "compact"}
    (override,) = of_topic({"cleanup.policy": "delete", "retention.ms": MONTH + "0"})

    assert of_topic({"cleanup.policy": "delete", "retention.ms": MONTH}, override) != []


def test_a_longer_retention_and_an_empty_topic_need_no_override(kafka):
    assert of_topic({"retention.ms": "-1"}) == []
    kafka.offsets = range(5, 5)
    assert of_topic({"retention.ms": DAY}) == []


def test_an_update_that_reverts_a_longer_retention_from_outside_needs_an_override(kafka):
    kafka.orders = {"retention.ms": "-1"}

    assert of_topic({"retention.ms": MONTH, "segment.ms": DAY}) == [
        "orders retention.ms unlimited -> 30 days"
    ]


def test_a_topic_that_does_not_answer_counts_as_one_with_messages(kafka):
    kafka.offsets = None
    assert of_topic({"retention.ms": WEEK}) == [TO_A_WEEK]

    kafka.silent = {9092, 9093}
    assert of_topic({"retention.ms": WEEK}, previewing=False) == [TO_A_WEEK]


def test_a_shorter_default_needs_an_override_if_a_topic_with_messages_inherits_it(kafka):
    shorter = {"log_retention_ms": DAY}
    assert of_brokers({}, shorter) == []

    kafka.orders = {}
    assert of_brokers({}, shorter) == ["log.retention.ms 7 days -> 1 day"]
    assert of_brokers({}, shorter, "log.retention.ms 7 days -> 1 day") == []
    assert of_brokers({}, {"log_retention_ms": "1000"}, "log.retention.ms 7 days -> 1 day") != []


@pytest.mark.parametrize("of_one_broker", [False, True])
def test_a_longer_default_from_outside_stops_an_update_and_outlasts_a_repair(
    kafka, monkeypatch, of_one_broker
):
    kafka.orders = {}
    by_hand = kafka.own.setdefault(1, {}) if of_one_broker else kafka.live
    by_hand |= {"log.retention.ms": MONTH, "log.roll.ms": DAY}
    assert of_brokers({}, {}) == ["log.retention.ms 30 days -> 7 days"]

    monkeypatch.setenv(REPAIRING, "yes")
    assert of_brokers({}, {}) == []
    ClusterSettingsProvider().update("settings", props(), props())

    assert by_hand == {"log.retention.ms": MONTH}


def test_a_users_own_topic_keeps_less_only_with_its_override():
    known, wanted = ({"name": "orders", "config": {"retention.ms": kept}} for kept in (MONTH, WEEK))

    with pytest.raises(MessagingError, match=TO_A_WEEK):
        shrinking.guard_plain_topic(known, wanted, [], ())
    shrinking.guard_plain_topic(known, wanted, [TO_A_WEEK], ())
    shrinking.guard_plain_topic(known, wanted, [], ['config["retention.ms"]'])


@pytest.mark.parametrize("is_confirmed", [False, True])
def test_a_report_without_a_cluster_names_the_override_that_the_update_may_need(is_confirmed):
    def step(operation, kind, old, new):
        return Step(operation=operation, urn=f"urn:pulumi:prod::p::{kind}::it", type=kind, old=old, new=new)

    old, new = ({"name": "orders", "config": {"retention.ms": kept}} for kept in (MONTH, WEEK))
    identity = {"overrides": {TO_A_WEEK: "a reason"} if is_confirmed else {}}
    steps = [
        step("same", tokens.CLUSTER_IDENTITY, identity, identity),
        step("update", tokens.TOPIC, old, new),
    ]

    review = assemble.compare(Preview(steps=steps), None, "")

    assert [TO_A_WEEK in caution.text for caution in review.cautions] == [True] * (not is_confirmed)


def test_the_printed_override_of_an_inherited_retention_is_yaml_and_allows_the_change():
    known = {"name": "orders"}
    wanted = known | {"config": {"retention.ms": DAY}}
    with pytest.raises(MessagingError) as refused:
        shrinking.guard_plain_topic(known, wanted, {}, ())
    overrides = yaml.safe_load(str(refused.value).partition("allow it: ")[2])["overrides"]

    shrinking.guard_plain_topic(known, wanted, overrides, ())
