"""Matching: pairs the resources that a program declares with those of its state. Pure."""

import json
import re
from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import count
from shlex import quote
from typing import Any

from pulumi.runtime import rpc

from messaging.components.dynamic.catalogue import left_out_refusal, queue_refusal, removal_refusal
from messaging.components.dynamic.provider import entry_files
from messaging.components.moves import platforms
from messaging.components.moves.inventory import PLATFORM_TYPES, Cluster, Inventory, is_part, place_of
from messaging.components.moves.platforms import Platform
from messaging.conventions import kafka_objects, tokens
from messaging.conventions.kafka_objects import KafkaObject, addresses_in
from messaging.conventions.urns import Urn
from messaging.errors import MessagingError
from messaging.streams.dead_letters import DeadLetterClass, queue_names
from messaging.texts.phrases import with_entry_files

_SPARE_SUFFIX = re.compile(r"~\d+$")


@dataclass(frozen=True, kw_only=True, slots=True)
class Declared:
    """A resource as the program registers it."""

    urn: Urn
    inputs: Mapping[str, Any]
    object: KafkaObject | None = None
    """What it manages, if that is known."""
    cluster: Cluster | None = None
    """Its cluster, if a platform uses that."""
    aliases: Sequence[Urn] = ()
    """The former URNs that Pulumi tries by itself."""
    following: Sequence[Urn] = ()
    """The former URNs that follow its moved parent to its own URN."""
    is_imported: bool = False
    can_be_renamed: bool = False

    @property
    def is_guarded(self) -> bool:
        """Whether it is a part of a platform, or an object in a platform's cluster. Others are Pulumi's."""
        return self.cluster is not None or is_part(self.urn)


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
        self._edited: dict[Urn, Declared] = {}
        """The resource that replaces each of these with another object."""

    def match(self, resource: Declared) -> Match:
        """Finds a resource in the state. Raises if it is declared twice, or if its move is in doubt."""
        if not resource.is_guarded:
            return self._leave_to_pulumi(resource)
        if self.is_edit(resource):
            match = Match(resource.urn, resource.urn)
            self._edited[resource.urn] = resource
        else:
            match = self._find(resource)
        self._take(match, resource.urn)
        if not match.former:
            self._new.add(resource.urn)
        if resource.object:
            self._declared[resource.object].append(resource)
        elif rpc.UNKNOWN in resource.inputs.values() and resource.urn.type in kafka_objects.IDENTIFYING:
            self._unidentified.append(resource)
        return match

    def is_edit(self, resource: Declared) -> bool:
        """Whether Pulumi may replace an ACL, quota or login that cannot get a spare name with another one.

        Neither object may have another resource. A topic is never replaced: nobody could bring it back.
        """
        urn, old, new = resource.urn, self.state.objects.get(resource.urn), resource.object
        if not (old and new and resource.cluster) or resource.can_be_renamed or urn.type == tokens.TOPIC:
            return False
        is_alone = self.state.by_object[old] == [urn] and not self.state.by_object[new]
        return is_alone and urn not in self._taken and not self._declared[old]

    def kept_values(self, resource: Declared, ignored: Collection[str]) -> dict[str, Any]:
        """Returns the identifying values that stay as deployed: ignored ones, and an automatic name.

        If the state has the object as it is written, logical names have shifted, and it is that object.
        """
        written = kafka_objects.identify(resource.urn.type, resource.inputs)
        if (
            resource.cluster
            and written
            and any(self._is_same(old, resource) for old in self.state.by_object[written])
        ):
            return {}
        deployed = self.state.outputs.get(self._found_by_pulumi(resource) or Urn(), {})
        keys = [
            key for key in kafka_objects.IDENTIFYING[resource.urn.type] if key in ignored or "*" in ignored
        ]
        if resource.urn.type == tokens.TOPIC and not resource.inputs.get("name"):
            keys.append("name")
        return {key: deployed[key] for key in keys if key in deployed}

    def name_refusal(self, resource: Declared) -> str:
        """Says that a resource cannot keep its logical name."""
        name = resource.urn.name
        held = self.state.objects.get(self._found_by_pulumi(resource) or Urn())
        problem = (
            f"{name} would replace the {held} with the {resource.object}"
            if held and resource.object and held != resource.object
            else f"{name} has a logical name that this stack uses for another resource"
        )
        return f"{problem}. Give it a logical name that the stack does not have, and no alias"

    def may_declare(self, urn: Urn) -> Declared | None:
        """Returns a resource that may declare a leaving object, because some of its values are not known."""
        values = dict(zip(kafka_objects.IDENTIFYING[urn.type], self.state.objects[urn].values, strict=True))
        candidates = (
            resource
            for resource in self._unidentified
            if resource.urn.type == urn.type
            if all(resource.inputs.get(key, value) in (value, rpc.UNKNOWN) for key, value in values.items())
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
        # One registry may have several names, so a new subject of this name may be the same one.
        is_subject = urn.type == tokens.SUBJECT
        if holders := [
            each for each, is_same in verdicts if is_same or (is_subject and each.urn in self._new)
        ]:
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
                    f"`pulumi state delete {quote(urn)}`; if not, `pulumi destroy --target {quote(urn)}`"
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

    def _found_by_pulumi(self, resource: Declared) -> Urn | None:
        return next((old for old in (resource.urn, *resource.aliases) if old in self.state.outputs), None)

    def _leave_to_pulumi(self, resource: Declared) -> Match:
        """Changes nothing. Raises only if a resource of another cluster would replace a platform's object."""
        match = Match(resource.urn, self._found_by_pulumi(resource))
        if match.former in self.state.objects and match.former:
            is_another = resource.object not in (None, self.state.objects[match.former])
            if is_another and self.state.platform_cluster_of(match.former):
                raise MessagingError(self.name_refusal(resource))
            self._take(match, resource.urn)
        return match

    def _find(self, resource: Declared) -> Match:
        urn = resource.urn
        is_usable = self._may_use(urn, resource)
        if urn in self.state.outputs and is_usable:
            return Match(urn, urn)
        former = self._former_object(resource) if resource.object else self._former_part(resource)
        aliases = (old for old in resource.aliases if old in self.state.outputs)
        former = former or next((old for old in aliases if self._may_use(old, resource)), None)
        if is_usable and not any(old in self.state.outputs and old != former for old in resource.following):
            return Match(urn, former)
        if not resource.can_be_renamed:
            raise MessagingError(self.name_refusal(resource))
        return Match(self._spare(urn, former), former)

    def _may_use(self, urn: Urn, resource: Declared) -> bool:
        """Whether a URN is neither another resource's, nor holds another object in the state."""
        if self._taken.get(urn, resource.urn) != resource.urn:
            return False
        held = self.state.objects.get(urn)
        if not (held and resource.object):
            return True
        if held != resource.object:
            return False
        # Two platforms may each have an object of this name.
        cluster = resource.cluster and self.state.platform_cluster_of(urn)
        return not (cluster and resource.cluster) or cluster.is_same(resource.cluster)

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
        elif is_part(urn) and (urn.name.startswith(tuple(self.platforms)) or not self.platforms):
            candidates = state.by_place[place_of(urn)]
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
        if not same:
            return None
        for old in self._edited.keys() & same:
            raise MessagingError(self.name_refusal(self._edited[old]))
        free = [old for old in same if old not in self._taken]
        # A spare name has no declaration of its own that could still arrive.
        free.sort(key=lambda old: (not _is_named(old, resource), _plain_name(old) == old.name))
        free.sort(key=lambda old: old not in resource.following)
        is_topic = resource.urn.type == tokens.TOPIC
        is_second = is_topic and not free and not resource.is_imported
        own_streams = 1 if is_of_stream(resource.urn) else 0
        is_in_another_stream = self._streams_with(resource) > own_streams
        if is_second or is_in_another_stream:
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
            return _is_named(old, resource) or not _registry(outputs).isdisjoint(_registry(resource.inputs))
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
        for platform in owners:
            if stream in platform.elsewhere:
                refusal = left_out_refusal(stream, platform.elsewhere[stream])
                raise MessagingError(with_entry_files(refusal, entry_files))
        queues = map(kafka_objects.topic, queue_names(stream, DeadLetterClass))
        noun = "stream" if any(self.state.by_object[queue] for queue in queues) else "topic"
        raise MessagingError(removal_refusal(stream, owners[0].label, noun=noun))


def _doubtful_topic(old: Urn, resource: Declared) -> str:
    mend = (
        f"run `pulumi state rename {quote(old)} {quote(resource.urn.name)}`"
        if is_of_stream(resource.urn)
        else f"give it the option aliases=[{json.dumps(old, ensure_ascii=False)}]"
    )
    return (
        f"{resource.urn.name} declares the {resource.object}, which this stack has as {old.name}. If it "
        f"replaces that declaration, {mend}. Otherwise give its topic another name"
    )


def is_of_stream(urn: Urn) -> bool:
    """Whether a stream has declared a topic or quota. A user's resource may have a stream as its parent."""
    return urn.parent_type == tokens.EVENT_STREAM and _plain_name(urn).endswith(("-topic", "-quota"))


def _registry(subject: Mapping[str, Any]) -> frozenset[str]:
    urls = str(subject.get("registryUrl"))
    return addresses_in(urls) | {*urls.split(",")}


def _plain_name(urn: Urn) -> str:
    return _SPARE_SUFFIX.sub("", urn.name)


def _is_named(old: Urn, resource: Declared) -> bool:
    """Whether a resource has an old one's logical name, or an alias to it."""
    return _plain_name(old) == resource.urn.name or old in resource.aliases
