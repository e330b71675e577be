"""Tracker: gives each moved resource its former URN, and refuses what would delete a declared object.

It changes only the package's own resources, and Kafka's objects in a platform's cluster.
"""

import copy
import threading
import time
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from shlex import quote
from typing import Any

import grpc
import pulumi
from pulumi.runtime import rpc
from pulumi.runtime.proto import alias_pb2

from messaging.components.dynamic import provider
from messaging.components.moves import aliases, inventory, platforms, shrinking
from messaging.components.moves.inventory import Cluster, Inventory
from messaging.components.moves.matching import Declared, Match, Matching, is_of_stream
from messaging.components.moves.platforms import Platform
from messaging.components.moves.spare_names import SpareNames
from messaging.components.runtime import deployed
from messaging.components.runtime.monitor import Send
from messaging.components.runtime.registration import Placed, Registration
from messaging.components.runtime.stack_transform import DeclinedError, StackTransform
from messaging.conventions import kafka_objects, tokens
from messaging.conventions.kafka_objects import KafkaObject, addresses_in
from messaging.conventions.urns import Urn
from messaging.errors import MessagingError
from messaging.stack import renaming
from messaging.streams.model import StreamEntry

QUIET_SECONDS = 5.0
"""An edit waits until no Kafka object has arrived for this long. The others may depend on the edited one."""
_WITH_INPUTS = {*kafka_objects.IDENTIFYING, tokens.EVENT_STREAM, tokens.CLIENT}
"""The types whose inputs tell what they are."""


class Tracker:
    """Follows the moves in one run of a program. The stack transform calls it from many threads."""

    def __init__(self, transform: StackTransform, spare_names: SpareNames) -> None:
        """Reads the state, and raises if the stack was renamed. With an empty state, nothing can move."""
        self._transform = transform
        self._spare_names = spare_names
        self._state = _read_state()
        self._matching = Matching(self._state)
        self._lock = threading.Lock()
        self._is_preview = pulumi.runtime.is_dry_run()
        self._last_arrival = 0.0
        self._moved: dict[str, Urn] = {}
        self._offered: dict[Urn, tuple[Declared, Match]] = {}
        """The resources that come again under a spare name, by their spare URN."""
        self._registrations: dict[Urn, Registration] = {}
        """The registration of each object, by its declared URN."""
        servers = addresses_in(pulumi.runtime.get_config("kafka:bootstrapServers"))
        self._clusters = {"": self._state.completed(Cluster(provider=("", "default"), addresses=servers))}
        """By the provider's URN, which is empty for the default provider."""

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
        elsewhere: Mapping[str, str] | None = None,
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
            elsewhere=elsewhere or {},
        )
        other = self._matching.platforms.setdefault(prefix, platform)
        if other.name != name and self._state.outputs:
            self._transform.stop(
                f"{other.label} and {platform.label} would both name their resources {prefix}…, because a "
                "renamed platform keeps the names of its resources. Give the new platform another name"
            )

    def outputs_of(self, object_: KafkaObject, prefix: str) -> Mapping[str, Any]:
        """Returns what the state has of an object in a platform's cluster, under whatever URN."""
        return self._state.find(object_, self._matching.platforms[prefix].cluster)

    def streams_beside(self, prefix: str) -> list[StreamEntry]:
        """Returns all streams that the program has declared so far in a platform's cluster."""
        cluster = self._matching.platforms[prefix].cluster
        return [stream for platform in self._matching.on_cluster(cluster) for stream in platform.streams()]

    def judge(self, registration: Registration) -> Placed:
        """Finds a resource in the state, and gives it the alias that it needs. Raises if that is in doubt."""
        if not self._state.outputs:
            return Placed(registration.urn, None)
        resource, match = self._offered.get(registration.urn) or self._match(registration)
        if match.urn != registration.urn:
            self._offered[match.urn] = resource, match
            self._spare_names.offer(registration.urn, match.urn)
            raise DeclinedError(f"{registration.urn.name} needs the name {match.urn.name} in this run")
        if match.urn != resource.urn and self._read(registration).inputs != resource.inputs:
            raise MessagingError(self._matching.name_refusal(resource))  # a transform reads the logical name
        if match.former and match.former != match.urn:
            self._moved[match.urn] = match.former
        if resource.is_guarded:
            self._apply(resource, match, registration)
        return Placed(resource.urn, match.former)

    def send_with_plain_inputs(self, send: Send, request: Any) -> Any:
        """Sends a platform's Kafka object with its dependencies, but without the source of each input.

        Before Pulumi deletes a resource to replace it, it deletes all that take a name from its outputs. No
        transform sees that. The object stays this way, and gives way to another only if its name does change.
        """
        is_object = request.type.startswith(tokens.KAFKA_PREFIX) and request.custom
        if is_object and self._platforms_cluster(Urn.of_provider(request.provider)):
            for sources in request.propertyDependencies.values():
                del sources.urns[:]
        return send(request)

    def refuse_replaced_platform(self) -> None:
        """Stops a run that would delete one platform's brokers and create another's. Call it at the end."""
        for refusal in platforms.replacement_refusals(self._state, self._matching.platforms.values()):
            self._transform.stop(refusal)

    def finish(self) -> None:
        """Keeps the objects that are still declared, but that Pulumi would delete under another URN."""
        refusals = []
        for urn in self._matching.leaving():
            try:
                if not deployed.registered(urn):  # an inline program's may have come before the judges
                    self._check_deletion(urn)
            except MessagingError as error:
                refusals.append(str(error))
            except grpc.RpcError as error:  # the SDK would ignore it here
                refusals.append(f"{urn.name} cannot be kept, so nothing was deleted: {error.details()}")
        if refusals:
            raise MessagingError("\n".join(dict.fromkeys(refusals)))
        self._warn_of_left_out()

    def _match(self, registration: Registration) -> tuple[Declared, Match]:
        resource = self._read(registration)
        if resource.object:
            self._last_arrival = time.monotonic()
        if not self._is_preview and self._matching.is_edit(resource):
            # Pulumi deletes the old object at once, so see first whether another resource declares it.
            while (left := self._last_arrival + QUIET_SECONDS - time.monotonic()) > 0:
                time.sleep(left)
        with self._lock:
            return resource, self._matching.match(resource)

    def _apply(self, resource: Declared, match: Match, registration: Registration) -> None:
        options = registration.options
        if match.former != match.urn:
            # Pulumi takes the first alias that the state has, even if that holds another object.
            del options.aliases[:]
            options.aliases.extend([alias_pb2.Alias(urn=str(match.former))] if match.former else [])
        options.ignore_changes.extend(self._guard_size(resource, match, options.ignore_changes))
        if resource.object and match.former and resource.urn.type != tokens.TOPIC:
            # Pulumi's own order would create the replacement, and then delete the same object.
            options.delete_before_replace = True
        if resource.object:
            self._registrations[resource.urn] = registration
        elif self._is_preview and (held := self._state.objects.get(match.former or Urn())):
            pulumi.log.warn(
                f"the values of {resource.urn.name} are not known yet, so this preview may show that it "
                f"replaces the {held}. The update does not, if the program still declares that"
            )

    def _guard_size(self, resource: Declared, match: Match, ignored: Collection[str]) -> list[str]:
        """Guards a plain topic, which has no check as a stream's has. Returns properties for it to ignore."""
        is_plain = resource.urn.type == tokens.TOPIC and not is_of_stream(resource.urn)
        if not (is_plain and resource.cluster and match.former):
            return []
        if self._state.objects.get(match.former) != resource.object:
            return []
        overrides = [key for owner in self._matching.on_cluster(resource.cluster) for key in owner.overrides]
        return shrinking.guard_plain_topic(
            self._state.outputs[match.former], resource.inputs, overrides, ignored
        )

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
        elif self._transform.failed and self._is_on_platform(urn):
            raise MessagingError(
                f"nothing was deleted: {self._transform.failed[0].name} has failed, and an `apply` on its "
                f"outputs may declare the {self._state.objects[urn]}. Correct what fails, and update again"
            )
        elif successor := self._left_out_successor(urn):
            # `--target` knows only the declared name. Nothing needs the old object, so Pulumi may replace it.
            self._transform.repeat(replace(successor, urn=urn))
            self._spare_names.left_out.remove(successor.urn)
        elif self._transform.left_out and urn.type == tokens.TOPIC and not is_of_stream(urn):
            self._refuse_left_out(urn)

    def _refuse_left_out(self, topic: Urn) -> None:
        if self._is_on_platform(topic):
            raise MessagingError(
                f"nothing was deleted: this run leaves out {self._transform.left_out[0].name}, and an "
                f"`apply` on its outputs may declare the {self._state.objects[topic]}. Update the whole stack"
            )

    def _is_on_platform(self, urn: Urn) -> bool:
        """Returns whether an object of the state may be in a platform's cluster or registry."""
        clusters = (platform.cluster for platform in self._matching.platforms.values())
        return urn.is_ours or any(self._state.is_in(urn, cluster) is not False for cluster in clusters)

    def _warn_of_left_out(self) -> None:
        if self._transform.failed:  # that is why they were left out
            return
        for spare in sorted(self._spare_names.left_out):
            resource, _ = self._offered[spare]
            pulumi.log.warn(
                f"this run does not create the {resource.object or resource.urn.name}. Logical names have "
                f"shifted, so {resource.urn.name} is called {spare.name} for one update. To create it, add "
                f"--target {quote(f'**::{spare.name}')}"
            )

    def _left_out_successor(self, urn: Urn) -> Registration | None:
        """Returns the new object that is declared with this URN, if its spare name has kept it from Kafka."""
        successor = self._registrations.get(urn)
        if not (successor and successor.urn in self._spare_names.left_out):
            return None
        _, match = self._offered[successor.urn]
        return None if match.former else successor

    def _retain(self, holder: Declared, match: Match) -> None:
        """Keeps an object's second resource, which would take the object with it, as a copy of the first.

        A program cannot drop a resource from the state. The copy leaves with the last declaration.
        """
        original = self._registrations[holder.urn]
        options = copy.deepcopy(original.options)
        options.ClearField("import")
        del options.aliases[:]
        options.aliases.add(urn=str(match.former))
        options.retain_on_delete = True
        options.depends_on.append(str(original.urn))
        if holder.urn.type == tokens.TOPIC:
            options.ignore_changes.append("*")
        self._transform.repeat(replace(original, urn=match.urn, options=options))

    def _read(self, registration: Registration) -> Declared:
        urn, parent, options = registration.urn, registration.parent, registration.options
        resource = Declared(
            urn=urn,
            inputs=registration.inputs if urn.type in _WITH_INPUTS else {},
            aliases=aliases.former_urns(urn, parent, options.aliases, self._moved),
            following=aliases.following(urn, parent, self._moved),
            is_imported=bool(getattr(options, "import")),
            can_be_renamed=self._spare_names.can_rename(urn),
        )
        if urn.type not in kafka_objects.IDENTIFYING:
            return resource
        if urn.type != tokens.SUBJECT:
            resource = replace(resource, cluster=self._platforms_cluster(registration.provider))
        ignored = options.ignore_changes
        inputs = {**resource.inputs, **self._matching.kept_values(resource, ignored)}
        object_ = kafka_objects.identify(urn.type, inputs)
        is_known = object_ and rpc.UNKNOWN not in object_.values
        return replace(resource, inputs=inputs, object=object_ if is_known else None)

    def _platforms_cluster(self, urn: Urn) -> Cluster | None:
        """Returns a provider's cluster; None unless a platform uses it. Other clusters are left to Pulumi."""
        if urn not in self._clusters:
            self._clusters[urn] = self._cluster(urn, deployed.registered(urn).get("state", {}))
        cluster = self._clusters[urn]
        declared = [platform.cluster for platform in [*self._matching.platforms.values()]]
        known = (cluster, *declared, *self._state.clusters.values())
        return next((other for other in known if other.provider[0] and other.is_same(cluster)), None)

    def _cluster(self, urn: Urn, inputs: Mapping[str, Any]) -> Cluster:
        cluster = inventory.cluster_behind(urn, inputs)
        platform = None if cluster.prefix is None else self._matching.platforms.get(cluster.prefix)
        return platform.cluster if platform else self._state.completed(cluster)


def _read_state() -> Inventory:
    outputs = deployed.by_urn()
    claims = (outputs[urn] for urn in outputs if Urn(urn).type == tokens.PREFLIGHT)
    if outputs and (refusal := renaming.refusal(claims, pulumi.get_project(), deployed.stack_name())):
        raise pulumi.RunError(refusal)
    # This is read now, because the run soon saves its own URNs.
    return Inventory(outputs, deployed.records() if inventory.needs_records(outputs) else {})


def _former_names(opts: pulumi.ResourceOptions | None) -> Iterator[str]:
    given: Iterable[object] = (opts and opts.aliases) or ()
    for alias in given:
        if isinstance(alias, str):
            yield Urn(alias).name
        elif isinstance(alias, pulumi.Alias) and isinstance(alias.name, str):
            yield alias.name
