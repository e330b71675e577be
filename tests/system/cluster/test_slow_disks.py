"""Production on disks whose fsync takes 3 ms more: paced producers, and `messaging self-test`."""

import json
import os
import re
import signal
import subprocess
import sys
import uuid
from collections import defaultdict
from contextlib import closing, contextmanager
from pathlib import Path

import pytest
from confluent_kafka import Consumer, TopicPartition
from confluent_kafka.admin import AdminClient, NewPartitions, NewTopic

from messaging.docker.node_files import DATA_FOLDER
from messaging.operations.self_test.scratch_topic import PREFIX
from tests.support import cluster, harness
from tests.support.course import build_node_client
from tests.support.faults import clock, slow_sync

pytestmark = [harness.needs("gcc", "node", root=True), pytest.mark.timeout(1200)]

WRITERS = {
    "python": [sys.executable, "-m", "benchmarks.steady_writer"],
    "node": ["node", "benchmarks/steady_writer.js"],
}
PARTITIONS = 30
SHORT = ("messaging", "self-test", "--stack", "prod", "--duration", "3s", "--rate", "100")


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    build_node_client()
    with cluster.deployed(tmp_path_factory.mktemp("slow-disks"), lean=True) as workspace:
        for name in cluster.BROKERS:
            slow_sync.prepare(workspace.container(name))
            slow_sync.delay(workspace.container(name), 3)
        clock.prepare(workspace.container("kafka-2"))
        workspace.command("messaging", "restart", "--stack", "prod")
        yield workspace


@pytest.fixture
def admin(site):
    cluster.wait_until_healthy(site, 180)
    return AdminClient({"bootstrap.servers": cluster.bootstrap(site)} | cluster.QUIET)


@pytest.fixture
def topic(admin):
    name = f"t-{uuid.uuid4().hex[:8]}"
    admin.create_topics([NewTopic(name, PARTITIONS, 3)])[name].result(60)
    yield name
    admin.delete_topics([name])[name].result(60)


@contextmanager
def paced_writer(site, language, topic):
    """Yields when a writer has opened its lanes. Afterwards the list has each acknowledged value."""
    kafka = {"bootstrap.servers": cluster.bootstrap(site), "log_level": 0}
    job = {
        "kafka": kafka,
        "topic": topic,
        "producers": 1,
        "rate": 400,
        "keys": 200,
        "bytes": 20,
        "plain": False,
    }
    command = [*WRITERS[language], json.dumps(job)]
    acknowledged = []
    with subprocess.Popen(command, cwd=harness.ROOT, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as writer:
        files = Path(f"/proc/{writer.pid}/fd")
        sockets = lambda: sum(str(file.readlink()).startswith("socket") for file in files.iterdir())  # noqa: E731
        harness.wait_for(lambda: sockets() >= 15, "five connections to each broker")
        yield acknowledged
        waits = json.loads(writer.communicate(timeout=180)[0].splitlines()[-1])
    assert all(wait is not None for _, wait in waits)
    acknowledged += [float(f"{sent_at:.6f}") for sent_at, _ in waits]


def consumer_of(site):
    settings = {
        "bootstrap.servers": cluster.bootstrap(site),
        "group.id": "test",
        "enable.partition.eof": True,
    }
    return closing(Consumer(settings | cluster.QUIET))


def wait_for_more(site, topic, partition):
    with consumer_of(site) as consumer:

        def end():
            consumer.list_topics(topic, 10)  # the leader that the consumer knows may have been killed
            return consumer.get_watermark_offsets(TopicPartition(topic, partition), 10)[1]

        harness.wait_for(lambda: end() >= 0, "the partition")
        before = end()
        harness.wait_for(lambda: end() > before + 50, f"messages in partition {partition}")


def values_by(site, topic, partitions, group_of):
    """The values of the topic, which are times, in Kafka's order."""
    values = defaultdict(list)
    with consumer_of(site) as consumer:
        consumer.assign([TopicPartition(topic, number, 0) for number in range(partitions)])
        while partitions:
            for record in consumer.consume(1000, 1):
                if record.error():
                    partitions -= 1
                else:
                    values[group_of(record)].append(float(record.value()))
    return values


@pytest.mark.parametrize("language", WRITERS)
def test_each_key_keeps_its_order_when_pacing_begins_and_partitions_are_added(site, admin, topic, language):
    with paced_writer(site, language, topic) as acknowledged:
        wait_for_more(site, topic, 0)
        admin.create_partitions([NewPartitions(topic, PARTITIONS + 7)])[topic].result(60)
        wait_for_more(site, topic, PARTITIONS)

    values = values_by(site, topic, PARTITIONS + 7, lambda record: (record.key(), record.partition()))
    assert all(times == sorted(times) for times in values.values())
    assert sorted(time for times in values.values() for time in times) == sorted(acknowledged)


@pytest.mark.parametrize("language", WRITERS)
def test_a_killed_broker_loses_nothing_and_each_partition_keeps_its_order(site, topic, language):
    with paced_writer(site, language, topic) as acknowledged:
        wait_for_more(site, topic, 0)
        site.container("kafka-3").kill()
        try:
            for partition in range(3):
                wait_for_more(site, topic, partition)
        finally:
            site.container("kafka-3").start()

    firsts = [
        [*dict.fromkeys(times)]
        for times in values_by(site, topic, PARTITIONS, lambda r: r.partition()).values()
    ]
    assert all(times == sorted(times) for times in firsts)
    assert {time for times in firsts for time in times} == {*acknowledged}


def remains(site, admin):
    files = [site.execute(name, "find", DATA_FOLDER, "-name", "self-test*") for name in cluster.BROKERS]
    topics = [name for name in admin.list_topics(timeout=30).topics if name.startswith(PREFIX)]
    return [*filter(str.strip, files), *topics]


def test_the_self_test_names_the_slow_disk_and_the_wrong_clock(site, admin):
    slow_sync.delay(site.container("kafka-1"), 25)
    clock.move(site.container("kafka-2"), 5)
    try:
        run = site.command(*SHORT, "--max-p99", "20ms", "-o", "json", check=False)
    finally:
        slow_sync.delay(site.container("kafka-1"), 3)
        clock.move(site.container("kafka-2"), 0)

    result = run.json()
    found = {(problem["kind"], problem["subject"]) for problem in result["problems"]}
    assert (run.code, result["verdict"]) == (3, "failed"), run.text
    assert found >= {
        ("slow-sync", site.name("kafka-1")),
        ("clock", site.name("kafka-2")),
        ("slow-writes", "writes"),
    }
    slow, *others = (broker["fsyncP50Ms"] for broker in result["brokers"])
    assert slow > 25 > max(others) > 3
    assert len([trip for trip in result["roundTrips"] if trip["milliseconds"] is not None]) == 6
    assert (result["writes"]["replicas"], result["writes"]["ackP50Ms"] > 25) == (3, True)
    harness.wait_for(lambda: not remains(site, admin), "the end of the test's topic")


@pytest.mark.parametrize("ending", [signal.SIGKILL, signal.SIGINT])
def test_a_self_test_that_is_ended_leaves_nothing(site, admin, ending):
    running = site.start("messaging", "self-test", "--brokers", cluster.bootstrap(site), "--duration", "5m")
    try:
        harness.wait_for(lambda: remains(site, admin), "the test's topic")
        running.send_signal(ending)
        _, errors = running.communicate(timeout=90)
    finally:
        running.kill()

    assert "Traceback" not in errors
    harness.wait_for(lambda: not remains(site, admin), "the end of the test's topic")


def test_the_advice_removes_a_topic_that_the_self_test_could_not_delete(site, admin):
    running = site.start("messaging", "self-test", "--brokers", cluster.bootstrap(site), "--duration", "3s")
    try:
        harness.wait_for(lambda: remains(site, admin), "the test's topic")
        (cleaner,) = Path(f"/proc/{running.pid}/task/{running.pid}/children").read_text().split()
        os.kill(int(cleaner), signal.SIGKILL)
        result, _ = running.communicate(timeout=90)
    finally:
        running.kill()

    site.command(*re.search("`(messaging topic delete .*?)`", result)[1].split(), "--yes")

    assert running.returncode == 1
    harness.wait_for(lambda: not remains(site, admin), "the end of the test's topic")


def test_the_self_test_adds_no_load_to_a_degraded_cluster(site, admin):
    site.container("kafka-3").stop(timeout=60)
    try:
        run = site.command(*SHORT, check=False)
    finally:
        site.container("kafka-3").start()

    assert (run.code, "under-replicated" in run.err) == (1, True), run.text
    assert not [name for name in admin.list_topics(timeout=30).topics if name.startswith(PREFIX)]
