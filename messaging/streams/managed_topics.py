"""Finds the reasons why a service may not manage the topics with a prefix. Pure.

The service can delete every topic with that prefix. Teams need no rule here: a team's name never begins with
a service's name.
"""

from collections.abc import Collection, Iterable, Iterator

from messaging.streams.model import ServiceRights, StreamEntry
from messaging.streams.rights import QUIX_PREFIX, covers
from messaging.texts.text import short_list

_NEW_ID = (
    "Offsets and state do not follow a new application.id: "
    "`messaging group reset-offsets NEW --to-group OLD --execute` copies the offsets"
)
_OWN_ACLS = (
    "For topics that must keep their names, give the rights with your own kafka.Acl resources or with "
    "`messaging tool kafka-acls`"
)
_WORDS = ("app", "streams", "internal", *(f"app{number}" for number in range(2, 10)))


def name_advice(*, manages: bool) -> str:
    """What to add to the refusal of a service's name."""
    rule = ". A name has up to 63 of a-z, 0-9 and -, and begins with a letter"
    if not manages:
        return rule
    return (
        f"{rule}. In Kafka Streams, set application.id to that name, or begin it with the name and a dash. "
        f"{_NEW_ID}. {_OWN_ACLS}"
    )


def underscore_advice(prefixes: object) -> str:
    """What to add to the refusal of a prefix, or a list of them, if one looks like an internal topic's."""
    given = prefixes if isinstance(prefixes, list) else [prefixes]
    is_internal = any(isinstance(prefix, str) and prefix.startswith("_") for prefix in given)
    return f". {_OWN_ACLS}" if is_internal else ""


def prefix_faults(
    service: ServiceRights, streams: Iterable[StreamEntry], services: Collection[ServiceRights]
) -> Iterator[str]:
    """Yields one problem for each unusable prefix in ``manage``. ``services`` may include the service."""
    own = f"{service.name}-"
    topics = [topic for stream in streams for topic in stream.topic_names]
    others = [other for other in services if other.name != service.name]
    for prefix in service.manage:
        if prefix.startswith(("changelog__", "repartition__")):
            yield from _quix_faults(prefix, service, topics, others)
            continue
        if not prefix.startswith(own):
            problem = f"has {prefix}. A prefix must begin with the service's name and a dash"
        elif reasons := [*_declared(prefix, topics), *_of_others(prefix, own, others)]:
            problem = (
                f"has {prefix}, so {service.name} could delete {' and '.join(sorted(set(reasons)))}. Use a "
                "prefix that only its own topics have"
            )
        else:
            continue
        yield f"{problem}{_suggestion(own, topics, others)}. {_NEW_ID}. {_OWN_ACLS}"


def _quix_faults(
    prefix: str, service: ServiceRights, topics: Iterable[str], others: Collection[ServiceRights]
) -> Iterator[str]:
    """The problem of a prefix for Quix Streams, which names its topics after its consumer group."""
    match = QUIX_PREFIX.fullmatch(prefix)
    if not match or not any(covers(own, match["group"]) for own in (*_own_names(service), *service.groups)):
        kind = prefix.partition("__")[0]
        yield (
            f"has {prefix}. For Quix Streams it must be {kind}__GROUP--*, with one of the service's consumer "
            f"groups: {service.name}, {service.name}-…, or one of its `groups`"
        )
        return
    group = match["group"]
    is_named_after_it = any(covers(own, group) for own in _own_names(service))
    reasons = set(_declared(prefix, topics))
    for other in others:
        # The longer name wins: the group billing-eu belongs to billing-eu, not to billing.
        is_shorter = is_named_after_it and service.name.startswith(f"{other.name}-")
        for pattern in (*(() if is_shorter else _own_names(other)), *other.groups):
            if covers(pattern, group) or _overlap(pattern, f"{group}--*"):
                reasons.add(f"the state of the service {other.name}")
        reasons |= {
            f"topics of the service {other.name} ({pattern})"
            for pattern in other.produce
            if _overlap(pattern, prefix)
        }
    if reasons:
        yield (
            f"has {prefix}, so {service.name} could delete {' and '.join(sorted(reasons))}. Use a consumer "
            f"group that only {service.name} has. {_OWN_ACLS}"
        )


def _own_names(service: ServiceRights) -> tuple[str, str]:
    return service.name, f"{service.name}-*"


def _overlap(pattern: str, prefix: str) -> bool:
    return covers(pattern, prefix) or covers(prefix, pattern)


def _suggestion(own: str, topics: Collection[str], others: Collection[ServiceRights]) -> str:
    """Names a prefix that would be accepted."""
    for prefix in (f"{own}*", *(f"{own}{word}-*" for word in _WORDS)):
        if not any((*_declared(prefix, topics), *_of_others(prefix, own, others))):
            return f", such as {prefix} with application.id={prefix.removesuffix('-*')}"
    return ". Choose another name for the service"


def _declared(prefix: str, topics: Iterable[str]) -> Iterator[str]:
    if covered := [topic for topic in topics if covers(prefix, topic)]:
        yield f"declared topics ({short_list(covered)})"


def _of_others(prefix: str, own: str, others: Iterable[ServiceRights]) -> Iterator[str]:
    for other in others:
        # The longer name wins: billing-eu-* belongs to billing-eu, not to billing.
        named = [f"{other.name}-*"] if other.name.startswith(own) else []
        for pattern in (*named, *other.produce):
            if _overlap(pattern, prefix):
                yield f"topics of the service {other.name} ({pattern})"
