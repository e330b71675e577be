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
from messaging.cluster.findings import Finding, Severity
from messaging.errors import MessagingError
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
from messaging.texts.spellings import rounded_duration
from messaging.texts.text import visible

_UNCHECKED_SECONDS = 60
_NOTABLE_SHARE = 0.01
"""A topic that has grown by less of the disk's size does not fill it."""
_LARGEST_WRITER = (
    "topk(1, sum by (user, client_id) (sum_over_time(kafka_server_client_produce_bytes_per_second[{}s])))"
)
_WRITING_SECONDS = 3600
"""How long before the topic's growth was measured a client's writes count."""
_RUNBOOK = "docs/runbooks/disks.md#a-disk-is-full"
_finding = partial(Finding, subject="disk guard")


def ask(stack: Stack, container: DockerObject) -> dict[str, Any]:
    """Returns the guard's status. If a topic may fill a disk, ``writer`` has the client that wrote most."""
    try:
        status = dict(json.loads(page(stack, container, "/status")))
    except ValueError:
        raise MessagingError("it serves no status") from None
    # The guard does not see the disk of a broker that has stopped, however full it is.
    is_wanted = _has_grown_much(status) or not status["disks"]
    age = (status["growing"] or {}).get("ageSeconds", status["uncheckedSeconds"])
    return status | {"writer": _largest_writer(stack, _WRITING_SECONDS + age) if is_wanted else None}


def _largest_writer(stack: Stack, seconds: int) -> dict[str, str] | None:
    """Asks Prometheus: the brokers forget a client's rate seconds after it was held back."""
    outputs = states.of(stack.resources).outputs
    if address := operator_url("prometheusUrl", outputs):
        with suppress(ReadError):
            prometheus = Prometheus(address, Login.of(outputs.get("operators")))
            for series in prometheus.now(_LARGEST_WRITER.format(seconds), Deadline(ANSWER_SECONDS)):
                labels = series["metric"]
                return {"user": unquote(labels.get("user", "")), "clientId": labels.get("client_id", "")}
    return None


def summary(status: Mapping[str, Any] | NoAnswer) -> str:
    """Returns the guard's line of the health summary."""
    if isinstance(status, NoAnswer) or not status["disks"]:
        return "disk guard: unknown"
    if status["problem"]:
        return f"disk guard: has not checked the disks for {status['uncheckedSeconds']} s"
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
    stopped = [node for node, seen in sorted(answers.containers.items()) if seen.container.is_out_of_disk]
    if stopped and (status["problem"] or not status["holds"]):
        yield _after_the_stop(status, stopped[0], answers)
        return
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


def _has_grown_much(status: Mapping[str, Any]) -> bool:
    if not (status["growing"] and status["disks"]):
        return bool(status["growing"])
    disk = _fullest(status)
    return bool(status["growing"]["bytes"] >= min(_NOTABLE_SHARE * disk["bytes"], disk["neededBytes"] / 10))


def _culprits(status: Mapping[str, Any]) -> str:
    """Names the topic that fills the disk, and the largest writer; empty if something else fills it."""
    if not _has_grown_much(status):
        return ""
    growing = status["growing"]
    period = rounded_duration(growing["seconds"])
    topic = f"the topic {growing['topic']} has grown by {formats.size(growing['bytes'])} in {period}"
    return f"{topic}, and {_writer(status)}"


def _writer(status: Mapping[str, Any]) -> str:
    if not (writer := status["writer"]):
        return "no Prometheus says who wrote most"
    user = writer["user"] and writer["user"] != "ANONYMOUS" and f"the user {visible(writer['user'])}"
    client = writer["clientId"] and f"the client id {visible(writer['clientId'])}"
    return f"{' with '.join(filter(None, (user, client))) or 'a client without an id'} wrote most"


def _after_the_stop(status: Mapping[str, Any], node: str, answers: Answers) -> Finding:
    """Names what has filled a node's disk. A guard that has started since knows no growth."""
    first = "Stop that writer before Kafka starts again. Then"
    if not (culprits := _culprits(status)):
        first = "Look for what else fills it. Then"
        culprits = "no topic is known to have grown much"
        if folder := answers.folders.get(node):
            for topic, size in folder.topic_bytes.most_common(1):
                culprits += f"; the largest is {topic}, with {formats.size(size)}"
        if status["writer"]:
            culprits += f", and {_writer(status)}"
    return _finding(
        kind="disk-guard-filling",
        cause=f"Kafka has stopped for the disk of {node}: {culprits}",
        advice=f"{first} free space, or let Kafka start on its reserve to delete messages: see {_RUNBOOK}",
    )
