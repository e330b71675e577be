"""Prints the results and notes of all commands, and has the options that several of them share.

Results go to standard output, everything else to standard error.
"""

import json
import re
import sys
import threading
import time
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from datetime import UTC, datetime
from enum import StrEnum
from typing import Annotated, Any

import typer

from messaging.admin import formats, positions
from messaging.cli import amounts, context
from messaging.cli.stdout import ReaderGoneError
from messaging.errors import MessagingError
from messaging.texts.text import visible, visible_in_json


class Form(StrEnum):
    """The format of results."""

    TABLE = "table"
    JSON = "json"
    NAME = "name"
    """Only names, one a line."""


@dataclass
class OutputOptions:
    """The global options for printing."""

    output: Form = Form.TABLE
    quiet: bool = False
    is_watching: bool = False
    """Whether results repeat, so that each JSON document is one line."""
    only_shows: bool = False
    """Whether the command only shows something, so that its reader may leave before the end."""
    held: list[object] | None = None
    """JSON documents that wait for the end of the command; None if they are printed at once."""


options = OutputOptions()


Internal = Annotated[
    bool, typer.Option("--internal", "-i", help="Include internal ones of Kafka and its services.")
]
PartitionNumbers = Annotated[
    list[str] | None, typer.Option("--partition", "-p", help="Only these, such as 0,2.")
]
Watch = Annotated[
    float | None,
    typer.Option("--watch", "-w", parser=amounts.seconds(0.2), metavar="DURATION", help="Repeat this often."),
]
Follow = Annotated[bool, typer.Option("--follow", "-f", help="Keep printing what arrives, until Ctrl-C.")]


def known_topics(ctx: typer.Context, incomplete: str) -> list[str]:
    """Return topics for shell completion, without asking a broker."""
    with suppress(MessagingError):
        return [name for name in context.platform(ctx).topics if name.startswith(incomplete)]
    return []


TopicName = Annotated[str, typer.Argument(help="The topic.", autocompletion=known_topics)]
TopicNames = Annotated[list[str], typer.Argument(help="The topics.", autocompletion=known_topics)]


def show_json(content: object) -> None:
    """Print a document as JSON."""
    if options.held is None or options.is_watching:
        indent = None if options.is_watching else 2
        say_json(json.dumps(content, indent=indent, ensure_ascii=False, default=str))
    else:
        options.held.append(content)


def say_json(text: str) -> None:
    """Print JSON text with escapes that keep its value, so that no name or message controls the terminal."""
    typer.echo(visible_in_json(text))


@contextmanager
def one_document() -> Iterator[None]:
    """Keep JSON output a single document if a command fails after it has shown a result.

    An object gets the member ``error``; a list stays as it is.
    """
    documents: list[object] = []
    options.held = documents
    try:
        yield
    except MessagingError as error:
        if options.output is Form.JSON:
            result = documents.pop() if documents else {}
            documents.append({**result, "error": str(error)} if isinstance(result, Mapping) else result)
        raise
    finally:
        options.held = None
        with suppress(ReaderGoneError):  # the command has ended, and keeps its exit code
            for document in documents:
                show_json(document)


def show(rows: Sequence[Mapping[str, Any]]) -> None:
    """Print rows in the chosen format; their first member is their name."""
    if options.output is Form.JSON:
        show_json(rows)
    elif options.output is Form.NAME:
        for row in rows:
            typer.echo(visible(str(next(iter(row.values())))))
    elif rows:
        typer.echo("\n".join(_table(rows)))


def _table(rows: Sequence[Mapping[str, Any]]) -> Iterator[str]:
    """Columns as wide as their longest value, numbers aligned right. Nothing is cut off."""
    columns = []
    for name in rows[0]:
        values = [row[name] for row in rows]
        texts = [re.sub(r"(?=[A-Z])", " ", name).upper(), *(visible(_cell(name, cell)) for cell in values)]
        align = str.rjust if all(isinstance(value, int | float | None) for value in values) else str.ljust
        width = max(map(len, texts))
        columns.append([align(text, width) for text in texts])
    yield from ("  ".join(cells).rstrip() for cells in zip(*columns, strict=True))


def show_below(*tables: Sequence[Mapping[str, Any]]) -> None:
    """Print tables one below the other; empty ones are left out."""
    for rows in filter(None, tables):
        typer.echo("\n".join(_table(rows)) + "\n")


def say(text: str, *, err: bool = False) -> None:
    """Print text with control characters escaped, so that no name or message can control the terminal."""
    typer.echo(visible(text, keep="\n\t"), err=err)


def note(line: str) -> None:
    """Print a message for people to standard error."""
    if not options.quiet:
        say(line, err=True)


def note_time(position: str) -> None:
    """If a position is a time, print how it was interpreted. A time in the future is refused."""
    if text := positions.explain_time(position):
        note(text)


@contextmanager
def working(what: str) -> Iterator[None]:
    """Show on a terminal that the command is at work, and for how long; the line is erased afterwards."""
    if options.quiet or not sys.stderr.isatty():
        yield
        return
    ended = threading.Event()
    start = time.monotonic()

    def count() -> None:
        while True:
            # The cursor returns to the line's start, so that a note overwrites the line.
            typer.echo(f"\x1b[K{what}: {time.monotonic() - start:.0f} s\r", nl=False, err=True)
            if ended.wait(1):
                typer.echo("\x1b[K", nl=False, err=True)
                return

    counter = threading.Thread(target=count, daemon=True)
    counter.start()
    try:
        yield
    finally:
        ended.set()
        counter.join()


def show_result(text: str, **facts: object) -> None:
    """Print a result: a text for people, or its `facts` as JSON."""
    if options.output is Form.JSON:
        show_json(facts)
    else:
        say(text)


def each(
    done: str, names: Iterable[str], act: Callable[[str], object], verb: str = "", **members: object
) -> None:
    """Call `act` for each name, then report all failures together.

    The JSON output lists the successful names under the key `done`, and includes `members`.
    """
    succeeded = []
    failures = []
    for name in names:
        try:
            act(name)
        except MessagingError as error:
            failures.append(str(error))
            continue
        succeeded.append(name)
        if options.output is not Form.JSON:
            say(f"{verb or done} {visible(name)}")
    if options.output is Form.JSON:
        show_json({done: succeeded, **members})
    if failures:
        raise MessagingError("\n".join(failures))


def repeat(action: Callable[[], None], seconds: float | None) -> None:
    """Run `action` once, or repeatedly until Ctrl-C."""
    options.is_watching = bool(seconds)
    while seconds:
        if options.output is Form.TABLE:
            typer.echo("\x1b[H\x1b[2J" if sys.stdout.isatty() else "", nl=False)
            typer.echo(f"{datetime.now(UTC):%H:%M:%S} UTC, every {seconds:g} s; Ctrl-C ends")
        action()
        try:
            time.sleep(seconds)
        except KeyboardInterrupt:
            return
    action()


def _cell(name: str, value: object) -> str:
    if value is None:
        return "-"
    if isinstance(value, bool):
        return "yes" if value else "no"
    if name == "bytes" and isinstance(value, int):
        return formats.size(value)
    if isinstance(value, list | tuple):
        return ",".join(map(str, value)) or "-"
    return str(value)
