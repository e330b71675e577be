"""Detects whether another cluster wrote a store. Pure.

A platform that was made anew without a recovery has its old cluster id. But topic ids are
random: one that is still there proves that it is the same cluster.
"""

from typing import Any

from messaging.backup.store import Point
from messaging.backup.store.layout import topic_id
from messaging.kafka.model import Metadata

INTERNAL_IDS = "internalTopicIds"


def notes(layout: Metadata) -> dict[str, Any]:
    """Return the ids of internal topics, for a point's notes. They stay if all other topics are deleted."""
    internal = [topic_id(layout.ids[name]) for name, topic in layout.topics.items() if topic.internal]
    return {INTERNAL_IDS: sorted(internal)}


def is_foreign(point: Point, layout: Metadata) -> bool:
    """Return whether the point is of another cluster."""
    known = {span.topic_id for span in point.spans} | {*point.notes.get(INTERNAL_IDS, ())}
    if point.cluster_id != layout.cluster_id:
        return True
    return bool(known) and known.isdisjoint(map(topic_id, layout.ids.values()))
