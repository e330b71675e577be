"""Asks a Schema Registry whether it would accept a schema, before anything is changed.

The language's rules come first, as not every registry names field, rule and version, or looks into shared
types. Then the registry decides, unless the rules have proved the change.
"""

from collections.abc import Collection, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import asdict, replace
from functools import partial
from http import HTTPStatus
from typing import Any

from messaging import languages
from messaging.errors import SchemaError
from messaging.languages import compatibility
from messaging.languages.compatibility import Version
from messaging.languages.interface import AVRO, Schema
from messaging.registry import legacy, other_level
from messaging.registry.client import (
    UNPROCESSABLE,
    RegisteredSchema,
    RegistryClient,
    RegistryError,
    SchemaReference,
    UnreachableError,
)
from messaging.registry.reading import registered
from messaging.registry.referrers import would_erase
from messaging.registry.reverts import conflict_with_reverted, how_to_go_back
from messaging.registry.subject import Pin, Subject
from messaging.texts.phrases import entry_file, phrase

_UNCHECKED = "If you have checked the change yourself, deploy it at the level NONE"
_CANNOT_COMPARE = ("compatibility rule", "Syntax violation for Protobuf")
"""Apicurio's error texts for an old version with other references, and for some of its built-in imports."""
_CLOSED_MODES = ("READONLY", "READONLY_OVERRIDE", "IMPORT")


def subject_to_inputs(subject: Subject) -> dict[str, Any]:
    """Converts a subject to its resource's inputs. Avro subjects have no `kind`, as in earlier releases."""
    inputs: dict[str, Any] = {
        "subject": subject.name,
        "schema": subject.schema.source,
        "compatibility": subject.compatibility,
    }
    if subject.schema.kind != AVRO:
        inputs |= {"kind": subject.schema.kind, "file": subject.schema.name}
    if subject.message:
        inputs["message"] = subject.message
    if subject.references:
        inputs["references"] = [
            {"name": name, "subject": name, "schema": schema.source}
            | (asdict(subject.pins[name]) if name in subject.pins else {})
            for name, schema in subject.references.items()
        ]
    return inputs


def subject_from_inputs(values: Mapping[str, Any]) -> Subject:
    """A subject from the inputs of its resource."""
    language = languages.of_kind(values.get("kind", AVRO))
    references: dict[str, Schema] = {}
    for reference in values.get("references") or ():
        references[reference["name"]] = language.read(reference["schema"], references, reference["name"])
    return Subject(
        name=values["subject"],
        schema=language.read(values["schema"], references, values.get("file", "")),
        compatibility=values["compatibility"],
        references=references,
        pins={
            reference["name"]: Pin(subject=reference["subject"], version=int(reference["version"]))
            for reference in values.get("references") or ()
            if "version" in reference
        },
        message=values.get("message", ""),
    )


def refusal(registry: RegistryClient, subject: Subject, *, as_newest: bool = True) -> str | None:
    """Returns why the registry would refuse a schema; None if it would accept it, or already has it.

    Unless the schema must become the newest version, it is enough that an older version has it.
    """
    kind = subject.schema.kind
    for name, pin in subject.pins.items():
        if not _has_pinned(registry, subject, name):
            return phrase(
                f"{subject.name}: the file of the type {name} is not version {pin.version} of {pin.subject} "
                "in the registry. Make the file and `version` in ",
                entry_file(f"type {name}"),
                " agree; or remove `subject` and `version` there, so that the stack registers the type",
            )
    newest = registry.latest(subject.name)
    if newest and newest.kind != kind:
        return (
            f"{subject.name}: {compatibility.other_language(newest.kind, kind)}. Use a new stream beside it"
        )
    references = registered_references(registry, subject)
    if newest is None:
        return unportable(subject) or _unacceptable(registry, subject, references)
    return _refusal_after(registry, subject, references, newest, as_newest=as_newest)


def _refusal_of_new_version(
    registry: RegistryClient,
    subject: Subject,
    references: tuple[SchemaReference, ...] | None,
    newest: RegisteredSchema,
) -> str | None:
    """Returns why a schema cannot follow the `newest` version at any compatibility level."""
    if reason := _unacceptable(registry, subject, references):
        return reason
    if unportable(subject):
        with suppress(SchemaError):  # `verdict` refuses a version that cannot be read
            return unportable(subject, registered(registry, newest))
    return None


def _refusal_after(
    registry: RegistryClient,
    subject: Subject,
    references: tuple[SchemaReference, ...] | None,
    newest: RegisteredSchema,
    *,
    as_newest: bool,
) -> str | None:
    """Like `refusal`, for a subject that has versions already."""
    level = subject.compatibility
    text = subject.schema.text
    is_newest = references is not None and is_version(registry, subject, newest, references)
    older = None if references is None or is_newest else find_version(registry, subject, references)
    # The newest version is judged again only if the subject names one of the schema's messages.
    if is_newest and not (as_newest and subject.message):
        return None
    # An older version is enough, unless the schema must become the newest. A shared type never must.
    if older and (not as_newest or subject.is_shared_type):
        return None
    if not is_newest and (reason := _refusal_of_new_version(registry, subject, references, newest)):
        return reason
    broken, unjudged = verdict(registry, subject, newest)
    reasons = "; ".join(broken)
    needs_registry_check = unjudged or not subject.language.proves_compatibility
    if not reasons and not is_newest and needs_registry_check:
        reasons = _registry_reason(registry, subject, references, newest.version, unjudged)
    if older and (reasons or subject.language.marked(text) == text):
        advice = how_to_go_back(registry, subject, older.version)
        return f"{subject.name}: {advice}" + (f". It is not {level} compatible: {reasons}" if reasons else "")
    problem = f"{subject.name}: the schema is not {level} compatible with what is registered"
    if reasons and subject.is_shared_type:
        reasons += f". Keep what version {newest.version} has, also if it was reverted: messages may have it"
    if broken:
        reasons += other_level.advice(subject, partial(_passes_at, registry, subject, newest), len(broken))
    return (
        f"{problem}: {reasons}. {other_level.new_name_advice(subject)}"
        if reasons
        else conflict_with_reverted(registry, subject, newest)
    )


def _passes_at(registry: RegistryClient, subject: Subject, newest: RegisteredSchema, level: str) -> bool:
    changed = replace(subject, compatibility=level)
    return not any(verdict(registry, changed, newest)) and not conflict_with_reverted(
        registry, changed, newest
    )


def unportable(subject: Subject, earlier: Schema | None = None) -> str | None:
    """Returns the new parts of a schema that some registry would not preserve. Makes no request."""
    problems = subject.language.unportable(subject.schema, earlier)
    return f"{subject.name}: {'; '.join(problems)}" if problems else None


def _unacceptable(
    registry: RegistryClient, subject: Subject, references: tuple[SchemaReference, ...] | None
) -> str | None:
    """Why the registry would refuse a schema regardless of earlier versions; None if it would not."""
    if (mode := registry.mode(subject.name)) in _CLOSED_MODES:
        return (
            f"{subject.name}: the registry is in the mode {mode}, and takes no new version. "
            "Ask its operators for the mode READWRITE"
        )
    if references is None:
        text = subject.language.standalone(subject.resolved_schema())
    else:
        text = text_to_register(registry, subject, references)
    # In a subject without versions, the registry can only object to the schema itself.
    is_new = not registry.versions(subject.name)
    empty_subject = subject.name if is_new else f"{subject.name}.preview"
    try:
        reason = text and registry.incompatibility(
            empty_subject, text, references or (), kind=subject.schema.kind
        )
    except RegistryError as error:
        if is_new or error.status != HTTPStatus.FORBIDDEN:  # a user may have access to named subjects only
            raise
        return None
    return f"{subject.name}: the registry rejects the schema: {reason}. Change its file" if reason else None


def find_version(
    registry: RegistryClient, subject: Subject, references: Sequence[SchemaReference] = ()
) -> RegisteredSchema | None:
    """The version that is the subject's schema, also if an earlier release has registered it."""
    text = legacy.known_text(registry, subject, references)
    return registry.find(subject.name, text, references, kind=subject.schema.kind)


def text_to_register(
    registry: RegistryClient, subject: Subject, references: Sequence[SchemaReference]
) -> str:
    """The schema's text, with a marker if registering it would erase a deleted version.

    Raises a RegistryError if the schema needs a marker and cannot carry one.
    """
    text = legacy.known_text(registry, subject, references)
    erased = would_erase(registry, subject.name, text, references, subject.schema.kind)
    if erased is None:
        return text
    marked = subject.language.marked(text, f"deleted {erased}")
    if marked == text:
        raise RegistryError(
            f"the schema is the deleted version {erased} of {subject.name}, which older messages need, and "
            "the registry would erase that version. Make the file differ from it: by a `description` in "
            "JSON Schema, or by an option such as `java_package` in Protobuf"
        )
    return marked


def _registry_reason(
    registry: RegistryClient,
    subject: Subject,
    references: tuple[SchemaReference, ...] | None,
    newest: int,
    unjudged: list[str],
) -> str:
    """Why the registry refuses the change; empty if it does not.

    Changes in `unjudged` are also refused if the registry cannot check them.
    """
    only_registry = f"{'; '.join(unjudged)}. Only the registry can judge that" if unjudged else ""
    if references is None or registry.compatibility(subject.name) != subject.compatibility:
        first = "its new shared types" if references is None else f"the level {subject.compatibility}"
        return only_registry and f"{only_registry}: deploy {first} first, and then this change"
    is_transitive = subject.compatibility.endswith("_TRANSITIVE")
    numbers = registry.versions(subject.name) if is_transitive else (newest,)
    for number in sorted({*numbers} - _before_a_break(registry, subject), reverse=True):
        try:
            reason = registry.incompatibility(
                subject.name,
                subject.schema.text,
                references,
                kind=subject.schema.kind,
                version=number if is_transitive else "latest",
            )
        except RegistryError as error:
            if (
                unjudged
                and error.status == HTTPStatus.INTERNAL_SERVER_ERROR
                and not isinstance(error, UnreachableError)
            ):
                return f"{only_registry}, and it fails on version {number}: {error}. {_UNCHECKED}"
            # some registries cannot check schemas with references, but register them
            is_unable = error.status == UNPROCESSABLE and (
                references or any(text in str(error) for text in _CANNOT_COMPARE)
            )
            if is_unable or (references and "Unresolved JSON Schema reference" in str(error)):
                return only_registry and f"{only_registry}, and it cannot: {error}. {_UNCHECKED}"
            raise
        if reason:
            changes = f" ({'; '.join(unjudged)})" if unjudged else ""
            return f"the registry refuses it after version {number}{changes}: {reason}"
    return ""


def fits_since_a_break(
    registry: RegistryClient,
    subject: Subject,
    references: tuple[SchemaReference, ...],
    newest: RegisteredSchema,
) -> bool:
    """Whether some versions lie before a break, and rules and registry accept the schema after the rest."""
    broken, unjudged = verdict(registry, subject, newest)
    if broken or not _before_a_break(registry, subject):
        return False
    return not _registry_reason(registry, subject, references, newest.version, unjudged)


def _before_a_break(registry: RegistryClient, subject: Subject) -> set[int]:
    """The versions that a transitive level no longer covers. `verdict` must have found them readable."""
    if not subject.compatibility.endswith("_TRANSITIVE"):
        return set()
    history = list(_newest_first(registry, subject.name))[::-1]
    return compatibility.before_a_break(subject.compatibility, _parsed(registry, subject, history))


def _parsed(registry: RegistryClient, subject: Subject, history: Sequence[RegisteredSchema]) -> list[Version]:
    return [Version(version.version, registered(registry, version, subject.name)) for version in history]


def verdict(
    registry: RegistryClient, subject: Subject, newest: RegisteredSchema
) -> tuple[list[str], list[str]]:
    """Returns the violations of the subject's compatibility level, and changes that rules cannot judge."""
    level = subject.compatibility
    history = [newest]
    if level.endswith("_TRANSITIVE"):
        history = list(_newest_first(registry, subject.name))[::-1]
    try:
        versions = _parsed(registry, subject, history)
        resolved = subject.resolved_schema()
        return compatibility.violations(level, resolved, versions), compatibility.unjudged(
            level, resolved, versions
        )
    except SchemaError as error:
        if level == "NONE":
            return [], []
        return [
            f"a registered version cannot be read, so nothing can be compared ({error}). {_UNCHECKED}"
        ], []


def registered_references(registry: RegistryClient, subject: Subject) -> tuple[SchemaReference, ...] | None:
    """The registered versions of the types that a schema references; None if one is missing.

    A type's text does not identify its version: it stays the same when its own references change.
    """
    references: dict[str, SchemaReference] = {}
    for name, schema in subject.references.items():
        if pin := subject.pins.get(name):
            if not _has_pinned(registry, subject, name):
                return None
            references[name] = SchemaReference(name=name, subject=pin.subject, version=pin.version)
            continue
        nested = [references[inner] for inner in schema.references]
        shared = Subject(name=name, schema=schema, compatibility="", references=subject.references)
        # Prefer a version with exactly our text: not every client reads the other forms.
        version = next(
            (
                candidate
                for candidate in _newest_first(registry, name)
                if candidate.holds(schema.text, nested)
            ),
            None,
        )
        version = version or next(
            (
                candidate
                for candidate in _newest_first(registry, name)
                if is_version(registry, shared, candidate, nested)
            ),
            None,
        )
        if version is None:
            return None
        references[name] = SchemaReference(name=name, subject=name, version=version.version)
    return tuple(references[name] for name in subject.schema.references)


def is_version(
    registry: RegistryClient,
    subject: Subject,
    version: RegisteredSchema,
    references: Collection[SchemaReference],
) -> bool:
    """Whether a version equals the subject's schema with these references, however it is formatted."""
    schema = subject.schema
    language = subject.language
    if version.kind != schema.kind or set(version.references) not in (set(references), set()):
        return False
    if registry.is_version(subject.name, version, schema.text, version.references or (*references,)):
        return True
    with suppress(SchemaError):  # Apicurio's registry does not look for the same schema in another form
        return language.has_forms and language.read(version.text, subject.references) == schema
    return False


def _has_pinned(registry: RegistryClient, subject: Subject, name: str) -> bool:
    pin = subject.pins[name]
    version = registry.version(pin.subject, pin.version, hidden=True)
    shared = Subject(
        name=pin.subject, schema=subject.references[name], compatibility="", references=subject.references
    )
    return version is not None and is_version(registry, shared, version, version.references)


def _newest_first(registry: RegistryClient, subject: str) -> Iterator[RegisteredSchema]:
    for number in reversed(registry.versions(subject)):
        if version := registry.version(subject, number):
            yield version
