"""The resources of a state with their dependencies, and those that Pulumi's flags select. Pure."""

from collections.abc import Iterable
from dataclasses import dataclass

from messaging.conventions import tokens
from messaging.conventions.urns import Urn
from messaging.stack.platforms import Resources
from messaging.wrapper.flags import Flags, matches


@dataclass(frozen=True, kw_only=True, slots=True)
class Resource:
    """A resource in a state."""

    urn: Urn
    type: str
    parent: str
    provider: str
    deleted_with: str
    needs: frozenset[str]
    """The URNs of all that it refers to, those above included."""
    object_name: str
    """Its name in Docker or Kafka, if it has one."""
    is_tainted: bool
    is_protected: bool

    @property
    def name(self) -> str:
        """Its logical name."""
        return self.urn.name

    @property
    def is_ours(self) -> bool:
        """Whether the platform's components declare it, and not the rest of a user's program."""
        return self.urn.is_ours

    @property
    def is_node(self) -> bool:
        """Whether it is the container of a broker or controller."""
        return self.type == tokens.CONTAINER and self.urn.parent_type == tokens.KAFKA_NODE


class Graph:
    """A state, which lists each resource after all that it needs."""

    def __init__(self, state: Resources) -> None:
        self.resources: list[Resource] = []
        for item in (item for item in state if not item.get("delete")):
            parent = item.get("parent", "")
            provider = Urn.of_provider(item.get("provider"))
            deleted_with = item.get("deletedWith", "")
            resource = Resource(
                urn=Urn(item["urn"]),
                type=item["type"],
                parent=parent,
                provider=provider,
                deleted_with=deleted_with,
                needs=frozenset({parent, provider, deleted_with, *(item.get("dependencies") or ())} - {""}),
                object_name=str((item.get("inputs") or {}).get("name", "")),
                is_tainted=bool(item.get("taint")),
                is_protected=bool(item.get("protect")),
            )
            self.resources.append(resource)

    def among(self, urns: set[str]) -> list[Resource]:
        """The resources with these URNs, in the state's order."""
        return [resource for resource in self.resources if resource.urn in urns]

    def with_needed(self, urns: Iterable[str]) -> set[str]:
        """These URNs, and all that their resources need, directly or not."""
        needed = set(urns)
        for resource in reversed(self.resources):
            if resource.urn in needed:
                needed |= resource.needs
        return needed

    def updated(self, flags: Flags) -> set[str]:
        """The URNs that an update with these flags may change. Providers are always among them."""
        providers = {item.urn for item in self.resources if item.type.startswith(tokens.PROVIDER_PREFIX)}
        if flags.targets:
            return providers | self._named(flags.targets, dependents=flags.is_set("target-dependents"))
        # A provider is never excluded, so it passes no exclusion on to its resources.
        excluded = self._named(flags.excludes, dependents=flags.is_set("exclude-dependents"), but=providers)
        return providers | ({item.urn for item in self.resources} - excluded)

    def destroyed(self, flags: Flags) -> set[str]:
        """The URNs that a destroy with these flags may delete."""
        if flags.targets:
            return self._named(flags.targets, dependents=flags.is_set("target-dependents"))
        kept = self._named(flags.excludes, dependents=False)
        if flags.is_set("exclude-protected"):
            kept |= {item.urn for item in self.resources if item.is_protected}
        needed = self.with_needed(kept)
        return {item.urn for item in self.resources if item.urn not in needed}

    def _named(self, patterns: list[str], *, dependents: bool, but: Iterable[str] = ()) -> set[str]:
        named: set[str] = set()
        for item in self.resources:
            if item.urn not in but and (matches(item.urn, patterns) or (dependents and item.needs & named)):
                named.add(item.urn)
        return named
