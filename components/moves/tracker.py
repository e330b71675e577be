"""Tracker: stands between a program and Pulumi's engine, and gives each moved resource its former URN.

Only there does it see every resource with its final values, a user's plain ``kafka.Acl`` included.
"""

import atexit
import copy
import sys
import threading
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cache, partial
from typing import Any, NoReturn

import grpc
import pulumi
from pulumi.runtime import rpc, settings
from pulumi.runtime.proto import alias_pb2

from components.dynamic import provider
from components.moves import aliases, inventory, platforms, shrinking
from components.moves.inventory import Cluster, Inventory, Urn
from components.moves.matching import Declared, Match, Matching, is_of_stream
from components.moves.platforms import Platform
from components.runtime import deployed, program_end, sdk
from messaging.conventions import kafka_objects, tokens
from messaging.conventions.kafka_objects import KafkaObject, addresses_in
from messaging.errors import MessagingError
from messaging.kafka.findings import with_stack
from messaging.stack import renaming
from messaging.streams.model import StreamEntry

_ATTRIBUTE = "messaging_tracker"
_WITH_INPUTS = {*kafka_objects.IDENTIFYING, tokens.KAFKA_PROVIDER, tokens.EVENT_STREAM, tokens.CLIENT}
"""The types whose inputs tell what they are."""


def current() -> "Tracker":
    """Returns the running program's tracker. The first call starts it, and must precede the policy check."""
    monitor = settings.get_monitor()
    if monitor is None:
        return Tracker(None)
    if not hasattr(monitor, _ATTRIBUTE):
        setattr(monitor, _ATTRIBUTE, Tracker(monitor))
    tracker: Tracker = getattr(monitor, _ATTRIBUTE)
    return tracker


class Tracker:
    """Follows the moves in one run of a program. Pulumi's SDK calls it from many threads."""

    def __init__(self, monitor: Any) -> None:
        """Reads the state, and raises if the stack was renamed. With an empty state, nothing can move."""
        self._stack = pulumi.get_stack()
        providers = cache(partial(deployed.providers, deployed.stack_name()))
        self._state = Inventory(deployed.by_urn(), lambda urn: providers().get(urn, ""))
        self._matching = Matching(self._state)
        if not self._state.outputs:
            return
        claims = (self._state.outputs[urn] for urn in self._state.by_type[tokens.PREFLIGHT])
        if refusal := renaming.refusal(claims, pulumi.get_project(), deployed.stack_name()):
            raise pulumi.RunError(refusal)
        self._urn_start = f"urn:pulumi:{self._stack}::{pulumi.get_project()}::"
        self._is_inline = sdk.is_inline()
        self._lock = threading.Lock()
        self._is_preview = pulumi.runtime.is_dry_run()
        self._refusal = ""
        self._moved: dict[str, Urn] = {}
        self._requests: dict[Urn, tuple[Any, str]] = {}
        """The request that has registered each object, and the URN that it got."""
        servers = addresses_in(pulumi.runtime.get_config("kafka:bootstrapServers"))
        self._clusters = {"": self._state.completed(Cluster(provider=("", "default"), addresses=servers))}
        """By the provider's URN, which is empty for the default provider."""
        self._registered = partial(deployed.registered, monitor)
        self._send, monitor.RegisterResource = monitor.RegisterResource, self._register
        self._shut_down, monitor.SignalAndWaitForShutdown = monitor.SignalAndWaitForShutdown, self._finish
        program_end.at_end(self._end_program)

    def prefix_for(self, name: str, opts: pulumi.ResourceOptions | None, instance: str | None = None) -> str:
        """Returns the prefix of a platform's logical names. A renamed platform keeps its first one."""
        return platforms.find_prefix(self._state, name, instance=instance, former_names=_former_names(opts))

    def add_platform(
        self,
        name: str,
        prefix: str,
        kind: str,
        *,
        cluster_id: str,
        servers: str = "",
        streams: Callable[[], Sequence[StreamEntry]],
        deleted: Collection[str],
        overrides: Collection[str] = (),
    ) -> None:
        """Records a platform before its resources. ``kind`` is the type of its Kafka provider's parent."""
        cluster = Cluster(
            provider=(kind, prefix + inventory.PROVIDER_NAMES[kind]),
            id="" if provider.has_stand_in(cluster_id) else cluster_id,
            addresses=addresses_in("" if provider.has_stand_in(servers) else servers),
        )
        platform = Platform(
            name=name,
            prefix=prefix,
            cluster=self._state.completed(cluster),
            streams=streams,
            deleted=deleted,
            overrides=overrides,
        )
        other = self._matching.platforms.setdefault(prefix, platform)
        if other.name != name and self._state.outputs:
            self._stop(
                f"{other.label} and {platform.label} would both name their resources {prefix}…, because a "
                "renamed platform keeps the names of its resources. Give the new platform another name"
            )

    def outputs_of(self, object_: KafkaObject, prefix: str) -> Mapping[str, Any]:
        """Returns what the state has of an object in a platform's cluster, under whatever URN."""
        if platform := self._matching.platforms.get(prefix):
            return self._state.find(object_, platform.cluster)
        # `Standalone` declares no platform, and its logical names allow each topic only once.
        urns = (urn for urn in self._state.by_object[object_] if urn.name == f"{object_.values[0]}-topic")
        return next((self._state.outputs[urn] for urn in urns), {})

    def streams_beside(self, prefix: str) -> list[StreamEntry]:
        """Returns all streams that the program has declared so far in a platform's cluster."""
        cluster = self._matching.platforms[prefix].cluster
        return [stream for platform in self._matching.on_cluster(cluster) for stream in platform.streams()]

    def _register(self, request: Any) -> Any:
        """Registers a resource with an alias to its former URN."""
        if self._refusal:
            self._stop(self._refusal)
        resource = self._read(request)
        try:
            with self._lock:
                match = self._matching.match(resource)
            ignored = self._guard_size(resource, match, request.ignoreChanges)
        except MessagingError as error:
            self._stop(str(error))
        request = _as_matched(request, match)
        request.ignoreChanges.extend(ignored)
        if resource.object and match.former and request.type != tokens.TOPIC:
            # Pulumi's own order would create the replacement, and then delete the same object.
            request.deleteBeforeReplace = request.deleteBeforeReplaceDefined = True
        response = self._send(request)
        if match.former and match.former != response.urn:
            self._moved[response.urn] = match.former
        if request.type in kafka_objects.IDENTIFYING:
            self._requests[resource.urn] = request, response.urn
            self._declare(resource, request, response)
        elif request.type == tokens.KAFKA_PROVIDER:
            self._clusters[response.urn] = self._cluster(
                resource.urn, {**resource.inputs, **deployed.plain(response.object)}
            )
        return response

    def _guard_size(self, resource: Declared, match: Match, ignored: Collection[str]) -> list[str]:
        """Guards a plain topic, which has no check as a stream's has. Returns properties for it to ignore."""
        is_plain = resource.urn.type == tokens.TOPIC and not is_of_stream(resource.urn)
        if not (is_plain and resource.is_final and resource.cluster and match.former):
            return []
        if self._state.objects.get(match.former) != resource.object:
            return []
        overrides = [key for owner in self._matching.on_cluster(resource.cluster) for key in owner.overrides]
        return shrinking.guard_plain_topic(
            self._state.outputs[match.former], resource.inputs, overrides, ignored
        )

    def _finish(self, request: Any) -> Any:
        """Tells Pulumi that all resources are registered. It deletes nothing before that."""
        self._check_deletions()
        return self._shut_down(request)

    def _check_deletions(self) -> None:
        refusals = []
        for urn in () if self._refusal else self._matching.leaving():
            try:
                if not self._registered(urn):
                    self._check_deletion(urn)
            except MessagingError as error:
                refusals.append(str(error))
            except grpc.RpcError as error:  # the SDK would ignore it here
                refusals.append(f"{urn.name} cannot be kept, so nothing was deleted: {error.details()}")
        if refusals:
            self._stop("\n".join(dict.fromkeys(refusals)))

    def _check_deletion(self, urn: Urn) -> None:
        if kept := self._matching.keep(urn):
            self._retain(*kept)
        elif other := self._matching.may_declare(urn):
            doubt = (
                f"{other.urn.name} may declare the {self._state.objects[urn]}, but its values are not known"
            )
            if not self._is_preview:
                raise MessagingError(
                    f"nothing was deleted: {doubt}. It has failed or was left out, or depends on such a "
                    "resource. Preview the whole stack, correct what fails, and update it again"
                )
            pulumi.log.warn(f"{doubt} yet. If it does, the update does not delete {urn.name}")

    def _retain(self, holder: Declared, match: Match) -> None:
        """Keeps an object's second resource, which would take the object with it, as a copy of the first.

        A program cannot drop a resource from the state. The copy leaves with the last declaration.
        """
        original, urn = self._requests[holder.urn]
        request = _as_matched(original, match)
        request.retainOnDelete = True
        request.importId = ""
        request.dependencies.append(urn)
        if request.type == tokens.TOPIC:
            request.ignoreChanges.append("*")
        self._send(request)

    def _read(self, request: Any) -> Declared:
        resource = Declared(
            urn=aliases.child_urn(self._urn_start, request.parent, request.type, request.name),
            inputs=deployed.plain(request.object) if request.type in _WITH_INPUTS else {},
            aliases=[*aliases.former_urns(self._urn_start, request, self._moved)],
            is_imported=bool(request.importId),
        )
        if request.type not in kafka_objects.IDENTIFYING:
            return resource
        is_ignored = not {"*", *kafka_objects.IDENTIFYING[request.type]}.isdisjoint(request.ignoreChanges)
        resource = replace(resource, is_final=not (is_ignored or sdk.has_transforms()))
        return self._identified(resource, request.provider) or resource

    def _identified(self, resource: Declared, provider_reference: str) -> Declared | None:
        """Adds a resource's cluster, and its object if that is known. Returns None for another cluster."""
        cluster = None
        if resource.urn.type != tokens.SUBJECT:
            cluster = self._platforms_cluster(Urn(provider_reference.rpartition("::")[0]))
            if cluster is None:
                return None
        object_ = kafka_objects.identify(resource.urn.type, resource.inputs)
        is_known = object_ and rpc.UNKNOWN not in object_.values
        return replace(resource, cluster=cluster, object=object_ if is_known else None)

    def _declare(self, resource: Declared, request: Any, response: Any) -> None:
        """Records a resource's object. A transform may have changed that, or its provider."""
        if resource.is_final and resource.object:
            self._matching.declare(resource)
            return
        if response.result and not (resource.is_final or resource.urn.is_ours):
            # It has failed or was skipped, so nobody knows its final values.
            self._matching.declare(Declared(urn=resource.urn, inputs={}))
            return
        outputs = {} if response.result else deployed.plain(response.object)
        reference = "" if resource.is_final else self._registered(response.urn).get("provider")
        answered = replace(resource, inputs={**resource.inputs, **outputs})
        if final := self._identified(answered, reference or request.provider):
            known = {key: value for key, value in final.inputs.items() if value != rpc.UNKNOWN}
            self._matching.declare(replace(final, inputs=known))

    def _platforms_cluster(self, urn: Urn) -> Cluster | None:
        """Returns a provider's cluster; None unless a platform uses it. Other clusters are left to Pulumi."""
        if urn not in self._clusters:
            self._clusters[urn] = self._cluster(urn, self._registered(urn).get("state", {}))
        cluster = self._clusters[urn]
        declared = [platform.cluster for platform in [*self._matching.platforms.values()]]
        known = (cluster, *declared, *self._state.clusters.values())
        return next((other for other in known if other.provider[0] and other.is_same(cluster)), None)

    def _cluster(self, urn: Urn, inputs: Mapping[str, Any]) -> Cluster:
        cluster = inventory.cluster_behind(urn, inputs)
        platform = None if cluster.prefix is None else self._matching.platforms.get(cluster.prefix)
        return platform.cluster if platform else self._state.completed(cluster)

    def _end_program(self) -> None:
        if isinstance(sys.exception(), SystemExit) and not self._is_inline:
            # After `sys.exit(0)` the SDK signals no shutdown, and Pulumi deletes once the process has ended.
            atexit.register(self._check_deletions)
        for refusal in platforms.replacement_refusals(self._state, self._matching.platforms.values()):
            self._stop(refusal)

    def _stop(self, reason: str) -> NoReturn:
        with self._lock:  # if several threads refuse, the first one's reason counts
            self._refusal = self._refusal or with_stack(reason, self._stack)
            sdk.stop(self._refusal, inline=self._is_inline)


def _as_matched(original: Any, match: Match) -> Any:
    request = copy.deepcopy(original)
    request.name = match.urn.name
    if match.former and match.former != match.urn:
        # Pulumi uses the first alias that the state has.
        request.aliases.insert(0, alias_pb2.Alias(urn=str(match.former)))
    return request


def _former_names(opts: pulumi.ResourceOptions | None) -> Iterator[str]:
    aliases: Iterable[object] = (opts and opts.aliases) or ()
    for alias in aliases:
        if isinstance(alias, str):
            yield alias.rpartition("::")[2]
        elif isinstance(alias, pulumi.Alias) and isinstance(alias.name, str):
            yield alias.name
