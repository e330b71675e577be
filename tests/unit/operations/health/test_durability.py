"""Production's topics that cannot lose a broker, and what the project's policies waive."""

import json
from dataclasses import replace
from datetime import date

import pytest

from messaging.cluster.findings import Severity
from messaging.conventions import tokens
from messaging.conventions.naming import CANARY_TOPIC, OFFSETS_TOPIC
from messaging.conventions.urns import Urn
from messaging.operations.health import durability, waivers
from messaging.operations.repair import plan
from messaging.report.drift import HealthFinding
from messaging.stack import Stack, declared
from tests.unit.operations.health.test_cluster import NAMES, facts, judge, up, view

ISR = "min.insync.replicas"
REBALANCE = "messaging rebalance --stack prod --copies 3 --execute"
SET_TWO = f"messaging topic config orders --stack prod --set {ISR}=2"
TODAY = date(2027, 1, 15)


def partition(replicas, min_isr, topic="orders", **more):
    brokers = tuple(range(1, replicas + 1))
    values = {"topic": topic, "replicas": brokers, "in_sync": brokers, "min_in_sync": min_isr} | more
    return replace(view().partitions[0], **values)


def diagnose(*partitions, **known):
    node = up(replace(view(), partitions=partitions))
    return judge(facts(node, node, node), NAMES, **{"waivers": waivers.Waivers()} | known)


def weak(*partitions, **known):
    findings = diagnose(*partitions, **known).findings
    return {finding.kind: finding for finding in findings if finding.kind in durability.KINDS}


def resource(type_, name, **inputs):
    return {"urn": Urn.of("prod", "shop", type_, name), "type": type_, "inputs": inputs}


def topic(replicas=3, **config):
    inputs = {"name": "orders", "replicationFactor": replicas, "config": config}
    return {**resource(tokens.TOPIC, "orders-topic"), "inputs": inputs}


def waivers_in(folder, levels=None, state=(), **grant):
    exception = {
        "policy": "topic-min-isr",
        "stack": "prod",
        "resource": "orders-topic",
        "until": "2027-01-15",
    }
    (folder / "exceptions.json").write_text(json.dumps([{}, 7, exception | grant]))
    (folder / "prod.json").write_text(json.dumps(levels or {"all": "mandatory"}))
    return waivers.read(folder, [topic(), *state], TODAY)


@pytest.mark.parametrize(
    ("replicas", "min_isr", "cures"),
    [
        (3, 2, {}),
        (3, 1, {"low-min-isr": SET_TWO}),
        (3, 3, {"no-spare-replica": SET_TWO}),
        (2, 2, {"no-spare-replica": REBALANCE}),
        (2, 1, {"no-spare-replica": REBALANCE, "low-min-isr": ""}),
        (1, 1, {"no-spare-replica": REBALANCE, "low-min-isr": ""}),
    ],
)
def test_a_weak_topic_is_named_on_production_only_and_gets_its_replicas_first(replicas, min_isr, cures):
    report = diagnose(partition(3, min_isr, number=1), partition(replicas, min_isr))

    assert {finding.kind: finding.cure for finding in report.findings} == cures
    assert report.status == (Severity.DEGRADED if cures else Severity.HEALTHY)
    for finding in report.findings:
        assert finding.subject == "orders"
        assert plan.leaves(finding, accept_loss=False)
        assert not HealthFinding.of_json(finding.plain()).is_drift
    assert weak(partition(replicas, min_isr), waivers=None) == {}


def test_kafkas_own_topics_count_and_the_canarys_does_not():
    assert weak(partition(3, 1, OFFSETS_TOPIC))["low-min-isr"].subject == OFFSETS_TOPIC
    assert weak(partition(1, 1, CANARY_TOPIC)) == {}


@pytest.mark.parametrize(
    ("weak_one", "known"),
    [
        (partition(1, 2), {}),
        (partition(2, 2), {"declared": declared.read([topic()])}),
        (partition(2, 2), {"managed_prefixes": ("ord",)}),
    ],
)
def test_a_topic_that_another_finding_names_for_its_replicas_is_named_once(weak_one, known):
    findings = diagnose(partition(3, 2, OFFSETS_TOPIC), weak_one, **known).findings

    assert [(finding.kind, finding.cure) for finding in findings] == [("few-replicas", REBALANCE)]


@pytest.mark.parametrize(("in_sync", "moving"), [((1,), []), ((1, 2), ["orders-0"])])
def test_no_higher_min_isr_is_advised_while_it_could_stop_the_writers(in_sync, moving):
    (finding,) = weak(partition(3, 1, in_sync=in_sync), moving=moving).values()

    assert (finding.kind, finding.cure) == ("low-min-isr", "")


def test_a_low_default_is_cured_on_the_brokers_and_not_on_each_topic():
    state = replace(declared.NOTHING, settings={ISR: "2"})
    live = {"defaults": {"kafka-1": {ISR: "1"}}, "settings": {"kafka-1": {}}}

    report = diagnose(partition(3, 1), partition(3, 1, OFFSETS_TOPIC), declared=state, **live)

    assert {finding.cure for finding in report.findings} == {"messaging repair --stack prod"}
    assert any("orders" in finding.cause and OFFSETS_TOPIC in finding.cause for finding in report.findings)
    assert [type(step) for step in plan.cures(report)] == [plan.RevertSetting]


def test_a_declared_min_isr_is_cured_in_the_program_and_a_manual_change_in_kafka():
    as_declared = weak(partition(3, 1), declared=declared.read([topic(**{ISR: "1"})]))["low-min-isr"]
    by_hand = weak(partition(5, 1), declared=declared.read([topic(5, **{ISR: "3"})]))["low-min-isr"]

    assert (as_declared.cure, "`pulumi up --stack prod`" in as_declared.advice) == ("", True)
    assert by_hand.cure.endswith(f"{ISR}=3")


def test_in_an_existing_cluster_only_the_stacks_topics_count_and_none_is_rebalanced():
    partitions = partition(2, 2), partition(1, 1, "theirs")

    (finding,) = weak(*partitions, is_own=False, declared=declared.read([topic(2)])).values()

    assert (finding.subject, finding.cure) == ("orders", "")


def test_an_exception_makes_a_hint_of_its_own_policys_finding(tmp_path):
    waived = waivers_in(tmp_path)

    report = diagnose(partition(2, 1), waivers=waived)

    (hint,) = report.findings
    assert (report.status, hint.subject, hint.remedy) == (Severity.HEALTHY, "orders", "")
    assert "2027-01-15" in hint.cause
    assert weak(partition(1, 1), waivers=waived)["no-spare-replica"].status == Severity.DEGRADED
    assert diagnose(partition(3, 1, "other"), waivers=waived).status == Severity.DEGRADED


@pytest.mark.parametrize(
    "grant", [{"until": "2027-01-14"}, {"until": "soon"}, {"stack": "staging"}, {"resource": "orders"}]
)
def test_an_exception_that_has_expired_or_is_for_something_else_waives_nothing(tmp_path, grant):
    assert waivers_in(tmp_path, **grant) == waivers.Waivers()


def test_an_exception_for_an_existing_clusters_check_covers_the_values_that_the_cluster_decides(tmp_path):
    check = resource(tokens.EXISTING_IDENTITY, "kafka-identity", inForce={"bills": {ISR: "1"}})

    assert waivers_in(tmp_path, state=[check], resource="kafka-identity").reason("topic-min-isr", "bills")


@pytest.mark.parametrize(
    ("levels", "relaxed"),
    [
        ({"all": "advisory", "topic-replication": "mandatory"}, {"topic-min-isr"}),
        ({"topic-min-isr": {"minimum": 3}, "topic-replication": {"spare": 0}}, {"topic-replication"}),
        ({"topic-min-isr": {"enforcementLevel": "disabled"}}, {"topic-min-isr"}),
        (["no", "levels"], set()),
    ],
)
def test_a_policy_that_the_project_has_relaxed_waives_all_topics(tmp_path, levels, relaxed):
    assert waivers_in(tmp_path, levels).relaxed == relaxed


@pytest.mark.parametrize(("environment", "expected"), [("prod", waivers.Waivers()), ("dev", None)])
def test_only_a_production_stack_is_judged_also_without_policies(tmp_path, environment, expected):
    (tmp_path / "Pulumi.yaml").write_text("name: messaging\n")
    (tmp_path / "Pulumi.site.yaml").write_text(f"config:\n  messaging:environment: {environment}\n")

    assert waivers.waivers_of(Stack(tmp_path, "site"), has_state=False) == expected
