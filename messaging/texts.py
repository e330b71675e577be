"""Reads files up to a size limit, and decodes them: UTF-8 with or without a byte order mark, or UTF-16.

docs/configuration.md lists the limits.
"""

import codecs
from pathlib import Path
from typing import IO

from messaging.errors import MessagingError

MIB = 1024 * 1024
MAX_FILE_BYTES = 16 * MIB
"""The size limit of files that people write: the catalogue, schemas, settings, certificates."""
MAX_GENERATED_BYTES = 256 * MIB
"""The size limit of files that Pulumi writes: states and the events of a preview."""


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
    chunks, size = [], 0
    while chunk := stream.read(MIB):
        size += len(chunk)
        if size > limit:
            raise LimitError(f"it is larger than the limit of {limit / MIB:g} MiB")
        chunks.append(chunk)
    return b"".join(chunks)


def text_of(data: bytes) -> str:
    """The text of a file's bytes."""
    encoding = "utf-16" if data.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)) else "utf-8-sig"
    try:
        return data.decode(encoding)
    except UnicodeDecodeError as error:
        line = data[: error.start].count(b"\n") + 1
        raise ValueError(f"line {line} is no UTF-8: save it as UTF-8") from None
