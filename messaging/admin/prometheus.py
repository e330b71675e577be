"""Asks the platform's Prometheus for firing alerts and for the results of queries."""

import json
from collections.abc import Mapping
from operator import itemgetter
from typing import Any

import requests

from messaging.admin.dead_letters import stream_of
from messaging.admin.timed_reads import Deadline, ReadError
from messaging.security.credentials import Login
from messaging.security.http import session

_ANNOTATIONS = ("summary", "action", "runbook", "runbook_url")
_WATCHDOG = "Watchdog"
"""This alert always fires."""


class Prometheus:
    """A Prometheus server, read only. Methods are thread-safe and raise ReadError."""

    def __init__(self, url: str, login: Login | None = None, user: tuple[str, str] | None = None) -> None:
        self._url = url.rstrip("/")
        self._session = session(login)
        self._session.auth = user

    def alerts(self, deadline: Deadline) -> list[dict[str, Any]]:
        """Return firing alerts with their summary and what to do, the most severe first."""
        firing = [
            alert for alert in self._get("alerts", {}, deadline)["alerts"] if alert["state"] == "firing"
        ]
        if not any(alert["labels"]["alertname"] == _WATCHDOG for alert in firing):
            raise ReadError(
                "Prometheus evaluates no alert rules, or has just started: look again in a minute"
            )
        alerts = [
            {
                "name": alert["labels"]["alertname"],
                "severity": alert["labels"].get("severity", ""),
                "since": alert["activeAt"][:19].replace("T", " "),
                **{name: alert["annotations"].get(name, "") for name in _ANNOTATIONS},
                **_subjects(alert["labels"]),
            }
            for alert in firing
            if alert["labels"]["alertname"] != _WATCHDOG
        ]
        alerts.sort(key=itemgetter("since", "summary"))
        return sorted(alerts, key=lambda alert: alert["severity"] != "critical")

    def now(self, query: str, deadline: Deadline) -> list[Any]:
        """Return the current series of a query, each with its labels as ``metric`` and its ``value``."""
        return list(self._get("query", {"query": query}, deadline)["result"])

    def since(self, query: str, start: float, end: float, step: float, deadline: Deadline) -> list[Any]:
        """Return the series of a query between two times, each with its ``values``."""
        parameters = {"query": query, "start": start, "end": end, "step": step}
        return list(self._get("query_range", parameters, deadline)["result"])

    def _get(self, endpoint: str, parameters: Mapping[str, object], deadline: Deadline) -> Any:
        try:
            answer = self._session.get(
                f"{self._url}/api/v1/{endpoint}",
                params={name: str(value) for name, value in parameters.items()},
                timeout=deadline.left() or 0.001,
            )
            content = answer.json()
        except requests.RequestException:
            raise ReadError(f"Prometheus at {self._url} does not answer") from None
        if content.get("status") != "success":
            raise ReadError(f"Prometheus refuses: {content.get('error', answer.status_code)}")
        return content["data"]


def _subjects(labels: Mapping[str, str]) -> dict[str, Any]:
    """Return the group, the topic and the dead letter queue that an alert is about; None for each other."""
    try:
        # The rules escape a group's name as Go does, which is JSON's way except for rare control characters.
        group = json.loads(f'"{labels.get("consumergroup", "")}"')
    except ValueError:
        group = None
    topic = labels.get("topic")
    owner = stream_of(topic) if topic else None
    queue = {"stream": owner[0], "error_class": owner[1]} if owner else None
    return {"group": group or None, "topic": topic, "queue": queue}
