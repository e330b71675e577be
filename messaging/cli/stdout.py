"""Tells a failure of standard output from the other errors of files and sockets."""

import os
import sys
from collections.abc import Iterator
from contextlib import contextmanager, redirect_stdout
from typing import Any, TextIO, cast


class OutputError(Exception):
    """Standard output cannot be written. No `MessagingError`: commands go on after some of those."""


class ReaderGoneError(OutputError):
    """The program behind the pipe has ended, as `head` does."""


class _CheckedStream:
    """Passes everything on to a stream, and raises an `OutputError` if that cannot write."""

    def __init__(self, stream: TextIO) -> None:
        self._stream = stream
        self.has_failed = False

    def __getattr__(self, name: str) -> Any:
        return getattr(self._stream, name)

    def write(self, text: str) -> int:
        try:
            return self._stream.write(text)
        except OSError as error:
            raise self._failure(error) from None

    def flush(self) -> None:
        try:
            self._stream.flush()
        except OSError as error:
            raise self._failure(error) from None

    def _failure(self, error: OSError) -> OutputError:
        self.has_failed = True
        kind = ReaderGoneError if isinstance(error, BrokenPipeError) else OutputError
        return kind(f"the output cannot be written: {error.strerror or error}")


@contextmanager
def checked_stdout() -> Iterator[None]:
    """Within the block, a write to standard output that fails raises an `OutputError`."""
    if not sys.stdout:
        yield
        return
    stream = _CheckedStream(sys.stdout)
    try:
        with redirect_stdout(cast("TextIO", stream)):
            yield
    finally:
        if stream.has_failed:  # or Python tries the rest again at its exit, and reports that
            os.dup2(os.open(os.devnull, os.O_WRONLY), stream.fileno())
