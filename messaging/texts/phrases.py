"""Messages that name settings, which a stack's file and the components' arguments spell differently. Pure.

A message keeps these names apart from the rest of its text, so users' values are never respelled::

    phrase(f"is {host}, which is not in ", stack_key("hosts"))

Extend such a message with :func:`phrase` or :func:`join_phrases`. An f-string or ``+`` returns a plain
string, which has only the spelling of the stack's file.
"""

import re
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, replace

from messaging.texts.text import short_list


@dataclass(frozen=True, kw_only=True, slots=True)
class Term:
    """A part of a message, as it reads for a stack's files, a ``KafkaPlatform`` and a ``Stream``."""

    for_files: str
    for_platform: str
    for_stream: str
    argument: str = ""
    """The argument of ``KafkaPlatform`` that the reader has to change, if any."""
    is_catalogue: bool = False
    """Whether the reader has to change a stream."""
    entries: tuple[str, ...] = ()
    """The entries of the catalogue whose files it stands for."""


class Phrase(str):  # noqa: SLOT000 - it has an attribute
    """A message as it reads for a stack's files, with the parts that it was built from."""

    parts: tuple[str | Term, ...]

    def __str__(self) -> str:
        """Return the phrase itself, so that ``str(error)`` keeps the parts of an error's message."""
        return self


_MOST_ALIKE = 4
CATALOGUE_FILE = Term(
    for_files="schemas/streams.yaml",
    for_platform="the catalogue",
    for_stream="the Stream's arguments",
    is_catalogue=True,
)


def entry_file(*names: str) -> Term:
    """Name the files that have these entries. Without :func:`with_entry_files`, it is the main file."""
    return replace(CATALOGUE_FILE, entries=names)


def with_entry_files(message: str, files: Mapping[str, str]) -> str:
    """Fill in the files of a message's entries. ``files`` has those that are not in the main file."""

    def filled(part: str | Term) -> str | Term:
        if not (isinstance(part, Term) and part.entries and files):
            return part
        own = dict.fromkeys(files.get(name) or CATALOGUE_FILE.for_files for name in part.entries)
        return replace(part, for_files=short_list([*own]), for_platform=short_list([*own]))

    return phrase(*map(filled, _parts(message)))


def first_few(messages: Mapping[str, str]) -> list[str]:
    """Return messages of one kind, given by what each is about. Of many, the rest is only named."""
    if len(messages) <= _MOST_ALIKE:
        return [*messages.values()]
    first, rest = [*messages.values()][: _MOST_ALIKE - 2], [*messages][_MOST_ALIKE - 2 :]
    return [*first, f"{len(rest)} more have the same problem: {short_list(rest)}"]


def phrase(*parts: str | Term) -> str:
    """Concatenate texts, terms and other phrases."""
    message = Phrase("".join(part.for_files if isinstance(part, Term) else part for part in parts))
    message.parts = tuple(inner for part in parts for inner in _parts(part))
    return message


def join_phrases(separator: str, messages: Iterable[str | Term]) -> str:
    """Like ``separator.join(messages)``, but keeps their terms."""
    return phrase(*[part for message in messages for part in (separator, message)][1:])


def snake_case(key: str) -> str:
    """Return the argument's name for a key, or for a dotted path of keys. The placeholder ``N`` stays."""
    return re.sub("(?<=[a-z0-9])[A-Z]", lambda upper: f"_{upper[0].lower()}", key)


def bare_key(path: str) -> Term:
    """Name a key without the prefix ``messaging:``."""
    return Term(for_files=path, for_platform=snake_case(path), for_stream=snake_case(path))


def stack_key(path: str, name: str = "") -> Term:
    """Name a key of the stack's file. ``name`` is a name below it that the user chose; it stays as given."""
    suffix = name and f".{name}"
    argument = snake_case(path) + suffix
    return Term(
        for_files=f"messaging:{path}{suffix}",
        for_platform=argument,
        for_stream=f"the platform's argument {argument}",
        argument=argument,
    )


def unless_stream(text: str, instead: str = "") -> Term:
    """Return words that a message about a ``Stream`` leaves out, or replaces with ``instead``."""
    return Term(for_files=text, for_platform=text, for_stream=instead)


def set_secret(path: str, redirection: str = "") -> Term:
    """Return the sentence that says how to set a missing secret."""
    key = stack_key(path)
    return replace(
        key,
        for_files=f"Set it: pulumi config set --secret {key.for_files}{redirection}",
        for_platform=f"Give the argument {key.argument}",
    )


def override_example(change: str) -> str:
    """Return the override that allows a change, for the user to fill in."""
    return phrase(
        stack_key("overrides"),
        unless_stream(":", instead=","),
        f" {{'{change}': {{reason: ..., ",
        bare_key("approvedBy"),
        ": ...}}",
    )


def for_platform(message: str) -> str:
    """Spell a message for the user of a ``KafkaPlatform``."""
    return "".join(part.for_platform if isinstance(part, Term) else part for part in _parts(message))


def for_stream(message: str) -> str:
    """Spell a message for the user of a ``Stream``."""
    return "".join(part.for_stream if isinstance(part, Term) else part for part in _parts(message))


def for_any_program(message: str) -> str:
    """Spell a message for a stack's files, and add what to change in a program with components.

    Checks and gates need this, because they do not know what kind of program has declared them.
    """
    terms = [part for part in _parts(message) if isinstance(part, Term)]
    notes = []
    if names := list(dict.fromkeys(term.argument for term in terms if term.argument)):
        notes.append(f"With KafkaPlatform, use the argument{'s' * (len(names) > 1)} {', '.join(names)}")
    if any(term.is_catalogue for term in terms):
        notes.append("With Stream, change its arguments")
    return f"{message.rstrip()} ({'. '.join(notes)})" if notes else message


def _parts(message: str | Term) -> tuple[str | Term, ...]:
    return message.parts if isinstance(message, Phrase) else (message,)
