"""What a stack gives its alerts: its name, the nodes' revisions, the authorities' dates, and links."""

import datetime as dt
import json
import re
from dataclasses import replace

import yaml

from messaging.components import KafkaPlatform, Stream
from messaging.components.plan import platform
from messaging.components.runtime import deployed
from messaging.security import certificates
from messaging.streams.model import Catalogue
from tests.fakes.pulumi_stack import PulumiStack


def prometheus_files(settings):
    return platform.plan(settings, Catalogue(streams=())).containers_of("monitoring")[0].files


def written_file(name, **args):
    stack = PulumiStack()
    stack.up(lambda: KafkaPlatform("shop", environment="dev", monitoring={"enabled": True}, **args))
    written = (deployed.revealed(item["outputs"]).get("files", {}) for item in stack.state.values())
    return next(files[name] for files in written if name in files)


def test_each_command_in_an_alert_names_the_stack_before_a_tools_own_options(prod):
    files = prometheus_files(replace(prod, owner=replace(prod.owner, stack="plant")))
    groups = yaml.safe_load(files["/etc/prometheus/rules/alerts.yaml"])["groups"]
    alerts = [rule for group in groups for rule in group["rules"] if "alert" in rule]
    actions = " ".join(alert["annotations"]["action"] for alert in alerts)

    commands = re.findall(r"`((?:messaging|pulumi) [^`]+)`", actions)

    assert any(" -- " in command for command in commands)
    assert [line for line in commands if not line.partition(" -- ")[0].endswith(" --stack plant")] == []


def test_only_the_alerts_of_a_recovered_platform_name_its_cluster(prod):
    for recovered_id in ("", "new"):
        files = prometheus_files(replace(prod, owner=replace(prod.owner, recovered_id=recovered_id)))
        labels = yaml.safe_load(files["/etc/prometheus/prometheus.yml"])["global"]["external_labels"]
        assert labels.get("cluster_id") == (recovered_id or None)


def test_only_production_has_alerts_on_min_isr_and_replicas(prod, dev):
    for settings in (prod, replace(dev, monitoring=prod.monitoring, images=prod.images)):
        rules = prometheus_files(settings)["/etc/prometheus/rules/alerts.yaml"]
        assert ("TopicMinIsrTooLow" in rules) == ("TopicTooFewReplicas" in rules) == (settings is prod)


def test_in_an_existing_cluster_the_canary_measures_the_streams_of_a_users_program(recording_engine, project):
    def program():
        kafka = {"brokers": "kafka.example.org:9092", "encrypted": False, "cluster_id": "id"}
        settings = {"kafka": kafka, "monitoring": {"enabled": True}, "ui": {"product": "console"}}
        shop = KafkaPlatform("shop", environment="prod", **settings)
        Stream("orders", platform=shop, owner="shop", purpose="Sales.")

    stack = PulumiStack()
    stack.up(program)

    (canary,) = (item for urn, item in stack.state.items() if urn.endswith("canary-container"))
    (file,) = deployed.revealed(canary["outputs"])["uploads"]
    assert json.loads(file["content"])["topics"] == ["orders"]


def test_only_the_built_prometheus_redirects_to_its_classic_pages(prod):
    for source in ("local", "registry"):
        files = prometheus_files(replace(prod, images=replace(prod.images, source=source)))
        assert any("/classic" in text for text in files.values()) == (source == "local")


def test_a_nodes_revision_changes_only_with_its_container(recording_engine, project):
    before = written_file("/etc/nodes.prom")

    assert 'messaging_node_revision{node="shop-kafka-dev"}' in before
    assert written_file("/etc/nodes.prom", ui={"memory": "2g"}) == before
    assert written_file("/etc/nodes.prom", cluster={"heap": "300m"}) != before


def test_the_expiry_of_each_authority_is_exported(recording_engine, project):
    metrics = written_file("authorities.prom", security={"profile": "tls", "authorities": ["a", "b"]})

    assert re.findall(r'authority_end_seconds\{authority="(\w+)"\} \d+', metrics) == ["a", "b", "own"]


def test_only_the_authority_that_signs_a_given_certificate_counts():
    signer = certificates.authority("signer", 200)
    unrelated = certificates.authority("unrelated", 5)
    issued = certificates.issue(signer, "kafka", ["localhost"], 30)

    end = certificates.issuers_expire(
        issued.key + issued.certificate, unrelated.certificate + signer.certificate
    )

    assert end == certificates.expires(signer.certificate)
    assert certificates.issuers_expire(issued.certificate, "").year == dt.MAXYEAR


def test_no_alert_has_a_groups_name_as_it_is(prod):
    groups = yaml.safe_load(prometheus_files(prod)["/etc/prometheus/rules/alerts.yaml"])["groups"]
    alerts = [rule for group in groups for rule in group["rules"] if "consumergroup" in rule["expr"]]
    alerts = [rule for rule in alerts if "alert" in rule]

    assert {"consumergroup" in rule["labels"] for rule in alerts} == {True}
    assert [rule["alert"] for rule in alerts if re.search(r"{{ *\$labels.consumergroup", str(rule))] == []
