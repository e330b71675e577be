"""``messaging health`` and ``upgrade-metadata``."""

import time
from collections.abc import Collection
from typing import Annotated

import typer

from messaging.cli import STARTED, amounts, context, output
from messaging.cli.consent import Consent, DryRun, Yes
from messaging.cluster.findings import Severity
from messaging.operations import upgrade
from messaging.operations.health.diagnosis import diagnose
from messaging.operations.health.services import longer_wait

EXIT_CODES = {Severity.HEALTHY: 0, Severity.UNKNOWN: 3, Severity.DEGRADED: 3, Severity.CRITICAL: 4}
ANSWER_SECONDS = 8.0
"""The command should end within 10 s. This leaves 2 s for Python to start and to exit."""
BUSY_SECONDS = 2.0
"""If the command's start was delayed by more than this, late answers may be this machine's fault."""

Timeout = Annotated[
    float,
    typer.Option(
        parser=amounts.seconds(1),
        metavar="DURATION",
        help="The time after which what has not answered is unknown.",
        envvar="MESSAGING_HEALTH_TIMEOUT",
    ),
]

app = typer.Typer(add_completion=False)


@app.command()
def health(ctx: typer.Context, watch: output.Watch = None, timeout: Timeout = ANSWER_SECONDS) -> None:
    """Show the platform's health. Exit code 0: healthy, 3: degraded or unknown, 4: unavailable."""
    stack = context.stack(ctx)
    status = Severity.HEALTHY
    start_seconds = time.monotonic() - STARTED
    seconds = max(timeout - start_seconds, timeout / 2)
    delay = start_seconds - time.process_time()
    connect = (lambda: context.connect(ctx)) if context.target(ctx).settings() else None

    def show() -> None:
        nonlocal stack, status, seconds, delay
        stack = stack.reloaded()
        with output.working("asking the platform"):
            result = diagnose(stack, connect, seconds=seconds)
        status = result.status
        findings = [f"{finding.status.name.lower()}: {finding.text}" for finding in result.findings]
        text = "\n".join((*result.summary(), *(findings or ["healthy"])))
        output.show_result(text, stack=stack.name, **result.plain())
        late = [finding for finding in result.findings if finding.status is Severity.UNKNOWN]
        if late and (advice := longer_wait(result.answers)) not in text:
            output.note(f"if the platform is only slow, {advice}")
        if status is Severity.UNKNOWN and delay > BUSY_SECONDS:
            output.note(
                f"this machine may be too busy: the start of this command was delayed by {delay:.0f} s"
            )
        seconds = timeout
        delay = 0

    output.repeat(show, watch)
    raise typer.Exit(EXIT_CODES[status])


@app.command(name="upgrade-metadata")
def upgrade_metadata(ctx: typer.Context, dry_run: DryRun = False, yes: Yes = False) -> None:
    """Finish an upgrade: enable the features of the brokers' Kafka release. This cannot be undone."""
    consent = Consent(dry_run=dry_run, yes=yes)
    stack = context.stack(ctx)

    def confirm(features: Collection[str]) -> None:
        loss = f"This raises {', '.join(features)} in the stack {stack.name}"
        consent.ask(stack.name, f"{loss}. Its brokers cannot go back to an earlier Kafka release afterwards")

    with stack.containers() as containers:
        if consent.acts:
            containers.confirm()
        result = upgrade.finish(containers, containers.nodes(), dry_run=dry_run, confirm=confirm)
    verb = "would go" if dry_run else "went"
    changes = result["features"].items()
    text = "\n".join(f"{name} {verb} from {level['before']} to {level['after']}" for name, level in changes)
    output.show_result(text or "nothing to finish: the cluster uses all features of its release", **result)
