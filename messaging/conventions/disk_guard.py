"""The quotas with which the disk guard holds producers back. Pure.

Kafka has no switch that makes producers wait. Denied ACLs and size limits make them fail, and only quotas
leave consumers alone. The guard uses quotas that no stack can declare, and knows its own by their rate. So it
keeps no state, and never changes a quota that somebody else has set.
"""

from collections.abc import Mapping
from typing import NamedTuple

PRODUCE_RATE = "producer_byte_rate"
HELD_RATE = 4093.0
"""Bytes a second for each producer and broker while producers are held back: an odd number near 4 KiB.

Kafka takes a request, and then ignores the connection for its size divided by this rate. Java's producer
waits that long even if the quota is removed: with a lower rate, it would be slow to come back.
"""
COUNTING_RATE = 1e15
"""Limits nobody. But Kafka measures the bytes of each client only while some quota exists."""
CLIENT_ID = "messaging-disk-guard"


class Entity(NamedTuple):
    """Whom a quota limits. None is the default; a part that the quota lacks is empty."""

    user: str | None = ""
    client_id: str | None = ""

    @classmethod
    def of(cls, parts: Mapping[str, str | None]) -> "Entity":
        """Returns the entity that Kafka gives as names by type."""
        return cls(parts.get("user", ""), parts.get("client-id", ""))

    def parts(self) -> list[tuple[str, str | None]]:
        """Returns the types and names, as Kafka takes them."""
        return [part for part in (("user", self.user), ("client-id", self.client_id)) if part[1] != ""]


EVERYBODY = Entity(None, None)


def is_hold(entity: Entity, rate: float | None) -> bool:
    """Returns whether a quota is one with which the guard holds producers back."""
    return rate == HELD_RATE and entity.user != "" and entity.client_id is None


def is_guards(entity: Entity, rate: float | None) -> bool:
    """Returns whether the guard has set this limit for producers."""
    return is_hold(entity, rate) or rate == COUNTING_RATE


def changes(
    rates: Mapping[Entity, float], *, holds: bool, counted: Entity | None
) -> dict[Entity, float | None]:
    """Returns the rates to set, and None for those to remove. ``rates`` are the cluster's present ones.

    A quota for a user and the default client id takes precedence over one for that user, and one for
    :data:`EVERYBODY` over those for client ids. Both also give each producer a new measurement: with its
    former one, a producer that was fast would be ignored for days.
    """
    wanted = {counted: COUNTING_RATE} if counted else {}
    if holds:
        users = (entity.user for entity in rates if entity.user and entity.client_id == "")
        wanted |= dict.fromkeys((EVERYBODY, *(Entity(user, None) for user in users)), HELD_RATE)
    own = (entity for entity, rate in rates.items() if is_guards(entity, rate))
    removed: dict[Entity, float | None] = {entity: None for entity in own if entity not in wanted}
    return removed | {entity: rate for entity, rate in wanted.items() if entity not in rates}
