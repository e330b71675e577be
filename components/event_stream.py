"""EventStream: a topic with its dead letter queues and schemas. StreamCatalogue checks all streams first.

A plain topic is an EventStream without schemas. A resource's parent is part of its URN, so a topic that gets
a schema later stays the same resource and keeps its messages, without aliases.
"""

import json
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

import pulumi
import pulumi_kafka as kafka

from messaging.components import deployed_changes, deployed_comparison, judges
from messaging.components.dynamic.catalogue import (
    ELSEWHERE,
    IN_CLUSTER,
    REGISTRY_MUST_ANSWER,
    UNJUDGED,
    CatalogueCheck,
)
from messaging.components.dynamic.subject import Subject
from messaging.components.moves import shrinking
from messaging.components.runtime import deployed, program_end
from messaging.components.runtime.options import component_options
from messaging.config.settings import RegistryAccess
from messaging.conventions import tokens
from messaging.conventions.naming import THROTTLES
from messaging.registry.check import subject_to_inputs
from messaging.registry.subject import Subject as DeclaredSubject
from messaging.streams import model
from messaging.streams.dead_letters import DeadLetterClass
from messaging.streams.devices import route


@dataclass(frozen=True, kw_only=True, slots=True)
class StreamTarget:
    """The cluster and the Schema Registry in which streams are created."""

    provider: kafka.Provider
    registry: RegistryAccess
    identity: pulumi.Resource | None
    """The cluster's identity. When Pulumi deletes it, topics and schemas only leave the state.

    Their data is then deleted with the volumes, or stays in a cluster that somebody else runs.
    With None, Pulumi deletes each topic from Kafka.
    """
    depends_on: Sequence[pulumi.Resource]
    """Schemas depend on these."""
    protect_data: bool
    adopted: Collection[str] = ()
    """Existing topics. The first update imports them and shows what it changes."""
    without: Collection[str] = ()
    """Topic settings that the cluster controls. Their changes are ignored."""
    prefix: str = ""
    """Prefixes the logical names of topics and subjects, so that two clusters can have the same stream."""
    brokers: tuple[Mapping[str, str], Mapping[str, str]] | None = None
    """The brokers' settings as deployed and as planned; None if somebody else sets them."""
    overrides: Mapping[str, str] = field(default_factory=dict)
    """The changes that the stack allows although they lose data, each with its reason."""
    users: Mapping[str, str] = field(default_factory=dict)
    """The service of each user, if the platform issues logins. A service's quota applies to its users."""


@dataclass(frozen=True, kw_only=True, slots=True)
class EventStreamArgs:
    """The arguments of an :class:`EventStream`."""

    stream: model.StreamEntry
    topics: Sequence[model.TopicSpec]
    target: StreamTarget
    depends_on: Sequence[pulumi.Resource] = ()
    """The stream's schemas depend on these, in addition to the target's."""
    topic: str = ""
    """The name of a ``Stream``'s topic. Policies need it, because the component's name may differ."""


class EventStream(pulumi.ComponentResource):
    """Declares the topics and subjects of one ``StreamEntry``. In your own program, use ``Stream``.

    The platform creates one for each entry of the catalogue. The subclass ``Stream`` builds the entry from
    its arguments.

    A plain topic is a stream without queues and schemas, so adding a schema later replaces nothing.
    """

    resources: list[pulumi.Resource]
    """The stream's topics and subjects as Pulumi resources, for use in ``depends_on``."""

    def __init__(self, name: str, args: EventStreamArgs, opts: pulumi.ResourceOptions | None = None) -> None:
        summary: dict[str, Any] = {"owner": args.stream.owner, "purpose": args.stream.purpose}
        if args.topic:
            summary["topic"] = args.topic
        if has_fewer_queues(args.stream):
            summary["queues"] = queue_classes(args.stream)
        opts = component_options(
            "Stream" if args.topic else "EventStream", name, opts, kafka=args.target.provider
        )
        super().__init__(tokens.EVENT_STREAM, name, summary, opts)
        target = args.target
        checks, types = self._declare_first(name, args)
        topics = [self._declare_topic(topic, target, checks) for topic in args.topics]
        for quota in args.stream.quotas:
            self._declare_quota(target.prefix + args.topic if args.topic else name, quota, args, checks)
        # Subjects come after the topics. Pulumi runs a limited number of operations at once, and subjects
        # that wait for the registry would block the topics.
        options = pulumi.ResourceOptions(
            parent=self,
            deleted_with=target.identity,
            depends_on=[*target.depends_on, *types, *topics],
            protect=target.protect_data,
        )
        self.resources = [*topics]
        for declared in args.stream.subjects:
            before: list[pulumi.Resource] = []
            for subject in declared.with_companion():
                inputs = target.registry.to_inputs() | subject_to_inputs(subject)
                in_order = options.merge(pulumi.ResourceOptions(depends_on=before)) if before else options
                before = [Subject(f"{target.prefix}{subject.name}-subject", inputs, in_order)]
                self.resources += before
        outputs: dict[str, Any] = {"topics": [topic.name for topic in args.topics]}
        if args.stream.mqtt_topic:  # for `messaging dlq replay`, which asks Kafka for the limit
            plain = route.Route.of_stream(args.stream, model.LARGEST_BYTES).to_plain()
            outputs[route.OUTPUT] = json.dumps(plain)
        # Stack policies see outputs, not inputs.
        self.register_outputs(outputs | {key: summary[key] for key in ("queues", "topic") if key in summary})

    def _declare_quota(
        self, stream: str, quota: model.Quota, args: EventStreamArgs, checks: Sequence[pulumi.Resource]
    ) -> None:
        """Limits the client id, and each user of the service with that name, whatever its client id is."""
        entities = {f"{stream}-{quota.client}-quota": ("client-id", quota.client)}
        for user, service in args.target.users.items():
            if service == quota.client:
                entities[f"{stream}-quota-of-user-{user}"] = ("user", user)
        for name, (entity_type, entity_name) in entities.items():
            kafka.Quota(
                name,
                entity_name=entity_name,
                entity_type=entity_type,
                config=dict(quota.config),
                # The Kafka provider erases a quota that it updates in place.
                opts=pulumi.ResourceOptions(
                    parent=self,
                    depends_on=checks if args.topic else None,
                    deleted_with=args.target.identity,
                    delete_before_replace=True,
                ),
            )

    def _declare_topic(
        self, topic: model.TopicSpec, target: StreamTarget, checks: Sequence[pulumi.Resource]
    ) -> kafka.Topic:
        known = deployed_comparison.deployed_topic(topic.name, target.prefix)
        size = {
            "name": topic.name,
            "partitions": topic.partitions,
            "replicationFactor": topic.replication_factor,
        }
        # The checks refuse these, but Pulumi skips them for --target and --exclude. The program only ignores
        # them, because a refresh in the same run may find that the topic is gone.
        unapproved_shrinks = shrinking.unapproved(known, size, target.overrides)
        resource = kafka.Topic(
            f"{target.prefix}{topic.name}-topic",
            name=topic.name,
            partitions=topic.partitions,
            replication_factor=topic.replication_factor,
            config=dict(topic.config),
            opts=pulumi.ResourceOptions(
                parent=self,
                depends_on=checks,
                deleted_with=target.identity,
                protect=target.protect_data,
                import_=topic.name if topic.name in target.adopted else None,
                ignore_changes=[
                    *(f'config["{name}"]' for name in (*target.without, *THROTTLES)),
                    *unapproved_shrinks,
                ],
            ),
        )
        deployed_comparison.warn_of_topic(resource, topic, known, target.brokers, target.without)
        for change in unapproved_shrinks.values():
            pulumi.log.warn(f"this run leaves out a change that would lose data: {change}", resource)
        return resource

    def _declare_first(
        self, _name: str, args: EventStreamArgs, /
    ) -> tuple[Sequence[pulumi.Resource], Sequence[pulumi.Resource]]:
        """Returns what the topics wait for, and what the subjects wait for."""
        return [], args.depends_on


class SharedTypes(pulumi.ComponentResource):
    """The types that several schemas share."""

    registered: list[pulumi.Resource]
    """A schema that references a shared type depends on these."""

    def __init__(
        self,
        name: str,
        types: Sequence[DeclaredSubject],
        target: StreamTarget,
        parent: pulumi.Resource | None = None,
    ) -> None:
        super().__init__(tokens.SHARED_TYPES, name, None, pulumi.ResourceOptions(parent=parent))
        self.registered = []
        for subject in types:
            options = pulumi.ResourceOptions(
                parent=self,
                deleted_with=target.identity,
                # One after another: a type may reference those before it.
                depends_on=[*target.depends_on, *self.registered[-1:]],
                protect=target.protect_data,
            )
            inputs = target.registry.to_inputs() | subject_to_inputs(subject)
            self.registered.append(Subject(f"{name}-{subject.name}-subject", inputs, options))
        self.register_outputs({"types": [subject.name for subject in types]})


class StreamCatalogue(pulumi.ComponentResource):
    """The list of streams, and of those whose deletion is confirmed."""

    checked: CatalogueCheck
    """Every resource that changes the cluster depends on this."""

    def __init__(
        self,
        name: str,
        catalogue: model.Catalogue,
        registry: RegistryAccess,
        *,
        is_external: bool = False,
        kept: Mapping[str, Any] | None = None,
        prefix: str = "",
        parent: pulumi.Resource | None = None,
    ) -> None:
        super().__init__(tokens.STREAM_CATALOGUE, name, None, pulumi.ResourceOptions(parent=parent))
        streams = [entry.name for entry in catalogue.entries]
        inputs = registry.to_inputs() | {
            "streams": streams,
            "deleted": list(catalogue.deleted),
            "subjects": {subject.name: subject_to_inputs(subject) for subject in catalogue.registered},
        }
        inputs |= {**(kept or {}), **deployed_changes.pending_subjects(catalogue.registered, prefix)}
        if unjudged := {
            subject.name: [*subject.unjudged] for subject in catalogue.subjects if subject.unjudged
        }:
            inputs[UNJUDGED] = unjudged
        if catalogue.elsewhere:
            inputs[ELSEWHERE] = dict(catalogue.elsewhere)
        if is_external:
            inputs[REGISTRY_MUST_ANSWER] = True
        if fewer := [entry for entry in catalogue.entries if has_fewer_queues(entry)]:
            inputs["queues"] = {entry.name: queue_classes(entry) for entry in fewer}
        before = deployed.outputs(tokens.CATALOGUE_CHECK, f"{name}-check").get("streams", ())
        if parent and {*before}.difference(streams, catalogue.deleted):
            # An entry may have become a `Stream`. Only then does the whole platform wait for the program.
            inputs[IN_CLUSTER] = program_end.value_at_end(lambda: queues_in_cluster(prefix))
        self.checked = CatalogueCheck(f"{name}-check", inputs, pulumi.ResourceOptions(parent=self))
        self.register_outputs({"streams": streams})


def queues_in_cluster(prefix: str) -> dict[str, list[str]]:
    """Returns the dead letter queues of each stream in a platform's cluster, wherever that is declared."""
    return {
        stream.name: [*stream.topic_names[1:]] for stream in judges.current().moves.streams_beside(prefix)
    }


def has_fewer_queues(stream: model.StreamEntry) -> bool:
    """Returns whether a stream lacks a dead letter queue. Only then does the state list its queues."""
    return len(stream.queues) < len(DeadLetterClass)


def queue_classes(stream: model.StreamEntry) -> list[str]:
    """Returns the error classes that have a dead letter queue."""
    return [str(error_class) for error_class in stream.queues]


def make_streams(
    catalogue: model.Catalogue,
    topics: Mapping[str, Sequence[model.TopicSpec]],
    target: StreamTarget,
    parent: pulumi.Resource | None = None,
) -> None:
    """Declares the shared types, and then each stream and plain topic."""
    types = (
        SharedTypes(f"{target.prefix}types", catalogue.types, target, parent).registered
        if catalogue.types
        else []
    )
    options = pulumi.ResourceOptions(parent=parent, providers=[target.provider])
    for stream in catalogue.entries:
        args = EventStreamArgs(stream=stream, topics=topics[stream.name], target=target, depends_on=types)
        EventStream(target.prefix + stream.name, args, options)
