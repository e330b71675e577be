"""An application's CI fills a broker and a registry from its catalogue, without a Pulumi project."""

import json
import subprocess
import sys
import uuid
from pathlib import Path

import pytest

ENTRY = {"owner": "shop", "purpose": "Orders.", "key": "string", "value": "order.avsc", "volume": "low"}
SIZES = {name: {"partitions": 2, "retention": "1d"} for name in ("dev", "prod")}


@pytest.fixture
def messaging(platform, tmp_path):
    """Runs a command in the application's folder, and returns its JSON."""
    brokers = f"localhost:{platform.port(9092)}"
    registry = f"http://localhost:{platform.port(8081)}"
    command = [Path(sys.executable).with_name("messaging"), "--brokers", brokers, "--registry", registry]

    def run(line, code=0):
        words = [*command, *line.split(), "-o", "json"]
        done = subprocess.run(words, cwd=tmp_path, capture_output=True, text=True, timeout=90, check=False)
        assert done.returncode == code, done.stderr
        return json.loads(done.stdout)

    return run


@pytest.fixture
def stream(messaging, tmp_path):
    name = f"ci-{uuid.uuid4().hex[:8]}"
    entry = ENTRY | {"compatibility": "BACKWARD", "environments": SIZES}
    (tmp_path / "schemas").mkdir()
    (tmp_path / "schemas/streams.yaml").write_text(json.dumps({"streams": {name: entry}}))
    yield name
    for topic in messaging(f"topic list {name}"):
        messaging(f"topic delete {topic['name']} --yes")
    if any(row["subject"] == f"{name}-value" for row in messaging("schema list")):
        messaging(f"schema delete {name} --yes")


def write_schema(folder, field):
    fields = [{"name": field, "type": "string", "default": ""}]
    (folder / "schemas/order.avsc").write_text(
        json.dumps({"type": "record", "name": "Order", "fields": fields})
    )


def test_topics_and_schemas_come_from_the_files_and_a_changed_schema_is_not_passed_over(
    messaging, stream, tmp_path
):
    write_schema(tmp_path, "id")

    created = messaging("topic create-iot-topics")["created"]
    assert {topic["name"] for topic in messaging(f"topic list {stream}")} == {*created} > {stream}
    assert messaging("topic create-iot-topics")["created"] == []
    assert messaging("schema register-iot-schemas")["registered"] == [f"{stream}-value"]
    assert messaging("schema register-iot-schemas")["registered"] == []

    write_schema(tmp_path, "number")
    assert "messaging schema delete" in messaging("schema register-iot-schemas", code=1)["error"]
    messaging(f"schema delete {stream} --yes")
    messaging("schema register-iot-schemas")
    assert messaging(f"schema get {stream}")["fields"][0]["name"] == "number"


def test_apply_refuses_a_stacks_cluster(messaging, stream, tmp_path):
    write_schema(tmp_path, "id")

    assert "pulumi up" in messaging("apply", code=1)["error"]
    assert messaging(f"topic list {stream}") == []
