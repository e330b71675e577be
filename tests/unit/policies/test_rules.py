"""Each policy alone: what passes, and which setting or resource a violation names."""

from typing import Any

import pytest
import yaml

from messaging.guardrails.reading import (
    BROKER_SETTINGS,
    CONTAINER,
    EXISTING_CLUSTER,
    NETWORK,
    STREAM,
    STREAM_CHECK,
    SUBJECT,
    TOPIC,
    VOLUME,
    Resource,
)
from messaging.guardrails.rule import RULES
from tests.support.harness import ROOT
from tests.unit.policies.judging import DATA, acls, broker, reader, resource, said, stack, topic

UNCLEAN = "unclean.leader.election.enable"
REGISTRY = {"name": "registry", "envs": ["SCHEMA_REGISTRY_KAFKASTORE_BOOTSTRAP_SERVERS=kafka-1:9092"]}
PLAINTEXT = {"KAFKA_LISTENER_SECURITY_PROTOCOL_MAP": "EXTERNAL:PLAINTEXT"}


@pytest.mark.parametrize(("host", "advised"), [("localhost", False), ("kafka.example.org", True)])
def test_a_port_on_loopback_needs_tls_only_if_clients_come_through_a_proxy(host, advised):
    variables = PLAINTEXT | {"KAFKA_ADVERTISED_LISTENERS": f"EXTERNAL://{host}:9092"}
    node = broker(env=variables, ports=[{"internal": 19092.0, "ip": "127.0.0.1"}])

    assert bool([*RULES["external-tls"].against(Resource(node, {}), {})]) is advised


def cluster_wide(name: str, value: str) -> Any:
    """A cluster-wide dynamic broker setting."""
    return resource(BROKER_SETTINGS, "settings", {"settings": {name: value}})


def existing_cluster(**settings: str) -> Any:
    """An existing cluster that controls these settings of a topic."""
    decided = {name.replace("_", "."): value for name, value in settings.items()}
    return resource(EXISTING_CLUSTER, "identity", {"inForce": {"sensor-data": decided}})


def topic_without(setting: str) -> Any:
    """A topic that leaves a setting to such a cluster."""
    leaving = resource(
        TOPIC,
        "sensor-data",
        {"name": "sensor-data", "config": {"retention.ms": "-1", "min.insync.replicas": "2", setting: None}},
        ignoring=[f'config["{setting}"]'],
    )
    leaving.urn = leaving.urn.replace(TOPIC, f"{STREAM}${TOPIC}")
    return leaving


def env(**variables: str | None) -> Any:
    return broker(env=variables)


def with_health_check(*tests: str, **times: Any) -> Any:
    return broker(healthcheck={"tests": list(tests), **times})


BAD: dict[str, list[tuple[Any, str]]] = {
    "node-settings-plain": [
        (env(KAFKA_min_insync_replicas="1"), "KAFKA_min_insync_replicas"),
        (broker(command=["run", "KAFKA_MIN_INSYNC_REPLICAS=2"]), "KAFKA_MIN_INSYNC_REPLICAS"),
    ],
    "topic-min-isr": [
        (topic(settings={"min.insync.replicas": "1"}), "sensor-data"),
        (topic(config=None), "min.insync.replicas"),
        (existing_cluster(min_insync_replicas="1"), "sensor-data"),
    ],
    "broker-min-isr": [
        (env(KAFKA_MIN_INSYNC_REPLICAS="1"), "kafka-1"),
        (env(KAFKA_MIN_INSYNC_REPLICAS=None), "min.insync.replicas"),
        (cluster_wide("min.insync.replicas", "1"), "min.insync.replicas"),
    ],
    "topic-replication": [(topic(replicationFactor=2.0), "sensor-data")],
    "broker-replication": [(env(KAFKA_DEFAULT_REPLICATION_FACTOR="2"), "default.replication.factor")],
    "unclean-election-off": [
        (env(KAFKA_UNCLEAN_LEADER_ELECTION_ENABLE="true"), UNCLEAN),
        (env(KAFKA_UNCLEAN_LEADER_ELECTION_ENABLE=None), UNCLEAN),
        (topic(settings={UNCLEAN: "true"}), "sensor-data"),
        (cluster_wide(UNCLEAN, "true"), UNCLEAN),
    ],
    "auto-creation-off": [(env(KAFKA_AUTO_CREATE_TOPICS_ENABLE=None), "auto.create.topics.enable")],
    "internal-topics": [
        (env(KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR="1"), "offsets.topic.replication"),
        (env(KAFKA_TRANSACTION_STATE_LOG_MIN_ISR="1"), "transaction.state.log.min.isr"),
        (resource(CONTAINER, "registry", REGISTRY), "KAFKASTORE_TOPIC_REPLICATION_FACTOR"),
    ],
    "topic-retention": [
        (topic(settings={"retention.ms": "86399999"}), "retention.ms"),
        (existing_cluster(retention_ms="3600000"), "retention.ms"),
        (topic(settings={"retention.ms": None}), "sensor-data"),
        (topic(settings={"retention.bytes": "1"}), "retention.bytes"),
        (env(KAFKA_LOG_RETENTION_BYTES="1"), "log.retention.bytes"),
        (cluster_wide("log.retention.bytes", "1"), "log.retention.bytes"),
    ],
    "stream-owner": [(resource(STREAM, "metrics", {"owner": "telemetry", "purpose": " "}), "metrics")],
    "data-protected": [
        (resource(kind, "x", {key: "own-name"}, protect=False), "own-name")
        for kind, key in ((TOPIC, "name"), (VOLUME, "name"), (NETWORK, "name"), (SUBJECT, "subject"))
    ],
    "image-pinned": [
        (broker(image="example/kafka:latest"), "example/kafka:latest"),
        (broker(image="host:5000/kafka"), "host:5000/kafka"),
    ],
    "image-digest": [(broker(image="example/kafka:4.1.2"), "example/kafka:4.1.2")],
    "grace-period": [
        (broker(destroyGraceSeconds=None), "destroyGraceSeconds"),
        (broker(stopTimeout=59.0), "stopTimeout"),
        (broker(stopSignal="SIGKILL"), "SIGKILL"),
    ],
    "memory-limit": [(broker(memory=None), "memory"), (broker(memorySwap=-1.0), "memorySwap")],
    "restart-policy": [(broker(restart=None), "kafka-1"), (broker(start=False), "start")],
    "health-check": [
        (broker(healthcheck=None), "kafka-1"),
        (with_health_check("NONE"), "kafka-1"),
        (with_health_check("CMD-SHELL", "ask localhost || true"), "|| true"),
        (with_health_check("CMD", "ask", interval="1m0s", timeout="5s", retries=12.0), "780"),
        (with_health_check("CMD", "ask", startPeriod="1h0m1s"), "3601"),
    ],
    "no-privileged-container": [
        (broker(privileged=True), "kafka-1"),
        (broker(capabilities={"adds": ["SYS_ADMIN"]}), "SYS_ADMIN"),
        (broker(securityOpts=["seccomp=unconfined"]), "seccomp"),
    ],
    "no-host-namespace": [(broker(networkMode="host"), "networkMode"), (broker(pidMode="host"), "pidMode")],
    "no-docker-socket": [
        (broker(volumes=[{"hostPath": "/var/run/docker.sock"}]), "/var/run/docker.sock"),
        (broker(mounts=[{"source": "/run", "target": "/run", "type": "bind"}]), "/run"),
    ],
    "ports-on-loopback": [
        (broker(env=PLAINTEXT), "19092"),
        (broker(ports=[{"internal": 8080.0, "external": 80.0, "ip": "10.0.0.1"}]), "10.0.0.1:80"),
        (broker(publishAllPorts=True), "kafka-1"),
    ],
    "external-tls": [(broker(env=PLAINTEXT), "EXTERNAL")],
    "no-secret-in-sight": [
        (env(KAFKA_SSL_KEYSTORE_PASSWORD="hunter2"), "KAFKA_SSL_KEYSTORE_PASSWORD"),
        (env(JAAS="x required username=a password='hunter2';"), "JAAS"),
        (env(PROXY="http://me:hunter2@proxy"), "PROXY"),
        (broker(command=["run", "--password", "hunter2"]), "command"),
        (broker(labels=[{"label": "api-token", "value": "hunter2"}]), "api-token"),
        (resource(VOLUME, "v", {"driverOpts": {"o": "username=a,password=hunter2"}}), "secret in o"),
    ],
}
PLAIN = resource(STREAM, "Orders", {"owner": "shop", "purpose": "Orders.", "queues": []})
"""A topic without dead letters."""
BAD_STACKS: dict[str, list[tuple[list[Any], str]]] = {
    "acl-prefix-one-owner": [
        ([*stack(), other, *acls("app", "Write", "Topic", "s*")], "of shop, sensor-data of telemetry")
        for other in (
            resource(STREAM, "sales", {"owner": "shop"}),
            *acls("team.shop.apps", "Write", "Topic", "shop.*", parent="Team"),
        )
    ],
    "acl-group-one-service": [
        ([*reader("app", "bill*"), *reader("billing")], "for billing"),
        ([*reader("app", "billing-eu"), *reader("billing")], "for billing"),
        ([*reader("app", "old"), *reader("billing", "old")], "group old"),
    ],
    "replication-fits-brokers": [
        (stack(big=topic("big", replicationFactor=4.0)), "big"),
        ([broker()], "kafka-1"),
    ],
    "stream-dead-letters": [
        (stack(**{"sensor-data.dlq.poison": None}), "sensor-data.dlq.poison"),
        (stack(plain=PLAIN), "no topic Orders."),
    ],
    "dead-letter-retention": [
        (stack(**{"sensor-data": topic(settings={"retention.ms": "-1"})}), "sensor-data.dlq"),
        (
            stack(**{"sensor-data.dlq": topic("sensor-data.dlq", {"cleanup.policy": "compact"})}),
            "cleanup.policy",
        ),
    ],
    "backup-configured": [(stack(backup=None), "no backup")],
    "topic-names-differ": [(stack(copy=topic("sensor-data_dlq")), "sensor-data_dlq")],
    "data-on-volume": [
        (stack(**{"kafka-1": node}), named)
        for node, named in (
            (broker(volumes=None), DATA),
            (env(KAFKA_LOG_DIRS=None), "log.dirs"),
            (env(KAFKA_LOG_DIRS=f"{DATA},/tmp/more"), "/tmp/more"),
            (broker(tmpfs={DATA: ""}), DATA),
            (broker(volumes=[{"containerPath": DATA, "hostPath": "/srv"}]), DATA),
            (broker(volumes=[{"containerPath": DATA, "volumeName": "kafka-2-data"}]), "kafka-2-data"),
        )
    ],
    "nodes-one-by-one": [(stack(**{"kafka-3": broker("kafka-3", after=[broker()])}), "kafka-3")],
    "nodes-of-plain-values": [(stack(**{"kafka-1": broker(sources={"hostname": topic()})}), "hostname")],
}
CASES = [(policy, [item], named) for policy, cases in BAD.items() for item, named in cases]
CASES += [(policy, bad, named) for policy, cases in BAD_STACKS.items() for bad, named in cases]

GOOD = [
    ("topic-min-isr", topic_without("min.insync.replicas")),
    ("topic-min-isr", existing_cluster(min_insync_replicas="2")),
    ("topic-retention", topic_without("retention.ms")),
    ("topic-retention", existing_cluster(min_insync_replicas="1")),
    ("broker-min-isr", cluster_wide("message.max.bytes", "1")),
    ("auto-creation-off", env(KAFKA_AUTO_CREATE_TOPICS_ENABLE="FALSE")),
    ("auto-creation-off", resource(CONTAINER, "ui", {"name": "ui", "envs": ["A=1"]})),
    ("image-digest", broker(image="iot-platform/kafka:4.1.2-0123456789ab")),
    ("topic-retention", topic(settings={"retention.ms": "-1", "retention.bytes": "-1"})),
    ("topic-retention", topic(settings={"cleanup.policy": "compact", "retention.ms": "1"})),
    ("no-docker-socket", broker(volumes=[{"hostPath": "/run/secrets"}])),
    ("no-secret-in-sight", env(KAFKA_SSL_KEY_PASSWORD="${file:/etc/kafka/secrets/x:key}")),
    ("no-secret-in-sight", env(DB_PASSWORD_FILE="/run/secrets/db", PROXY_BYPASS="localhost")),
    ("no-secret-in-sight", broker(command=["sh", "-c", "ask --password $password"])),
]


@pytest.mark.parametrize("policy", RULES)
def test_compliant_stack_passes(policy: str) -> None:
    assert said(policy, stack()) == []


@pytest.mark.parametrize(
    ("policy", "bad", "named"), CASES, ids=lambda value: value if isinstance(value, str) else ""
)
def test_violation_names_the_setting_or_resource_and_no_secret(
    policy: str, bad: list[Any], named: str
) -> None:
    violations = said(policy, bad)

    assert any(named in message for message in violations), violations
    assert "hunter2" not in " ".join(violations), "what is secret is not repeated"


@pytest.mark.parametrize(("policy", "good"), GOOD)
def test_compliant_edge_case_passes(policy: str, good: Any) -> None:
    assert said(policy, [good]) == []


@pytest.mark.parametrize(
    ("policy", "judged", "thresholds", "passes"),
    [
        ("topic-min-isr", topic(settings={"min.insync.replicas": "1"}), {"minimum": 1.0}, True),
        ("topic-min-isr", topic(), {"minimum": 3.0}, False),
        ("topic-replication", topic(), {"spare": 2.0}, False),
        ("topic-retention", topic(), {"hours": 2000.0}, False),
        ("grace-period", broker(), {"seconds": 90.0}, False),
        ("health-check", broker(), {"minutes": 1.0}, False),
        ("ports-on-loopback", broker(env=PLAINTEXT), {"secured": ["kafka-1:19092"]}, True),
        ("ports-on-loopback", broker(env=PLAINTEXT), {"secured": ["kafka-2:19092"]}, False),
    ],
)
def test_configured_thresholds_replace_the_defaults(
    policy: str, judged: Any, thresholds: dict[str, Any], *, passes: bool
) -> None:
    assert (said(policy, [judged], **thresholds) == []) is passes


def inheriting(*settings: str) -> Any:
    """A topic of the catalogue that leaves settings to its cluster."""
    stream_topic = topic(settings=dict.fromkeys(settings))
    stream_topic.urn = stream_topic.urn.replace(TOPIC, f"{STREAM}${TOPIC}")
    return stream_topic


def defaults(setting: str, value: str) -> Any:
    """An existing cluster with a default that the topic inherits."""
    return resource(EXISTING_CLUSTER, "identity", {"inherited": {"sensor-data": {setting: value}}})


@pytest.mark.parametrize(
    ("policy", "setting", "cluster", "passes"),
    [
        ("topic-min-isr", "min.insync.replicas", [broker()], True),
        ("topic-min-isr", "min.insync.replicas", [broker(), cluster_wide("min.insync.replicas", "1")], False),
        ("topic-min-isr", "min.insync.replicas", [defaults("min.insync.replicas", "2")], True),
        ("topic-min-isr", "min.insync.replicas", [defaults("min.insync.replicas", "1")], False),
        ("topic-min-isr", "min.insync.replicas", [], False),
        ("topic-replication", "min.insync.replicas", [defaults("min.insync.replicas", "3")], False),
        ("topic-retention", "retention.ms", [broker()], True),
        ("topic-retention", "retention.ms", [env(KAFKA_LOG_RETENTION_HOURS="23")], False),
        ("topic-retention", "retention.ms", [broker(), cluster_wide("log.retention.ms", "-1")], True),
        ("topic-retention", "retention.ms", [broker(), cluster_wide("log.retention.ms", "1000")], False),
        ("topic-retention", "retention.ms", [defaults("retention.ms", "1000")], False),
    ],
)
def test_an_inherited_setting_is_judged_by_the_clusters_value(
    policy: str, setting: str, cluster: list[Any], *, passes: bool
) -> None:
    assert (said(policy, [*cluster, inheriting(setting)]) == []) is passes


@pytest.mark.parametrize("source", ["inherited", "inForce"])
@pytest.mark.parametrize("value", ["1", "2"])
def test_cluster_values_are_read_from_a_stream_check(source: str, value: str) -> None:
    check = resource(STREAM_CHECK, "check", {source: {"sensor-data": {"min.insync.replicas": value}}})

    assert bool(said("topic-min-isr", [check, inheriting("min.insync.replicas")])) is (value == "1")


def test_dead_letter_retention_is_compared_with_an_inherited_retention() -> None:
    changed = {"sensor-data": inheriting("retention.ms")}

    assert not said("dead-letter-retention", stack(**changed))
    assert said("dead-letter-retention", stack(**changed, forever=cluster_wide("log.retention.ms", "-1")))


def test_load_balancer_may_publish_only_tls_ports_and_only_with_a_certificate() -> None:
    certificate = {"volumeName": "lb-secrets", "containerPath": "/etc/kafka/secrets"}
    published = [{"internal": 8181.0, "external": 8181.0, "ip": "10.0.0.1"}]
    role = [{"label": "com.iotplatform.messaging.role", "value": "load-balancer"}]
    plain = [{"internal": 8081.0, "external": 8081.0, "ip": "10.0.0.1"}]

    assert said("ports-on-loopback", [broker(labels=role, volumes=[certificate], ports=published)]) == []
    assert said("ports-on-loopback", [broker(labels=role, volumes=[certificate], ports=plain)])
    assert said("ports-on-loopback", [broker(labels=role, volumes=[], ports=published)])


def test_only_images_that_a_stack_chooses_itself_need_a_digest() -> None:
    pins = yaml.safe_load((ROOT / "images" / "registry.yaml").read_text()).values()

    assert [image for image in pins if said("image-digest", [broker(image=image)])] == []
    assert said("image-digest", [broker(image="confluentinc/cp-kafka:0.0.1")])


def test_acl_policies_accept_one_owner_a_second_login_and_similar_service_names() -> None:
    groups = [*reader("app", "old"), *reader("app", "old", user="app-2"), *reader("app-eu")]
    topics = [*acls("app", "Write", "Topic", "sensor-*"), *acls("app", "Read", "Topic", "s*")]
    resources = [*stack(sales=resource(STREAM, "sales", {"owner": "shop"})), *groups, *topics]

    assert said("acl-prefix-one-owner", resources) == said("acl-group-one-service", resources) == []


def test_every_policy_has_a_violating_test_case() -> None:
    assert {*BAD, *BAD_STACKS} == {*RULES}
