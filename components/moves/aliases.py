"""Finds the former URNs that Pulumi's engine tries for a resource: its aliases, and its parent's. Pure."""

from collections.abc import Iterator, Mapping
from typing import Any

from components.moves.inventory import Urn
from messaging.conventions import tokens


def child_urn(start: str, parent: str, type_: str, name: str) -> Urn:
    """Returns a resource's URN. ``start`` is the part with stack and project."""
    ancestors = [known for known in Urn(parent).types if known != tokens.STACK] if parent else []
    return Urn(f"{start}{'$'.join([*ancestors, type_])}::{name}")


def former_urns(start: str, request: Any, moved: Mapping[str, Urn]) -> Iterator[Urn]:
    """Yields a registration's aliases in the engine's order. ``moved`` has the former URNs of its parents."""
    own = []
    for alias in request.aliases:
        spec = alias.spec
        parent = "" if spec.noParent else moved.get(spec.parentUrn) or spec.parentUrn or request.parent
        own.append(
            Urn(alias.urn) or child_urn(start, parent, spec.type or request.type, spec.name or request.name)
        )
    yield from own
    if former_parent := moved.get(request.parent):
        # A child whose name begins with its parent's follows that parent's rename.
        parent_name = Urn(request.parent).name
        for type_, name in (
            (request.type, request.name),
            *((urn.type, urn.name) for urn in own if "::" in urn),
        ):
            former_name = (
                former_parent.name + name[len(parent_name) :] if name.startswith(parent_name) else name
            )
            yield child_urn(start, former_parent, type_, former_name)
