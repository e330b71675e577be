"""``messaging health`` and ``upgrade-metadata``."""

import time
from typing import Annotated

import typer

from messaging.cli import STARTED, amounts, context, output
from messaging.kafka.findings import Status
from messaging.operations import upgrade
from messaging.operations.health.diagnosis import diagnose

EXIT_CODES = {Status.HEALTHY: 0, Status.UNKNOWN: 3, Status.DEGRADED: 3, Status.CRITICAL: 4}
ANSWER_SECONDS = 8.0
"""Leaves 2 of 10 s for Python to start and to end."""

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
    stack, status = context.stack(ctx), Status.HEALTHY
    seconds = max(timeout - (time.monotonic() - STARTED), timeout / 2)
    connect = (lambda: context.connect(ctx)) if context.target(ctx).settings() else None

    def show() -> None:
        nonlocal stack, status
        stack = stack.reloaded()
        with output.working("asking the platform"):
            result = diagnose(stack, connect, seconds=seconds)
        status = result.status
        findings = [f"{finding.status.name.lower()}: {finding.text}" for finding in result.findings]
        text = "\n".join((*result.summary(), *(findings or ["healthy"])))
        output.show_result(text, stack=stack.name, **result.plain())

    output.repeat(show, watch)
    raise typer.Exit(EXIT_CODES[status])


@app.command(name="upgrade-metadata")
def upgrade_metadata(ctx: typer.Context, dry_run: output.DryRun = False) -> None:
    """Finish an upgrade: enable the features of the brokers' Kafka release. This cannot be undone."""
    with context.stack(ctx).containers() as containers:
        if not dry_run:
            containers.confirm()
        result = upgrade.finish(containers, containers.nodes(), dry_run=dry_run)
    verb, changes = "would go" if dry_run else "went", result["features"].items()
    text = "\n".join(f"{name} {verb} from {level['before']} to {level['after']}" for name, level in changes)
    output.show_result(text or "nothing to finish: the cluster uses all features of its release", **result)
