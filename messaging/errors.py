"""The errors that the command line shows without a traceback."""

import difflib
from collections.abc import Iterable


class MessagingError(Exception):
    """An error that a person can fix; the message says what is wrong, and what to do."""


class CommandError(MessagingError):
    """A command cannot do what it was asked to."""


def unknown(kind: str, name: str, known: Iterable[str]) -> CommandError:
    """Return an error for a missing object, which suggests similar names."""
    near = difflib.get_close_matches(name, list(known), n=3, cutoff=0.5)
    hint = f"Did you mean {' or '.join(near)}?" if near else f"`messaging {kind} list` has them all"
    return CommandError(f"there is no {kind} {name}. {hint}")
