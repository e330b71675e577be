"""The MQTT topics that a device may use: its own in the streams' patterns, and those given to it. Pure."""

import re
from collections.abc import Iterable, Iterator, Mapping
from typing import NamedTuple

from messaging.streams.mqtt import Pattern
from messaging.texts.text import shown

NAME = "{name}"
"""Stands for the device's name in a filter that is given to it."""
_FIELD = re.compile(r"\{[^{}]+\}")


class Filters(NamedTuple):
    """MQTT topic filters."""

    publish: tuple[str, ...]
    subscribe: tuple[str, ...]


def fault(text: str) -> str:
    """Returns why a filter cannot be given to a device; empty if it can."""
    plain = text.replace(NAME, "name")
    if "{" in plain or "}" in plain:
        return f"the filter {shown(text)} has braces, which are allowed only as {NAME}"
    if plain.startswith("$"):
        return f"the filter {shown(text)} begins with $, as only the broker's own topics do"
    for reason in Pattern(plain).faults():
        return f"the filter {shown(text)} {reason.replace('{FIELD}', NAME)}"
    return "" if text else "a filter is empty"


class StreamPatterns:
    """The patterns of all streams that devices fill."""

    def __init__(self, patterns: Mapping[str, str]) -> None:
        """`patterns` has each pattern by the name of its stream."""
        self._patterns = {stream: Pattern(text) for stream, text in sorted(patterns.items())}
        # Compared once here, so that the cost for a device does not grow with the square of the patterns.
        self._rivals = {own: [*self._overlapping(own)] for own in self._patterns.values() if own.names}

    def filters(self, name: str, given: Filters) -> Filters:
        """Returns all filters of a device."""
        publish = []
        subscribe = []
        for pattern in self._filled_by(name).values():
            publish.append(_fill(pattern.text, name))
            below = _fill(_below_name(pattern).text, name)
            rivals = self._rivals[pattern]
            if not any(_reaches_others(below, name, rival) for rival in rivals):
                subscribe.append(below)
                continue
            subscribe.append(publish[-1])
            next_level = f"{below.removesuffix('#')}+"
            if not any(_reaches_others(next_level, name, rival) for rival in rivals):
                subscribe.append(next_level)
        return Filters(
            _once((*publish, *(text.replace(NAME, name) for text in given.publish))),
            _once((*subscribe, *(text.replace(NAME, name) for text in given.subscribe))),
        )

    def streams(self, name: str, given: Filters) -> list[str]:
        """Returns the streams to which a device can write."""
        own = self._filled_by(name)
        further = [Pattern(text.replace(NAME, name)) for text in given.publish]
        return [
            stream
            for stream, pattern in self._patterns.items()
            if stream in own or any(map(pattern.overlaps, further))
        ]

    def why_closed(self, stream: str) -> str:
        """Says which devices can write to a stream."""
        pattern = self._patterns[stream]
        if not pattern.names:
            return f"{pattern.text} names no device. Allow it with --publish '{pattern.filter}'"
        example = "/".join(name.upper() for name in pattern.names)
        return f"{pattern.text} needs a name of the form {example}, or a filter in --publish"

    def __iter__(self) -> Iterator[str]:
        """Yields the names of the streams."""
        return iter(self._patterns)

    def _filled_by(self, name: str) -> dict[str, Pattern]:
        levels = name.count("/") + 1
        return {stream: each for stream, each in self._patterns.items() if len(each.names) == levels}

    def _overlapping(self, own: Pattern) -> Iterator[Pattern]:
        for other in self._patterns.values():
            if other.names and _places(other) == _places(own):
                continue
            theirs = [other]
            if len(other.names) > len(own.names):
                # What lies below a longer name, such as its commands, is not a shorter name's either.
                theirs.append(Pattern(f"{_below_name(other).text.removesuffix('#')}+/#"))
            yield from filter(_below_name(own).overlaps, theirs)


def _places(pattern: Pattern) -> list[int]:
    return [index for index, level in enumerate(pattern.text.split("/")) if _FIELD.fullmatch(level)]


def _below_name(pattern: Pattern) -> Pattern:
    """Returns the pattern up to its last name, and all below that."""
    return Pattern("/".join((*pattern.text.split("/")[: _places(pattern)[-1] + 1], "#")))


def _fill(text: str, name: str) -> str:
    levels = iter(name.split("/"))
    return _FIELD.sub(lambda _: next(levels), text)


def _reaches_others(subscription: str, name: str, rival: Pattern) -> bool:
    """Whether a subscription gets topics of a pattern that are not this device's."""
    levels = subscription.split("/")
    owner = "/".join(levels[place] if place < len(levels) else "#" for place in _places(rival))
    return owner != name and Pattern(subscription).overlaps(rival)


def _once(texts: Iterable[str]) -> tuple[str, ...]:
    return tuple(dict.fromkeys(texts))
