"""Writes the backup of slow producers, with one message a batch, faster than a platform could."""

import random
import time

from messaging.backup.store import Point, Span
from tests.support.stores import MINUTE, batch

TOPIC = "readings"
HOUR = 60 * MINUTE
VALUE_BYTES = 80
"""With its batch's header, such a message takes 150 bytes."""
_PIECE = 50_000


def write(store, hours, each, *, partitions=6, replicas=1, groups=None):
    """Adds a point an hour, with `each` more messages in every partition. Returns the last point."""
    began = int(time.time() * 1000) - (hours + 2) * HOUR
    noise = random.Random(0)  # noqa: S311
    # The checksum does not cover the offset, so all pieces can have the same messages.
    tails = [batch(0, [noise.randbytes(VALUE_BYTES)], began + 6 * at)[8:] for at in range(min(each, _PIECE))]
    config = {"retention.ms": str(30 * 24 * HOUR), "cleanup.policy": "delete"}
    topics = [{"name": TOPIC, "partitions": partitions, "replicas": replicas, "config": config}]
    point = None
    for hour in range(1, hours + 1):
        now = began + hour * HOUR
        end = hour * each
        spans = [Span(TOPIC, number, "", 1, 0, end, complete_at=now) for number in range(partitions)]
        for first in range(end - each, end, _PIECE):
            part = tails[: end - first]
            data = b"".join(offset.to_bytes(8, "big") + tail for offset, tail in enumerate(part, first))
            for span in spans:
                store.add_piece(span.folder, first, first + len(part), len(part), data)
        documents = {"topics": store.add_document(topics, point)}
        point = store.add_point(Point(hour, now, spans, groups or {}, documents=documents), point)
    return point
