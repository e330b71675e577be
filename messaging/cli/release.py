"""``messaging topic release``: takes a stream or topic out of a stack's state. Nothing changes in Kafka."""

from typing import Annotated

import typer

from messaging.cli import context, output
from messaging.cli.output import DryRun, note
from messaging.errors import CommandError
from messaging.operations import release as releasing

app = typer.Typer(add_completion=False)


@app.command("release")
def release(
    ctx: typer.Context,
    name: Annotated[str, typer.Argument(help="A stream or a plain topic of the catalogue.")],
    dry_run: DryRun = False,
) -> None:
    """Stop managing a stream or topic. It stays in Kafka with its messages, queues and schemas."""
    if context.target(ctx).brokers:
        raise CommandError("release changes a stack's state, not a cluster. Leave out --brokers")
    stack = context.stack(ctx)
    topics = releasing.release(stack, name, dry_run=dry_run)
    output.show([{"topic": topic, "released": not dry_run} for topic in topics])
    if not dry_run:
        note(
            f"the stack {stack.name} no longer manages {name}; nothing changed in Kafka. Now remove its "
            "entry from schemas/streams.yaml, its schemas from schemas/ and schemas/history, and its name "
            f"from messaging:kafka.adopt in {stack.file.name}"
        )
