"""The requests for client quotas, for which confluent-kafka has no API."""

from collections.abc import Iterable, Mapping
from typing import NamedTuple

from messaging.kafka.protocol import Node, Reply
from messaging.kafka.raw import call, reply

EXACT, DEFAULT, ANY_NAMED = 0, 1, 2
"""Which names of a type of entity are asked for."""
HIDDEN = (31, 35)
"""Kafka's errors for a client without rights to the cluster, and for a request that it does not serve."""


class Quota(NamedTuple):
    """The limits of a user, a client or both."""

    entity: dict[str, str | None]
    """Names by type, such as ``user``; None for the default."""
    limits: dict[str, float]


def describe(
    node: Node, only: tuple[str, int, str | None] | None = None, *, version: int = 0
) -> Reply[list[Quota]]:
    """Return all quotas, or `only` those of one entity: its type, which names, and the exact name."""
    fields = {"components": [only] if only else [], "strict": bool(only)}
    answer = call(node, "DescribeClientQuotas", **fields, version=version)
    quotas = [
        Quota(
            {part.entity_type: part.entity_name for part in entry.entity},
            {limit.key: limit.value for limit in entry.values},
        )
        for entry in answer.entries or ()
    ]
    return reply(answer, quotas)


def alter(
    node: Node,
    changes: Iterable[tuple[Mapping[str, str | None], Mapping[str, float | None]]],
    *,
    version: int = 0,
) -> Reply[None]:
    """Set limits of entities, and remove those with None; others stay. Return the first refusal, if any."""
    entries = [
        (list(entity.items()), [(key, limit or 0.0, limit is None) for key, limit in limits.items()])
        for entity, limits in changes
    ]
    answer = call(node, "AlterClientQuotas", entries=entries, validate_only=False, version=version)
    return next((reply(entry, None) for entry in answer.entries if entry.error_code), Reply(None))
