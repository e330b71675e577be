"""``messaging health`` and ``upgrade-metadata``."""

import typer

from messaging.cli import context, output
from messaging.operations import upgrade
from messaging.operations.health.cluster import Status
from messaging.operations.health.report import report

EXIT_CODES = {Status.HEALTHY: 0, Status.DEGRADED: 3, Status.CRITICAL: 4}

app = typer.Typer(add_completion=False)


@app.command()
def health(ctx: typer.Context, watch: output.Watch = None) -> None:
    """Show the platform's health. Exit code 0: healthy, 3: degraded, 4: unavailable."""
    stack, status = context.stack(ctx), Status.HEALTHY

    def show() -> None:
        nonlocal status
        result = report(stack.reloaded(), lambda: context.connect(ctx))
        status = result.status
        problems = [f"{problem.status.name.lower()}: {problem.text}" for problem in result.problems]
        text = "\n".join((*result.summary, *(problems or ["healthy"])))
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
