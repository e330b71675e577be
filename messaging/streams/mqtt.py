"""Patterns of MQTT topics, such as ``devices/{sensor_id}/readings``. Pure."""

import re
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from functools import cached_property
from itertools import zip_longest
from typing import Any

from messaging.errors import MessagingError, SchemaError
from messaging.streams.model import PayloadRules, StreamEntry
from messaging.texts.phrases import bare_key, phrase

_NAME = re.compile(r"\{([^{}]+)\}")
_RESERVED = re.compile(r"[{}+#\x00-\x1f\x7f-\x9f]")
_LONGEST = 1000
_NO_LEVEL = re.compile(r"(optional )?(bool|boolean|double|float|array|list|map|object|repeated)\b")
"""How the languages describe types that take neither text nor a whole number."""


@dataclass(frozen=True)
class Pattern:
    """An MQTT topic filter in which a level may be a name in braces."""

    text: str

    @cached_property
    def names(self) -> tuple[str, ...]:
        """The fields that it fills, in the order of their levels."""
        return tuple(name[1] for level in self.text.split("/") if (name := _NAME.fullmatch(level)))

    @cached_property
    def positions(self) -> tuple[tuple[str, int], ...]:
        """Each name with its position in what `match` returns."""
        return tuple((name, number) for number, name in enumerate(self.names))

    @cached_property
    def filter(self) -> str:
        """The MQTT topic filter, with ``+`` in place of each name."""
        return "/".join("+" if _NAME.fullmatch(level) else level for level in self.text.split("/"))

    @cached_property
    def _expression(self) -> re.Pattern[str]:
        levels = (
            "/([^/]*)"
            if _NAME.fullmatch(level)
            else {"+": "/[^/]*", "#": "(?:/.*)?"}.get(level, f"/{re.escape(level)}")
            for level in self.text.split("/")
        )
        return re.compile("".join(levels), re.DOTALL)

    def matches(self, topic: str) -> bool:
        """Whether the topic matches."""
        return self._expression.fullmatch(f"/{topic}") is not None

    def match(self, topic: str) -> tuple[str, ...] | None:
        """Returns the topic's level for each name; None if the topic does not match."""
        matched = self._expression.fullmatch(f"/{topic}")
        return matched.groups() if matched else None

    def with_dots(self, topic: str) -> str | None:
        """Returns the matching topic that this one was before the pattern's own dots became slashes."""
        levels = topic.split("/")
        for number, level in enumerate(self.filter.split("/")):
            if "." in level:
                end = number + level.count(".") + 1
                levels[number:end] = [".".join(levels[number:end])]
        dotted = "/".join(levels)
        return dotted if self.matches(dotted) else None

    def overlaps(self, other: "Pattern") -> bool:
        """Whether a topic can match both."""
        for pair in zip_longest(self.filter.split("/"), other.filter.split("/")):
            if "#" in pair:
                return True
            if None in pair or ("+" not in pair and pair[0] != pair[1]):
                return False
        return True

    def faults(self) -> Iterator[str]:
        """Yields the reasons why the pattern is invalid."""
        levels = self.text.split("/")
        for number, level in enumerate(levels, 1):
            is_wildcard = level == "+" or (level == "#" and number == len(levels)) or _NAME.fullmatch(level)
            if _RESERVED.search(level) and not is_wildcard:
                yield f"has the level {level!r}. A level is plain text, {{FIELD}}, + or, at the end, #"
        if self.text.startswith("$share/"):
            yield "is a shared subscription, which the one bridge does not need. Remove `$share/GROUP/`"
        elif self.text.startswith("$"):
            yield "begins with $, as only the broker's own topics do"
        if len(self.text) > _LONGEST:
            yield f"has {len(self.text)} characters, and may have {_LONGEST}"
        if len(set(self.names)) < len(self.names):
            yield "names a field twice"


def payload_rules(entry: Mapping[str, Any]) -> PayloadRules:
    """Returns the rules in the checked values of a stream's ``mqtt``."""
    return PayloadRules(
        constants={name: value for name, value in entry["constants"].items() if value is not None},
        arrival_time=entry["arrivalTime"],
        field=entry["field"],
        split=entry["split"],
        is_binary=entry["payload"] == "protobuf",
        ignores_unknown=entry["unknownFields"] == "ignore",
        time_unit=entry["timeUnit"],
        time_zone=entry["timeZone"],
    )


def faults(stream: StreamEntry) -> Iterator[str]:
    """Why a stream cannot be filled from its MQTT topic."""
    pattern = Pattern(stream.mqtt_topic)
    yield from pattern.faults()
    if not stream.queues:
        yield phrase(
            "needs a dead letter queue for bad payloads, but ", bare_key("deadLetters.queues"), " is none"
        )
    try:
        fields = {
            subject.name.rpartition("-")[2]: subject.language.coder(0, subject.resolved_schema()).fields or []
            for subject in stream.subjects
        }
    except (MessagingError, SchemaError):  # the faults of a schema are reported at its file
        return
    if "value" not in fields:
        return
    value = stream.subjects[-1]
    types = {name: kind for name, kind, _ in value.language.fields(value.resolved_schema())}
    for name in pattern.names:
        if name not in fields["value"]:
            known = ", ".join(fields["value"]) or "none"
            yield f"names {name}, which is not a field of the value. It has: {known}"
        elif _NO_LEVEL.match(types.get(name, "")):
            yield f"names {name}, which has the type {types[name]}. A level is text or a whole number"
    if fields.get("key") and set(fields["key"]).isdisjoint(fields["value"]):
        yield f"cannot fill the key, because the value has none of its fields: {', '.join(fields['key'])}"


def overlaps(stream: StreamEntry, others: Iterable[StreamEntry]) -> Iterator[str]:
    """Names the other streams that would get some of its messages, too."""
    if not stream.mqtt_topic:
        return
    for other in others:
        if other.mqtt_topic and Pattern(stream.mqtt_topic).overlaps(Pattern(other.mqtt_topic)):
            yield (
                f"overlaps {other.mqtt_topic} of the stream {other.name}. A message goes to one stream: "
                "let several consumer groups read it, or let a consumer send its messages on"
            )
