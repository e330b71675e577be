"""Subject: a schema in the Schema Registry, with its compatibility level.

The resource owns only the versions that it registered: others' versions are never removed or overwritten.
:mod:`messaging.components.dynamic.catalogue` checks compatibility before anything changes.
"""

import json
from collections.abc import Callable, Mapping
from contextlib import closing
from typing import Any

from pulumi.dynamic import DiffResult, ReadResult

from messaging.components.dynamic.provider import (
    DynamicResource,
    EmptyProvider,
    Refusal,
    notify,
    notify_waiting,
    without_traceback,
)
from messaging.errors import SchemaError
from messaging.registry import changes
from messaging.registry.check import subject_from_inputs
from messaging.registry.client import (
    REFERENCED,
    RegisteredSchema,
    RegistryClient,
    RegistryError,
    UnreachableError,
)
from messaging.security import oauth_settings
from messaging.security.credentials import Credentials, of_registry
from messaging.texts.text import shell_word
from messaging.waiting import until

READY_SECONDS = 180.0
"""A registry reads all its schemas from Kafka before it answers."""
PROGRESS_SECONDS = 20.0
READ_SECONDS = 5.0
"""How long a preview or a refresh retries a request. Short, as the update may have to start the registry."""
_ACCESS = (
    "registryUrl",
    "registryUser",
    "registryPassword",
    "registryLogin",
    "registryTrust",
    "registryBearer",
)
"""A refresh and a deletion log in with these inputs from the state, so a change of them is an update."""
_COMPARED = ("compatibility", "references", "message", *_ACCESS)


def open_registry(props: Mapping[str, Any], outage_seconds: float = 0) -> closing[RegistryClient]:
    """Open a client of the registry that a resource's properties name."""
    name = props.get("registryUser")
    user = (name, props.get("registryPassword") or "") if name else None
    login = of_registry(props)
    if settings := props.get("registryBearer"):
        bearer = oauth_settings.bearer(json.loads(settings), [])
        login = Credentials(trust=props.get("registryTrust") or "", trusts_system=True, bearer=bearer)
    return closing(
        RegistryClient(props["registryUrl"], user=user, login=login, outage_seconds=outage_seconds)
    )


class SubjectProvider(EmptyProvider):
    """Registers schemas, idempotently."""

    id_format = "{subject}"

    def diff(self, _id: str, _olds: dict[str, Any], _news: dict[str, Any]) -> DiffResult:
        """Ignore the formatting of a schema, and replace a renamed subject."""
        renamed = _olds.get("subject") != _news["subject"]
        changed = (
            renamed
            or not _has_same_schema(_olds, _news)
            or any(_olds.get(key) != _news.get(key) for key in _COMPARED)
        )
        return DiffResult(changes=changed, replaces=["subject"] if renamed else [])

    def apply(self, olds: dict[str, Any], news: dict[str, Any]) -> dict[str, Any]:
        """Wait for the registry, then register the schema and set the level."""
        as_newest = bool(olds) and is_edited(olds, news)
        try:
            version = wait_until_ready(lambda: _register(news, as_newest=as_newest))
        except RegistryError as error:
            raise Refusal(f"{news['subject']} cannot be registered: {error}") from None
        return {
            "schemaId": version.id,
            "version": version.version,
            # The stack also owns a version that existed already, because it is the declared schema.
            "ownVersions": sorted({*_own_versions(olds), version.version}),
        }

    @without_traceback
    def read(self, id_: str, props: dict[str, Any]) -> ReadResult:
        """Read whether the subject exists, and its level; others' versions are ignored."""
        with open_registry(props, READ_SECONDS) as registry:
            if registry.latest(props["subject"]) is None:
                return ReadResult("", {})
            return ReadResult(id_, props | {"compatibility": registry.compatibility(props["subject"])})

    @without_traceback
    def delete(self, _id: str, _props: dict[str, Any]) -> None:
        """Soft-delete the subject, unless others need it. Its schemas stay readable by id."""
        try:
            reason = wait_until_ready(lambda: _soft_delete(_props))
        except RegistryError as error:
            if error.code != REFERENCED:
                raise
            reason = "versions of other subjects need it to be read"
        if reason:
            notify(f"{_props['subject']} stays in the Schema Registry: {reason}")


class Subject(DynamicResource, provider=SubjectProvider):
    """A subject with the version that this stack wants.

    Its state also holds ``schemaId``, ``version`` and ``ownVersions``: the versions that this stack owns.
    """


def wait_until_ready[Answer](ask: Callable[[], Answer]) -> Answer:
    """Retry ``ask`` while the registry is unreachable; raise the last UnreachableError after the timeout."""

    def attempt() -> Answer | UnreachableError:
        try:
            return ask()
        except UnreachableError as error:
            return error

    answer = until(
        attempt,
        done=lambda answer: not isinstance(answer, UnreachableError),
        seconds=READY_SECONDS,
        progress=lambda error, waited: notify_waiting("for the Schema Registry", waited, str(error)),
        every=PROGRESS_SECONDS,
    )
    if isinstance(answer, UnreachableError):
        raise answer
    return answer


def is_edited(olds: Mapping[str, Any], news: Mapping[str, Any]) -> bool:
    """Whether a subject's inputs have another schema than its state, or other references."""
    return not _has_same_schema(olds, news) or olds.get("references") != news.get("references")


def _has_same_schema(olds: Mapping[str, Any], news: Mapping[str, Any]) -> bool:
    try:
        return (
            olds.get("schema") == news["schema"]
            or subject_from_inputs(olds).schema == subject_from_inputs(news).schema
        )
    except SchemaError, KeyError:
        return False


def _own_versions(props: Mapping[str, Any]) -> set[int]:
    """The versions that this stack registered; numbers arrive as floats."""
    return {int(number) for number in props.get("ownVersions", ())}


def _register(props: Mapping[str, Any], *, as_newest: bool) -> RegisteredSchema:
    """Registers the declared schema and sets the compatibility level. It is safe to retry.

    Only an edited schema must become the newest version. An unchanged one leaves others' versions on top.
    """
    subject = props["subject"]
    level = props["compatibility"]
    with open_registry(props) as registry:
        # The level decides whether a version is accepted, so it is set first. A new subject gets it
        # afterwards, because a registry may keep no level for an unknown subject.
        before = registry.versions(subject)
        if before and registry.compatibility(subject) != level:
            registry.set_compatibility(subject, level)
        version = changes.register(registry, subject_from_inputs(props), as_newest=as_newest)
        if not before:
            registry.set_compatibility(subject, level)
        return version


def _soft_delete(props: Mapping[str, Any]) -> str:
    """Soft-delete the subject if the stack owns all its versions; otherwise return why it stays."""
    with open_registry(props) as registry:
        others = sorted({*registry.versions(props["subject"])} - _own_versions(props))
        if others:
            return (
                f"someone else registered its version {', '.join(map(str, others))}, or it was restored. "
                "If nobody uses the subject, run "
                f"`messaging schema delete {shell_word(props['subject'], 'SUBJECT')}`"
            )
        changes.delete(registry, props["subject"])
        return ""
