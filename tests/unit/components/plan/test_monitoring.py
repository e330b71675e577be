"""Tests the plan of the monitoring containers."""

import re
from dataclasses import replace
from pathlib import Path

import pytest
import yaml

from messaging.components.plan import monitoring_files, platform
from messaging.components.plan.blueprint import arguments
from messaging.config.monitoring_settings import Receiver
from messaging.streams.model import Catalogue
from tests.support.harness import ROOT

HOSTILE = 'x"}} {{ .Env }}\n- evil: true'


def planned(settings):
    plan = platform.plan(settings, Catalogue(streams=()))
    return plan, {blueprint.name: blueprint for blueprint in plan.containers}


def with_public_images(settings, ui):
    """The containers of a platform whose images come from registries."""
    roles = ("prometheus", "alertmanager", "nodeExporter", "kafkaExporter", "grafana")
    images = replace(settings.images, source="registry", monitoring={role: f"i/{role}:1" for role in roles})
    return planned(replace(settings, images=images, ui_product=ui))[1]


def receiver(kind, **more):
    given = {"name": kind, "kind": kind, "alerts": "all", "email": {}, "secret": HOSTILE}
    return Receiver(**(given | more))


def test_prometheus_scrapes_every_node_and_service(prod):
    _, containers = planned(prod)

    files = containers["prometheus"].files
    jobs = yaml.safe_load(files["/etc/prometheus/prometheus.yml"])["scrape_configs"]
    groups = {job["job_name"]: job.get("static_configs") for job in jobs}
    (file,) = jobs[0]["file_sd_configs"][0]["files"]
    groups["kafka"] = yaml.safe_load(containers["prometheus"].live_files[file])
    targets = {job: [group["targets"][0] for group in listed] for job, listed in groups.items()}
    assert targets == {
        "kafka": ["kafka-1:9404", "kafka-2:9404", "kafka-3:9404"],
        "offsets": ["kafka-ui:8080"],
        "load-balancer": ["kafka-lb:8404"],
        "host": ["node-exporter:9100"],
        "alertmanager": ["alertmanager:6666"],
        "canary": ["kafka-canary:8080"],
        "disk-guard": ["kafka-disk-guard:8080"],
    }


def test_enabling_monitoring_replaces_only_the_console(prod):
    plan, on = planned(prod)
    _, off = planned(replace(prod, monitoring=None, has_canary=False))

    changed = {name for name in off if arguments(off[name], prod.owner) != arguments(on[name], prod.owner)}
    assert changed == {"kafka-ui"}
    added = (*plan.containers_of("monitoring"), *plan.containers_of("canary"))
    assert on.keys() - off.keys() == {blueprint.name for blueprint in added}


@pytest.mark.parametrize("source", ["kafka-ui", "console"])
def test_public_images_add_grafana_and_without_the_console_the_lag_exporter(prod, source):
    containers = with_public_images(prod, source)

    assert "grafana" in containers
    assert ("kafka-exporter" in containers) == (source == "kafka-ui")
    page = containers["kafka-ui-server" if source == "kafka-ui" else "kafka-ui"]
    assert containers["grafana"].files.keys() >= page.files.keys()


@pytest.fixture
def public(prod):
    return with_public_images(prod, "kafka-ui")


def test_grafana_has_its_internet_requests_disabled(public):
    environment = public["grafana"].environment
    unwanted = {
        "GF_ANALYTICS_REPORTING_ENABLED": "false",
        "GF_ANALYTICS_CHECK_FOR_UPDATES": "false",
        "GF_ANALYTICS_CHECK_FOR_PLUGIN_UPDATES": "false",
        "GF_NEWS_NEWS_FEED_ENABLED": "false",
        "GF_PLUGINS_PREINSTALL_DISABLED": "true",
        "GF_PLUGINS_PUBLIC_KEY_RETRIEVAL_DISABLED": "true",
    }
    assert unwanted.items() <= environment.items()


def test_grafana_has_at_least_512_mib(public):
    assert public["grafana"].memory_mib >= 512


def test_lag_exporter_runs_with_concurrent_scrapes(public):
    # Without this flag, version 1.9.0 drops the last metric of a shared scrape: one group's lag.
    assert "--concurrent.enable" in public["kafka-exporter"].command


def test_receiver_settings_are_escaped_and_their_secrets_stay_in_files(prod):
    email = {"to": HOSTILE, "from": "a@example.org", "server": "mail:587", "user": HOSTILE}
    receivers = (receiver("webhook"), receiver("slack", alerts="watchdog"), receiver("email", email=email))
    settings = replace(prod, monitoring=replace(prod.monitoring, receivers=receivers))
    _, containers = planned(settings)

    blueprint = containers["alertmanager"]
    config = yaml.safe_load(blueprint.files["/etc/alertmanager/alertmanager.yml"])
    assert [entry["name"] for entry in config["receivers"]] == ["nobody", "webhook", "slack", "email"]
    assert config["receivers"][-1]["email_configs"][0]["auth_username"] == HOSTILE
    assert config["receivers"][1]["webhook_configs"] == [{"url_file": "/etc/alertmanager/secrets/webhook"}]
    assert set(blueprint.secret_files.values()) == {HOSTILE}
    other = replace(blueprint, secret_files={})
    assert arguments(blueprint, prod.owner) == arguments(other, prod.owner), (
        "a hash in a label would tell of it"
    )


def test_every_alert_has_a_summary_an_action_and_an_existing_runbook():
    groups = yaml.safe_load((ROOT / "monitoring" / "alerts.yaml").read_text())["groups"]
    for rule in (rule for group in groups for rule in group["rules"] if "alert" in rule):
        file, _, place = rule["annotations"]["runbook"].partition("#")
        titles = re.findall(r"^#+ (.+)$", Path(ROOT, file).read_text(), re.MULTILINE)
        anchors = {re.sub(r"[^\w\- ]", "", title.lower()).replace(" ", "-") for title in titles}
        assert place in anchors, rule["alert"]
        assert rule["annotations"].keys() == {"summary", "action", "runbook"}
        assert rule["labels"]["severity"] in {"critical", "warning", "none"}


def test_the_load_balancers_dashboard_is_offered_only_with_a_load_balancer(prod):
    board = f"{monitoring_files.DASHBOARDS}/services.json"

    assert board in monitoring_files.dashboards(prod)
    assert board not in monitoring_files.dashboards(replace(prod, load_balancer=None))
