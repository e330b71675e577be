"""``messaging backup status`` and ``verify``: inspect the store of a continuous backup."""

import time
from collections.abc import Sequence
from typing import Annotated, Any

import typer

from messaging.admin import formats
from messaging.backup import missing_types
from messaging.backup import store as stores
from messaging.backup.log.views import UNCONFIRMED
from messaging.backup.rounds import seen_restores
from messaging.backup.store import DamagedError, Notes, Point, Store, marks, restores
from messaging.backup.store.restores import TopicRestore
from messaging.cli import context, output
from messaging.cli.output import Form, options
from messaging.cli.store_options import Authority, Endpoint, Region, Where, open_store
from messaging.errors import MessagingError
from messaging.kafka.damage import RUNBOOK
from messaging.stack import backup_limit
from messaging.texts.text import counted, short_list

app = typer.Typer()

HAS_GAPS, DAMAGED = 3, 4
"""Exit codes; they match "degraded" and "unavailable" of ``health``."""


@app.command()
def status(
    ctx: typer.Context,
    location: Where = None,
    endpoint: Endpoint = "",
    region: Region = "",
    authority: Authority = "",
) -> None:
    """Show the newest and oldest restore point of a continuous backup, its size and its gaps.

    Exit code 3: the stack's own backup is older than backup.behind, the backup lacks the messages or
    schemas that it names, or a restore had not ended at its newest restore point.
    4: its service has found damage.
    """
    store = open_store(ctx, location, endpoint, region, authority)
    asked_at = time.time()  # listing a large store takes long
    with output.working(f"listing {store.location}"):
        report = stores.status(store)
    newest = report.newest or store.point_at()  # raises the error for a store without points
    oldest = report.oldest or newest
    topics = sorted({span.topic for span in newest.spans})
    complete = min((span.complete_at for span in newest.spans), default=newest.time)
    unsaved = [f"{span.topic}-{span.partition}" for span in newest.spans if not span.complete_at]
    damage = [fault.text for fault in newest.damage if not 0 < fault.until <= time.time() * 1000]
    damaged_batches = newest.notes.get(Notes.DAMAGED_BATCHES, [])
    unconfirmed = newest.notes.get(Notes.UNCONFIRMED, [])
    lost_schemas = _lost_schemas(store, newest)
    later = _later_restores(ctx, location, newest)
    complete_point, incomplete = _completeness(store, newest, oldest, later)
    lacks_restore = complete_point != newest or any(not restore.is_copy for restore in later)
    limit = _age_limit(ctx, location, newest)
    is_behind = asked_at - (newest.saved_at or newest.time) / 1000 > limit if limit else None
    mark = marks.of_point(store, newest)
    if options.output is Form.JSON:
        gaps = [
            {"topic": gap.topic, "partition": gap.partition, "from": gap.first, "to": gap.next - 1}
            | {"reason": gap.reason, "noticedAt": formats.iso(gap.time)}
            for gap in report.gaps
        ]
        output.show_json(
            {
                "store": store.location.to,
                "retired": mark and mark.facts(),
                "newest": _facts(newest),
                "oldest": _facts(oldest),
                "newestComplete": complete_point and _facts(complete_point),
                "incomplete": incomplete,
                "completeAt": formats.iso(complete or None),
                "behind": is_behind,
                "unsaved": unsaved,
                "damage": damage,
                "damagedBatches": damaged_batches,
                "unconfirmed": unconfirmed,
                "history": [earlier.facts() for earlier in newest.history],
                "points": report.points,
                "bytes": report.bytes,
                "topics": topics,
                "gaps": gaps,
                "lostSchemas": lost_schemas,
            }
        )
    elif options.output is Form.NAME:
        output.show([{"topic": topic} for topic in topics])
    else:
        behind = f"the backup is older than backup.behind ({limit}s): `messaging health` says why"
        recoveries = marks.remarks(store) if mark else []
        lines = [
            ("store", str(store.location)),
            *(("recovery", text) for text in recoveries),
            ("newest restore point", f"{_when(newest.time)} (number {newest.number})"),
            *([("complete up to", _when(complete))] if 0 < complete < newest.time else []),
            *(("restore", text) for text in incomplete),
            *([("behind", behind)] if is_behind else []),
            *(("stopped", f"{text}. Rebuild that replica: {RUNBOOK}") for text in damaged_batches),
            *([("not confirmed", f"{short_list(unconfirmed)}: {UNCONFIRMED}")] if unconfirmed else []),
            *(
                ("not saved", f"{name}: a transaction is open, or it has no leader")
                for name in unsaved
                if name not in unconfirmed
                and not any(text.startswith(f"{name} ") for text in damaged_batches)
            ),
            ("oldest restore point", f"{_when(oldest.time)} (number {oldest.number})"),
            *(("history", marks.history_remark(earlier)) for earlier in newest.history),
            ("topics", str(len(topics))),
            ("size", formats.size(report.bytes)),
            *([("gap", str(gap)) for gap in report.gaps] or [("gaps", "none")]),
            *(("schema", text) for text in lost_schemas),
            *(("damage", text) for text in damage),
        ]
        output.say("\n".join(f"{name:<22}{text}" for name, text in lines))
    is_stopped = damaged_batches or unconfirmed
    if damage or report.gaps or unsaved or lost_schemas or is_behind or lacks_restore or is_stopped:
        raise typer.Exit(DAMAGED if damage else HAS_GAPS)


@app.command()
def verify(
    ctx: typer.Context,
    location: Where = None,
    deep: Annotated[
        bool, typer.Option("--deep", help="Also read every byte, and compare checksums.")
    ] = False,
    endpoint: Endpoint = "",
    region: Region = "",
    authority: Authority = "",
) -> None:
    """Check that a continuous backup has all that its restore points need.

    Exit code 4: the backup is damaged.
    """
    store = open_store(ctx, location, endpoint, region, authority)
    with output.working(f"verifying {store.location}"):
        verdict = stores.verify(store, deep=deep)
    if not verdict.points:
        store.point_at()  # raises the error for a store without points
    counts = (
        f"{counted(verdict.points, 'restore point')}, {counted(verdict.pieces, 'chunk')}, "
        f"{formats.size(verdict.bytes)} of records"
    )
    damage = [fault.text for fault in verdict.damage]
    if damage:
        advice = "The affected restore points cannot be restored in full: see docs/backup.md#damage"
        text = "\n".join([*damage, f"{store.location} is damaged ({counts}). {advice}"])
    else:
        result = "every byte is as it was written" if deep else "nothing is missing; --deep reads every byte"
        text = f"{store.location}: {counts}; {result}"
    numbers = store.numbers()
    newest, oldest = (next(store.readable(order), None) for order in (numbers[::-1], numbers))
    later = _later_restores(ctx, location, newest) if newest else []
    incomplete = _completeness(store, newest, oldest, later)[1] if newest and oldest else []
    facts = formats.plain(verdict) | {"damage": damage, "incomplete": incomplete}
    output.show_result(
        "\n".join((text, *verdict.warnings, *incomplete)), store=store.location.to, deep=deep, **facts
    )
    if verdict.damage:
        raise typer.Exit(DAMAGED)


def _later_restores(ctx: typer.Context, location: str | None, newest: Point) -> list[TopicRestore]:
    """Ask the stack's Kafka for the restores that its backup service has not seen yet."""
    # The service of an early release notes no restores, so each would count as unseen for ever.
    if Notes.RESTORES not in newest.notes or not _is_of_stack(ctx, location):
        return []
    try:
        with output.working("asking Kafka for restores"):
            seen = seen_restores.ask(context.connect(ctx).cluster, newest.cluster_id)
    except MessagingError as error:
        output.note(f"cannot tell whether a restore has run since the newest restore point: {error}")
        return []
    return seen_restores.missed(restores.listed_in(newest), seen)


def _completeness(
    store: Store, newest: Point, oldest: Point, later: Sequence[TopicRestore]
) -> tuple[Point | None, list[str]]:
    """Return the newest complete point, and a sentence for each stretch of incomplete ones."""
    complete = restores.newest_complete(store, newest, later=later)
    known = restores.listed_in(newest)
    lines = []
    if topics := sorted({*restores.lacking(newest, known), *(restore.topic for restore in later)}):
        lines.append(restores.explain(newest, topics))
    if complete != newest:
        found = f"number {complete.number} of {formats.iso(complete.time)}" if complete else "none"
        lines.append(f"the newest complete restore point: {found}")
    ended: dict[int, set[str]] = {}
    for restore in known:
        if restore.until > oldest.time and not restore.is_copy:
            ended.setdefault(restore.since, set()).add(restore.topic)
    for since, names in ended.items():
        until = max(restore.until for restore in known if restore.since == since)
        lines.append(
            f"restore points after {formats.iso(max(since, oldest.time - 1))} "
            f"and before {formats.iso(until)} may be "
            f"incomplete: the restore of {short_list(sorted(names))} had not ended"
        )
    return complete, lines


def _is_of_stack(ctx: typer.Context, location: str | None) -> bool:
    try:
        return not location or backup_limit.writes_to(context.stack(ctx), location)
    except MessagingError:  # a named store needs neither a project nor its state
        return False


def _age_limit(ctx: typer.Context, location: str | None, newest: Point) -> int | None:
    """Return the age in seconds at which the stack's own backup counts as behind; None for other stores."""
    if not _is_of_stack(ctx, location):
        return None
    limit = backup_limit.behind_seconds(context.stack(ctx)) or newest.notes.get(Notes.BEHIND)
    if not limit:
        output.note("cannot tell whether the backup is behind until `pulumi up` has upgraded its service")
    return int(limit) if limit else None


def _lost_schemas(store: Store, point: Point) -> list[str]:
    names = (point.documents.get(kind) for kind in ("schemas", "deleted"))
    try:
        return missing_types.warnings(*(store.document(name) if name else [] for name in names))
    except DamagedError as error:
        return [f"the schemas cannot be restored: {error}"]


def _facts(point: Point) -> dict[str, Any]:
    return {"number": point.number, "time": formats.iso(point.time)}


def _when(moment: int) -> str:
    return ", ".join(filter(None, (formats.iso(moment), formats.ago(moment, time.time()))))
