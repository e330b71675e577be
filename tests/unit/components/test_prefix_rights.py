"""Rights on prefixes and groups in a user's own program."""

import pulumi
import pytest
import yaml

from messaging.components import Client, KafkaPlatform, Stream

OWN = {"security": {"profile": "tls+scram"}}
EXISTING = {
    "kafka": {"brokers": "kafka.example.org:9096", "login": "scram-sha-512", "user": "us", "rights": True},
    "kafka_password": "ours alone",
    "schema_registry": {"url": "https://registry.example.org"},
}

pytestmark = pytest.mark.usefixtures("configure")


def stream(kafka, name):
    queues = {"queues": "general"}
    return Stream(name, platform=kafka, owner="shop", purpose="Tests.", value='"long"', dead_letters=queues)


@pytest.mark.parametrize("cluster", [OWN, EXISTING], ids=["own", "existing"])
def test_a_prefix_of_a_client_or_the_catalogue_covers_earlier_and_later_streams(engine, tmp_path, cluster):
    sizes = {name: {"partitions": 1, "retention": "7d"} for name in ("dev", "prod")}
    rights = {"consume": ["sensor-*"], "groups": ["Legacy"]}
    topics = {"raw": {"owner": "shop", "purpose": "Bytes.", "environments": sizes}}
    (tmp_path / "streams.yaml").write_text(
        yaml.safe_dump({"topics": topics, "services": {"archive": rights}})
    )

    def program():
        kafka = KafkaPlatform("shop", environment="dev", services=["app"], catalogue=str(tmp_path), **cluster)
        stream(kafka, "sensor-a")
        Client("app", platform=kafka, **rights)
        stream(kafka, "sensor-b")
        stream(kafka, "other")

    engine.run(program)

    shared = {
        "read-topic-sensor-*",
        "write-topic-sensor-a.dlq",
        "write-topic-sensor-b.dlq",
        "read-group-Legacy",
    }
    for user in ("app", "archive"):
        names = {name for name in engine.mocks.inputs("Acl") if name.startswith(f"shop-{user}-")}
        assert names == {
            f"shop-{user}-{name}" for name in (*shared, f"read-group-{user}", f"read-group-{user}-*")
        }


def test_client_with_invalid_prefixes_and_groups_is_refused_with_all_faults(engine):
    def program():
        kafka = KafkaPlatform("shop", environment="dev", **EXISTING)
        Client("app", platform=kafka, produce=["_*"], groups=["*"])

    with pytest.raises(pulumi.RunError, match=r"(?s)produce has .*groups has .*reads no stream"):
        engine.run(program)


def test_a_client_gets_rights_on_a_foreign_topic_and_to_inspect(engine):
    def program():
        kafka = KafkaPlatform("shop", environment="dev", services=["app", "akhq"], **OWN)
        Client("app", platform=kafka, produce=["from-flink"])
        Client("akhq", platform=kafka, inspect="metadata")

    engine.run(program)

    names = engine.mocks.inputs("Acl")
    assert {"shop-app-write-topic-from-flink", "shop-akhq-describe-group-*"} <= {*names}
    assert not [name for name in names if name.startswith("shop-akhq-read")]


def test_inspect_is_refused_on_an_existing_cluster_before_any_acl_on_all_topics(engine):
    def program():
        Client("akhq", platform=KafkaPlatform("shop", environment="dev", **EXISTING), inspect="messages")

    with pytest.raises(pulumi.RunError, match="akhq cannot have `inspect`"):
        engine.run(program)

    assert not engine.mocks.inputs("Acl")
