"""Parses the schemas of a stream handle, and finds them in a registry by their content.

A registry's version numbers need not be the catalogue's: a stack may have skipped versions.
"""

from collections.abc import Iterator, Mapping
from contextlib import suppress
from typing import Any

from messaging import languages
from messaging.errors import SchemaError
from messaging.languages.interface import Coder, Schema
from messaging.registry.client import RegisteredSchema, RegistryClient, RegistryError, UnreachableError
from messaging.registry.reading import registered


class HandleSchema:
    """The schema of a handle's values or keys."""

    def __init__(self, subject: str, definition: Mapping[str, Any]) -> None:
        """Raises a SchemaError or a WireError, as if a package for its language is missing."""
        self.subject = subject
        self._text: str = definition["schema"]
        self._message: str = definition.get("message", "")
        self._type_texts = {shared["name"]: shared["schema"] for shared in definition.get("references", ())}
        self._language = languages.of_kind(definition["type"])
        types: dict[str, Schema] = {}
        for name, text in self._type_texts.items():
            types[name] = self._language.read_registered(text, types, name)
        parsed = self._language.read_registered(self._text, types, "")
        self._whole = self._language.resolve_references(parsed, types, self._message)
        self.reader = self.coder(0)
        """Reads messages of any version. It has no id, so it writes none."""

    def coder(self, number: int) -> Coder:
        """Its coder with an id."""
        return self._language.coder(number, self._whole).compiled()

    def writer(self, registry: RegistryClient) -> Coder | None:
        """The coder of the highest visible version with this schema; None if there is none."""
        others: list[tuple[RegisteredSchema, Schema]] = []
        for version in self._versions(registry):
            with suppress(SchemaError):
                whole = registered(registry, version, message=self._message)
                if whole == self._whole:
                    return self.coder(version.id)
                others.append((version, whole))
        for version, whole in others:
            if self._is_rewritten(registry, version):
                return self._language.coder(version.id, whole).compiled()
        return None

    def _versions(self, registry: RegistryClient) -> Iterator[RegisteredSchema]:
        """Yields the visible versions in its language, the highest first. That one takes one request."""
        latest = registry.latest(self.subject)
        if latest is None:
            return
        if latest.kind == self._language.kind:
            yield latest
        for number in reversed(registry.versions(self.subject)):
            version = registry.version(self.subject, number) if number != latest.version else None
            if version and version.kind == self._language.kind:
                yield version

    def _is_rewritten(self, registry: RegistryClient, version: RegisteredSchema) -> bool:
        """Whether the registry says that a version, with its shared types, is this schema in other words."""
        if {reference.name for reference in version.references} != self._type_texts.keys():
            return False
        try:
            for reference in version.references:
                shared = registry.version(reference.subject, reference.version, hidden=True)
                text = self._type_texts[reference.name]
                if not (shared and registry.is_version(reference.subject, shared, text, shared.references)):
                    return False
            return registry.is_version(self.subject, version, self._text, version.references)
        except UnreachableError:
            raise
        except RegistryError:  # a lookup is a POST, which some logins may not send
            return False
