"""What a preview refuses on a cluster that somebody else runs, before anything there is touched."""

import pytest

from messaging.components.dynamic import existing
from messaging.components.dynamic.existing import ExistingIdentityProvider, login_inputs, plugin_faults
from messaging.kafka import cluster as kafka
from messaging.kafka import wanted_topics
from messaging.kafka.protocol import AccessError
from messaging.kafka.wanted_topics import ExistingTopics, Size
from messaging.security.credentials import Credentials, PasswordAccount

LOGIN = Credentials(account=PasswordAccount(mechanism="PLAIN", user="platform", password="secret-word"))


CONFIG = {"min.insync.replicas": "2", "retention.ms": "600000"}


class Cluster:
    """What the cluster has, and what it would refuse."""

    def __init__(self):
        self.topics = {}
        self.refuses = {}
        self.limited = set()
        self.decides = {}
        """Settings that the cluster gives new topics, whatever the request says."""
        self.asked = []

    def find(self, address, names, **_):
        self.asked.append(address.login)
        kept = {name: size for name, size in self.topics.items() if name in names}
        return ExistingTopics(cluster_id="theirs", controller=address, topics=kept)

    def effective_settings(self, _address, new, _present, names, **_):
        return {
            name: {key: self.decides.get(key, topic.settings.get(key, "5")) for key in names}
            for name, topic in new.items()
        }

    def refused(self, _address, topics, **_):
        return [(name, why) for name, why in self.refuses.items() if name in topics]


@pytest.fixture
def cluster(monkeypatch):
    fake = Cluster()
    monkeypatch.setattr(existing, "first_accessible", lambda brokers, **_: brokers[0])
    monkeypatch.setattr(wanted_topics, "find", fake.find)
    monkeypatch.setattr(wanted_topics, "refused_topics", fake.refused)
    monkeypatch.setattr(wanted_topics, "refused_settings", fake.refused)
    monkeypatch.setattr(wanted_topics, "effective_settings", fake.effective_settings)
    monkeypatch.setattr(wanted_topics, "defaults", lambda *_, **__: {})
    monkeypatch.setattr(kafka, "clients_with_quota", lambda *_, **__: fake.limited)
    return fake


def check(*, quotas=(), olds=None, adopted=(), cluster_id="", must_be_named=False, stated=None, **partitions):
    """Runs the check, and returns the inputs for the state and the refusals."""
    news = {
        "brokers": "b-1.example.org:9096,b-2.example.org:9096",
        "clusterId": cluster_id,
        "mustBeNamed": must_be_named,
        "adopted": list(adopted),
        "without": [],
        "overruled": {"orders": stated} if stated else {},
        "quotas": list(quotas),
        "login": login_inputs(LOGIN),
        "topics": {
            name: {"partitions": float(count), "replicationFactor": 3.0, "config": CONFIG}
            for name, count in partitions.items()
        },
    }
    checked = ExistingIdentityProvider().check(olds or {}, news)
    return checked.inputs, [failure.reason for failure in checked.failures]


def test_new_topic_passes_and_the_password_stays_out_of_the_state(cluster):
    kept, refused = check(orders=6)

    assert refused == []
    assert (kept["clusterId"], kept["topics"]) == ("theirs", ["orders"])
    assert "secret-word" not in str(kept)
    assert cluster.asked == [LOGIN]


def test_a_topic_of_others_is_refused_until_it_is_adopted(cluster):
    cluster.topics = {"orders": Size(partitions=6, replicas=3)}

    (reason,) = check(orders=6)[1]
    assert ("orders" in reason, "kafka.adopt" in reason) == (True, True)
    kept, refused = check(orders=6, adopted=["orders"])
    assert refused == []
    assert check(orders=6, olds=kept)[1] == [], "it is the stack's from then on"


@pytest.mark.parametrize("size", [Size(partitions=12, replicas=3), Size(partitions=6, replicas=2)])
def test_adopted_topic_with_more_partitions_or_other_replicas_is_refused(cluster, size):
    cluster.topics = {"orders": size}

    (reason,) = check(orders=6, adopted=["orders"])[1]

    assert "schemas/streams.yaml" in reason


def test_wrong_cluster_id_is_the_only_refusal(cluster):
    cluster.topics = {"orders": Size(partitions=6, replicas=3)}
    before = {"clusterId": "ours", "topics": ["orders"]}

    for refused in (
        check(orders=6, cluster_id="ours")[1],
        check(orders=6, olds=before)[1],
        # The state's topics are not in it, whatever is configured now.
        check(orders=6, olds=before, cluster_id="theirs")[1],
    ):
        assert len(refused) == 1
        assert "theirs" in refused[0]
        assert "ours" in refused[0]


def test_production_stack_is_refused_without_a_cluster_id(cluster):
    (reason,) = check(orders=6, must_be_named=True)[1]

    assert "kafka.clusterId theirs" in reason
    assert check(orders=6, must_be_named=True, cluster_id="theirs")[1] == []


def test_a_cluster_that_lacks_the_age_limit_is_refused_with_the_key_that_helps(cluster):
    cluster.refuses = {"orders": "Unknown topic config name: message.timestamp.before.max.ms"}

    (reason,) = check(orders=6)[1]

    assert "kafka.without" in reason


def test_check_reports_all_refusals_at_once(cluster):
    cluster.topics = {"orders": Size(partitions=6, replicas=3)}
    cluster.refuses = {"events": "replication factor must be 3"}

    refused = check(orders=6, events=1, adopted=["gone"])[1]

    assert len(refused) == 3
    assert any("events" in reason and "replication factor" in reason for reason in refused)


def test_a_refused_login_names_the_key_to_correct(cluster, monkeypatch):
    def refuse(_brokers, **_):
        raise AccessError("b-1 has no login by PLAIN: set sasl.mechanism to SCRAM-SHA-512")

    monkeypatch.setattr(existing, "first_accessible", refuse)

    (reason,) = check(orders=6)[1]

    assert "sasl.mechanism is messaging:kafka.login" in reason


def test_quotas_of_others_are_never_overwritten(cluster):
    kept, refused = check(orders=6, quotas=["gateway"])
    assert refused == []

    cluster.limited = {"gateway"}
    assert "gateway" in check(orders=6, quotas=["gateway"])[1][0]
    assert check(orders=6, quotas=["gateway"], olds=kept)[1] == [], "it is the stack's own"


def test_preview_refuses_a_setting_that_the_cluster_would_ignore(cluster):
    cluster.decides = {"min.insync.replicas": "1", "retention.ms": "600000.0"}

    (reason,) = check(orders=6, events=1)[1]

    assert "min.insync.replicas" in reason
    assert "kafka.without" in reason


WEEK, DAY, YEAR = (str(days * 86_400_000) for days in (7, 1, 365))
OLD_STATE = {"clusterId": "theirs", "topics": ["orders"]}


def deployed(kept):
    return OLD_STATE | {"overruled": {"orders": {"retention.ms": kept}}}


@pytest.mark.parametrize(
    ("olds", "stated", "result"),
    [
        ({}, {"retention.ms": WEEK, "cleanup.policy": "delete"}, "fine"),
        (OLD_STATE, {"retention.ms": WEEK}, "fine"),
        ({}, {"retention.ms": DAY}, "refused"),
        (deployed(WEEK), {"retention.ms": DAY}, "refused"),
        (deployed(WEEK), {"retention.ms": WEEK, "cleanup.policy": "compact,delete"}, "refused"),
        (deployed(YEAR), {"retention.ms": YEAR}, "warned"),
        (OLD_STATE, {"retention.ms": DAY}, "warned"),
        (OLD_STATE, {"retention.ms": YEAR}, "refused"),
        (OLD_STATE, {"retention.ms": "-1"}, "refused"),
        (OLD_STATE, {"cleanup.policy": "compact"}, "refused"),
    ],
)
def test_a_value_that_inherit_overrules_is_never_ignored_silently(
    cluster, monkeypatch, capsys, *, olds, stated, result
):
    cluster.topics = {"orders": Size(partitions=6, replicas=3)}
    defaults = {"retention.ms": WEEK, "cleanup.policy": "delete"}
    monkeypatch.setattr(
        wanted_topics, "defaults", lambda _, names, *__, **___: dict.fromkeys(names, defaults)
    )

    refused = check(orders=6, adopted=["orders"], olds=olds, stated=stated)[1]

    assert ("`inherit`" in "".join(refused)) == (result == "refused")
    assert ("`inherit`" in capsys.readouterr().out) == (result == "warned")


def test_check_advises_a_refresh_if_a_deployed_topic_is_missing(cluster, capsys):
    assert "--refresh" in check(orders=6, adopted=["orders"], olds=OLD_STATE)[1][0]
    assert "--refresh" not in check(orders=6, adopted=["orders"])[1][0]
    assert check(orders=6, olds=OLD_STATE)[1] == []
    assert "--refresh" in capsys.readouterr().out


def test_only_new_topics_must_differ_in_more_than_dots_and_underscores(cluster):
    twins = {"a.b": 1, "a_b": 1}
    assert "a.b and a_b" in check(**twins)[1][0]

    cluster.topics = dict.fromkeys(twins, Size(partitions=1, replicas=3))
    assert check(adopted=twins, **twins)[1] == []


@pytest.mark.parametrize(
    ("program", "setting", "is_refused"),
    [(b"\x7fELF", "audience", True), (b"\x7fELF", "scope", False), (b"#!/bin/sh", "audience", False)],
)
def test_checking_a_login_that_the_official_plugin_lacks_refuses_it(tmp_path, program, setting, is_refused):
    plugin = tmp_path / "plugins/resource-kafka-v3.13.3/pulumi-resource-kafka"
    plugin.parent.mkdir(parents=True)
    plugin.write_bytes(program)
    login = {"oauth": {f"sasl.oauthbearer.{setting}": "a"}}

    assert any(plugin_faults(login, {"PULUMI_HOME": str(tmp_path), "PATH": ""})) == is_refused
