"""``messaging dlq``: messages that could not be processed: look at them, bring them back, let them go."""

import time
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import ExitStack
from functools import partial
from typing import Annotated, Any

import typer

from messaging.admin import dead_letters, formats
from messaging.admin.alter import groups, topic_setting
from messaging.admin.cluster import KafkaReader
from messaging.admin.codec import TopicCodec
from messaging.admin.messages import newest
from messaging.admin.model import Offsets, PartitionId, Record, Topic, Watermarks
from messaging.admin.record import document
from messaging.admin.scan import scan
from messaging.admin.timed_reads import ReadError
from messaging.cli import output
from messaging.cli.messages import consume, decoder, is_like, producer_of, settings_of
from messaging.cli.output import Form, options
from messaging.errors import CommandError
from messaging.operations.replay import ledger
from messaging.operations.replay import messages as replaying
from messaging.operations.replay.compacted import CompactedStream
from messaging.operations.replay.dead_letter_text import text_of
from messaging.operations.replay.ledger import QueueLedger
from messaging.stack import connection

app = output.verbs("dlq", "Dead letters: show, replay or delete them.")

_HOUR_MS = 3_600_000
_LIMIT = "max.message.bytes"

Stream = Annotated[str, typer.Argument(help="The stream, or a queue.", autocompletion=output.known_topics)]
Class = Annotated[str, typer.Option("--class", help=f"One of: {', '.join(dead_letters.SUFFIXES)}.")]
Where = Annotated[str, typer.Option(help="Only those whose error contains this.")]
Key = Annotated[str, typer.Option(help="Only those whose key contains this.")]


@app.command("list")
def list_(every: Annotated[bool, typer.Option("--all", help="Empty queues, too.")] = False) -> None:
    """List queues by stream and class, with what they hold and how much came in the last hour."""
    _, cluster = connection.connect()
    found = dead_letters.summarize(cluster, connection.deadline())
    an_hour_ago = int(time.time() * 1000) - _HOUR_MS
    rows = []
    for queue in (one for stream in found["streams"] for one in stream["queues"]):
        if queue["exists"] and (every or queue["messages"]):
            places = connection.topic(cluster, queue["name"]).online_partitions
            marks = cluster.watermarks(places, connection.deadline())
            recent = cluster.offsets_at(places, an_hour_ago, connection.deadline())
            row = {"queue": queue["name"], "class": queue["error_class"], "messages": queue["messages"]}
            last_hour = sum(marks[place].high - first for place, first in recent.items())
            rows.append(row | {"lastHour": last_hour, "newest": formats.iso(queue["newest"])})
    output.show(rows)
    if found["problem"]:
        output.note(found["problem"])
    if not rows:
        output.note("there are no dead letters")


@app.command()
def show(
    stream: Stream,
    error_class: Class = "",
    where: Where = "",
    key: Key = "",
    most: Annotated[int, typer.Option("--max", "-n", min=1, help="Only the newest N.")] = 20,
) -> None:
    """Show the newest dead letters in each queue of a stream, decoded, with what went wrong."""
    platform, cluster = connection.connect()
    for queue in _queues(cluster, stream, error_class):
        output.note(f"{queue.name}:")
        if options.output is not Form.TABLE:
            consume(queue.name, tail=most, key=key, header=_reason(where))
            continue
        with decoder(platform) as codec:
            chosen = partial(is_like, key=key, headers=_reason(where))
            for letter in _newest(cluster, queue, codec, most, chosen):
                typer.echo(f"{text_of(letter)}\n")


@app.command()
def replay(
    stream: Stream,
    error_class: Class = "",
    where: Where = "",
    key: Key = "",
    rate: Annotated[float, typer.Option(min=0, help="Messages a second at most.")] = 0,
    max_replays: Annotated[
        int, typer.Option(min=1, help="Skip those that were replayed so often already.")
    ] = 3,
    all_groups: Annotated[
        bool,
        typer.Option(
            "--all-groups",
            help="For all consumer groups of the stream, not only the one that gave the message up.",
        ),
    ] = False,
    execute: output.Execute = False,
) -> None:
    """Bring dead letters back to their stream, each once; interrupted, the next one goes on.

    They stay in their queue until `purge` or their retention takes them, and are not brought back again.
    A compacted stream gets only letters that are still the newest record of their key, for all groups.
    """
    platform, cluster = connection.connect()
    queues = _queues(cluster, stream, error_class)
    target, _ = dead_letters.stream_of(stream) or (stream, "")
    topic = connection.topic(cluster, target)
    is_compacted = _is_compacted(cluster, target)
    readers = [] if all_groups or is_compacted else _readers(cluster, target)
    connection.own(platform, cluster)
    put_back = partial(topic_setting.put_back, cluster, target, _LIMIT)
    if execute:
        put_back()
    limit = settings_of(cluster, target).largest
    fates: Counter[tuple[str, str, str]] = Counter()
    with decoder(platform) as codec, ExitStack() as afterwards:

        def make_room(message: Mapping[str, Any]) -> None:
            """Raises the stream's limit until all letters are back."""
            nonlocal limit
            if (needed := replaying.room_for(message, limit)) > limit:
                afterwards.callback(put_back)
                limit = needed
                topic_setting.change(cluster, target, _LIMIT, str(limit))

        def count_fate(record: Record, fate: str) -> None:
            group = replaying.group_of(record, readers) or "all"
            fates[record.topic, fate, group if fate == replaying.GOES else ""] += 1

        bring_back = partial(
            replaying.replay,
            stream=target,
            partitions=len(topic.partitions),
            readers=readers,
            rate=rate,
            make_room=make_room,
            settled=count_fate,
            tell=output.note,
        )

        def judged(
            letters: Iterable[Record], compacted: CompactedStream | None
        ) -> Iterator[tuple[Record, str]]:
            """Each letter with its fate."""
            for record in letters:
                if not is_like(document(record, codec), key=key, headers=_reason(where)):
                    yield record, "stays: not chosen"
                elif (often := replaying.replays(record)) >= max_replays:
                    yield record, f"skipped: replayed {often} times already"
                else:
                    yield record, compacted.fate(record) if compacted else replaying.GOES

        for queue in queues:
            if execute:
                ledger.make_topic(cluster, queue)
                name = replaying.transactional_id(queue.name)
                producer = producer_of(cluster, limit, **{"transactional.id": name})
                replaying.begin(producer)
            marks, book = _book(cluster, queue)
            keys = (record.key for record in _waiting(cluster, marks, book))
            compacted = CompactedStream(cluster.client, topic, set(keys)) if is_compacted else None
            letters = judged(_waiting(cluster, marks, book), compacted)
            if execute:
                bring_back(producer, queue.name, letters, book, compacted=compacted)
                # A backup keeps where groups stand, so that a restored queue does not begin anew.
                standing = {place: one.first for place, one in book.partitions.items()}
                groups.commit(cluster, ledger.group_of(queue.name), standing)
            else:
                for record, fate in letters:
                    count_fate(record, fate)
    rows = [
        {"queue": queue, "messages": count, "what": fate, "group": group}
        for (queue, fate, group), count in fates.most_common()
    ]
    output.show_steps(rows, execute=execute, none="there are no dead letters to replay")


@app.command()
def purge(
    stream: Stream,
    error_class: Class = "",
    replayed: Annotated[bool, typer.Option("--replayed", help="Up to the first that did not go.")] = False,
    yes: output.Yes = False,
) -> None:
    """Delete dead letters."""
    platform, cluster = connection.connect()
    ends, count = {}, 0
    for queue in _queues(cluster, stream, error_class):
        marks, book = _book(cluster, queue)
        for place, one in marks.items():
            ends[place] = book.partitions[place].first if replayed else one.high
            count += ends[place] - one.low
    admin = connection.own(platform, cluster)
    if not count:
        output.show_result("there are no dead letters to delete", deleted=0)
        return
    output.ask_for(stream, f"This deletes {count:,} dead letters of {stream} in {platform.name}", yes=yes)
    connection.delete_before(admin, ends)
    output.show_result(f"deleted {count} dead letters", deleted=count)


def _reason(where: str) -> list[str]:
    """What the headers must have of letters with this in what went wrong."""
    return [f"dlq.error.message={where}"] if where else []


def _newest(
    cluster: KafkaReader, queue: Topic, codec: TopicCodec | None, most: int, chosen: Callable[..., bool]
) -> list[dict[str, Any]]:
    """The newest letters of a queue that are `chosen`, the last one last."""

    def read(begin: Offsets, end: Offsets) -> Iterator[dict[str, Any]]:
        return filter(chosen, (document(one, codec) for one in scan(cluster.client, begin, end)))

    marks = cluster.watermarks(queue.online_partitions, connection.deadline())
    letters, _ = newest(read, marks, most, at_once=most)
    return sorted(letters, key=lambda one: str(one["timestamp"]))[-most:]


def _is_compacted(cluster: KafkaReader, stream: str) -> bool:
    """Whether Kafka keeps only the last record of each key."""
    try:
        settings = cluster.topic_config(stream, connection.deadline())
    except ReadError as error:
        raise CommandError(
            f"nothing was replayed: cannot read whether {stream} is compacted: {error}. "
            "Try again, as a user who may describe the topic's configuration"
        ) from None
    return any(entry.name == "cleanup.policy" and "compact" in (entry.value or "") for entry in settings)


def _waiting(
    cluster: KafkaReader, marks: Mapping[PartitionId, Watermarks], book: QueueLedger
) -> Iterator[Record]:
    """The letters of a queue that were not replayed."""
    first = {place: partition.first for place, partition in book.partitions.items()}
    for record in scan(cluster.client, first, {place: mark.high for place, mark in marks.items()}):
        if not book.partitions[record.topic, record.partition].went(record.offset):
            yield record


def _readers(cluster: KafkaReader, stream: str) -> list[str]:
    """The groups that read a stream."""
    names = [group.id for group in cluster.groups(connection.deadline())[0]]
    standing = cluster.committed(names, connection.deadline())
    if silent := sorted(set(names) - standing.keys()):
        raise CommandError(
            f"cannot read whether {', '.join(silent)} read {stream}, so messages might go to the "
            "wrong consumer groups. Try again, or replay them for all groups with --all-groups"
        )
    return [name for name, places in standing.items() if any(topic == stream for topic, _ in places)]


def _queues(cluster: KafkaReader, name: str, error_class: str) -> list[Topic]:
    """The queues that are meant, those of all classes by default."""
    there = cluster.metadata(connection.deadline()).topics
    queues = {one: queue for one, queue in dead_letters.queue_names(name).items() if queue in there}
    if dead_letters.stream_of(name) or not (queues or name in there):
        return [connection.topic(cluster, name)]
    chosen = [there[queue] for one, queue in queues.items() if error_class in ("", one)]
    if not chosen:
        known = ", ".join(queues) or "none"
        raise CommandError(f"{name} has no dead letters of class {error_class or 'any'}. There are: {known}")
    return chosen


def _book(cluster: KafkaReader, queue: Topic) -> tuple[Mapping[PartitionId, Watermarks], QueueLedger]:
    """What a queue holds, and what of it was brought back."""
    marks = cluster.watermarks(queue.online_partitions, connection.deadline())
    starts = {place: one.low for place, one in marks.items()}
    return marks, ledger.read(cluster, queue.name, starts, output.note)
