"""The errors that the command line shows without a traceback, and those of all schema languages."""

import difflib
from collections.abc import Iterable


class MessagingError(Exception):
    """An error that a person can fix; the message says what is wrong, and what to do."""


class CommandError(MessagingError):
    """A command cannot do what it was asked to."""


class SchemaError(ValueError):
    """A text is not a usable schema; ``faults`` has line and problem of each fault."""

    def __init__(self, faults: list[tuple[int, str]]) -> None:
        super().__init__("; ".join(problem for _, problem in faults))
        self.faults = faults


class ResolutionError(Exception):
    """The reader's schema cannot read a value of the writer's."""


def unknown(kind: str, name: str, known: Iterable[str]) -> CommandError:
    """Return an error for a missing object, which suggests similar names."""
    near = difflib.get_close_matches(name, list(known), n=3, cutoff=0.5)
    hint = f"Did you mean {' or '.join(near)}?" if near else f"`messaging {kind} list` has them all"
    return CommandError(f"there is no {kind} {name}. {hint}")
