"""``messaging backup`` and ``restore``: a platform's topics, schemas, groups and records in one file."""

from collections import Counter
from contextlib import closing
from pathlib import Path
from typing import Annotated

import typer

from messaging.admin import formats
from messaging.cli import output
from messaging.cli.output import Execute, Form, options
from messaging.errors import CommandError
from messaging.operations.backup import records as partitions
from messaging.operations.backup import restoring, snapshot
from messaging.operations.backup.archive import Reader, Writer
from messaging.stack import connection, project

app = output.verbs(
    "backup", "Backups of topics, quotas, schemas, consumer group offsets and, if you want, messages."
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
    file: Annotated[Path, typer.Argument(help="The new file.")],
    records: Annotated[bool, typer.Option("--records", help="The records, too.")] = False,
    topic: Topics = None,
    wait: Annotated[
        int, typer.Option(min=0, metavar="SECONDS", help="How long to wait for open transactions.")
    ] = partitions.WAIT_SECONDS,
) -> None:
    """Back up a running platform. To continue an interrupted backup, run the same command again.

    Exit code 3: the backup was written, but lacks the messages that it names.
    """
    if file.exists():
        raise CommandError(f"{file} already exists: choose another name")
    platform, cluster = connection.connect()
    for name in topic or ():
        if (
            connection.topic(cluster, name).name.startswith(snapshot.OF_SERVICES)
            and name not in platform.topics
        ):
            raise CommandError(
                f"{name} is not backed up: it is internal to a service, which creates it again"
            )
    try:
        with project.registry_of(platform) as registry, closing(Writer(file)) as writer:
            done = snapshot.take(
                cluster,
                registry,
                writer,
                topic or (),
                records=records,
                declared=platform.topics,
                wait=wait,
                tell=output.note,
            )
            writer.complete()
    except OSError as error:
        raise CommandError(f"{file} cannot be written: {error.strerror or error}") from None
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
    with closing(Reader(file)) as archive:
        about = snapshot.about(archive)
        sizes: Counter[str] = Counter()
        for name in archive.names(partitions.RECORDS):
            sizes[name.split("/")[1]] += archive.size(name)
        topics = archive.document(snapshot.TOPICS)
        groups = archive.document(snapshot.GROUPS)
        schemas = archive.document(snapshot.SCHEMAS)
        lost = partitions.lost(archive.members)
    rows = [
        {"topic": topic["name"], "partitions": topic["partitions"], "bytes": sizes[topic["name"]]}
        for topic in topics
    ]
    made = formats.iso(about["madeAt"])
    if options.output is Form.JSON:
        subjects = [schema["subject"] for schema in schemas]
        output.show_json(
            {
                "madeAt": made,
                **about["asked"],
                "topics": rows,
                "subjects": subjects,
                "groups": list(groups),
                "lost": lost,
            }
        )
        return
    output.show(rows)
    output.note(f"of {made}, as it was written; {len(schemas)} subjects, {len(groups)} groups")
    for gap in lost:
        output.note(partitions.explain(gap))


@app.command()
def restore(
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
    if strange := sorted(parts - set(restoring.PARTS)):
        raise CommandError(f"there is no part {', '.join(strange)}. There are: {', '.join(restoring.PARTS)}")
    platform, cluster = connection.connect()
    admin = connection.own(platform, cluster)
    with closing(Reader(file)) as archive, project.registry_of(platform) as registry:
        if not parts:
            parts = set(restoring.PARTS)
            if not snapshot.about(archive)["asked"]["records"]:
                # Without the records, their offsets mean nothing.
                parts -= {"records", "offsets"}
        work = restoring.Restore(
            archive,
            cluster,
            admin,
            registry,
            parts=parts,
            chosen=topic or (),
            keeps_old=keep_old,
            tell=output.note,
        )
        steps = work.plan()
        if execute:
            work.execute()
    output.show_steps(steps, execute=execute, none="all of it is there")
