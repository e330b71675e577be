"""``messaging topic``: the topics of a platform, by hand. What must always be there is in the catalogue."""

from collections import Counter
from collections.abc import Iterable, Mapping
from contextlib import closing
from typing import Annotated, Any

import typer
from confluent_kafka.admin import (
    AdminClient,
    AlterConfigOpType,
    ConfigEntry,
    ConfigResource,
    NewPartitions,
    NewTopic,
    ResourceType,
)

from messaging.admin import dead_letters
from messaging.admin.alter.results import answer
from messaging.admin.cluster import KafkaReader
from messaging.admin.model import Partition, PartitionId, Topic, Watermarks
from messaging.admin.timed_reads import attempt
from messaging.admin.topics import fits, messages_in
from messaging.cli import output
from messaging.cli.output import DryRun, Form, Internal, TopicName, TopicNames, Yes, options
from messaging.errors import CommandError
from messaging.stack import connection, project
from messaging.stack.project import Platform

app = output.verbs(
    "topic", "Topics and their messages.", consume="messages", produce="messages", release="release"
)

_TOPIC = "kafka:index/topic:Topic"
_MOST_GROUPS = 10_000
_READ = 64 * 1024 * 1024
"""Bytes of a topic that are read to count its messages; reading more would take long."""

Partitions = Annotated[int | None, typer.Option("--partitions", "-p", min=1, help="How many.")]
Settings = Annotated[list[str] | None, typer.Option("--config", "-c", help="Such as retention.ms=3600000.")]


@app.command("list")
def list_(
    pattern: Annotated[str, typer.Argument(help="A part of the name, or a pattern: 'sensor*'.")] = "",
    internal: Internal = False,
    every: Annotated[bool, typer.Option("--all", "-a", help="Dead letter queues and internal ones.")] = False,
) -> None:
    """List topics. In the table, dead letter queues are a column of their streams."""
    _, cluster = connection.connect()
    there = cluster.metadata(connection.deadline()).topics
    fitting = [topic for topic in there.values() if fits(topic.name, pattern)]
    shown = [topic for topic in fitting if internal or every or not topic.internal]
    if options.output is not Form.TABLE:
        output.show([_brief(topic) for topic in shown])
        return
    listed = shown if every else dead_letters.without_queues(shown)
    queues = {topic.name: dead_letters.queues_of(topic.name, there) for topic in listed}
    places = sorted(
        {place for found in queues.values() for queue in found for place in queue.online_partitions}
    )
    marks, problem = attempt(lambda: cluster.watermarks(places, connection.deadline()))
    output.show(
        [_brief(topic) | {"deadLetters": messages_in(queues[topic.name], marks or {})} for topic in listed]
    )
    if problem:
        output.note(f"dead letters could not be counted: {problem}")
    if not listed:
        output.note(f"no topic matches {pattern}" if pattern else "there are no topics yet")


@app.command()
def describe(
    names: Annotated[
        list[str] | None,
        typer.Argument(help="The topics; all by default.", autocompletion=output.known_topics),
    ] = None,
) -> None:
    """Show messages, size on disk, replicas in sync and the lag of those who read."""
    from messaging.admin import groups  # `list` does not wait for it

    _, cluster = connection.connect()
    there = cluster.metadata(connection.deadline()).topics.values()
    named = [connection.topic(cluster, name) for name in names or ()]
    chosen = named or [topic for topic in there if not topic.internal]
    marks = cluster.watermarks(
        [place for topic in chosen for place in topic.online_partitions], connection.deadline()
    )
    sizes = _sizes(cluster)
    readers = groups.list_groups(cluster, connection.deadline(), most=_MOST_GROUPS).rows
    rows: list[dict[str, Any]] = []
    by_offsets: list[str] = []
    for topic in chosen:
        partitions = [_partition(topic, partition, marks, sizes) for partition in topic.partitions]
        size = sum(partition["bytes"] or 0 for partition in partitions)
        own_marks = {place: marks[place] for place in topic.online_partitions if place in marks}
        counted = _counted(cluster, own_marks) if named and size <= _READ * topic.replication else None
        by_offsets += [topic.name] if counted is None else []
        reading = [
            connection.of_topic(reader, topic.name) for reader in readers if topic.name in reader.topics
        ]
        lags = [one.lag for one in reading if one.lag is not None]
        row = _brief(topic) | {
            "messages": sum(mark.count for mark in own_marks.values()) if counted is None else counted,
            "bytes": size,
            "lag": sum(lags) if lags else None,
        }
        if not named or options.output is Form.NAME:
            rows.append(row)
            continue
        entries = cluster.topic_config(topic.name, connection.deadline())
        settings = {entry.name: entry.value for entry in entries if not entry.default}
        groups_there = [{"group": one.group.id, "state": one.group.state, "lag": one.lag} for one in reading]
        if options.output is Form.TABLE:
            listed = [{"setting": name, "value": value} for name, value in settings.items()]
            output.show_below([row], listed, partitions, groups_there)
        else:
            more = {"settings": settings, "partitionList": partitions, "groups": groups_there}
            rows.append(row | {"messagesCounted": counted is not None} | more)
    output.show(rows)
    if options.output is Form.TABLE and by_offsets:
        which = f" of {', '.join(by_offsets)}" if named else ""
        output.note(
            f"messages{which} are counted by offsets: there are fewer after compaction or transactions"
        )


@app.command()
def create(
    names: Annotated[list[str], typer.Argument(help="The new topics.")],
    partitions: Partitions = None,
    replicas: Annotated[int | None, typer.Option("--replicas", "-r", min=1, help="Copies.")] = None,
    config: Settings = None,
    if_not_exists: Annotated[
        bool, typer.Option("--if-not-exists", help="Do nothing if the topic exists.")
    ] = False,
    at_most: Annotated[bool, typer.Option("--at-most", hidden=True)] = False,
    dry_run: DryRun = False,
) -> None:
    """Create topics by hand. Those that must always be there belong into the catalogue."""
    platform, cluster = connection.connect()
    metadata = cluster.metadata(connection.deadline())
    settings = _assignments(config)
    admin = connection.own(platform, cluster)
    if at_most and replicas:  # not more copies than there are brokers
        replicas = min(replicas, len(metadata.brokers))

    new = {
        name: NewTopic(name, partitions or -1, replicas or -1, config=settings)
        for name in names
        if not (if_not_exists and name in metadata.topics)
    }
    verb = "would create" if dry_run else "created"
    output.each("created", new, lambda name: _create(admin, new[name], dry_run=dry_run), verb, dryRun=dry_run)


@app.command()
def delete(names: TopicNames, yes: Yes = False) -> None:
    """Delete topics with their messages."""
    platform, cluster = connection.connect()
    found = [connection.topic(cluster, name) for name in names]
    admin = connection.own(platform, cluster)
    for topic in found:
        count = sum(
            watermark.count
            for watermark in cluster.watermarks(topic.online_partitions, connection.deadline()).values()
        )
        loss = f"This deletes {topic.name} of {platform.name} with up to {count:,} messages"
        if topic.name in platform.topics:
            loss += ". It is in the catalogue: `messaging topic create-iot-topics` makes it again, empty"
        output.ask_for(topic.name, loss, yes=yes)
    drop = admin.delete_topics
    output.each("deleted", names, lambda name: answer(drop([name])[name], f"{name} stays"))


@app.command()
def alter(name: TopicName, partitions: Partitions = None, config: Settings = None, yes: Yes = False) -> None:
    """Give a topic more partitions, or other settings."""
    if partitions is None and not config:
        raise CommandError(
            f"nothing was changed: name a new value for {name}, such as -p 12 or -c retention.ms=1"
        )
    platform, cluster = connection.connect()
    before = len(connection.topic(cluster, name).partitions)
    changes = _assignments(config)
    admin = connection.own(platform, cluster)
    connection.confirm_change(platform, name, yes=yes)
    if partitions is not None:
        what = f"{name} has {before} partitions and did not get {partitions}"
        answer(admin.create_partitions([NewPartitions(name, partitions)])[name], what)
        output.note("new messages of a key may go to another partition than the old ones")
        if name in platform.topics:
            output.note("change schemas/streams.yaml, too, or `pulumi up` is refused")
    done = [f"{name} has {partitions} partitions, {before} before"] if partitions else []
    text = "\n".join(done + _set(platform, cluster, name, changes))
    output.show_result(text, topic=name, partitions=partitions or before, before=before, settings=changes)


@app.command("config")
def config_(
    name: TopicName,
    change: Annotated[list[str] | None, typer.Option("--set", help="Such as retention.ms=1000.")] = None,
    unset: Annotated[list[str] | None, typer.Option(help="What is to be the default.")] = None,
    every: Annotated[bool, typer.Option("--all", help="Defaults, too.")] = False,
    yes: Yes = False,
) -> None:
    """Show a topic's settings, or change them."""
    platform, cluster = connection.connect()
    connection.topic(cluster, name)
    if change or unset:
        changes = _assignments(change) | dict.fromkeys(unset or ())
        connection.confirm_change(platform, name, yes=yes)
        output.show_result("\n".join(_set(platform, cluster, name, changes)), topic=name, settings=changes)
        return
    entries = cluster.topic_config(name, connection.deadline())
    shown = [entry for entry in entries if every or not entry.default]
    output.show([{"setting": one.name, "value": one.value, "source": one.source} for one in shown])


@app.command()
def trim(
    name: TopicName,
    before: Annotated[str, typer.Option(help="An offset, end, or a time such as @-7d.")],
    yes: Yes = False,
) -> None:
    """Delete a topic's oldest messages."""
    from messaging.admin.positions import position  # `list` does not wait for it

    platform, cluster = connection.connect()
    topic = connection.topic(cluster, name)
    marks = cluster.watermarks(topic.online_partitions, connection.deadline())
    ends = connection.offsets(cluster, marks, position(before))
    lost = sum(ends[place] - marks[place].low for place in marks)
    admin = connection.own(platform, cluster)
    if not lost:
        output.show_result(f"{name} has no messages before {before}", topic=name, deleted=0)
        return
    output.ask_for(
        name, f"This deletes up to {lost:,} of the oldest messages of {name} in {platform.name}", yes=yes
    )
    connection.delete_before(admin, ends)
    output.show_result(f"deleted {lost} messages of {name}", topic=name, deleted=lost)


@app.command("create-iot-topics")
def create_iot_topics() -> None:
    """Make again what somebody has deleted of the catalogue's topics, as they were deployed."""
    platform, cluster = connection.connect()
    there = cluster.metadata(connection.deadline()).topics
    resources = project.resources_of(options.stack)
    wanted = {
        one["name"]: NewTopic(
            one["name"], int(one["partitions"]), int(one["replicationFactor"]), config=one.get("config") or {}
        )
        for one in (resource["inputs"] for resource in resources if resource["type"] == _TOPIC)
    }
    admin = connection.own(platform, cluster)
    output.each("created", sorted(wanted.keys() - there), lambda name: _create(admin, wanted[name]))
    if options.output is not Form.JSON:
        typer.echo(f"all {len(wanted)} topics of the catalogue are there")


def _create(admin: AdminClient, new: NewTopic, *, dry_run: bool = False) -> None:
    future = admin.create_topics([new], validate_only=dry_run)[new.topic]
    answer(future, f"{new.topic} was not created")


def _brief(topic: Topic) -> dict[str, Any]:
    return {
        "name": topic.name,
        "partitions": len(topic.partitions),
        "replicas": topic.replication,
        "outOfSync": topic.under_replicated,
    }


def _partition(
    topic: Topic, one: Partition, marks: Mapping[PartitionId, Watermarks], sizes: Mapping[PartitionId, int]
) -> dict[str, Any]:
    place = (topic.name, one.id)
    return {
        "partition": one.id,
        "leader": one.leader,
        "replicas": one.replicas,
        "inSync": one.isr,
        "first": marks[place].low if place in marks else None,
        "next": marks[place].high if place in marks else None,
        "bytes": sizes.get(place),
    }


def _counted(cluster: KafkaReader, marks: Mapping[PartitionId, Watermarks]) -> int | None:
    """How many messages a consumer gets of these partitions; None if they cannot be read."""
    from messaging.kafka.protocol import NodeError
    from messaging.operations.backup import batches
    from messaging.operations.backup.log import Log

    count = 0
    with closing(Log(cluster, throttled_seconds=15)) as log:
        for place, one in marks.items():
            at, stable = one.low, one.high
            while at < min(one.high, stable):
                try:
                    found, at, stable, _ = log.read(place, at)
                except NodeError:
                    return None
                count += sum(batches.count_before(batch, one.low, one.high) for batch in found)
    return count


def _sizes(cluster: KafkaReader) -> dict[PartitionId, int]:
    """Bytes on the disks of all brokers that answer."""
    from messaging.kafka.cluster import log_sizes
    from messaging.kafka.protocol import NodeError

    found: Counter[PartitionId] = Counter()
    for broker in cluster.addresses(connection.deadline()):
        try:
            found.update(log_sizes(broker))
        except NodeError as error:
            output.note(f"sizes are without those of one broker: {error}")
    return found


def _assignments(texts: Iterable[str] | None) -> dict[str, str]:
    pairs = [text.partition("=") for text in texts or ()]
    if strange := [name for name, equals, _ in pairs if not equals]:
        raise CommandError(f"{', '.join(strange)}: no setting. Such as: retention.ms=3600000")
    return {name.strip(): value.strip() for name, _, value in pairs}


def _set(platform: Platform, cluster: KafkaReader, name: str, wanted: Mapping[str, str | None]) -> list[str]:
    """Changes settings of a topic, None to its default; what was done."""
    if not wanted:
        return []
    kinds = AlterConfigOpType.SET, AlterConfigOpType.DELETE
    entries = [
        ConfigEntry(setting, value, incremental_operation=kinds[value is None])
        for setting, value in wanted.items()
    ]
    resource = ConfigResource(ResourceType.TOPIC, name, incremental_configs=entries)
    admin = connection.own(platform, cluster)  # an answer needs it as long as it is on its way
    (future,) = admin.incremental_alter_configs([resource]).values()
    answer(future, f"the settings of {name} stay as they are")
    if name in platform.topics:
        output.note("change the catalogue, too, or an update after `pulumi refresh` reverts it")
    return [f"{name}: {key} {'is the default' if value is None else value}" for key, value in wanted.items()]
