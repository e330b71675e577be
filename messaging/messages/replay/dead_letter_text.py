"""Formats a dead letter for a terminal: its error, source and content. Pure."""

from collections import Counter
from collections.abc import Mapping
from typing import Any

from messaging.admin import dead_letters, formats, matching
from messaging.admin.record import name_of
from messaging.streams.dead_letters import TRACEBACK_HEADER
from messaging.streams.devices.rejected import SEQUENCE_HEADER
from messaging.streams.model import HEADERS_BYTES

MOST_CHARACTERS = 2_000
"""The limit for each key, value and header; `-o json` has none."""
_WIDTH = 9
_MOST_KEYS = 20
_MOST_RANGES = 8


def text_of(dead_letter: Mapping[str, Any]) -> str:
    """Format a decoded dead letter on several lines."""
    headers = {header["name"]: matching.text_of(header, "value") for header in dead_letter.get("headers", ())}
    ours = {name: headers.pop(name) for name in list(headers) if name.startswith("dlq.")}
    reasons = (ours.pop("dlq.error.class", ""), ours.pop("dlq.error.message", ""))
    ours.pop(SEQUENCE_HEADER, "")  # only a replay needs it
    traceback = ours.pop(TRACEBACK_HEADER, "")
    key = {**dead_letter, "key": name_of(dead_letter["key"])} if "key" in dead_letter else dead_letter
    rows = [
        ("error", ": ".join(filter(None, reasons))),
        ("from", _source(ours)),
        *((name.removeprefix("dlq."), value) for name, value in ours.items()),
        ("key", matching.text_of(key, "key")),
        ("value", matching.text_of(dead_letter, "value") or "(empty)"),
        ("problem", dead_letter.get("valueProblem", "")),
        *headers.items(),
    ]
    position = f"{dead_letter['partition']}:{dead_letter['offset']}  {dead_letter['timestamp'] or '-'}"
    if dead_letter.get("done"):
        position += "  done: replayed or dismissed"
    shown = [(name, _shown(text)) for name, text in rows]
    shown.append(("traceback", _shown(traceback, HEADERS_BYTES)))
    return "\n".join([position, *(f"  {name:{_WIDTH}} {text}" for name, text in shown if text)])


class OffsetRanges:
    """Collects offsets, which ascend in each partition, as ranges."""

    def __init__(self) -> None:
        self._ranges: dict[int, list[range]] = {}

    def add(self, partition: int, offset: int) -> None:
        """Add an offset."""
        ranges = self._ranges.setdefault(partition, [])
        start = ranges.pop().start if ranges and ranges[-1].stop == offset else offset
        ranges.append(range(start, offset + 1))

    def __str__(self) -> str:
        """Format them as in `partition 0: 2, 5-9`. A long list keeps its first ranges and its last."""
        lines = []
        for partition, ranges in sorted(self._ranges.items()):
            texts = [f"{each[0]}-{each[-1]}" if len(each) > 1 else str(each[0]) for each in ranges]
            if len(texts) > _MOST_RANGES:
                texts[_MOST_RANGES - 1 : -1] = ["…"]
            lines.append(f"partition {partition}: {', '.join(texts)}")
        return "; ".join(lines)


def keys_text(keys: Counter[str]) -> str:
    """List the most frequent keys, each with its number of dead letters."""
    listed = ", ".join(f"{_shown(key)} ({count:,})" for key, count in keys.most_common(_MOST_KEYS))
    return f"{listed}, and {len(keys) - _MOST_KEYS:,} more" if len(keys) > _MOST_KEYS else listed


def _source(headers: dict[str, str]) -> str:
    """Remove the headers about the original message, and format them."""
    topic, partition, offset, time = (
        headers.pop(f"dlq.source.{name}", "") for name in ("topic", "partition", "offset", "timestamp")
    )
    position = f"{partition}:{offset}" if partition and offset else ""
    when = formats.iso(dead_letters.number(time)) or time
    return "  ".join(filter(None, (topic, position, when)))


def _shown(text: str, most: int = MOST_CHARACTERS) -> str:
    """Shorten a text, escape its control characters, and indent its lines."""
    cut = text[:most]
    safe = "".join(
        char if char.isprintable() or char == "\n" else char.encode("unicode_escape").decode() for char in cut
    )
    more = f"… ({len(text):,} characters; -o json has them all)" if len(text) > len(cut) else ""
    return safe.replace("\n", "\n" + " " * (_WIDTH + 3)) + more
