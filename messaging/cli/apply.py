"""``messaging apply``: puts a catalogue into a throw-away Kafka and Schema Registry."""

from dataclasses import replace
from pathlib import Path
from typing import Annotated

import typer

from messaging.cli import amounts, context
from messaging.cli.consent import Consent, DryRun, Yes
from messaging.errors import CommandError
from messaging.operations.applying import run

app = typer.Typer(add_completion=False)

Wait = Annotated[
    float,
    typer.Option(
        parser=amounts.seconds(0),
        metavar="DURATION",
        help="How long to wait for a broker and a registry that are still starting.",
    ),
]


@app.command()
def apply(
    ctx: typer.Context,
    folder: Annotated[Path, typer.Argument(help="The folder with streams.yaml.")] = Path("schemas"),
    wait: Wait = 30,
    dry_run: DryRun = False,
    yes: Yes = False,
) -> None:
    """Put a catalogue's topics, queues and schemas into the throw-away Kafka of --brokers and --registry.

    It needs no project, only adds, and refuses a cluster that a stack owns. --stack chooses the sizes.
    Exit code 1: something exists and differs from the catalogue; all else was added.
    """
    consent = Consent(dry_run=dry_run, yes=yes)
    target = context.target(ctx)
    if not (target.brokers or target.client_config):
        raise CommandError(
            "name the throw-away cluster: --brokers HOST:PORT --registry URL. For a stack, run `pulumi up`"
        )
    access = context.platform(ctx)
    if not (target.registry or target.client_config):  # a shell's SCHEMA_REGISTRY_URL may be a stack's
        access = replace(access, registry="")
    applied = run.apply(access, folder.absolute(), target.stack, wait_seconds=wait, dry_run=dry_run)
    added = f"topics: {len(applied.topics)}, subjects: {len(applied.subjects)}, versions: {applied.versions}"
    planned = [f"would create {name}" for name in applied.topics]
    planned += [f"would register {name}" for name in applied.subjects]
    consent.show_result(
        f"added {added}" if planned else "nothing to add",
        "\n".join(planned),
        created=applied.topics,
        registered=applied.subjects,
        differences=applied.differences,
    )
    if applied.differences:
        lines = "".join(f"\n  - {difference}" for difference in applied.differences)
        raise CommandError(f"these differ from the catalogue, and were left as they are:{lines}")
