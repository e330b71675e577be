"""`messaging import` on a cluster with hundreds of topics: entries that say exactly what is there."""

import json
import time
import uuid

import pytest
import requests
from confluent_kafka.admin import AdminClient, NewTopic

from messaging.kafka import cluster, configs
from messaging.kafka.protocol import Address
from messaging.registry.client import RegistryClient, SchemaReference
from messaging.streams.catalogue import loading
from messaging.streams.topics import TopicConstraints, plan
from tests.support import found_cluster, harness, importing, readings, seeds

PREFIX = f"import-{uuid.uuid4().hex[:6]}"
SETTINGS = (
    {},
    {"retention.ms": "86400000"},
    {"cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0.01"},
    {"retention.ms": "-1", "compression.type": "zstd", "min.insync.replicas": "1"},
    {"segment.bytes": "2000000", "unclean.leader.election.enable": "false"},
)
TOPICS = {
    f"{PREFIX}-{number}" if number % 5 == 0 else f"{PREFIX}_Legacy.{number}": SETTINGS[number % 7 % 5]
    for number in range(298)
}
STRANGE = f"{PREFIX}-strange"
"""Its segments are too short for the catalogue."""
QUEUE = f"{PREFIX}-0.dlq"
"""It belongs to a stream: as a topic by itself, it could not become its queue any more."""
GEO = f"test.{PREFIX.replace('-', '')}.Geo"
WRITTEN = "# Ours.\nstreams: {}\n\n# Nobody may remove these.\ndeleted: [windows]\n"


@pytest.fixture
def registry(platform):
    """The platform's, with schemas for every fifth topic; half of them share a type."""
    address = f"http://localhost:{platform.port(8081)}"
    client = RegistryClient(address)
    client.register(GEO, record("Geo", "double", GEO.rpartition(".")[0]))
    shared = [SchemaReference(name=GEO, subject=GEO, version=1)]
    subjects = [f"{name}-value" for name in TOPICS if "_" not in name]
    for place, subject in enumerate(subjects):
        client.register(subject, record("Order", GEO if place % 2 else "string"), shared if place % 2 else ())
    yield client
    for subject in (*subjects, GEO):
        client.delete(subject)
        # A soft-deleted subject still prevents the deletion of the type that it references.
        assert requests.delete(f"{address}/subjects/{subject}?permanent=true", timeout=30).ok
    client.close()


@pytest.fixture
def brokers(platform):
    """The address of a cluster with 300 topics."""
    address = f"localhost:{platform.port(9092)}"
    admin = AdminClient({"bootstrap.servers": address})
    wanted = TOPICS | {STRANGE: {"segment.ms": "1500"}, QUEUE: {}}
    for created in admin.create_topics(
        [NewTopic(name, 1, config=config) for name, config in wanted.items()]
    ).values():
        created.result(60)
    yield address
    for gone in admin.delete_topics([*wanted]).values():
        gone.result(60)


def record(name, type_, space=""):
    return json.dumps(
        {"type": "record", "name": name, "namespace": space, "fields": [{"name": "of", "type": type_}]}
    )


def test_importing_300_topics_writes_matching_entries_and_changes_nothing_in_kafka(
    platform, brokers, registry, tmp_path
):
    (tmp_path / "schemas").mkdir()
    file = tmp_path / "schemas" / loading.FILE
    file.write_text(WRITTEN)
    (tmp_path / "Pulumi.yaml").write_text("name: shop\nruntime: python\n")
    json_topic = next(iter(TOPICS))
    readings.send(platform, json_topic, b'{"of": "before there was a schema"}')
    project = harness.Workspace(root=tmp_path, instance="", offset=0)
    command = (
        "messaging",
        "--brokers",
        brokers,
        "--registry",
        f"http://localhost:{platform.port(8081)}",
        "import",
    )

    begin = time.monotonic()
    run = project.command(*command, PREFIX, "--owner", "shop", "--write", "-o", "json")

    assert time.monotonic() - begin < 60, "each topic was asked by itself"
    remarks = {row["topic"]: row["remark"] for row in run.json() if row["remark"]}
    assert remarks.keys() == {json_topic, STRANGE, QUEUE}
    assert "newest message" in remarks[json_topic]
    assert "segment.ms is 1500" in remarks[STRANGE]
    assert "deadLetters.queues" in remarks[QUEUE]
    imported = loading.load(tmp_path / "schemas")
    assert {entry.name for entry in imported.entries} == TOPICS.keys()
    assert {stream.name for stream in imported.streams} == {name for name in TOPICS if "_" not in name}
    assert [shared.name for shared in imported.types] == [GEO]
    topics = plan(
        imported.entries, "dev", TopicConstraints(brokers=1, replication_factor=1, min_insync_replicas=1)
    )
    assert {name: [dict(topic.config) for topic in planned] for name, planned in topics.items()} == {
        name: [config] for name, config in TOPICS.items()
    }
    host, _, port = brokers.partition(":")
    in_kafka = cluster.configuration(Address(host=host, port=int(port)), configs.TOPIC, TOPICS, dynamic=True)
    assert in_kafka == TOPICS, "import changes nothing in Kafka"
    text = file.read_text()
    assert text.startswith("# Ours.\n")
    assert "# Nobody may remove these.\ndeleted: [windows]\n" in text

    again = project.command(*command, PREFIX, "--owner", "shop", "--write", "-o", "json")
    assert [row["topic"] for row in again.json()] == [QUEUE, STRANGE]
    assert file.read_text() == text


@pytest.mark.parametrize("seed", seeds.chosen(2))
def test_a_generated_cluster_is_imported_edited_and_released(platform, tmp_path, seed):
    names = (*found_cluster.MORE_NAMES, *found_cluster.PULUMI_MARKERS)

    importing.prove(platform, tmp_path, seed=seed, count=100, more_names=names)
