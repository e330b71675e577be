"""Brings about the states in which a message advises a command, and runs that command as it was printed.

Afterwards the problem must be gone, and an earlier message must still be there unless the advice said that it
goes.
"""

import base64
import copy
import json
import re
import shlex
import shutil
import uuid
from contextlib import contextmanager, suppress

import docker
import pytest

from messaging.client import Consumer, Producer, SettingsError
from tests.support import harness, site_images
from tests.support.engines import plain_pulumi
from tests.support.small_site import TOPIC, Site, refusal

BROKER = "kafka-dev"
SUBJECT = f"{TOPIC}-value"


@pytest.fixture(scope="module")
def checkout(tmp_path_factory):
    instance = f"t{uuid.uuid4().hex[:6]}"
    workspace = harness.new_workspace(
        tmp_path_factory.mktemp("advice"), instance, environment={"PULUMI_OPTION_POLICY_PACK": ""}
    )
    try:
        site = Site(workspace)
        del site.entry["access"], site.entry["quotas"]
        site.save()
        workspace.configure("ui.product", "console")
        yield site
    finally:
        workspace.instance = instance  # a later name begins with this one
        workspace.remove()


@pytest.fixture
def site(checkout):
    """The running platform."""
    if not checkout.workspace.remains():
        update(checkout)
    return checkout


@pytest.fixture
def undeployed(checkout):
    """The checkout without its platform."""
    if checkout.workspace.remains():
        checkout.workspace.pulumi("destroy", "--yes", "--skip-preview")
    return checkout


def advised(text, start):
    """The first command in backticks that begins like this."""
    commands = [command for command in re.findall(r"`([^`]+)`", text) if command.startswith(start)]
    assert commands, text
    return commands[0]


def run(site, command):
    """Runs a command once, and answers its question with yes."""
    program, *words = shlex.split(command)
    if program == "docker":
        return site.workspace.command(shutil.which(program), *words).text
    asks = "--yes" not in words and words[0] != "config"
    return site.workspace.command(program, *words, *["--yes"] * asks).text


def follow(site, text, *starts):
    """Runs these commands of a message, one after another."""
    return "".join(run(site, advised(text, start)) for start in starts)


def failure(site, *words):
    failed = site.messaging(*words, check=False)
    assert failed.code, failed.text
    return failed.out + failed.err


def update(site):
    return site.workspace.up("--skip-preview").text


def findings(site, kind):
    return [
        finding
        for finding in site.messaging("health", "--output=json", check=False).json()["findings"]
        if finding["kind"] == kind
    ]


def cure(site, kind):
    harness.wait_for(lambda: findings(site, kind), f"the finding {kind}")
    run(site, findings(site, kind)[0]["cure"])
    assert findings(site, kind) == []


def write(site, topic=TOPIC):
    """Writes a message, and returns the test of whether the topic still has it."""
    message = uuid.uuid4().hex
    site.messaging("topic", "produce", topic, "--raw", text=message)
    encoded = base64.b64encode(message.encode()).decode()
    return lambda: encoded in site.messaging("topic", "consume", topic, "--raw").out


def described(site, topic=TOPIC):
    return site.messaging("topic", "describe", topic, "-o", "json").json()[0]


def assert_settled(site):
    """Nothing is left to do or to advise, and Kafka has what the state has."""
    preview = site.workspace.pulumi("preview", "--refresh", "--expect-no-changes")
    assert not re.search("`(messaging|pulumi) ", preview.out), preview.text


def add_stream(site):
    name = f"windows{uuid.uuid4().hex[:6]}"
    site.catalogue["streams"][name] = copy.deepcopy(site.entry)
    site.save()
    return name


def remove_stream(site, name):
    del site.catalogue["streams"][name]
    site.save()


def register_by_hand(site, subject):
    fields = [*site.fields, {"name": f"by{uuid.uuid4().hex[:6]}", "type": "int", "default": 0}]
    file = site.workspace.root / "by-hand.avsc"
    file.write_text(json.dumps({"type": "record", "name": "Door", "fields": fields}))
    site.messaging("schema", "register", subject, file.name, "--yes")


def add_partition(site):
    count = site.entry["environments"]["dev"]["partitions"] + 1
    site.messaging("topic", "alter", TOPIC, "--partitions", str(count), "--yes")
    return count


@contextmanager
def other_container(name, **options):
    """A running container that belongs to no stack."""
    program = ["-c", "import signal; signal.signal(15, lambda *_: exit()); signal.pause()"]
    container = harness.client().containers.run(
        site_images.python_image(), program, entrypoint="python3", name=name, detach=True, **options
    )
    try:
        yield container
    finally:
        with suppress(docker.errors.NotFound):
            container.remove(force=True, v=True)


def test_names_and_ports_in_use_are_freed_and_the_first_update_then_passes(undeployed):
    site = undeployed
    workspace = site.workspace
    network = harness.client().networks.create(workspace.name("iot-platform-dev"))
    volume = harness.client().volumes.create(workspace.name(f"{BROKER}-data"))
    port = {"9092/tcp": ("127.0.0.1", workspace.port(9092))}
    with other_container(workspace.name(BROKER)), other_container(workspace.name("other"), ports=port):
        follow(
            site,
            refusal(site),
            f"docker rm -f {workspace.name(BROKER)}",
            f"docker network rm {network.name}",
            f"docker volume rm {volume.name}",
            f"docker stop {workspace.name('other')}",
        )
    commands = {advised(failure(site, *words), "pulumi up") for words in (["health"], ["start"], ["stop"])}
    (command,) = commands | {advised(failure(site, "topic", "list"), "pulumi up")}
    run(site, command)

    assert write(site)()


# Each of these brings about a state on the running platform, and follows its advice.


def partitions_added_by_hand_and_declared(site):
    count = add_partition(site)
    text = refusal(site)
    site.entry["environments"]["dev"]["partitions"] = count
    site.save()
    follow(site, text, "pulumi up")
    assert described(site)["partitions"] == count


def partitions_added_by_hand_and_given_up(site):
    count = add_partition(site)
    follow(site, refusal(site), "messaging topic delete", "pulumi up")
    assert described(site)["partitions"] == count - 1


def partitions_added_by_hand_and_refused_by_the_plugin(site):
    count = add_partition(site)
    flags = ("--refresh", "--target", f"**::{TOPIC}-topic")
    as_ours = dict.fromkeys(harness.LIKE_OFFICIAL_PLUGINS, "")
    text = plain_pulumi(site.workspace, "preview", *flags, check=False, environment=as_ours).text
    follow(site, text, "messaging topic delete", "pulumi refresh")
    site.workspace.up()
    assert described(site)["partitions"] == count - 1


def partitions_only_in_the_state(site):
    state = site.workspace.pulumi("stack", "export").json()
    (topic,) = (item for item in state["deployment"]["resources"] if item["urn"].endswith(f":{TOPIC}-topic"))
    for side in ("inputs", "outputs"):
        topic[side]["partitions"] += 1
    site.workspace.pulumi("stack", "import", text=json.dumps(state))
    follow(site, refusal(site), "pulumi refresh")
    site.workspace.up()


def stream_removed_and_released(site):
    name = add_stream(site)
    update(site)
    is_kept = write(site, name)
    remove_stream(site, name)
    follow(site, refusal(site), "messaging topic release")
    site.workspace.up()
    assert is_kept()
    assert f"{name}-value" in site.messaging("schema", "list").out


def stream_deleted_with_a_version_of_others(site):
    name = add_stream(site)
    update(site)
    register_by_hand(site, f"{name}-value")
    remove_stream(site, name)
    site.catalogue["deleted"] = [name]
    site.save()
    follow(site, update(site), "messaging schema delete")
    assert name not in site.messaging("schema", "list").out


def version_registered_by_hand(site):
    declared = site.messaging("schema", "get", SUBJECT).out
    register_by_hand(site, SUBJECT)
    follow(site, site.workspace.pulumi("preview").text, "messaging schema delete")
    assert site.messaging("schema", "get", SUBJECT).out == declared


def incompatible_schema_reverted(site):
    name = add_stream(site)
    site.catalogue["streams"][name]["value"] = "window.avsc"
    site.save()

    def declare(*names):
        fields = [{"name": field, "type": "string"} for field in names]
        schema = {"type": "record", "name": "Window", "fields": fields}
        (site.schemas / "window.avsc").write_text(json.dumps(schema))

    declare("id", "room")
    update(site)
    declare("id")
    update(site)
    declare("id", "room")
    follow(site, refusal(site), "messaging schema delete")
    site.workspace.up()
    assert "room" in site.messaging("schema", "get", name).out


def topic_deleted_and_created_by_command(site):
    text = failure(site, "topic", "delete", TOPIC)
    site.messaging("topic", "delete", TOPIC, "--yes")
    follow(site, text, "messaging topic create-iot-topics")


def topic_deleted_and_found_by_health(site):
    site.messaging("topic", "delete", TOPIC, "--yes")
    cure(site, "missing")


def subject_deleted_and_found_by_health(site):
    site.messaging("schema", "delete", SUBJECT, "--yes")
    cure(site, "missing")


def registrys_topic_deleted(site):
    site.messaging("tool", "kafka-topics", "--yes", "--", "--delete", "--topic", "_schemas")
    cure(site, "registry")
    assert SUBJECT in site.messaging("schema", "list").out


def stream_not_created(site):
    name = add_stream(site)
    site.workspace.up("--skip-preview", "--exclude", f"**::{name}-topic", "--exclude-dependents")
    cure(site, "not-created")


def more_in_sync_replicas_than_brokers(site):
    site.messaging("topic", "config", TOPIC, "--set", "min.insync.replicas=2", "--yes")
    cure(site, "few-replicas")


def compacted_topic_trimmed(site):
    site.messaging("topic", "create", "latest", "--config", "cleanup.policy=compact")
    site.messaging("topic", "produce", "latest", "--key", "front", "--value", "open")
    text = failure(site, "topic", "trim", "latest", "--before", "end", "--dry-run")
    run(site, advised(text, "messaging topic").replace("KEY", "front"))
    last = site.messaging("topic", "consume", "latest", "--tail", "1", "-o", "json").json()
    assert (last["key"], last["value"]) == ("front", None)


def platform_stopped_and_found_by_health(site):
    site.messaging("stop", "--yes")
    command = advised(failure(site, "topic", "list"), "messaging start")
    assert findings(site, "platform-stopped")[0]["cure"] == command
    run(site, command)


def cpu_limit_changed_by_hand(site):
    def limit():
        return site.workspace.container(BROKER).attrs["HostConfig"]["NanoCpus"]

    declared = limit()
    site.workspace.command(shutil.which("docker"), "update", "--cpus", "1.5", site.workspace.name(BROKER))
    follow(site, site.workspace.pulumi("preview").text, "pulumi up --refresh")
    assert limit() == declared


def run_killed_with_the_lock(site):
    started = site.workspace.start("pulumi", "up", "--yes", "--skip-preview", "--stack", "dev")
    try:
        locks = site.workspace.root / ".pulumi" / "locks"
        harness.wait_for(lambda: any(locks.rglob("*.json")), "the lock", pause=0.01)
    finally:
        harness.kill(started)
    follow(site, failure(site, "repair"), "pulumi cancel")
    site.messaging("repair")


def release_after_a_killed_run(site):
    site.forget(f"::{TOPIC}-topic$", is_pending=True)
    follow(site, failure(site, "topic", "release", TOPIC, "--dry-run"), "messaging repair")
    site.messaging("topic", "release", TOPIC, "--dry-run")


def another_kafka_found_by_doctor(site):
    name = f"kafka-{site.workspace.instance}"
    with other_container(name):
        printed = site.messaging("doctor", "-o", "json", check=False).json()
        (finding,) = (finding for finding in printed if finding["subject"] == name)
        follow(site, finding["advice"], f"docker rm -f {name}")
        assert not harness.client().containers.list(all=True, filters={"name": f"^/{name}$"})


def client_settings(site):
    port = site.workspace.port
    return {"bootstrap.servers": f"localhost:{port(9092)}"}, {"url": f"http://localhost:{port(8081)}"}


def send(site, topic):
    with Producer(*client_settings(site)) as producer:
        producer.send(topic, {"id": "front"}, key="front").result()


def producer_without_its_stream(site):
    name = add_stream(site)
    with pytest.raises(SettingsError) as refused:
        send(site, name)
    follow(site, str(refused.value), "pulumi up")
    send(site, name)


def producer_without_its_deleted_schema(site):
    site.messaging("schema", "delete", SUBJECT, "--yes")
    with pytest.raises(SettingsError) as refused:
        send(site, TOPIC)
    health = site.workspace.command(*advised(str(refused.value), "messaging health").split(), check=False)
    follow(site, health.text, "messaging repair")
    send(site, TOPIC)


def consume_one(site, topic):
    kafka, registry = client_settings(site)
    consumer = Consumer(topic, topic, lambda _: consumer.stop(), kafka=kafka, registry=registry)
    consumer.run()


def consumer_without_its_stream(site):
    name = add_stream(site)
    del site.catalogue["streams"][name]["deadLetters"]
    site.save()
    with pytest.raises(SettingsError) as refused:
        consume_one(site, name)
    follow(site, str(refused.value).partition("no topic")[2], "pulumi up")
    send(site, name)
    consume_one(site, name)


def consumer_without_its_dead_letter_queue(site):
    name = add_stream(site)
    update(site)
    send(site, name)
    with pytest.raises(SettingsError) as refused:
        consume_one(site, name)
    del site.catalogue["streams"][name]["deadLetters"]
    site.save()
    follow(site, str(refused.value), "pulumi up")
    consume_one(site, name)


def schema_not_recorded(site):
    for check in (("schema", "check"), ("docs", "--check")):
        run(site, re.search("Run: (.+)", failure(site, *check))[1])
        site.messaging(*check)
    shutil.rmtree(site.schemas / "history")


def lose_state_and_stop(site):
    site.workspace.pulumi("stack", "rm", "--yes", "--force", "--preserve-config")
    site.workspace.pulumi("stack", "select", "--create")
    follow(site, failure(site, "stop", "--yes"), "docker stop")
    assert site.workspace.container(BROKER).status == "exited"


def state_lost(site):
    lose_state_and_stop(site)
    follow(site, refusal(site), "messaging reclaim")
    update(site)


def state_lost_and_data_kept(site):
    """The runbook's steps for development."""
    lose_state_and_stop(site)
    site.messaging("reclaim", "--yes")
    assert site.workspace.up(check=False).code, "it stops at the topics"
    follow(site, refusal(site), "pulumi config set-all")
    site.workspace.up()
    site.workspace.pulumi("config", "rm", "--path", "messaging:kafka.adopt")


def state_lost_and_kept_data_given_up(site):
    lose_state_and_stop(site)
    site.messaging("reclaim", "--yes")
    follow(site, site.workspace.pulumi("preview").text, "messaging reclaim")
    update(site)


def instance_renamed(site):
    old = site.workspace.container(BROKER).id
    site.workspace.instance = site.workspace.name("b")
    site.workspace.configure("instance", site.workspace.instance)
    follow(site, refusal(site), "pulumi state unprotect", "pulumi destroy", "pulumi up")
    assert not harness.client().containers.list(all=True, filters={"id": old})
    assert site.workspace.container(BROKER).status == "running"


KEEPING = (
    partitions_added_by_hand_and_declared,
    partitions_only_in_the_state,
    stream_removed_and_released,
    stream_deleted_with_a_version_of_others,
    version_registered_by_hand,
    incompatible_schema_reverted,
    subject_deleted_and_found_by_health,
    stream_not_created,
    more_in_sync_replicas_than_brokers,
    compacted_topic_trimmed,
    platform_stopped_and_found_by_health,
    cpu_limit_changed_by_hand,
    run_killed_with_the_lock,
    release_after_a_killed_run,
    another_kafka_found_by_doctor,
    producer_without_its_stream,
    producer_without_its_deleted_schema,
    consumer_without_its_stream,
    consumer_without_its_dead_letter_queue,
    schema_not_recorded,
    registrys_topic_deleted,
    state_lost_and_data_kept,
)
LOSING = (
    partitions_added_by_hand_and_given_up,
    partitions_added_by_hand_and_refused_by_the_plugin,
    topic_deleted_and_created_by_command,
    topic_deleted_and_found_by_health,
    state_lost,
    state_lost_and_kept_data_given_up,
    instance_renamed,
)
"""Their advice says that the messages go."""


@pytest.mark.parametrize("case", [*KEEPING, *LOSING], ids=lambda case: case.__name__)
def test_the_advice_ends_the_problem_and_loses_only_what_it_says(site, case):
    is_kept = write(site)

    case(site)

    assert_settled(site)
    assert is_kept() == (case in KEEPING)


def test_replicas_move_to_a_second_broker_and_back_and_are_raised_by_the_advised_commands(site):
    workspace = site.workspace
    is_kept = write(site)
    workspace.configure("cluster.moveReplicas", "false")
    workspace.configure("cluster.brokers", "2")
    follow(site, update(site), "messaging rebalance")

    workspace.configure("cluster.brokers", "1")
    follow(site, refusal(site), "messaging rebalance")
    workspace.pulumi("preview")
    workspace.configure("cluster.brokers", "2")

    workspace.configure("cluster.replicationFactor", "2")
    text = refusal(site)
    follow(site, text, "messaging rebalance")
    follow(site, text, "pulumi refresh")
    workspace.up()

    assert_settled(site)
    assert findings(site, "few-replicas") == []
    assert is_kept()
