"""Carries a recovery out. Each step can be repeated, so the same command goes on after a kill.

The stack begins again with nothing but its secrets. A first update creates an empty platform that keeps
applications out, and the restore fills it. The second update lets them in, and starts the new backup.
"""

import json
import logging
import os
import time
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass, replace
from typing import Any

from messaging.admin.backup_status import BackupStatus
from messaging.backup import checkpoints
from messaging.backup.restore.source import Source
from messaging.backup.store import DamagedError
from messaging.backup.store.layout import RECORDS
from messaging.cluster.findings import Severity
from messaging.conventions.naming import BACKUP, RECOVERING
from messaging.errors import CommandError, MessagingError
from messaging.kafka.batches import UnreadableError
from messaging.operations.health import backup, dns, durability
from messaging.operations.health.diagnosis import diagnose
from messaging.operations.holding import writers_of
from messaging.operations.recovery import (
    empty_platform,
    first_state,
    killed_runs,
    remains,
    restoring,
    stack_file,
)
from messaging.operations.recovery.own_program import Program
from messaging.operations.recovery.restoring import step
from messaging.stack import Stack, pulumi_cli, recovery, state_edits
from messaging.stack import state as states
from messaging.stack.containers import StackContainers
from messaging.stack.recovery import Recovery, RecoveryOptions
from messaging.stack.state import DockerObject
from messaging.texts.text import short_list
from messaging.waiting import until

log = logging.getLogger(__name__)

_FAILING_SECONDS = 90.0
"""How long the new backup may report a fault."""
_NO_FAULTS = frozenset({"recovery-unfinished", dns.KIND, *durability.KINDS})
"""Findings that a complete recovery may have: DNS changes after it, and a weak topic was so before."""
_HEALTH_SECONDS = 90.0


@dataclass(frozen=True, kw_only=True, slots=True)
class Outcome:
    """A finished recovery."""

    recovery: Recovery
    new_point: int | None
    """The number of a complete point in the new location; None if the stack has no backup."""
    findings: list[str]
    """What `messaging health` still reports."""


def begin(
    stack: Stack, containers: StackContainers, state: Mapping[str, Any], exported: Mapping[str, Any] | None
) -> None:
    """Replace the `exported` state with one that has only the secrets and the recovery's record."""
    with step("preparing the stack's state"):
        resources = ((exported or {}).get("deployment") or {}).get("resources") or ()
        if exported is None:
            stack.create()
        elif states.of(resources).objects and not Recovery.in_state(resources):
            file = stack.folder / ".pulumi" / f"{stack.owner.stack}-before-recovery-{int(time.time())}.json"
            file.parent.mkdir(mode=0o700, exist_ok=True)
            file.touch(mode=0o600)
            file.write_text(json.dumps(exported), encoding="utf-8")
            log.info("  the former state is in %s", file)
        with first_state.undecryptable_explained():
            pulumi_cli.import_state(stack.name, state)
        containers.remove(remains.leftovers(containers))


def finish(program: Program, unfinished: Recovery, source: Source | None) -> Outcome:
    """Do what is left of a recovery. Without a `source`, the messages must be back already."""
    (stack,) = program.platforms
    with _as_recovery(unfinished):
        stack_file.write(stack, unfinished)
        if source:
            counts, missing = _restore(program, source, unfinished.options)
            unfinished = replace(unfinished, restored=counts, missing=missing)
            record(stack, unfinished)
        with step("letting the applications in, and starting the backup: pulumi up"):
            _end_restore(stack.reloaded())
            restoring.deploy(stack.name)
        stack = stack.reloaded()
        point = _wait_for_point(stack) if unfinished.to else None
        findings = _findings(stack)
        record(stack, None)
    return Outcome(recovery=unfinished, new_point=point, findings=findings)


def resume(stack: Stack, containers: StackContainers, unfinished: Recovery) -> None:
    """Clear what the last attempt has left, and record this attempt's options."""
    with _as_recovery(unfinished):
        killed_runs.tidy(stack, containers)
        record(stack, unfinished)


def record(stack: Stack, unfinished: Recovery | None) -> None:
    """Write the record of a recovery into the state, or remove it."""
    exported = pulumi_cli.export_state(stack.name)
    exported["deployment"] = recovery.recorded(exported["deployment"], stack.owner, unfinished)
    pulumi_cli.import_state(stack.name, exported)


@contextmanager
def _as_recovery(unfinished: Recovery) -> Iterator[None]:
    """Let Pulumi's runs pass the program's guard, and make each error say how to go on."""
    os.environ[RECOVERING] = "yes"
    try:
        yield
    except MessagingError as error:
        text = unfinished.instead_of_update(with_damage_advice(error))
        raise CommandError(
            f"{text}\nThe recovery is not finished. Remove the cause, and run `{unfinished.command}` again. "
            "If that cannot help, see docs/restore.md#when-a-recovery-stops"
        ) from None
    finally:
        del os.environ[RECOVERING]


def with_damage_advice(error: MessagingError) -> str:
    """Return an error's text. If messages of the backup are damaged, it says how to do without them."""
    is_of_piece = isinstance(error, DamagedError) and f"{RECORDS}/" in str(error)
    is_of_messages = is_of_piece or isinstance(error, UnreadableError)
    return f"{error}. To recover all other messages, add --skip-damaged" if is_of_messages else str(error)


def _restore(program: Program, source: Source, options: RecoveryOptions) -> tuple[dict[str, int], list[str]]:
    """Deploy the empty platform and fill it. Return what is back, and what differs from the point."""
    (stack,) = program.platforms
    with step("creating the empty platform: pulumi up"):
        empty_platform.deploy(program)
        empty_platform.hold(stack)
    result = restoring.fill(stack.reloaded(), source, options)
    if result.wrong_messages:
        raise CommandError(
            "\n  ".join(("the platform differs from the restore point:", *result.wrong_messages))
        )
    return result.counts, [*result.differences]


def _end_restore(stack: Stack) -> None:
    cluster = stack.connect().cluster
    checkpoints.forget(cluster, {topic for topic, _ in checkpoints.read(cluster)})
    with writers_of(stack) as writers:
        writers.resume(writers.topics)


def _wait_for_point(stack: Stack) -> int | None:
    """Wait until the backup service has saved all. That may take hours, so only a lasting fault ends it."""
    (container,) = (
        item for item in states.of(stack.resources).objects if (item.kind, item.role) == ("container", BACKUP)
    )
    has_secrets = bool(state_edits.secrets_in({"resources": stack.resources}))
    working_at = time.monotonic()

    def ask() -> tuple[int | None, str]:
        """Return a complete point, or else what it waits for."""
        nonlocal working_at
        status = _status(stack, container)
        lacks_secrets = has_secrets and not status.has_secrets
        fault = status.error or ("it has no copy of the secrets" if status.point and lacks_secrets else "")
        working_at = working_at if fault else time.monotonic()
        if fault and time.monotonic() - working_at > _FAILING_SECONDS:
            raise CommandError(f"all messages are back, but the new backup does not work: {fault}")
        is_complete = status.complete_at and not (fault or status.unsaved or status.restoring)
        waiting = (
            f"{short_list(status.unsaved)} is not saved yet"
            if status.unsaved
            else "it has no restore point yet"
        )
        return status.point if is_complete else None, fault or waiting

    with step("waiting for a complete restore point in the new location"):
        return until(
            ask,
            done=lambda answer: answer[0],
            pause=1,
            progress=lambda answer, waited: log.info("  after %.0f s: %s", waited, answer[1]),
            every=30,
        )[0]


def _status(stack: Stack, container: DockerObject) -> BackupStatus:
    try:
        return backup.ask(stack, container)
    except (MessagingError, OSError) as error:
        return BackupStatus(error=f"{container.name} does not answer: {error}")


def _findings(stack: Stack) -> list[str]:
    """Wait a while for the platform to be healthy, and return what still keeps it from that."""

    def faults() -> list[str]:
        findings = diagnose(stack).findings
        return [
            finding.text
            for finding in findings
            if finding.status > Severity.HEALTHY and finding.kind not in _NO_FAULTS
        ]

    with step("checking the platform's health"):
        return until(faults, done=lambda texts: not texts, seconds=_HEALTH_SECONDS, pause=2)
