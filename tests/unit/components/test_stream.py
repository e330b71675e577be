"""Stream in somebody's own program, with the checks that guard it."""

import asyncio
import json
import sys

import pulumi
import pytest
from pulumi.runtime import settings, stack
from pulumi.runtime.sync_await import _sync_await

from messaging.components import KafkaPlatform, Stream
from messaging.components.dynamic import catalogue, existing, topics
from messaging.components.dynamic.catalogue import CatalogueCheckProvider
from messaging.components.dynamic.stream_check import StreamCheckProvider
from messaging.kafka import cluster, wanted_topics
from messaging.operations.release import without_entry
from tests.fakes import topic_sizes

MONEY = '{"type": "fixed", "name": "shop.Money", "size": 8}'
ORDER = json.dumps({"type": "record", "name": "Order", "fields": [{"name": "total", "type": "shop.Money"}]})
TEXT = '"string"'
EXISTING = {"kafka": {"brokers": "kafka.example.org:9092"}}

pytestmark = pytest.mark.usefixtures("configure")


def platform(**args):
    return KafkaPlatform("shop", {"environment": "dev"} | args)


def stream(kafka, logical="orders", **args):
    return Stream(logical, {"platform": kafka, "owner": "shop", "purpose": "Orders."} | args)


def refusal(engine, program):
    with pytest.raises(pulumi.RunError) as raised:
        engine.run(program)
    return str(raised.value)


def run_as_program(program):
    """Runs a program as Pulumi's language host does, so that the hooks at its end run."""
    settings.set_root_resource(None)
    task = asyncio.ensure_future(stack.run_in_stack(program))
    try:
        _sync_await(task)
    finally:
        task.exception()  # SystemExit leaves the event loop before anybody has asked the task for it


def failures(provider, olds, news):
    return [failure.reason for failure in provider().check(olds, json.loads(json.dumps(news))).failures]


def test_every_argument_reaches_topics_quotas_and_subjects(engine, tmp_path):
    (tmp_path / "order.avsc").write_text(ORDER, encoding="utf-16")
    args = {
        "name": "placed",
        "key": TEXT,
        "value": tmp_path / "order.avsc",
        "types": [{"schema": MONEY, "compatibility": "FULL"}],
        "compatibility": "FORWARD",
        "key_compatibility": "NONE",
        "partitions": 3,
        "retention": "1h",
        "volume": "high",
        "cleanup": "compact,delete",
        "settings": {"preallocate": True},
        "inherit": ("compression.type",),
        "quotas": {"checkout": {"produce": "1m"}},
        "dead_letters": {"queues": "general", "partitions": 2, "retention": "2h"},
    }
    engine.run(lambda: stream(platform(), **args))

    own, queue = (engine.named(f"shop-{name}-topic").inputs for name in ("placed", "placed.dlq"))
    assert (own["partitions"], queue["partitions"], queue["config"]["retention.ms"]) == (3, 2, "7200000")
    assert own["config"] == {
        "cleanup.policy": "compact,delete",
        "message.timestamp.before.max.ms": "3600000",
        "min.insync.replicas": "1",
        "preallocate": "true",
        "retention.ms": "3600000",
    }
    levels = {
        inputs["subject"]: inputs["compatibility"] for inputs in engine.mocks.inputs("Subject").values()
    }
    assert levels == {"placed-key": "NONE", "placed-value": "FORWARD", "shop.Money": "FULL"}
    assert engine.named("shop-placed-checkout-quota").inputs["config"] == {"producer_byte_rate": "1048576"}
    assert "shop-placed-check" in engine.named("shop-placed-topic").depends_on()


def test_two_streams_share_a_type_and_a_stream_without_value_is_a_plain_topic(engine):
    def program():
        kafka = platform()
        for name in ("orders", "refunds"):
            stream(kafka, name, value=ORDER, types=[MONEY])
        stream(kafka, "raw")

    engine.run(program)

    assert engine.outputs["raw"]["topics"] == ["raw"]
    shared = engine.named("shop-types-shop.Money-subject")
    assert shared.name in engine.named("shop-refunds-value-subject").depends_on()


def test_invalid_arguments_are_reported_together_under_their_argument_names(engine):
    args = {
        "value": "order.avsc",
        "key": '{"type": "nothing"}',
        "partitons": 3,
        "min_insync_replicas": 0,
        "key_compatibility": "SOME",
        "settings": {"segment.ms": 1},
        "dead_letters": {"retention": "1h"},
        "access": {},
    }
    message = refusal(engine, lambda: stream(platform(), **args))

    title, *faults = message.split("\n  - ")
    assert title == "Stream 'orders':"
    assert sorted(fault.split()[0].rstrip(",") for fault in faults) == [
        *("access", "dead_letters.retention", "key", "key_compatibility", "min_insync_replicas"),
        *("partitons", "settings.segment.ms", "value"),
    ]
    assert "yaml" not in message


@pytest.mark.parametrize(
    ("of_platform", "args", "words"),
    [
        ({"environment": "prod"}, {"replicas": 2}, "too few replicas"),
        ({}, {"replicas": 2}, "more replicas than there are brokers"),
        ({}, {"name": "first.one.dlq"}, "the stream first.one has already"),
        ({}, {"name": "first_one"}, "differ only in"),
        ({}, {"quotas": {"app": {"consume": "1m"}}}, "a client has one"),
        ({}, {"value": ORDER, "types": [MONEY.replace("8", "4")]}, "another schema"),
        ({}, {"key": TEXT}, "key needs value"),
        ({"deleted": ["orders"]}, {}, "in deleted of KafkaPlatform 'shop'"),
        ({}, {"platform": None}, "platform is missing"),
    ],
)
def test_a_stream_that_does_not_fit_its_platform_is_refused(engine, of_platform, args, words):
    def program():
        kafka = platform(**of_platform)
        stream(kafka, "first.one", value=ORDER, types=[MONEY], quotas={"app": {"produce": "1m"}})
        stream(kafka, **args)

    assert words in refusal(engine, program)


def test_a_stream_inside_apply_is_refused(engine):
    def program():
        kafka = platform()
        kafka.network.apply(lambda _: stream(kafka))

    assert "inside `apply`" in refusal(engine, program)


@pytest.mark.parametrize("end", [lambda: None, sys.exit])
def test_removal_check_includes_streams_declared_after_the_program_waited_for_an_output(engine, end):
    def program():
        kafka = platform()
        assert _sync_await(stream(kafka).topic.future()) == "orders"
        stream(kafka, "later")
        end()

    try:
        run_as_program(program)
    except SystemExit:
        assert end is sys.exit

    assert engine.named("shop-removals-check").inputs["streams"] == ["later", "orders"]


def test_a_program_that_fails_reports_no_removals(engine):
    def program():
        platform()
        raise KeyError

    with pytest.raises(KeyError):
        run_as_program(program)

    assert "shop-removals-check" not in engine.mocks.inputs("CatalogueCheck")


@pytest.mark.parametrize("deleted", [[], ["gone", "orders.dlq"]])
def test_removing_a_stream_or_a_queue_is_refused_unless_it_is_in_deleted(engine, deleted):
    engine.run(lambda: stream(platform(deleted=deleted), value=TEXT, dead_letters={"queues": "none"}))
    olds = {"streams": ["gone", "orders"], "queues": {"orders": [""]}}

    reasons = failures(CatalogueCheckProvider, olds, engine.named("shop-removals-check").inputs)

    assert ["`deleted` of KafkaPlatform 'shop'" in reason for reason in reasons] == [True] * (
        2 - len(deleted)
    )


def test_fewer_partitions_or_replicas_and_refused_schemas_stop_a_stream(engine, monkeypatch):
    monkeypatch.setattr(topics, "refusals", lambda *_: [])
    monkeypatch.setattr(catalogue, "_refused", lambda _, news: [*news["subjects"]])
    engine.run(lambda: stream(platform(), value=TEXT))
    olds = {"topics": {"orders": {"partitions": 2, "replicationFactor": 3}}}

    reasons = failures(StreamCheckProvider, olds, engine.mocks.inputs("StreamCheck")["shop-orders-check"])

    for reason, words in zip(reasons, ("orders-value", "2 partitions", "3 replicas"), strict=True):
        assert reason.startswith("Stream 'orders': ")
        assert words in reason


def test_stream_without_state_is_refused_if_its_topic_exists(engine, monkeypatch):
    monkeypatch.setattr(cluster, "check_cluster_id", lambda *_, **__: None)
    monkeypatch.setattr(
        wanted_topics, "find", lambda address, *_, **__: topic_sizes.existing(address, {"orders": 1})
    )
    monkeypatch.setattr(wanted_topics, "refused_settings", lambda *_, **__: [])
    engine.run(lambda: stream(platform()))
    inputs = engine.mocks.inputs("StreamCheck")["shop-orders-check"]

    (reason,) = failures(StreamCheckProvider, {}, inputs)

    assert "kafka.adopt" in reason
    assert "topic delete" not in reason
    assert not failures(StreamCheckProvider, {"topics": inputs["topics"]}, inputs)


@pytest.mark.parametrize("adopt", [[], ["orders"]])
def test_a_topic_of_an_existing_cluster_is_taken_over_only_if_it_is_adopted(engine, monkeypatch, adopt):
    present = {"orders": wanted_topics.Size(partitions=1, replicas=1)}
    live = wanted_topics.ExistingTopics(cluster_id="theirs", controller=None, topics=present)
    monkeypatch.setattr(existing, "find", lambda *_: live)
    monkeypatch.setattr(wanted_topics, "refused_settings", lambda *_, **__: [])
    monkeypatch.setattr(wanted_topics, "effective_settings", lambda *_, **__: {})
    engine.run(lambda: stream(platform(kafka=EXISTING["kafka"] | {"adopt": adopt})))

    reasons = failures(StreamCheckProvider, {}, engine.mocks.inputs("StreamCheck")["shop-orders-check"])

    assert ["kafka.adopt" in reason for reason in reasons] == ([] if adopt else [True])
    assert engine.named("shop-orders-topic").options.get("importId", "") == "".join(adopt)


def test_adopting_a_topic_without_a_stream_is_refused(engine):
    assert "typo" in refusal(engine, lambda: stream(platform(kafka=EXISTING["kafka"] | {"adopt": ["typo"]})))


def test_release_finds_a_stream_by_its_topic():
    component = {"urn": "urn::shop-orders", "type": "messaging:index:EventStream"}
    topic = {
        "urn": "urn::topic",
        "type": "kafka:index/topic:Topic",
        "id": "orders",
        "parent": component["urn"],
    }

    state, released = without_entry(
        {"resources": [component | {"outputs": {"topics": ["orders"]}}, topic]}, "orders", "dev"
    )

    assert (state["resources"], released) == ([], ["orders"])
