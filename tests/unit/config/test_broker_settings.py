"""Which broker settings are dynamic, which need a rolling restart, and which are refused."""

import pytest

from messaging.config import broker_settings
from messaging.config.broker_settings import DYNAMIC, LEAST, RULE, WHERE_DURABLE, fault, refusal, same


@pytest.mark.parametrize("name", sorted(DYNAMIC))
def test_dynamic_setting_is_allowed(name: str) -> None:
    assert RULE.fullmatch(name)
    assert refusal(name) is None


@pytest.mark.parametrize(
    "name", ["queued.max.requests", "socket.send.buffer.bytes", "replica.lag.time.max.ms", "num.io.threads"]
)
def test_static_setting_is_allowed_but_not_dynamic(name: str) -> None:
    assert refusal(name) is None
    assert name not in DYNAMIC


@pytest.mark.parametrize(
    "name",
    [
        "node.id", "listeners", "advertised.listeners", "controller.quorum.voters", "log.dirs",
        "min.insync.replicas", "unclean.leader.election.enable", "auto.create.topics.enable",
        "offsets.topic.replication.factor", "transaction.state.log.min.isr", "broker.rack",
        "ssl.keystore.location", "sasl.jaas.config", "authorizer.class.name", "super.users",
        "log.retention.minutes", "log.retention.hours", "log.roll.hours", "log.roll.jitter.hours",
        "leader.replication.throttled.rate", "listener.name.internal.ssl.key.password",
        "heap.opts", "jmx.port", "log4j.loggers", "tools.log4j.loglevel", "jvm.performance.opts", "data.dirs",
        "advertised.host", "advertised.port", "delegation.token.secret.key",
        "allow.everyone.if.no.acl.found", "early.start.listeners", "config.providers",
        "config.providers.file.class", "principal.builder.class",
    ],
)  # fmt: skip
def test_setting_that_the_platform_manages_is_refused(name: str) -> None:
    assert refusal(name)


@pytest.mark.parametrize("name", ["log.level", "loglevel", "log4j.root.loglevel", "logging.level.root"])
def test_guessed_name_of_the_log_level_leads_to_its_key(name: str) -> None:
    assert "cluster.logLevel" in str(refusal(name))


@pytest.mark.parametrize(
    ("given", "shown"),
    [
        ("10000000", "1.0E7"), ("1", "1.0"), ("0.50", "0.5"), (" 1000", "1000"),
        ("compact, delete", "compact,delete"), ("TRUE", "true"), ("zstd", "zstd"),
    ],
)  # fmt: skip
def test_value_equals_its_normalized_form_from_kafka(given: str, shown: str) -> None:
    assert same(given, shown)


@pytest.mark.parametrize(
    ("value", "other"),
    [
        ("9223372036854775807", "9223372036854775806"), ("-1", "1"), ("compact,delete", "compact"),
        ("compact,delete", "delete,compact"), ("1", "true"), ("zstd", "gzip"), ("", "0"),
    ],
)  # fmt: skip
def test_different_values_are_not_equal(value: str, other: str) -> None:
    assert not same(value, other)


@pytest.mark.parametrize("name", LEAST)
def test_value_below_the_platforms_minimum_is_refused(name: str) -> None:
    least, _ = LEAST[name]

    assert refusal(name) is None
    assert fault(name, str(least), durable=True) is None
    assert fault(name, str(least - 0.01), durable=True)
    assert (fault(name, str(least - 0.01), durable=False) is None) is (name in WHERE_DURABLE)


@pytest.mark.parametrize(
    ("name", "right", "wrong"),
    [
        ("log.cleaner.dedupe.buffer.size", "2097152", "inf"),
        ("max.connections.per.ip.overrides", "10.0.0.1:100, host:200", "10.0.0.1:200,host:99"),
        ("max.connections.per.ip.overrides", "::1:100", "::1:x"),
        ("log.cleaner.enable", "TRUE", "false"),
    ],
)
def test_value_that_would_break_the_platform_is_refused(name: str, right: str, wrong: str) -> None:
    assert fault(name, right, durable=False) is None
    assert fault(name, wrong, durable=False)


def test_value_of_a_setting_without_a_platform_rule_is_not_checked() -> None:
    assert fault("queued.max.requests", "many", durable=True) is None


@pytest.mark.parametrize(
    ("name", "own"), [("retention.ms", "log.retention.ms"), ("max.message.bytes", "message.max.bytes")]
)
def test_a_topics_setting_is_refused_with_the_brokers_name(name, own):
    assert own in refusal(name)


@pytest.mark.parametrize(
    ("name", "given", "number"),
    [("log.retention.ms", "2w", "1209600000"), ("log.retention.bytes", "1g", "1073741824")],
)
def test_an_amount_with_a_unit_is_refused_with_its_number(name, given, number):
    assert fault(name, given, durable=False).endswith(number)
    assert fault(name, number, durable=False) is None


def test_the_controllers_timeouts_may_be_set_but_not_the_members_of_the_quorum():
    assert broker_settings.refusal("controller.quorum.fetch.timeout.ms") is None
    assert broker_settings.refusal("controller.quorum.bootstrap.servers")
