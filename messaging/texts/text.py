"""Reads text files up to a size limit, and shortens values, lists and errors for messages."""

import re
import shlex
import traceback
from collections.abc import Iterable, Iterator, Sequence
from pathlib import Path
from typing import IO

import webencodings

from messaging.errors import MessagingError

MIB = 1024 * 1024
MAX_FILE_BYTES = 16 * MIB
"""The size limit of files that people write: the catalogue, schemas, settings, certificates."""
MAX_GENERATED_BYTES = 256 * MIB
"""The size limit of files that Pulumi writes: states and the events of a preview."""
SHOWN = 5
LONGEST_SHOWN = 60
_CONTROLS = re.compile(r"[\x00-\x1f\x7f-\x9f\u061c\u200e\u200f\u2028-\u202e\u2066-\u2069\ud800-\udfff]")
"""Control characters, line separators, bidirectional controls, and surrogates, which UTF-8 lacks."""
_LOST_IN_A_MESSAGE = re.compile(r"^-|[`\\]|  ")
"""What a command takes for an option, what ends it in a message, and what some readers or shells change."""


class LimitError(MessagingError, ValueError):
    """A file is past a limit of size, depth or aliases; the message names the limit."""


def read_text(file: Path, limit: int = MAX_FILE_BYTES) -> str:
    """The text of a file; raises an OSError, or a ValueError if it is too large or no text."""
    return text_of(read_bytes(file, limit))


def read_bytes(file: Path, limit: int = MAX_FILE_BYTES) -> bytes:
    """The bytes of a file or pipe; raises an OSError, or a LimitError if it has more than `limit`."""
    with file.open("rb") as stream:
        return read_stream(stream, limit)


def read_stream(stream: IO[bytes], limit: int = MAX_FILE_BYTES) -> bytes:
    """The rest of a stream; raises a LimitError as soon as it has more than `limit` bytes."""
    chunks = []
    size = 0
    while chunk := stream.read(MIB):
        size += len(chunk)
        if size > limit:
            raise LimitError(f"it is larger than the limit of {limit / MIB:g} MiB")
        chunks.append(chunk)
    return b"".join(chunks)


def text_of(data: bytes, *, errors: str = "strict") -> str:
    """Decodes UTF-8, or what a byte order mark names: UTF-8 or UTF-16. Raises a ValueError with the line."""
    try:
        text: str = webencodings.decode(data, "utf-8", errors)[0]
    except UnicodeDecodeError as error:
        line = error.object[: error.start].decode(error.encoding).count("\n") + 1
        raise ValueError(f"line {line} is not valid {error.encoding.upper()}: save it as UTF-8") from None
    if errors == "strict" and "\0" in text:
        raise ValueError("it has zero bytes, as UTF-16 without a byte order mark does: save it as UTF-8")
    return text


def streamed_text(lines: Iterable[bytes]) -> Iterator[str]:
    """Decodes as `text_of` does, line by line. Invalid bytes become surrogates, or raise a UnicodeError."""
    decoder = webencodings.IncrementalDecoder("utf-8", "surrogateescape")
    for number, line in enumerate(lines):
        # Otherwise a first line that is shorter than a byte order mark would wait for the second.
        yield decoder.decode(line, final=number == 0 and len(line) < len("\N{BYTE ORDER MARK}".encode()))
    yield decoder.decode(b"", final=True)


def short_list(names: Sequence[str], *, shown: int = SHOWN) -> str:
    """The first names of a list, and the number of others."""
    more = f" and {len(names) - shown} more" if len(names) > shown else ""
    return f"{', '.join(names[:shown])}{more}"


def counted(count: int, noun: str) -> str:
    """The number with its noun."""
    return f"{count} {noun}" if count == 1 else f"{count} {noun}s"


def visible(text: str, *, keep: str = "") -> str:
    """The text with escapes for its control characters, except those in `keep`."""
    if text.isprintable():
        return text
    return _CONTROLS.sub(
        lambda match: match[0] if match[0] in keep else match[0].encode("unicode_escape").decode(), text
    )


def visible_in_json(text: str) -> str:
    """The same with JSON's escapes, which keep a document's value. Line breaks and tabs stay."""
    if text.isprintable():
        return text
    return _CONTROLS.sub(lambda match: match[0] if match[0] in "\r\n\t" else f"\\u{ord(match[0]):04x}", text)


def shell_word(name: str, placeholder: str) -> str:
    """A user's name for a command that a message advises: one quoted word, or else the placeholder."""
    return shlex.quote(name) if name.isprintable() and not _LOST_IN_A_MESSAGE.search(name) else placeholder


def shown(value: object) -> str:
    """A value as a message quotes it: short, and on one line."""
    if value is None:
        return "empty"
    text = ""
    for part in _parts(value):
        text += part
        if len(text) > LONGEST_SHOWN:
            break
    return text if len(text) <= LONGEST_SHOWN else f"{text[:LONGEST_SHOWN]}…"


def _parts(value: object) -> Iterator[str]:
    """A value's `repr` in pieces, so that only the beginning of a large value is built."""
    if not isinstance(value, dict | list):
        yield repr(value[: 2 * LONGEST_SHOWN] if isinstance(value, str) else value)
        return
    brackets = "{}" if isinstance(value, dict) else "[]"
    yield brackets[0]
    for number, member in enumerate(value):
        yield ", " if number else ""
        yield from _parts(member)
        if isinstance(value, dict):
            yield ": "
            yield from _parts(value[member])
    yield brackets[1]


def root_error(error: BaseException) -> BaseException:
    """The innermost error: HTTP clients wrap the system's error several times."""
    seen: set[int] = set()
    while id(error) not in seen:
        seen.add(id(error))
        wrapped = (*error.args, getattr(error, "reason", None), error.__cause__, _wrapped_context(error))
        error = next((inner for inner in wrapped if isinstance(inner, BaseException)), error)
    return error


def _wrapped_context(error: BaseException) -> BaseException | None:
    """The error's context, unless that is only what a caller is handling, such as Ctrl-C during a clean-up.

    A wrapped error was caught in a frame that its wrapper has passed through. A caller's error was not.
    """
    context = error.__context__
    if context is None or context.__traceback__ is None:
        return None
    frames = (frame for frame, _ in traceback.walk_tb(error.__traceback__))
    return context if context.__traceback__.tb_frame in frames else None


def root_cause(error: BaseException) -> str:
    """The innermost error's message."""
    innermost = root_error(error)
    return getattr(innermost, "strerror", None) or str(innermost) or type(innermost).__name__
