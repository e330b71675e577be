"""``messaging topic``: lists, describes, creates, changes and deletes topics."""

from collections.abc import Iterable, Mapping
from dataclasses import replace
from typing import TYPE_CHECKING, Annotated, Any

import typer

from messaging.admin import dead_letters, lookup
from messaging.admin.alter import topics as alter_topics
from messaging.admin.lookup import deadline
from messaging.admin.topics import matches_pattern
from messaging.cli import context, output
from messaging.cli.command_groups import verbs
from messaging.cli.consent import Consent, DryRun, Yes
from messaging.cli.output import Form, Internal, TopicName, TopicNames, options
from messaging.errors import CommandError, MessagingError, unknown
from messaging.kafka.model import TopicMetadata
from messaging.operations import topics
from messaging.stack.connection import ClusterConnection
from messaging.texts import spellings

if TYPE_CHECKING:
    from messaging.operations.topic_settings import TopicChange

app = verbs("topic", "Topics and their messages.", consume="messages", produce="messages", release="release")

Partitions = Annotated[int | None, typer.Option("--partitions", "-p", min=1, help="Number of partitions.")]
Settings = Annotated[list[str] | None, typer.Option("--config", "-c", help="Such as retention.ms=3600000.")]


@app.command("list")
def list_(
    ctx: typer.Context,
    pattern: Annotated[str, typer.Argument(help="A part of the name, or a pattern: 'sensor*'.")] = "",
    internal: Internal = False,
    every: Annotated[
        bool, typer.Option("--all", "-a", help="Include dead letter queues and internal topics.")
    ] = False,
) -> None:
    """List topics. In the table, dead letter queues are a column of their streams."""
    _, cluster = context.connect(ctx)
    existing = cluster.metadata(deadline()).topics
    matching = [topic for topic in existing.values() if matches_pattern(topic.name, pattern)]
    shown = [topic for topic in matching if internal or every or not topic.internal]
    if options.output is not Form.TABLE:
        output.show([_brief(topic) for topic in shown])
        return
    listed = shown if every else dead_letters.without_queues(shown)
    counts, silent = topics.count_dead_letters(cluster, listed)
    output.show([_brief(topic) | {"deadLetters": counts[topic.name]} for topic in listed])
    if not listed:
        output.note(f"no topic matches {pattern}" if pattern else "there are no topics yet")
    lookup.require_all_partitions(silent)


@app.command()
def describe(
    ctx: typer.Context,
    names: Annotated[
        list[str] | None,
        typer.Argument(help="The topics; all by default.", autocompletion=output.known_topics),
    ] = None,
) -> None:
    """Show messages, size on disk, in-sync replicas and consumer lag."""
    _, cluster = context.connect(ctx)
    rows: list[dict[str, Any]] = []
    estimated: list[str] = []
    descriptions = list(topics.describe(cluster, names or ()))
    for description in descriptions:
        topic = description.topic
        is_exact = description.exact_count is not None
        estimated += [] if is_exact else [topic.name]
        size = sum(description.sizes.values())
        row = _brief(topic) | {"messages": description.messages, "bytes": size, "lag": description.lag}
        if not names or options.output is Form.NAME:
            rows.append(row)
            continue
        entries = cluster.topic_config(topic.name, deadline())
        settings = {entry.name: entry.value for entry in entries if not entry.default}
        groups = [
            {"group": lag.group.id, "state": lag.group.state, "lag": lag.lag} for lag in description.groups
        ]
        partitions = _partitions(description)
        if options.output is Form.TABLE:
            listed = [{"setting": name, "value": value} for name, value in settings.items()]
            output.show_below([row], listed, partitions, groups)
        else:
            details = {"settings": settings, "partitionList": partitions, "groups": groups}
            rows.append(row | {"messagesCounted": is_exact} | details)
    output.show(rows)
    if options.output is Form.TABLE and estimated:
        which = f" of {', '.join(estimated)}" if names else ""
        output.note(
            f"messages{which} are counted by offsets: there are fewer after compaction or transactions"
        )
    lookup.require_all_partitions(
        partition for description in descriptions for partition in description.silent
    )
    lookup.require_all_groups(descriptions[0].unread if descriptions else ())


@app.command()
def create(
    ctx: typer.Context,
    names: Annotated[list[str], typer.Argument(help="The new topics.")],
    partitions: Partitions = None,
    replicas: Annotated[
        int | None, typer.Option("--replicas", "-r", min=1, help="Replication factor.")
    ] = None,
    config: Settings = None,
    if_not_exists: Annotated[
        bool, typer.Option("--if-not-exists", help="Do nothing if the topic exists.")
    ] = False,
    at_most: Annotated[bool, typer.Option("--at-most", hidden=True)] = False,
    dry_run: DryRun = False,
    yes: Yes = False,
) -> None:
    """Create temporary topics. Declare permanent ones in the catalogue."""
    consent = Consent(dry_run=dry_run, yes=yes)
    connection = context.connect(ctx)
    metadata = connection.cluster.metadata(deadline())
    settings = _assignments(config)
    admin = connection.admin_client()
    from messaging.operations import topic_settings  # `topic list` starts sooner without them
    from messaging.streams.catalogue.names import collisions

    # A dry run asks Kafka about each topic alone.
    if pairs := "; ".join(" and ".join(pair) for pair in collisions(names)):
        raise CommandError(f"Kafka refuses names that differ only in `.` and `_`: {pairs}. Rename one")

    def create_topic(name: str) -> None:
        copies = replicas
        if at_most and replicas:  # no more replicas than brokers
            copies = alter_topics.possible_replicas(admin, metadata, name, replicas)
        limit = topic_settings.limit_of_new(connection.cluster, name, partitions, copies, settings)
        try:
            alter_topics.create(admin, name, partitions, copies, settings | limit, dry_run=dry_run)
        except MessagingError as error:
            if not any(setting in str(error) for setting in limit):
                raise
            alter_topics.create(admin, name, partitions, copies, settings, dry_run=dry_run)
            output.note(_without_limit(name, limit))

    new = dict.fromkeys(name for name in names if not (if_not_exists and name in metadata.topics))
    consent.each("created", "would create", new, create_topic)


@app.command()
def delete(ctx: typer.Context, names: TopicNames, dry_run: DryRun = False, yes: Yes = False) -> None:
    """Delete topics with their messages."""
    consent = Consent(dry_run=dry_run, yes=yes)
    platform, cluster = connection = context.connect(ctx)
    names = [*dict.fromkeys(names)]
    chosen = [lookup.topic(cluster, name) for name in names]
    admin = connection.admin_client()
    for topic in chosen:
        marks = cluster.watermarks(topic.online_partitions, deadline())
        count = sum(mark.count for mark in marks.values())
        loss = f"This deletes {topic.name} of {platform.name} with up to {count:,} messages"
        if silent := [str(key[1]) for key in topic.partition_ids if key not in marks]:
            loss += f", and all in the partitions that do not answer ({', '.join(silent)})"
        if topic.name in platform.topics:
            create = f"messaging topic create-iot-topics{context.target(ctx).arguments()}"
            loss += f". It is in the catalogue: `{create}` creates it again, empty"
        consent.require(topic.name, loss)

    def delete_topic(name: str) -> None:
        if consent.acts:
            alter_topics.delete(admin, name)

    consent.each("deleted", "would delete", names, delete_topic)


@app.command()
def alter(
    ctx: typer.Context,
    name: TopicName,
    partitions: Partitions = None,
    config: Settings = None,
    dry_run: DryRun = False,
    yes: Yes = False,
) -> None:
    """Add partitions to a topic, or change its settings."""
    consent = Consent(dry_run=dry_run, yes=yes)
    if partitions is None and not config:
        raise CommandError(
            f"nothing was changed: name a new value for {name}, such as -p 12 or -c retention.ms=1"
        )
    platform, cluster = connection = context.connect(ctx)
    topic = lookup.topic(cluster, name)
    before = len(topic.partitions)
    planned = _plan_change(connection, name, _assignments(config))
    changes = planned.settings
    admin = connection.admin_client()
    if partitions and changes:  # a refused setting must not leave partitions that cannot be removed
        alter_topics.configure(admin, name, changes, dry_run=True)
    _confirm_change(connection, name, planned.loss, consent, adds_partitions=(partitions or 0) > before)
    if partitions is not None:
        alter_topics.add_partitions(admin, topic, partitions, dry_run=dry_run)
        output.note("new messages of a key may go to another partition than the old ones")
        if name in platform.topics:
            output.note("change its entry in the catalogue, too, or `pulumi up` is refused")
    verb = "would have" if dry_run else "has"
    done = [f"{name} {verb} {partitions} partitions, {before} before"] if partitions else []
    text = "\n".join(done + _configure(connection, name, changes, dry_run=dry_run))
    consent.show_result(text, topic=name, partitions=partitions or before, before=before, settings=changes)


@app.command("config")
def config_(
    ctx: typer.Context,
    name: TopicName,
    change: Annotated[list[str] | None, typer.Option("--set", help="Such as retention.ms=1000.")] = None,
    unset: Annotated[list[str] | None, typer.Option(help="A setting to reset to its default.")] = None,
    every: Annotated[bool, typer.Option("--all", help="Include defaults.")] = False,
    dry_run: DryRun = False,
    yes: Yes = False,
) -> None:
    """Show a topic's settings, or change them."""
    _, cluster = connection = context.connect(ctx)
    lookup.topic(cluster, name)
    entries = cluster.topic_config(name, deadline())
    known = [entry.name for entry in entries]
    # Kafka resets any name without a word, and the meant setting would stay.
    if misspelled := [setting for setting in unset or () if setting not in known]:
        raise unknown("setting", misspelled[0], known)
    if change or unset:
        planned = _plan_change(connection, name, _assignments(change) | dict.fromkeys(unset or ()))
        changes = planned.settings
        consent = Consent(dry_run=dry_run, yes=yes)
        _confirm_change(connection, name, planned.loss, consent)
        consent.show_result(
            "\n".join(_configure(connection, name, changes, dry_run=dry_run)), topic=name, settings=changes
        )
        return
    shown = [entry for entry in entries if every or not entry.default]
    output.show([{"setting": entry.name, "value": entry.value, "source": entry.source} for entry in shown])


@app.command()
def trim(
    ctx: typer.Context,
    name: TopicName,
    before: Annotated[str, typer.Option(help="An offset, end, or a time such as @-7d.")],
    partition: output.PartitionNumbers = None,
    dry_run: DryRun = False,
    yes: Yes = False,
) -> None:
    """Delete a topic's oldest messages."""
    consent = Consent(dry_run=dry_run, yes=yes)
    output.note_time(before)
    platform, cluster = connection = context.connect(ctx)
    ends, lost = topics.plan_trim(cluster, name, before, ",".join(partition or ()))
    admin = connection.admin_client()
    if not lost:
        consent.show_result(f"{name} has no messages before {before}", topic=name, deleted=0)
        return
    topics.refuse_untrimmable(cluster, name, context.target(ctx).arguments())
    consent.require(name, f"This deletes up to {lost:,} of the oldest messages of {name} in {platform.name}")
    if consent.acts:
        alter_topics.delete_before(admin, ends)
    messages = f"{lost} messages of {name}"
    consent.show_result(f"deleted {messages}", f"would delete {messages}", topic=name, deleted=lost)


@app.command("create-iot-topics")
def create_iot_topics(ctx: typer.Context, dry_run: DryRun = False, yes: Yes = False) -> None:
    """Create the catalogue's missing topics, as they were deployed.

    With --brokers and no deployed stack, it reads them from schemas/.
    """
    consent = Consent(dry_run=dry_run, yes=yes)
    connection = context.connect(ctx)
    existing = connection.cluster.metadata(deadline()).topics
    wanted = context.catalogue_contents(ctx).topics
    admin = connection.admin_client()

    def create_topic(name: str) -> None:
        topic = wanted[name]
        alter_topics.create(admin, name, topic.partitions, topic.replicas, topic.config, dry_run=dry_run)

    missing = sorted(wanted.keys() - existing)
    consent.each("created", "would create", missing, create_topic)
    if options.output is not Form.JSON and (consent.acts or not missing):
        typer.echo(f"all {len(wanted)} topics of the catalogue are there")


def _brief(topic: TopicMetadata) -> dict[str, Any]:
    return {
        "name": topic.name,
        "partitions": len(topic.partitions),
        "replicas": topic.replication,
        "outOfSync": topic.under_replicated,
    }


def _partitions(description: topics.Description) -> list[dict[str, Any]]:
    name = description.topic.name
    marks = description.marks
    return [
        {
            "partition": partition.id,
            "leader": partition.leader,
            "replicas": partition.replicas,
            "inSync": partition.isr,
            "first": mark.low if (mark := marks.get((name, partition.id))) else None,
            "next": mark.high if mark else None,
            "bytes": description.sizes.get((name, partition.id)),
        }
        for partition in description.topic.partitions
    ]


def _assignments(texts: Iterable[str] | None) -> dict[str, str]:
    pairs = [text.partition("=") for text in texts or ()]
    if invalid := [name for name, equals, _ in pairs if not equals]:
        raise CommandError(
            f"{', '.join(invalid)}: a setting must be NAME=VALUE, such as retention.ms=3600000"
        )
    return {
        name.strip(): spellings.for_kafka(name.strip(), value.strip()) or value.strip()
        for name, _, value in pairs
    }


def _plan_change(
    connection: ClusterConnection, name: str, changes: Mapping[str, str | None]
) -> "TopicChange":
    """Add the age limit to the changes, unless the cluster refuses it, as a hosted service may."""
    from messaging.operations import topic_settings  # `topic list` starts sooner without it

    admin = connection.admin_client()
    planned = topic_settings.plan_change(connection.cluster, name, changes)
    if limit := {key: value for key, value in planned.settings.items() if key not in changes}:
        try:
            alter_topics.configure(admin, name, limit, dry_run=True)
        except MessagingError as error:
            if not any(setting in str(error) for setting in limit):
                raise
            output.note(_without_limit(name, limit))
            return replace(planned, settings=changes)
    return planned


def _without_limit(topic: str, limit: Iterable[str]) -> str:
    return (
        f"the cluster refuses {', '.join(limit)}, so {topic} may acknowledge a message that is older than "
        "its retention, and delete it at once"
    )


def _configure(
    connection: ClusterConnection, name: str, changes: Mapping[str, str | None], *, dry_run: bool
) -> list[str]:
    """Change settings of a topic, and return a line for each."""
    if not changes:
        return []
    alter_topics.configure(connection.admin_client(), name, changes, dry_run=dry_run)
    if name in connection.platform.topics:
        output.note("change the catalogue, too, or an update after `pulumi refresh` reverts it")
    if dry_run:
        return [
            f"{name}: {key} would be {'the default' if value is None else value}"
            for key, value in changes.items()
        ]
    return [f"{name}: {key} {'is the default' if value is None else value}" for key, value in changes.items()]


def _confirm_change(
    connection: ClusterConnection,
    topic: str,
    loss: str,
    consent: Consent,
    *,
    adds_partitions: bool = False,
) -> None:
    """Ask before changing a topic that the stack has not created, and before what cannot be undone."""
    platform = connection.platform
    lasting = []
    if loss:
        output.note(loss)
        lasting.append(f"This can delete messages of {topic} in {platform.name}")
    if adds_partitions:
        lasting.append(f"This adds partitions to {topic} in {platform.name}, which cannot be removed again")
    if not platform.stack:
        warning = f"This changes {topic} in {platform.name}, which no stack of this project has created"
        consent.require(topic, ". ".join((warning, *lasting)))
    elif platform.is_existing and topic not in platform.topics:
        warning = f"This changes {topic}, which the stack {platform.stack.name} has not made"
        consent.require(topic, ". ".join((warning, *lasting)))
    elif loss:
        consent.require(topic, ". ".join(lasting))
    elif lasting:
        consent.ask(topic, ". ".join(lasting))
