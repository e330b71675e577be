"""Chooses the point of a continuous backup that a restore reads, and says what that point lacks."""

from collections.abc import Collection, Iterator, Mapping
from functools import partial
from typing import Any

from messaging.admin import formats
from messaging.admin.model import PartitionId
from messaging.errors import MessagingError
from messaging.operations.backup.source import Chunk, SavedLog, Source
from messaging.operations.backup.store import Point, Store

_LATE_MS = 1000
"""How much older than its point a partition or the schemas may be without a warning."""


def choose(
    store: Store, moment: int | None, chosen: Collection[str], interrupted: Mapping[PartitionId, int | None]
) -> Point:
    """Return the last point up to a moment; without one, that of an interrupted restore or the newest."""
    begun = {at for (topic, _), at in interrupted.items() if at and (not chosen or topic in chosen)}
    point = store.point_at(max(begun, default=None) if moment is None else moment)
    saved = {span.topic for span in point.spans}
    if deleted := [hint for topic in sorted({*chosen} - saved) for hint in _earlier(store, point, topic)]:
        raise MessagingError("\n".join(deleted))
    return point


def source(store: Store, point: Point, chosen: Collection[str] = ()) -> Source:
    """Return the content of a point. For the `chosen` topics, it also warns if they were created again."""
    spans = {(span.topic, span.partition): span for span in point.spans}

    def document(kind: str) -> Any:
        return store.document(point.documents[kind]) if kind in point.documents else []

    def log(partition: PartitionId) -> SavedLog:
        span = spans[partition]
        chunks = (
            Chunk(
                first=piece.first,
                next=piece.next,
                size=piece.size,
                count=piece.records,
                latest=piece.latest,
                read=partial(store.read, piece),
            )
            for piece in store.pieces(span)
        )
        return SavedLog(span.start, span.end, chunks)

    return Source(
        cluster_id=point.cluster_id,
        moment=point.time,
        topics=document("topics"),
        quotas=document("quotas"),
        subjects=document("schemas"),
        deleted=document("deleted"),
        groups=point.groups,
        replays=point.replays,
        partitions=list(spans),
        log=log,
        warnings=[
            *_lacks(point),
            *((topic, hint) for topic in chosen for hint in _earlier(store, point, topic)),
        ],
    )


def _lacks(point: Point) -> Iterator[tuple[str, str]]:
    """Yield a topic and a sentence for all that the platform had at the point's time, and the point lacks."""
    spans = {(span.topic, span.partition): span for span in point.spans}
    for gap in point.gaps:
        span = spans.get((gap.topic, gap.partition))
        if span and gap.point >= span.since and gap.next > span.start:
            yield gap.topic, str(gap)
    for span in point.spans:
        if span.complete_at < point.time - _LATE_MS:
            extent = f"only up to {formats.iso(span.complete_at)}" if span.complete_at else "only in part"
            yield span.topic, f"{span.topic}-{span.partition} is saved {extent}: the backup was behind"
    if point.notes.get("lacksSchemas"):
        yield "", "the point has no schemas: the registry had not answered the backup yet"
    elif 0 < point.schemas_at < point.time - _LATE_MS:
        yield (
            "",
            f"the schemas are those of {formats.iso(point.schemas_at)}: later ones are not in this point",
        )


def _earlier(store: Store, point: Point, topic: str) -> Iterator[str]:
    """Yield how to get a topic of this name that was deleted before the point, if the store still has it."""
    ids = {span.topic_id for span in point.spans if span.topic == topic}
    numbers = {last for last, span in point.former_spans if span.topic == topic and span.topic_id not in ids}
    if last := next(store.readable(sorted(numbers, reverse=True)), None):
        what = "deleted and created again" if ids else "deleted"
        option = f"--at @{formats.iso(last.time)}"
        yield f"{topic} was {what} before this point. For its old messages, use {option}"
