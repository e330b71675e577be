"""Runaway producers fill the disk of a secured platform, and an operator follows the runbook. Needs root."""

import re
from contextlib import contextmanager

import pytest
from confluent_kafka import Consumer, TopicPartition

from messaging.backup import quotas
from messaging.stack import Stack
from tests.support import disks, harness, site_images
from tests.support.faults import disk as disk_faults
from tests.support.faults.flood import flooding
from tests.support.small_site import TOPIC, USER, Site

pytestmark = harness.needs("mount", "mkfs.ext4", root=True)
MIB = 1024 * 1024
BROKER = "kafka-dev"
GUARD = "kafka-disk-guard-dev"
RUNAWAY = "runaway"
"""A user without a quota. `USER` has one."""
PATIENCE = 300


@pytest.fixture(scope="module")
def disk(tmp_path_factory):
    with disks.new(tmp_path_factory.mktemp("disk"), 1000 * disks.MEGABYTE) as mounted:
        yield mounted.mount


@pytest.fixture(scope="module")
def site(tmp_path_factory, disk):
    with harness.new_workspace(tmp_path_factory.mktemp("guard")) as workspace:
        site = Site(workspace)
        site.entry["access"]["produce"].append(RUNAWAY)
        site.save()
        for key, value in {
            "security.profile": "tls+scram",
            "cluster.dataFolder": str(disk),
            "cluster.readyTimeout": "10m",
            'cluster.settings["log.segment.bytes"]': str(1024 * MIB),  # as in production
            "docker.freeDisk": "500m",
            "diskGuard.enabled": "true",
            "monitoring.enabled": "true",
            "canary.enabled": "false",
            'cluster.settings["log.retention.check.interval.ms"]': "2000",
            'cluster.settings["log.segment.delete.delay.ms"]': "1000",
        }.items():
            workspace.configure(key, value)
        workspace.up("--skip-preview", timeout=1200)
        yield site


@pytest.fixture(autouse=True)
def room_afterwards(disk):
    yield
    disk_faults.free(disk)


def settings_of(site, user):
    names = {}
    exec(site.messaging("client-config", "--for", "python", "--user", user).out, names)  # noqa: S102
    return names


def hold(site):
    """Returns health's finding about the hold. Without one, it fails with all that health says."""
    health = site.messaging("health", "-o", "json", "--timeout", "60", check=False).json()
    holds = [finding for finding in health["findings"] if finding["kind"] == "disk-guard-holds"]
    assert holds, (health["problems"], health.get("disk-guard"))
    return holds[0]


def has_ended(site):
    return not site.messaging("health", "-o", "json", check=False).json()["disk-guard"]["holds"]


def wait_for_writes(flood, mib, what):
    before = flood.acknowledged_bytes
    harness.wait_for(lambda: flood.acknowledged_bytes > before + mib * MIB, what, PATIENCE)


def follow_runbook(site, word, **values):
    """Runs the runbook's command that has this word."""
    runbook = (harness.ROOT / "docs/runbooks/disks.md").read_text().split("## A disk is full\n")[1]
    line = next(line for line in runbook.splitlines() if word in line)
    line = line.replace("--stack prod", "--stack dev --yes")
    return site.workspace.shell(re.sub("|".join(values), lambda name: values[name[0]], line))


@contextmanager
def java_flood(site):
    """Runs Kafka's own load generator, whose producer obeys a broker's request to wait."""
    settings = site.messaging("client-config", "--for", "java", "--user", RUNAWAY).out
    (site.workspace.root / "java.properties").write_text(settings)
    command = (
        f"kafka-producer-perf-test --topic {TOPIC} --num-records 100000 --record-size 50000 --throughput 100 "
        "--producer.config /java.properties"
    )
    container = harness.client().containers.run(
        site_images.images_in_use()["kafka"],
        command.split(),
        network_mode="host",
        volumes=[f"{site.workspace.root / 'java.properties'}:/java.properties:ro"],
        detach=True,
    )
    try:
        yield container
    finally:
        container.remove(force=True, v=True)


def test_a_runaway_producer_is_held_back_and_named_while_the_broker_serves(site, disk):
    disk_faults.fill_bytes(disk, leave=330 * MIB)  # the hold begins at 230
    with flooding(settings_of(site, RUNAWAY)["producer"], TOPIC, bytes_a_second=3e6) as flood:
        harness.wait_for(lambda: disk_faults.free_bytes(disk) < 230 * MIB, "the disk fills", PATIENCE)
        harness.wait_for(lambda: RUNAWAY in hold(site)["cause"], "health names the writer", PATIENCE)
        held_at = flood.acknowledged_bytes
        finding = hold(site)
        consumer = Consumer(settings_of(site, "guard")["consumer"] | {"group.id": "guard"})
        consumer.assign([TopicPartition(TOPIC, 0, 0)])
        messages = consumer.consume(100, 60)
        consumer.close()
        site.messaging("topic", "produce", TOPIC, "-k", "a", "-v", '{"id": "by hand"}', "--yes")
        saved = quotas.read(Stack(site.workspace.root, "dev").connect().cluster)

        assert flood.acknowledged_bytes - held_at < 10 * MIB
        assert disk_faults.free_bytes(disk) > 100 * MIB
        assert (finding["status"], TOPIC in finding["cause"]) == ("critical", True)
        assert [message.error() for message in messages] == [None] * 100
        assert {name for quota in saved for name in quota["entity"].values()} == {USER}

        follow_runbook(site, "--add-config producer_byte_rate", USER=RUNAWAY)
        follow_runbook(site, "topic trim", TOPIC=TOPIC, TIME="end")
        follow_runbook(site, "--add-config segment.bytes", TOPIC=TOPIC)
        site.messaging("topic", "produce", TOPIC, "-k", "a", "-v", '{"id": "the next write"}', "--yes")
        follow_runbook(site, "topic trim", TOPIC=TOPIC, TIME="end")
        harness.wait_for(lambda: has_ended(site), "the hold ends", PATIENCE)
        assert flood.acknowledged_bytes - held_at < 20 * MIB
        follow_runbook(site, "--delete-config producer_byte_rate", USER=RUNAWAY)
        wait_for_writes(flood, 20, "the producer goes on")

    assert site.workspace.container(BROKER).attrs["RestartCount"] == 0


def test_health_still_names_the_writer_when_kafka_has_stopped(site, disk):
    def findings():
        health = site.messaging("health", "-o", "json", "--timeout", "30", check=False).json()
        return {finding["kind"]: finding for finding in health["findings"]}

    disk_faults.fill_bytes(disk, leave=330 * MIB)
    with flooding(settings_of(site, RUNAWAY)["producer"], TOPIC, bytes_a_second=3e6):
        harness.wait_for(lambda: RUNAWAY in hold(site)["cause"], "health names the writer", PATIENCE)
    disk_faults.fill_bytes(disk, leave=10 * MIB)

    wanted = {"out-of-disk", "no-broker", "disk-guard-filling"}
    harness.wait_for(lambda: wanted <= findings().keys(), "Kafka stops", PATIENCE)
    stopped = findings()
    assert all(name in stopped["disk-guard-filling"]["cause"] for name in (TOPIC, RUNAWAY))
    assert [finding for finding in stopped.values() if finding["cure"]] == []

    disk_faults.free(disk)
    harness.wait_for(lambda: has_ended(site), "the hold ends", PATIENCE)


def test_producers_go_on_by_themselves_when_another_program_has_given_the_room_back(site, disk):
    def newest_offset():
        return site.messaging("topic", "describe", TOPIC, "-o", "json").json()[0]["messages"]

    with java_flood(site) as java:
        harness.wait_for(lambda: b"records sent" in java.logs(), "Java's producer writes", PATIENCE)
        disk_faults.fill_bytes(disk, leave=200 * MIB)
        harness.wait_for(lambda: hold(site), "the hold", PATIENCE)
        site.workspace.container(GUARD).kill()
        site.workspace.container(GUARD).start()
        held_at = newest_offset()
        harness.wait_for(lambda: hold(site), "the new guard reports the hold", PATIENCE)
        assert newest_offset() - held_at < 100

        disk_faults.free(disk)

        harness.wait_for(lambda: newest_offset() > held_at + 500, "Java's producer goes on", PATIENCE)


def test_a_user_with_a_quota_is_held_back_too_and_a_removed_guard_holds_nobody(site, disk):
    disk_faults.fill_bytes(disk, leave=200 * MIB)
    harness.wait_for(lambda: hold(site), "the hold", PATIENCE)
    with flooding(settings_of(site, USER)["producer"], TOPIC) as flood:
        site.workspace.configure("diskGuard.enabled", "false")
        site.workspace.pulumi("preview")
        assert flood.acknowledged_bytes < 3 * MIB

        site.workspace.up("--skip-preview", timeout=600)

        wait_for_writes(flood, 10, "the producer goes on")
