"""``messaging topic consume`` and ``produce``: messages, one a line, as JSON by their schemas."""

import itertools
import sys
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Annotated, Any

import typer

from messaging.admin import lookup
from messaging.admin.codec import TopicCodec
from messaging.admin.matching import Field, Match
from messaging.admin.positions import GRAMMAR
from messaging.cli import amounts, context
from messaging.cli.consent import Consent, DryRun, Yes
from messaging.cli.message_printer import MessagePrinter
from messaging.cli.output import Follow, Form, PartitionNumbers, TopicName, note, options
from messaging.errors import CommandError
from messaging.messages.consume import read
from messaging.messages.latest import read_latest
from messaging.messages.near_misses import NearMisses
from messaging.messages.produce.records import Outgoing
from messaging.messages.produce.sending import TopicWriter
from messaging.registry.client import RegistryError
from messaging.registry.wire import WITHOUT_ID
from messaging.stack.connection import ClusterAccess

app = typer.Typer(add_completion=False)

Fields = Annotated[
    list[str] | None,
    typer.Option("--field", help="Only values with this field, PATH=VALUE; * is a wildcard."),
]

_ABOUT_GROUP = (
    "This command joins no group and commits nothing: --group only begins at the offsets of an existing "
    "group. Leave it out to read from the beginning"
)


@app.command()
def consume(
    ctx: typer.Context,
    name: TopicName,
    offset: Annotated[str, typer.Option(help=f"Where to begin: {GRAMMAR}; FROM:TO.")] = "",
    tail: Annotated[int, typer.Option(min=0, callback=amounts.count, help="Only the newest N messages.")] = 0,
    from_beginning: Annotated[
        bool, typer.Option("--from-beginning", "-b", help="Begin at the oldest message (default).")
    ] = False,
    latest: Annotated[
        bool, typer.Option("--latest", help="Only the newest value of each key, without deleted keys.")
    ] = False,
    follow: Follow = False,
    most: Annotated[
        int, typer.Option("--max", "-n", min=0, callback=amounts.count, help="Stop after N messages.")
    ] = 0,
    partition: PartitionNumbers = None,
    group: Annotated[
        str, typer.Option("--group", "-g", help="Begin at this group's offsets, without joining it.")
    ] = "",
    key: Annotated[
        list[str] | None, typer.Option(help="Only this key, or this value of a field in it; * is a wildcard.")
    ] = None,
    field: Fields = None,
    value: Annotated[list[str] | None, typer.Option(help="Only values whose text contains this.")] = None,
    header: Annotated[
        list[str] | None,
        typer.Option("--header", "-H", help="Only with this header, NAME=VALUE; * is a wildcard."),
    ] = None,
    raw: Annotated[bool, typer.Option("--raw", help="Bytes as base64 instead of decoded messages.")] = False,
) -> None:
    """Show messages, decoded by their schemas, up to the newest. No offsets are committed.

    With -o json each line is a record that `messaging topic produce --records` writes again.
    """
    positions = {"--offset": offset, "--tail": tail, "--group": group, "--follow": follow}
    if latest and (refused := [option for option, given in positions.items() if given]):
        raise CommandError(
            f"--latest reads the whole topic once, so it cannot be used with {', '.join(refused)}"
        )
    if sum(map(bool, (offset, tail, from_beginning, group))) > 1:
        advice = f". {_ABOUT_GROUP}" if group else ""
        raise CommandError(f"use only one of --offset, --tail, --from-beginning and --group{advice}")
    if raw and (key or value or field):
        note("with --raw, --key and --value are compared with base64, and no message has fields")
    fields = [Field.parse(text) for text in field or ()]
    match = NearMisses(Match(keys=key or (), values=value or (), headers=header or (), fields=fields))
    platform, cluster = context.connect(ctx)
    partitions = lookup.partitions(cluster, name, ",".join(partition or ()))
    if group:
        try:
            lookup.group(cluster, group)
        except CommandError as error:
            raise CommandError(f"{error}\n{_ABOUT_GROUP}") from None
    is_exact = options.output is Form.JSON
    with decoder(platform) as codec, suppress(KeyboardInterrupt):
        printer = MessagePrinter(codec, raw=raw)
        if latest:
            messages = read_latest(cluster, partitions, codec, match, note, raw=raw, is_exact=is_exact)
        else:
            messages = read(
                cluster,
                partitions,
                codec,
                match,
                offset=offset,
                group=group,
                tail=tail,
                follow=follow,
                added=not partition,
                raw=raw,
                is_exact=is_exact,
                before_waiting=printer.flush,
            )
        if codec and not raw:
            messages = _noting_missing_id(messages, codec, printer)
        printer.print(itertools.islice(messages, most or None))
    for hint in match.hints():
        note(hint)


def _noting_missing_id(
    messages: Iterator[dict[str, Any]], codec: TopicCodec, printer: MessagePrinter
) -> Iterator[dict[str, Any]]:
    """Pass the messages on, and remark on the first value of a stream that has no schema id."""
    for message in messages:
        has_id = "valueSchema" in message or "valueProblem" in message
        if not has_id and (message.get("value") is not None or "valueBase64" in message):
            with suppress(RegistryError):  # a plain topic can be read without the registry
                if codec.has_subject(message["topic"], "value"):
                    printer.note(message, f"the value names no schema, so it is not decoded. {WITHOUT_ID}")
            yield message
            break
        yield message
    yield from messages


@contextmanager
def decoder(platform: ClusterAccess) -> Iterator[TopicCodec | None]:
    """Yields a codec for the platform's schemas; None if there is no registry."""
    with platform.registry_client() as registry:
        yield TopicCodec(registry) if registry else None


@app.command()
def produce(
    ctx: typer.Context,
    name: TopicName,
    value: Annotated[str | None, typer.Option("--value", "-v", help="The message, as JSON.")] = None,
    key: Annotated[str | None, typer.Option("--key", "-k", help="By default taken from the message.")] = None,
    key_separator: Annotated[
        str | None, typer.Option(help="Each line has its key in front of this text, such as : or \\t.")
    ] = None,
    file: Annotated[Path | None, typer.Option(help="One message a line; standard input by default.")] = None,
    header: Annotated[list[str] | None, typer.Option("--header", "-H", help="A header, NAME=VALUE.")] = None,
    partition: Annotated[
        int | None, typer.Option("--partition", "-p", min=0, help="By default chosen by the key.")
    ] = None,
    tombstone: Annotated[
        bool, typer.Option("--tombstone", help="Write a tombstone, which deletes this key.")
    ] = False,
    records: Annotated[
        bool, typer.Option("--records", help="Lines of `consume -o json`, or of kcat, kaf, kafkactl and rpk.")
    ] = False,
    raw: Annotated[bool, typer.Option("--raw", help="Write lines as they are.")] = False,
    subject: Annotated[
        str, typer.Option(help="The subject of the values' schema; TOPIC-value by default.")
    ] = "",
    dry_run: DryRun = False,
    yes: Yes = False,
) -> None:
    """Write messages: JSON by the topic's schema, one a line. All in-sync replicas acknowledge each."""
    consent = Consent(dry_run=dry_run, yes=yes)
    if subject and (raw or records):
        raise CommandError("--subject encodes JSON, so it cannot be used with --raw or --records")
    if key_separator is not None and (key is not None or records or tombstone or not key_separator):
        raise CommandError(
            "--key-separator needs a text, and does not go with --key, --records or --tombstone"
        )
    if tombstone and key is None:
        raise CommandError("nothing was written: a tombstone needs the key that it deletes, --key")
    platform, cluster = connection = context.connect(ctx)
    lookup.topic(cluster, name)
    connection.admin_client()  # refuses a cluster that is not the stack's
    with decoder(platform) as codec:
        separator = (key_separator or "").replace("\\t", "\t")
        outgoing = Outgoing(name, codec, key=key, separator=separator, subject=subject, raw=raw)
        if not (records or tombstone):
            outgoing.refuse_plain_among_encoded(cluster)
        writer = TopicWriter(
            cluster, outgoing, partition, header or (), records=records, dry_run=not consent.acts
        )
        if tombstone or value is not None:
            count = writer.write_one(None if tombstone else value)
        else:
            if not file and sys.stdin and sys.stdin.isatty():
                note("one message a line; Ctrl-D ends")
            count = writer.write_lines(file)
    if not count:
        raise CommandError(f"nothing was written to {name}: {file or 'standard input'} has no message")
    consent.show_result(
        f"wrote {count} to {name}", f"would write {count} to {name}", topic=name, written=count
    )
