"""What people try first on a development platform: a second broker, a container, a shorter retention."""

import json
import re

import pytest
import requests
import yaml

from tests.support import harness

pytestmark = pytest.mark.timeout(1200)
TOPIC = "kept"


@pytest.fixture
def workspace(tmp_path):
    with harness.new_workspace(tmp_path) as project:
        project.configure("cluster.heap", "256m")
        yield project


def brokers(workspace):
    names = (name.removeprefix(workspace.name("")) for name in workspace.remains())
    return sorted(name for name in names if re.fullmatch(r"kafka-dev(-\d)?", name))


def write(workspace, *values):
    workspace.command("messaging", "topic", "produce", TOPIC, text="\n".join(map(str, values)))


def read(workspace):
    lines = workspace.command("messaging", "topic", "consume", TOPIC, "-o", "json").out.splitlines()
    return sorted(int(json.loads(line)["value"]) for line in lines)


def leaders(workspace):
    (topic,) = workspace.command("messaging", "topic", "describe", TOPIC, "-o", "json").json()
    return {partition["leader"] for partition in topic["partitionList"]}


@pytest.mark.parametrize(
    ("profile", "counts", "first"),
    [("none", (1, 2, 1, 2), "kafka-dev"), ("tls+scram", (2, 1, 2), "kafka-dev-1")],
)
def test_scaling_between_one_and_two_brokers_keeps_all_messages(workspace, profile, counts, first):
    workspace.configure("security.profile", profile)
    for turn, count in enumerate(counts):
        workspace.configure("cluster.brokers", str(count))
        workspace.up()
        workspace.command("messaging", "topic", "create", TOPIC, "-p", "4", "--if-not-exists")
        write(workspace, *range(100 * turn, 100 * turn + 100))

        assert brokers(workspace) == [first, "kafka-dev-2"][:count]
        assert leaders(workspace) == {*range(1, count + 1)}
        assert read(workspace) == [*range(100 * turn + 100)]
        assert workspace.operations() == []
        workspace.command("messaging", "health", "--timeout", "30s")
    workspace.configure("cluster.brokers", "1")
    workspace.up("--skip-preview")
    workspace.pulumi("destroy", "--yes")

    assert workspace.remains() == []


def test_the_registry_answers_when_up_has_ended_and_a_container_reaches_it(workspace):
    schemas = workspace.root / "schemas"
    for file in sorted(schemas.rglob("*"), reverse=True):
        file.rmdir() if file.is_dir() else file.unlink()
    size = {"partitions": 1, "retention": "30d"}
    entry = {"owner": "shop", "purpose": "Plain.", "environments": {"dev": size, "prod": size}}
    (schemas / "streams.yaml").write_text(json.dumps({"topics": {TOPIC: entry}}))
    workspace.up("--skip-preview")
    assert requests.get(f"http://localhost:{workspace.port(8081)}/subjects", timeout=30).json() == []

    compose = yaml.safe_load(workspace.command("messaging", "client-config", "--for", "compose").out)
    script = (
        'kafka-topics --bootstrap-server "$KAFKA_BOOTSTRAP_SERVERS" --describe --topic kept; '
        'address=${SCHEMA_REGISTRY_URL#http://}; exec 3<>"/dev/tcp/${address/://}" && echo connected'
    )
    output = harness.run_once(
        workspace.container("kafka-dev").attrs["Config"]["Image"],
        ["-c", script],
        entrypoint="bash",
        network=compose["networks"]["messaging"]["name"],
        environment=compose["services"]["app"]["environment"],
    )
    assert "retention.ms=2592000000" in output
    assert "connected" in output


def test_the_preview_says_what_each_smaller_value_deletes(workspace):
    workspace.configure("monitoring.enabled", "true")
    workspace.up("--skip-preview")
    assert "shorter retention" not in workspace.pulumi("preview").text
    file = workspace.root / "schemas" / "streams.yaml"
    catalogue = yaml.safe_load(file.read_text())
    catalogue["streams"]["sensor-data"]["environments"]["dev"]["retention"] = "6m"
    file.write_text(yaml.safe_dump(catalogue))
    workspace.configure("monitoring.retention", "1h")
    workspace.configure("monitoring.disk", "1g")
    workspace.configure('cluster.settings["offsets.retention.minutes"]', "60")

    preview = workspace.pulumi("preview").text
    workspace.configure("monitoring.enabled", "false")

    assert re.search(r"retention.ms \d+ days? -> 6 minutes deletes messages of sensor-data\n", preview), (
        preview
    )
    assert "monitoring.retention 2 days -> 1 hour" in preview
    assert "monitoring.disk 2048m -> 1024m" in preview
    assert "offsets.retention.minutes 52560000 -> 60" in preview
    assert "monitoring.enabled true -> false" in workspace.pulumi("preview").text
