"""Tests of `messaging apply` that run in a copy of examples/testcontainers, on the servers of its fixture."""

import json
import os
import subprocess
import sys
from contextlib import closing

from confluent_kafka.admin import AdminClient, NewTopic

from messaging.registry.client import RegistryClient
from tests.support import versioned_catalogue


def apply(*words, code=0):
    addresses = ["--brokers", os.environ["KAFKA_BOOTSTRAP_SERVERS"], "--registry", registry_url()]
    command = [sys.executable, "-X", "importtime", "-c", "from messaging.cli.main import main; main()"]
    done = subprocess.run(
        [*command, "apply", *words, *addresses, "-o", "json"], capture_output=True, text=True, check=False
    )
    assert done.returncode == code, done.stdout
    assert not [line for line in done.stderr.splitlines() if line.endswith(" pulumi")]
    return json.loads(done.stdout)


def registry_url():
    return os.environ["SCHEMA_REGISTRY_URL"]


def admin():
    return AdminClient({"bootstrap.servers": os.environ["KAFKA_BOOTSTRAP_SERVERS"]})


def test_a_second_run_adds_nothing(platform):
    assert apply() == {"created": [], "registered": [], "differences": [], "dryRun": False}


def test_a_history_and_sizes_for_three_brokers_fit_and_what_differs_stays(platform, tmp_path):
    versioned_catalogue.write(tmp_path, "a", "x", level="NONE")
    versioned_catalogue.write(tmp_path, "b", "y", level="NONE")
    versioned_catalogue.write(tmp_path, "ab", "xy")
    client = admin()
    client.create_topics([NewTopic("orders-avsc", 1)])["orders-avsc"].result()

    planned = apply(tmp_path, "--stack", "prod", "--dry-run", code=1)
    applied = apply(tmp_path, "--stack", "prod", code=1)

    assert applied == planned | {"dryRun": False}
    assert ["partitions 1 instead of 3" in line for line in applied["differences"]] == [True]
    topics = client.list_topics(timeout=30).topics
    assert [len(topics[name].partitions) for name in ("orders-avsc", "orders-proto")] == [1, 3]
    with closing(RegistryClient(registry_url())) as registry:
        found = {(registry.versions(name), registry.compatibility(name)) for name in applied["registered"]}
    assert (len(applied["registered"]), found) == (6, {((1, 2, 3), "BACKWARD")})

    versioned_catalogue.write(tmp_path, "abc", "xy", record=False)
    assert len(apply(tmp_path, "--stack", "prod", code=1)["registered"]) == 3
    assert apply(tmp_path, "--stack", "prod", code=1)["registered"] == []


def test_a_subject_that_has_only_its_level_gets_its_schema(platform, tmp_path):
    entry = versioned_catalogue.ENTRY | {"value": "half.avsc", "compatibility": "FULL"}
    (tmp_path / "streams.yaml").write_text(json.dumps({"streams": {"half": entry}}))
    fields = [{"name": "id", "type": "string"}]
    (tmp_path / "half.avsc").write_text(json.dumps({"type": "record", "name": "Half", "fields": fields}))
    with closing(RegistryClient(registry_url())) as registry:
        registry.set_compatibility("half-value", "FULL")

        apply(tmp_path)

        assert (registry.versions("half-value"), registry.compatibility("half-value")) == ((1,), "FULL")


def test_the_canarys_topic_shows_a_stack(platform):
    client = admin()
    client.create_topics([NewTopic("_messaging-canary", 1)])["_messaging-canary"].result()

    assert "a stack uses the cluster" in apply(code=1)["error"]
