"""Which dead letters a replay or a dismissal is about. Pure."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import Any

from messaging.admin.matching import Field, Match, has_any, text_of
from messaging.admin.positions import parse_range
from messaging.errors import CommandError


@dataclass(frozen=True, kw_only=True)
class Filter:
    """Selects dead letters by their class, position, error message, key, fields and earlier replays."""

    classes: Sequence[str] = ()
    errors: Sequence[str] = ()
    keys: Sequence[str] = ()
    exact_keys: Sequence[str] = ()
    """Whole keys, as `topic consume --key` takes them."""
    fields: Sequence[Field] = ()
    max_replays: int = 3
    offset: str = ""
    """A range in each partition of the queues, as `topic consume --offset` takes it."""
    partitions: str = ""
    """Numbers, separated by commas."""

    def __post_init__(self) -> None:
        texts = {"--exact-key": self.exact_keys, "--key": self.keys, "--where": self.errors}
        if empty := [option for option, given in texts.items() if "" in given]:
            raise CommandError(f"{' and '.join(empty)} is empty: give a text, or leave it out to select all")
        parse_range(self.offset)  # refuses a wrong one before anything is read

    @cached_property
    def parts(self) -> set[str]:
        """The parts of a dead letter that it looks at."""
        is_used = {"key": self.keys, "headers": self.errors}
        return {part for part, used in is_used.items() if used} | self._exact.parts

    @cached_property
    def _exact(self) -> Match:
        return Match(keys=self.exact_keys, fields=self.fields)

    def __call__(self, dead_letter: Mapping[str, Any]) -> bool:
        """Checks a decoded dead letter. It must contain one of the `errors`, and one of the `keys`."""
        errors = (
            header for header in dead_letter.get("headers", ()) if header["name"] == "dlq.error.message"
        )
        return (
            (not self.errors or any(has_any(text_of(error, "value"), self.errors) for error in errors))
            and (not self.keys or has_any(text_of(dead_letter, "key"), self.keys))
            and self._exact(dead_letter)
        )
