"""Registers and deletes versions so that each message that was written stays readable."""

from functools import partial
from http import HTTPStatus

from messaging.registry.check import (
    fits_since_a_break,
    is_version,
    registered_references,
    text_to_register,
    verdict,
)
from messaging.registry.client import (
    REFERENCED,
    UNPROCESSABLE,
    RegisteredSchema,
    RegistryClient,
    RegistryError,
    SchemaReference,
)
from messaging.registry.referrers import referrers
from messaging.registry.reverts import how_to_go_back
from messaging.registry.subject import Subject

_MOST_NAMED = 10
_MISJUDGED = (HTTPStatus.CONFLICT, UNPROCESSABLE, HTTPStatus.INTERNAL_SERVER_ERROR)


def register(registry: RegistryClient, subject: Subject, *, as_newest: bool) -> RegisteredSchema:
    """Registers a schema that has passed `check.refusal`.

    An existing subject must have its compatibility level already. Without `as_newest`, an older version with
    this schema is enough.
    """
    references = registered_references(registry, subject)
    if references is None:
        raise RegistryError(f"{subject.name} has shared types that are not registered")
    newest = registry.latest(subject.name)
    if newest and is_unchanged(registry, subject, newest, references):
        return newest
    if as_newest and newest and subject.is_shared_type:
        # A reverted shared type may be incompatible with its newest version, which old messages need.
        as_newest = not any(verdict(registry, subject, newest))
    send = partial(
        registry.register_as_newest if as_newest else registry.register,
        subject.name,
        text_to_register(registry, subject, references),
        references,
        kind=subject.schema.kind,
    )
    try:
        version = send()
    except RegistryError as error:
        if newest is None or error.status not in _MISJUDGED:
            raise
        statuses = _MISJUDGED if subject.language.proves_compatibility else (UNPROCESSABLE,)
        is_misjudged = error.status in statuses and not any(verdict(registry, subject, newest))
        if not (is_misjudged or fits_since_a_break(registry, subject, references, newest)):
            raise
        # At a transitive level, registries also compare with the versions before an accepted break.
        # Some registries read old versions with the new one's references, and fail if these differ.
        # They also refuse harmless changes of JSON Schema, or fail on an old version without a draft.
        # An invalid schema is still rejected at the level NONE.
        registry.set_compatibility(subject.name, "NONE")
        try:
            version = send()
        finally:
            registry.set_compatibility(subject.name, subject.compatibility)
    if as_newest and newest and version.version < newest.version and not subject.is_shared_type:
        raise RegistryError(how_to_go_back(registry, subject, version.version))
    return version


def is_unchanged(
    registry: RegistryClient,
    subject: Subject,
    newest: RegisteredSchema,
    references: tuple[SchemaReference, ...],
) -> bool:
    """Whether the newest version is the subject's schema already, so that there is nothing to register."""
    return len(newest.references) == len(references) and is_version(registry, subject, newest, references)


def delete(
    registry: RegistryClient, subject: str, number: int | None = None, *, dry_run: bool = False
) -> None:
    """Soft-deletes a subject or one version. If any schema refers to it, the error's code is REFERENCED."""
    numbers = registry.versions(subject) if number is None else (number,)
    versions = [version for each in numbers if (version := registry.version(subject, each))]
    if versions and (ids := referrers(registry, subject, versions)):
        what = subject if number is None else f"version {number} of {subject}"
        named = ", ".join(map(str, ids[:_MOST_NAMED])) + (" and more" if len(ids) > _MOST_NAMED else "")
        raise RegistryError(
            f"{what} is not deleted: other schemas refer to it (id {named}), and their messages cannot be "
            "read without it, even if these schemas are deleted. Leave it in the registry: a stream can use "
            "an earlier version of a shared type",
            status=UNPROCESSABLE,
            code=REFERENCED,
        )
    if dry_run:
        return
    if number is None:
        registry.delete(subject)
    else:
        registry.delete_version(subject, number)
