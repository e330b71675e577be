"""Matching: pairs the resources that a program declares with those of its state. Pure."""

import re
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import count
from typing import Any

from components.dynamic.catalogue import queue_refusal, removal_refusal
from components.moves import platforms
from components.moves.inventory import PLATFORM_TYPES, Cluster, Inventory, Urn
from components.moves.platforms import Platform
from messaging.conventions import kafka_objects, tokens
from messaging.conventions.kafka_objects import KafkaObject
from messaging.errors import MessagingError
from messaging.streams.dead_letters import DeadLetterClass, queue_names

_SPARE_SUFFIX = re.compile(r"~\d+$")


@dataclass(frozen=True, kw_only=True, slots=True)
class Declared:
    """A resource as the program registers it."""

    urn: Urn
    inputs: Mapping[str, Any]
    object: KafkaObject | None = None
    """What it manages on a platform, if that is known."""
    cluster: Cluster | None = None
    aliases: Sequence[Urn] = ()
    """The former URNs that Pulumi tries by itself."""
    is_imported: bool = False
    is_final: bool = True
    """False if a transform or ``ignore_changes`` may yet turn it into another object."""


@dataclass(frozen=True, slots=True)
class Match:
    """How to register a resource."""

    urn: Urn
    """Has a suffix such as ``~2`` while the state uses the resource's own URN for something else."""
    former: Urn | None = None
    """Its URN in the state; None if it is new."""


class Matching:
    """Gives each resource of the state to at most one declared resource, in the order of registration."""

    def __init__(self, state: Inventory) -> None:
        self.state = state
        self.platforms: dict[str, Platform] = {}
        """The program's platforms so far, by prefix."""
        self._taken: dict[Urn, Urn] = {}
        """Maps each URN that is in use to the declared resource that uses it."""
        self._declared: dict[KafkaObject, list[Declared]] = defaultdict(list)
        self._unidentified: list[Declared] = []
        self._new: set[Urn] = set()

    def match(self, resource: Declared) -> Match:
        """Finds a resource in the state. Raises if it is declared twice, or if its move is in doubt."""
        urn = resource.urn
        is_usable = self._may_use(urn, resource)
        if urn in self.state.outputs and is_usable:
            match = Match(urn, urn)
        else:
            former = self._former_object(resource) if resource.object else self._former_part(resource)
            alias = next((old for old in resource.aliases if old in self.state.outputs), None)
            if alias and not former:
                # Under a spare name, a resource does not inherit that alias from its moved parent.
                former = alias if self._may_use(alias, resource) else None
                is_usable = is_usable and former is not None
            match = Match(urn if is_usable else self._spare(urn, former), former)
        self._take(match, urn)
        if not match.former:
            self._new.add(urn)
        return match

    def declare(self, resource: Declared) -> None:
        """Records what a registered resource manages. Without an object, its inputs are the known ones."""
        if resource.object:
            self._declared[resource.object].append(resource)
        else:
            self._unidentified.append(resource)

    def may_declare(self, urn: Urn) -> Declared | None:
        """Returns a resource that may declare a leaving object, because some of its values are not known."""
        values = dict(zip(kafka_objects.IDENTIFYING[urn.type], self.state.objects[urn].values, strict=True))
        candidates = (
            resource
            for resource in self._unidentified
            if resource.urn.type == urn.type
            if all(resource.inputs.get(key, value) == value for key, value in values.items())
            if resource.cluster is None or self.state.is_in(urn, resource.cluster) is not False
        )
        return min(candidates, key=lambda resource: resource.urn, default=None)

    def leaving(self) -> list[Urn]:
        """Returns the objects of the state that no resource has taken so far. Pulumi would delete them."""
        return [urn for urn in self.state.objects if urn not in self._taken]

    def keep(self, urn: Urn) -> tuple[Declared, Match] | None:
        """Returns the resource that still declares a leaving object, and a place beside it to keep that in.

        Returns None if the object may be deleted, and raises if nobody can tell, or has not confirmed that.
        """
        object_ = self.state.objects[urn]
        verdicts = [(resource, self._is_same(urn, resource)) for resource in self._declared[object_]]
        if holders := [resource for resource, is_same in verdicts if is_same]:
            holder = min(holders, key=lambda resource: resource.urn)
            if urn.type == tokens.TOPIC and holder.urn in self._new and not holder.is_imported:
                raise MessagingError(_doubtful_topic(urn, holder))
            match = Match(self._spare(holder.urn, urn), urn)
            self._take(match, holder.urn)
            return holder, match
        for resource, is_same in verdicts:
            if is_same is None:
                raise MessagingError(
                    f"this update would delete the {object_} as {urn.name}, and {resource.urn.name} declares "
                    "it, too. The state does not tell whether both are in one cluster. If they are, run "
                    f"`pulumi state delete '{urn}'`; if not, `pulumi destroy --target '{urn}'`"
                )
        if is_of_stream(urn) and object_.type == tokens.TOPIC:
            self._require_consent(urn, *object_.values)
        return None

    def on_cluster(self, cluster: Cluster) -> Iterator[Platform]:
        """Yields the program's platforms that use a cluster."""
        return (platform for platform in [*self.platforms.values()] if platform.cluster.is_same(cluster))

    def _take(self, match: Match, declared: Urn) -> None:
        self._taken[match.urn] = declared
        if match.former:
            self._taken[match.former] = declared

    def _may_use(self, urn: Urn, resource: Declared) -> bool:
        """Whether a URN is neither another resource's, nor holds another object in the state.

        With names such as acl-0 and acl-1, one more entry in a list gives each URN its neighbour's object.
        Pulumi would replace them all, and delete objects that are still declared.
        """
        held = self.state.objects.get(urn)
        holds_another = resource.is_final and held and resource.object and held != resource.object
        return self._taken.get(urn, resource.urn) == resource.urn and not holds_another

    def _spare(self, urn: Urn, former: Urn | None) -> Urn:
        names = {old.name for old in self.state.by_type[urn.type] if old != former}
        spares = (Urn(f"{urn}~{number}") for number in count(2))
        return next(spare for spare in spares if spare not in self._taken and spare.name not in names)

    def _former_part(self, resource: Declared) -> Urn | None:
        """Finds a component, or a part of a platform: a container, a volume, a key, a check."""
        urn = resource.urn
        state = self.state
        if urn.type in PLATFORM_TYPES:
            own = {platform.prefix for platform in [*self.platforms.values()] if platform.name == urn.name}
            candidates = [old for old in state.by_type[urn.type] if platforms.prefix_of(state, old) in own]
        elif urn.type in {tokens.EVENT_STREAM, tokens.CLIENT}:
            # Several platforms may each have a stream or a service of one name.
            subject = self._subject_of(urn, resource.inputs)
            candidates = [
                old
                for old in state.by_type[urn.type]
                if len(self.platforms) == 1 or _plain_name(old) == urn.name
                if self._subject_of(old, state.outputs[old]) == subject
            ]
        elif urn.is_ours and (urn.name.startswith(tuple(self.platforms)) or not self.platforms):
            candidates = state.by_place[urn.place]
        else:
            return None
        return candidates[0] if len(candidates) == 1 and candidates[0] not in self._taken else None

    def _subject_of(self, component: Urn, properties: Mapping[str, Any]) -> str:
        """Returns a stream's topic or a client's service."""
        in_catalogue = component.name.removeprefix(next(iter(self.platforms), ""))
        return str(properties.get("topic") or properties.get("service") or in_catalogue)

    def _former_object(self, resource: Declared) -> Urn | None:
        """Finds a topic, subject, ACL, quota or login by its content."""
        object_ = resource.object
        same = (
            [old for old in self.state.by_object[object_] if self._is_same(old, resource)] if object_ else []
        )
        if not (resource.is_final or resource.urn.is_ours):
            same = [old for old in same if _is_named(old, resource)]
        if not same:
            return None
        free = [old for old in same if old not in self._taken]
        # A spare name has no declaration of its own that could still arrive.
        free.sort(key=lambda old: (not _is_named(old, resource), _plain_name(old) == old.name))
        is_topic = resource.urn.type == tokens.TOPIC
        is_second = is_topic and not free and not resource.is_imported
        if is_second or self._streams_with(resource) > is_of_stream(resource.urn):
            other = self._taken.get(same[0], same[0])
            raise MessagingError(
                f"the {object_} is declared twice in one cluster: as {other.name}, and as "
                f"{resource.urn.name}. Remove one of them"
            )
        if is_topic and free:
            self._refuse_doubtful_topic(free[0], resource)
        return next(iter(free), None)

    def _streams_with(self, resource: Declared) -> int:
        """Counts the streams that declare a resource's topic or quota."""
        if not (resource.object and resource.cluster) or resource.urn.type not in {
            tokens.TOPIC,
            tokens.QUOTA,
        }:
            return 0
        return sum(
            resource.object in map(kafka_objects.topic, stream.topic_names)
            or any(resource.object == kafka_objects.client_quota(quota.client) for quota in stream.quotas)
            for platform in self.on_cluster(resource.cluster)
            for stream in platform.streams()
        )

    def _refuse_doubtful_topic(self, old: Urn, resource: Declared) -> None:
        """Refuses to move and change a plain topic at once.

        The new resource may be a copy whose name was not changed, while the old one has yet to be registered.
        It must not shorten that topic's retention.
        """
        outputs = self.state.outputs[old]
        keys = ("partitions", "replicationFactor", "config")
        is_unchanged = all((outputs.get(key) or None) == (resource.inputs.get(key) or None) for key in keys)
        is_stream = is_of_stream(resource.urn)
        if not (is_unchanged or _is_named(old, resource) or (is_stream and is_of_stream(old))):
            raise MessagingError(_doubtful_topic(old, resource))

    def _is_same(self, old: Urn, resource: Declared) -> bool | None:
        """Whether two resources with the same content manage one object; None if that is not known."""
        outputs = self.state.outputs[old]
        if resource.cluster is None:  # a subject. Several clusters may share its registry
            before, after = (str(side.get("registryUrl")).split(",") for side in (outputs, resource.inputs))
            return _is_named(old, resource) or not {*before}.isdisjoint(after)
        if old.type == tokens.QUOTA and not (is_of_stream(old) and is_of_stream(resource.urn)):
            limits = {*(outputs.get("config") or ())}
            if limits.isdisjoint(resource.inputs.get("config") or ()):
                return False  # Kafka sets and removes each limit of a client by itself
        is_in_cluster = self.state.is_in(old, resource.cluster)
        return (_is_named(old, resource) or None) if is_in_cluster is None else is_in_cluster

    def _require_consent(self, urn: Urn, topic: str) -> None:
        """Raises if a stream's topic would be deleted although no `deleted` names it.

        The catalogue's check says so sooner, but Pulumi skips it for ``--target`` and ``--exclude``.
        """
        owners = [platform for platform in self.platforms.values() if self.state.is_in(urn, platform.cluster)]
        stream = topic.rpartition(".dlq")[0]
        is_queue = topic in queue_names(stream, DeadLetterClass)
        if not (is_queue and self.state.by_object[kafka_objects.topic(stream)]):
            stream = topic
        confirmed = (name for platform in owners for name in platform.deleted)
        if not owners or any(topic in (name, *queue_names(name, DeadLetterClass)) for name in confirmed):
            return
        if stream != topic and self._declared[kafka_objects.topic(stream)]:
            raise MessagingError(queue_refusal(topic, stream, owners[0].label))
        raise MessagingError(removal_refusal(stream, owners[0].label))


def _doubtful_topic(old: Urn, resource: Declared) -> str:
    mend = (
        f"run `pulumi state rename '{old}' {resource.urn.name}`"
        if is_of_stream(resource.urn)
        else f'give it the option aliases=["{old}"]'
    )
    return (
        f"{resource.urn.name} declares the {resource.object}, which this stack has as {old.name}. If it "
        f"replaces that declaration, {mend}. Otherwise give its topic another name"
    )


def is_of_stream(urn: Urn) -> bool:
    """Whether a stream has declared a topic or quota. A user's resource may have a stream as its parent."""
    return urn.parent_type == tokens.EVENT_STREAM and _plain_name(urn).endswith(("-topic", "-quota"))


def _plain_name(urn: Urn) -> str:
    return _SPARE_SUFFIX.sub("", urn.name)


def _is_named(old: Urn, resource: Declared) -> bool:
    """Whether a resource has an old one's logical name, or an alias to it."""
    return _plain_name(old) == resource.urn.name or old in resource.aliases
