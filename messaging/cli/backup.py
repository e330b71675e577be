"""``messaging backup`` and ``restore``: a platform's topics, schemas, groups and records in one file."""

from contextlib import closing
from pathlib import Path
from typing import Annotated

import typer

from messaging.cli import context, output
from messaging.cli.output import Execute, Form, options
from messaging.errors import CommandError
from messaging.operations.backup import restoring, snapshot
from messaging.operations.backup.archive import Reader
from messaging.operations.backup.records import WAIT_SECONDS, explain
from messaging.operations.backup.source import of_archive

app = output.verbs(
    "backup",
    "Backups of topics, quotas, schemas, consumer group offsets and messages: in one file, or continuous.",
    status="backup_store",
    verify="backup_store",
)

INCOMPLETE = 3
"""The exit code of a backup that was written, but lacks messages."""

File = Annotated[Path, typer.Argument(help="The backup.")]
Topics = Annotated[
    list[str] | None,
    typer.Option(
        "--topic", "-t", help="Only this topic; can be repeated.", autocompletion=output.known_topics
    ),
]


@app.command()
def create(
    ctx: typer.Context,
    file: Annotated[Path, typer.Argument(help="The new file.")],
    records: Annotated[bool, typer.Option("--records", help="Include the messages.")] = False,
    topic: Topics = None,
    wait: Annotated[
        int, typer.Option(min=0, metavar="SECONDS", help="How long to wait for open transactions.")
    ] = WAIT_SECONDS,
) -> None:
    """Back up a running platform. To continue an interrupted backup, run the same command again.

    Exit code 3: the backup was written, but lacks the messages that it names.
    """
    if file.exists():
        raise CommandError(f"{file} already exists: choose another name")
    done = snapshot.create(context.connect(ctx), file, topic or (), records=records, wait=wait)
    size = file.stat().st_size
    lacks = (
        f", without {done['lost']:,} offsets: `messaging backup inspect` names them" if done["lost"] else ""
    )
    output.show_result(
        f"{file}: {done['topics']} topics, {size:,} bytes{lacks}", file=str(file), bytes=size, **done
    )
    if done["lost"]:
        raise typer.Exit(INCOMPLETE)


@app.command()
def inspect(file: File) -> None:
    """Verify a backup's checksums, and show its contents."""
    contents = snapshot.inspect(file)
    if options.output is Form.JSON:
        output.show_json(contents)
        return
    output.show(contents["topics"])
    counts = f"{len(contents['subjects'])} subjects, {len(contents['groups'])} groups"
    output.note(f"of {contents['madeAt']}, as it was written; {counts}")
    for gap in contents["lost"]:
        output.note(explain(gap))


@app.command()
def restore(
    ctx: typer.Context,
    file: File,
    only: Annotated[str, typer.Option(help="Parts, such as topics,quotas,schemas,records,offsets.")] = "",
    topic: Topics = None,
    keep_old: Annotated[
        bool, typer.Option("--keep-old", help="Set retention.ms=-1 where records are older than it allows.")
    ] = False,
    execute: Execute = False,
) -> None:
    """Restore a backup; existing data stays. To continue an interrupted restore, run the command again."""
    parts = {part.strip() for part in only.split(",") if part.strip()}
    if unknown := sorted(parts - set(restoring.PARTS)):
        raise CommandError(f"there is no part {', '.join(unknown)}. There are: {', '.join(restoring.PARTS)}")
    platform, cluster = connection = context.connect(ctx)
    admin = connection.admin_client()
    with closing(Reader(file)) as archive, platform.registry_client() as registry:
        work = restoring.Restore(
            of_archive(archive), cluster, admin, registry, parts=parts, chosen=topic or (), keeps_old=keep_old
        )
        steps = work.plan()
        if execute:
            work.execute()
    output.show_steps(steps, execute=execute, none="all of it is there")
