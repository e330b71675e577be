"""Collects what a drift report needs: ``python -m messaging.operations.drift STACK FINDINGS EVENTS``.

It writes the findings of the stack's platforms and the events of a refreshing preview into these files, and
ends with the preview's exit code.
"""

import json
import os
import signal
import subprocess
import sys
from contextlib import suppress
from pathlib import Path
from typing import Any

from messaging.cluster.findings import Finding, Severity, command
from messaging.conventions import tokens
from messaging.errors import MessagingError
from messaging.operations.health import access
from messaging.report.drift import HealthFinding
from messaging.stack import Stack, platforms
from messaging.stack.state_file import find_project

PREVIEW_SECONDS = 90.0
"""The preview's time limit while a part of the platform is down: providers would wait many minutes."""


def findings(stack: str) -> list[dict[str, Any]]:
    """Diagnose each platform whose Kafka nodes the stack runs."""
    try:
        resources = Stack(find_project(), stack).all_resources
    except MessagingError as error:
        return [_unknown(stack, "", str(error))]
    return [
        finding
        for platform in platforms.names(resources) or [""]
        if any(resource["type"] == tokens.KAFKA_NODE for resource in platforms.part(resources, platform))
        for finding in _health(stack, platform)
    ]


def _health(stack: str, platform: str) -> list[dict[str, Any]]:
    arguments = [
        "health",
        "--output=json",
        "--timeout",
        "20",
        "--stack",
        stack,
        *(("--platform", platform) if platform else ()),
    ]
    process = subprocess.run([_program("messaging"), *arguments], capture_output=True, text=True, check=False)
    try:
        answer = json.loads(process.stdout)
    except ValueError:
        answer = {"error": process.stderr.strip()}
    if "error" in answer:
        return [_unknown(stack, platform, str(answer["error"]))]
    return list(answer["findings"])


def _unknown(stack: str, platform: str, reason: str) -> dict[str, Any]:
    return Finding(
        kind="unknown",
        subject=platform or stack,
        status=Severity.UNKNOWN,
        cause=f"the platform could not be examined: {reason}",
        advice=f"Try `{command('health', stack, platform)}`",
    ).plain()


def preview(stack: str, events: Path, seconds: float | None) -> int:
    """Write a refreshing preview's events, and return its exit code. It fails after `seconds`."""
    arguments = [
        "preview",
        "--refresh",
        "--expect-no-changes",
        "--json",
        "--non-interactive",
        "--stack",
        stack,
    ]
    environment = os.environ | {"PULUMI_ENABLE_STREAMING_JSON_PREVIEW": "true"}
    with events.open("wb") as file:
        process = subprocess.Popen([_program("pulumi"), *arguments], stdout=file, env=environment)
    try:
        return process.wait(seconds)
    except subprocess.TimeoutExpired:
        pass
    finally:
        _end(process)
    message = f"The preview did not end within {seconds:.0f} s, so topics and schemas were not compared."
    failure = (
        {"diagnosticEvent": {"severity": "error", "message": message}},
        {"summaryEvent": {"result": "failed"}},
    )
    events.write_text("".join(f"{json.dumps(event)}\n" for event in failure), encoding="utf-8")
    return 1


def _end(process: "subprocess.Popen[bytes]") -> None:
    """End a preview that still runs. Pulumi ends its plugins at the second interrupt."""
    for number in (signal.SIGINT, signal.SIGINT, signal.SIGKILL):
        process.send_signal(number)
        with suppress(subprocess.TimeoutExpired):
            process.wait(3)


def _program(name: str) -> str:
    return str(Path(sys.executable).with_name(name))


def main(stack: str, findings_file: str, events: str) -> int:
    """Diagnose first: that has a deadline, and shows whether the preview may hang."""
    health_findings = findings(stack)
    Path(findings_file).write_text(json.dumps({"findings": health_findings}), encoding="utf-8")
    is_down = any(
        fault.is_drift and not fault.change and fault.kind not in access.KINDS
        for fault in map(HealthFinding.of_json, health_findings)
    )
    return preview(stack, Path(events), PREVIEW_SECONDS if is_down else None)


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
