"""The canary on a development stack with three small brokers and monitoring, and beside an existing cluster.

Takes Docker, 4 GiB of memory, and ten minutes.
"""

import re
import shutil
import threading
import time

import pytest
import requests
import yaml
from confluent_kafka.admin import AclBinding, AdminClient, NewTopic

from messaging.cluster import canary_topic
from messaging.components.dynamic.canary import ExistingCanaryTopicProvider
from messaging.components.dynamic.existing import login_inputs
from messaging.conventions.naming import CANARY_TOPIC
from messaging.security import client_settings
from messaging.services.canary import Canary
from messaging.services.topic_watch import TopicWatch
from tests.support import cluster, foreign_cluster, harness
from tests.support.kafka_relay import FirstWriteFails

pytestmark = pytest.mark.timeout(1200)
SMALL = {"brokers": 3, "quorum": 3, "replicationFactor": 3, "minInsyncReplicas": 2, "heap": "256m"}


def keep_one_topic(workspace):
    folder = workspace.root / "schemas"
    sizes = {"partitions": 3, "retention": "7d"}
    shutil.rmtree(folder)
    folder.mkdir()
    topic = {
        "owner": "facilities",
        "purpose": "Doors that open.",
        "environments": {"dev": sizes, "prod": dict(sizes)},
    }
    (folder / "streams.yaml").write_text(yaml.safe_dump({"topics": {"door-events": topic}}))


@pytest.fixture(scope="module")
def stack(tmp_path_factory):
    with harness.new_workspace(tmp_path_factory.mktemp("canary")) as workspace:
        keep_one_topic(workspace)
        workspace.change_settings("cluster", cluster.SMALL | SMALL)
        workspace.change_settings("monitoring", {"enabled": True})
        workspace.up("--skip-preview")
        yield workspace


def query_prometheus(stack, query):
    address = f"http://localhost:{stack.port(9090)}/api/v1/query"
    return requests.get(address, {"query": query}, timeout=10).json()["data"]["result"]


def wait_until_probed(stack, brokers):
    def probed():
        series = query_prometheus(stack, "sum by (broker) (irate(messaging_canary_read_total[1m])) > 0.5")
        return {int(entry["metric"]["broker"]) for entry in series}

    harness.wait_for(lambda: probed() == set(brokers), f"probes through the brokers {brokers}", 120, pause=2)


def replicas(stack):
    return canary_topic.describe(cluster.broker(stack, 1))[1]


def test_the_canary_probes_every_broker_and_is_hidden_from_listings(stack):
    wait_until_probed(stack, [1, 2, 3])

    assert CANARY_TOPIC not in stack.command("messaging", "topic", "list").out
    assert "canary" not in stack.command("messaging", "group", "list").out
    assert CANARY_TOPIC not in stack.command("messaging", "rebalance", "--output=json").out
    stack.command("messaging", "health")


def test_a_rolling_restart_ends_with_the_canarys_report(stack):
    stack.change_settings("cluster", {"heap": "260m"})

    run = stack.up("--skip-preview")

    print(run.text)  # noqa: T201 - to be reported
    assert re.search(r"canary during the rolling restart \(\d+ s\): all \d+ probes came back", run.text)


def test_the_canary_topic_follows_the_broker_count_even_if_replica_moves_are_disabled(stack):
    container = stack.container("kafka-canary-dev").id
    stack.change_settings("cluster", {"brokers": 4, "moveReplicas": False})
    assert "rolling restart" not in stack.up("--skip-preview").text
    assert replicas(stack) == {0: (1, 2, 3), 1: (2, 3, 4), 2: (3, 4, 1), 3: (4, 1, 2)}
    wait_until_probed(stack, [1, 2, 3, 4])

    stack.change_settings("cluster", {"brokers": 3})
    stack.up("--skip-preview")

    assert replicas(stack) == {0: (1, 2, 3), 1: (2, 3, 1), 2: (3, 1, 2), 3: (1, 2, 3)}
    assert stack.container("kafka-canary-dev").id == container
    assert not query_prometheus(stack, 'ALERTS{alertname=~"Canary.*"}')


def test_up_recreates_a_deleted_canary_topic(stack):
    stack.pulumi("preview", "--expect-no-changes")
    canary_topic.delete(cluster.broker(stack, 1))
    harness.wait_for(
        lambda: query_prometheus(stack, "min(messaging_canary_silence_seconds) > 10"), "silence", pause=2
    )

    assert stack.change() == [("update", "canary-topic")]

    wait_until_probed(stack, [1, 2, 3])
    assert not query_prometheus(stack, "messaging_canary_lost_total > 0"), "a new topic begins at 0"


def test_the_canary_counts_a_loss_if_all_replicas_lose_their_log(stack):
    brokers = [stack.container(f"kafka-dev-{number}") for number in (1, 2, 3)]
    for broker in brokers:
        broker.kill()
        broker.wait()
    for broker in brokers:
        cut = ["-c", f"truncate -s 0 /var/lib/kafka/data/{CANARY_TOPIC}-0/*.log"]
        harness.run_once(broker.attrs["Config"]["Image"], cut, entrypoint="bash", volumes_from=[broker.id])
    stack.command("messaging", "start")

    harness.wait_for(
        lambda: query_prometheus(stack, 'messaging_canary_lost_total{partition="0"} > 0'),
        "the loss",
        180,
        pause=2,
    )
    assert not query_prometheus(stack, 'messaging_canary_lost_total{partition!="0"} > 0')


def test_disabling_the_canary_removes_its_topic_and_restarts_no_broker(stack):
    broker = stack.container("kafka-dev-1").id
    stack.change_settings("canary", {"enabled": False})

    stack.up("--skip-preview")

    assert replicas(stack) == {}
    assert [name for name in stack.remains() if "canary" in name] == []
    assert stack.container("kafka-dev-1").id == broker


def test_a_login_without_rights_in_an_existing_cluster_is_a_warning_and_no_drift(capsys):
    provider = ExistingCanaryTopicProvider()
    stop = threading.Event()
    with foreign_cluster.running() as foreign:
        admin = AdminClient(foreign.settings("open"))
        settings = foreign.settings("scram")
        login = login_inputs(client_settings.login(settings))
        inputs = {"brokers": foreign.brokers("scram"), "login": login, "without": [], "replicationFactor": 3}
        canary = Canary(settings)

        def allow(user, operation, kind="TOPIC", name=CANARY_TOPIC):
            rule = AclBinding(kind, name, "LITERAL", f"User:{user}", "*", operation, "ALLOW")
            admin.create_acls([rule])[rule].result(30)
            harness.wait_for(lambda: rule in foreign.rules(), "the ACL")

        def metric(name):
            return canary.probes.registry.get_sample_value(f"messaging_canary_{name}")

        # A resource with an ACL is closed to all other users.
        for resource in (("TOPIC", CANARY_TOPIC), ("BROKER", "kafka-cluster"), ("GROUP", "*")):
            allow("stranger", "ALL", *resource)
        assert provider.check({}, dict(inputs)).failures == []
        created = provider.create(inputs)
        assert "canary.enabled" in capsys.readouterr().out
        assert not provider.changed(created.outs, inputs)

        for operation in ("CREATE", "WRITE"):
            allow(foreign_cluster.USER, operation)
        assert provider.changed(created.outs, inputs)
        provider.update(created.id, created.outs, inputs)
        probing = threading.Thread(target=canary.run, args=[stop])
        probing.start()
        try:
            harness.wait_for(lambda: metric("denied"), "the refusal to read")
            allow(foreign_cluster.USER, "READ")
            harness.wait_for(lambda: not metric("denied"), "a round trip", 120)
        finally:
            stop.set()
            probing.join()
        assert not provider.changed(created.outs, inputs)


def test_a_first_probe_that_kafka_has_not_acknowledged_is_not_lost():
    """The producer reports it as delivered once a later probe is, whether or not Kafka has stored it."""

    def lost_probes(port, *, is_stored):
        stop = threading.Event()
        with FirstWriteFails(port, is_stored=is_stored) as relay:
            canary = Canary({"bootstrap.servers": relay.brokers})
            probing = threading.Thread(target=canary.run, args=[stop, 0.05])
            probing.start()
            try:
                harness.wait_for(lambda: canary.probes.summary(0, time.monotonic())["read"] > 20, "probes")
            finally:
                stop.set()
                probing.join()
        return canary.probes.summary(0, time.monotonic())["lost"]

    with foreign_cluster.running() as foreign:
        admin = AdminClient(foreign.settings("open"))
        admin.create_topics([NewTopic(CANARY_TOPIC, 1, 1)])[CANARY_TOPIC].result(30)

        assert [lost_probes(foreign.ports["open"], is_stored=each) for each in (True, False)] == [0, 0]


def test_the_topics_min_isr_and_replicas_are_measured_with_the_right_to_describe_them():
    def measured(watch):
        watch.measure(reader)
        return {
            (sample.name.removeprefix("messaging_canary_topic_"), sample.labels["topic"]): sample.value
            for family in watch.collect()
            for sample in family.samples
        }

    def allow(user, operation):
        rule = AclBinding("TOPIC", "*", "LITERAL", f"User:{user}", "*", operation, "ALLOW")
        admin.create_acls([rule])[rule].result(30)

    with foreign_cluster.running() as foreign:
        admin = AdminClient(foreign.settings("open"))
        reader = AdminClient(foreign.settings("scram"))
        plain = [NewTopic(name, 1, 1) for name in (CANARY_TOPIC, "inherits")]
        own = NewTopic("own", 1, 1, config={"min.insync.replicas": "2"})
        for created in admin.create_topics([*plain, own]).values():
            created.result(30)
        allow("ANONYMOUS", "ALL")  # closes the topics to all other users
        watch = TopicWatch({})

        allow(foreign_cluster.USER, "DESCRIBE")
        replica_counts = {("replicas", "inherits"): 1, ("replicas", "own"): 1}
        harness.wait_for(lambda: measured(watch) == replica_counts, "the replicas alone")
        allow(foreign_cluster.USER, "DESCRIBE_CONFIGS")
        min_isr = {("min_insync_replicas", "inherits"): 1, ("min_insync_replicas", "own"): 2}
        harness.wait_for(lambda: measured(watch) == replica_counts | min_isr, "both numbers")

        assert {topic for _, topic in measured(TopicWatch({}, ["own", "absent"]))} == {"own"}
        admin.delete_topics(["own"])["own"].result(30)
        harness.wait_for(lambda: {topic for _, topic in measured(watch)} == {"inherits"}, "its deletion")
