"""Prints decoded messages, one a line."""

from collections.abc import Iterable, Mapping
from typing import Any

import typer

from messaging.admin.codec import TopicCodec
from messaging.admin.json_text import json_line
from messaging.admin.matching import text_of
from messaging.cli.output import Form, note, options
from messaging.texts.text import visible, visible_in_json

_MAX_REASONS = 20
_BLOCK = 64 * 1024
"""So many characters are written at once."""


class MessagePrinter:
    """Writes lines in blocks. Whoever supplies the messages calls `flush` before waiting for more."""

    def __init__(self, codec: TopicCodec | None, *, raw: bool = False) -> None:
        self._codec = codec
        self._raw = raw
        self._explained: set[str] = set()
        self._lines: list[str] = []
        self._size = 0

    def print(self, messages: Iterable[Mapping[str, Any]]) -> None:
        """Print the messages in the chosen format, also those before an error."""
        line_of = {Form.JSON: _json, Form.NAME: _position, Form.TABLE: self._text}[options.output]
        try:
            for message in messages:
                line = line_of(message)
                self._lines.append(line)
                self._size += len(line)
                if self._size > _BLOCK:
                    self.flush()
        finally:
            self.flush()

    def flush(self) -> None:
        """Write the lines that wait."""
        lines = self._lines
        self._lines = []
        self._size = 0
        if lines:
            typer.echo("\n".join(lines), color=True)  # spares the search for colours to remove

    def note(self, message: Mapping[str, Any], text: str) -> None:
        """Remark on the next message."""
        self.flush()
        note(f"{_position(message)}: {text}")

    def _text(self, message: Mapping[str, Any]) -> str:
        if not (self._raw or ("key" in message and "value" in message)):
            self._explain_bytes(message)
        key = text_of(message, "key")
        value = text_of(message, "value")
        line = f"{_position(message)}  {message['timestamp'] or '-'}  {key}  {value}"
        for header in message.get("headers", ()):
            line += f"  {header['name']}={text_of(header, 'value')}"
        return visible(line)

    def _explain_bytes(self, message: Mapping[str, Any]) -> None:
        """Say why a key or value is shown as base64, once for each reason."""
        for part in ("key", "value"):
            if part in message or len(self._explained) >= _MAX_REASONS:
                continue
            no_schema = "it has no schema" if self._codec else "no --registry is given"
            reason = message.get(f"{part}Problem") or f"it is not text, and {no_schema}"
            if (text := f"the {part} is shown as base64: {reason}") not in self._explained:
                self._explained.add(text)
                self.note(message, text)


def _json(message: Mapping[str, Any]) -> str:
    line = json_line(message)
    is_harmless = line.isascii() and "\x7f" not in line  # JSON escapes the other controls of ASCII
    return line if is_harmless else visible_in_json(line)


def _position(message: Mapping[str, Any]) -> str:
    return f"{message['partition']}:{message['offset']}"
