"""Remembers the topics of messages that match no pattern, and tells likely typos from the rest. Pure.

The stack's broker hands the bridge all that is published, also commands to devices. Those must not crowd out
a typo, so typos are kept apart.
"""

from collections.abc import Sequence
from difflib import SequenceMatcher
from functools import lru_cache
from typing import Any

from messaging.streams.mqtt import Pattern

_MOST_TOPICS = 100
_TOPIC_CHARACTERS = 200
_LEAST_SIMILARITY = 0.75


class UnroutedTopics:
    """The latest topics. One thread adds; any thread may ask."""

    def __init__(self, patterns: Sequence[Pattern]) -> None:
        self._filters = {pattern.text: _levels(pattern.filter) for pattern in patterns}
        self._typos: dict[str, dict[str, Any]] = {}
        self._others: dict[str, dict[str, Any]] = {}

    def add(self, topic: str, at_ms: int) -> None:
        """Notes a message."""
        topic = topic[:_TOPIC_CHARACTERS]
        earlier = self._typos.pop(topic, None) or self._others.pop(topic, None)
        pattern = earlier["resembles"] if earlier else self._resembled(topic)
        topics = self._typos if pattern else self._others
        topics[topic] = {"topic": topic, "at": at_ms, "resembles": pattern}
        if len(topics) > _MOST_TOPICS:
            del topics[next(iter(topics))]

    def plain(self) -> list[dict[str, Any]]:
        """Returns the likely typos and then the others, each the newest first."""
        return [*reversed(self._typos.copy().values()), *reversed(self._others.copy().values())]

    def _resembled(self, topic: str) -> str | None:
        levels = _levels(topic)
        return next((text for text, wanted in self._filters.items() if _resembles(levels, wanted)), None)


def _levels(topic: str) -> list[str]:
    """Leaves out letter case, spaces around a level, and surplus slashes."""
    return [level.strip() for level in topic.casefold().split("/") if level.strip()]


def _resembles(levels: list[str], wanted: list[str]) -> bool:
    if wanted[-1:] == ["#"]:
        wanted = wanted[:-1]
        levels = levels[: len(wanted)]
    return len(levels) == len(wanted) and all(
        word in ("+", level) or _is_similar(level, word) for level, word in zip(levels, wanted, strict=True)
    )


@lru_cache(4096)
def _is_similar(level: str, word: str) -> bool:
    matcher = SequenceMatcher(None, level, word)
    return matcher.real_quick_ratio() >= _LEAST_SIMILARITY and matcher.ratio() >= _LEAST_SIMILARITY
