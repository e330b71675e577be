"""The rights of a platform's users, derived from the streams that each service uses. Pure.

Kafka allows nothing by default, so these rules are all that exist. Rights to read or write include
describing.

A prefix becomes a prefixed ACL, so it also covers later topics. A consumer's ACLs for writing dead letters
name each queue, because Kafka has no pattern for the end of a name.
"""

import re
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace

from messaging.errors import MessagingError
from messaging.streams.model import Catalogue, ServiceRights, StreamEntry
from messaging.texts.phrases import CATALOGUE_FILE, phrase, stack_key

TOPIC = "Topic"
GROUP = "Group"
TRANSACTION = "TransactionalID"
CLUSTER = "Cluster"
LITERAL = "Literal"
PREFIXED = "Prefixed"
_MANAGE = ("Create", "Delete", "DescribeConfigs", "Read", "Write")
"""Kafka Streams needs Delete to trim its repartition topics. Connect checks that its topics are compacted."""
QUIX_PREFIX = re.compile(r"(?:changelog|repartition)__(?P<group>.+)--\*")
"""The prefixes of the topics that Quix Streams creates for a consumer group."""
METADATA = "metadata"
MESSAGES = "messages"
"""The values of a service's `inspect`."""
_NO_SERVICES = replace(
    CATALOGUE_FILE,
    for_files="the catalogue names nobody, in `access`",
    for_platform="`services` names nobody",
)


@dataclass(frozen=True, slots=True, order=True)
class AclRule:
    """One permission, in the terms of Kafka's provider."""

    user: str
    kind: str
    name: str
    operation: str
    pattern: str = LITERAL

    @property
    def words(self) -> str:
        """The logical name of its Pulumi resource."""
        star = "*" if self.pattern == PREFIXED else ""
        name = self.name if self.kind in {TOPIC, GROUP} else self.name.lower()
        return f"{self.user}-{self.operation}-{self.kind}-".lower() + name + star


def users(
    streams: Iterable[StreamEntry], names: Mapping[str, str], more: Iterable[str] = ()
) -> dict[str, str]:
    """The service whose rights each user has: every service is a user, and ``names`` adds more.

    ``more`` are services that no stream names.
    """
    services = {name for stream in streams for name in (*stream.produce, *stream.consume, *stream.repair)}
    services.update(more)
    if unknown := [f"{user} (as {service})" for user, service in names.items() if service not in services]:
        named = ", ".join(sorted(services)) or _NO_SERVICES
        raise MessagingError(
            phrase(
                stack_key("security.users"),
                f" has users that may do nothing: {', '.join(unknown)}. Say in `as` whose rights each has: ",
                named,
            )
        )
    return {name: name for name in sorted(services)} | dict(names)


def services_in(catalogue: Catalogue) -> list[str]:
    """The services to which a catalogue gives rights."""
    return list(users(catalogue.entries, {}, (service.name for service in catalogue.services)))


def named_services(catalogue: Catalogue) -> list[ServiceRights]:
    """The same services, each with its entry in `services`, or else with an empty one."""
    entries = {service.name: service for service in catalogue.services}
    return [entries.get(name, ServiceRights(name=name)) for name in services_in(catalogue)]


def rules(
    streams: Iterable[StreamEntry],
    users: Mapping[str, str],
    services: Sequence[ServiceRights] = (),
    *,
    wide: Collection[str] = (),
) -> tuple[AclRule, ...]:
    """All rules, sorted; ``users`` has the service of each user.

    The producers in ``wide`` may use every transactional id that begins with their name, even without a dash.
    """
    entries = list(streams)
    allowed = {rule for stream in entries for rule in _of_stream(stream, wide)}
    allowed.update(rule for service in services for rule in _of_service(service, entries, wide))
    return tuple(
        sorted(
            replace(rule, user=user)
            for user, service in users.items()
            for rule in allowed
            if rule.user == service
        )
    )


def of_prefixes(
    streams: Iterable[StreamEntry],
    users: Mapping[str, str],
    services: Sequence[ServiceRights],
    *,
    wide: Collection[str],
) -> set[AclRule]:
    """Only the rules of ``services``, without those that the streams give by name."""
    unnamed = (replace(stream, produce=(), consume=(), repair=()) for stream in streams)
    return set(rules(unnamed, users, services, wide=wide))


def shared_transactional_ids(granted: Iterable[AclRule]) -> set[tuple[AclRule, str]]:
    """Each rule that lets a service use the transactional ids of another one, with that other service."""
    prefixes = [
        rule
        for rule in granted
        if (rule.kind, rule.pattern) == (TRANSACTION, PREFIXED) and rule.name in {rule.user, f"{rule.user}-"}
    ]
    services = {rule.user for rule in prefixes}
    return {
        (rule, other) for rule in prefixes for other in services - {rule.user} if other.startswith(rule.name)
    }


def covers(pattern: str, topic: str) -> bool:
    """Whether a name, or a prefix that ends with ``*``, stands for a topic."""
    return topic.startswith(pattern[:-1]) if pattern.endswith("*") else topic == pattern


def is_covered(stream: StreamEntry, patterns: Iterable[str]) -> bool:
    """Whether one of the names or prefixes stands for a stream."""
    return any(covers(pattern, stream.name) for pattern in patterns)


def is_reader(service: ServiceRights) -> bool:
    """Whether a service's own entry lets it read messages, so that it needs consumer groups."""
    return bool(service.consume or service.repair or service.manage) or service.inspect == MESSAGES


def of_inspector(user: str, depth: str) -> Iterator[AclRule]:
    """The rights to look at all topics, groups and brokers. None of them changes anything."""
    yield AclRule(user, TOPIC, "*", "Read" if depth == MESSAGES else "Describe")
    yield AclRule(user, TOPIC, "*", "DescribeConfigs")
    yield AclRule(user, GROUP, "*", "Describe")
    yield AclRule(user, CLUSTER, "kafka-cluster", "DescribeConfigs")
    yield AclRule(user, CLUSTER, "kafka-cluster", "Describe")  # disk sizes, ACLs and the active controller


def _of_service(
    service: ServiceRights, streams: Sequence[StreamEntry], wide: Collection[str]
) -> Iterator[AclRule]:
    """The rights that a service's own entry gives."""
    name = service.name
    for kind, operation, resources in (
        (TOPIC, "Write", service.produce),
        (TOPIC, "Read", service.consume),
        (GROUP, "Read", service.groups),
        *((TOPIC, operation, service.manage) for operation in _MANAGE),
    ):
        for resource in resources:
            yield _on_name_or_prefix(name, kind, resource, operation)
    if service.produce:
        yield from _of_producer(name, wide)
    if service.manage:
        yield from _on_own_names(name, TRANSACTION, "Write")
    if any(map(QUIX_PREFIX.fullmatch, service.manage)):
        yield from _of_quix(service, streams)
    if service.inspect:
        yield from of_inspector(name, service.inspect)
    if is_reader(service):
        yield from _on_own_names(name, GROUP, "Read")
    # Kafka has no pattern for the end of a name, and a prefix would include the streams themselves.
    for stream in streams:
        if is_covered(stream, service.consume):
            yield from (AclRule(name, TOPIC, queue, "Write") for queue in stream.topic_names[1:])
        if is_covered(stream, service.repair) and stream.queues:
            yield from _of_stream(replace(stream, produce=(), consume=(), repair=(name,)), wide)


def _of_quix(service: ServiceRights, streams: Iterable[StreamEntry]) -> Iterator[AclRule]:
    """Quix Streams reads the settings of each topic that it reads or writes. Our clients need no such ACL."""
    named = (stream.name for stream in streams if service.name in {*stream.produce, *stream.consume})
    for topic in (*service.produce, *service.consume, *named):
        yield _on_name_or_prefix(service.name, TOPIC, topic, "DescribeConfigs")


def _on_name_or_prefix(service: str, kind: str, resource: str, operation: str) -> AclRule:
    pattern = PREFIXED if resource.endswith("*") else LITERAL
    return AclRule(service, kind, resource.removesuffix("*"), operation, pattern)


def _of_stream(stream: StreamEntry, wide: Collection[str]) -> Iterator[AclRule]:
    """The rights that a stream gives to services."""
    queues = stream.topic_names[1:]
    for service in stream.produce:
        yield AclRule(service, TOPIC, stream.name, "Write")
        yield from _of_producer(service, wide)
    for service in stream.consume:
        yield AclRule(service, TOPIC, stream.name, "Read")
        # a consumer writes dead letters
        yield from (AclRule(service, TOPIC, queue, "Write") for queue in queues)
    for service in stream.repair:
        yield AclRule(service, TOPIC, stream.name, "Write")
        # a replayed message may fail again and return to the queues
        yield from (AclRule(service, TOPIC, queue, right) for queue in queues for right in ("Read", "Write"))
        yield from _on_own_names(service, TRANSACTION, "Write")
    for service in {*stream.consume, *stream.repair}:
        yield from _on_own_names(service, GROUP, "Read")


def _of_producer(service: str, wide: Collection[str]) -> Iterator[AclRule]:
    """A producer's rights on transactional ids."""
    if service in wide:
        yield AclRule(service, TRANSACTION, service, "Write", PREFIXED)
    else:
        yield from _on_own_names(service, TRANSACTION, "Write")


def _on_own_names(service: str, kind: str, operation: str) -> Iterator[AclRule]:
    """Names that belong to a service: its own name, or that name followed by a dash and anything."""
    yield AclRule(service, kind, service, operation)
    yield AclRule(service, kind, f"{service}-", operation, PREFIXED)
