"""Builds the configuration files of Prometheus, Alertmanager and Grafana.

Scrape jobs, alerts and dashboards are in ``monitoring/``. A stack's settings are added as data, never as text
in a query or template. The exceptions are the manual's address and the stack's name, which have no braces.
"""

import json
import re
import zlib
from collections.abc import Iterable, Mapping, Sequence
from functools import cache
from types import MappingProxyType
from typing import Any

import yaml

import messaging
from messaging.cluster.findings import with_stack
from messaging.components.plan import manual
from messaging.config.keys import ALL, CRITICAL, EMAIL, PAGERDUTY, SLACK, WATCHDOG, WEBHOOK
from messaging.config.monitoring_settings import MonitoringSettings, Receiver
from messaging.config.settings import Settings
from messaging.security.credentials import FOLDER, OWN_FILE, OWN_TRUST_FILE

DATA = messaging.DATA / "monitoring"
DASHBOARDS = "/etc/dashboards"
KAFKA_TARGETS = "/etc/prometheus/kafka-targets.json"
"""Prometheus rereads this file, so it keeps running when the number of brokers changes."""
DISKS = "/disks"
"""Where a node exporter has the data folders of its host."""
TEXTFILES = "/etc"
"""A folder of each node exporter's image. The exporter reads only the files that end in ``.prom``."""
_OF_FOLDER = f"{DISKS}(/.+)/[^/]+"
_AS_DATA_DISK = (
    {"source_labels": ["mountpoint"], "regex": _OF_FOLDER, "target_label": "folder"},
    {
        "source_labels": ["mountpoint"],
        "regex": _OF_FOLDER,
        "target_label": "mountpoint",
        "replacement": "/etc/hosts",
    },
)
"""Gives a data folder's disk the mount point by which the alert and the dashboard find Docker's disk."""
_MATCHERS = {
    ALL: 'severity=~"critical|warning"',
    CRITICAL: 'severity="critical"',
    WATCHDOG: 'alertname="Watchdog"',
}
TLS = {
    "ca_file": f"{FOLDER}/{OWN_TRUST_FILE}",
    "cert_file": f"{FOLDER}/{OWN_FILE}",
    "key_file": f"{FOLDER}/{OWN_FILE}",
}
_HEARTBEAT = {"group_wait": "0s", "group_interval": "1m", "repeat_interval": "5m"}
_OF_OWN_BROKERS = re.compile(
    r'kafka_(controller|log|network|server)_|jmx_|jvm_|\bprocess_|job="kafka"|node_|haproxy_|'
    r"messaging_(certificate|disk_guard)"
)
"""Matches metrics that exist only if the stack runs its own brokers."""
_OF_OWN_MQTT_BROKER = re.compile("rabbitmq_")
_OF_LOAD_BALANCER = re.compile("haproxy_")
_FOR_SLACK = 'reReplaceAll "&" "&amp;" | reReplaceAll "<" "&lt;" | reReplaceAll ">" "&gt;"'
"""Slack takes text in angle brackets for a link or a mention."""
_SLACK_TEXT = (
    '{{ range .Alerts }}{{ .Annotations.summary | reReplaceAll "`" "\'" | ' + _FOR_SLACK + " }}. "
    "{{ .Annotations.action | " + _FOR_SLACK + " }}\n{{ end }}"
    "{{ with .CommonAnnotations.runbook_url }}<{{ . }}|Runbook>{{ end }}"
)
"""A summary can have a group's name, whose backticks would look like a command of ours."""
_SLACK_TITLE = "[{{ .Status | toUpper }}] {{ .CommonLabels.alertname }} ({{ .CommonLabels.platform }})"
"""Alertmanager's own title has all labels, without escapes."""
_PAGERDUTY_LINK = {"href": "{{ or .CommonAnnotations.runbook_url .ExternalURL }}", "text": "Runbook"}
"""A link needs an address, also for an alert that somebody has added without a runbook."""


def dashboards(settings: Settings) -> dict[str, str]:
    """Returns the dashboards, by path in the container.

    Dashboards of services that do not run are left out, and so are panels of brokers that others run.
    """
    runs = {"backup": settings.backup, "canary": settings.has_canary, "devices": settings.mqtt}
    files = [file for file in sorted((DATA / "dashboards").glob("*.json")) if runs.get(file.stem, True)]
    texts = {f"{DASHBOARDS}/{file.name}": file.read_text(encoding="utf-8") for file in files}
    absent = [_OF_OWN_BROKERS] if settings.existing else []
    if settings.mqtt and settings.mqtt.url:
        absent.append(_OF_OWN_MQTT_BROKER)
    if settings.load_balancer is None:
        absent.append(_OF_LOAD_BALANCER)
    if not absent:
        return texts
    boards = {path: json.loads(text) for path, text in texts.items()}
    for board in boards.values():
        board["panels"] = [
            panel
            for panel in board["panels"]
            if not any(
                metrics.search(target["expr"]) for target in panel.get("targets", ()) for metrics in absent
            )
        ]
    return {path: json.dumps(board) for path, board in boards.items() if board["panels"]}


@cache
def alerts(
    manual_url: str, stack: str, *, are_own: bool = True, has_bridge: bool = False, is_durable: bool = False
) -> str:
    """Returns the alert rules, with commands for ``stack`` and links to the runbooks at ``manual_url``.

    For an existing cluster, the rules that need broker metrics are left out.
    """
    applies = {"bridge": has_bridge, "mqtt": has_bridge, "durability": is_durable}
    groups = [group for group in _read("alerts.yaml")["groups"] if applies.get(group["name"], True)]
    for group in groups:
        if not are_own:
            group["rules"] = [rule for rule in group["rules"] if not _OF_OWN_BROKERS.search(rule["expr"])]
        for rule in group["rules"]:
            annotations = rule.get("annotations", {})
            if "action" in annotations:
                annotations["action"] = with_stack(annotations["action"], stack)
            if (runbook := annotations.get("runbook", "")).startswith("docs/"):
                annotations.setdefault("runbook_url", f"{manual_url}/{manual.html_path(runbook)}")
    return _dumped({"groups": [group for group in groups if group["rules"]]})


def prometheus(
    platform: str,
    targets: Mapping[str, Sequence[str]],
    topics: Sequence[str] = (),
    *,
    elsewhere: Mapping[str, str] = MappingProxyType({}),
    is_secure: bool = False,
    has_folders: bool = False,
    recovered_id: str = "",
    logins: Mapping[str, Mapping[str, object]] = MappingProxyType({}),
) -> str:
    """Returns Prometheus' configuration. ``targets`` are addresses by job name.

    ``topics`` limits offsets and lag to these topics. ``elsewhere`` maps containers on other hosts to the
    address of that host's load balancer, through which they are scraped. ``recovered_id`` tells the alerts
    of a recovered platform from those of its old site. ``logins`` are further settings by job.
    """
    config = _read("prometheus.yaml")
    config["global"]["external_labels"] = {"platform": platform}
    if recovered_id:
        config["global"]["external_labels"]["cluster_id"] = recovered_id
    config["alerting"]["alertmanagers"] = [{"static_configs": [{"targets": targets["alertmanager"]}]}]
    config["alerting"]["alertmanagers"][0] |= logins.get("alertmanager", {})
    known = {job["job_name"]: job for job in config["scrape_configs"]}
    if topics:
        # The empty name matches metrics without a topic.
        names = "|".join(["", *(re.escape(topic) for topic in sorted(topics))])
        topic_filter = {"source_labels": ["topic"], "regex": names, "action": "keep"}
        known["offsets"]["metric_relabel_configs"].append(topic_filter)
    if has_folders:
        known["host"]["metric_relabel_configs"] = list(_AS_DATA_DISK)
    jobs = [*known, *(name for name in targets if name not in known)]
    config["scrape_configs"] = [known.get(name, {"job_name": name}) for name in jobs if targets.get(name)]
    for job in config["scrape_configs"]:
        addresses = targets[job["job_name"]]
        job.update(logins.get(job["job_name"], {}))
        if job["job_name"] == "kafka":
            job["file_sd_configs"] = [{"files": [KAFKA_TARGETS], "refresh_interval": "15s"}]
        else:
            job["static_configs"] = [
                _target(address, elsewhere, is_secure=is_secure) for address in addresses
            ]
        if is_secure and any(address.partition(":")[0] in elsewhere for address in addresses):
            job["tls_config"] = TLS
    return _dumped(config)


def kafka_targets(
    addresses: Sequence[str], elsewhere: Mapping[str, str], *, is_secure: bool
) -> dict[str, str]:
    """Returns the file with the Kafka nodes to scrape, by its path; nothing if there are none."""
    targets = [_target(address, elsewhere, is_secure=is_secure) for address in addresses]
    return {KAFKA_TARGETS: json.dumps(targets)} if targets else {}


def _target(address: str, elsewhere: Mapping[str, str], *, is_secure: bool) -> dict[str, Any]:
    name = address.partition(":")[0]
    if name not in elsewhere:
        return {"targets": [address], "labels": {"instance": name}}
    route = {"__scheme__": "https" if is_secure else "http", "__metrics_path__": f"/metrics/{name}"}
    return {"targets": [elsewhere[name]], "labels": {"instance": name, **route}}


def declared_topics(topics: Iterable[str]) -> dict[str, str]:
    """Returns the file by which a node exporter tells Prometheus the stack's topics, by its path."""
    lines = [f'messaging_topic_declared{{topic="{topic}"}} 1' for topic in sorted(topics)]
    return {f"{TEXTFILES}/topics.prom": "\n".join(["# TYPE messaging_topic_declared gauge", *lines, ""])}


def node_revisions(fingerprints: Mapping[str, str]) -> dict[str, str]:
    """Returns the file with a number for each Kafka node that changes when an update replaces the node."""
    lines = [
        f'messaging_node_revision{{node="{node}"}} {zlib.crc32(fingerprint.encode())}'
        for node, fingerprint in sorted(fingerprints.items())
    ]
    return {f"{TEXTFILES}/nodes.prom": "\n".join(["# TYPE messaging_node_revision gauge", *lines, ""])}


def classic_redirect() -> dict[str, str]:
    """Returns the page that leads the links of notifications to the pages of Debian's Prometheus, by path."""
    return {"/usr/share/prometheus/web/no-ui/index.html": (DATA / "classic.html").read_text(encoding="utf-8")}


def limits(monitoring: MonitoringSettings) -> str:
    """Returns the stack's alert thresholds as recording rules, which the alerts compare with."""
    limits = {"lag_seconds": monitoring.lag_seconds, "free_disk_percent": monitoring.free_disk_percent}
    rules = [{"record": f"limit:{name}", "expr": f"vector({value})"} for name, value in limits.items()]
    return _dumped({"groups": [{"name": "limits", "rules": rules}]})


def alertmanager(receivers: Sequence[Receiver]) -> str:
    """Returns Alertmanager's configuration for these receivers."""
    config = _read("alertmanager.yaml")
    for receiver in receivers:
        route = {"receiver": receiver.name, "matchers": [_MATCHERS[receiver.alerts]], "continue": True}
        config["route"]["routes"].append(route | (_HEARTBEAT if receiver.alerts == WATCHDOG else {}))
        config["receivers"].append(
            {"name": receiver.name, f"{receiver.kind}_configs": [_receiver_config(receiver)]}
        )
    return _dumped(config)


def _receiver_config(receiver: Receiver) -> dict[str, Any]:
    file = secret_file(receiver)
    email = receiver.email
    if receiver.kind == EMAIL:
        config = {"to": email["to"], "from": email["from"], "smarthost": email["server"]}
        if "user" in email:
            config |= {"auth_username": email["user"], "auth_password_file": file}
        return config
    by_kind: dict[str, dict[str, Any]] = {
        WEBHOOK: {"url_file": file},
        SLACK: {"api_url_file": file, "title": _SLACK_TITLE, "fallback": _SLACK_TITLE, "text": _SLACK_TEXT},
        PAGERDUTY: {"routing_key_file": file, "links": [dict(_PAGERDUTY_LINK)]},
    }
    return by_kind[receiver.kind]


def secret_file(receiver: Receiver) -> str:
    """Returns the path of a receiver's secret in Alertmanager's container."""
    return f"/etc/alertmanager/secrets/{receiver.name}"


def grafana(prometheus: str, login: Mapping[str, object]) -> dict[str, str]:
    """Returns Grafana's provisioning files, by path in the container."""
    source = {"name": "Prometheus", "type": "prometheus", "uid": "prometheus", "url": prometheus, **login}
    boards = {"name": "platform", "type": "file", "options": {"path": DASHBOARDS}}
    folder = "/etc/grafana/provisioning"
    return {
        f"{folder}/datasources/platform.yaml": _dumped(
            {"apiVersion": 1, "datasources": [{**source, "access": "proxy", "isDefault": True}]}
        ),
        f"{folder}/dashboards/platform.yaml": _dumped({"apiVersion": 1, "providers": [boards]}),
    }


def _read(name: str) -> dict[str, Any]:
    read: dict[str, Any] = yaml.safe_load((DATA / name).read_text(encoding="utf-8"))
    return read


def _dumped(content: Mapping[str, Any]) -> str:
    return yaml.safe_dump(content, sort_keys=False)
