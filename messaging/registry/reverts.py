"""Keeps the messages of reverted versions readable: the advice for a revert, and a check of later changes."""

from collections.abc import Iterator, Sequence
from contextlib import suppress

from messaging.errors import SchemaError
from messaging.languages.interface import Schema
from messaging.registry.client import RegisteredSchema, RegistryClient
from messaging.registry.reading import message_of, registered
from messaging.registry.subject import Subject
from messaging.texts.text import shell_word


def how_to_go_back(registry: RegistryClient, subject: Subject, version: int) -> str:
    """Says how an older version, which is the subject's schema, becomes the newest again."""
    later = (registry.version(subject.name, n) for n in registry.versions(subject.name) if n > version)
    advice = how_to_delete(registry, subject, [*filter(None, later)])
    return f"the schema is version {version} of {subject.name}, but clients use the newest. {advice}"


def how_to_delete(registry: RegistryClient, subject: Subject, later: Sequence[RegisteredSchema]) -> str:
    """Says how to delete the `later` versions, or why consumers still need them."""
    commands = ", ".join(
        f"`messaging schema delete {shell_word(subject.name, 'SUBJECT')} --version {entry.version}`"
        for entry in later
    )
    message = subject.message or message_of(registry, subject.name, subject.schema)
    reader = subject.language.resolve_references(subject.schema, subject.references, message)
    for version in later:
        try:
            reasons = subject.language.undeliverable(reader, registered(registry, version, subject.name))
        except SchemaError as error:
            reasons = [str(error)]
        if reasons:
            return (
                f"Keep version {version.version}, or change the schema so that it reads that version's "
                f"messages: consumers would make dead letters of them ({reasons[0]}). Only if no such "
                f"message was written, go back with {commands}"
            )
    return f"To go back, delete the later versions; their messages stay readable: {commands}"


def conflict_with_reverted(
    registry: RegistryClient, subject: Subject, newest: RegisteredSchema
) -> str | None:
    """Why consumers could no longer read a reverted version's messages, which no level checks."""
    if subject.is_shared_type or not subject.compatibility.startswith(("BACKWARD", "FULL")):
        return None
    undeliverable = subject.language.undeliverable
    for number, reverted in _reverted(registry, subject):
        known = undeliverable(registered(registry, newest, subject.name), reverted)
        if reasons := [
            reason for reason in undeliverable(subject.resolved_schema(), reverted) if reason not in known
        ]:
            return (
                f"{subject.name}: version {number} was reverted, and consumers would reject or misread its "
                f"messages: {'; '.join(reasons)}. Give the new part another name or number. If no such "
                "message is left, deploy this change at the level NONE"
            )
    return None


def _reverted(registry: RegistryClient, subject: Subject) -> Iterator[tuple[int, Schema]]:
    """Yields the reverted versions: deleted ones, and those after which an earlier schema came back.

    Skips versions before the first visible one: they belong to a stream that was removed with its messages.
    """
    visible = registry.versions(subject.name)
    history: dict[int, Schema] = {}
    for number in registry.versions(subject.name, hidden=True):
        version = registry.version(subject.name, number, hidden=True) if number >= visible[0] else None
        if version and version.kind == subject.schema.kind:
            with suppress(SchemaError):  # no consumer reads its messages today
                history[number] = registered(registry, version, subject.name)
    returns_at = 0
    for number, schema in history.items():
        if number < returns_at or number not in visible:
            yield number, schema
        returns_at = max(returns_at, *(later for later, other in history.items() if other == schema), number)
