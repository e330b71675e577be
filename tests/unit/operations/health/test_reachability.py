"""Brokers that followers or applications cannot reach, a controller that is cut off, and wrong clocks."""

from dataclasses import replace

import pytest

from messaging.cluster import demotion, node_metrics
from messaging.cluster.data_folder import DataFolder
from messaging.cluster.findings import Severity
from messaging.cluster.roll import NodeContainer, NodeFacts, Probe
from messaging.cluster.routes import THIS_MACHINE, routes_between
from messaging.kafka import cluster
from messaging.kafka.model import Broker, Partition, Quorum, View
from messaging.kafka.protocol import Address
from messaging.operations.health import diagnosis
from messaging.operations.health.answers import Answers, SurveyedNode
from messaging.operations.health.hosts import InspectedContainer
from messaging.operations.health.inside import InsideSurvey
from messaging.operations.health.questions import DiagnosisDeadline, Gaps
from messaging.operations.repair import plan

NODES = [SurveyedNode(number, f"kafka-{number}", broker=True) for number in (1, 2, 3)]
QUORUM = Quorum(leader_id=3, voters=dict.fromkeys((1, 2, 3), 9000))
RUNNING = NodeContainer(state="running", built_from="", probe=Probe.ANSWERS)
REPAIR = "messaging repair --stack prod"
ROUTES = list(
    routes_between(
        {
            name: {
                "KAFKA_INTER_BROKER_LISTENER_NAME": "PEERS",
                "KAFKA_LISTENERS": "PEERS://0.0.0.0:29192,APPS://0.0.0.0:9192,OUTSIDE://0.0.0.0:19192",
                "KAFKA_ADVERTISED_LISTENERS": f"PEERS://{name}:29192,APPS://{name}:9192,OUTSIDE://a:919{number}",
            }
            for number, name, _ in NODES
        }
    )
)
ORDERS = [
    Partition(topic="orders", number=number, leader=ids[0], replicas=ids, in_sync=ids, min_in_sync=2)
    for number, ids in enumerate([(1, 2, 3), (2, 3, 1), (3, 1, 2)])
]
ALONE = [replace(ORDERS[0], in_sync=(1,)), *ORDERS[1:]]
DEMOTED = [replace(part, replicas=(2, 3, 1), leader=2) for part in ORDERS]
BOTH_ELIGIBLE = {("orders", 0): (2, 3)}


def view_of(partitions, brokers=(1, 2, 3)):
    known = tuple(Broker(id=number, rack=None) for number in brokers)
    return View(cluster_id="c", brokers=known, partitions=tuple(partitions))


def judge(partitions=ORDERS, is_closed=lambda _: False, *, quorum=QUORUM, others=None, **known):
    well = NodeFacts(container=RUNNING, view=view_of(partitions), quorum=quorum)
    facts = {node.name: well for node in NODES} | (others or {})
    routes = {route: not is_closed(route) for route in ROUTES}
    return diagnosis.judge(Answers(stack="prod", nodes=NODES, facts=facts, routes=routes, **known))


def of_nodes(report):
    return [(each.subject, each.kind, each.cure) for each in report.findings if each.subject != "Kafka"]


def to_first_leader(route):
    return route.target == "kafka-1" and route.is_for_followers


def to_first_published(route):
    return (route.source, route.target) == (THIS_MACHINE, "kafka-1")


@pytest.mark.parametrize(("partitions", "eligible"), [(ORDERS, {}), (ALONE, BOTH_ELIGIBLE)])
def test_leader_that_followers_cannot_reach_is_taken_out_before_and_after_they_drop_out(partitions, eligible):
    report = judge(partitions, to_first_leader, eligible=eligible)

    assert of_nodes(report) == [("kafka-1", "no-followers", REPAIR)]
    assert report.findings[0].status is Severity.CRITICAL
    assert plan.cures(report) == [plan.TakeOut("kafka-1", "no-followers")]


@pytest.mark.parametrize(
    ("known", "reason"),
    [
        pytest.param({}, "orders-0", id="nobody is eligible"),
        pytest.param(
            {"eligible": BOTH_ELIGIBLE, "is_closed": lambda route: route.is_for_followers},
            "orders-0",
            id="the eligible ones cannot be reached either",
        ),
        pytest.param(
            {"eligible": BOTH_ELIGIBLE, "quorum": replace(QUORUM, voters={1: 9000, 2: 1, 3: 9000})},
            "controllers",
            id="the quorum needs it",
        ),
    ],
)
def test_leader_stays_if_no_other_broker_can_take_over_without_loss(known, reason):
    report = judge(ALONE, **{"is_closed": to_first_leader, **known})

    (finding,) = (finding for finding in report.findings if finding.subject == "kafka-1")
    assert (finding.kind, finding.cure) == ("no-followers", "")
    assert reason in finding.advice
    assert plan.cures(report) == []


def test_leader_that_no_follower_keeps_up_with_is_named_although_its_port_is_open():
    assert of_nodes(judge(ALONE, eligible=BOTH_ELIGIBLE)) == [("kafka-1", "no-followers", REPAIR)]
    assert (
        of_nodes(judge([replace(part, in_sync=(part.leader,)) for part in ORDERS], eligible=BOTH_ELIGIBLE))
        == []
    )


def test_first_broker_after_a_stop_of_all_is_not_blamed_while_the_others_catch_up():
    all_on_first = [replace(part, leader=1) for part in ALONE]
    fresh = InspectedContainer(
        name="kafka-2", role="broker", host="", container=RUNNING, has_just_started=True
    )

    assert of_nodes(judge(all_on_first, eligible=BOTH_ELIGIBLE)) == []
    assert of_nodes(judge(ALONE, eligible=BOTH_ELIGIBLE, containers={"kafka-2": fresh})) == []


def test_unanswered_question_for_eligible_replicas_is_no_verdict_on_taking_a_leader_out(monkeypatch):
    def time_out(*_):
        raise TimeoutError

    monkeypatch.setattr(cluster, "complete_replicas", time_out)
    address = Address(host="127.0.0.1", port=1)
    facts = {"kafka-1": NodeFacts(container=RUNNING, view=view_of(ALONE), quorum=QUORUM, address=address)}
    eligible = InsideSurvey(DiagnosisDeadline(5), {}, {}).answers(NODES, facts, Gaps())["eligible"]

    report = judge(ALONE, to_first_leader, eligible=eligible)

    (finding,) = (finding for finding in report.findings if finding.subject == "kafka-1")
    assert REPAIR in finding.advice
    assert "cannot be taken out" not in finding.advice
    assert plan.cures(report) == []


def test_demoted_broker_gets_no_cure_until_it_is_reachable_and_then_leads_again():
    folders = {"kafka-1": DataFolder(is_demoted=True)}

    assert of_nodes(judge(DEMOTED, to_first_leader, folders=folders)) == [("kafka-1", "no-followers", "")]
    assert plan.cures(judge(DEMOTED, folders=folders)) == [plan.GiveBack("kafka-1")]


def test_reinstating_a_demoted_broker_gives_each_partition_its_former_order():
    orders = demotion.demoted(ORDERS, 1)
    after = [replace(part, replicas=orders.get(part.key, part.replicas)) for part in ORDERS]

    back = demotion.reinstated(after, 1, demotion.positions(ORDERS, 1))

    assert {part.replicas[-1] for part in after} == {1}
    assert [back.get(part.key, part.replicas) for part in after] == [part.replicas for part in ORDERS]


def test_follower_that_reaches_no_leader_is_blamed_and_not_the_leaders():
    report = judge(is_closed=lambda route: route.source == "kafka-2" and route.is_for_followers)

    assert of_nodes(report) == [("kafka-2", "cannot-follow", REPAIR)]


def test_closed_ports_of_a_broker_that_starts_are_no_finding_of_their_own():
    starting = replace(RUNNING, health="starting", probe=Probe.FAILS)
    others = {"kafka-1": NodeFacts(container=starting, view="closed", quorum="closed", is_closed=True)}

    report = judge(is_closed=lambda route: route.target == "kafka-1", others=others)

    assert of_nodes(report) == [("kafka-1", "starting", "")]


@pytest.mark.parametrize("is_silent", [False, True], ids=["secured", "the diagnosis uses that port"])
def test_broker_that_applications_cannot_reach_is_named(is_silent):
    silent = NodeFacts(container=RUNNING, view="timed out", quorum="timed out", is_slow=True)

    report = judge(is_closed=to_first_published, others={"kafka-1": silent} if is_silent else {})

    assert of_nodes(report) == [("kafka-1", "no-clients", REPAIR)]
    assert report.status is Severity.CRITICAL
    assert "a:9191" in report.findings[0].cause


def test_operators_machine_need_not_reach_the_ports_of_applications():
    assert judge(is_closed=lambda route: route.source == THIS_MACHINE).findings == ()


def test_view_of_a_broker_that_was_cut_off_is_not_believed():
    newer = view_of([replace(part, leader=2, in_sync=(2, 3), epoch=1) for part in ORDERS], brokers=(2, 3))
    others = {
        name: NodeFacts(container=RUNNING, view=newer, quorum="late") for name in ("kafka-2", "kafka-3")
    }

    report = judge(quorum="not the leader", others=others)

    assert report.view is newer
    assert [kind for _, kind, _ in of_nodes(report)] == ["cut-off"]


@pytest.mark.parametrize(
    ("followed", "leader"),
    [
        ({1: (1, 4), 2: (3, 5), 3: (3, 5)}, 3),
        ({1: (1, 4), 2: (-1, 5), 3: (-1, 6)}, None),
        pytest.param({2: (1, 4), 3: (1, 4)}, None, id="the leader has just died"),
    ],
)
def test_metrics_show_a_quorum_only_if_a_majority_follows_a_living_leader(followed, leader):
    page = "kafka_server_raft_metrics_current_leader {}.0\nkafka_server_raft_metrics_current_epoch {}.0\n"
    of_nodes = {node: node_metrics.allegiance(page.format(*values)) for node, values in followed.items()}

    quorum = node_metrics.elected(of_nodes, [1, 2, 3])

    assert (quorum and (quorum.leader_id, quorum.behind)) == (leader and (leader, [1]))


def clocks(*aheads, hosts="abc", doubt=1):
    return {
        node.name: InspectedContainer(
            name=node.name, role="broker", host=host, container=RUNNING, clock=(ahead - doubt, ahead + doubt)
        )
        for node, host, ahead in zip(NODES, hosts, aheads, strict=True)
    }


@pytest.mark.parametrize(
    ("containers", "wrong", "status"),
    [
        (clocks(0, 5, -5), [], Severity.HEALTHY),
        pytest.param(clocks(0, 50, 0, doubt=25), [], Severity.HEALTHY, id="a slow answer"),
        (clocks(0, 90, 0), ["kafka-2"], Severity.DEGRADED),
        (clocks(0, 172_800, 0, hosts="aaa"), ["kafka-2"], Severity.CRITICAL),
        (clocks(900, 900, 900), ["this machine"], Severity.HEALTHY),
        (clocks(900, 900, 900, hosts="aaa"), ["kafka-1", "kafka-2", "kafka-3"], Severity.DEGRADED),
    ],
)
def test_clock_that_differs_from_most_machines_is_named(containers, wrong, status):
    report = judge(containers=containers)

    assert [finding.subject for finding in report.findings] == wrong
    assert report.status is status


def test_broker_whose_clock_is_behind_is_not_reported_for_the_certificate_that_it_rejects():
    refusal = "a:9392 rejects this client's certificate"
    others = {"kafka-2": NodeFacts(container=RUNNING, view=refusal, quorum=refusal)}

    report = judge(containers=clocks(0, -7200, 0), others=others)

    assert of_nodes(report) == [("kafka-2", "clock", "")]
    assert "2 h behind" in report.findings[0].cause
