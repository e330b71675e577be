"""Finds the topics that a program declares on a platform through a Kafka provider of its own.

A resource keeps the monitor from the moment of its declaration, which may be before the platform's. So this
module hooks into that monitor, and remembers the topics that belong to no platform yet.
"""

import copy
import json
import threading
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

import pulumi
from pulumi.runtime import settings

from components.runtime import sdk
from components.runtime.deployed import plain, registered
from components.runtime.platform_addresses import Brokers, Server, parse
from messaging.conventions import tokens

Send = Callable[[Any], Any]
Check = Callable[[Any, Send], Any]
"""Judges a topic's request, passes it to the second argument, and returns that function's response."""
_SERVERS = "bootstrapServers"
_DEFAULT_PROVIDER = ""


@dataclass(frozen=True, slots=True)
class _Provider:
    servers: frozenset[Server]
    """Empty while a preview does not know them."""
    sources: tuple[str, ...] = ()
    """The URNs of the resources from whose Outputs the servers come."""


@dataclass(frozen=True, kw_only=True, slots=True)
class WatchedPlatform:
    """A platform whose topics are judged."""

    brokers: Brokers
    owns: Callable[[str], bool]
    """Whether a URN is one of the platform's resources."""
    check: Check

    def is_behind(self, provider: _Provider) -> bool:
        """Returns whether a provider points at this platform."""
        return (
            self.brokers.has(provider.servers) if provider.servers else any(map(self.owns, provider.sources))
        )


class OwnTopics:
    """Sees each registration of one run."""

    def __init__(self, monitor: Any) -> None:
        self._monitor = monitor
        self._send: Send = monitor.RegisterResource
        self._lock = threading.Lock()
        default = _servers(pulumi.Config("kafka").get(_SERVERS))
        self._providers = {_DEFAULT_PROVIDER: _Provider(default)}
        self._platforms: list[WatchedPlatform] = []
        self._unclaimed: list[Any] = []

    def add(self, platform: WatchedPlatform) -> None:
        """Judges a platform's topics: the coming ones, and those that Pulumi's engine has already."""
        with self._lock:
            self._platforms.append(platform)
            earlier = [request for request in self._unclaimed if self._platform_of(request) is platform]
        for request in earlier:
            platform.check(request, lambda _: None)

    def register(self, request: Any) -> Any:
        """Passes a resource on, through its platform's check if it is such a topic."""
        if request.type == tokens.TOPIC:
            with self._lock:
                if not (platform := self._platform_of(request)):
                    self._unclaimed.append(request)
            if platform:
                return platform.check(request, self._send)
        response = self._send(request)
        if request.type == tokens.KAFKA_PROVIDER and not _is_of_component(request):
            sources = request.propertyDependencies.get(_SERVERS)
            servers = _servers((plain(request.object) | plain(response.object)).get(_SERVERS))
            self._providers[response.urn] = _Provider(servers, tuple(sources.urns if sources else ()))
        elif request.type == tokens.TOPIC and sdk.has_transforms():
            self._check_final_provider(request, response)
        return response

    def _check_final_provider(self, request: Any, response: Any) -> None:
        """Judges a topic that a transform has put on a platform's provider. Only the engine knows that."""
        final = copy.deepcopy(request)
        final.provider = registered(self._monitor, response.urn).get("provider") or request.provider
        if final.provider == request.provider:
            return
        owners = (known for known in self._platforms if known.owns(final.provider.rpartition("::")[0]))
        if platform := self._platform_of(final) or next(owners, None):
            platform.check(final, lambda _: response)

    def _platform_of(self, topic: Any) -> WatchedPlatform | None:
        provider = self._providers.get(topic.provider.rpartition("::")[0])
        return next((known for known in self._platforms if provider and known.is_behind(provider)), None)


def watch() -> OwnTopics | None:
    """Starts to watch this run, once. Call it before the event loop runs. Returns None outside a run."""
    monitor: Any = settings.get_monitor()
    if monitor is None or sdk.is_mocked():
        return None
    if not hasattr(monitor, "own_topics"):
        monitor.own_topics = OwnTopics(monitor)
        monitor.RegisterResource = monitor.own_topics.register
    watcher: OwnTopics = monitor.own_topics
    return watcher


def _is_of_component(provider: Any) -> bool:
    """Returns whether one of our components has made a provider. Its environment then decides."""
    owners = (tokens.KAFKA_CLUSTER, tokens.EXISTING_CLUSTER, tokens.SHARED_PLATFORM)
    return bool(provider.parent) and provider.parent.split("::")[2].endswith(owners)


def _servers(given: Any) -> frozenset[Server]:
    """Reads a provider's list of servers, which Pulumi passes as JSON."""
    try:
        return parse(",".join(given if isinstance(given, list) else json.loads(given)))
    except (TypeError, ValueError):
        return frozenset()
