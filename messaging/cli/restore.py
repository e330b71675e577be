"""``messaging restore``: restores a backup's file, or a point of the continuous backup."""

import time
from contextlib import ExitStack, closing
from pathlib import Path
from typing import Annotated

import typer

from messaging.admin import formats, positions
from messaging.cli import context, output
from messaging.cli.backup import INCOMPLETE
from messaging.cli.output import Execute
from messaging.cli.store_options import Authority, Endpoint, Region, open_store
from messaging.errors import CommandError
from messaging.operations.backup.archive.archive import Reader
from messaging.operations.backup.contents import SKIP_DAMAGED
from messaging.operations.backup.restore import points, restoring, source
from messaging.operations.backup.store import DamagedError
from messaging.registry.transport import OUTAGE_SECONDS

app = typer.Typer(add_completion=False)


@app.command()
def restore(
    ctx: typer.Context,
    location: Annotated[
        str | None,
        typer.Argument(
            metavar="[LOCATION]",
            help="A backup's file, s3://BUCKET/PREFIX or a folder. Default: the stack's backup.to.",
        ),
    ] = None,
    at: Annotated[
        str | None,
        typer.Option(
            metavar="MOMENT",
            help="Use a store's last point up to this time, such as @2026-01-31T12:00 (UTC) or @-1h.",
        ),
    ] = None,
    only: Annotated[str, typer.Option(help="Parts, such as topics,quotas,schemas,records,offsets.")] = "",
    topic: Annotated[
        list[str] | None,
        typer.Option(
            "--topic",
            "-t",
            help="Only this topic; TOPIC:NEW-NAME restores it beside the live one. Can be repeated.",
            autocompletion=output.known_topics,
        ),
    ] = None,
    exclude: Annotated[list[str] | None, typer.Option(help="Leave out this topic. Can be repeated.")] = None,
    keep_old: Annotated[
        bool, typer.Option("--keep-old", help="Set retention.ms=-1 where records are older than it allows.")
    ] = False,
    skip_damaged: Annotated[
        bool, typer.Option("--skip-damaged", help="Leave out damaged or missing records, and name them.")
    ] = False,
    endpoint: Endpoint = "",
    region: Region = "",
    authority: Authority = "",
    execute: Execute = False,
) -> None:
    """Restore a backup; existing data stays. To continue an interrupted restore, run the command again.

    Exit code 3: all else is restored, but not the messages and schemas that it names.
    """
    parts, chosen = {part.strip() for part in only.split(",") if part.strip()}, topic or []
    if unknown := sorted(parts - set(restoring.PARTS)):
        raise CommandError(f"there is no part {', '.join(unknown)}. There are: {', '.join(restoring.PARTS)}")
    if location is not None and not location.strip():
        raise CommandError("the location is empty: name a backup's file, s3://BUCKET/PREFIX or a folder")
    names = restoring.choice(chosen)
    moment = None
    if at is not None:
        moment = positions.moment(at.removeprefix("@"))
        output.note_time(f"@{at.removeprefix('@')}")
    file = Path(location) if location and "://" not in location and not Path(location).is_dir() else None
    if file and (at or endpoint or region or authority):
        reason = "is a file, which has only one point in time" if file.exists() else "does not exist"
        raise CommandError(f"--at, --endpoint, --region and --authority are for a store, but {file} {reason}")
    store = None if file else open_store(ctx, location, endpoint, region, authority)
    platform, cluster = connection = context.connect(ctx)
    lacks = []
    with ExitStack() as opened:
        if store:
            moment = restoring.interrupted(cluster, names) if moment is None else moment
            point = points.choose(store, moment, names.values())
            age = formats.ago(point.time, time.time()) or "just now"
            output.note(f"point {point.number} of {formats.iso(point.time)} ({age}) in {store.location}")
            content = points.source(store, point, names.values(), skips_damaged=skip_damaged)
        elif file:
            content = source.of_archive(
                opened.enter_context(closing(Reader(file, skips_damaged=skip_damaged)))
            )
        registry, admin = (
            opened.enter_context(platform.registry_client(OUTAGE_SECONDS)),
            connection.admin_client(),
        )
        work = restoring.Restore(
            content,
            cluster,
            admin,
            registry,
            parts=parts,
            chosen=chosen,
            excluded=exclude or (),
            keeps_old=keep_old,
        )
        try:
            steps = work.plan()
            if execute:
                if store:
                    opened.enter_context(store.hold(point))
                lacks = work.execute()
        except DamagedError as error:
            raise CommandError(f"{error}. {SKIP_DAMAGED}") from None
    output.show_steps(steps, execute=execute, none="all of it is there")
    if lacks:
        output.say("\n".join(f"incomplete: {text}" for text in lacks), err=True)
        raise typer.Exit(INCOMPLETE)
