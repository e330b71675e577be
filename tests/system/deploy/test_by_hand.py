"""Topics that were changed outside Pulumi, by hand or by a killed run. The tests use a small program."""

import json

import pytest
import yaml
from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewPartitions

from messaging.operations.repair import killed_run
from tests.support import harness

TOPIC = "changed-by-hand"
PROGRAM = """
import pulumi
import pulumi_kafka as kafka

from messaging.components.dynamic.provider import PREVIEWING
from messaging.components.dynamic.stream_check import StreamCheck

config = pulumi.Config()
asked = {"clusterId": "", "nodes": [{"id": 1, "host": "localhost", "port": config.require_int("port")}]}
partitions = {"TOPIC": config.require_int("partitions")}
topics = {name: {"partitions": count, "config": {}} for name, count in partitions.items()}
stream = {"label": "by hand", "topics": topics, "subjects": {}, "overrides": {}}
inputs = {**asked, **stream, PREVIEWING: pulumi.runtime.is_dry_run()}
check = StreamCheck("check", inputs, pulumi.ResourceOptions())
servers = [f"localhost:{config.require('port')}"]
provider = kafka.Provider("kafka", bootstrap_servers=servers, tls_enabled=False)
for name, count in partitions.items():
    options = pulumi.ResourceOptions(provider=provider, depends_on=[check])
    kafka.Topic("topic", name=name, partitions=count, replication_factor=1, opts=options)
"""


class Project(harness.Workspace):
    """A program with one topic on the platform's broker."""

    def set(self, **values):
        file = self.root / "Pulumi.dev.yaml"
        settings = yaml.safe_load(file.read_text()) or {}
        config = settings.get("config", {}) | {f"by-hand:{name}": value for name, value in values.items()}
        file.write_text(yaml.safe_dump(settings | {"config": config}))


@pytest.fixture
def project(platform, tmp_path):
    """The deployed program. Its topic has one message, which must still be there after the test."""
    options = {"toolchain": "pip", "virtualenv": ".venv"}
    settings = {"name": "by-hand", "runtime": {"name": "python", "options": options}}
    (tmp_path / "Pulumi.yaml").write_text(yaml.safe_dump(settings))
    (tmp_path / "__main__.py").write_text(PROGRAM.replace("TOPIC", TOPIC))
    (tmp_path / ".venv").symlink_to(harness.BIN.parent)
    (tmp_path / ".home").mkdir()
    (tmp_path / ".home" / "plugins").symlink_to(platform.root / ".home" / "plugins")
    workspace = Project(
        root=tmp_path,
        instance="",
        offset=0,
        environment={"PULUMI_CONFIG_PASSPHRASE": "", "PYTHONPATH": str(harness.ROOT)},
    )
    workspace.pulumi("stack", "select", "--create")
    workspace.set(port=platform.port(9092), partitions=1)
    servers = {"bootstrap.servers": f"localhost:{platform.port(9092)}"}
    admin = AdminClient(servers)
    try:
        workspace.up("--skip-preview")
        producer = Producer(servers)
        producer.produce(TOPIC, b"kept", partition=0)
        assert producer.flush(20) == 0
        yield workspace
        assert first_message(servers) == b"kept"
    finally:
        admin.delete_topics([TOPIC])[TOPIC].result()


def first_message(servers):
    consumer = Consumer(servers | {"group.id": TOPIC, "enable.auto.commit": False})
    try:
        consumer.assign([TopicPartition(TOPIC, 0, 0)])
        message = consumer.poll(30)
        return message and message.value()
    finally:
        consumer.close()


def test_a_topic_that_got_partitions_by_hand_keeps_its_messages(project, platform):
    admin = AdminClient({"bootstrap.servers": f"localhost:{platform.port(9092)}"})
    admin.create_partitions([NewPartitions(TOPIC, 3)])[TOPIC].result()
    project.pulumi("refresh", "--yes", "--skip-preview")

    for command in (("preview",), ("up", "--yes", "--skip-preview")):
        refused = project.pulumi(*command, check=False)
        assert refused.code != 0
        assert f"topic {TOPIC} has 3 partitions and would have 1" in refused.text
        assert "Traceback" not in refused.text

    project.set(partitions=3)
    project.up("--skip-preview", "--refresh")
    assert project.operations() == []


def test_a_topic_that_a_killed_run_was_creating_can_be_added_to_the_state(project, monkeypatch):
    file = project.root / ".pulumi" / "stacks" / "by-hand" / "dev.json"
    state = json.loads(file.read_text())
    latest = state["checkpoint"]["latest"]
    topic = latest["resources"].pop()
    assert topic["type"] == "kafka:index/topic:Topic"
    unfinished = {name: value for name, value in topic.items() if name not in {"id", "outputs"}}
    latest["pending_operations"] = [{"type": "creating", "resource": unfinished}]
    file.write_text(json.dumps(state))
    assert "exists already" in project.up("--skip-preview", check=False).text

    monkeypatch.chdir(project.root)
    for name, value in project.variables().items():
        monkeypatch.setenv(name, value)
    killed_run.add_topics("dev", [TOPIC])

    project.up("--skip-preview")
    assert project.operations() == []
