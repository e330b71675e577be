"""Checks the parts around Kafka: disk, consumer lag, load balancer, certificates and monitoring."""

import csv
import re
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Any

import requests

from messaging import tokens
from messaging.admin import formats, groups
from messaging.admin.lookup import deadline
from messaging.admin.prometheus import Prometheus
from messaging.admin.timed_reads import Deadline, ReadError
from messaging.errors import MessagingError
from messaging.security.credentials import Login
from messaging.security.http import session
from messaging.stack import Stack
from messaging.stack.connection import Connection
from messaging.stack.containers import StackContainers
from messaging.stack.state_file import operator_url
from messaging.text import SHOWN

DATA_FOLDER = "/var/lib/kafka/data"
LEAST_FREE = 0.1
"""The share of a disk that must be free: a broker stops when its disk is full."""
_EXPIRY_DAYS = 14
_ANSWER_SECONDS = 5
_PROGRESS_GROUPS = ("messaging-replay.", "messaging-restore", "messaging-setting.")
"""Groups that only store the progress of replays and restores; they have no consumers."""
_UNSCRAPED = "max_over_time(up[2m]) == 0 and count_over_time(up[2m]) > 6"


@dataclass(frozen=True, slots=True)
class Finding:
    """The result of a check: its facts under its name in JSON, its problem, and a line for people."""

    name: str
    facts: Any
    problem: str = ""
    summary: str = ""


@dataclass(frozen=True, kw_only=True, slots=True)
class Target:
    """What the checks examine. An existing cluster has no containers and no operators' login."""

    stack: Stack
    outputs: Mapping[str, Any]
    connect: Callable[[], Connection]
    containers: StackContainers | None = None
    login: Login | None = None


def disk(target: Target) -> Finding | None:
    """Checks the disk of the brokers' data; of several hosts, the fullest."""
    if not (containers := target.containers):
        return None
    disks = {}
    for name, node in containers.nodes(broker=False).containers.items():
        host = containers.engine(name).host
        if node.state == "running" and host not in disks:
            usage = containers.run(name, ["df", "-Pk", DATA_FOLDER])
            if sizes := re.search(r"(\d+) +\d+ +(\d+) +\d+%", usage):
                disks[host] = int(sizes[2]) * 1024, int(sizes[1]) * 1024, host
    if not disks:
        return None
    free, size, host = min(disks.values(), key=lambda disk: disk[0] / disk[1])
    share = f"{formats.size(free)} of {formats.size(size)}"
    problem = f"the brokers' disk{host and f' on host {host}'} has {share} left"
    facts = {"freeBytes": free, "bytes": size} | ({"host": host} if host else {})
    return Finding("disk", facts, problem if free < LEAST_FREE * size else "", f"disk: {share} free")


def lag(target: Target) -> Finding | None:
    """Lists the consumer groups with the most lag."""
    try:
        rows = groups.list_groups(target.connect().cluster, deadline(), most=10_000).rows
    except MessagingError:
        if target.containers:
            return None
        raise
    lags = {row.group.id: row.lag for row in rows if row.lag and not row.internal}
    names = sorted(
        (name for name in lags if not name.startswith(_PROGRESS_GROUPS)), key=lambda name: -lags[name]
    )
    text = ", ".join(f"{name} {lags[name]:,}" for name in names[:SHOWN])
    return Finding("lag", {name: lags[name] for name in names[:SHOWN]}, "", text and f"consumer lag: {text}")


def load_balancer(target: Target) -> Finding | None:
    """Asks the load balancer which backends it has marked as down."""
    if not (address := operator_url("loadBalancerUrl", target.outputs)):
        return None
    try:
        answer = session(target.login).get(f"{address};csv", timeout=_ANSWER_SECONDS)
        answer.raise_for_status()
    except requests.RequestException:
        problem = f"the load balancer does not answer at {address}"
        return Finding("loadBalancer", {"down": [], "answers": False}, problem)
    rows = csv.DictReader(answer.text.removeprefix("# ").splitlines())
    down = sorted({row["svname"] for row in rows if row["status"].startswith("DOWN")} - {"BACKEND"})
    problem = f"the load balancer has marked {', '.join(down)} as down" if down else ""
    return Finding("loadBalancer", {"down": down, "answers": True}, problem)


def certificates(target: Target) -> Finding | None:
    """Finds the certificate that expires first."""
    resources = target.stack.resources if target.outputs and target.containers else ()
    if not (issued := [resource for resource in resources if resource["type"] == tokens.CERTIFICATE]):
        return None
    from messaging.security.certificates import days_left  # cryptography is slow to load

    days, holder = min((days_left(entry["outputs"]["certificate"]), str(entry["id"])) for entry in issued)
    problem = f"the certificate of {holder} expires in {days} days: `pulumi up` renews it"
    summary = f"certificates: the next to expire is that of {holder}, in {days} days"
    facts = {"holder": holder, "days": days}
    return Finding("certificates", facts, problem if days <= _EXPIRY_DAYS else "", summary)


def monitoring(target: Target) -> Finding | None:
    """Asks Prometheus which targets it could not scrape for two minutes."""
    if not (address := operator_url("prometheusUrl", target.outputs)):
        return None
    try:
        series = Prometheus(address, target.login).now(_UNSCRAPED, Deadline(_ANSWER_SECONDS))
        names = ", ".join(sorted({entry["metric"]["instance"] for entry in series}))
        reason = names and f"Prometheus got no metrics from {names} for 2 minutes"
    except ReadError as error:
        advice = "`docker ps --all` shows whether its container runs"
        reason = f"{error}. {'`messaging repair` brings it back' if target.containers else advice}"
    return Finding("monitoring", {"blind": reason}, reason and f"monitoring is blind: {reason}")


CHECKS = (disk, lag, load_balancer, certificates, monitoring)
"""Each returns None if the stack does not have that part."""
