"""``messaging restore``: restores a backup's file, or a point of the continuous backup."""

import os
import shlex
import time
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, closing, contextmanager, suppress
from functools import partial
from pathlib import Path
from typing import Annotated, Any

import typer

from messaging.admin import formats
from messaging.admin.alter import write_blocks
from messaging.admin.cluster import KafkaReader
from messaging.admin.lookup import deadline
from messaging.backup import checkpoints
from messaging.backup.archive.archive import ArchiveReader
from messaging.backup.contents import SKIP_DAMAGED
from messaging.backup.restore import occupied, overlaps, points, restoring, selection, source, unfilled
from messaging.backup.restore.held_topics import Scope
from messaging.backup.restore.job import RestoreJob
from messaging.backup.store import DamagedError, Point, Store, marks
from messaging.cli import context, output
from messaging.cli.backup import INCOMPLETE
from messaging.cli.consent import Consent, DryRun, Execute, Yes
from messaging.cli.interrupts import advice_if_interrupted
from messaging.cli.restore_options import AcceptLoss, At, KeepOld, SkipDamaged, moment_of, words_of
from messaging.cli.store_options import Authority, Endpoint, Region, open_store
from messaging.conventions.naming import BACKUP
from messaging.docker.docker_engine import DockerEngineError
from messaging.errors import CommandError, MessagingError
from messaging.kafka.batches import UnreadableError
from messaging.operations.holding import writers_of
from messaging.operations.recovery import retirement
from messaging.registry.transport import OUTAGE_SECONDS
from messaging.stack import state as states
from messaging.stack.connection import ClusterConnection
from messaging.stack.pulumi_cli import public
from messaging.texts.text import short_list

app = typer.Typer(add_completion=False)

_UNFINISHED = (
    "the restore is not finished. Keep applications away from its topics, and run the same command "
    "again: it continues where it stopped"
)


@app.command()
def restore(
    ctx: typer.Context,
    location: Annotated[
        str | None,
        typer.Argument(
            metavar="LOCATION",
            help="A backup's file, s3://BUCKET/PREFIX or a folder. Default: the stack's backup.to.",
        ),
    ] = None,
    at: At = None,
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
    keep_old: KeepOld = False,
    accept_loss: AcceptLoss = False,
    skip_damaged: SkipDamaged = False,
    endpoint: Endpoint = "",
    region: Region = "",
    authority: Authority = "",
    execute: Execute = False,
    dry_run: DryRun = False,
    yes: Yes = False,
) -> None:
    """Restore a backup; existing data stays. To continue an interrupted restore, run the command again.

    Until a topic is filled, the stack's MQTT bridge is paused, and a platform with authentication refuses
    applications' writes to it. With --brokers, stop all writers and run `messaging hold` first.

    Exit code 3: all else is restored, but not the messages, schemas and share groups that it names.
    """
    consent = Consent(dry_run=dry_run, yes=yes, execute=execute)
    parts = _parts(only)
    chosen = topic or []
    if location is not None and not location.strip():
        raise CommandError("the location is empty: name a backup's file, s3://BUCKET/PREFIX or a folder")
    names = selection.choice(chosen)
    moment = moment_of(at)
    file = Path(location) if location and "://" not in location and not Path(location).is_dir() else None
    if file and (at or endpoint or region or authority):
        reason = "is a file, which has only one point in time" if file.exists() else "does not exist"
        raise CommandError(f"--at, --endpoint, --region and --authority are for a store, but {file} {reason}")
    store = None if file else open_store(ctx, location, endpoint, region, authority)
    platform, cluster = connection = context.connect(ctx)
    lacks = []
    with ExitStack() as opened:
        if store:
            moment = selection.interrupted(cluster, names) if moment is None else moment
            moment = retirement.moment_for(store, cluster) if moment is None else moment
            point = points.choose(store, moment, names.values())
            _note_point(store, point, moment)
            content = points.source(store, point, names.values(), skips_damaged=skip_damaged)
        elif file:
            content = source.of_archive(
                opened.enter_context(closing(ArchiveReader(file, skips_damaged=skip_damaged)))
            )
        registry = opened.enter_context(platform.registry_client(OUTAGE_SECONDS))
        admin = connection.admin_client()
        job = RestoreJob(
            content,
            cluster,
            admin,
            registry,
            parts=parts,
            chosen=chosen,
            excluded=exclude or (),
            keeps_old=keep_old,
            accepts_loss=accept_loss,
        )
        work = restoring.Restore(job)
        try:
            steps = _plan(work, job, parts)
            if consent.acts:
                if store:
                    opened.enter_context(store.hold(point))
                with (
                    advice_if_interrupted(_UNFINISHED),
                    _blocks_reported(ctx, connection),
                    _services_held(ctx, work.scope, content, cluster),
                ):
                    lacks = work.execute(blocks=platform.is_super_user, is_backed_up=_is_backed_up(ctx))
                if store and not (chosen or exclude) and (not parts or "records" in parts):
                    retirement.correct(store, point, cluster)
        except occupied.OccupiedError as error:
            if consent.acts:
                _give_back(error, connection)
            advice = occupied.advice(
                _same_command(ctx, content.moment),
                work.scope,
                error.topics,
                existing=cluster.metadata(deadline()).topics,
                excluded=exclude or (),
                only=only,
            )
            mixed = overlaps.advice(error.overlaps, partial(_command, ctx))
            raise CommandError("\n".join((str(error), advice, *mixed))) from None
        except (DamagedError, UnreadableError) as error:
            raise CommandError(f"{error}. {SKIP_DAMAGED}") from None
    consent.show_steps(steps, none="nothing to restore: the cluster already has everything")
    if lacks:
        output.say("\n".join(f"incomplete: {text}" for text in lacks), err=True)
        raise typer.Exit(INCOMPLETE)


def _parts(only: str) -> set[str]:
    parts = {part.strip() for part in only.split(",") if part.strip()}
    if unknown := sorted(parts - set(selection.PARTS)):
        raise CommandError(f"there is no part {', '.join(unknown)}. There are: {', '.join(selection.PARTS)}")
    return parts


def _plan(work: restoring.Restore, job: RestoreJob, parts: set[str]) -> list[dict[str, Any]]:
    """Return the steps; raise an error if the restore would end well without doing what was asked for."""
    steps = work.plan()
    if "schemas" in job.parts and job.source.subjects and job.schemas is None:
        if parts:
            raise CommandError("nothing was restored: the schemas need a registry. Name it with --registry")
        output.note(
            "warning: the backup's schemas are left out. If the cluster has a registry, add --registry"
        )
    if not steps and job.is_empty():
        wanted = " or ".join(part for part in selection.PARTS if part in job.parts)
        raise CommandError(
            f"nothing was restored: the backup has no {wanted} that the options choose. "
            "Check the backup's name, and --only, --topic and --exclude"
        )
    return steps


def _note_point(store: Store, point: Point, moment: int | None) -> None:
    age = formats.ago(point.time, time.time()) or "just now"
    output.note(f"restore point {point.number} of {formats.iso(point.time)} ({age}) in {store.location}")
    if (
        remark := points.passed_over(store, point)
        if moment is None
        else points.distance(store, point, moment)
    ):
        output.note(remark)
    for remark in (*marks.remarks(store), *map(marks.history_remark, point.history)):
        output.note(remark)


def _is_backed_up(ctx: typer.Context) -> bool:
    """Whether the command's stack has a backup service."""
    resources = () if context.target(ctx).settings() else context.stack(ctx).resources
    return bool(states.of(resources).names("container", BACKUP))


def _give_back(error: occupied.OccupiedError, connection: ClusterConnection) -> None:
    """Let applications write to the topics that no restore can fill any more."""
    cluster = connection.cluster
    # Without an overlap, a topic with checkpoints is only refused to this run: another one can go on there.
    untouched = {*error.topics} - {topic for topic, _ in checkpoints.read(cluster)}
    lost = untouched | {overlap.topic for overlap in error.overlaps}
    given_up = sorted(untouched.intersection(checkpoints.partly_filled(cluster)))
    checkpoints.forget(cluster, untouched)
    for topic in given_up:
        output.note(f"{topic} still lacks its saved messages, but no longer counts as an unfinished restore")
    if connection.platform.is_super_user:
        write_blocks.unblock(cluster, connection.admin_client(), write_blocks.blocked(cluster) & lost)


@contextmanager
def _blocks_reported(ctx: typer.Context, connection: ClusterConnection) -> Iterator[None]:
    """Say after a failure which topics stay blocked, so that the restore can continue in them."""
    try:
        yield
    except BaseException as error:
        with suppress(MessagingError):
            blocked = write_blocks.blocked(connection.cluster) if connection.platform.is_super_user else set()
            if names := sorted(blocked.difference(getattr(error, "topics", ()))):
                output.say(
                    f"applications cannot write to {short_list(names)} until the restore is finished. To go "
                    f"on without the saved messages, run `{_command(ctx, 'resume')}`",
                    err=True,
                )
        raise


@contextmanager
def _services_held(
    ctx: typer.Context, scope: Scope, content: source.Source, cluster: KafkaReader
) -> Iterator[None]:
    """Hold the stack's services that write to the restore's topics. After a failure, they stay held."""
    if context.target(ctx).settings():
        yield
        return
    stack = context.stack(ctx)
    try:
        with writers_of(stack) as writers:
            topics = scope.to_hold(writers.topics, unfilled.among(writers.topics, content, cluster))
            newly_held = writers.hold(topics, "a restore has begun, and has not filled the topic yet")
            reminder = writers.reminder()
    except DockerEngineError as error:
        raise CommandError(
            f"nothing was restored, because the services that write to streams cannot be held: {error}. "
            "If none of them runs, you can name the cluster with --brokers and --registry instead"
        ) from None
    try:
        yield
        if reminder:
            # `pulumi up` may have replaced a container meanwhile.
            with writers_of(stack.reloaded()) as writers:
                writers.resume(scope.to_resume(newly_held, unfilled.among(writers.topics, content, cluster)))
                reminder = writers.reminder()
    finally:
        if reminder:
            output.say(reminder, err=True)


def _same_command(ctx: typer.Context, moment: int | None) -> list[str]:
    """Return the command line that restores the same point into the same cluster, without topic options."""
    given = ctx.params
    repeated = ("keep_old", "accept_loss", "skip_damaged", "endpoint", "region", "authority")
    at = ["--at", f"@{formats.iso(moment)}"] if moment else []
    options = words_of({name: given[name] for name in repeated})
    return _on_same_cluster(ctx, ["restore", *filter(None, [given["location"]]), *at, *options])


def _command(ctx: typer.Context, words: str) -> str:
    return shlex.join(_on_same_cluster(ctx, words.split()))


def _on_same_cluster(ctx: typer.Context, words: Sequence[str]) -> list[str]:
    target = context.target(ctx)
    # The registry's address may have a password, which must not be printed.
    registry = "" if target.registry == os.environ.get("MESSAGING_REGISTRY") else public(target.registry)
    cluster = {"brokers": target.brokers, "registry": registry, "client_config": target.client_config}
    stack = {} if target.settings() else {"stack": target.stack, "platform": target.platform}
    return [
        "messaging",
        *words_of(cluster),
        *(word for setting in target.properties for word in ("-X", setting)),
        *words,
        *words_of(stack),
    ]
