"""``messaging group``: consumer groups, their lag and their offsets."""

from typing import Annotated, Any

import typer

from messaging.admin import lookup
from messaging.admin.alter import groups as alter_groups
from messaging.admin.groups import GroupLag, PartitionLag
from messaging.admin.positions import GRAMMAR
from messaging.cli import context, output
from messaging.cli.command_groups import verbs
from messaging.cli.consent import Consent, DryRun, Execute, Yes
from messaging.cli.output import Form, Internal, Watch, options
from messaging.errors import CommandError
from messaging.kafka.model import CONSUMER
from messaging.operations.groups import (
    chosen_groups,
    list_groups,
    plan_copy,
    plan_reset,
    refuse_incomplete,
    refuse_running,
    refuse_topics,
)

app = verbs("group", "Consumer groups: their members, lag and offsets.")

Name = Annotated[str, typer.Argument(help="The group.")]
Names = Annotated[list[str] | None, typer.Argument(help="The groups, or patterns: 'shop-*'; all by default.")]


@app.command("list")
def list_(ctx: typer.Context, internal: Internal = False) -> None:
    """List groups with their lag."""
    _, cluster = context.connect(ctx)
    listed = list_groups(cluster, internal=internal)
    output.show([_brief(group) for group in listed.lags])
    refuse_incomplete(cluster, listed)


@app.command()
def describe(ctx: typer.Context, names: Names = None) -> None:
    """Show a group's members, and its offsets and lag in each partition."""
    _, cluster = context.connect(ctx)
    listed = chosen_groups(cluster, names or ())
    if options.output is not Form.TABLE:
        output.show([_described(lag) for lag in listed.lags])
    else:
        for lag in listed.lags:
            output.show_below([_brief(lag)], _members(lag), _offsets(lag))
            if (kind := lag.group.kind) != CONSUMER:
                output.note(
                    f"this is a {kind} group: Kafka's own tool shows more, see docs/cli.md#share-groups"
                )
    refuse_incomplete(cluster, listed)


@app.command()
def lag(ctx: typer.Context, names: Names = None, watch: Watch = None) -> None:
    """Show consumer lag: each group's total, then by topic.

    The lag counts from the oldest unfinished message. For a consumer with `concurrency`, a second table shows
    how many keys have unfinished messages, and how many messages are not read yet.
    """
    _, cluster = context.connect(ctx)

    def show_lag() -> None:
        chosen = chosen_groups(cluster, names or ())
        rows = [row for group in chosen.lags for row in _by_topic(group)]
        output.show([_brief(group) for group in chosen.lags] if options.output is Form.NAME else rows)
        noted = [row for group in chosen.lags if group.has_notes for row in _by_partition(group)]
        if noted and options.output is Form.TABLE:
            output.say("")
            output.show(noted)
        try:
            refuse_incomplete(cluster, chosen)
        except CommandError as error:
            if not watch:
                raise
            output.note(str(error))

    output.repeat(show_lag, watch)


@app.command("reset-offsets")
def reset_offsets(
    ctx: typer.Context,
    name: Name,
    to: Annotated[str, typer.Option(help=f"{GRAMMAR}; +N and -N are relative to the committed offset.")] = "",
    to_group: Annotated[str, typer.Option(help="Copy the offsets of this group, instead of --to.")] = "",
    topic: Annotated[list[str] | None, typer.Option("--topic", "-t", help="TOPIC, or TOPIC:0,2.")] = None,
    execute: Execute = False,
    dry_run: DryRun = False,
    yes: Yes = False,
) -> None:
    """Set a group's offsets. The group must have no members."""
    consent = Consent(dry_run=dry_run, yes=yes, execute=execute)
    if bool(to) == bool(to_group):
        ctx.fail("Give either --to with a position, or --to-group with the group whose offsets to copy.")
    if to:
        output.note_time(to)
    _, cluster = connection = context.connect(ctx)
    plan = plan_reset if to else plan_copy
    committed, offsets = plan(cluster, name, to or to_group, topic or ())
    connection.admin_client()  # refuses a cluster that is not the stack's
    if consent.acts:
        alter_groups.commit(cluster, name, offsets)
    steps = [
        {
            "topic": partition[0],
            "partition": partition[1],
            "before": committed.get(partition),
            "after": offset,
        }
        for partition, offset in sorted(offsets.items())
    ]
    consent.show_steps(steps, none="")


@app.command()
def delete(
    ctx: typer.Context,
    names: Annotated[list[str], typer.Argument(help="The groups.")],
    topics: Annotated[
        list[str] | None,
        typer.Option(
            "--topic", "-t", help="Only the offsets of this topic, which the group no longer reads."
        ),
    ] = None,
    dry_run: DryRun = False,
    yes: Yes = False,
) -> None:
    """Delete groups with their committed offsets, or only their offsets for some topics."""
    consent = Consent(dry_run=dry_run, yes=yes)
    platform, cluster = connection = context.connect(ctx)
    names = [*dict.fromkeys(names)]
    existing = [lookup.group(cluster, name) for name in names]
    if topics:
        refuse_topics(existing, topics)
    else:
        refuse_running(existing)
    admin = connection.admin_client()
    for group in existing:
        where = ", ".join(topics or group.topics) or "no topic"
        loss = f"This deletes the committed offsets of {group.group.id} for {where} in {platform.name}"
        consent.require(group.group.id, loss)

    def delete_group(name: str) -> None:
        if consent.acts:
            alter_groups.delete(admin, name)

    def delete_offsets(name: str) -> None:
        if consent.acts:
            committed = existing[names.index(name)].committed
            alter_groups.delete_offsets(
                cluster, name, [each for each in committed if each[0] in (topics or ())]
            )

    if topics:
        verb = f"{'deleted' if consent.acts else 'would delete'} the offsets in {', '.join(topics)} of"
        output.each("deleted", names, delete_offsets, verb, topics=topics, dryRun=not consent.acts)
    else:
        consent.each("deleted", "would delete", names, delete_group)


def _brief(lag: GroupLag) -> dict[str, Any]:
    group = lag.group
    return {
        "group": group.id,
        "state": group.state,
        "members": len(group.members) if group.kind == CONSUMER else None,
        "topics": lag.topics,
        "lag": lag.lag,
        "kind": group.kind,
    }


def _by_topic(lag: GroupLag) -> list[dict[str, Any]]:
    """Return a group's total, and its lag in each topic. In JSON, these rows have what its notes say."""
    rows = []
    for topic, part in ({"all": lag} | {topic: lag.in_topic(topic) for topic in lag.topics}).items():
        row: dict[str, Any] = {"group": lag.group.id, "topic": topic, "lag": part.lag}
        if lag.has_notes and options.output is Form.JSON:
            row |= _beyond_commit(part) | ({} if part is lag else {"partitions": _by_partition(part)})
        rows.append(row)
    return rows


def _by_partition(lag: GroupLag) -> list[dict[str, Any]]:
    return [
        {"group": lag.group.id, "topic": row.topic, "partition": row.partition, "lag": row.lag}
        | _beyond_commit(row)
        for row in lag.partitions
    ]


def _beyond_commit(lag: GroupLag | PartitionLag) -> dict[str, Any]:
    return {"unfinishedKeys": lag.unfinished_keys, "unread": lag.unread}


def _described(lag: GroupLag) -> dict[str, Any]:
    """Return a group's details. Its members are None if they are not read for its kind of group."""
    members = _members(lag) if lag.group.kind == CONSUMER else None
    return _brief(lag) | {"members": members, "partitions": _offsets(lag)}


def _members(lag: GroupLag) -> list[dict[str, Any]]:
    return [
        {
            "client": member.client_id,
            "host": member.host.lstrip("/"),
            "partitions": [f"{topic}-{number}" for topic, number in member.assigned],
        }
        for member in lag.group.members
    ]


def _offsets(lag: GroupLag) -> list[dict[str, Any]]:
    return [
        {
            "topic": partition.topic,
            "partition": partition.partition,
            "committed": partition.committed,
            "end": partition.offsets.high if partition.offsets else None,
            "lag": partition.lag,
            **(_beyond_commit(partition) if lag.has_notes else {}),
            "client": partition.client_id,
        }
        for partition in lag.partitions
    ]
