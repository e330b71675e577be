"""The findings of a cluster's diagnosis, and their severity."""

import socket
import time
from dataclasses import asdict, replace

import pytest

from messaging.cluster import observe
from messaging.cluster.findings import ManualChange, Severity
from messaging.cluster.roll import NodeContainer, NodeFacts, Probe
from messaging.conventions import tokens
from messaging.conventions.naming import GIVEN_EXPIRES
from messaging.kafka import cluster
from messaging.kafka.model import NO_LEADER, Broker, Features, Partition, Quorum, View
from messaging.kafka.protocol import Address
from messaging.operations.health import checks, diagnosis
from messaging.operations.health.answers import Answers, ServiceAnswer, SurveyedNode
from messaging.operations.health.hosts import InspectedContainer
from messaging.operations.health.questions import NoAnswer
from messaging.operations.health.survey import Survey
from messaging.operations.repair import plan
from messaging.report.drift import HealthFinding
from messaging.security import certificates
from messaging.stack.declared import NOTHING
from tests.support.closed_port import CLOSED_PORT

BEHIND = Quorum(leader_id=1, voters={1: 9000, 3: 1})
NAMES = {"kafka-1": 1, "kafka-2": 2, "kafka-3": 3}
QUORUM = Quorum(leader_id=2, voters=dict.fromkeys((1, 2, 3), 9000))


def judge(nodes, brokers, **known):
    declared = [SurveyedNode(number, name, broker=True) for name, number in brokers.items()]
    return diagnosis.judge(Answers(stack="prod", nodes=declared, facts=nodes, **known))


def view(*in_sync, leader=1, brokers=(1, 2, 3)):
    partition = Partition(
        topic="orders", number=0, leader=leader, replicas=(1, 2, 3), in_sync=in_sync, min_in_sync=2
    )
    known = tuple(Broker(id=number, rack=None) for number in brokers)
    return View(cluster_id="c", brokers=known, partitions=(partition,))


def up(cluster_view=None):
    running = NodeContainer(state="running", built_from="h")
    return NodeFacts(container=running, view=cluster_view or view(1, 2, 3), quorum=QUORUM)


DOWN = NodeFacts(container=NodeContainer(state="exited", built_from="h"), view="silence", quorum="silence")


def facts(*of_nodes):
    return dict(zip(NAMES, of_nodes, strict=True))


def features(finalized, *supported):
    return [
        Features(supported={"metadata.version": level}, finalized={"metadata.version": finalized})
        for level in supported
    ]


def test_cluster_without_faults_is_healthy():
    report = judge(facts(up(), up(), up()), NAMES, features=features(27, 27, 27, 27))

    assert report.status == Severity.HEALTHY
    assert report.findings == ()
    assert report.plain()["quorumLeader"] == 2
    assert report.plain()["metadataVersion"] == {"finalized": 27, "supported": 27}


@pytest.mark.parametrize(
    ("nodes", "status", "words"),
    [
        (facts(up(), up(), DOWN), Severity.DEGRADED, "kafka-3 is exited. `docker logs kafka-3"),
        (facts(up(), up(), replace(up(), view="silence")), Severity.UNKNOWN, "kafka-3 is unknown"),
        (facts(*[up(view(1, 2))] * 3), Severity.DEGRADED, "1 partition at min ISR: no broker"),
        (facts(*[up(view(1, 2, brokers=(1, 2)))] * 3), Severity.DEGRADED, "kafka-3 is fenced"),
        (facts(*[up(view(1))] * 3), Severity.CRITICAL, "1 partition below min ISR"),
        (facts(*[up(view(leader=-1))] * 3), Severity.CRITICAL, "1 partition without a leader: orders-0"),
        (facts(DOWN, DOWN, DOWN), Severity.CRITICAL, "no broker answers"),
        (
            facts(*[replace(up(), quorum=replace(QUORUM, leader_id=NO_LEADER))] * 3),
            Severity.CRITICAL,
            "the controllers have no leader",
        ),
        (
            facts(*[replace(up(), quorum=BEHIND)] * 3),
            Severity.DEGRADED,
            "kafka-3 is behind the leader",
        ),
    ],
)  # fmt: skip
def test_cluster_fault_is_reported_with_its_severity(nodes, status, words):
    report = judge(nodes, NAMES)

    assert report.status == status
    assert any(words in problem.text for problem in report.findings), report.findings
    assert report.plain()["problems"][0]["status"] == status.name.lower(), "the worst comes first"


@pytest.mark.parametrize(
    ("least", "way"),
    [(2, "messaging rebalance --stack prod --copies 3 --execute"), (4, "messaging topic config scratch ")],
    ids=["more copies", "more than there are brokers"],
)
def test_topic_with_fewer_replicas_than_min_isr_is_reported_with_the_command_that_fixes_it(least, way):
    single = Partition(topic="scratch", number=0, leader=1, replicas=(1,), in_sync=(1,), min_in_sync=least)

    report = judge(facts(*[up(replace(view(1, 2, 3), partitions=(single,)))] * 3), NAMES)

    assert report.plain()["partitions"]["underMinInSync"] == [], "nothing is refused while all are in sync"
    (problem,) = report.findings
    assert problem.status == Severity.DEGRADED
    assert "scratch-0" in problem.text
    assert way in problem.text


def test_diagnosis_uses_the_active_controllers_view_if_brokers_disagree():
    report = judge(facts(up(view(1)), up(), up(view(1))), NAMES)

    assert report.status == Severity.HEALTHY


def test_unfinalized_upgrade_is_reported_only_if_all_brokers_support_the_new_level():
    assert judge(facts(up(), up(), up()), NAMES, features=features(25, 27, 25, 27)).findings == ()

    (problem,) = judge(facts(up(), up(), up()), NAMES, features=features(25, 27, 27, 27)).findings

    assert "metadata.version is 25 and could be 27" in problem.text
    assert "messaging upgrade-metadata --stack prod" in problem.text


def test_upgrade_is_reported_unfinished_if_only_metadata_version_is_finalized():
    shared = Features(
        supported={"metadata.version": 29, "share.version": 1}, finalized={"metadata.version": 29}
    )

    (problem,) = judge(
        facts(up(), up(), up()), NAMES, features=[shared] * 3, released={"share.version": 1}
    ).findings

    assert "share.version is 0 and could be 1" in problem.text
    assert (
        judge(facts(up(), up(), up()), NAMES, features=[shared], released={"share.version": 0}).findings == ()
    )


def test_json_report_has_status_partitions_and_nodes():
    plain = judge(facts(*[up(view(1, 2))] * 3), NAMES, moving=["orders-0"]).plain()

    assert plain["status"] == "degraded"
    assert plain["partitions"]["atMinInSync"] == ["orders-0"]
    assert plain["partitions"]["moving"] == ["orders-0"]
    assert plain["nodes"][0] == {"name": "kafka-1", "broker": 1, "container": "running", "answers": True}


STACK = replace(
    NOTHING,
    topics={"orders": 3},
    wanted_topics=frozenset({"orders", "returns"}),
    subjects=frozenset({"orders-value"}),
    wanted_subjects=frozenset({"orders-value", "returns-value"}),
)
ALL_SUBJECTS = {"subjects": frozenset({"orders-value", "returns-value"})}


def registry(probe):
    container = NodeContainer(state="running", built_from="h", probe=probe)
    return {
        "registry": InspectedContainer(name="registry", role="schema-registry", host="", container=container)
    }


def declared(*topics, schemas=ALL_SUBJECTS):
    partitions = tuple(replace(view(1, 2, 3).partitions[0], topic=topic) for topic in topics)
    cluster_view = replace(view(1, 2, 3), partitions=partitions)
    return judge(facts(*[up(cluster_view)] * 3), NAMES, declared=STACK, **schemas)


def test_a_cluster_with_all_that_the_stack_declares_is_healthy():
    assert declared("orders", "returns").findings == ()


@pytest.mark.parametrize(
    ("topics", "schemas", "status", "words"),
    [
        (("returns",), ALL_SUBJECTS, Severity.CRITICAL, "missing: 1 topic of the stack (orders)"),
        (("orders",), ALL_SUBJECTS, Severity.DEGRADED, "not created: 1 topic of the stack (returns)"),
        (
            ("orders", "returns"),
            {"subjects": frozenset({"returns-value"})},
            Severity.CRITICAL,
            "missing: 1 subject of the stack (orders-value)",
        ),
        (
            ("orders", "returns"),
            {"subjects": frozenset({"orders-value"})},
            Severity.DEGRADED,
            "run `messaging restore` first, so that they keep their ids. Run `pulumi up --stack prod`",
        ),
        (
            ("orders", "returns"),
            ALL_SUBJECTS | {"containers": registry(Probe.ANSWERS)},
            Severity.CRITICAL,
            "answers from memory and is read-only",
        ),
        (
            ("orders", "returns"),
            {"subjects": NoAnswer("no answer", OSError())},
            Severity.CRITICAL,
            "schemas are unavailable: no answer",
        ),
    ],
)
def test_missing_or_unavailable_topics_and_subjects_are_reported_with_their_severity(
    topics, schemas, status, words
):
    (problem,) = declared(*topics, schemas=schemas).findings

    assert problem.status == status
    assert words in problem.text


REPAIR = "messaging repair --stack prod"
WITHOUT_3 = replace(
    up(view(1, 2, brokers=(1, 2))), quorum=Quorum(leader_id=2, voters={1: 9000, 2: 9000, 3: 1})
)


def third(*, seen="timed out", quorum="timed out", is_closed=False, **container):
    return NodeFacts(
        container=NodeContainer(**{"state": "running", "built_from": "h"} | container),
        view=seen,
        quorum=quorum,
        is_closed=is_closed,
    )


@pytest.mark.parametrize(
    ("fact", "kind", "cure"),
    [
        (third(state="missing"), "gone", REPAIR),
        (third(state="paused"), "paused", REPAIR),
        (third(state="exited", exit_code=137), "killed", REPAIR),
        (third(state="restarting", is_out_of_disk=True), "out-of-disk", REPAIR),
        (third(is_off_network=True), "off-network", REPAIR),
        (third(probe=Probe.HANGS), "hangs", REPAIR),
        (third(probe=Probe.ANSWERS), "cut-off", REPAIR),
        (third(seen=view(1, 2, 3)), "cut-off", REPAIR),
        (third(health="starting", probe=Probe.FAILS), "starting", ""),
        (third(health="starting", probe=Probe.FAILS, restarts=7), "crashed", ""),
        (third(is_closed=True, health="unhealthy", probe=Probe.FAILS), "starting", ""),
        (replace(third(), container=None), "unknown", ""),
    ],
)
def test_only_the_node_at_fault_is_named_with_its_cause_and_cure(fact, kind, cure):
    findings = judge(facts(WITHOUT_3, WITHOUT_3, fact), NAMES).findings

    assert [
        (finding.subject, finding.kind, finding.cure) for finding in findings if finding.subject in NAMES
    ] == [("kafka-3", kind, cure)]
    for finding in findings:
        assert finding.plain() == asdict(finding) | {"status": finding.status.name.lower()}


@pytest.mark.parametrize(
    ("in_sync", "steps"), [((1, 2, 3), [plan.Restart("kafka-3", "hangs")]), ((1, 3), [])]
)
def test_a_node_is_not_restarted_while_a_partition_needs_it(in_sync, steps):
    others = up(view(*in_sync))

    assert plan.cures(judge(facts(others, others, third(probe=Probe.HANGS)), NAMES)) == steps


@pytest.mark.parametrize(
    ("topic", "steps"), [("_schemas", [plan.Restart("registry", "hangs")]), ("orders", [])]
)
def test_a_registry_is_restarted_only_if_it_can_read_its_schemas_again(topic, steps):
    assert plan.cures(declared(topic, schemas={"containers": registry(Probe.HANGS)})) == steps


FLUSH = "log.flush.interval.messages"
KEPT = "log.retention.ms"


@pytest.mark.parametrize(
    ("default", "own", "changes", "is_cured"),
    [
        ({}, {"num.io.threads": "9"}, [], False),
        ({}, {FLUSH: "1000"}, [("kafka-2", FLUSH, "1", "1000")], True),
        ({FLUSH: "1000"}, {}, [("all brokers", FLUSH, "1", "1000")], True),
        ({KEPT: "60000"}, {}, [("all brokers", KEPT, None, "60000")], True),
        ({}, {KEPT: "-1"}, [("kafka-2", KEPT, None, "-1")], False),
    ],
)
def test_a_setting_changed_by_hand_is_reverted_unless_that_deletes_messages(default, own, changes, is_cured):
    defaults = dict.fromkeys(NAMES, {FLUSH: "1"} | default)
    settings = {name: own if name == "kafka-2" else {} for name in NAMES}
    stack = replace(NOTHING, settings={FLUSH: "1"})

    report = judge(facts(up(), up(), up()), NAMES, declared=stack, defaults=defaults, settings=settings)

    assert [(finding.subject, finding.change) for finding in report.findings] == [
        (subject, ManualChange(name=name, declared=old, actual=new)) for subject, name, old, new in changes
    ]
    assert bool(plan.cures(report)) == is_cured


def test_status_is_unknown_if_a_check_times_out():
    assert judge(facts(up(), up(), up()), NAMES, subjects=NoAnswer("late")).status == Severity.UNKNOWN
    assert judge(facts(up(), up(), up()), NAMES, unknown={"settings": "late"}).status == Severity.UNKNOWN


@pytest.mark.parametrize(
    ("days", "holder", "status", "words"),
    [
        (0, "kafka-1", Severity.DEGRADED, "expires in 0 days"),
        (-1, "kafka-1", Severity.CRITICAL, "has expired"),
        (-1, "billing", Severity.DEGRADED, "has expired"),
    ],
)
def test_expired_certificate_is_critical_if_a_server_holds_it(days, holder, status, words):
    result = judge(facts(up(), up(), up()), NAMES, expiry=(days, holder))

    (finding,) = (finding for finding in result.findings if finding.kind == "certificate")
    assert finding.status is status
    assert words in finding.cause
    assert "-1 days" not in "\n".join(result.summary())


@pytest.mark.parametrize(
    ("copies", "moving", "is_reported"),
    [(3, [], True), (3, ["orders-0"], False), (2, [], False), (1, [], False)],
)
def test_topic_with_fewer_replicas_than_declared_is_reported_unless_partitions_move(
    copies, moving, is_reported
):
    two = replace(view(), partitions=(replace(view(1, 2).partitions[0], replicas=(1, 2)),))
    stack = replace(NOTHING, topics={"orders": copies})

    report = judge(facts(*[up(two)] * 3), NAMES, declared=stack, moving=moving)

    cures = [finding.cure for finding in report.findings if "than declared: orders (2 of" in finding.cause]
    assert cures == ["messaging rebalance --stack prod --copies 3 --execute"] * is_reported


@pytest.mark.parametrize(("is_own", "status"), [(True, Severity.DEGRADED), (False, Severity.HEALTHY)])
def test_unfinished_restore_is_reported_unless_the_topic_belongs_to_others(is_own, status):
    report = judge(facts(up(), up(), up()), NAMES, partly_restored=["orders"], is_own=is_own)

    assert report.status == status
    assert not any(HealthFinding.of_json(finding.plain()).is_drift for finding in report.findings)


def test_missing_topic_of_a_stack_with_a_backup_gets_the_restore_and_no_cure_that_loses_it():
    services = {"backup": ServiceAnswer("backup", NoAnswer("late"))}

    findings = declared("returns", schemas=ALL_SUBJECTS | {"services": services}).findings

    (missing,) = (finding for finding in findings if finding.kind == "missing")
    assert "`messaging restore -t orders --stack prod`" in missing.advice
    assert not missing.cure


def test_out_of_memory_kill_is_not_blamed_on_the_present_limit():
    killed = third(state="restarting", exceeded_memory=1100)

    finding = judge(facts(WITHOUT_3, WITHOUT_3, killed), NAMES).findings[0]

    assert "which is now 1100 MiB. If you have raised the limit since" in finding.text


def test_a_certificate_of_ones_own_counts_if_it_expires_before_the_generated_ones():
    generated = {"certificate": certificates.authority("kafka", 3650).certificate}
    resources = [
        {"type": tokens.CERTIFICATE, "id": "kafka-1", "outputs": generated},
        {"type": "files", "inputs": {GIVEN_EXPIRES: time.time() + 5.5 * 86_400}},
    ]

    result = judge(facts(up(), up(), up()), NAMES, expiry=checks.next_expiry(resources))

    (finding,) = (finding for finding in result.findings if finding.kind == "certificate")
    assert "security.certificate expires in 5 days" in finding.cause


@pytest.mark.parametrize(("listens", "kind"), [(True, "unknown"), (False, "unreachable")])
def test_a_working_broker_is_unreachable_only_if_it_accepts_no_connection(monkeypatch, listens, kind):
    monkeypatch.setattr(cluster, "ANSWER_SECONDS", 0.05)
    with socket.create_server(("127.0.0.1", 0)) as busy:
        port = busy.getsockname()[1] if listens else CLOSED_PORT
        address = Address(host="127.0.0.1", port=port)
        node = SurveyedNode(3, "kafka-3", broker=True)
        of_health = Survey(None, None, 30)._facts([node], {node.name: address})
        of_gate = observe.facts({node.name: [address]}, None, [node.name])
    working = replace(up().container, probe=Probe.ANSWERS)

    for seen in (of_health, of_gate):
        (finding,) = judge(facts(up(), up(), replace(seen[node.name], container=working)), NAMES).findings
        assert finding.kind == kind
