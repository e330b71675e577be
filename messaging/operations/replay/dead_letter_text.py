"""A dead letter as a person reads it: why it was given up, where it comes from, what is in it. Pure."""

from collections.abc import Mapping
from typing import Any

from messaging.admin import dead_letters, formats
from messaging.admin.record import name_of
from messaging.operations import consume

MOST_CHARACTERS = 2_000
"""Of each part: `-o json` has all of it."""
_WIDTH = 9


def text_of(letter: Mapping[str, Any]) -> str:
    """Several lines for the document of a record in a dead letter queue."""
    headers = {header["name"]: consume.text_of(header, "value") for header in letter.get("headers", ())}
    ours = {name: headers.pop(name) for name in list(headers) if name.startswith("dlq.")}
    reasons = (ours.pop("dlq.error.class", ""), ours.pop("dlq.error.message", ""))
    key = {**letter, "key": name_of(letter["key"])} if "key" in letter else letter
    rows = [
        ("error", ": ".join(filter(None, reasons))),
        ("from", _source(ours)),
        *((name.removeprefix("dlq."), value) for name, value in ours.items()),
        ("key", consume.text_of(key, "key")),
        ("value", consume.text_of(letter, "value") or "(empty)"),
        ("problem", letter.get("valueProblem", "")),
        *headers.items(),
    ]
    position = f"{letter['partition']}:{letter['offset']}  {letter['timestamp'] or '-'}"
    return "\n".join([position, *(f"  {name:{_WIDTH}} {_shown(text)}" for name, text in rows if text)])


def _source(headers: dict[str, str]) -> str:
    """Where a letter was before, taken out of its headers."""
    topic, partition, offset, time = (
        headers.pop(f"dlq.source.{name}", "") for name in ("topic", "partition", "offset", "timestamp")
    )
    position = f"{partition}:{offset}" if partition and offset else ""
    when = formats.iso(dead_letters.number(time)) or time
    return "  ".join(filter(None, (topic, position, when)))


def _shown(text: str) -> str:
    """Text that does nothing to a terminal, with its lines below each other."""
    cut = text[:MOST_CHARACTERS]
    safe = "".join(
        char if char.isprintable() or char == "\n" else char.encode("unicode_escape").decode() for char in cut
    )
    more = f"… ({len(text):,} characters; -o json has them all)" if len(text) > len(cut) else ""
    return safe.replace("\n", "\n" + " " * (_WIDTH + 3)) + more
