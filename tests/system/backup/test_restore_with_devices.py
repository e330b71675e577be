"""The runbooks' commands as they are printed, while devices publish. Each acknowledged message is counted."""

import re
import shutil
import signal
from contextlib import ExitStack
from pathlib import Path

import pytest

from messaging.conventions.naming import data_volume
from tests.support import devices, foreign_cluster, harness, mosquitto
from tests.support.backups import KILLED_AFTER_A_BATCH
from tests.support.relay import Relay
from tests.support.restore_site import BRIDGE, CHECK_OF_NEW_BACKUP, QUEUE, STREAM, Site, printed

pytestmark = pytest.mark.timeout(900)


@pytest.fixture(scope="module")
def deployed(tmp_path_factory, record_testsuite_property):
    with harness.new_workspace(tmp_path_factory.mktemp("restore")) as workspace:
        site = Site(workspace, workspace.port(1883), workspace.port(9092))
        site.choose_new_store()
        for key, value in {"mqtt.enabled": "true", "backup.to": site.store, "backup.every": "10s"}.items():
            workspace.configure(key, value)
        workspace.up("--skip-preview")
        devices.wait_until_connected(workspace)
        yield site
        record_testsuite_property("acknowledged", sum(map(len, site.acknowledged.values())))


@pytest.fixture
def site(deployed):
    deployed.save_all()
    return deployed


def time_in(done):
    times = re.findall(r"use --at @(\S+)", done.text)
    assert times, done.text
    return times[0]


def test_the_runbook_of_a_deleted_topic_loses_nothing(site):
    hold, ask, restore, health = printed("restore.md", "A topic was deleted")
    site.delete(STREAM)

    with site.publishing():
        site.wait_for_point()
        site.run(hold)
        site.run(restore.replace("TIME", time_in(site.run(ask, check=False))))
        harness.wait_for(lambda: site.run(health), "a healthy platform")

    site.assert_each_message_is_stored_once()


def test_a_repair_holds_the_bridge_until_a_point_with_the_messages_is_restored(site):
    site.delete(STREAM)

    with site.publishing():
        assert "messaging resume" in site.run("messaging repair --accept-loss").err
        site.wait_for_point()
        of_empty_topic = site.run(f"messaging restore -t {STREAM} --execute")
        health = site.run("messaging health", check=False)
        assert health.code
        assert "a repair" in health.out
        assert "messaging resume" in health.out
        assert site.stored(STREAM) == []
        site.run(f"messaging restore -t {STREAM} --at @{time_in(of_empty_topic)} --execute")

    site.assert_each_message_is_stored_once()


def test_a_killed_partial_restore_keeps_even_a_recreated_bridge_on_hold(site):
    site.run("messaging backup create parts.backup --records")
    site.delete(STREAM, QUEUE)
    restore = "restore parts.backup --execute"

    with site.publishing():
        site.run(f"messaging {restore} --only topics,schemas")
        killed = site.workspace.command("python", "-c", KILLED_AFTER_A_BATCH, *restore.split(), check=False)
        assert killed.code == -signal.SIGKILL, killed.text
        half = sorted(site.stored(STREAM))
        site.workspace.container(BRIDGE).remove(force=True, v=True)
        site.run("messaging repair")
        devices.wait_until_connected(site.workspace)
        assert site.held() == {STREAM, QUEUE}
        assert sorted(site.stored(STREAM)) == half != []
        assert f"messages of {QUEUE}." in site.run(f"messaging {restore} -t {STREAM}").err
        assert site.stored(QUEUE) == []
        site.run(f"messaging {restore} -t {QUEUE}")

    site.assert_each_message_is_stored_once()


def test_the_advice_for_a_topic_that_the_bridge_has_written_to_keeps_all_messages(site):
    site.delete(STREAM)

    with site.publishing():
        site.run("pulumi up --refresh --skip-preview")
        harness.wait_for(lambda: site.stored(STREAM), "new messages", 120)
        site.wait_for_point()
        at = time_in(site.run(f"messaging restore -t {STREAM}", check=False))
        refused = site.run(f"messaging restore --at @{at} --execute", check=False)
        assert refused.code == 1
        for line in re.findall(r"(?m)^  (messaging .*)", refused.err):
            site.run(line)
        (append,) = printed("restore.md", "If a topic has new messages")
        site.run(append)

    site.assert_each_message_is_stored_once()


@pytest.mark.parametrize("has_state", [False, True])
def test_the_runbook_of_a_lost_platform_loses_nothing(site, has_state):
    site.workspace.remove()
    if not has_state:
        shutil.rmtree(site.workspace.root / ".pulumi")
    site.choose_new_store()

    with ExitStack() as afterwards:
        for line in printed("restore.md", "Recovery by hand"):
            if line == CHECK_OF_NEW_BACKUP:
                site.wait_for_point()
            site.run(line)
            if "prepare-restore" in line:
                harness.wait_for(lambda: site.health()["bridge"]["connected"], "the subscription")
                afterwards.enter_context(site.publishing())
            if "--execute" in line:
                assert not list(Path(site.store).glob("points/*")), "the new backup started too early"

    site.assert_each_message_is_stored_once()


def test_a_bridge_that_outlives_kafkas_volume_keeps_its_open_writes_out_of_the_new_topics(site):
    site.workspace.container("kafka-dev").remove(force=True, v=True)
    harness.client().volumes.get(data_volume(site.workspace.name("kafka-dev"))).remove()

    with site.publishing():
        site.run("messaging repair --accept-loss --without-schemas")
        assert site.stored(STREAM) == []
        site.choose_new_store()
        site.workspace.configure("backup.to", site.store)
        for line in printed("restore.md", "Recovery by hand"):
            if "--by-hand" in line:
                continue  # the repair has created the empty platform
            if line == CHECK_OF_NEW_BACKUP:
                site.wait_for_point()
            site.run(line)

    site.assert_each_message_is_stored_once()


def test_hold_refuses_a_misspelt_topic_and_resume_works_on_a_stopped_bridge(site):
    assert STREAM in site.run("messaging hold sensor-dta", check=False).err
    assert site.held() == set()
    site.workspace.container(BRIDGE).stop()

    assert site.run("messaging hold -o json").json() == {"held": [STREAM, QUEUE], "dryRun": False}
    assert site.run("messaging resume -o json").json() == {
        "resumed": [STREAM, QUEUE],
        "held": [],
        "dryRun": False,
    }

    site.run("messaging start")
    site.publish()
    site.assert_each_message_is_stored_once()


@pytest.fixture
def guest(deployed, tmp_path):
    """A stack whose Kafka, Schema Registry and MQTT broker are run by others; and the options for them."""
    with ExitStack() as running:
        kafka = running.enter_context(foreign_cluster.running())
        registry = running.enter_context(Relay(deployed.workspace.port(8081)))
        # After those two have taken their ports, so that the workspace chooses others.
        workspace = harness.new_workspace(tmp_path)
        port = workspace.port(1883)
        running.enter_context(mosquitto.running(tmp_path, port, f"listener {port} {kafka.host}"))
        running.callback(workspace.remove)
        site = Site(workspace, port, kafka.ports["open"])
        (workspace.root / "ca.pem").write_text(kafka.authority.certificate)
        for key, value in {
            "kafka.brokers": kafka.brokers("scram"),
            "kafka.login": "scram-sha-512",
            "kafka.user": foreign_cluster.USER,
            "kafka.authority": "ca.pem",
            "schemaRegistry.url": registry.url,
            "mqtt.url": f"mqtt://{kafka.host}:{port}",
        }.items():
            workspace.configure(key, value)
        workspace.set_secret("messaging:kafkaPassword", text=foreign_cluster.PASSWORD)
        yield site, f"--brokers 127.0.0.1:{kafka.ports['open']} --registry {registry.url}"


def test_the_bridge_of_an_existing_cluster_is_held_with_and_without_its_stack(guest):
    site, cluster = guest
    site.run("messaging prepare-restore")
    devices.wait_until_connected(site.workspace)
    with site.publishing():
        site.run("pulumi up --skip-preview")
        assert site.stored(STREAM) == []
        site.run("messaging resume")
    site.assert_each_message_is_stored_once()

    with_stack = [
        "messaging restore FILE --only topics --execute",
        f"messaging restore FILE -t {STREAM} --execute",
    ]
    without = [
        "messaging hold",
        f"messaging {cluster} restore FILE -t {STREAM} --execute",
        "messaging resume",
    ]
    for file, lines in (("first.backup", with_stack), ("second.backup", without)):
        site.run(f"messaging backup create {file} --records")
        site.delete(STREAM)
        with site.publishing():
            for line in lines:
                site.run(line.replace("FILE", file))
        site.assert_each_message_is_stored_once()
