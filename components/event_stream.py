"""EventStream: a stream or a plain topic. StreamCatalogue: all of them, checked before all else."""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

import pulumi
import pulumi_kafka as kafka

from components.dynamic.catalogue import REGISTRY_MUST_ANSWER, CatalogueCheck
from components.dynamic.provider import PREVIEWING
from components.dynamic.subject import Subject, wanted_inputs
from components.dynamic.topics import TopicCheck
from components.kafka_cluster import KafkaCluster
from messaging import tokens
from messaging.config.settings import RegistryAccess
from messaging.naming import THROTTLES
from messaging.registry.subject import Subject as DeclaredSubject
from messaging.streams import model
from messaging.streams.dead_letters import DeadLetterClass


@dataclass(frozen=True, kw_only=True, slots=True)
class Target:
    """Where topics and schemas go."""

    provider: kafka.Provider
    registry: RegistryAccess
    identity: pulumi.Resource | None
    """When it is deleted, nobody asks the cluster to delete what is in it: the data went with the containers,
    or the cluster is somebody else's and keeps it. None: each topic is deleted by itself."""
    depends_on: Sequence[pulumi.Resource]
    """What schemas wait for."""
    protect_data: bool
    adopted: Collection[str] = ()
    """Topics that exist already: the first update takes them over, and shows what it changes."""
    without: Collection[str] = ()
    """Settings of topics that the cluster decides alone, whatever it shows."""


@dataclass(frozen=True, kw_only=True, slots=True)
class EventStreamArgs:
    """What there is to make, and where."""

    stream: model.Stream
    topics: Sequence[model.Topic]
    target: Target
    depends_on: Sequence[pulumi.Resource] = ()
    """What its schemas wait for, beside what all of the target's do."""
    cluster: KafkaCluster | None = None
    """The cluster, if it was not told of the stream's topics: they are checked beside the stream then."""


class EventStream(pulumi.ComponentResource):
    """A stream of events that one team owns. It is given a Kafka provider that waits for the cluster.

    Plain topics are streams without queues and schemas: one that gets a schema later is the same resource.
    """

    def __init__(self, name: str, args: EventStreamArgs, opts: pulumi.ResourceOptions | None = None) -> None:
        about: dict[str, Any] = {"owner": args.stream.owner, "purpose": args.stream.purpose}
        if has_fewer_queues(args.stream):
            about["queues"] = queue_classes(args.stream)
        super().__init__(tokens.EVENT_STREAM, name, about, opts)
        target = args.target
        checks = []
        if args.cluster:
            inputs = args.cluster.connection_inputs | {
                "partitions": {topic.name: topic.partitions for topic in args.topics},
                PREVIEWING: pulumi.runtime.is_dry_run(),
            }
            own = pulumi.ResourceOptions(
                parent=self, depends_on=[args.cluster.ready], deleted_with=target.identity
            )
            checks.append(TopicCheck(f"{name}-check", inputs, own))
        topics = [
            kafka.Topic(
                f"{topic.name}-topic",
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
                    ignore_changes=[f'config["{name}"]' for name in (*target.without, *THROTTLES)],
                ),
            )
            for topic in args.topics
        ]
        for quota in args.stream.quotas:
            kafka.Quota(
                f"{name}-{quota.client}-quota",
                entity_name=quota.client,
                entity_type="client-id",
                config=dict(quota.config),
                # Changed in place, Kafka's provider erases it.
                opts=pulumi.ResourceOptions(
                    parent=self, deleted_with=target.identity, delete_before_replace=True
                ),
            )
        # A subject may wait for its registry, and an engine does only so many things at once: those that wait
        # must not keep the topics from being made.
        options = pulumi.ResourceOptions(
            parent=self,
            deleted_with=target.identity,
            depends_on=[*target.depends_on, *args.depends_on, *topics],
            protect=target.protect_data,
        )
        for subject in args.stream.subjects:
            inputs = target.registry.to_inputs() | wanted_inputs(subject)
            Subject(f"{subject.name}-subject", inputs, options)
        outputs = {"topics": [topic.name for topic in args.topics]}
        # Policies about the whole stack are given outputs.
        self.register_outputs(outputs | ({"queues": about["queues"]} if "queues" in about else {}))


class SharedTypes(pulumi.ComponentResource):
    """The types that several schemas share."""

    registered: list[pulumi.Resource]
    """What a schema that references any of them depends on."""

    def __init__(self, name: str, types: Sequence[DeclaredSubject], target: Target) -> None:
        super().__init__(tokens.SHARED_TYPES, name)
        self.registered = []
        for subject in types:
            options = pulumi.ResourceOptions(
                parent=self,
                deleted_with=target.identity,
                # One after another: a type may reference those before it.
                depends_on=[*target.depends_on, *self.registered[-1:]],
                protect=target.protect_data,
            )
            inputs = target.registry.to_inputs() | wanted_inputs(subject)
            self.registered.append(Subject(f"{name}-{subject.name}-subject", inputs, options))
        self.register_outputs({"types": [subject.name for subject in types]})


class StreamCatalogue(pulumi.ComponentResource):
    """The streams that there are, and the consent to remove others."""

    checked: CatalogueCheck
    """Whatever touches the cluster depends on it."""

    def __init__(
        self, name: str, catalogue: model.Catalogue, registry: RegistryAccess, *, is_external: bool = False
    ) -> None:
        super().__init__(tokens.STREAM_CATALOGUE, name)
        streams = [entry.name for entry in catalogue.entries]
        inputs = registry.to_inputs() | {
            "streams": streams,
            "deleted": list(catalogue.deleted),
            "subjects": {subject.name: wanted_inputs(subject) for subject in catalogue.subjects},
        }
        if is_external:
            inputs[REGISTRY_MUST_ANSWER] = True
        if queues := {one.name: queue_classes(one) for one in catalogue.entries if has_fewer_queues(one)}:
            inputs["queues"] = queues
        self.checked = CatalogueCheck(f"{name}-check", inputs, pulumi.ResourceOptions(parent=self))
        self.register_outputs({"streams": streams})


def has_fewer_queues(stream: model.Stream) -> bool:
    """Whether the state must say which dead letter queues a stream has; most have all."""
    return len(stream.queues) < len(DeadLetterClass)


def queue_classes(stream: model.Stream) -> list[str]:
    """The classes of errors that have a queue, as the state has them."""
    return [str(error_class) for error_class in stream.queues]


def make_streams(
    catalogue: model.Catalogue, topics: Mapping[str, Sequence[model.Topic]], target: Target
) -> None:
    """Makes the shared types and then each stream and plain topic, as components of the stack."""
    types = SharedTypes("types", catalogue.types, target).registered if catalogue.types else []
    options = pulumi.ResourceOptions(providers=[target.provider])
    for stream in catalogue.entries:
        args = EventStreamArgs(stream=stream, topics=topics[stream.name], target=target, depends_on=types)
        EventStream(stream.name, args, options)
