"""A site of three hosts fails, is recovered elsewhere with one of its addresses, and then comes back.

Applications in Python, Node.js and Java keep their settings throughout. The tests build on each other.
"""

import json
import re
import shlex
import shutil
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing
from types import SimpleNamespace

import docker
import pytest
import yaml
from confluent_kafka import Producer

from tests.support import applications, backends, cluster, hanging, harness, machines
from tests.support.recovery_site import STREAM, Application, Site, bucket, killed_at
from tests.support.restore_site import printed
from tests.system.hosts.moving import name_hosts

pytestmark = [
    backends.NEEDS_S3,
    harness.needs("dockerd", "unshare", "nsenter", "ip", "sshd", "node", "javac", root=True),
    pytest.mark.timeout(2400),
]
PLAIN = "orders"
"""A topic without a schema, for Java and for a writer that knows only the old site."""
RUNBOOK = ("runbooks/disks.md", "The old site is back")
RECENT_SECONDS = 15
STRANDED = [f"stranded-{number}" for number in range(200)]


def deploy(site, hosts):
    file = site.workspace.root / "schemas" / "streams.yaml"
    catalogue = yaml.safe_load(file.read_text())
    del catalogue["streams"][STREAM]["mqtt"]
    size = {"partitions": 3, "retention": "7d"}
    topic = {"owner": "shop", "purpose": "Orders.", "environments": {"dev": size, "prod": size}}
    catalogue["topics"] = {PLAIN: topic | {"access": {"produce": ["java"], "consume": ["java"]}}}
    file.write_text(yaml.safe_dump(catalogue))
    site.change("mqtt", enabled=False)
    name_hosts(site.workspace, hosts, "")
    site.workspace.up("--skip-preview", timeout=cluster.UP_SECONDS)


@pytest.fixture(scope="module")
def scene(node_client, tmp_path_factory):
    folder = tmp_path_factory.mktemp("sites")
    with (
        machines.reached_by_ssh(folder, 5) as (a, b, reused, *new),
        bucket(f"{machines.NETWORK}.1") as s3,
        ExitStack() as running,
    ):
        site = Site(folder, "prod", s3, lean=True)
        site.workspace.environment["PULUMI_STACK"] = "prod"
        deploy(site, [a, b, reused])
        with closing(docker.DockerClient(a.engine)) as engine:
            hanging.build_java(engine.containers.get(site.workspace.name("kafka-1")), folder)
        (folder / "java.config").write_text(site.run("client-config", "--for", "java", "--user", "java").out)
        outputs = site.workspace.outputs()
        stream = SimpleNamespace(name=PLAIN, registry="", brokers=outputs["brokers"])
        scene = SimpleNamespace(site=site, old=[a, b], reused=reused, new=new, outputs=outputs)
        scene.old_settings = applications.settings(site.workspace, "java")
        scene.java = running.enter_context(hanging.Application("java", stream, folder))
        scene.writers, scene.readers = (
            [
                running.enter_context(Application(settings, f"steady.{kind}", role, f"{user}-{kind}"))
                for settings in [site.run("client-config", "--for", "env", "--user", user).out]
                for kind in ("py", "js")
            ]
            for user, role in (("sensor-gateway", "write"), ("alerting", "read"))
        )
        wait_until_all_work(scene)
        yield scene


def wait_until_all_work(scene):
    count = len(scene.java.times["acknowledged"])
    for application in (*scene.writers, *scene.readers):
        application.wait_until_working()
    harness.wait_for(lambda: len(scene.java.times["acknowledged"]) > count, "Java's producer", 300)


def values(site, topic):
    lines = site.run("topic", "consume", topic, "-o", "json").out.splitlines()
    return [json.loads(line)["value"] for line in lines]


def has_fenced_the_third(scene, host):
    """Until then, an old broker would send its clients to the reused address."""
    server = next(each for each in scene.outputs["brokers"].split(",") if host.address in each)
    client = Producer(scene.old_settings | {"bootstrap.servers": server, **cluster.QUIET})
    return client.list_topics(timeout=5).brokers.keys() == {1, 2}


def health(site):
    """Two sites share this machine's processors, so the usual timeout is too short."""
    return site.run("health", "-o", "json", "--timeout", "180", check=False)


def test_the_recent_messages_come_back_on_other_hosts_after_a_kill(scene):
    site = scene.site
    store = site.store(site.first)
    with_history = (time.time() + 2 * RECENT_SECONDS) * 1000
    harness.wait_for(lambda: store.newest().saved_at > with_history, "an older history", 180, pause=1)
    for host in (*scene.old, scene.reused):
        host.lose_host()
    shutil.rmtree(scene.reused.data_root, ignore_errors=True)
    scene.reused.data_root.mkdir()
    scene.reused.share_images()
    scene.reused.start()
    shutil.rmtree(site.workspace.root / ".pulumi")
    name_hosts(site.workspace, scene.new, "")
    assert "three hosts" in site.run("recover", "--dry-run", check=False).err
    name_hosts(site.workspace, [*scene.new, scene.reused], "")
    recover = ("recover", site.first, "--recent", f"{RECENT_SECONDS}s", "--whole", PLAIN, "--yes")

    killed_at(site, recover, r"\S+-\d+: [\d,]+ records")
    scene.done = site.run(*recover)

    print(scene.done.text)  # noqa: T201 - the times of the steps
    assert "NEW addresses" in scene.done.out
    assert "may delete" not in scene.done.out
    assert site.workspace.outputs()["clusterId"] != scene.outputs["clusterId"]
    wait_until_all_work(scene)


def test_the_old_nodes_stay_out_of_the_new_quorum_and_health_names_their_site(scene):
    site = scene.site
    with ThreadPoolExecutor() as pool:
        list(pool.map(machines.Machine.start, scene.old))
    for host in scene.old:
        harness.wait_for(lambda host=host: has_fenced_the_third(scene, host), "the old quorum", 400, pause=5)
    # After the power failure, only the missing third broker may lead.
    (election,) = (line for line in printed(*RUNBOOK) if "election" in line)
    election = election.replace("OLD-HOST", scene.old[0].address).replace(" tool ", " tool --yes ")
    errors = []
    servers = scene.outputs["brokers"].rpartition(",")[0]
    settings = {"bootstrap.servers": servers, "message.timeout.ms": 120_000, **cluster.QUIET}
    writer = Producer(
        {key: value for key, value in scene.old_settings.items() if "timeout" not in key} | settings
    )

    def has_leaders():
        topics = writer.list_topics(timeout=10).topics
        if all(each.leader in {1, 2} for each in topics[PLAIN].partitions.values()):
            return True
        site.workspace.shell(election)
        return False

    harness.wait_for(has_leaders, "leaders at the old site", 200, pause=5)
    for text in STRANDED:
        writer.produce(PLAIN, text, on_delivery=lambda error, _: errors.append(error and str(error)))
    writer.flush(130)

    assert errors == [None] * len(STRANDED)
    site.wait_for_point(site.first)
    report = health(site)
    assert "the old site is back" in report.out
    assert report.code
    assert {*STRANDED}.isdisjoint(values(site, PLAIN))
    logs = b""
    for number, host in enumerate(scene.old, start=1):
        with closing(docker.DockerClient(host.engine)) as engine:
            logs += engine.containers.get(site.workspace.name(f"kafka-{number}")).logs()
    assert b"INCONSISTENT_CLUSTER_ID" in logs


def test_the_runbook_shuts_the_old_site_off_and_fetches_its_messages(scene):
    site = scene.site
    for line in printed(*RUNBOOK):
        if "election" in line:
            continue
        own = line.replace("s3://acme-kafka/prod", site.first)
        if line.startswith("docker"):
            for host in scene.old:
                site.workspace.shell(f"ssh ops@{host.address} {shlex.quote(line)}")
        elif line.startswith("messaging health"):
            cluster.wait_until_healthy(site.workspace, 120)
        else:
            site.workspace.shell(own, check="backup status" not in line)

    for host in scene.old:
        with closing(docker.DockerClient(host.engine)) as engine:
            assert not engine.containers.list(all=True)
    stored = Counter(values(site, PLAIN))
    assert [stored[text] for text in STRANDED] == [1] * len(STRANDED)


def test_each_acknowledged_message_is_somewhere_and_no_group_has_skipped_one(scene):
    site = scene.site
    from_java = {*map(str, dict(scene.java.times["acknowledged"]))}
    acknowledged = {
        name: moment for writer in scene.writers for name, moment in dict(writer.reported).items()
    }
    site.workspace.shell(re.search(r"`(messaging restore [^`]+)`", scene.done.out)[1])
    in_archive = site.run("backup", "inspect", "stranded.backup").out
    topics = [STREAM, f"{STREAM}-history"]
    if STREAM in in_archive:
        topics.append(f"{STREAM}-restored")
        site.run("restore", "stranded.backup", "-t", f"{STREAM}:{topics[-1]}", "--keep-old", "--execute")

    live, history, *late = ({value["sensor_id"] for value in values(site, topic)} for topic in topics)

    assert history - live, "--recent has left nothing behind"
    assert acknowledged.keys() - live.union(history, *late) == set()
    assert from_java - {*map(str, values(site, PLAIN))} == set()
    due = acknowledged.keys() & (live | history)
    for reader in scene.readers:
        harness.wait_for(lambda seen=reader.reported: due <= seen.keys(), "a group's last message", 120)
    counts = f"{len(acknowledged):,} readings ({len(history - live):,} only in the history)"
    print(f"{counts}, and {len(from_java):,} messages from Java: none is lost")  # noqa: T201
