"""In a user's own program: ACLs and quotas that Kafka has lost, and replicas that it has gained."""

import base64
import shlex

import pytest
from confluent_kafka.admin import (
    AclBindingFilter,
    AclOperation,
    AclPermissionType,
    AdminClient,
    ResourcePatternType,
    ResourceType,
)

from messaging.conventions import tokens
from messaging.kafka import wanted_topics
from messaging.kafka.cluster import clients_with_quota
from messaging.kafka.protocol import Address, Node
from messaging.kafka.raw import call
from messaging.plugins.kafka.package import KafkaPackage
from messaging.plugins.provider.resource import ProviderError
from messaging.security.credentials import Credentials, PasswordAccount
from messaging.stack import declared
from tests.support import foreign_cluster, harness, programs
from tests.support.foreign_cluster import PASSWORD, USER

PROGRAM = """
from messaging.components import Client, KafkaPlatform, Stream

kafka = KafkaPlatform("shop", environment="dev", **{platform})
quotas = {{"{topic}": {{"produce": "1m"}}}}
stream = Stream("{topic}", platform=kafka, owner="shop", purpose="Sales.", replicas={replicas}, quotas=quotas)
Client("checkout", platform=kafka, produce=[stream])
"""
PLAIN_TOPIC = """
import pulumi, pulumi_kafka

options = pulumi.ResourceOptions(provider=kafka.kafka_provider)
pulumi_kafka.Topic("plain", name="plain", partitions={partitions}, replication_factor=1, opts=options)
"""


def declare(shop, replicas=1, **more):
    platform = {"instance": shop.instance, "port_offset": shop.offset, "services": ["checkout"]}
    platform |= {"cluster": {"brokers": 2}, "security": {"profile": "tls+scram"}, **more}
    (shop.root / "__main__.py").write_text(
        PROGRAM.format(platform=platform, topic="orders", replicas=replicas)
    )


@pytest.fixture(scope="module")
def shop(tmp_path_factory):
    root = tmp_path_factory.mktemp("own") / "shop"
    with programs.project(
        root, harness.BIN.parent, "", stack="dev", PULUMI_CONFIG_PASSPHRASE="test"
    ) as workspace:
        declare(workspace)
        workspace.up("--skip-preview")
        yield workspace


@pytest.fixture(scope="module")
def broker(shop):
    """A broker's address, with the operator's login."""
    resources = shop.pulumi("stack", "export").json()["deployment"]["resources"]
    return next(iter(declared.read(resources).addresses.values()))


def messaging(project, *words, **options):
    return project.command("messaging", *words, "--stack", "dev", **options)


def missing(project):
    health = messaging(project, "health", "--output=json", "--timeout", "60", check=False)
    assert health.code in {0, 3}, health.text
    findings = health.json()["findings"]
    return {finding["kind"]: finding for finding in findings if finding["kind"].startswith("missing-")}


def lose_and_cure(project, broker, topic):
    assert missing(project) == {}
    admin = AdminClient(
        {"bootstrap.servers": f"{broker.host}:{broker.port}", **broker.login.credentials().librdkafka()}
    )
    on_topic = (ResourceType.TOPIC, topic, ResourcePatternType.LITERAL)
    writes = AclBindingFilter(*on_topic, "User:checkout", None, AclOperation.WRITE, AclPermissionType.ANY)
    assert admin.delete_acls([writes])[writes].result(30)
    removal = ([("client-id", topic)], [("producer_byte_rate", 0.0, True)])
    call(Node.at(broker), "AlterClientQuotas", entries=[removal], validate_only=False, version=0)

    findings = missing(project)

    assert f"of checkout: Write on Topic {topic}" in findings["missing-acl"]["cause"]
    assert f"client-id {topic}: producer_byte_rate" in findings["missing-quota"]["cause"]
    (cure,) = {finding["cure"] for finding in findings.values()}
    project.command(*shlex.split(cure), "--yes")
    assert missing(project) == {}
    assert admin.describe_acls(writes).result(30)
    assert topic in clients_with_quota(broker)


def test_health_names_a_lost_acl_and_quota_on_an_existing_cluster(tmp_path):
    with foreign_cluster.running() as cluster:
        servers = cluster.brokers("scram")
        trust = cluster.authority.certificate
        kafka = {
            "brokers": servers,
            "login": "scram-sha-512",
            "user": USER,
            "authority": "ca.pem",
            "rights": True,
        }
        program = PROGRAM.format(
            platform={"kafka": kafka, "kafka_password": PASSWORD}, topic="bills", replicas=1
        )
        guest = programs.project(
            tmp_path / "guest", harness.BIN.parent, program, stack="dev", PULUMI_CONFIG_PASSPHRASE="test"
        )
        (guest.root / "ca.pem").write_text(trust)
        guest.up("--skip-preview")
        assert "--client-config" in messaging(guest, "health", check=False).err
        settings = {name: value for name, value in cluster.settings("scram").items() if name != "ssl.ca.pem"}
        lines = map("=".join, (settings | {"ssl.ca.location": "ca.pem"}).items())
        (guest.root / "client.properties").write_text("\n".join(lines))
        guest.environment["MESSAGING_CLIENT_CONFIG"] = "client.properties"
        account = PasswordAccount(mechanism="SCRAM-SHA-512", user=USER, password=PASSWORD)
        host, _, port = servers.rpartition(":")

        lose_and_cure(
            guest,
            Address(host=host, port=int(port), login=Credentials(trust=trust, account=account)),
            "bills",
        )


def test_health_names_a_lost_acl_and_quota_and_its_command_restores_them(shop, broker):
    lose_and_cure(shop, broker, "orders")


def test_added_replicas_stay_until_an_override_allows_their_removal(shop, broker):
    def replicas():
        return wanted_topics.find(broker, ["orders"]).topics["orders"].replicas

    messaging(shop, "topic", "produce", "orders", "--raw", text="kept")
    messaging(shop, "rebalance", "--copies", "2", "--execute", "--yes")
    shop.up("--skip-preview")
    for flags in (["--refresh"], ["--refresh", "--skip-preview"], ["--skip-preview"]):
        refused = shop.up(*flags, check=False)
        assert refused.code, refused.text
        assert "'orders replicas 2 -> 1'" in refused.text
        assert replicas() == 2

    declare(shop, replicas=2)
    shop.pulumi("preview")
    declare(shop, overrides={"orders replicas 2 -> 1": {"reason": "A test.", "approved_by": "the team"}})
    shop.up("--skip-preview")

    harness.wait_for(lambda: replicas() == 1, "one replica")
    assert base64.b64encode(b"kept").decode() in messaging(shop, "topic", "consume", "orders", "--raw").out


def test_a_plain_topic_keeps_partitions_that_were_added_by_hand_through_an_update_with_a_refresh(shop):
    def declare_topic(partitions):
        declare(shop)
        with (shop.root / "__main__.py").open("a") as program:
            program.write(PLAIN_TOPIC.format(partitions=partitions))

    declare_topic(1)
    shop.up("--skip-preview")
    messaging(shop, "topic", "produce", "plain", "--raw", text="kept")
    messaging(shop, "topic", "alter", "plain", "--partitions", "2", "--yes")

    shop.up("--skip-preview", "--refresh")
    assert "'plain partitions 2 -> 1'" in shop.up("--skip-preview", check=False).text
    declare_topic(2)
    shop.up("--skip-preview")

    assert base64.b64encode(b"kept").decode() in messaging(shop, "topic", "consume", "plain", "--raw").out


def test_our_plugin_adds_replicas_as_the_official_one_does(broker):
    topic = KafkaPackage().resources[tokens.TOPIC]
    topic.system.config = {"bootstrapServers": [f"{broker.host}:{broker.port}"]}
    topic.system.login = broker.login.credentials()
    old = {"name": "widened", "partitions": 2, "replicationFactor": 1}
    topic.request_change({}, old)
    harness.wait_for(lambda: topic.is_applied("widened", old), "the topic")

    with pytest.raises(ProviderError, match="1 to 2 are possible"):
        topic.request_change(old, old | {"replicationFactor": 3})
    topic.request_change(old, old | {"replicationFactor": 2})

    assert wanted_topics.find(broker, ["widened"]).topics["widened"].replicas == 2
