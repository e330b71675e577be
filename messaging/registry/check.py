"""Asks a Schema Registry whether it would accept a schema, before anything is changed.

The registry decides. Avro's rules provide the reason, as not every registry names field, rule and version.
"""

from collections.abc import Iterator, Mapping
from typing import Any

from messaging.avro import compatibility
from messaging.avro import schema as avro
from messaging.avro.compatibility import Version
from messaging.avro.schema import AvroSchema
from messaging.registry.client import (
    UNPROCESSABLE,
    RegisteredSchema,
    RegistryClient,
    RegistryError,
    SchemaReference,
    how_to_go_back,
)
from messaging.registry.subject import Pin, Subject


def wanted_of(values: Mapping[str, Any]) -> Subject:
    """A subject from the inputs of its resource."""
    return Subject(
        name=values["subject"],
        schema=avro.read(values["schema"]),
        compatibility=values["compatibility"],
        references={name["name"]: avro.read(name["schema"]) for name in values.get("references") or ()},
        pins={
            reference["name"]: Pin(subject=reference["subject"], version=int(reference["version"]))
            for reference in values.get("references") or ()
            if "version" in reference
        },
    )


def refusal(registry: RegistryClient, subject: Subject, *, as_newest: bool = True) -> str | None:
    """Returns why the registry would refuse a schema; None if it would accept it, or already has it.

    Unless the schema must become the newest version, it is enough that an older version has it.
    """
    level, text = subject.compatibility, subject.schema.text
    for name, pin in subject.pins.items():
        if not _has_pinned(registry, pin, subject.references[name]):
            return (
                f"{subject.name}: the file of the type {name} is not version {pin.version} of {pin.subject} "
                "in the registry. Make the file and `version` in schemas/streams.yaml agree; or remove "
                "`subject` and `version` there, so that the stack registers the type"
            )
    newest = registry.latest(subject.name)
    if newest is None:
        return None
    references = registered_references(registry, subject)
    if references is not None and newest.holds(text, references):
        return None
    older = None if references is None else registry.find(subject.name, text, references)
    if older and not as_newest:
        return None
    reasons = "; ".join(breaches(registry, subject, newest))
    if not reasons and references is not None and registry.compatibility(subject.name) == level:
        reasons = _registry_reason(registry, subject, references, newest.version)
    if older and (reasons or avro.marked(text) == text):
        advice = how_to_go_back(subject.name, older.version, registry.versions(subject.name))
        return f"{subject.name}: {advice}" + (f". It is not {level} compatible: {reasons}" if reasons else "")
    if not reasons:
        return None
    return (
        f"{subject.name}: the schema is not {level} compatible with what is registered: {reasons}. "
        "Or use a new stream beside this one"
    )


def _registry_reason(
    registry: RegistryClient, subject: Subject, references: tuple[SchemaReference, ...], newest: int
) -> str:
    """The registry's own reason; empty if it gives none."""
    try:
        reason = registry.incompatibility(subject.name, subject.schema.text, references)
    except RegistryError as error:
        # some registries cannot check schemas with references, but register them
        if error.status == UNPROCESSABLE and (references or "compatibility rule" in str(error)):
            return ""
        raise
    return f"the registry refuses it after version {newest}: {reason}" if reason else ""


def breaches(registry: RegistryClient, subject: Subject, newest: RegisteredSchema) -> list[str]:
    """What Avro's rules say about the versions that count at the subject's level."""
    history = [newest]
    if subject.compatibility.endswith("_TRANSITIVE"):
        history = list(_newest_first(registry, subject.name))[::-1]
    try:
        versions = [Version(version.version, registered(registry, version)) for version in history]
        return compatibility.breaches(subject.compatibility, subject.whole(), versions)
    except avro.SchemaError:
        # The registry may hold schemas that Avro's libraries reject; its own answer is requested, too.
        return []


def registered_references(registry: RegistryClient, subject: Subject) -> tuple[SchemaReference, ...] | None:
    """The registered versions of the types that a schema references; None if one is missing.

    A type's text does not identify its version: it stays the same when its own references change.
    """
    references: dict[str, SchemaReference] = {}
    for name, schema in subject.references.items():
        if pin := subject.pins.get(name):
            if not _has_pinned(registry, pin, schema):
                return None
            references[name] = SchemaReference(name=name, subject=pin.subject, version=pin.version)
            continue
        below = {references[inner] for inner in schema.references}
        for version in _newest_first(registry, name):
            if version.holds(schema.text, below):
                references[name] = SchemaReference(name=name, subject=name, version=version.version)
                break
        else:
            return None
    return tuple(references[name] for name in subject.schema.references)


def registered(registry: RegistryClient, schema: RegisteredSchema) -> AvroSchema:
    """A registered schema including the types that it references; raises a SchemaError."""
    types: dict[str, AvroSchema] = {}
    pending = list(schema.references)
    for reference in pending:
        if reference.name not in types and (
            new := registry.version(reference.subject, reference.version, hidden=True)
        ):
            types[reference.name] = avro.read(new.text)
            pending += new.references
    return avro.whole(avro.read(schema.text), types)


def _has_pinned(registry: RegistryClient, pin: Pin, schema: AvroSchema) -> bool:
    version = registry.version(pin.subject, pin.version, hidden=True)
    return version is not None and avro.same(version.text, schema.text)


def _newest_first(registry: RegistryClient, subject: str) -> Iterator[RegisteredSchema]:
    for number in reversed(registry.versions(subject)):
        if version := registry.version(subject, number):
            yield version
