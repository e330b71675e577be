"""Tests the resources that the program declares for an existing cluster."""

import json
import re
import sys
from dataclasses import replace
from types import SimpleNamespace
from typing import TYPE_CHECKING, Any

import pytest
import yaml

from messaging.components import wiring
from messaging.config import existing_cluster, keys
from messaging.config.fields import Fields
from messaging.errors import MessagingError
from messaging.streams.catalogue import loading
from tests.support.default_settings import IMAGES, PRODUCTION_IMAGES
from tests.support.harness import ROOT

if TYPE_CHECKING:
    from collections.abc import Callable

    from messaging.config.settings import Settings
    from tests.fakes.pulumi_engine import PulumiEngine

SECTION = {"brokers": "b-1.example.org:9096", "login": "scram-sha-512", "user": "platform"}


@pytest.fixture
def run(
    configure: Callable[[dict[str, str]], None], recording_engine: Callable[[str], PulumiEngine]
) -> Callable[..., PulumiEngine]:
    """Runs the project's program with a section ``kafka``."""

    def run(environment: str = "dev", more: dict[str, str] | None = None, **section: Any) -> PulumiEngine:
        values = {
            "kafka": json.dumps(SECTION | section),
            "schemaRegistry": json.dumps({"url": "https://registry.example.org"}),
        }
        password = {"kafkaPassword": "secret-word"} if (SECTION | section)["user"] else {}
        configure({"environment": environment} | password | values | (more or {}))
        engine = recording_engine(environment)
        engine.run_project()
        return engine

    return run


def test_existing_cluster_needs_a_registry_only_if_the_catalogue_has_schemas(
    dev: Settings, engine: PulumiEngine
) -> None:
    section = Fields({"kafka": {"brokers": "b-1.example.org:9092"}}, [])
    given = next(key for key in keys.TREE if key.path == "kafka").rule.read(section, "kafka", None)
    existing = existing_cluster.read(given, section, ROOT, password="", key="")
    assert existing
    whole = loading.load(ROOT / "schemas")
    plain = replace(whole, streams=(), topics=(replace(whole.streams[0], subjects=(), queues=()),))

    engine.run(lambda: wiring.declare(replace(dev, existing=existing), plain))
    assert [resource.inputs["name"] for resource in engine.of_type("topic:Topic")] == [plain.topics[0].name]
    with pytest.raises(MessagingError, match="schemaRegistry"):
        wiring.declare(replace(dev, existing=existing), whole)


@pytest.mark.parametrize("environment", ["dev", "prod"])
def test_existing_cluster_gets_no_docker_resources_and_destroy_keeps_its_topics(
    run: Callable[..., PulumiEngine], environment: str
) -> None:
    engine = run(environment)

    assert not [
        resource.type
        for resource in engine.registered
        if resource.type.startswith(("docker:", "pulumi:providers:d"))
    ]
    topics = engine.of_type("topic:Topic")
    assert topics
    identity = engine.named("kafka-identity")
    for resource in (*topics, *engine.of_type("messaging:Subject")):
        assert resource.options["deletedWith"].endswith(f"::{identity.name}"), (
            "`pulumi destroy` would remove it"
        )


def test_setting_listed_in_without_is_neither_sent_nor_compared(run: Callable[..., PulumiEngine]) -> None:
    engine = run(without=["min.insync.replicas"])

    for topic in engine.of_type("topic:Topic"):
        assert "min.insync.replicas" not in topic.inputs["config"]
        assert 'config["min.insync.replicas"]' in topic.options["ignoreChanges"]


def test_only_adopted_topics_are_imported(run: Callable[..., PulumiEngine]) -> None:
    engine = run(adopt=["metrics"])

    imported = {
        resource.inputs["name"]: resource.options.get("importId")
        for resource in engine.of_type("topic:Topic")
    }
    assert {name: import_id for name, import_id in imported.items() if import_id} == {"metrics": "metrics"}


def test_platforms_own_acls_are_created_before_those_of_other_users(run: Callable[..., PulumiEngine]) -> None:
    engine = run(rights=True, principals={"platform": "User:sa-1", "sensor-gateway": "User:sa-2"})

    rules = engine.of_type("acl:Acl")
    own = {resource.name for resource in rules if resource.inputs["aclPrincipal"] == "User:sa-1"}
    others = [resource for resource in rules if resource.name not in own]
    assert "User:sa-2" in {resource.inputs["aclPrincipal"] for resource in others}
    keys = ("aclResourceType", "aclResourceName", "resourcePatternTypeFilter")
    opened = {tuple(resource.inputs[part] for part in keys) for resource in rules if resource.name in own}
    for resource in others:
        assert tuple(resource.inputs[part] for part in keys) in opened
        assert own <= resource.depends_on()
        assert "deletedWith" not in resource.options, "`pulumi destroy` would leave it behind"


def test_iam_takes_the_region_of_the_brokers_and_no_secret(
    run: Callable[..., PulumiEngine], monkeypatch: pytest.MonkeyPatch
) -> None:
    signer = SimpleNamespace(generate_auth_token=lambda region: (f"token for {region}", 0))
    module = SimpleNamespace(MSKAuthTokenProvider=signer)
    monkeypatch.setitem(sys.modules, "aws_msk_iam_sasl_signer", module)

    engine = run(brokers="b-1.shop.kafka.eu-west-1.amazonaws.com:9098", login="aws-iam", user="")

    provider = engine.named("kafka-provider").inputs
    assert (provider["saslMechanism"], provider["saslAwsRegion"]) == ("aws-iam", "eu-west-1")
    assert "token for" not in str([resource.inputs for resource in engine.registered])


UI_AND_MONITORING = {"ui": '{"product": "console"}', "monitoring": '{"enabled": true}'}
ALERTS_WITHOUT_BROKER_METRICS = {
    "BackupBehind",
    "BackupDamaged",
    "BackupStoppedAtDamage",
    "BackupGap",
    "BackupSchemasBehind",
    "CanaryFails",
    "CanaryLostProbes",
    "CanaryIdle",
    "ConsumerStalled",
    "ConsumerBehind",
    "ConsumerMissedMessages",
    "LagUnknown",
    "DeadLetters",
    "MonitoringBlind",
    "SiteRetired",
    "TopicMinIsrTooLow",
    "TopicTooFewReplicas",
    "Watchdog",
}


def uploads(engine: PulumiEngine, name: str) -> dict[str, str]:
    """The files that a container is given, by their paths."""
    given = engine.named(name).inputs["uploads"]
    # If one file is secret, Pulumi wraps the whole list as a secret.
    files = given["value"] if isinstance(given, dict) else given
    return {file["file"]: file["content"] for file in files}


@pytest.fixture
def with_services(run: Callable[..., PulumiEngine]) -> PulumiEngine:
    return run(
        "prod", clusterId="id", more=UI_AND_MONITORING | {"images": json.dumps(IMAGES | PRODUCTION_IMAGES)}
    )


def test_ui_and_monitoring_run_beside_an_existing_cluster_if_enabled(with_services: PulumiEngine) -> None:
    names = {resource.inputs["name"] for resource in with_services.of_type("container:Container")}

    assert names == {"kafka-ui", "prometheus", "prometheus-proxy", "alertmanager", "kafka-canary"}
    assert {"uiUrl", "prometheusUrl"} <= with_services.outputs["messaging-prod"].keys()


def test_the_canary_measures_only_the_stacks_own_topics(with_services: PulumiEngine) -> None:
    (text,) = uploads(with_services, "canary-container").values()
    settings = json.loads(text["value"] if isinstance(text, dict) else text)

    assert settings["topics"] == sorted(
        topic.inputs["name"] for topic in with_services.of_type("topic:Topic")
    )


def test_the_login_with_which_the_canarys_topic_is_created_is_a_secret(with_services: PulumiEngine) -> None:
    assert "value" in with_services.named("canary-topic").inputs["login"]


def test_ui_gets_its_login_only_in_a_secret_file(with_services: PulumiEngine) -> None:
    assert "secret-word" in str(uploads(with_services, "kafka-ui-container"))
    assert "value" in with_services.named("kafka-ui-container").inputs["uploads"], (
        "it is no secret in the state"
    )

    containers = [resource.inputs for resource in with_services.of_type("container:Container")]
    others = [{name: value for name, value in given.items() if name != "uploads"} for given in containers]
    assert "secret-word" not in str(others)


def test_monitoring_covers_only_the_stacks_topics_and_uses_no_broker_metrics(
    with_services: PulumiEngine,
) -> None:
    files = uploads(with_services, "monitoring-prometheus")

    jobs = yaml.safe_load(files["/etc/prometheus/prometheus.yml"])["scrape_configs"]
    (offsets,) = [job for job in jobs if job["job_name"] == "offsets"]
    (kept,) = [
        rule["regex"] for rule in offsets["metric_relabel_configs"] if rule["source_labels"] == ["topic"]
    ]
    topics = [resource.inputs["name"] for resource in with_services.of_type("topic:Topic")]
    assert all(re.fullmatch(kept, name) for name in ("", *topics))
    assert not re.fullmatch(kept, "orders")
    alerts = yaml.safe_load(files["/etc/prometheus/rules/alerts.yaml"])["groups"]
    names = {rule["alert"] for group in alerts for rule in group["rules"] if "alert" in rule}
    assert names == ALERTS_WITHOUT_BROKER_METRICS
    boards = [
        text for path, text in uploads(with_services, "kafka-ui-container").items() if path.endswith(".json")
    ]
    assert boards
    assert not [word for word in ("kafka_server_", "node_", "haproxy_") if word in "".join(boards)]


def test_kafka_ui_and_lag_exporter_get_their_logins_in_files(run: Callable[..., PulumiEngine]) -> None:
    public = {
        "ui": '{"product": "kafka-ui"}',
        "monitoring": '{"enabled": true}',
        "images": '{"source": "registry"}',
    }

    engine = run("dev", more=public)

    clusters = uploads(engine, "kafka-ui-server")["/etc/messaging/clusters.yaml"]
    (cluster,) = yaml.safe_load(clusters)["kafka"]["clusters"]
    assert cluster["bootstrapServers"] == SECTION["brokers"]
    assert 'password="secret-word"' in cluster["properties"]["sasl.jaas.config"]
    assert cluster["readOnly"]
    exporter = engine.named("monitoring-kafka-exporter-dev").inputs
    (file,) = [argument[1:] for argument in exporter["command"] if argument.startswith("@")]
    arguments = uploads(engine, "monitoring-kafka-exporter-dev")[file].splitlines()
    wanted = {"--sasl.mechanism=scram-sha512", "--sasl.password=secret-word", "--tls.enabled"}
    assert wanted <= set(arguments)


def test_a_misspelt_name_to_adopt_is_refused_on_the_stacks_own_brokers_too(
    dev: Settings, engine: PulumiEngine
) -> None:
    settings = replace(dev, adopted=("metrics", "metrcis"))

    with pytest.raises(MessagingError, match=r"kafka\.adopt.*: metrcis\."):
        engine.run(lambda: wiring.declare(settings, loading.load(ROOT / "schemas")))
