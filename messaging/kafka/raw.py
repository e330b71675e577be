"""Builds kafka-python's requests by name, and reads its responses. Only for this package."""

from collections.abc import Iterable
from functools import cache
from typing import Any

from messaging.kafka.model import PartitionId
from messaging.kafka.protocol import Node, Reply, import_library


@cache
def classes(name: str) -> tuple[Any, Any]:
    """Return the classes of the request that kafka-python calls `name`, and of its response."""
    import_library()  # here, because many programs need none of it
    from kafka.protocol import admin, consumer, metadata, producer

    from messaging.kafka import group_messages

    known = vars(consumer) | vars(producer) | vars(admin) | vars(metadata) | vars(group_messages)
    return known[f"{name}Request"], known[f"{name}Response"]


def call(node: Node, name: str, *, version: int, **fields: Any) -> Any:
    """Send a request in `version` or an older one, and return the response."""
    request, response = classes(name)
    return node.ask(request(**fields, version=version), response)


def reply[Value](result: Any, value: Value) -> Reply[Value]:
    """Return a value with the error of a response, or of a part of one."""
    return Reply(value, result.error_code, getattr(result, "error_message", None))


def by_topic(parts: Iterable[tuple[PartitionId, Any]]) -> list[tuple[str, list[Any]]]:
    """Group the parts of a request by the topics of their partitions, in their order."""
    topics: dict[str, list[Any]] = {}
    for (topic, _), part in parts:
        topics.setdefault(topic, []).append(part)
    return list(topics.items())
