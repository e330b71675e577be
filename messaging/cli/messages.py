"""``messaging topic consume`` and ``produce``: messages, one a line, as JSON by their schemas."""

import itertools
import sys
import warnings
from collections.abc import Iterable, Iterator, Mapping
from contextlib import contextmanager, suppress
from functools import partial
from pathlib import Path
from typing import Annotated, Any, NamedTuple

import typer
from confluent_kafka import KafkaError, KafkaException, Producer

from messaging.admin.cluster import KafkaReader, error_text
from messaging.admin.codec import TopicCodec
from messaging.admin.messages import newest
from messaging.admin.model import Offsets
from messaging.admin.positions import GRAMMAR, stretch
from messaging.admin.record import document, line
from messaging.admin.scan import scan
from messaging.admin.timed_reads import attempt
from messaging.admin.topics import fits
from messaging.avro.scalars import FractionWarning
from messaging.cli.output import Follow, Form, TopicName, note, options, show_result
from messaging.errors import CommandError, MessagingError
from messaging.operations.produce import input_lines
from messaging.operations.produce.records import Outgoing, encoded
from messaging.stack import connection, project
from messaging.stack.project import Platform

app = typer.Typer(add_completion=False)

SECONDS = 60.0
"""After this time without an acknowledgement, a message counts as not written."""
_MAX_REASONS = 20
_WAITING = 10_000
_WAITING_BYTES = 32 * 1024 * 1024
_BATCH = 1_000_000
"""Kafka's default limit for a batch, in bytes."""
_LARGEST_MESSAGE = 1_000_000_000
"""The client's upper limit: each topic rejects what is too large for it."""


@app.command()
def consume(
    name: TopicName,
    offset: Annotated[str, typer.Option(help=f"Where to begin: {GRAMMAR}; FROM:TO.")] = "",
    tail: Annotated[int, typer.Option(min=0, help="Only the newest of what is there.")] = 0,
    from_beginning: Annotated[bool, typer.Option("--from-beginning", "-b", help="The default.")] = False,
    follow: Follow = False,
    most: Annotated[int, typer.Option("--max", "-n", min=0, help="End after so many messages.")] = 0,
    partition: Annotated[str, typer.Option("--partition", "-p", help="Only these, such as 0,2.")] = "",
    group: Annotated[
        str, typer.Option("--group", "-g", help="Begin at the offsets of this consumer group.")
    ] = "",
    key: Annotated[str, typer.Option(help="Only keys like this; * stands for anything.")] = "",
    value: Annotated[str, typer.Option(help="Only values like this.")] = "",
    header: Annotated[list[str] | None, typer.Option("--header", "-H", help="Only with this.")] = None,
    raw: Annotated[bool, typer.Option("--raw", help="Bytes as base64 instead of decoded messages.")] = False,
) -> None:
    """Show messages, decoded by their schemas, up to the newest. No offsets are committed.

    With -o json each line is a record that `messaging topic produce --records` writes again.
    """
    if sum(map(bool, (offset, tail, from_beginning, group))) > 1:
        raise CommandError("use only one of --offset, --tail, --from-beginning and --group")
    platform, cluster = connection.connect()
    marks = cluster.watermarks(connection.places_of(cluster, name, partition), connection.deadline())
    begin, end = (connection.offsets(cluster, marks, position) for position in stretch(offset))
    if group:
        partitions = connection.group(cluster, group).partitions
        standing = {(partition.topic, partition.partition): partition.committed for partition in partitions}
        begin = {place: standing.get(place) or at for place, at in begin.items()}
    with decoder(platform) as codec, suppress(KeyboardInterrupt):

        def read(begin: Offsets, end: Offsets | None) -> Iterator[dict[str, Any]]:
            shown = (document(record, codec, raw=raw) for record in scan(cluster.client, begin, end))
            return filter(partial(is_like, key=key, value=value, headers=header or ()), shown)

        if tail:
            # Each partition returns this many; the newest of all are shown.
            latest, _ = newest(read, marks, tail, at_once=tail)
            messages = iter(sorted(latest, key=lambda message: str(message["timestamp"]))[-tail:])
        else:
            messages = read(begin, end)
        if follow:
            messages = itertools.chain(messages, read(end, None))
        explained: set[str] = set()
        for message in itertools.islice(messages, most or None):
            if options.output is Form.TABLE and not raw:
                _explain_bytes(message, codec, explained)
            typer.echo(_line_of(message))


def is_like(
    message: Mapping[str, Any], *, key: str = "", value: str = "", headers: Iterable[str] = ()
) -> bool:
    """Whether a record matches the given texts; headers are given as NAME=VALUE."""
    present = [(header["name"], _text(header, "value")) for header in message.get("headers", ())]
    wanted = [header.partition("=") for header in headers]
    return (
        fits(_text(message, "key"), key)
        and fits(_text(message, "value"), value)
        and all(
            any(name == other and fits(text, like) for other, text in present) for name, _, like in wanted
        )
    )


@contextmanager
def decoder(platform: Platform) -> Iterator[TopicCodec | None]:
    """Decodes messages by a platform's schemas; None if there is no registry."""
    with project.registry_of(platform) as registry:
        yield TopicCodec(registry) if registry else None


def _explain_bytes(message: Mapping[str, Any], codec: TopicCodec | None, explained: set[str]) -> None:
    """Says why a key or value is shown as base64, once for each reason."""
    for part in ("key", "value"):
        if part in message or len(explained) >= _MAX_REASONS:
            continue
        no_schema = "it has no schema" if codec else "no --registry is given"
        reason = message.get(f"{part}Problem") or f"it is no text, and {no_schema}"
        if (text := f"the {part} is shown as base64: {reason}") not in explained:
            explained.add(text)
            note(f"{message['partition']}:{message['offset']}: {text}")


def _line_of(message: Mapping[str, Any]) -> str:
    if options.output is Form.JSON:
        return line(message)
    place = f"{message['partition']}:{message['offset']}"
    if options.output is Form.NAME:
        return place
    headers = (f"{header['name']}={_text(header, 'value')}" for header in message.get("headers", ()))
    key, value = _text(message, "key"), _text(message, "value")
    return "  ".join((place, message["timestamp"] or "-", key, value, *headers))


def _text(message: Mapping[str, Any], name: str) -> str:
    value = message.get(name, message.get(f"{name}Base64"))
    if value is None:
        return "null"
    return value if isinstance(value, str) else line(value)


@app.command()
def produce(
    name: TopicName,
    value: Annotated[str | None, typer.Option("--value", "-v", help="The message, as JSON.")] = None,
    key: Annotated[str | None, typer.Option("--key", "-k", help="Else taken from the message.")] = None,
    file: Annotated[Path | None, typer.Option(help="A message a line; else standard input.")] = None,
    header: Annotated[list[str] | None, typer.Option("--header", "-H", help="A header, NAME=VALUE.")] = None,
    partition: Annotated[int | None, typer.Option("--partition", "-p", min=0, help="Else by key.")] = None,
    tombstone: Annotated[
        bool, typer.Option("--tombstone", help="Write a tombstone, which deletes this key.")
    ] = False,
    records: Annotated[
        bool, typer.Option("--records", help="Lines of `consume -o json`, or of kcat, kaf, kafkactl and rpk.")
    ] = False,
    raw: Annotated[bool, typer.Option("--raw", help="Write lines as they are.")] = False,
    subject: Annotated[str, typer.Option(help="The subject of the values' schema; else TOPIC-value.")] = "",
) -> None:
    """Write messages: JSON by the topic's schema, one a line. All replicas in sync acknowledge each."""
    if subject and (raw or records):
        raise CommandError("--subject encodes JSON, so it cannot be used with --raw or --records")
    warnings.simplefilter("error", FractionWarning)
    platform, cluster = connection.connect()
    connection.topic(cluster, name)
    connection.own(platform, cluster)
    settings = settings_of(cluster, name)
    extra: dict[str, Any] = {} if partition is None else {"partition": partition}
    if header:
        pairs = (text.partition("=") for text in header)
        extra["headers"] = [(title, encoded(text)) for title, _, text in pairs]
    with decoder(platform) as codec:
        outgoing = Outgoing(name, codec, key=key, subject=subject, raw=raw)
        if not (records or tombstone):
            outgoing.refuse_plain_among_encoded(cluster)

        def message(text: str | bytes | None) -> dict[str, Any]:
            content = outgoing.saved(text) if records and text is not None else outgoing.typed(text)
            if settings.needs_keys and content["key"] is None:
                raise CommandError(f"{name} is compacted, so each of its messages needs a key: say --key")
            return content | extra

        if tombstone and key is None:
            raise CommandError("nothing was written: a tombstone needs the key that it deletes, --key")
        if tombstone or value is not None:
            count = send(cluster, name, [message(None if tombstone else value)], settings.largest)
        else:
            with input_lines.source(file) as stream:
                if sys.stdin.isatty() and not file:
                    note("one message a line; Ctrl-D ends")
                texts = input_lines.checked(stream, message, raw=raw)
                count = send(cluster, name, texts, settings.largest)
    show_result(f"wrote {count} to {name}", topic=name, written=count)


class TopicSettings(NamedTuple):
    """Settings of a topic that limit its messages."""

    largest: int = _BATCH
    """Largest batch in bytes."""
    needs_keys: bool = False


def settings_of(cluster: KafkaReader, topic: str) -> TopicSettings:
    """A topic's settings; Kafka's defaults if the user may not read them."""
    entries, _ = attempt(lambda: cluster.topic_config(topic, connection.deadline()))
    settings = {entry.name: entry.value or "" for entry in entries or ()}
    needs_keys = "compact" in settings.get("cleanup.policy", "")
    return TopicSettings(int(settings.get("max.message.bytes", _BATCH)), needs_keys)


def send(cluster: KafkaReader, topic: str, messages: Iterable[dict[str, Any]], largest: int = _BATCH) -> int:
    """Writes messages, each acknowledged by all in-sync replicas; returns how many.

    `largest` is the topic's limit for batches, in bytes.
    """
    producer = producer_of(cluster, largest)
    failures: list[KafkaError | KafkaException | MessagingError] = []
    sent = waiting = 0

    def add(message: dict[str, Any]) -> None:
        nonlocal sent, waiting
        size = len(message["value"] or b"")

        def delivered(error: KafkaError | None, _: object) -> None:
            nonlocal waiting
            waiting -= size
            failures.extend([error] if error else ())

        producer.produce(topic, on_delivery=delivered, **message)
        sent += 1
        waiting += size

    try:
        for message in messages:
            while len(producer) >= _WAITING or waiting > _WAITING_BYTES:
                producer.poll(0.1)
            if failures:
                break
            add(message)
            producer.poll(0)
    except (KafkaException, MessagingError) as error:
        failures.append(error)
        sent += 1
    finally:
        producer.flush(SECONDS + 5)
    if failures:
        problem = failures[0]
        reason = str(problem) if isinstance(problem, MessagingError) else error_text(problem)
        raise CommandError(f"{sent - len(failures)} were written to {topic}, then: {reason}")
    return sent


def producer_of(cluster: KafkaReader, largest: int = _BATCH, **more: Any) -> Producer:
    """A producer without data loss, with the same partitioner as the platform's applications.

    Batches have at most this many bytes; a larger message is sent alone.
    """
    settings = {
        "batch.size": min(largest, _BATCH),
        "enable.idempotence": True,
        "partitioner": "murmur2_random",
        "compression.type": "snappy",
        "linger.ms": 5,
        "message.max.bytes": _LARGEST_MESSAGE,
        "message.timeout.ms": int(SECONDS * 1000),
    }
    return Producer(cluster.client | settings | more)
