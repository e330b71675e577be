"""Chooses the point of a continuous backup that a restore reads, and says what that point lacks."""

from collections.abc import Collection, Iterable, Iterator, Mapping
from dataclasses import replace
from datetime import timedelta
from functools import partial
from typing import Any

from messaging.admin import formats
from messaging.backup.restore.source import Chunk, SavedLog, Source
from messaging.backup.store import DamagedError, Gap, Notes, Piece, Point, Span, Store, holes, restores
from messaging.backup.store.layout import topic_id
from messaging.conventions.naming import DEVICES_TOPIC
from messaging.errors import MessagingError
from messaging.kafka.model import PartitionId

_LATE_MS = 1000
"""How much older than its point a partition or the schemas may be without a warning."""


def choose(store: Store, moment: int | None, chosen: Collection[str]) -> Point:
    """Return the last point up to `moment`, or else the newest complete one, unless Kafka lost messages."""
    point = store.point_at(moment)
    if moment is None:
        point = _newest_complete(store, point, chosen)
    saved = {span.topic for span in point.spans}
    faults = [
        hint for topic in sorted({*chosen} - saved) for hint in _deleted_topic_hints(store, point, topic)
    ]
    lost = [gap for gap in point.gaps if _is_lost(gap, point) and (not chosen or gap.topic in chosen)]
    if lost and moment is None:
        faults += [*map(str, lost), f"To restore without these messages, use --at @{formats.iso(point.time)}"]
    if faults:
        raise MessagingError("\n".join(faults))
    return point


def _newest_complete(store: Store, newest: Point, chosen: Collection[str]) -> Point:
    if point := restores.newest_complete(store, newest, chosen):
        return point
    topics = restores.lacking(newest, restores.listed_in(newest))
    raise MessagingError(
        f"the backup store {store.location} has no complete restore point. The newest, "
        f"{restores.explain(newest, topics)}. Use the backup that this restore was reading. To restore what "
        f"this restore point has anyway, use --at @{formats.iso(newest.time)}"
    )


def passed_over(store: Store, point: Point) -> str:
    """Say why the default point is not the newest, and how to get the later messages; empty if it is."""
    newest = store.newest()
    topics = restores.lacking(newest, restores.listed_in(newest)) if newest else []
    if not (newest and topics) or newest.number == point.number:
        return ""
    saved = {span.topic for span in newest.spans}
    excluded = "".join(f" --exclude {topic}" for topic in topics if topic in saved)
    return (
        f"this is the newest complete restore point. The later {restores.explain(newest, topics)}. "
        "For the newer messages of the other topics, restore those first: "
        f"--at @{formats.iso(newest.time)}{excluded}"
    )


def distance(store: Store, point: Point, moment: int) -> str:
    """Say how long before the asked `moment` a point is, and which point has the messages in between."""
    if moment - point.time <= _LATE_MS:
        return ""
    early = timedelta(seconds=(moment - point.time) // 1000)
    text = (
        f"this restore point is {early} before the time that you gave, and may lack the messages in between"
    )
    later = next(store.readable([number for number in store.numbers() if number > point.number]), None)
    if later is None:
        return f"{text}. There is no later restore point"
    return f"{text}. The next restore point is --at @{formats.iso(later.time)}"


def source(
    store: Store,
    point: Point,
    chosen: Collection[str] = (),
    *,
    skips_damaged: bool = False,
    starts: Mapping[PartitionId, int] | None = None,
) -> Source:
    """Return the content of a point. For the `chosen` topics, it also warns if they were created again.

    The partitions in `starts` begin at these offsets, and their earlier pieces are never read.
    """
    starts = starts or {}
    spans = {(span.topic, span.partition): span for span in point.spans}
    newest = next(store.readable(store.numbers(point.number)[::-1]), point)
    later = _last_with_devices(store, point, newest)
    device_spans = [span for span in later.spans if span.topic == DEVICES_TOPIC]
    spans |= {(span.topic, span.partition): span for span in device_spans}
    spans |= {partition: replace(spans[partition], start=start) for partition, start in starts.items()}
    ids = {span.topic_id for span in point.spans}

    spoiled = restores.lacking(point, restores.listed_in(newest))
    unfinished = [topic for topic in spoiled if not chosen or topic in chosen]

    searched = [span for span in spans.values() if skips_damaged and (not chosen or span.topic in chosen)]

    def document(kind: str) -> Any:
        return store.document(point.documents[kind]) if kind in point.documents else []

    topics = [*document("topics")]
    if device_spans and all(topic["name"] != DEVICES_TOPIC for topic in topics):
        later_topics = store.document(later.documents["topics"])
        topics += [topic for topic in later_topics if topic["name"] == DEVICES_TOPIC]

    return Source(
        cluster_id=point.cluster_id,
        made_at=point.time,
        moment=point.time,
        topic_ids={span.topic: span.topic_id for span in spans.values() if span.topic_id != topic_id(None)},
        level=point.notes.get(Notes.REGISTRY, {}).get("compatibility"),
        topics=topics,
        quotas=document("quotas"),
        subjects=document("schemas"),
        deleted=document("deleted"),
        groups=point.offsets,
        share_groups=point.share_groups,
        replays=point.replays,
        partitions=list(spans),
        starts=starts,
        log=lambda partition: _log(store, spans[partition], skips_damaged=skips_damaged),
        replaced={
            span.topic for _, span in point.former_spans if span.topic_id not in ids and span.end > span.start
        },
        warnings=[
            *([("", restores.explain(point, unfinished))] if unfinished else []),
            *_lacks(point),
            *holes.warnings(store, point, searched),
            *((topic, hint) for topic in chosen for hint in _deleted_topic_hints(store, point, topic)),
        ],
    )


def _last_with_devices(store: Store, point: Point, newest: Point) -> Point:
    """Return the last point that continues this one's list of devices.

    That list never goes back in time: revoked devices would get in again, and later ones would not.
    """

    def list_in(candidate: Point) -> str:
        return next((span.folder for span in candidate.spans if span.topic == DEVICES_TOPIC), "")

    folder = list_in(point)
    if folder in {"", list_in(newest)}:
        return newest
    return store.last_where(lambda later: list_in(later) == folder, store.numbers(point.number)) or point


def _log(store: Store, span: Span, *, skips_damaged: bool = False) -> SavedLog:
    pieces, damaged = store.intact_pieces(span) if skips_damaged else (store.pieces(span), [])
    return SavedLog(span.start, span.end, chunks_of(store, pieces), damaged)


def chunks_of(store: Store, pieces: Iterable[Piece]) -> Iterator[Chunk]:
    """Return a store's pieces as chunks, which are read only when they are needed."""
    return (
        Chunk(
            first=piece.first,
            next=piece.next,
            size=piece.size,
            count=piece.records,
            latest=piece.latest,
            read=partial(store.read, piece),
        )
        for piece in pieces
    )


def _lacks(point: Point) -> Iterator[tuple[str, str]]:
    """Yield a topic and a warning for everything that existed at the point's time but is not in it."""
    spans = {(span.topic, span.partition): span for span in point.spans}
    if spans and all(span.start == span.end for span in point.spans):
        yield (
            "",
            (
                "the restore point has no messages. "
                "If its platform was waiting for a restore, use the earlier backup"
            ),
        )
    for gap in point.gaps:
        span = spans.get((gap.topic, gap.partition))
        if span and gap.point >= span.since and gap.next > span.start:
            yield gap.topic, str(gap)
    for span in point.spans:
        if span.complete_at < point.time - _LATE_MS:
            extent = f"only up to {formats.iso(span.complete_at)}" if span.complete_at else "only in part"
            yield span.topic, f"{span.topic}-{span.partition} is saved {extent}: the backup was behind"
    if point.offsets and (at := point.notes.get(Notes.GROUPS_AT)) is not None:
        since = f"where they were at {formats.iso(at)}" if at else "at their first message"
        yield (
            "",
            f"groups continue {since}, so that they rewrite the results that lagging partitions lack",
        )
    if point.notes.get(Notes.LACKS_SCHEMAS):
        yield "", "the restore point has no schemas: the registry had not answered the backup yet"
    elif 0 < point.schemas_at < point.time - _LATE_MS:
        yield (
            "",
            (
                f"the schemas are those of {formats.iso(point.schemas_at)}: "
                "later ones are not in this restore point"
            ),
        )


def _is_lost(gap: Gap, point: Point) -> bool:
    """Return whether earlier points have the offsets of a gap: Kafka has lost them after they were saved."""
    return any(
        (last, span.topic, span.partition) == (gap.point - 1, gap.topic, gap.partition)
        and (span.start, span.end) == (gap.first, gap.next)
        for last, span in point.former_spans
    )


def _deleted_topic_hints(store: Store, point: Point, topic: str) -> Iterator[str]:
    """Yield the option that restores a deleted topic of this name, if an earlier point still has it."""
    ids = {span.topic_id for span in point.spans if span.topic == topic}
    former = {
        last: span.topic_id
        for last, span in point.former_spans
        if span.topic == topic and span.topic_id not in ids
    }
    seen = set()
    options = []
    for last in store.readable(sorted(former, reverse=True)):
        if former[last.number] not in seen and not (ids and _was_restored(store, topic, last, point)):
            options.append(f"--at @{formats.iso(last.time)}")
        seen.add(former[last.number])
    if options:
        what = "deleted and created again" if ids else "deleted"
        earlier = f"\nIt was deleted before, too; for what it had then: {' or '.join(options[1:])}"
        text = f"{topic} was {what} before this restore point. For its old messages, use {options[0]}"
        yield text + (earlier if options[1:] else "")


def _was_restored(store: Store, topic: str, earlier: Point, point: Point) -> bool:
    """Return whether each partition has its last old message where a complete restore puts it."""
    spans = {span.partition: span for span in point.spans if span.topic == topic}

    def has_messages_of(span: Span) -> bool:
        old = _log(store, span)
        if not old.total:
            return True
        if span.partition not in spans:
            return False
        new = _log(store, spans[span.partition])
        return new.total >= old.total and _message(new, old.total) == _message(old, old.total)

    try:
        return all(has_messages_of(span) for span in earlier.spans if span.topic == topic)
    except DamagedError:
        return False


def _message(log: SavedLog, count: int) -> list[tuple[Any, Any, Any]]:
    """Return time, key and value of the last of a log's first `count` records."""
    end = log.offset_after(count)
    batch = log.last_batch(end)
    records = batch.records() if batch else ()
    return [(record.timestamp, record.key, record.value) for record in records if record.offset < end][-1:]
