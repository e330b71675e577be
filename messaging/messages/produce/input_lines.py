"""Reads lines from a file or a pipe: UTF-8, UTF-16 as Windows writes it, or any bytes."""

import io
import itertools
import json
import logging
import marshal
import shutil
import sys
import tempfile
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from functools import partial
from pathlib import Path
from typing import IO, cast

from messaging.errors import CommandError, MessagingError
from messaging.texts.text import MIB, streamed_text, text_of

log = logging.getLogger(__name__)

MAX_LINE_BYTES = 64 * MIB
KEPT_BYTES = 64 * MIB
"""So much of a validated file's results waits in memory. The lines after that are encoded a second time."""
_BLOCK_BYTES = 64 * 1024
_SHOWN = 10
"""Number of faults that are listed for a file."""
_MAC_LINE_ENDS = "If they are old Mac line ends, convert them with `tr '\\r' '\\n'`. To keep them, use --raw"


@contextmanager
def source(file: Path | None) -> Iterator[IO[bytes]]:
    """Return the bytes of a file, which can be read twice, or of standard input."""
    if file is None:
        if sys.stdin is None:
            raise CommandError("standard input is closed: name a file with --file")
        yield sys.stdin.buffer
        return
    try:
        stream = file.open("rb")
    except OSError as error:
        raise CommandError(f"{file} cannot be read: {error}") from None
    with stream, tempfile.TemporaryFile() as copy:
        if stream.seekable():
            yield stream
        else:
            shutil.copyfileobj(stream, copy)
            copy.seek(0)
            yield copy


def checked[Record](
    stream: IO[bytes], make: Callable[[str | bytes], Record], *, raw: bool
) -> Iterator[Record]:
    """Apply `make` to each line. A file is validated whole before the first result; a pipe is not.

    The results consist of Python's built-in types.
    """
    is_file = stream.seekable()
    begin = stream.tell() if is_file else 0
    lines = _lines(stream, raw=True) if raw else _warning_of_returns(_lines(stream, raw=False))
    if not is_file:
        return (_record(number, line, make, raw=raw) for number, line in lines)
    problems = []
    count = 0
    kept: list[bytes] = []
    size = 0
    for number, line in lines:
        try:
            record = _record(number, line, make, raw=raw)
        except CommandError as error:
            count += 1
            problems += [str(error)] if count <= _SHOWN else []
        else:
            if size < KEPT_BYTES:
                kept.append(packed := marshal.dumps(record))  # type: ignore[arg-type]
                size += sys.getsizeof(packed)
    stream.seek(begin)
    if count:
        if advice := _whole_json_advice(stream.read(MAX_LINE_BYTES)):
            problems = [problems[0], advice]
            count = 1
        more = [f"and {count - _SHOWN} more"] if count > _SHOWN else []
        raise CommandError("\n".join(["nothing was written:", *problems, *more]))
    rest = itertools.islice(_lines(stream, raw=raw), len(kept), None) if size >= KEPT_BYTES else ()
    made_again = (_record(number, line, make, raw=raw) for number, line in rest)
    return itertools.chain(map(marshal.loads, kept), made_again)


def _warning_of_returns(lines: Iterator[tuple[int, bytes]]) -> Iterator[tuple[int, bytes]]:
    """Pass the lines on, and warn of the first that has a carriage return inside."""
    for number, line in lines:
        if b"\r" in line.strip():
            log.warning(
                "warning: line %d has carriage returns, but is one message. %s", number, _MAC_LINE_ENDS
            )
            yield number, line
            break
        yield number, line
    yield from lines


def _whole_json_advice(content: bytes) -> str:
    """Say how to convert a file that is one JSON array or one indented object; empty for any other."""
    try:
        text = text_of(content)
        document = json.loads(text)
    except (ValueError, RecursionError):
        return ""
    if isinstance(document, list):
        return "this is a JSON array, but produce takes one message a line: convert it with `jq -c '.[]'`"
    if isinstance(document, dict) and "\n" in text.strip():
        return "this JSON has several lines, but produce takes one message a line: convert it with `jq -c .`"
    return ""


def _record[Record](number: int, line: bytes, make: Callable[[str | bytes], Record], *, raw: bool) -> Record:
    try:
        return make(line if raw else line.decode())
    except UnicodeDecodeError:
        raise CommandError(
            f"line {number} is not valid UTF-8: save the input as UTF-8. For binary data, use --raw"
        ) from None
    except MessagingError as error:
        raise CommandError(f"line {number}: {error}") from None


def _lines(stream: IO[bytes], *, raw: bool) -> Iterator[tuple[int, bytes]]:
    """Yield non-empty lines with their numbers, as UTF-8 unless `raw`. Only line feeds end a line."""
    # After the first line, which may have a byte order mark, it takes whatever has arrived.
    arrived = partial(cast("io.BufferedIOBase", stream).read1, _BLOCK_BYTES)
    blocks: Iterator[bytes] = itertools.chain([stream.readline(_BLOCK_BYTES)], iter(arrived, b""))
    number = 1
    begun = bytearray()
    for block in itertools.chain(blocks if raw else _as_utf8(blocks), [None]):
        if block is None and not raw and b"\r" in begun.strip():
            raise CommandError(f"line {number} has carriage returns, and no line feed. {_MAC_LINE_ENDS}")
        first, *others = (b"\n" if block is None else block).split(b"\n")
        begun += first
        if len(begun) > MAX_LINE_BYTES:
            raise CommandError(f"line {number} is longer than the limit of {MAX_LINE_BYTES // MIB} MiB")
        if others:
            for line in (bytes(begun), *others[:-1]):
                content = line.removesuffix(b"\r")
                if content if raw else content.strip():
                    yield number, content
                number += 1
            begun = bytearray(others[-1])


def _as_utf8(pieces: Iterable[bytes]) -> Iterator[bytes]:
    """Yield the text as UTF-8. Invalid lines stay so."""
    try:
        for text in streamed_text(pieces):
            yield text.encode(errors="surrogatepass")
    except UnicodeDecodeError as error:
        raise CommandError(
            f"the input is not valid {error.encoding.upper()} ({error.reason}): save it as UTF-8"
        ) from None
