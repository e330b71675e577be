"""Tests how ClusterSettings compares, reports and sets the brokers' dynamic settings."""

import pytest

from messaging.components.dynamic.cluster_settings import ClusterSettingsProvider
from messaging.components.dynamic.provider import Refusal
from messaging.kafka.model import Partition
from messaging.report import by_hand
from messaging.report.preview import Diagnostic
from tests.fakes.broker_settings import NODES, props
from tests.support.closed_port import CLOSED_ADDRESS, CLOSED_PORT, hold_closed_port


def test_create_sets_nothing_if_the_addresses_belong_to_another_cluster(brokers):
    brokers.strangers = {9092, 9093}

    with pytest.raises(Refusal, match="localhost:9093 belongs to another Kafka cluster"):
        ClusterSettingsProvider().create(props(log_retention_ms="1000"))

    assert brokers.told == []


def test_create_skips_a_broker_of_another_cluster(brokers):
    brokers.strangers = {9092}

    ClusterSettingsProvider().create(props(log_retention_ms="1000"))

    assert brokers.told == [{"log.retention.ms": "1000"}]


def test_diff_reports_manual_changes_of_cluster_wide_settings(brokers, capsys):
    wanted = props(min_insync_replicas="2", unclean_leader_election_enable="false")
    brokers.live = {"min.insync.replicas": "1", "unclean.leader.election.enable": "true"}

    assert ClusterSettingsProvider().diff("settings", wanted, wanted).changes

    output = capsys.readouterr().out
    assert "min.insync.replicas 1 -> 2" in output
    assert "unclean.leader.election.enable true -> false" in output


def test_diff_does_not_report_a_new_clusters_missing_settings_as_manual_changes(brokers, capsys):
    wanted = props(min_insync_replicas="2", unclean_leader_election_enable="false", log_segment_bytes="9")
    brokers.live = {"min.insync.replicas": "2"}

    assert ClusterSettingsProvider().diff("settings", wanted, wanted).changes
    assert "by hand" not in capsys.readouterr().out


def test_update_deletes_removed_settings_and_does_not_resend_unchanged_ones(brokers):
    olds = props(log_retention_ms="5", log_roll_ms="9")
    news = props(log_retention_ms="5")
    brokers.live = {"log.retention.ms": "5", "log.roll.ms": "9"}

    ClusterSettingsProvider().update("settings", olds, news)

    assert brokers.told == [{"log.roll.ms": None}]


def test_diff_ignores_a_change_of_the_brokers_addresses(brokers):
    olds = props(log_retention_ms="5")

    assert not ClusterSettingsProvider().diff("settings", olds, olds | {"nodes": NODES[:1]}).changes
    assert ClusterSettingsProvider().diff("settings", olds, props(log_retention_ms="6")).changes
    assert brokers.told == []


def test_preview_reports_a_dynamic_change_once_and_sets_nothing(brokers, capsys):
    olds = props(log_retention_ms="5")
    news = props(log_retention_ms="6")

    ClusterSettingsProvider().check(olds, news)
    ClusterSettingsProvider().diff("settings", olds, news)

    assert brokers.told == []
    assert capsys.readouterr().out == "dynamic: log.retention.ms 5 -> 6 while the brokers run\n"


def test_preview_reports_a_shorter_retention_on_its_own_line(brokers, capsys):
    olds = props(log_retention_ms="6", log_roll_ms="1")
    news = props(log_retention_ms="5", log_roll_ms="2")

    ClusterSettingsProvider().check(olds, news)

    assert capsys.readouterr().out.splitlines() == [
        "shorter retention: log.retention.ms 6 -> 5 while the brokers run",
        "dynamic: log.roll.ms 1 -> 2 while the brokers run",
    ]


def test_create_fails_and_names_each_broker_if_none_answers():
    other = hold_closed_port()
    nodes = [
        {"id": 1.0, "host": "127.0.0.1", "port": float(CLOSED_PORT)},
        {"id": 2.0, "host": "127.0.0.1", "port": float(other)},
    ]

    with pytest.raises(Refusal, match=f"{CLOSED_ADDRESS} .*; 127.0.0.1:{other} "):
        ClusterSettingsProvider().create(props(log_retention_ms="6") | {"nodes": nodes})


# --- failed and interrupted updates ---


def test_update_fails_until_the_broker_applies_the_setting(brokers):
    brokers.keeps = {"log.retention.bytes": "-1"}
    olds = props(log_retention_ms="5")
    news = props(log_retention_ms="5", log_retention_bytes="1000")

    for _ in range(2):
        with pytest.raises(Refusal, match=r"broker 1 has not applied log\.retention\.bytes"):
            ClusterSettingsProvider().update("settings", olds, news)
    brokers.keeps = {}
    ClusterSettingsProvider().update("settings", olds, news)

    assert brokers.told == [{"log.retention.bytes": "1000"}]


def test_setting_left_by_a_killed_run_is_drift_and_is_removed(brokers, capsys):
    brokers.live |= {"log.retention.bytes": "1000"}
    wanted = props(log_retention_ms="5")

    assert ClusterSettingsProvider().diff("settings", wanted, wanted).changes
    assert "dynamic: log.retention.bytes 1000 -> default while the brokers run" in capsys.readouterr().out
    ClusterSettingsProvider().update("settings", wanted, wanted)

    assert brokers.live == {"log.retention.ms": "5"}
    assert not ClusterSettingsProvider().diff("settings", wanted, wanted).changes


@pytest.mark.parametrize(
    ("live", "kind"),
    [
        ({"log.retention.ms": "4"}, "dynamic"),
        ({"log.retention.ms": "6"}, "shorter retention"),
        ({}, "shorter retention"),
    ],
)
def test_diff_reports_a_live_value_that_differs_from_the_declared_one(brokers, capsys, live, kind):
    brokers.live = live
    wanted = props(log_retention_ms="5")

    assert ClusterSettingsProvider().diff("settings", wanted, wanted).changes
    was = live.get("log.retention.ms", "default")
    assert f"{kind}: log.retention.ms {was} -> 5 while the brokers run" in capsys.readouterr().out


def test_per_broker_setting_is_reported_as_drift_and_removed(brokers, capsys):
    brokers.own = {2: {"log.retention.ms": "9", "leader.replication.throttled.rate": "1"}}
    wanted = props(log_retention_ms="5")

    assert ClusterSettingsProvider().diff("settings", wanted, wanted).changes
    output = capsys.readouterr().out
    ClusterSettingsProvider().update("settings", wanted, wanted)

    assert output.startswith("shorter retention")
    assert by_hand.settings([Diagnostic(severity="info", text=output)]) == [
        by_hand.Setting(owner="broker 2", name="log.retention.ms", declared="5", actual="9")
    ]
    assert brokers.own == {2: {"leader.replication.throttled.rate": "1"}}


def test_settings_that_a_stack_cannot_set_are_left_alone(brokers):
    brokers.live |= {"leader.replication.throttled.rate": "1", "min.insync.replicas": "2"}
    wanted = props(log_retention_ms="5")

    assert not ClusterSettingsProvider().diff("settings", wanted, wanted).changes
    ClusterSettingsProvider().update("settings", wanted, wanted)
    assert brokers.told == []


def test_diff_skips_an_unreachable_broker_after_a_short_timeout(brokers):
    brokers.silent = {9092}
    brokers.live = {"log.retention.ms": "6"}
    wanted = props(log_retention_ms="5")

    assert ClusterSettingsProvider().diff("settings", wanted, wanted).changes
    assert brokers.timeouts == [1.0, 1.0, 1.0, 2.0, 2.0], "then all brokers at once, for their own settings"


def test_without_any_broker_a_preview_compares_state_and_program(brokers):
    brokers.silent = {9092, 9093}
    olds = props(log_retention_ms="5")

    assert not ClusterSettingsProvider().diff("settings", olds, olds).changes
    assert ClusterSettingsProvider().diff("settings", olds, props(log_retention_ms="6")).changes


def test_preview_refuses_each_value_that_the_brokers_reject(brokers):
    brokers.wrong = {frozenset({"log.retention.ms"}): "no number", frozenset({"log.preallocate"}): "no truth"}
    olds = props(compression_type="zstd")

    def refused(**settings):
        return [
            failure.reason for failure in ClusterSettingsProvider().check(olds, props(**settings)).failures
        ]

    both = refused(log_retention_ms="x", log_preallocate="y", compression_type="gzip")
    assert [("log.retention.ms" in reason, "log.preallocate" in reason) for reason in both] == [
        (False, True),
        (True, False),
    ]
    assert refused(compression_type="gzip") == []


def test_preview_refuses_conflicting_values_in_one_message(brokers):
    brokers.wrong = {frozenset({"log.roll.ms", "log.roll.jitter.ms"}): "one is larger"}

    check = ClusterSettingsProvider().check(props(), props(log_roll_ms="1", log_roll_jitter_ms="2"))

    assert len(check.failures) == 1
    assert "one is larger" in check.failures[0].reason


# --- raising min.insync.replicas too high for the internal topics ---


def partition_of(topic, count, least=2):
    replicas = tuple(range(1, count + 1))
    return Partition(topic=topic, number=0, leader=1, replicas=replicas, in_sync=replicas, min_in_sync=least)


def with_min_isr(least):
    nodes = [{"id": float(number), "host": "localhost", "port": 9091.0 + number} for number in range(1, 6)]
    return props(min_insync_replicas=str(least)) | {"nodes": nodes}


@pytest.fixture
def refused(brokers):
    """Returns a change's refusals on five brokers, where only the offsets topic has just three replicas."""
    brokers.partitions = [
        partition_of("sensor-data", 5),
        partition_of("__consumer_offsets", 3),
        partition_of("_schemas", 5),
    ]

    def check(olds, news):
        return [
            failure.reason
            for failure in ClusterSettingsProvider().check(olds, news | {"stackName": "prod"}).failures
        ]

    return check


def test_raising_min_isr_is_refused_if_an_internal_topic_would_have_no_spare_replica(refused):
    (reason,) = refused(with_min_isr(2), with_min_isr(4))

    assert "cannot be raised to 4" in reason
    assert "__consumer_offsets" in reason
    assert "`messaging rebalance --copies 5 --execute --stack prod`" in reason
    assert refused(with_min_isr(2), with_min_isr(2)) == refused(with_min_isr(3), with_min_isr(2)) == []


def test_raising_min_isr_ignores_user_topics_and_topics_with_their_own_value(brokers, refused):
    brokers.minima = {"__consumer_offsets": "2"}
    brokers.partitions.append(partition_of("made-by-hand", 1))

    assert refused(with_min_isr(2), with_min_isr(4)) == []


def test_raising_min_isr_to_the_number_of_brokers_passes(refused):
    assert refused(with_min_isr(2), with_min_isr(5)) == []
    assert refused(props(min_insync_replicas="1"), props(min_insync_replicas="2")) == []


def test_min_isr_that_is_in_force_passes_even_if_the_state_lacks_it(brokers, refused):
    brokers.partitions[1] = partition_of("__consumer_offsets", 3, least=3)

    assert refused(with_min_isr(3) | {"settings": {"log.segment.bytes": "1"}}, with_min_isr(3)) == []


def test_a_shorter_retention_names_the_topics_that_inherit_it(brokers, capsys):
    declared = {"own": {"retention.ms": "9"}, "inheriting": {}, "compacted": {"cleanup.policy": "compact"}}

    ClusterSettingsProvider().check(
        props(log_retention_ms="6"), props(log_retention_ms="5") | {"topicSettings": declared}
    )

    assert "such as inheriting. It does not affect compacted, own" in capsys.readouterr().out
