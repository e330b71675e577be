"""Registration: a resource as Pulumi's engine shows it to a stack transform."""

from collections.abc import Collection
from dataclasses import dataclass
from functools import cached_property
from typing import Any

from google.protobuf import json_format
from pulumi.runtime import rpc

from messaging.components.runtime.deployed import revealed
from messaging.conventions.urns import Urn

_KIND = "4dabf18193072939515e22adb298388d"
"""The key that marks a special value in Pulumi's protocol."""
_OUTPUT = "d0e6a833031e9bbcd3f4e8bde6ca49a4"


@dataclass(kw_only=True, eq=False)
class Registration:
    """A resource after all transforms of the program, in the messages of Pulumi's protocol."""

    urn: Urn
    parent: Urn
    properties: Any
    options: Any
    """The engine gets back whatever is changed here."""
    sent: Any = None
    """The program's request, before any transform. None if a remote component has sent it."""

    @property
    def provider(self) -> Urn:
        """The provider's URN; empty for a default provider."""
        return Urn.of_provider(self.options.provider)

    @cached_property
    def values(self) -> dict[str, Any]:
        """The inputs, with secrets still marked."""
        return values_of(self.properties)

    @cached_property
    def inputs(self) -> dict[str, Any]:
        """The inputs, with secrets in plain text."""
        return dict(revealed(self.values))

    def sources_of(self, key: str) -> Collection[str]:
        """Returns the resources whose Outputs an input comes from; all dependencies if that is not known."""
        if self.sent is None:
            return [*self.options.depends_on]
        sources = self.sent.propertyDependencies.get(key)
        return [*sources.urns] if sources else []


@dataclass(frozen=True, slots=True)
class Placed:
    """Where a resource belongs."""

    declared: Urn
    """Its URN as the program declares it, so without a spare name."""
    former: Urn | None
    """Its URN in the state; None if it is new."""


def values_of(properties: Any) -> dict[str, Any]:
    """Converts properties to a dictionary. Each Output becomes its value, a secret or ``rpc.UNKNOWN``."""
    return dict(_resolved(json_format.MessageToDict(properties)))


def _resolved(value: Any) -> Any:
    if isinstance(value, list):
        return [_resolved(item) for item in value]
    if not isinstance(value, dict):
        return value
    if value.get(_KIND) != _OUTPUT:
        return {key: _resolved(item) for key, item in value.items()}
    known = _resolved(value.get("value", rpc.UNKNOWN))
    return rpc.wrap_rpc_secret(known) if value.get("secret") else known
