"""``messaging group``: consumer groups, their lag and their offsets."""

from collections.abc import Iterable, Sequence
from typing import Annotated, Any

import typer

from messaging.admin import groups
from messaging.admin.alter.groups import IDLE, commit
from messaging.admin.alter.results import answer
from messaging.admin.cluster import KafkaReader
from messaging.admin.groups import GroupLag
from messaging.admin.model import PartitionId
from messaging.admin.positions import GRAMMAR, Position, position
from messaging.cli import output
from messaging.cli.output import Execute, Form, Internal, Watch, Yes, options
from messaging.errors import CommandError
from messaging.stack import connection

app = output.verbs("group", "Consumer groups: their members, lag and offsets.")

MOST = 10_000

Name = Annotated[str, typer.Argument(help="The group.")]


@app.command("list")
def list_(internal: Internal = False) -> None:
    """List groups with their lag."""
    _, cluster = connection.connect()
    output.show([_brief(group) for group in _all(cluster, internal=internal)])


@app.command()
def describe(names: Annotated[list[str], typer.Argument(help="The groups.")]) -> None:
    """Show a group's members, and its offsets and lag in each partition."""
    _, cluster = connection.connect()
    lags = [connection.group(cluster, name) for name in names]
    if options.output is not Form.TABLE:
        rows = [_brief(lag) | {"members": _members(lag), "partitions": _standing(lag)} for lag in lags]
        output.show(rows)
        return
    for lag in lags:
        output.show_below([_brief(lag)], _members(lag), _standing(lag))


@app.command()
def lag(
    names: Annotated[list[str] | None, typer.Argument(help="The groups; all by default.")] = None,
    watch: Watch = None,
) -> None:
    """Show how many messages groups have yet to read, by topic; the sum of each group first."""
    _, cluster = connection.connect()

    def look() -> None:
        rows = []
        for group in [connection.group(cluster, name) for name in names] if names else _all(cluster):
            lags = {"all": group.lag} | {
                topic: connection.of_topic(group, topic).lag for topic in group.topics
            }
            rows += [{"group": group.group.id, "topic": topic, "lag": lag} for topic, lag in lags.items()]
        output.show(rows)

    output.repeat(look, watch)


@app.command("reset-offsets")
def reset_offsets(
    name: Name,
    to: Annotated[str, typer.Option(help=f"{GRAMMAR}; + and - from where it is.")],
    topic: Annotated[list[str] | None, typer.Option("--topic", "-t", help="TOPIC, or TOPIC:0,2.")] = None,
    execute: Execute = False,
) -> None:
    """Set a group's offsets. The group must have no members."""
    platform, cluster = connection.connect()
    group = connection.group(cluster, name, new=bool(topic))
    if group.group.state not in IDLE:
        members = ", ".join(sorted({member.client_id for member in group.group.members})) or group.group.state
        raise CommandError(
            f"{name} has running members ({members}): stop them first, or they keep their old offsets"
        )
    committed = {
        (partition.topic, partition.partition): partition.committed for partition in group.partitions
    }
    places = _places(cluster, topic, committed)
    marks = cluster.watermarks(places, connection.deadline())
    offsets = connection.offsets(cluster, marks, position(to))
    if to[:1] in ("+", "-"):  # relative to the committed offset
        for place, mark in marks.items():
            target = Position(base="offset", number=(committed.get(place) or 0) + int(to))
            offsets[place] = target.offset(mark)
    connection.own(platform, cluster)
    if execute:
        commit(cluster, name, offsets)
    steps = [
        {"topic": place[0], "partition": place[1], "before": committed.get(place), "after": offset}
        for place, offset in sorted(offsets.items())
    ]
    output.show_steps(steps, execute=execute, none="")


@app.command()
def delete(names: Annotated[list[str], typer.Argument(help="The groups.")], yes: Yes = False) -> None:
    """Delete groups with their committed offsets."""
    platform, cluster = connection.connect()
    existing = [connection.group(cluster, name) for name in names]
    admin = connection.own(platform, cluster)
    for group in existing:
        where = ", ".join(group.topics) or "no topic"
        loss = f"This deletes the committed offsets of {group.group.id} for {where} in {platform.name}"
        output.ask_for(group.group.id, loss, yes=yes)
    forget = admin.delete_consumer_groups
    output.each("deleted", names, lambda name: answer(forget([name])[name], f"{name} stays"))


def _all(cluster: KafkaReader, *, internal: bool = False) -> Sequence[GroupLag]:
    listing = groups.list_groups(cluster, connection.deadline(), most=MOST)
    for problem in listing.problems:
        output.note(f"not all could be read: {problem}")
    return [row for row in listing.rows if internal or not row.internal]


def _brief(lag: GroupLag) -> dict[str, Any]:
    group = lag.group
    return {
        "group": group.id,
        "state": group.state,
        "members": len(group.members),
        "topics": lag.topics,
        "lag": lag.lag,
    }


def _members(lag: GroupLag) -> list[dict[str, Any]]:
    return [
        {
            "client": member.client_id,
            "host": member.host.lstrip("/"),
            "partitions": [f"{topic}-{number}" for topic, number in member.assigned],
        }
        for member in lag.group.members
    ]


def _standing(lag: GroupLag) -> list[dict[str, Any]]:
    return [
        {
            "topic": place.topic,
            "partition": place.partition,
            "committed": place.committed,
            "end": place.offsets.high if place.offsets else None,
            "lag": place.lag,
            "client": place.client_id,
        }
        for place in lag.partitions
    ]


def _places(
    cluster: KafkaReader, chosen: Iterable[str] | None, committed: Iterable[PartitionId]
) -> list[PartitionId]:
    """The chosen partitions: all with committed offsets, or those of topics."""
    topics = cluster.metadata(connection.deadline()).topics
    places = [] if chosen else [place for place in committed if place[0] in topics]
    for text in chosen or ():
        name, _, numbers = text.partition(":")
        places += connection.places_of(cluster, name, numbers)
    if not places:
        raise CommandError("nothing was changed: the group has no offsets yet, so name a --topic")
    return places
