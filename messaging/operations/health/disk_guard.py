"""Asks the disk guard whether it holds producers back, and names who fills a disk."""

import json
from collections.abc import Collection, Iterator, Mapping
from contextlib import suppress
from functools import partial
from typing import Any
from urllib.parse import unquote

from messaging.admin import formats
from messaging.admin.prometheus import Prometheus
from messaging.admin.timed_reads import Deadline, ReadError
from messaging.errors import MessagingError
from messaging.kafka.findings import Finding, Severity
from messaging.operations.health.answers import Answers
from messaging.operations.health.checks import ANSWER_SECONDS
from messaging.operations.health.questions import NoAnswer
from messaging.operations.health.service_pages import page
from messaging.operations.health.services import LEAST_FREE, unknown
from messaging.security.credentials import Login
from messaging.stack import Stack
from messaging.stack import state as states
from messaging.stack.state import DockerObject
from messaging.stack.state_file import operator_url
from messaging.texts.text import visible

_UNCHECKED_SECONDS = 60
_NOTABLE_SHARE = 0.01
"""A topic that has grown by less of the disk's size does not fill it."""
_LARGEST_WRITER = (
    "topk(1, sum by (user, client_id) (sum_over_time(kafka_server_client_produce_bytes_per_second[1h])))"
)
_RUNBOOK = "docs/runbooks.md#a-disk-is-full"
_finding = partial(Finding, subject="disk guard")


def ask(stack: Stack, container: DockerObject) -> dict[str, Any]:
    """Returns the guard's status. If a disk is nearly full, ``writer`` has the client that wrote most."""
    try:
        status = dict(json.loads(page(stack, container, "/status")))
    except ValueError:
        raise MessagingError("it serves no status") from None
    return status | {"writer": _largest_writer(stack) if _short_of_room(status) else None}


def _largest_writer(stack: Stack) -> dict[str, str] | None:
    """Asks Prometheus: the brokers forget a client's rate seconds after it was held back."""
    outputs = states.of(stack.resources).outputs
    if address := operator_url("prometheusUrl", outputs):
        with suppress(ReadError):
            prometheus = Prometheus(address, Login.of(outputs.get("operators")))
            for series in prometheus.now(_LARGEST_WRITER, Deadline(ANSWER_SECONDS)):
                labels = series["metric"]
                return {"user": unquote(labels.get("user", "")), "clientId": labels.get("client_id", "")}
    return None


def summary(status: Mapping[str, Any] | NoAnswer) -> str:
    """Returns the guard's line of the health summary."""
    if isinstance(status, NoAnswer) or not status["disks"]:
        return "disk guard: unknown"
    if status["holds"]:
        return "disk guard: holds producers back"
    return f"disk guard: holds producers back below {formats.size(_fullest(status)['neededBytes'])} free"


def plain(status: Mapping[str, Any] | NoAnswer) -> dict[str, Any]:
    """Returns the status for JSON."""
    return {"answers": False} if isinstance(status, NoAnswer) else {"answers": True, **status}


def judge(
    status: Mapping[str, Any] | NoAnswer, name: str, answers: Answers, at_fault: Collection[str]
) -> Iterator[Finding]:
    """Yields what the guard reports, unless its container is known to be `at_fault`."""
    if name in at_fault:
        return
    if isinstance(status, NoAnswer):
        yield unknown("the disk guard", status.reason)
        return
    if status["problem"] and status["uncheckedSeconds"] > _UNCHECKED_SECONDS and not at_fault:
        cause = f"the disk guard has not worked for {status['uncheckedSeconds']} s: {status['problem']}"
        advice = "Until it does, nothing holds producers back or lets them go on"
        yield _finding(kind="disk-guard-blind", cause=cause, advice=advice)
    if not _short_of_room(status):
        return
    culprits = _culprits(status)
    if status["holds"]:
        disk = _fullest(status)
        node = next((node.name for node in answers.nodes if node.id == disk["broker"]), "a broker")
        cause = (
            f"producers are held back, because the disk of {node} has {formats.size(disk['freeBytes'])} left"
        )
        steps = (
            "Stop that writer first, and then free" if culprits else "No topic has grown much of late. Free"
        )
        yield _finding(
            kind="disk-guard-holds",
            status=Severity.CRITICAL,
            cause=f"{cause}: {culprits}" if culprits else cause,
            advice=f"{steps} space or shorten a retention. Producers go on by themselves at "
            f"{formats.size(disk['neededBytes'])}: see {_RUNBOOK}",
        )
    elif culprits:
        advice = f"If that is not intended, stop the writer: see {_RUNBOOK}"
        yield _finding(kind="disk-guard-filling", cause=f"a disk is filling up: {culprits}", advice=advice)


def _fullest(status: Mapping[str, Any]) -> Mapping[str, int]:
    disks: list[Mapping[str, int]] = status["disks"]
    return min(disks, key=lambda disk: disk["freeBytes"] - disk["neededBytes"])


def _short_of_room(status: Mapping[str, Any]) -> bool:
    return any(status["holds"] or disk["freeBytes"] < LEAST_FREE * disk["bytes"] for disk in status["disks"])


def _culprits(status: Mapping[str, Any]) -> str:
    """Names the topic that fills the disk, and the largest writer; empty if something else fills it."""
    growing = status["growing"]
    disk = _fullest(status)
    if not growing or growing["bytes"] < min(_NOTABLE_SHARE * disk["bytes"], disk["neededBytes"] / 10):
        return ""
    minutes = max(1, round(growing["seconds"] / 60))
    topic = f"the topic {growing['topic']} has grown by {formats.size(growing['bytes'])} in {minutes} min"
    if not (writer := status["writer"]):
        return topic
    user = writer["user"] and writer["user"] != "ANONYMOUS" and f"the user {visible(writer['user'])}"
    client = writer["clientId"] and f"the client id {visible(writer['clientId'])}"
    return (
        f"{topic}, and {' with '.join(filter(None, (user, client))) or 'a client without an id'} wrote most"
    )
