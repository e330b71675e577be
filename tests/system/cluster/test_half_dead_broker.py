"""`health` names a broker that is only half there, and its cure lets writes go on without a loss."""

from contextlib import ExitStack

import pytest
from confluent_kafka import Producer

from messaging.components.plan.listeners import INTERNAL_PORT
from messaging.kafka import cluster as kafka
from messaging.kafka import configs
from tests.support import cluster, harness
from tests.support.faults import clock, network
from tests.support.findings import cure, findings, wait_for_finding, wait_until_healthy
from tests.support.traffic import Traffic

IS_LEAN = True
pytestmark = harness.needs("nft", "nsenter", "gcc", root=True)


@pytest.fixture(scope="module")
def traffic(production):
    with Traffic(production, cluster.bootstrap(production), list(cluster.BROKERS), rate=50) as running:
        yield running


@pytest.fixture(autouse=True)
def nodes(production):
    wait_until_healthy(production)
    containers = [production.container(name) for name in cluster.BROKERS]
    yield containers
    network.heal(*containers)


def partitions(platform, broker=3):
    return kafka.read_view(cluster.broker(platform, broker)).partitions


def replicas(platform):
    return {partition.name: partition.replicas for partition in partitions(platform)}


def block_followers_for_good(leader, *followers):
    """The rule is in the followers' containers, so it outlives a restart of the leader."""
    (attached,) = leader.attrs["NetworkSettings"]["Networks"].values()
    for follower in followers:
        network.drop(follower, "output", f"ip daddr {attached['IPAddress']} tcp dport {INTERNAL_PORT}")


def wait_until_alone(platform, topic):
    def is_alone():
        return any((part.topic, part.in_sync) == (topic, (1,)) for part in partitions(platform))

    harness.wait_for(is_alone, "no follower of kafka-1 in sync", 120)


def test_repair_keeps_a_leader_without_followers_from_leading_until_its_port_is_open(
    production, traffic, nodes
):
    before = replicas(production)
    with traffic.stretch(at_least=500) as stretch:
        block_followers_for_good(*nodes)
        wait_until_alone(production, configs.TOPIC)
        cure(production, wait_for_finding(production, "no-followers", "kafka-1", lambda each: each["cure"]))
        harness.wait_for(lambda: not any(part.missing for part in partitions(production)), "a full ISR", 120)
        # Kafka does this by itself every five minutes.
        kafka.elect(cluster.broker(production, 3), [partition.key for partition in partitions(production)])
        cluster.write_and_read(cluster.bootstrap(production), "sensor-data")

        assert 1 not in {partition.leader for partition in partitions(production)}
        assert not wait_for_finding(production, "no-followers", "kafka-1")["cure"]

        network.heal(*nodes)
        cure(production, wait_for_finding(production, "demoted", "kafka-1"))
        wait_until_healthy(production)

    assert replicas(production) == before
    assert 1 in {partition.leader for partition in partitions(production)}
    assert (stretch.lost, traffic.gone()) == (0, 0), stretch


def test_repair_refuses_to_take_out_the_only_broker_with_an_acknowledged_message(production, nodes):
    topic = ("messaging", "--stack", "prod", "topic")
    production.command(*topic, "create", "risky", "-p", "3", "-c", "min.insync.replicas=1", "-y")
    started = nodes[0].attrs["State"]["StartedAt"]
    try:
        (led,) = (part for part in partitions(production) if (part.topic, part.leader) == ("risky", 1))
        block_followers_for_good(*nodes)
        producer = Producer({"bootstrap.servers": cluster.bootstrap(production)} | cluster.QUIET)
        producer.produce("risky", b"only on kafka-1", partition=led.number)
        assert not producer.flush(120)
        wait_until_alone(production, "risky")

        run = production.command("messaging", "repair", "--stack", "prod", check=False)
    finally:
        network.heal(*nodes)
        production.command(*topic, "delete", "risky", "-y")

    assert run.code == 1, run.text
    assert led.name in run.err
    assert production.container("kafka-1").attrs["State"]["StartedAt"] == started


def test_repair_ends_the_outage_of_a_broker_that_applications_cannot_reach(production, traffic, nodes):
    before = replicas(production)
    with traffic.stretch(at_least=500) as stretch:
        network.refuse_applications(nodes[1])

        cure(production, wait_for_finding(production, "no-clients", "kafka-2"))
        wait_until_healthy(production)

    assert replicas(production) == before
    assert (stretch.lost, traffic.gone()) == (0, 0), stretch


def test_repair_restarts_a_follower_that_reaches_no_leader(production, nodes):
    network.drop(nodes[1], "output", f"tcp dport {INTERNAL_PORT} oif != lo")

    cure(production, wait_for_finding(production, "cannot-follow", "kafka-2", lambda each: each["cure"]))

    wait_until_healthy(production)


def test_health_finds_the_new_controller_while_brokers_still_wait_for_the_old_one(production, nodes):
    leader = kafka.quorum(cluster.broker(production, 1)).leader_id
    other = leader % 3 + 1
    old = nodes[leader - 1]
    network.cut_off(old, [node for node in nodes if node is not old])
    harness.wait_for(
        lambda: leader not in kafka.read_view(cluster.broker(production, other)).broker_ids,
        "an election",
        120,
    )

    kinds = {finding["kind"]: finding["subject"] for finding in findings(production)}

    assert kinds.get("cut-off") == old.name, kinds
    assert "quorum" not in kinds


def test_health_names_the_broker_whose_clock_is_wrong(production, nodes):
    clock.prepare(nodes[1])
    production.command("messaging", "restart", "kafka-2", "--stack", "prod")
    assert clock.is_movable(nodes[1])
    clock.move(nodes[1], -7200)
    try:
        wrong = [finding for finding in findings(production) if finding["kind"] == "clock"]
    finally:
        clock.move(nodes[1], 0)

    assert [(finding["subject"], finding["status"]) for finding in wrong] == [(nodes[1].name, "critical")]
    wait_until_healthy(production)


def test_only_a_silent_controller_is_behind_after_the_active_ones_clock_was_set_back(production, nodes):
    for node in nodes:
        clock.prepare(node)
    production.command("messaging", "restart", "--yes", "--stack", "prod")
    leader = kafka.quorum(cluster.broker(production, 1)).leader_id
    follower = leader % len(nodes) + 1

    def are_behind(*voters):
        quorum = kafka.quorum(cluster.broker(production, leader))
        assert quorum.leader_id == leader, "an election has renewed the voters' times"
        return quorum.behind == list(voters)

    with ExitStack() as undo:
        undo.callback(clock.move, nodes[leader - 1], 0)
        clock.move(nodes[leader - 1], -600)
        harness.wait_for(are_behind, "all controllers caught up", 30)

        nodes[follower - 1].pause()
        undo.callback(nodes[follower - 1].unpause)
        harness.wait_for(lambda: are_behind(follower), "the paused controller behind", 30)
    wait_until_healthy(production)
