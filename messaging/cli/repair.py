"""``messaging repair``: starts stopped containers, creates missing ones again, and reports lost data."""

from typing import Annotated

import typer

from messaging.cli import context, output
from messaging.errors import CommandError
from messaging.operations.repair import plan, run
from messaging.stack.containers import unanswered

app = typer.Typer(add_completion=False)

AcceptLoss = Annotated[bool, typer.Option("--accept-loss", help="Continue without the data that is lost.")]


@app.command()
def repair(ctx: typer.Context, dry_run: output.DryRun = False, accept_loss: AcceptLoss = False) -> None:
    """Bring back containers that were stopped or removed by hand; their data is on their volumes."""
    stack = context.stack(ctx)
    with stack.containers(partly=True) as containers:
        steps = run.prepare(stack, containers, accept_loss=accept_loss)
        if not dry_run:
            for step in steps:
                run.apply(step, containers)
    changes = list(plan.describe(*steps))
    text = "\n".join(f"would {change}" if dry_run else change for change in changes)
    nothing = f"nothing to repair{' on the hosts that answer' if containers.silent else ''}"
    output.show_result(text or nothing, dryRun=dry_run, steps=changes)
    if containers.silent:
        raise CommandError(
            f"{'; '.join(unanswered(containers.silent))}. If that machine is lost, set up another one with "
            "the same address, SSH access and Docker, and run the repair again"
        )
