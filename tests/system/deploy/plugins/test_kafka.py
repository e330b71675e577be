"""Topics, ACLs, credentials and quotas on one small broker with an authorizer."""

import json
import re
import socket
import time
import uuid
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Any

import pytest
from confluent_kafka import KafkaException, Producer
from confluent_kafka.admin import AdminClient

from messaging.streams import model
from messaging.streams.catalogue import loading
from tests.support.closed_port import CLOSED_ADDRESS
from tests.support.harness import wait_for
from tests.support.site_images import images_in_use
from tests.system.deploy.plugins.driver import Driver, Refused, ours_only
from tests.unit.streams.catalogues import ENTRY, write

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator
    from pathlib import Path

    import docker

    from messaging.plugins.provider.values import Values


PASSWORD = "correct horse battery"
TOPIC: Values = {
    "name": "orders",
    "partitions": 1,
    "replicationFactor": 1,
    "config": {"retention.ms": "1000"},
}
ACL: Values = {
    "aclPrincipal": "User:reader",
    "aclHost": "*",
    "aclOperation": "Read",
    "aclPermissionType": "Allow",
    "aclResourceType": "Topic",
    "aclResourceName": "orders",
}
CLUSTER = ACL | {"aclResourceType": "Cluster", "aclResourceName": "kafka-cluster"}
CREDENTIAL: Values = {"username": "reader", "scramMechanism": "SCRAM-SHA-256", "password": PASSWORD}
QUOTA: Values = {
    "entityType": "user",
    "entityName": "reader",
    "config": {"consumer_byte_rate": "1000000", "producer_byte_rate": "1000000"},
}
CYCLES: list[tuple[str, Values, str]] = [
    ("Topic", TOPIC | {"name": "cycle"}, "cycle"),
    ("Acl", ACL, "User:reader|*|Read|Allow|Topic|orders|Literal"),
    (
        "Acl",
        CLUSTER | {"aclOperation": "IdempotentWrite", "resourcePatternTypeFilter": "Prefixed"},
        "User:reader|*|IdempotentWrite|Allow|Cluster|kafka-cluster|Prefixed",
    ),
    ("UserScramCredential", CREDENTIAL | {"username": "cycle"}, "cycle|SCRAM-SHA-256"),
    ("Quota", QUOTA | {"entityName": "cycle"}, "cycle|user"),
    (
        "Quota",
        {"entityType": "client-id", "config": {"request_percentage": "12.5"}},
        "entity-default|client-id",
    ),
]
"""Kind, inputs and expected id, for each kind of resource."""


@dataclass(frozen=True)
class Broker:
    """A broker on which anonymous clients may do everything, and other users what an ACL allows."""

    servers: str
    scram_servers: str
    container: Any

    def tool(self, *command: str) -> str:
        """Runs one of Kafka's tools in the container, and returns its output."""
        done = self.container.exec_run(
            [f"kafka-{command[0]}", "--bootstrap-server", "localhost:9092", *command[1:]]
        )
        text = str(done.output.decode())
        assert done.exit_code == 0, text
        return text

    def admits(self, password: str) -> bool:
        """Whether the user `reader` can log in with this password."""
        login = {"sasl.mechanism": "SCRAM-SHA-256", "sasl.username": "reader", "sasl.password": password}
        return answers(self.scram_servers, {"security.protocol": "SASL_PLAINTEXT"} | login)


def answers(servers: str, settings: dict[str, str]) -> bool:
    client = AdminClient({"bootstrap.servers": servers, "log_level": 0} | settings)
    try:
        return bool(client.list_topics(timeout=3).brokers)
    except KafkaException:
        return False


def free_ports() -> tuple[int, int]:
    with socket.create_server(("127.0.0.1", 0)) as one, socket.create_server(("127.0.0.1", 0)) as other:
        return one.getsockname()[1], other.getsockname()[1]


@pytest.fixture(scope="module")
def broker(engine: docker.DockerClient) -> Iterator[Broker]:
    """A broker of the image that platforms run."""
    plain, scram = free_ports()
    listeners = {"CONTROLLER": 9093, "PLAIN": 9092, "HOST": 19092, "SCRAM": 19093}
    scram_module = "org.apache.kafka.common.security.scram.ScramLoginModule required;"
    protocols = "CONTROLLER:PLAINTEXT,PLAIN:PLAINTEXT,HOST:PLAINTEXT,SCRAM:SASL_PLAINTEXT"
    advertised = f"PLAIN://localhost:9092,HOST://localhost:{plain},SCRAM://localhost:{scram}"
    environment = {
        "CLUSTER_ID": "MkU3OEVBNTcwNTJENDM2Qk",
        "KAFKA_NODE_ID": "1",
        "KAFKA_PROCESS_ROLES": "broker,controller",
        "KAFKA_CONTROLLER_QUORUM_VOTERS": "1@localhost:9093",
        "KAFKA_CONTROLLER_LISTENER_NAMES": "CONTROLLER",
        "KAFKA_INTER_BROKER_LISTENER_NAME": "PLAIN",
        "KAFKA_LISTENERS": ",".join(f"{name}://0.0.0.0:{port}" for name, port in listeners.items()),
        "KAFKA_ADVERTISED_LISTENERS": advertised,
        "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP": protocols,
        "KAFKA_LISTENER_NAME_SCRAM_SASL_ENABLED_MECHANISMS": "SCRAM-SHA-256",
        "KAFKA_LISTENER_NAME_SCRAM_SCRAM___SHA___256_SASL_JAAS_CONFIG": scram_module,
        "KAFKA_AUTHORIZER_CLASS_NAME": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "KAFKA_SUPER_USERS": "User:ANONYMOUS",
        "KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR": "1",
    }
    container = engine.containers.run(
        images_in_use()["kafka"],
        ["/etc/confluent/docker/run", "KAFKA_HEAP_OPTS=-Xmx256m"],
        name=f"ptest-broker-{uuid.uuid4().hex[:8]}",
        environment=environment,
        ports={"19092/tcp": ("127.0.0.1", plain), "19093/tcp": ("127.0.0.1", scram)},
        mem_limit="700m",
        detach=True,
    )
    try:
        until = time.monotonic() + 120
        while not answers(f"localhost:{plain}", {}):
            assert time.monotonic() < until, container.logs(tail=20).decode()
        yield Broker(f"localhost:{plain}", f"localhost:{scram}", container)
    finally:
        container.remove(force=True, v=True)


@pytest.fixture(scope="module")
def kafka(broker: Broker) -> Iterator[Driver]:
    """The plugin, configured for the broker."""
    config = {"bootstrapServers": json.dumps([broker.servers]), "tlsEnabled": "false"}
    driver = Driver("kafka", config)
    yield driver
    assert driver.close() == ("", "")


@pytest.mark.parametrize(("kind", "inputs", "identifier"), CYCLES)
def test_each_resource_reads_back_without_a_diff_and_can_be_deleted(
    kafka: Driver, kind: str, inputs: Values, identifier: str
) -> None:
    created = kafka.create(kind, inputs)
    assert created.id == identifier
    seen = kafka.read(created)
    assert seen
    assert kafka.changes(seen, inputs) == kafka.changes(created, inputs) == []

    kafka.delete(created)
    # The broker learns of a deletion only after the controller has confirmed it.
    wait_for(lambda: kafka.read(created) is None, "the deletion")


@ours_only
@pytest.mark.parametrize(("kind", "inputs", "identifier"), CYCLES)
def test_deleting_a_resource_twice_succeeds(
    kafka: Driver, kind: str, inputs: Values, identifier: str
) -> None:
    created = kafka.create(kind, inputs)
    assert created.id == identifier
    kafka.delete(created)
    kafka.delete(created)


def test_kafka_gives_settings_back_as_the_catalogue_writes_them(
    kafka: Driver, broker: Broker, tmp_path: Path
) -> None:
    stated = {
        "delete.retention.ms": 6e4,
        "max.message.bytes": 2_000_000,
        "message.timestamp.type": "LogAppendTime",
        "retention.bytes": -1,
        "segment.ms": "3600000",
    }
    entries = {
        f"ratio-{place}": ENTRY | {"settings": stated | {"min.cleanable.dirty.ratio": ratio}}
        for place, ratio in enumerate((1, 0, "0.50", 0.0001))
    }
    write(tmp_path, entries)
    (tmp_path / "readings.avsc").write_text('{"type": "record", "name": "Reading", "fields": []}')
    for stream in loading.load(tmp_path).streams:
        topic, *_ = model.topics(stream, "dev", min_insync_replicas=1, replication_factor=1)
        inputs = {"name": topic.name, "partitions": 1, "replicationFactor": 1, "config": dict(topic.config)}
        created = kafka.create("Topic", inputs)

        described = broker.tool("configs", "--describe", "--topic", topic.name)
        seen: Any = kafka.read(created)
        kafka.delete(created)

        reported = dict(re.findall(r"^  ([a-z.]+)=(\S+) sensitive", described, re.MULTILINE))
        assert reported == topic.config, "the official plugin compares these texts"
        assert kafka.changes(seen, inputs) == []


def test_a_topic_takes_new_settings_and_partitions(kafka: Driver, broker: Broker) -> None:
    topic = kafka.create("Topic", TOPIC)
    grown = TOPIC | {"partitions": 3, "config": {"retention.ms": "2000", "cleanup.policy": "compact,delete"}}
    assert not kafka.diff(topic, grown).replaces

    topic = kafka.update(topic, grown)

    described = broker.tool("topics", "--describe", "--topic", "orders")
    for expected in ("PartitionCount: 3", "retention.ms=2000", "policy=compact,delete"):
        assert expected in described
    assert kafka.diff(topic, grown | {"partitions": 1}).replaces, "each plugin has its own name for the cause"
    kafka.delete(topic)


@ours_only
def test_updating_a_topic_keeps_manually_added_settings(kafka: Driver, broker: Broker) -> None:
    topic = kafka.create("Topic", TOPIC)
    broker.tool("configs", "--alter", "--topic", "orders", "--add-config", "segment.ms=60000")

    topic = kafka.update(topic, TOPIC | {"partitions": 3, "config": {"cleanup.policy": "compact, delete"}})

    described = broker.tool("topics", "--describe", "--topic", "orders")
    for expected in ("PartitionCount: 3", "policy=compact,delete", "segment.ms=60000"):
        assert expected in described
    kafka.delete(topic)


@ours_only
def test_create_adopts_an_existing_topic_only_if_it_is_identical_and_empty(
    kafka: Driver, broker: Broker, start: Callable[..., Driver]
) -> None:
    left = kafka.create("Topic", TOPIC)
    servers = {"bootstrapServers": json.dumps([broker.servers]), "tlsEnabled": "false"}

    assert start("kafka", servers).create("Topic", TOPIC) == left

    with pytest.raises(Refused, match="exists already"):
        start("kafka", servers).create("Topic", TOPIC | {"config": {"retention.ms": "2000"}})
    producer = Producer({"bootstrap.servers": broker.servers})
    producer.produce("orders", b"an order")
    assert producer.flush(20) == 0
    with pytest.raises(Refused, match="exists already"):
        start("kafka", servers).create("Topic", TOPIC)
    kafka.delete(left)


def test_like_the_official_plugin_it_adopts_no_topic(
    kafka: Driver, broker: Broker, start_as_official: Callable[..., Driver]
) -> None:
    left = kafka.create("Topic", TOPIC)
    servers = {"bootstrapServers": json.dumps([broker.servers]), "tlsEnabled": "false"}

    with pytest.raises(Refused, match=r"exists already|already exists"):
        start_as_official("kafka", servers).create("Topic", TOPIC)
    kafka.delete(left)


def test_adding_partitions_that_a_killed_run_has_added_fails_and_is_saved(
    kafka: Driver, broker: Broker
) -> None:
    topic = kafka.create("Topic", TOPIC)
    kafka.update(topic, TOPIC | {"partitions": 3})

    with pytest.raises(Refused) as refused:
        kafka.update(topic, TOPIC | {"partitions": 3})

    assert refused.value.unfinished.outputs["partitions"] == 3
    kafka.delete(topic)


def test_a_setting_whose_removal_failed_is_removed_by_the_next_update(
    kafka: Driver, broker: Broker, start: Callable[..., Driver]
) -> None:
    topic = kafka.create("Topic", TOPIC | {"config": {"retention.ms": "2000", "retention.bytes": "4096"}})
    changed = TOPIC | {"config": {"retention.ms": "2000"}}
    cut_off = start("kafka", {"bootstrapServers": json.dumps([CLOSED_ADDRESS]), "tlsEnabled": "false"})
    with pytest.raises(Refused) as refused:
        cut_off.update(topic, changed)

    kafka.update(replace(topic, outputs=refused.value.unfinished.outputs), changed)

    assert "retention.bytes=4096" not in broker.tool("topics", "--describe", "--topic", "orders")
    kafka.delete(topic)


def test_a_password_whose_update_failed_is_saved_and_never_set(
    kafka: Driver, broker: Broker, start: Callable[..., Driver]
) -> None:
    credential = kafka.create("UserScramCredential", CREDENTIAL)
    changed = CREDENTIAL | {"password": "another one"}
    cut_off = start("kafka", {"bootstrapServers": json.dumps([CLOSED_ADDRESS]), "tlsEnabled": "false"})
    with pytest.raises(Refused) as refused:
        cut_off.update(credential, changed)

    saved = replace(credential, outputs=refused.value.unfinished.outputs)
    kafka.update(saved, changed)

    assert broker.admits(PASSWORD)
    kafka.delete(credential)


def test_a_scram_credential_admits_only_its_current_password(kafka: Driver, broker: Broker) -> None:
    credential = kafka.create("UserScramCredential", CREDENTIAL)
    assert broker.admits(PASSWORD)

    changed = CREDENTIAL | {"password": "another one", "scramIterations": 8192}
    difference = kafka.diff(credential, changed)
    assert (set(difference.diffs), list(difference.replaces)) == ({"password", "scramIterations"}, [])
    credential = kafka.update(credential, changed)

    assert broker.admits("another one")
    assert not broker.admits(PASSWORD)
    kafka.delete(credential)
    assert not broker.admits("another one")


@ours_only
def test_deleting_a_quota_keeps_the_limits_that_others_set(kafka: Driver, broker: Broker) -> None:
    entity = ("--entity-type", "users", "--entity-name", "reader")
    broker.tool("configs", "--alter", *entity, "--add-config", "request_percentage=50")
    quota = kafka.create("Quota", QUOTA)
    assert "consumer_byte_rate=1000000" in broker.tool("configs", "--describe", *entity)

    kafka.delete(quota)

    left = broker.tool("configs", "--describe", *entity)
    assert "request_percentage=50" in left
    assert "byte_rate" not in left


@ours_only
def test_create_fails_with_a_message_if_no_broker_answers(start: Callable[..., Driver]) -> None:
    servers = json.dumps([CLOSED_ADDRESS])
    driver = start("kafka", {"bootstrapServers": servers, "tlsEnabled": "false"})
    for kind, inputs in (("Topic", TOPIC), ("Quota", QUOTA)):
        with pytest.raises(
            Refused, match=r"no Kafka broker answers|cannot look up or change the quota reader"
        ):
            driver.create(kind, inputs)
