"""Adds what only `doctor` checks to a diagnosis: the operator's machine and checkout."""

import logging
import re
from collections.abc import Callable, Iterator

from messaging.cluster.findings import Finding, Severity
from messaging.conventions.naming import PROJECT_LABEL
from messaging.docker.docker_engine import DockerEngineError
from messaging.errors import MessagingError
from messaging.operations.health.diagnosis import diagnose
from messaging.stack import Stack, pulumi_cli
from messaging.stack.connection import ClusterConnection

log = logging.getLogger(__name__)

_OTHER_INSTALL = re.compile(r"(kafka|schema-registry|zookeeper)([-_.]?\w+)*")
_SILENT = {"host", "paused", "off-network", "hangs", "cut-off", "platform-stopped"}
"""With these findings, a preview would only wait, or repeat them."""


def examine(stack: Stack, connect: Callable[[], ClusterConnection]) -> list[Finding]:
    """Returns the findings of the diagnosis, then those of other installs and of a preview."""
    is_own = not stack.uses_existing_cluster
    try:
        diagnosis = diagnose(stack, connect)
        findings = list(diagnosis.findings)
        for line in diagnosis.not_checked():
            log.info("%s", line)
    except MessagingError as error:
        findings = [_not_asked(stack, error, is_own=is_own)]
    kinds = {finding.kind for finding in findings}
    if is_own and "host" not in kinds:
        findings += _other_installs(stack)
    if kinds.isdisjoint(_SILENT):
        try:
            pulumi_cli.preview(stack.name)  # refuses names and ports in use, and too little memory or disk
        except MessagingError as error:
            advice = "`pulumi up` is refused until then"
            findings.append(
                Finding(kind="preview", subject="pulumi preview", cause=str(error), advice=advice)
            )
    return findings


def _not_asked(stack: Stack, error: MessagingError, *, is_own: bool) -> Finding:
    if isinstance(error, DockerEngineError):
        advice = "Start your Docker engine, or run `messaging ready`"
        return Finding(
            kind="host", subject="Docker", status=Severity.UNKNOWN, cause=str(error), advice=advice
        )
    advice = "" if is_own else f"Correct messaging:kafka and messaging:schemaRegistry in {stack.file.name}"
    return Finding(kind="unknown", subject="Kafka", status=Severity.UNKNOWN, cause=str(error), advice=advice)


def _other_installs(stack: Stack) -> Iterator[Finding]:
    with stack.containers(partly=True) as containers:
        for engine in containers.engines.values():
            for container in engine.client.containers(all=True):
                name = container["Names"][0][1:]
                host = engine.address and f" -H {engine.address}"
                if PROJECT_LABEL not in (container["Labels"] or {}) and _OTHER_INSTALL.fullmatch(name):
                    yield Finding(
                        kind="other-install",
                        subject=name,
                        status=Severity.HEALTHY,
                        cause=f"the container {name} ({container['State']}) belongs "
                        "to no stack of this project",
                        advice=f"If nobody needs it: `docker{host} rm -f {name}`",
                    )
