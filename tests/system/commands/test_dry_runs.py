"""Every command on a real platform: dry runs and declined prompts change nothing, and JSON output parses.

The real run follows each dry run. That shows that it had something to do, and that a change would be seen.
"""

import hashlib
import json
import os
import pty

import pytest
import yaml

from messaging.admin.cluster import KafkaReader
from messaging.admin.timed_reads import Deadline
from messaging.conventions.naming import data_volume
from messaging.kafka.cluster import features
from messaging.operations.holding import WritingService
from tests.support import devices, harness, letters
from tests.support.commands import CHANGING, JSON_LINES, READING
from tests.support.restore_site import BRIDGE

WITHOUT_STORE = {"backup status", "backup verify", "backup drill", "backup stranded", "recover"}
"""This platform has no continuous backup, so their JSON is an error."""
WITHOUT_LOGINS = {"device add", "device list", "device revoke", "device sync"}
"""Nor do its devices log in. The shard `rabbitmq` has the dry runs on a secured platform."""


def deploy(workspace):
    file = workspace.root / "schemas" / "streams.yaml"
    catalogue = yaml.safe_load(file.read_text())
    catalogue["streams"]["sensor-data"]["mqtt"] = {"topic": devices.PATTERN}
    file.write_text(yaml.safe_dump(catalogue, sort_keys=False))
    workspace.configure("mqtt.enabled", "true")
    workspace.up("--skip-preview")
    devices.wait_until_connected(workspace)


def fill(workspace):
    (workspace.root / "point.proto").write_text('syntax = "proto3";\nmessage Point { int32 x = 1; }\n')
    for line in (
        "topic create samples -p 1 -c cleanup.policy=compact",
        "topic produce samples -k a -v hello",
        "group reset-offsets samplers --to start -t samples --execute",
        "schema register points point.proto",
        "backup create samples.backup -t samples",
    ):
        workspace.shell(f"messaging {line}")
    letters.write(workspace, "notifications", 2)
    volumes = harness.client().volumes
    labels = volumes.get(data_volume(workspace.name("kafka-dev"))).attrs["Labels"]
    volumes.create(workspace.name("left-over"), labels=labels)


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    with harness.new_workspace(tmp_path_factory.mktemp("commands")) as workspace:
        deploy(workspace)
        fill(workspace)
        yield workspace


def everything(site):
    """What a command could change: files with the state, Docker objects, holds, Kafka and the schemas."""
    facts = dict.fromkeys(site.remains(), "exists")
    for folder, folders, files in os.walk(site.root):
        folders[:] = {*folders} - {"__pycache__", ".home", "node_modules"}
        for file in (site.root / folder / name for name in files):
            facts[str(file)] = hashlib.sha256(file.read_bytes()).hexdigest()
    for container in harness.client().containers.list(all=True, filters={"name": f"^/{site.instance}-"}):
        facts[container.name] = (container.id, container.status, container.attrs["State"]["StartedAt"])
    facts["held"] = WritingService(harness.client().api, site.container(BRIDGE)).held()
    return facts | (in_kafka(site) if site.container("kafka-dev").status == "running" else {})


def in_kafka(site):
    """The registry keeps schemas and their levels in a topic, so its offsets show each change."""
    cluster = KafkaReader(f"localhost:{site.port(9092)}")
    deadline = Deadline(120)
    topics = cluster.metadata(deadline).topics
    partitions = [
        key for name in topics.keys() - {"__consumer_offsets"} for key in topics[name].partition_ids
    ]
    return {
        **{f"settings of {name}": cluster.topic_config(name, deadline) for name in topics},
        **cluster.watermarks(partitions, deadline),
        "offsets": cluster.committed(["readers", "samplers"], deadline),
        "features": features(cluster.addresses(deadline)[0]).finalized,
    }


def changed(site, before):
    after = everything(site)
    return [key for key in before | after if before.get(key) != after.get(key)]


def on_terminal(site, line, answer, **options):
    ours, theirs = pty.openpty()
    try:
        os.write(ours, f"{answer}\n".encode())
        return site.shell(f"{line} < {os.ttyname(theirs)}", **options)
    finally:
        os.close(ours)
        os.close(theirs)


@pytest.mark.parametrize("command", READING)
def test_a_reading_command_prints_json_and_changes_nothing(site, command):
    before = everything(site)

    run = site.shell(f"messaging {command} {READING[command]} -o json", check=False)

    documents = [*map(json.loads, run.out.splitlines() if command in JSON_LINES else [run.out])]
    assert ("error" in documents[0]) == (command in WITHOUT_STORE | WITHOUT_LOGINS), run.text
    assert changed(site, before) == []


def test_watching_with_json_prints_one_document_a_line(site):
    watching = site.start("messaging", "group", "lag", "samplers", "-o", "json", "--watch", "0.2")
    try:
        rounds = [json.loads(watching.stdout.readline()) for _ in range(2)]
    finally:
        harness.kill(watching)

    assert [rows[0]["lag"] for rows in rounds] == [1, 1]


def test_lag_as_names_has_each_group_once(site):
    assert site.shell("messaging group lag samplers -o name").out == "samplers\n"


def test_a_relative_reset_says_from_where_it_counts_and_yes_does_not_execute_it(site):
    before = everything(site)

    run = site.shell("messaging -y group reset-offsets samplers --to +1")

    assert "+1 counts from the group's committed offsets" in run.err
    assert changed(site, before) == []


@pytest.mark.parametrize(
    "line",
    [
        "topic create samples",
        "topic alter samples -p 1",
        "topic alter samples -p 2 -c no.such=1",
        "topic config samples --set cleanup.policy=never",
        "topic trim samples --before end",
        "schema register sensor-data point.proto",
    ],
)
def test_what_the_real_run_refuses_fails_as_a_dry_run_too(site, line):
    before = everything(site)

    runs = [site.shell(f"messaging {line} {flag} -o json", check=False) for flag in ("--dry-run", "--yes")]

    assert [(run.code, "error" in run.json()) for run in runs] == [(1, True), (1, True)]
    assert changed(site, before) == []


def test_a_confirmed_prompt_proceeds_and_keeps_stdout_valid_json(site):
    run = on_terminal(site, "messaging topic alter samples -p 2 -o json", "samples")

    assert "cannot be removed" in run.err
    assert run.json()["partitions"] == 2


# Cases run in the order of their ids.
@pytest.mark.parametrize("command", CHANGING, ids=[f"{n:02} {name}" for n, name in enumerate(CHANGING)])
def test_a_changing_command_changes_nothing_in_a_dry_run_or_when_declined(site, command):
    change = CHANGING[command]
    line = f"{command} -o json {change.arguments}"
    for_people = f"messaging {command} {change.arguments}"
    site.shell(change.before)
    before = everything(site)

    # These are not for this checkout.
    is_refused = command in {"apply", "new", "copy-policies", *WITHOUT_STORE, *WITHOUT_LOGINS}
    dry = site.shell(f"messaging --dry-run --yes {line}", check=not is_refused)

    assert change.names in json.dumps(dry.json())
    assert changed(site, before) == []
    if change.is_idle:
        return
    if change.needs_yes:
        assert "--yes" in site.shell(for_people, check=False).err
    if change.asks:
        declined = on_terminal(site, for_people, "no", check=False)
        assert (declined.code, "to continue" in declined.err) == (1, True), declined.text
        assert changed(site, before) == []
        real = site.shell(f"messaging {'--yes' if change.needs_yes else ''} {line}")
    else:
        real = on_terminal(site, f"messaging {line}", "no")
    assert type(real.json()) is type(dry.json())
    assert changed(site, before) != []
