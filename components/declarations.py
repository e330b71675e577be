"""Declarations: collects the streams and clients of one platform, and tells them how to reach it."""

from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from operator import itemgetter
from typing import Any, Protocol

import pulumi

from messaging.components import deployed_changes, judges
from messaging.components.deployed_comparison import recorded_sizes
from messaging.components.dynamic.catalogue import IN_CLUSTER, PLATFORM, REGISTRY_MUST_ANSWER, CatalogueCheck
from messaging.components.dynamic.provider import PREVIEWING
from messaging.components.dynamic.subject import Subject
from messaging.components.event_stream import StreamTarget, has_fewer_queues, queue_classes, queues_in_cluster
from messaging.components.plan import teams as team_plan
from messaging.components.plan.client import ClientAddresses
from messaging.components.runtime import program_end, sdk
from messaging.components.transaction_rights import TransactionRights
from messaging.errors import MessagingError
from messaging.registry.check import subject_to_inputs
from messaging.registry.subject import Subject as DeclaredSubject
from messaging.streams import age_limit, managed_topics, model, mqtt, topics
from messaging.streams.catalogue.names import collision_message, collisions
from messaging.streams.rights import AclRule, named_services
from messaging.texts.phrases import for_stream

judges.start_with_first_resource()


@dataclass(frozen=True, kw_only=True, slots=True)
class Applications:
    """The addresses, logins and principals with which applications use a cluster."""

    inside: ClientAddresses
    """The addresses for applications in the platform's Docker network."""
    outside: ClientAddresses
    """The addresses for all other applications."""
    trust: pulumi.Input[str] = ""
    """The authorities that sign the brokers' certificates, as PEM; empty for the system's."""
    logins: Mapping[str, pulumi.Input[Mapping[str, Any]]] | None = None
    """By service: username and password, or certificate and key. None if the platform issues no logins."""
    credentials: Mapping[str, pulumi.Resource] = field(default_factory=dict)
    """The SCRAM credential of each user that has one. Its login works once that resource exists."""
    acting: Mapping[str, str] = field(default_factory=dict)
    """Maps each additional user to the service whose rights it has."""
    principal: Callable[[str], str] | None = None
    """Returns a user's principal. None if the platform makes no ACLs."""
    users: pulumi.Resource | None = None
    """ACLs in the stack's own cluster are ``deleted_with`` it. In a shared one, Pulumi must delete each."""
    own_acls: Callable[[Sequence[AclRule]], list[pulumi.Resource]] | None = None
    """Returns the ACLs that this program needs itself before it grants rules. None for a super user."""
    transactions: TransactionRights = field(default_factory=TransactionRights)


@dataclass(kw_only=True, eq=False)
class Declarations:
    """Collects the streams, clients and teams of a platform, and refuses conflicts between them."""

    platform: pulumi.Resource | None
    """The parent of the resources that several streams or clients share."""
    label: str
    """Names the platform in messages."""
    environment: str
    promises: topics.TopicConstraints
    """The cluster's defaults and limits for topics."""
    target: StreamTarget
    ready: Sequence[pulumi.Resource]
    """Topics wait for these resources. None of them is a container."""
    check_inputs: Mapping[str, Any]
    """How a ``StreamCheck`` reaches the cluster."""
    applications: Applications
    catalogue: model.Catalogue = field(default_factory=lambda: model.Catalogue(streams=()))
    """The streams that the platform has declared from its argument ``catalogue``."""
    deleted: Collection[str] = ()
    """The streams and dead letter queues that may be deleted with their messages."""
    may_have_bridge: bool = False
    guarded: list[pulumi.Resource] = field(default_factory=list)
    """Streams and clients add themselves, so that `pulumi destroy` on the wrong engine stops before them."""
    streams: dict[str, model.StreamEntry] = field(default_factory=dict)
    clients: dict[str, model.ServiceRights] = field(default_factory=dict, init=False)
    teams: list[str] = field(default_factory=list, init=False)
    """The teams that own a prefix of the platform."""
    stream_resources: dict[str, Sequence[pulumi.Resource]] = field(default_factory=dict, init=False)
    """The topics and subjects of each of the program's streams."""
    _types: dict[str, tuple[dict[str, Any], pulumi.Resource]] = field(default_factory=dict, init=False)

    def __post_init__(self) -> None:
        # The catalogue was loaded without the services that only the platform's arguments name.
        if faults := list(self._manage_faults(self._services, ())):
            raise pulumi.RunError(f"{self.label}: {'; '.join(faults)}")

    @property
    def entries(self) -> list[model.StreamEntry]:
        """The streams of the catalogue, and those that the program has declared so far."""
        return [*self.catalogue.entries, *self.streams.values()]

    @property
    def names(self) -> list[str]:
        """The topics and subjects that have been declared so far."""
        streams = model.Catalogue(streams=tuple(self.streams.values()))
        return [*team_plan.names_in(self.catalogue), *team_plan.names_in(streams), *self._types]

    def guard_removals(self) -> None:
        """Declares the check that refuses to remove a stream, once the program has declared all of them.

        Nothing depends on the check: Pulumi's engine deletes only after every check has passed.
        """
        program_end.at_end(self._declare_check)

    def plan(self, declared: model.Catalogue) -> tuple[tuple[model.TopicSpec, ...], list[str]]:
        """Returns the topics of a catalogue's only entry, and the reasons to refuse that entry."""
        (stream,) = declared.entries
        faults = list(self._conflicts(declared))
        planned: tuple[model.TopicSpec, ...] = ()
        try:
            planned = topics.plan([stream], self.environment, self.promises)[stream.name]
        except MessagingError as error:
            faults.append(str(error))
        without = self.target.without
        return (
            tuple(replace(topic, config=age_limit.for_cluster(topic.config, without)) for topic in planned),
            [for_stream(fault) for fault in faults],
        )

    def conflicts_of(self, client: model.ServiceRights) -> list[str]:
        """Returns which topics of others a new client could delete, and who could delete its topics."""
        return list(self._manage_faults([*self._services, client], self.entries))

    def check_of(self, declared: model.Catalogue, planned: Sequence[model.TopicSpec]) -> dict[str, Any]:
        """Returns the inputs of the ``StreamCheck`` of a catalogue's only entry."""
        (stream,) = declared.entries
        quotas = sorted(quota.client for quota in stream.quotas)
        inputs = {
            **self.check_inputs,
            **self.target.registry.to_inputs(),
            "subjects": {subject.name: subject_to_inputs(subject) for subject in declared.registered},
            "topics": {
                topic.name: {
                    "partitions": topic.partitions,
                    "replicationFactor": topic.replication_factor,
                    "config": dict(topic.config),
                }
                for topic in planned
            },
            PREVIEWING: pulumi.runtime.is_dry_run(),
            **recorded_sizes(planned, self.target.prefix),
            **deployed_changes.in_kafka(
                planned, self.target.prefix, adopted=[*self.target.adopted], quotas=quotas
            ),
            **deployed_changes.pending_subjects(declared.registered, self.target.prefix),
        }
        if not self.promises.has_other_topics:
            return inputs
        overruled = stream.overruled(self.environment)
        return inputs | {
            "mustBeNamed": False,
            "adopted": [name for name in stream.topic_names if name in self.target.adopted],
            "without": list(self.target.without),
            "overruled": {stream.name: overruled} if overruled else {},
            "quotas": quotas,
            REGISTRY_MUST_ANSWER: True,
        }

    def shared_types(self, types: Sequence[DeclaredSubject], after: pulumi.Resource) -> list[pulumi.Resource]:
        """Returns the subjects of shared types. Declares those that no other stream has named yet."""
        target = self.target
        subjects: list[pulumi.Resource] = []
        for type_ in types:
            if type_.name not in self._types:
                options = pulumi.ResourceOptions(
                    parent=self.platform,
                    deleted_with=target.identity,
                    depends_on=[after, *target.depends_on, *subjects],
                    protect=target.protect_data,
                )
                wanted = subject_to_inputs(type_)
                name = f"{target.prefix}types-{type_.name}-subject"
                self._types[type_.name] = wanted, Subject(name, target.registry.to_inputs() | wanted, options)
            subjects.append(self._types[type_.name][1])
        return subjects

    @property
    def _services(self) -> list[model.ServiceRights]:
        acting = self.applications.acting
        logins = (model.ServiceRights(name=acting.get(user, user)) for user in self.applications.logins or ())
        return [*named_services(self.catalogue), *self.clients.values(), *logins]

    @staticmethod
    def _manage_faults(
        services: Sequence[model.ServiceRights], streams: Sequence[model.StreamEntry]
    ) -> Iterator[str]:
        for service in (service for service in services if service.manage):
            for problem in managed_topics.prefix_faults(service, streams, services):
                yield f"manage of the service {service.name} {problem}"

    def _conflicts(self, declared: model.Catalogue) -> Iterator[str]:
        (stream,) = declared.entries
        yield from self._manage_faults(self._services, [stream])
        for team in self.teams:
            yield from team_plan.taken(team, team_plan.names_in(declared))
        others = (*self.catalogue.entries, *self.streams.values())
        yield from (f"mqtt.topic {problem}" for problem in mqtt.overlaps(stream, others))
        if stream.mqtt_topic and not self.may_have_bridge:
            yield "mqtt needs the platform's bridge, which fills only the streams of the platform's own stack"
        taken = {topic: other.name for other in others for topic in other.topic_names}
        if shared := [topic for topic in stream.topic_names if topic in taken]:
            yield f"name gives it the topic {shared[0]}, which the stream {taken[shared[0]]} has already"
        for pair in collisions({*taken, *stream.topic_names}):
            if stream.name in pair or not taken.keys().isdisjoint(pair):
                yield collision_message(*pair)
                break
        for name in sorted({*stream.topic_names} & {*self.deleted}):
            yield f"it has the topic {name}, which is in deleted of {self.label}. Remove one of them"
        limited = {quota.client: other.name for other in others for quota in other.quotas}
        for client in sorted(limited.keys() & {quota.client for quota in stream.quotas}):
            yield f"quotas.{client} has its quota in the stream {limited[client]} already; a client has one"
        if declared.subjects and not self.target.registry.url:
            yield f"value needs a Schema Registry. Give {self.label} schema_registry.url"
        in_catalogue = {type_.name for type_ in self.catalogue.types}
        for type_ in declared.types:
            if type_.name in in_catalogue:
                yield f"types has {type_.name}, which the platform's catalogue registers. Add its `version`"
            elif type_.name in self._types and self._types[type_.name][0] != subject_to_inputs(type_):
                yield f"types has {type_.name}, which another Stream has with another schema or compatibility"

    def _declare_check(self) -> None:
        streams = self.streams.values()
        declared = {topic for stream in (*self.catalogue.entries, *streams) for topic in stream.topic_names}
        if unknown := [topic for topic in self.target.adopted if topic not in declared]:
            raise pulumi.RunError(
                f"{self.label}: kafka.adopt has topics that no Stream has: {', '.join(unknown)}. Declare "
                "their streams, or take the names out of the list"
            )
        inputs = {
            "streams": sorted(self.streams),
            "queues": {stream.name: queue_classes(stream) for stream in streams if has_fewer_queues(stream)},
            "deleted": list(self.deleted),
            "subjects": {},
            PLATFORM: self.label,
            IN_CLUSTER: queues_in_cluster(self.target.prefix),
        }
        options = pulumi.ResourceOptions(parent=self.platform, protect=False)
        CatalogueCheck(f"{self.target.prefix}removals-check", inputs, options)


class PlatformComponent(Protocol):
    """A ``KafkaPlatform`` or a ``SharedPlatform``."""

    declarations: Declarations
    """Internal: each ``Stream`` and ``Client`` of the platform registers itself here."""


def declarations_of(kind: str, name: str, args: object) -> Declarations:
    """Returns the declarations of ``args["platform"]``. Raises without a platform, or inside ``apply``."""
    if not isinstance(args, Mapping):
        raise refusal(kind, name, ["its arguments must be a dict, such as {'platform': kafka, ...}"])
    if sdk.is_inside_apply():
        reason = (
            "it is declared inside `apply`, which a preview may skip: the preview would show its deletion, "
            "and no check would see it. Declare it outside, with plain values"
        )
        raise refusal(kind, name, [reason])
    declarations = getattr(args.get("platform"), "declarations", None)
    if not isinstance(declarations, Declarations):
        given = f"a {type(args['platform']).__name__}" if args.get("platform") is not None else "missing"
        raise refusal(kind, name, [f"platform is {given}. It must be a KafkaPlatform or a SharedPlatform"])
    return declarations


def refusal(kind: str, name: str, faults: Sequence[str]) -> pulumi.RunError:
    """Returns the error with all faults of a component, which Pulumi shows without a traceback."""
    return pulumi.RunError(f"{kind} {name!r}:" + "".join(f"\n  - {fault}" for fault in faults))


def after(resources: Sequence[pulumi.Resource], value: pulumi.Input[Any]) -> pulumi.Output[Any]:
    """Returns ``value`` as an Output that depends on the resources. A preview still knows the value."""
    urns = [resource.urn for resource in resources]
    return pulumi.Output.all(value, *urns).apply(itemgetter(0))
