"""The files that Prometheus, Alertmanager and Grafana read. Pure.

What they look at and when they alert is data in ``monitoring/``. What a stack chooses is added here, always
as data, never as text in a language of theirs.
"""

import json
import re
from collections.abc import Mapping, Sequence
from types import MappingProxyType
from typing import Any

import yaml

import messaging
from messaging.config.keys import ALL, CRITICAL, EMAIL, PAGERDUTY, SLACK, WATCHDOG, WEBHOOK
from messaging.config.monitoring_settings import Monitoring, Receiver
from messaging.security.credentials import FOLDER, OWN_FILE, OWN_TRUST_FILE

DATA = messaging.DATA / "monitoring"
DASHBOARDS = "/etc/dashboards"
_MATCHERS = {
    ALL: 'severity=~"critical|warning"',
    CRITICAL: 'severity="critical"',
    WATCHDOG: 'alertname="Watchdog"',
}
_TLS = {
    "ca_file": f"{FOLDER}/{OWN_TRUST_FILE}",
    "cert_file": f"{FOLDER}/{OWN_FILE}",
    "key_file": f"{FOLDER}/{OWN_FILE}",
}
_HEARTBEAT = {"group_wait": "0s", "group_interval": "1m", "repeat_interval": "5m"}
_OF_OWN_BROKERS = re.compile(
    r'kafka_(controller|log|network|server)_|jmx_|jvm_|process_|job="kafka"|node_|haproxy_|messaging_certificate'
)
"""Metrics that only a stack's own brokers, their host and their services have."""
_TOLD = "{{ range .Alerts }}{{ .Annotations.summary }}. {{ .Annotations.action }}\n{{ end }}"


def dashboards(*, are_own: bool = True) -> dict[str, str]:
    """All dashboards, by the paths that they get in a container.

    Where the brokers are not the stack's own, panels are left out that would have no data.
    """
    files = sorted((DATA / "dashboards").glob("*.json"))
    texts = {f"{DASHBOARDS}/{file.name}": file.read_text(encoding="utf-8") for file in files}
    if are_own:
        return texts
    boards = {path: json.loads(text) for path, text in texts.items()}
    for board in boards.values():
        board["panels"] = [
            panel
            for panel in board["panels"]
            if not any(_OF_OWN_BROKERS.search(target["expr"]) for target in panel.get("targets", ()))
        ]
    return {path: json.dumps(board) for path, board in boards.items() if board["panels"]}


def alerts(*, are_own: bool = True) -> str:
    """All alerts; where the brokers are not the stack's own, those that other metrics suffice for."""
    if are_own:
        return (DATA / "alerts.yaml").read_text(encoding="utf-8")
    rules = _read("alerts.yaml")
    for group in rules["groups"]:
        group["rules"] = [rule for rule in group["rules"] if not _OF_OWN_BROKERS.search(rule["expr"])]
    return _dumped({"groups": [group for group in rules["groups"] if group["rules"]]})


def prometheus(
    platform: str,
    targets: Mapping[str, Sequence[str]],
    topics: Sequence[str] = (),
    *,
    elsewhere: Mapping[str, str] = MappingProxyType({}),
    is_secure: bool = False,
) -> str:
    """Prometheus' configuration, with what it asks by the names of its jobs.

    With ``topics``, it keeps offsets and lag of these alone: a cluster may have others, of other teams.
    Containers ``elsewhere`` are asked by way of their host's load balancer, whose address is there by name.
    """
    config = _read("prometheus.yaml")
    config["global"]["external_labels"] = {"platform": platform}
    config["alerting"]["alertmanagers"] = [{"static_configs": [{"targets": targets["alertmanager"]}]}]
    known = {job["job_name"]: job for job in config["scrape_configs"]}
    if topics:
        # Empty for what is not about a topic.
        names = "|".join(["", *(re.escape(topic) for topic in sorted(topics))])
        kept = {"source_labels": ["topic"], "regex": names, "action": "keep"}
        known["offsets"]["metric_relabel_configs"].append(kept)
    jobs = [*known, *(name for name in targets if name not in known)]
    config["scrape_configs"] = [known.get(name, {"job_name": name}) for name in jobs if targets.get(name)]
    for job in config["scrape_configs"]:
        addresses = targets[job["job_name"]]
        job["static_configs"] = [
            _target(address, elsewhere, scheme="https" if is_secure else "http") for address in addresses
        ]
        if is_secure and any(address.partition(":")[0] in elsewhere for address in addresses):
            job["tls_config"] = _TLS
    return _dumped(config)


def _target(address: str, elsewhere: Mapping[str, str], *, scheme: str) -> dict[str, Any]:
    name = address.partition(":")[0]
    if name not in elsewhere:
        return {"targets": [address], "labels": {"instance": name}}
    way = {"__scheme__": scheme, "__metrics_path__": f"/metrics/{name}"}
    return {"targets": [elsewhere[name]], "labels": {"instance": name, **way}}


def limits(chosen: Monitoring) -> str:
    """What a stack chooses about alerts, as series that its rules compare with."""
    limits = {"lag_seconds": chosen.lag_seconds, "free_disk_percent": chosen.free_disk_percent}
    rules = [{"record": f"limit:{name}", "expr": f"vector({value})"} for name, value in limits.items()]
    return _dumped({"groups": [{"name": "limits", "rules": rules}]})


def alertmanager(receivers: Sequence[Receiver]) -> str:
    """Alertmanager's configuration, which tells these receivers."""
    config = _read("alertmanager.yaml")
    for receiver in receivers:
        route = {"receiver": receiver.name, "matchers": [_MATCHERS[receiver.alerts]], "continue": True}
        config["route"]["routes"].append(route | (_HEARTBEAT if receiver.alerts == WATCHDOG else {}))
        config["receivers"].append({"name": receiver.name, f"{receiver.kind}_configs": [_way(receiver)]})
    return _dumped(config)


def _way(receiver: Receiver) -> dict[str, Any]:
    file, email = secret_file(receiver), receiver.email
    if receiver.kind == EMAIL:
        way = {"to": email["to"], "from": email["from"], "smarthost": email["server"]}
        if "user" in email:
            way |= {"auth_username": email["user"], "auth_password_file": file}
        return way
    return {
        WEBHOOK: {"url_file": file},
        SLACK: {"api_url_file": file, "text": _TOLD},
        PAGERDUTY: {"routing_key_file": file},
    }[receiver.kind]


def secret_file(receiver: Receiver) -> str:
    """Where Alertmanager finds a receiver's secret."""
    return f"/etc/alertmanager/secrets/{receiver.name}"


def grafana(prometheus: str) -> dict[str, str]:
    """What Grafana shows, by the paths that the files get in its container."""
    source = {"name": "Prometheus", "type": "prometheus", "uid": "prometheus", "url": prometheus}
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
