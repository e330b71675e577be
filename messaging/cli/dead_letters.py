"""``messaging dlq``: lists, shows, replays, dismisses and deletes dead letters."""

import heapq
from collections import Counter
from typing import Annotated

import typer

from messaging.admin import dead_letters, lookup
from messaging.admin.alter.topics import delete_before
from messaging.admin.matching import Field
from messaging.admin.positions import GRAMMAR
from messaging.cli import amounts, context, output
from messaging.cli.command_groups import verbs
from messaging.cli.consent import Consent, DryRun, Execute, Yes
from messaging.cli.message_printer import MessagePrinter
from messaging.cli.messages import Fields, decoder
from messaging.cli.output import Form, PartitionNumbers, options
from messaging.errors import CommandError
from messaging.messages import consume
from messaging.messages.replay import queues
from messaging.messages.replay.dead_letter_text import keys_text, text_of
from messaging.messages.replay.filters import Filter
from messaging.messages.replay.messages import Fate
from messaging.messages.replay.replay import Replay, ReplayOutcome
from messaging.texts.text import short_list

app = verbs("dlq", "Dead letters: show, replay, dismiss or delete them.")

Stream = Annotated[str, typer.Argument(help="The stream, or a queue.", autocompletion=output.known_topics)]
Class = Annotated[
    list[str] | None, typer.Option("--class", help=f"One of: {', '.join(dead_letters.SUFFIXES)}.")
]
Where = Annotated[list[str] | None, typer.Option(help="Only messages whose error contains this.")]
Key = Annotated[list[str] | None, typer.Option(help="Only messages whose key contains this.")]
ExactKey = Annotated[
    list[str] | None, typer.Option(help="Only messages with this whole key; * stands for any text.")
]
Offset = Annotated[str, typer.Option(help=f"Only from here in each queue: {GRAMMAR}; FROM:TO.")]


@app.command("list")
def list_(
    ctx: typer.Context, every: Annotated[bool, typer.Option("--all", help="Include empty queues.")] = False
) -> None:
    """List dead letter queues with their number of messages, in all and in the last hour."""
    rows = list(queues.summaries(context.connect(ctx).cluster, empty=every))
    output.show(rows)
    if not rows:
        output.note("there are no dead letters")


@app.command()
def show(
    ctx: typer.Context,
    stream: Stream,
    error_class: Class = None,
    where: Where = None,
    key: Key = None,
    exact_key: ExactKey = None,
    field: Fields = None,
    offset: Offset = "",
    partition: PartitionNumbers = None,
    most: Annotated[
        int, typer.Option("--max", "-n", min=1, callback=amounts.count, help="Only the newest N.")
    ] = 20,
) -> None:
    """Show the newest dead letters in each queue of a stream, decoded, with their errors."""
    fields = [Field.parse(text) for text in field or ()]
    match = Filter(
        errors=where or (), keys=key or (), exact_keys=exact_key or (), fields=fields, offset=offset
    )
    platform, cluster = context.connect(ctx)
    with decoder(platform) as codec:
        has_empty_range = bool(offset)
        for queue in queues.find(cluster, stream, error_class or ()):
            output.note(f"{queue.name}:")
            partitions = lookup.partitions(cluster, queue.name, ",".join(partition or ()))
            messages = consume.read(
                cluster, partitions, codec, match, offset=offset, tail=0 if offset else most
            )
            if offset:
                newest = heapq.nlargest(
                    most, messages, key=lambda each: (str(each["timestamp"]), each["offset"])
                )
                messages = reversed(newest)
                ranges = queues.ranges(cluster, queue, offset, ",".join(partition or ()))
                has_empty_range &= not any(ranges.values())
            letters = queues.with_done(cluster, queue, messages)
            if options.output is Form.TABLE:
                for letter in letters:
                    output.say(f"{text_of(letter)}\n")
            else:
                MessagePrinter(codec).print(letters)
    if has_empty_range:
        _note_empty_range(offset)


def _note_empty_range(offset: str) -> None:
    output.note(f"--offset {offset} holds no dead letters. In FROM:TO, the range ends before TO")


@app.command()
def replay(
    ctx: typer.Context,
    stream: Stream,
    error_class: Class = None,
    where: Where = None,
    key: Key = None,
    exact_key: ExactKey = None,
    field: Fields = None,
    offset: Offset = "",
    partition: PartitionNumbers = None,
    rate: Annotated[float, typer.Option(min=0, help="Max. messages per second.")] = 0,
    max_replays: Annotated[
        int, typer.Option(min=1, help="Skip messages that were already replayed this many times.")
    ] = 3,
    all_groups: Annotated[
        bool,
        typer.Option(
            "--all-groups",
            help="Replay for all consumer groups, not only the one that failed.",
        ),
    ] = False,
    execute: Execute = False,
    dry_run: DryRun = False,
    yes: Yes = False,
) -> None:
    """Replay dead letters to their stream, each once. To continue an interrupted replay, run it again.

    Replayed dead letters stay in their queue until `purge` or retention deletes them.
    A compacted stream gets only those that are still the newest record of their key, for all groups.
    MQTT payloads go through the stream's deployed route again; those that still do not fit stay.
    """
    consent = Consent(dry_run=dry_run, yes=yes, execute=execute)
    fields = [Field.parse(text) for text in field or ()]
    filter_ = Filter(
        classes=error_class or (),
        errors=where or (),
        keys=key or (),
        exact_keys=exact_key or (),
        fields=fields,
        max_replays=max_replays,
        offset=offset,
        partitions=",".join(partition or ()),
    )
    connection = context.connect(ctx)
    with decoder(connection.platform) as codec:
        work = Replay(
            connection, codec, stream, filter_, stack=lambda: context.stack(ctx), all_groups=all_groups
        )
        outcomes = work.run(rate) if consent.acts else work.plan()
        _refuse_unmatched(work, filter_, outcomes, "replay")
    _show_outcomes(consent, work, filter_, outcomes, "replay")


@app.command()
def dismiss(
    ctx: typer.Context,
    stream: Stream,
    error_class: Class = None,
    where: Where = None,
    key: Key = None,
    exact_key: ExactKey = None,
    field: Fields = None,
    offset: Offset = "",
    partition: PartitionNumbers = None,
    execute: Execute = False,
    dry_run: DryRun = False,
    yes: Yes = False,
) -> None:
    """Mark dead letters as done, so that no replay sends them. This cannot be undone.

    They stay in their queue until `purge` or retention deletes them.
    """
    given = {"--class": error_class, "--where": where, "--key": key, "--partition": partition}
    if empty := [option for option, values in given.items() if "" in (values or ())]:
        raise CommandError(f"{', '.join(empty)} is empty: give a value, or leave it out to dismiss all")
    consent = Consent(dry_run=dry_run, yes=yes, execute=execute)
    filter_ = Filter(
        classes=error_class or (),
        errors=where or (),
        keys=key or (),
        exact_keys=exact_key or (),
        fields=[Field.parse(text) for text in field or ()],
        offset=offset,
        partitions=",".join(partition or ()),
    )
    connection = context.connect(ctx)
    with decoder(connection.platform) as codec:
        work = Replay(connection, codec, stream, filter_, stack=lambda: context.stack(ctx), dismisses=True)
        outcomes = work.run() if consent.acts else work.plan()
        _refuse_unmatched(work, filter_, outcomes, "dismiss")
    _show_outcomes(consent, work, filter_, outcomes, "dismiss")


def _refuse_unmatched(work: Replay, filter_: Filter, outcomes: Counter[ReplayOutcome], verb: str) -> None:
    """Raise an error if dead letters wait, and the filter has missed them all. A second run is no error."""
    if {outcome.fate for outcome in outcomes} == {Fate.NOT_CHOSEN} and not work.matches_any():
        if work.has_empty_range:
            _note_empty_range(filter_.offset)
        raise CommandError(
            f"nothing to {verb}: the filters match none of the {outcomes.total():,} dead letters that wait. "
            "`messaging dlq show` prints their errors, keys and offsets"
        )


def _show_outcomes(
    consent: Consent, work: Replay, filter_: Filter, outcomes: Counter[ReplayOutcome], verb: str
) -> None:
    rows = [
        {"queue": queue, "messages": count, "what": fate.value.format(replays=replays), "group": group}
        for (queue, fate, group, replays), count in outcomes.most_common()
    ]
    if verb == "dismiss":
        for row in rows:
            is_dismissed = row["what"] == Fate.DISMISSED.value
            row["offsets"] = str(work.dismissed[str(row["queue"])]) if is_dismissed else ""
    if work.has_empty_range:
        _note_empty_range(filter_.offset)
    for queue, offsets in work.done_before.items():
        output.note(f"{queue}: left out, because they were already replayed or dismissed: {offsets}")
    if work.keys and not any(filter_.keys):
        output.note(f"--exact-key {', '.join(filter_.exact_keys)} selects {keys_text(work.keys)}")
    elif work.keys:
        advice = ". To select one key, use --exact-key" if len(work.keys) > len(filter_.keys) else ""
        output.note(f"--key {', '.join(filter_.keys)} selects {keys_text(work.keys)}{advice}")
    consent.show_steps(rows, none=f"there are no dead letters to {verb}")


@app.command()
def purge(
    ctx: typer.Context,
    stream: Stream,
    error_class: Class = None,
    replayed: Annotated[
        bool,
        typer.Option(
            "--replayed", help="Stop at the first dead letter that was neither replayed nor dismissed."
        ),
    ] = False,
    dry_run: DryRun = False,
    yes: Yes = False,
) -> None:
    """Delete dead letters."""
    consent = Consent(dry_run=dry_run, yes=yes)
    platform, cluster = connection = context.connect(ctx)
    ends, count, stops = queues.plan_purge(cluster, stream, error_class or (), replayed=replayed)
    admin = connection.admin_client()
    stopped_at = [f"{queue} {partition}:{offset}" for (queue, partition), offset in sorted(stops.items())]
    why = ". It stops at dead letters that were neither replayed nor dismissed"
    left = f"{why}: {short_list(stopped_at)}" if stops else ""
    if not count:
        text = f"nothing to delete{left}" if stops else "there are no dead letters to delete"
        consent.show_result(text, deleted=0, stoppedAt=stopped_at)
        return
    consent.require(stream, f"This deletes {count:,} dead letters of {stream} in {platform.name}")
    if consent.acts:
        delete_before(admin, ends)
    consent.show_result(
        f"deleted {count} dead letters{left}",
        f"would delete {count} dead letters{left}",
        deleted=count,
        stoppedAt=stopped_at,
    )
