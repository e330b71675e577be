"""Asks the backup service how far it has got, and judges its answer.

The question goes through the Docker engine: the service publishes no port, and this machine needs neither the
store's keys nor network access to the store.
"""

import time
from collections.abc import Collection, Iterator
from functools import partial
from typing import Any

from messaging.admin import formats
from messaging.admin.backup_status import OLD_SITE_RUNBOOK, PATH, BackupStatus
from messaging.cluster.findings import Finding, Severity
from messaging.operations.health.answers import Answers
from messaging.operations.health.questions import NoAnswer
from messaging.operations.health.service_pages import page
from messaging.operations.health.services import unknown
from messaging.stack import Stack
from messaging.stack.state import DockerObject
from messaging.texts.text import short_list

_DAMAGED_BATCH_RUNBOOK = "docs/runbooks/disks.md#a-batch-is-damaged"


def ask(stack: Stack, container: DockerObject) -> BackupStatus:
    """Returns the status of the service in a container."""
    return BackupStatus.of_json(page(stack, container, PATH))


def summary(status: BackupStatus | NoAnswer) -> str:
    """Returns the backup's line of the health summary, with the age of the last point."""
    if isinstance(status, NoAnswer):
        return "backup: unknown"
    if status.point_at is None:
        return f"backup: no restore point in {status.store} since the service started"
    unsaved = f"; not saved in full yet: {short_list(status.unsaved)}" if status.unsaved else ""
    restoring = ""
    if status.restoring:
        restoring = (
            f"; incomplete until the first restore point after the restore of {short_list(status.restoring)}"
        )
    return f"backup: last restore point {_ago(status.point_at)}, in {status.store}{unsaved}{restoring}"


def plain(status: BackupStatus | NoAnswer) -> dict[str, Any]:
    """Returns the status for JSON."""
    if isinstance(status, NoAnswer):
        return {"answers": False}
    return {
        "answers": True,
        "store": status.store,
        "point": status.point,
        "pointAt": status.point_at,
        "ageSeconds": status.point_at and max(0, round(time.time() - status.point_at / 1000)),
        "completeAt": status.complete_at,
        "behind": status.is_behind,
        "unsaved": list(status.unsaved),
        "restoring": list(status.restoring),
    }


def judge(
    status: BackupStatus | NoAnswer, name: str, answers: Answers, at_fault: Collection[str]
) -> Iterator[Finding]:
    """Yields the faults of the backup, unless its container is known to be `at_fault`."""
    finding = partial(Finding, subject="backup")
    logs = f"`docker logs {name} --tail 50`"
    if isinstance(status, NoAnswer):
        if name in at_fault:
            return
        inspected = answers.containers.get(name)
        if inspected and inspected.container.health == "starting":
            yield unknown("the backup", f"{name} is starting")
        elif status.is_late:
            yield unknown("the backup", status.reason)
        else:
            cause = f"cannot ask {name}, so nothing may be backed up: {status.reason}"
            yield finding(kind="backup-failing", cause=cause, advice=f"{logs} shows why")
        return
    if status.retired:
        yield finding(
            kind="backup-retired",
            status=Severity.CRITICAL,
            cause=f"this site is retired: {status.retired}",
            advice=f"Shut it off, and get the messages that only it has: {OLD_SITE_RUNBOOK}",
        )
    for text in status.damaged_batches:
        yield finding(
            kind="backup-stopped",
            cause=f"{text}. The backup saves nothing of that partition from there on",
            advice=f"Rebuild that replica, and the backup goes on by itself: {_DAMAGED_BATCH_RUNBOOK}",
        )
    if status.is_behind:
        saved = "it has made no complete restore point since it started"
        if status.complete_at:
            saved = f"all partitions were last saved {_ago(status.complete_at)}"
        cause = ": ".join(filter(None, (f"the backup is behind, {saved}", status.error)))
        yield finding(kind="backup-behind", cause=cause, advice=f"{logs} shows its backup cycles")
    elif status.error and not any(text in status.error for text in status.damaged_batches):
        yield finding(kind="backup-failing", cause=f"the backup reports a fault: {status.error}")
    if status.gaps:
        advice = (
            "The newest restore point lacks these messages; "
            f"`{answers.command('backup status')}` lists all gaps"
        )
        yield finding(kind="backup-gap", cause=f"the backup has a gap: {status.gaps[-1]}", advice=advice)
    if status.damage:
        advice = f"`{answers.command('backup verify --deep')}` lists all faults"
        cause = f"the backup is damaged: {status.damage[0]}"
        yield finding(kind="backup-damaged", cause=cause, advice=advice)


def _ago(milliseconds: int) -> str:
    # The clock of the service's host may be a little ahead.
    return formats.ago(milliseconds, time.time()) or "just now"
