"""Judges the other parts: hosts, disks, registries, load balancers, certificates and monitoring. Pure."""

import math
from collections.abc import Collection, Iterator
from functools import partial

from messaging.admin import formats
from messaging.cluster.findings import Finding, Severity
from messaging.cluster.node_findings import judge_container, not_ready
from messaging.cluster.roll import Probe
from messaging.conventions.naming import GIVEN_CERTIFICATE, SCHEMA_REGISTRY, SCHEMAS_TOPIC
from messaging.kafka.model import NO_BROKER, View
from messaging.operations.health.answers import Answers
from messaging.operations.health.hosts import InspectedContainer
from messaging.operations.health.questions import NoAnswer
from messaging.stack.containers import KAFKA_ROLES
from messaging.texts.text import root_cause

LEAST_FREE = 0.1
"""The share of a disk that must be free: a broker stops when its disk is full."""
_EXPIRY_DAYS = 14
_LEAST_ADVISED_SECONDS = 30


def longer_wait(answers: Answers) -> str:
    """Names a command that waits longer than these answers were given."""
    # The command's own start may have taken half of its timeout.
    seconds = max(_LEAST_ADVISED_SECONDS, math.ceil(3 * answers.seconds))
    return f"`{answers.command('health')} --timeout {seconds}` waits longer"


def judge_hosts(answers: Answers) -> Iterator[Finding]:
    """Yields the Docker hosts that do not answer."""
    for host, why in answers.hosts.items():
        if why:
            cause = f"the Docker host {host and f'{host} '}does not answer: {why.reason}"
            status = Severity.DEGRADED
            advice = "Start that host or its Docker engine"
            if why.is_late:
                status = Severity.UNKNOWN
                advice = f"If it is down, start it; if it is slow, {longer_wait(answers)}"
            yield Finding(kind="host", subject=host or "Docker", status=status, cause=cause, advice=advice)


def judge_containers(answers: Answers, view: View | None) -> Iterator[Finding]:
    """Judges all containers other than Kafka's nodes."""
    repair = answers.command("repair")
    for name, inspected in sorted(answers.containers.items()):
        if inspected.role in KAFKA_ROLES:
            continue
        container = inspected.container
        is_unwell = container.probe != Probe.ANSWERS if container.probe else container.health == "unhealthy"
        if finding := judge_container(name, container, repair):
            yield finding
        elif is_unwell and container.health == "starting":
            yield not_ready(name, container)
        elif is_unwell:
            hangs = partial(Finding, kind="hangs", subject=name, cause=f"{name} runs but does not answer")
            if inspected.role == SCHEMA_REGISTRY and not _serves_schemas(view):
                yield hangs(advice=f"Do not restart it now: it could not read {SCHEMAS_TOPIC} from Kafka")
            else:
                yield hangs(cure=repair)


def _serves_schemas(view: View | None) -> bool:
    if not view:
        return False
    leaders = [part.leader for part in view.partitions if part.topic == SCHEMAS_TOPIC]
    return bool(leaders) and NO_BROKER not in leaders


def judge_registry(answers: Answers, view: View | None) -> Iterator[Finding]:
    """Judges the Schema Registry as its clients see it."""
    finding = partial(Finding, kind="registry", subject="Schema Registry", status=Severity.CRITICAL)
    subjects = answers.subjects
    registries = sorted(
        name for name, inspected in answers.containers.items() if inspected.role == SCHEMA_REGISTRY
    )
    if isinstance(subjects, NoAnswer):
        advice = "" if answers.is_own else "Check messaging:schemaRegistry in the stack's file"
        if subjects.error:
            yield finding(cause=f"schemas are unavailable: {subjects.reason}", advice=advice)
        else:
            yield unknown("the Schema Registry's subjects", subjects.reason)
    elif (
        subjects is not None
        and registries
        and view
        and all(p.topic != SCHEMAS_TOPIC for p in view.partitions)
    ):
        yield finding(
            cause=f"the topic {SCHEMAS_TOPIC} is missing: the registry answers from memory and is read-only",
            advice="The repair registers the stack's subjects again; all others are lost",
            cure=answers.command("repair --accept-loss"),
        )


def fullest(answers: Answers) -> tuple[InspectedContainer, int, int] | None:
    """Returns the node with the fullest disk, with its free and total bytes."""
    disks = [(node, *node.disk) for node in answers.containers.values() if node.disk and node.disk[1]]
    return min(disks, key=lambda disk: disk[1] / disk[2], default=None)


def blindness(answers: Answers) -> str:
    """Says why Prometheus would miss a fault; empty if it would not."""
    if isinstance(answers.unscraped, NoAnswer):
        return answers.unscraped.reason
    names = ", ".join(answers.unscraped or ())
    return names and f"Prometheus got no metrics from {names} for 2 minutes"


def judge_surroundings(answers: Answers, at_fault: Collection[str]) -> Iterator[Finding]:
    """Judges disk, load balancer, certificates and monitoring; leaves out what is known to be `at_fault`."""
    if disk := fullest(answers):
        node, free, size = disk
        if free < LEAST_FREE * size and not node.container.is_out_of_disk:
            where = f"{node.name}{node.host and f' on host {node.host}'}"
            cause = f"the disk of {where} has {formats.size(free)} of {formats.size(size)} left"
            advice = "Free space on it, or shorten the retention of topics; delete no file of Kafka's"
            yield Finding(kind="disk", subject=node.name, cause=cause, advice=advice)
    balancer = partial(Finding, kind="backend", subject="load balancer")
    down = answers.backends_down
    if isinstance(down, NoAnswer) and down.is_late:
        yield unknown("the load balancer", down.reason)
    elif isinstance(down, NoAnswer):
        reason = root_cause(down.error) if down.error else down.reason
        yield balancer(cause=f"the load balancer does not answer: {reason}")
    elif names := [name for name in down or () if name not in at_fault]:
        yield balancer(cause=f"the load balancer has marked {', '.join(names)} as down")
    if answers.expiry and answers.expiry[0] <= _EXPIRY_DAYS:
        days, holder = answers.expiry
        is_given = holder == GIVEN_CERTIFICATE
        name = "the certificate in security.certificate" if is_given else f"the certificate of {holder}"
        cause = f"{name} expires in {days} days"
        status = Severity.DEGRADED
        if days < 0:
            cause = f"{name} has expired: new connections that use it fail"
            if is_given or holder in {*answers.containers, *(node.name for node in answers.nodes)}:
                status = Severity.CRITICAL
        yield Finding(
            kind="certificate",
            subject=holder,
            status=status,
            cause=cause,
            advice="Get a new one from your authority, and replace its file first" if is_given else "",
            cure=f"pulumi up --stack {answers.stack}",
        )
    if isinstance(answers.unscraped, NoAnswer) and answers.unscraped.is_late:
        yield unknown("monitoring", answers.unscraped.reason)
    elif reason := blindness(answers):
        advice = "" if answers.is_own else "`docker ps --all` shows whether its container runs"
        yield Finding(
            kind="monitoring", subject="Prometheus", cause=f"monitoring is blind: {reason}", advice=advice
        )


def unknown(what: str, reason: str) -> Finding:
    """Returns the finding for a question without an answer."""
    return Finding(
        kind="unknown", subject=what, status=Severity.UNKNOWN, cause=f"cannot check {what}: {reason}"
    )
