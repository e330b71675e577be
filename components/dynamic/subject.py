"""Subject: a schema that the Schema Registry must have under a name, with its compatibility level.

The resource owns the versions that it registered, not the subject: a version that someone else registers is
neither removed nor overwritten. The next preview says that it is there and leaves the decision to people.
Whether a change is compatible is judged before anything is made, by :mod:`components.dynamic.catalogue`.
"""

from collections.abc import Callable, Mapping
from contextlib import closing
from dataclasses import asdict
from typing import Any, TypeVar

from pulumi.dynamic import DiffResult, ReadResult

from components.dynamic.provider import DynamicResource, EmptyProvider, Refusal, Wait, tell, without_traceback
from messaging.avro import schema as avro
from messaging.registry.check import breaches, registered_references, wanted_of
from messaging.registry.client import (
    REFERENCED,
    UNPROCESSABLE,
    RegisteredSchema,
    RegistryClient,
    RegistryError,
    UnreachableError,
)
from messaging.security.credentials import of_registry
from messaging.streams import model

Answer = TypeVar("Answer")

READY_SECONDS = 180.0
"""A registry reads all its schemas from Kafka before it answers."""
PAUSE_SECONDS = 0.5
FIRST_WORD_SECONDS = 20.0
_ACCESS = ("registryUrl", "registryUser", "registryPassword", "registryLogin", "registryTrust")
"""A refresh and a deletion log in with what the state has of these, so the state must follow them."""
_COMPARED = ("compatibility", "references", *_ACCESS)


def wanted_inputs(subject: model.Subject) -> dict[str, Any]:
    """A subject as inputs of a resource."""
    inputs: dict[str, Any] = {
        "subject": subject.name,
        "schema": subject.schema.text,
        "compatibility": subject.compatibility,
    }
    if subject.references:
        inputs["references"] = [
            {"name": name, "subject": name, "schema": schema.text}
            | (asdict(subject.pins[name]) if name in subject.pins else {})
            for name, schema in subject.references.items()
        ]
    return inputs


def opened(props: Mapping[str, Any]) -> closing[RegistryClient]:
    """The registry that a resource's properties name; closed by `with`."""
    name = props.get("registryUser")
    user = (name, props.get("registryPassword") or "") if name else None
    return closing(RegistryClient(props["registryUrl"], user=user, login=of_registry(props)))


class SubjectProvider(EmptyProvider):
    """Registers schemas. All that it does may be done again."""

    called = "{subject}"

    def diff(self, _id: str, _olds: dict[str, Any], _news: dict[str, Any]) -> DiffResult:
        """Ignores the layout of a schema; another name is another subject."""
        renamed = _olds.get("subject") != _news["subject"]
        changed = (
            renamed
            or not avro.same(str(_olds.get("schema")), _news["schema"])
            or any(_olds.get(key) != _news.get(key) for key in _COMPARED)
        )
        return DiffResult(changes=changed, replaces=["subject"] if renamed else [])

    def do(self, olds: dict[str, Any], news: dict[str, Any]) -> dict[str, Any]:
        """Waits for the registry, then makes it have the wanted schema and level."""
        is_edited = bool(olds) and (
            not avro.same(olds["schema"], news["schema"]) or olds.get("references") != news.get("references")
        )
        try:
            version = wait_until_ready(lambda: _register(news, as_newest=is_edited))
        except RegistryError as error:
            raise Refusal(f"{news['subject']} cannot be registered: {error}") from None
        return {
            "schemaId": version.id,
            "version": version.version,
            # A version that was there already is taken over: it is what this stack wants.
            "ownVersions": sorted({*_own_versions(olds), version.version}),
        }

    @without_traceback
    def read(self, id_: str, props: dict[str, Any]) -> ReadResult:
        """Whether it is there, and at which level; what others have registered beside it is their affair."""
        with opened(props) as registry:
            if registry.latest(props["subject"]) is None:
                return ReadResult("", {})
            return ReadResult(id_, props | {"compatibility": registry.compatibility(props["subject"])})

    @without_traceback
    def delete(self, _id: str, _props: dict[str, Any]) -> None:
        """Hides the subject, unless others need it. Messages can still be read by their schema's id."""
        try:
            reason = wait_until_ready(lambda: _hide(_props))
        except RegistryError as error:
            if error.code != REFERENCED:
                raise
            reason = "versions of other subjects need it to be read"
        if reason:
            tell(f"{_props['subject']} stays in the Schema Registry: {reason}")


class Subject(DynamicResource, provider=SubjectProvider):
    """A subject with the version that this stack wants.

    Its state also holds ``schemaId``, ``version`` and ``ownVersions``, all that this stack has registered.
    """


def wait_until_ready(ask: Callable[[], Answer]) -> Answer:
    """The registry's answer, asked for until there is one; an UnreachableError if it is not in time."""
    wait = Wait(FIRST_WORD_SECONDS)
    while True:
        try:
            return ask()
        except UnreachableError as error:
            if wait.seconds > READY_SECONDS:
                raise
            wait.go_on(PAUSE_SECONDS, "waiting for the Schema Registry", str(error))


def _own_versions(props: Mapping[str, Any]) -> set[int]:
    """The versions that this stack registered; numbers arrive as floats."""
    return {int(number) for number in props.get("ownVersions", ())}


def _register(props: Mapping[str, Any], *, as_newest: bool) -> RegisteredSchema:
    """Registers the wanted schema and sets the level; may be done again from the start.

    Only an edited schema must become the newest version: any other leaves what others have registered alone.
    """
    subject, level = props["subject"], props["compatibility"]
    with opened(props) as registry:
        wanted = wanted_of(props)
        references = registered_references(registry, wanted)
        if references is None:
            raise Refusal(f"{subject} cannot be registered: a type that it references is not there")
        # The level decides which versions are taken; a registry may know no level of an unknown subject.
        before = registry.versions(subject)
        if before and registry.compatibility(subject) != level:
            registry.set_compatibility(subject, level)
        newest = registry.latest(subject) if before else None
        if newest and newest.holds(props["schema"], references) and len(newest.references) == len(references):
            return newest
        register = registry.register_as_newest if as_newest else registry.register
        try:
            version = register(subject, props["schema"], references)
        except RegistryError as error:
            if error.status != UNPROCESSABLE or newest is None or breaches(registry, wanted, newest):
                raise
            # Some registries read old versions with the new one's references, and cannot where these differ.
            # What is no schema is refused without a level, too.
            registry.set_compatibility(subject, "NONE")
            try:
                version = register(subject, props["schema"], references)
            finally:
                registry.set_compatibility(subject, level)
        if not before:
            registry.set_compatibility(subject, level)
        return version


def _hide(props: Mapping[str, Any]) -> str:
    """Hides the subject if all its versions are ours; else, why it stays."""
    with opened(props) as registry:
        foreign = sorted({*registry.versions(props["subject"])} - _own_versions(props))
        if foreign:
            return f"someone else registered its version {', '.join(map(str, foreign))}"
        registry.delete(props["subject"])
        return ""
