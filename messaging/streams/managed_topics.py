"""Finds the reasons why a service may not manage the topics with a prefix. Pure.

The service can delete every topic with that prefix. Teams need no rule here: a team's name never begins with
a service's name.
"""

from collections.abc import Collection, Iterable, Iterator

from messaging.streams.model import ServiceRights, StreamEntry
from messaging.texts.text import short_list


def prefix_faults(
    service: ServiceRights, streams: Iterable[StreamEntry], services: Collection[ServiceRights]
) -> Iterator[str]:
    """Yields one problem for each unusable prefix in ``manage``. ``services`` may include the service."""
    own = f"{service.name}-"
    topics = [topic for stream in streams for topic in stream.topic_names]
    others = [other for other in services if other.name != service.name]
    for prefix in service.manage:
        if not prefix.startswith(own):
            yield f"has {prefix}. A prefix must begin with the service's name and a dash, such as {own}*"
        elif reasons := [*_declared(prefix, topics), *_of_others(prefix, own, others)]:
            yield (
                f"has {prefix}, so {service.name} could delete {' and '.join(sorted(set(reasons)))}. Use a "
                f"prefix that only its own topics have, such as {own}app-* with application.id={own}app, or "
                "choose another name"
            )


def _declared(prefix: str, topics: Iterable[str]) -> Iterator[str]:
    if covered := [topic for topic in topics if topic.startswith(prefix.removesuffix("*"))]:
        yield f"declared topics ({short_list(covered)})"


def _of_others(prefix: str, own: str, others: Iterable[ServiceRights]) -> Iterator[str]:
    for other in others:
        # The longer name wins: billing-eu-* belongs to billing-eu, not to billing.
        named = [f"{other.name}-*"] if other.name.startswith(own) else []
        for theirs in (*named, *other.produce):
            if prefix.startswith(theirs.removesuffix("*")) or theirs.startswith(prefix.removesuffix("*")):
                yield f"topics of the service {other.name} ({theirs})"
