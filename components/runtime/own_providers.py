"""OwnProviders: finds the platform behind a Kafka provider that the program has made itself."""

import json
from collections.abc import Callable, Collection
from typing import Any

import pulumi

from messaging.components.runtime import deployed
from messaging.components.runtime.platform_addresses import Brokers, Server, parse
from messaging.components.runtime.registration import Registration
from messaging.conventions import tokens
from messaging.conventions.urns import Urn

_SERVERS = "bootstrapServers"
_DEFAULT_PROVIDER = Urn()
_COMPONENTS = (tokens.KAFKA_CLUSTER, tokens.EXISTING_CLUSTER, tokens.SHARED_PLATFORM)
"""Each makes a provider, for which its own environment decides."""


class OwnProviders:
    """The Kafka providers and the production platforms of one run."""

    def __init__(self, platform_of: Callable[[str], str | None]) -> None:
        """``platform_of`` returns the name of the platform to which a URN belongs."""
        self._platform_of = platform_of
        self._brokers: dict[str, Brokers] = {}
        self._servers = {_DEFAULT_PROVIDER: _parsed(pulumi.Config("kafka").get(_SERVERS))}
        self._sources: dict[Urn, Collection[str]] = {}

    def add_platform(self, name: str, brokers: Brokers) -> None:
        """Records a platform's addresses."""
        self._brokers[name] = brokers

    def add(self, provider: Registration) -> None:
        """Records the resources from whose Outputs a provider's servers come."""
        self._sources[provider.urn] = provider.sources_of(_SERVERS)

    def platform_behind(self, provider: Urn) -> str | None:
        """Returns the name of the platform that a provider points at; None for any other cluster."""
        if not self._brokers or provider.parent_type in _COMPONENTS:
            return None
        if provider not in self._servers:
            self._servers[provider] = _parsed(deployed.registered(provider).get("state", {}).get(_SERVERS))
        if servers := self._servers[provider]:
            return next((name for name, brokers in self._brokers.items() if brokers.has(servers)), None)
        # A preview does not know them yet.
        platforms = map(self._platform_of, self._sources.get(provider, ()))
        return next((name for name in platforms if name is not None), None)


def _parsed(given: Any) -> frozenset[Server]:
    """Reads a provider's list of servers, which Pulumi passes as JSON."""
    try:
        return parse(",".join(given if isinstance(given, list) else json.loads(given)))
    except TypeError, ValueError:
        return frozenset()
