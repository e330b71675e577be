"""The requests that create, extend and delete topics."""

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from messaging.kafka.protocol import Node, Reply
from messaging.kafka.raw import call, reply

DEFAULT = -1
"""As a number of partitions or replicas: the brokers' default, or what the assignment has."""
UNKNOWN, EXISTS = 3, 36
"""Kafka's errors for a topic's name."""


class NewTopic(NamedTuple):
    """A topic to create."""

    settings: Mapping[str, str]
    partitions: int = DEFAULT
    replicas: int = DEFAULT
    assigned: Sequence[Sequence[int]] = ()
    """The brokers of each partition; Kafka chooses them if this is empty."""


def create(
    node: Node, topics: Mapping[str, NewTopic], *, timeout_ms: int, dry_run: bool = False
) -> dict[str, Reply[dict[str, str]]]:
    """Create topics; return the settings that each has or would have, as far as the cluster shows them."""
    entries = [
        (
            name,
            new.partitions,
            new.replicas,
            list(enumerate(map(list, new.assigned))),
            [*new.settings.items()],
        )
        for name, new in sorted(topics.items())
    ]
    answer = call(
        node, "CreateTopics", topics=entries, timeout_ms=timeout_ms, validate_only=dry_run, version=5
    )
    return {
        topic.name: reply(
            topic, {each.name: each.value for each in topic.configs or () if each.value is not None}
        )
        for topic in answer.topics
    }


def add_partitions(
    node: Node, topic: str, count: int, assigned: Sequence[Sequence[int]], *, timeout_ms: int, dry_run: bool
) -> Reply[None]:
    """Raise the number of partitions to `count`; `assigned` has the brokers of the new ones, or is empty."""
    topics = [(topic, count, [(list(ids),) for ids in assigned] or None)]
    fields = {"topics": topics, "timeout_ms": timeout_ms, "validate_only": dry_run}
    return reply(call(node, "CreatePartitions", **fields, version=3).results[0], None)


def delete(node: Node, topic: str, *, timeout_ms: int) -> Reply[None]:
    """Delete a topic."""
    answer = call(node, "DeleteTopics", topic_names=[topic], timeout_ms=timeout_ms, version=5)
    return reply(answer.responses[0], None)
