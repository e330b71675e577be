"""The one rule by which a topic may lose partitions or replicas: an override must name the loss. Pure."""

import re
from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass
from typing import Any, Final

PARTITIONS: Final = "partitions"
REPLICAS: Final = "replicationFactor"
"""Like ``PARTITIONS``, a property of ``kafka.Topic``."""
_NOUNS = {PARTITIONS: "partitions", REPLICAS: "replicas"}
_CONSEQUENCES = {
    PARTITIONS: "Kafka cannot remove partitions, so the topic would be deleted with its messages",
    REPLICAS: "fewer brokers would have each message",
}


@dataclass(frozen=True, slots=True)
class Shrink:
    """A change of a topic's partitions or replicas to a lower number."""

    topic: str
    key: str
    """``PARTITIONS`` or ``REPLICAS``."""
    before: int
    after: int

    @property
    def override(self) -> str:
        """The name of the override that allows it."""
        return f"{self.topic} {_NOUNS[self.key]} {self.before} -> {self.after}"

    @property
    def problem(self) -> str:
        """What would happen, for a message."""
        sizes = f"has {self.before} {_NOUNS[self.key]} and would have {self.after}"
        return f"{self.topic} {sizes}: {_CONSEQUENCES[self.key]}"

    def is_allowed(self, overrides: Collection[str], *, may_have_grown: bool = False) -> bool:
        """Returns whether an override names this change.

        ``may_have_grown`` says that ``before`` is from a state, which lacks what was added in Kafka since its
        last refresh. The override may then name a higher number, but never a lower one.
        """
        if not may_have_grown:
            return self.override in overrides
        name = re.compile(rf"{re.escape(self.topic)} {_NOUNS[self.key]} (\d{{1,9}}) -> {self.after}")
        return any(int(match[1]) >= self.before for match in map(name.fullmatch, overrides) if match)


def shrinks(topic: str, before: Mapping[str, Any], after: Mapping[str, Any]) -> Iterator[Shrink]:
    """Yields what a topic loses between two sets of its properties.

    A number that is unknown is no loss, and neither is -1, which leaves the choice to the brokers.
    """
    for key in _NOUNS:
        old = before.get(key)
        new = after.get(key)
        if isinstance(old, int | float) and isinstance(new, int | float) and old > new > 0:
            yield Shrink(topic, key, int(old), int(new))
