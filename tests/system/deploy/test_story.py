"""The life of a development platform, from `pulumi up` on a machine without it to `pulumi destroy`.

Each test continues with the platform as the previous one left it.
"""

import json
import re
import uuid
from contextlib import contextmanager

import pytest
import requests
import yaml

from messaging.streams import dead_letters
from tests.support import cluster, harness, readings
from tests.support.harness import CONTAINERS

SENSOR = f"sensor-{uuid.uuid4().hex[:8]}"
"""Its reading is written once, and must be there to the end."""
COMMANDS = """
docker ps --filter name=kafka  # (healthy)
docker exec kafka-dev kafka-topics --bootstrap-server localhost:29092 --list  # metrics.dlq.poison
docker exec kafka-dev kafka-broker-api-versions --bootstrap-server localhost:29092  # ApiVersions
docker exec kafka-dev kafka-broker-api-versions --bootstrap-server localhost:9092  # ApiVersions
docker exec kafka-dev kafka-consumer-groups --bootstrap-server localhost:9092 --describe --all-groups
docker exec kafka-dev kafka-log-dirs --bootstrap-server localhost:9092 --describe  # sensor-data-0
docker exec kafka-dev df -h /var/lib/kafka/data  # /var/lib/kafka/data
docker logs kafka-dev --tail 100  # kafka
curl --fail --silent localhost:8081/subjects  # sensor-data-value
curl --fail --silent localhost:8081/config  # BACKWARD
"""
"""Commands that operators type, each with a word that its output must contain."""


def ids(platform):
    return {name: platform.container(name).id for name in CONTAINERS}


def is_healthy(platform, name):
    return platform.container(name).attrs["State"]["Health"]["Status"] == "healthy"


def topic_settings(platform, topic):
    tool = ("kafka-configs", "--bootstrap-server", "localhost:29092", "--describe", "--topic", topic)
    return platform.execute("kafka-dev", *tool)


@contextmanager
def edited(file):
    """Yields the content of a YAML or JSON file, and restores the file afterwards."""
    before = file.read_text()
    content = yaml.safe_load(before)
    try:
        yield content
    finally:
        file.write_text(before)


def test_the_first_up_outputs_every_address_and_starts_healthy_containers(platform):
    outputs = platform.outputs()

    assert outputs["bootstrapServers"] == f"localhost:{platform.port(9092)}"
    assert outputs["schemaRegistryUrl"] == f"http://localhost:{platform.port(8081)}"
    assert requests.get(outputs["uiUrl"], timeout=30).ok
    streams = yaml.safe_load((platform.root / "schemas" / "streams.yaml").read_text())["streams"]
    assert set(outputs["topics"]) == {
        queue for name in streams for queue in (name, *dead_letters.queue_names(name))
    }
    for name in CONTAINERS:
        harness.wait_for(lambda name=name: is_healthy(platform, name), f"{name} healthy")


@pytest.mark.parametrize("line", COMMANDS.strip().splitlines())
def test_the_commands_that_operators_know_work_as_printed(platform, line):
    command, _, answer = line.partition("  # ")

    assert answer in platform.shell(command).text


def test_a_container_on_the_network_finds_the_broker(platform):
    image = platform.container("kafka-dev").attrs["Config"]["Image"]
    topics = "kafka-topics --bootstrap-server kafka-dev:9092 --list"

    assert "sensor-data" in platform.shell(f"docker run --rm --network iot-platform-dev {image} {topics}").out


def test_an_avro_record_is_produced_and_consumed_from_the_host(platform):
    readings.produce(platform, SENSOR)

    assert readings.consume(platform)[SENSOR]["metadata"] == {"firmware": "1.4.2"}


def test_preview_shows_no_change_after_a_schema_is_registered_by_hand(platform):
    by_hand = {"schema": json.dumps({"type": "record", "name": "Hand", "fields": []})}
    address = f"http://localhost:{platform.port(8081)}/subjects/by-hand-value/versions"
    assert requests.post(address, json=by_hand, timeout=30).ok

    platform.pulumi("preview", "--expect-no-changes")


def test_an_incompatible_schema_is_refused_before_anything_is_touched(platform):
    catalogue, schema = (platform.root / "schemas" / name for name in ("streams.yaml", "sensor-data.avsc"))
    with edited(catalogue) as streams, edited(schema) as record:
        streams["streams"]["metrics"]["environments"]["dev"]["retention"] = "1d"
        catalogue.write_text(yaml.safe_dump(streams))
        record["fields"].append({"name": "altitude", "type": "double", "doc": "Above the sea."})
        schema.write_text(json.dumps(record))

        refused = platform.up(check=False)

    assert refused.code != 0
    assert "sensor-data" in refused.text
    assert "altitude" in refused.text
    assert "READER_FIELD_MISSING_DEFAULT_VALUE" in refused.text
    assert "Traceback" not in refused.text
    versions = f"http://localhost:{platform.port(8081)}/subjects/sensor-data-value/versions"
    assert requests.get(versions, timeout=30).json() == [1]
    assert "retention.ms=604800000" in topic_settings(platform, "metrics")


def test_changing_a_retention_and_adding_a_topic_replace_no_container(platform):
    before = ids(platform)
    file = platform.root / "schemas" / "streams.yaml"
    catalogue = yaml.safe_load(file.read_text())
    metrics = catalogue["streams"]["metrics"]
    metrics["environments"]["dev"]["retention"] = "2d"
    catalogue["topics"] = {"doors": {key: metrics[key] for key in ("owner", "purpose", "environments")}}
    file.write_text(yaml.safe_dump(catalogue, sort_keys=False))

    changed = platform.change()

    assert ("update", "metrics-topic") in changed
    assert {name for operation, name in changed if operation != "update"} == {"doors", "doors-topic"}
    assert "retention.ms=172800000" in topic_settings(platform, "metrics")
    assert ids(platform) == before


def test_a_plain_topic_becomes_a_stream_and_keeps_its_messages(platform):
    readings.send(platform, "doors", b"written before there was a schema")
    file = platform.root / "schemas" / "streams.yaml"
    catalogue = yaml.safe_load(file.read_text())
    del catalogue["topics"]
    catalogue["streams"]["doors"] = catalogue["streams"]["metrics"] | {"key": "string", "value": "doors.avsc"}
    file.write_text(yaml.safe_dump(catalogue, sort_keys=False))
    door = {"type": "record", "name": "Door", "fields": [{"name": "open", "type": "boolean", "doc": "Now."}]}
    file.with_name("doors.avsc").write_text(json.dumps(door))

    changed = platform.change()

    queues = [f"{name}-topic" for name in dead_letters.queue_names("doors")]
    created = {name for operation, name in changed if operation != "update"}
    assert created == {*queues, "doors-value-subject"}
    described = platform.command("messaging", "topic", "describe", "doors", "-o", "json").json()
    assert described[0]["messages"] == 1


def test_removing_a_stream_is_refused_until_it_is_listed_as_deleted(platform):
    file = platform.root / "schemas" / "streams.yaml"
    catalogue = yaml.safe_load(file.read_text())
    del catalogue["streams"]["doors"]
    file.write_text(yaml.safe_dump(catalogue, sort_keys=False))
    file.with_name("doors.avsc").unlink()

    refused = platform.up(check=False)

    assert refused.code != 0
    assert "doors" in refused.text
    assert "`deleted`" in refused.text
    assert "retention.ms" in topic_settings(platform, "doors")
    file.write_text(yaml.safe_dump(catalogue | {"deleted": ["doors"]}, sort_keys=False))
    assert ("delete", "doors-topic") in platform.change()


def test_changing_the_heap_replaces_only_the_broker_and_keeps_its_messages(platform):
    before = ids(platform)
    platform.configure("cluster.heap", "384m")

    changed = platform.change()

    after = ids(platform)
    assert {name for name in CONTAINERS if after[name] != before[name]} == {"kafka-dev"}
    assert {name for operation, name in changed if operation != "update"} == {"kafka-1-container"}
    assert SENSOR in readings.consume(platform)


def test_names_and_ports_that_are_taken_are_refused_by_name(platform, tmp_path):
    engine = harness.client()
    with harness.new_workspace(tmp_path) as other:
        other.configure("portOffset", str(platform.offset))
        image = platform.container("kafka-dev").attrs["Config"]["Image"]
        taken = [other.name(name) for name in ("kafka-dev", "kafka-dev-data", "iot-platform-dev")]
        engine.containers.create(image, name=taken[0])
        engine.volumes.create(taken[1])
        engine.networks.create(taken[2])
        before = other.remains()

        refused = other.up(check=False)

        assert refused.code != 0
        holders = [platform.name(name) for name in CONTAINERS]
        for name in (*taken, *holders, str(platform.port(8081))):
            assert name in refused.text, refused.text
        assert "Traceback" not in refused.text
        assert other.remains() == before, "nothing was made"


def test_preview_reports_all_invalid_settings_at_once_with_an_example(platform):
    file = platform.root / "Pulumi.dev.yaml"
    with edited(file) as stack:
        stack["config"] |= {"messaging:portOfset": 1, "messaging:cluster": {"heap": "1.5g", "brokers": 0}}
        file.write_text(yaml.safe_dump(stack))

        refused = platform.pulumi("preview", check=False)

    assert refused.code != 0
    for expected in ("portOfset", "cluster.heap", "cluster.brokers", file.name):
        assert expected in refused.text, refused.text
    assert re.search(r"config:\n +messaging:cluster:\n +heap: 1536m\n", refused.text)
    assert "brokers: 1" not in refused.text, "a default is never offered in place of a given value"
    assert "Traceback" not in refused.text
    assert refused.text.partition("Diagnostics:")[2].count("error:") == 1, "it is told once"


def test_stop_and_start_lose_nothing(platform):
    platform.command("messaging", "stop")
    stopped = platform.container("kafka-dev").attrs["State"]
    answers = [platform.command("messaging", command, check=False) for command in ("health", "doctor")]
    listing = platform.command("messaging", "topic", "list", check=False)
    platform.command("messaging", "start")

    assert (stopped["Status"], stopped["ExitCode"]) == ("exited", 143), "it was not killed"
    assert [answer.code for answer in answers] == [4, 1]
    for answer in answers:
        assert answer.out.count("messaging start") == 1, answer.text
    assert listing.code == 1
    assert "messaging start" in listing.text
    assert SENSOR in readings.consume(platform)


def test_a_container_removed_by_hand_comes_back_with_refresh_and_up(platform):
    platform.container("kafka-ui-dev").remove(force=True, v=True)

    platform.pulumi("refresh", "--yes", "--skip-preview")
    platform.up("--skip-preview")

    assert platform.container("kafka-ui-dev").status == "running"


def test_a_repair_brings_back_a_broker_that_was_removed_by_hand(platform):
    platform.container("kafka-dev").remove(force=True, v=True)

    platform.command("messaging", "repair")

    assert SENSOR in readings.consume(platform)


def test_a_killed_up_is_finished_as_the_manual_says(platform):
    before = platform.container("kafka-dev").id
    platform.configure("cluster.heap", "400m")
    up = platform.start("pulumi", "up", "--yes", "--skip-preview", "--stack", "dev")
    try:
        harness.wait_for(
            lambda: platform.container("kafka-dev").id != before, "the new container", 120, pause=0.01
        )
    finally:
        with cluster.killed(up, lambda: True, "the kill"):  # ends the plugins, too
            pass

    refused = platform.up("--skip-preview", check=False)
    assert refused.code != 0
    assert "pulumi cancel" in refused.text, "the killed run still holds the stack"
    platform.finish_killed_up("--skip-preview")

    assert "-Xmx400m" in platform.java_command("kafka-dev")
    assert SENSOR in readings.consume(platform)


def test_a_secret_is_in_no_output_state_file_or_docker_inspect(platform):
    before = ids(platform)
    secret = f"secret-{uuid.uuid4().hex}"
    platform.configure("schemaRegistry.url", f"http://localhost:{platform.port(8081)}")
    platform.configure("schemaRegistry.user", "telemetry")
    platform.set_secret("schemaRegistryPassword", text=secret)

    runs = [
        platform.up("--skip-preview", "--diff"),
        platform.pulumi("stack", "export"),
        platform.pulumi("config"),
    ]

    assert ids(platform) == before, "neither this nor the killed run has left containers anything to do"
    shown = {" ".join(run.arguments): run.text for run in runs}
    shown |= {name: json.dumps(platform.container(name).attrs) for name in CONTAINERS}
    kept = [platform.root / "Pulumi.dev.yaml", *(platform.root / ".pulumi").rglob("*")]
    shown |= {str(file): file.read_text() for file in kept if file.is_file()}
    assert [place for place, text in shown.items() if secret in text] == []
    assert "registryPassword" in shown["pulumi stack export --stack dev"], "it is there, encrypted"
    assert secret in platform.pulumi("config", "get", "schemaRegistryPassword").out, "and can be asked for"


def test_destroy_leaves_nothing_even_with_the_broker_stopped(platform):
    platform.container("kafka-dev").stop(timeout=60)

    platform.pulumi("destroy", "--yes")

    assert platform.remains() == []
    assert platform.pulumi("stack", "export").json()["deployment"].get("resources", []) == []
