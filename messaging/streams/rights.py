"""The rights of a platform's users, derived from the streams that each service uses. Pure.

Kafka allows nothing by default, so these rules are all that exist. Rights to read or write include
describing.
"""

from collections import Counter
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field, replace

from messaging.errors import MessagingError
from messaging.streams.model import Stream

TOPIC, GROUP, TRANSACTION, CLUSTER = "Topic", "Group", "TransactionalID", "Cluster"
LITERAL, PREFIXED = "Literal", "Prefixed"


@dataclass(frozen=True, slots=True, order=True)
class Rule:
    """One permission, in the terms of Kafka's provider."""

    user: str
    kind: str
    name: str
    operation: str
    pattern: str = LITERAL
    has_twin: bool = field(default=False, compare=False)
    """Whether another topic's name differs from this one's only in case."""

    @property
    def words(self) -> str:
        """Its logical name in the stack."""
        behind = "*" if self.pattern == PREFIXED else ""
        name = self.name if self.kind == TOPIC else self.name.lower()
        return f"{self.user}-{self.operation}-{self.kind}-".lower() + name + behind

    @property
    def former_words(self) -> str:
        """Its logical name in older stacks, all in lower case; empty if that is the same or taken."""
        return "" if self.has_twin or self.words == self.words.lower() else self.words.lower()


def users(streams: Iterable[Stream], names: Mapping[str, str], more: Iterable[str] = ()) -> dict[str, str]:
    """The service whose rights each user has: every service is a user, and ``names`` adds more.

    ``more`` are services that no stream names.
    """
    services = {name for stream in streams for name in (*stream.produce, *stream.consume, *stream.repair)}
    services.update(more)
    if unknown := [f"{user} (as {service})" for user, service in names.items() if service not in services]:
        named = ", ".join(sorted(services)) or "schemas/streams.yaml names nobody, in `access`"
        raise MessagingError(
            f"messaging:security.users has users that may do nothing: {', '.join(unknown)}. Say in `as` "
            f"whose rights each has: {named}"
        )
    return {name: name for name in sorted(services)} | dict(names)


def rules(streams: Iterable[Stream], users: Mapping[str, str]) -> tuple[Rule, ...]:
    """All rules, sorted; ``users`` has the service of each user."""
    allowed = {rule for stream in streams for rule in _of(stream)}
    spellings = Counter(name.lower() for name in {rule.name for rule in allowed if rule.kind == TOPIC})
    return tuple(
        sorted(
            replace(rule, user=user, has_twin=spellings[rule.name.lower()] > 1)
            for user, service in users.items()
            for rule in allowed
            if rule.user == service
        )
    )


def _of(stream: Stream) -> Iterator[Rule]:
    """The rights that a stream gives to services."""
    queues = stream.topic_names[1:]
    for service in stream.produce:
        yield Rule(service, TOPIC, stream.name, "Write")
        yield Rule(service, TRANSACTION, service, "Write", PREFIXED)
    for service in stream.consume:
        yield Rule(service, TOPIC, stream.name, "Read")
        # a consumer writes dead letters
        yield from (Rule(service, TOPIC, queue, "Write") for queue in queues)
    for service in stream.repair:
        yield Rule(service, TOPIC, stream.name, "Write")
        # a replayed message may fail again and return to the queues
        yield from (Rule(service, TOPIC, queue, right) for queue in queues for right in ("Read", "Write"))
        yield from _own(service, TRANSACTION, "Write")
    for service in {*stream.consume, *stream.repair}:
        yield from _own(service, GROUP, "Read")


def _own(service: str, kind: str, operation: str) -> Iterator[Rule]:
    """Names that belong to a service: its own name, or that name followed by a dash and anything."""
    yield Rule(service, kind, service, operation)
    yield Rule(service, kind, f"{service}-", operation, PREFIXED)
