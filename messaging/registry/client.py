"""A client for the Schema Registry's REST API: subjects, versions, compatibility.

It has no safety checks. Use :mod:`messaging.registry.changes` to register and delete without making any
message unreadable.
"""

import re
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import asdict, dataclass, replace
from typing import Any
from urllib.parse import quote

from messaging import languages
from messaging.errors import SchemaError
from messaging.languages.interface import AVRO, PROTOBUF
from messaging.registry.transport import (
    CONTENT_TYPE,
    IncompatibleError,
    RateLimitError,
    RegistryError,
    Transport,
    UnreachableError,
)

__all__ = [
    "CONTENT_TYPE",
    "REFERENCED",
    "UNPROCESSABLE",
    "IncompatibleError",
    "RateLimitError",
    "RegisteredSchema",
    "RegistryClient",
    "RegistryError",
    "SchemaReference",
    "UnreachableError",
    "same",
]

UNPROCESSABLE = 422
"""The status for requests that a registry cannot parse or check."""
REFERENCED = 42206
"""The error code if other schemas reference what is to be deleted."""
_INVALID_SCHEMA = 42201
_PAGE = 1000
_GROUP = re.compile(r"\bgroup \w+ = \d+ \{")


@dataclass(frozen=True, kw_only=True, slots=True)
class SchemaReference:
    """A reference of a schema to a version of another subject."""

    name: str
    subject: str
    version: int


@dataclass(frozen=True, kw_only=True, slots=True)
class RegisteredSchema:
    """A version of a subject."""

    id: int
    version: int
    text: str
    references: tuple[SchemaReference, ...] = ()
    kind: str = AVRO

    @property
    def is_source(self) -> bool:
        """Whether the text is Protobuf source, which needs a compiler. A base64 descriptor has no spaces."""
        return self.kind == PROTOBUF and " " in self.text

    def holds(self, schema: str, references: Iterable[SchemaReference]) -> bool:
        """Whether this version has the schema and references. Some registries omit the references."""
        return set(self.references) in (set(references), set()) and same(self.text, schema, self.kind)


class RegistryClient(Transport):
    """A Schema Registry. All methods raise RegistryError."""

    def subjects(self, *, hidden: bool = False) -> frozenset[str]:
        """The names of all subjects, with `hidden` also of deleted ones."""
        answer = self._request("GET", f"/subjects{'?deleted=true' if hidden else ''}")
        if answer is None:
            raise RegistryError(f"{self._url} is not a Schema Registry: it has no /subjects")
        return frozenset(str(name) for name in answer["items"])

    def latest(self, subject: str) -> RegisteredSchema | None:
        """The newest version of a subject; None if there is no such subject."""
        return self._schema("GET", f"{_path(subject)}/versions/latest")

    def version(self, subject: str, number: int, *, hidden: bool = False) -> RegisteredSchema | None:
        """A version of a subject, with `hidden` also a deleted one; None if it does not exist."""
        return self._schema("GET", f"{_path(subject)}/versions/{number}{'?deleted=true' if hidden else ''}")

    def by_id(self, number: int) -> RegisteredSchema | None:
        """The schema with an id, as version 0 without a subject; None if there is none."""
        return self._schema("GET", f"/schemas/ids/{number}", id=number, version=0)

    def compiled(self, schema: RegisteredSchema) -> RegisteredSchema:
        """A Protobuf schema with its descriptor in place of its source, if the registry can compile it."""
        if _GROUP.search(schema.text):  # Confluent's descriptor would lack that field
            return schema
        answer = self._optional(f"/schemas/ids/{schema.id}?format=serialized")
        return replace(schema, text=str(answer.get("schema") or schema.text))

    def listed_schemas(self) -> dict[int, RegisteredSchema]:
        """All schemas by id, deleted ones too; empty if the registry does not list them with their ids."""
        schemas: dict[tuple[str, int], RegisteredSchema] = {}
        while True:
            count = len(schemas)
            path = f"/schemas?deleted=true&offset={count}&limit={_PAGE}"
            page = (self._request("GET", path) or {}) if count else self._optional(path)
            for entry in page.get("items", ()):
                if not {"id", "subject", "version"} <= entry.keys():
                    return {}
                schemas[entry["subject"], entry["version"]] = self._parsed(entry, path)
            if len(schemas) == count:  # the end, or a registry that answers each page with everything
                return {schema.id: schema for schema in schemas.values()}

    def versions(self, subject: str, *, hidden: bool = False) -> tuple[int, ...]:
        """The versions of a subject, with `hidden` also deleted ones, the oldest first."""
        answer = self._request("GET", f"{_path(subject)}/versions{'?deleted=true' if hidden else ''}")
        return () if answer is None else tuple(sorted(int(number) for number in answer["items"]))

    def find(
        self,
        subject: str,
        schema: str,
        references: Sequence[SchemaReference] = (),
        *,
        kind: str = AVRO,
        hidden: bool = False,
    ) -> RegisteredSchema | None:
        """The version of a subject with exactly this schema, with `hidden` also a deleted one."""
        path = f"{_path(subject)}{'?deleted=true' if hidden else ''}"
        for text in _texts(schema, kind):
            version = self._look_up(path, text, references, kind)
            if version is None:
                continue
            # Confluent's registry rewrites what it stores, so a different text may still be this schema.
            # Apicurio's ignores documentation in a lookup: a second lookup with other documentation
            # detects that.
            reworded = text if same(version.text, schema, kind) else languages.of_kind(kind).reworded(text)
            if reworded == text or self._look_up(path, reworded, references, kind) is None:
                return version
        return None

    def _look_up(
        self, path: str, text: str, references: Sequence[SchemaReference], kind: str
    ) -> RegisteredSchema | None:
        try:
            version = self._schema("POST", path, _body(text, references, kind))
        except RegistryError as error:
            if error.code == _INVALID_SCHEMA:  # such as one whose references are not registered yet
                return None
            raise
        # Karapace checks references, but leaves them out of its answer.
        if version is None or set(version.references) not in (set(references), set()):
            return None
        return replace(version, references=version.references or tuple(references))

    def is_version(
        self, subject: str, version: RegisteredSchema, schema: str, references: Sequence[SchemaReference]
    ) -> bool:
        """Whether a version of a subject is this schema, however the registry has rewritten it."""
        if version.holds(schema, references):
            return True
        matching = self.find(subject, schema, references, kind=version.kind, hidden=True)
        return matching is not None and (
            matching.version == version.version or version.holds(matching.text, references)
        )

    def register(
        self, subject: str, schema: str, references: Sequence[SchemaReference] = (), *, kind: str = AVRO
    ) -> RegisteredSchema:
        """Registers a schema, unless the subject has it; a deleted version becomes visible again."""
        for text in _texts(schema, kind):
            self._request("POST", f"{_path(subject)}/versions", _body(text, references, kind))
            if registered := self.find(subject, schema, references, kind=kind):
                return registered
        raise RegistryError(f"{self._url} accepted the schema of {subject}, but does not return it")

    def register_as_newest(
        self, subject: str, schema: str, references: Sequence[SchemaReference] = (), *, kind: str = AVRO
    ) -> RegisteredSchema:
        """Registers a schema as the newest version, also if an older version has it.

        A registry answers a known schema with its old version, and clients would go on using the newest.
        So an attribute that no reader uses is added, which makes the schema a new version. If the language
        has no such attribute, the older version is returned.
        """
        version = self.register(subject, schema, references, kind=kind)
        newest = self.latest(subject)
        if newest is None or newest.version <= version.version:
            return version
        if not newest.holds(version.text, references):
            marked = languages.of_kind(kind).marked(schema, str(newest.version))
            self._request("POST", f"{_path(subject)}/versions", _body(marked, references, kind))
            newest = self.latest(subject)
        return newest if newest and newest.holds(version.text, references) else version

    def incompatibility(
        self,
        subject: str,
        schema: str,
        references: Sequence[SchemaReference] = (),
        *,
        kind: str = AVRO,
        version: int | str = "latest",
    ) -> str | None:
        """Why the schema is incompatible with a version; None if it is compatible."""
        path = f"/compatibility{_path(subject)}/versions/{version}?verbose=true"
        answer = self._request("POST", path, _body(schema, references, kind))
        if answer is None or answer.get("is_compatible"):
            return None
        reasons = "; ".join(str(message) for message in answer.get("messages") or [])
        return reasons or "the registry gives no reason"

    def set_compatibility(self, subject: str, level: str) -> None:
        """Sets the compatibility level of one subject; without a subject, the global level."""
        request = ("PUT", f"/config/{quote(subject, safe='')}".removesuffix("/"), {"compatibility": level})
        try:
            self._request(*request)
        except IncompatibleError:
            # Apicurio answers 409 if a slow request that was repeated has created the rule meanwhile.
            self._request(*request)

    def compatibility(self, subject: str = "") -> str | None:
        """The effective compatibility level of a subject, or the default level; None if there is none."""
        path = f"/{quote(subject, safe='')}?defaultToGlobal=true" if subject else ""
        answer = self._request("GET", f"/config{path}")
        return None if answer is None else str(answer.get("compatibilityLevel"))

    def mode(self, subject: str) -> str:
        """The mode that applies to a subject, such as ``READONLY``; empty if the registry does not say."""
        return str(self._optional(f"/mode/{quote(subject, safe='')}?defaultToGlobal=true").get("mode", ""))

    def delete(self, subject: str) -> None:
        """Soft-deletes a subject: its schemas keep their ids, so that messages can still be read."""
        self._request("DELETE", _path(subject))

    def delete_version(self, subject: str, number: int) -> None:
        """Soft-deletes one version."""
        self._request("DELETE", f"{_path(subject)}/versions/{number}")

    def _schema(
        self, method: str, path: str, body: dict[str, Any] | None = None, **fields: int
    ) -> RegisteredSchema | None:
        answer = self._request(method, path, body)
        return None if answer is None else self._parsed(fields | answer, path)

    def _parsed(self, answer: Mapping[str, Any], path: str) -> RegisteredSchema:
        try:
            return RegisteredSchema(
                id=int(answer["id"]),
                version=int(answer["version"]),
                text=str(answer["schema"]),
                references=tuple(
                    SchemaReference(name=ref["name"], subject=ref["subject"], version=int(ref["version"]))
                    for ref in answer.get("references") or ()
                ),
                kind=str(answer.get("schemaType") or AVRO),
            )
        except KeyError as error:
            raise RegistryError(f"{self._url} is not a Schema Registry: {path} has no {error}") from None

    def _optional(self, path: str) -> dict[str, Any]:
        """Sends a GET that some registries do not support, or deny to some users; empty in these cases."""
        try:
            return self._request("GET", path) or {}
        except UnreachableError:
            raise
        except RegistryError:
            return {}


def _path(subject: str) -> str:
    return f"/subjects/{quote(subject, safe='')}"


def same(text: str, other: str, kind: str = AVRO) -> bool:
    """Whether two texts hold the same schema, regardless of layout."""
    try:
        return text == other or languages.of_kind(kind).same(text, other)
    except SchemaError:
        return False


def _texts(schema: str, kind: str) -> Iterable[str]:
    """Returns the texts to register in turn, until the registry accepts one as a new version."""
    return dict.fromkeys((schema, languages.of_kind(kind).marked(schema)))


def _body(schema: str, references: Sequence[SchemaReference], kind: str = AVRO) -> dict[str, Any]:
    return (
        {"schema": schema}
        | ({"schemaType": kind} if kind != AVRO else {})
        | ({"references": [asdict(reference) for reference in references]} if references else {})
    )
