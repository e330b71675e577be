"""Finds the messages that a store got after one of its points, and saves them as an archive.

After a recovery from that point, only the old site has them. Offsets decide, not timestamps. All later points
count, so a message is found even if retention, compaction or a power cut has since taken it from Kafka.
"""

from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Sequence
from contextlib import closing
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any

from messaging.backup.archive import snapshot
from messaging.backup.archive.archive import RECORDS, ArchiveWriter
from messaging.backup.archive.records import MEMBER_BYTES
from messaging.backup.restore.points import chunks_of
from messaging.backup.restore.source import SavedLog
from messaging.backup.store import DamagedError, Notes, Piece, Point, Span, Store, layout
from messaging.errors import CommandError
from messaging.kafka.model import PartitionId

_OFFSET_BYTES = 8
"""A batch begins with its first offset, which its checksum does not cover."""


@dataclass(kw_only=True, slots=True)
class Stranded:
    """The messages after a point, up to the `newest` one."""

    newest: Point
    logs: dict[PartitionId, list[SavedLog]] = field(default_factory=dict)
    lacks: list[str] = field(default_factory=list)
    """A sentence for each reason why the old site may have more."""

    @property
    def counts(self) -> dict[str, int]:
        """The number of messages of each topic that has some."""
        counts: Counter[str] = Counter()
        for (topic, _), logs in sorted(self.logs.items()):
            counts[topic] += sum(log.total for log in logs)
        return dict(counts)


def find(store: Store, recovered: Point, newest: Point) -> Stranded:
    """Return what the points up to `newest` have beyond the `recovered` one, which may be deleted."""
    first = next(store.readable([recovered.number]), None)
    if first is None or first.time != recovered.time:
        first = next(store.readable(store.numbers()), newest)
    stranded = Stranded(newest=newest, lacks=[*_unsaved(recovered, newest)])
    known = {(span.topic, span.partition, span.topic_id): span for span in recovered.spans}
    for span in layout.needs(first, newest)[0].values():  # a partition's folders are in order of time
        name = f"{span.topic}-{span.partition}"
        start = span.start
        if before := known.get((span.topic, span.partition, span.topic_id)):
            if span.start > before.end:
                stranded.lacks.append(f"{name} lacks offsets {before.end} to {span.start - 1}")
            try:
                start = max(start, _shared_end(store, before, span))
            except DamagedError as error:
                start = max(start, before.end)
                stranded.lacks.append(f"{name} may have new messages before offset {start}, too: {error}")
        known[span.topic, span.partition, span.topic_id] = span
        if start < span.end:
            pieces, damaged = store.intact_pieces(replace(span, start=start))
            stranded.lacks += [f"{name}: offsets {low} to {high - 1} are damaged" for low, high in damaged]
            if (log := _log(store, pieces, start, span.end)).total:
                stranded.logs.setdefault((span.topic, span.partition), []).append(log)
    return stranded


def save(store: Store, stranded: Stranded, file: Path) -> None:
    """Write an archive with the messages, their topics and the old site's schemas, but no groups."""
    newest = stranded.newest
    topics = _topics(store, stranded)
    try:
        file.with_name(f"{file.name}.partial").unlink(missing_ok=True)  # it may be of an earlier point
        with closing(ArchiveWriter(file)) as writer:
            partitions = [
                (topic["name"], number) for topic in topics for number in range(topic["partitions"])
            ]
            ranges = [[*key, 0, _copy(writer, key, stranded.logs.get(key, ()))] for key in partitions]
            asked = {"clusterId": newest.cluster_id, "chosen": [*stranded.counts], "records": True}
            about = {"format": snapshot.FORMAT, "madeAt": newest.time, "asked": asked, "partitions": ranges}
            writer.add(snapshot.PLATFORM, about)
            writer.add(snapshot.TOPICS, topics)
            writer.add(snapshot.GROUPS, {})
            writer.add(snapshot.SHARE_GROUPS, {})
            writer.add(snapshot.QUOTAS, [])
            for member, kind in ((snapshot.SCHEMAS, "schemas"), (snapshot.DELETED, "deleted")):
                writer.add(member, store.document(newest.documents[kind]) if kind in newest.documents else [])
            writer.complete()
    except OSError as error:
        raise CommandError(f"{file} cannot be written: {error.strerror or error}") from None


def _unsaved(recovered: Point, newest: Point) -> Iterator[str]:
    """Yield what the old site's service could not save."""
    kept = {(span.topic, span.partition, span.start, span.end) for _, span in newest.former_spans}
    for gap in newest.gaps:
        if gap.time > recovered.time and (gap.topic, gap.partition, gap.first, gap.next) not in kept:
            yield str(gap)
    for span in newest.spans:
        if span.complete_at < newest.time:
            yield (
                f"{span.topic}-{span.partition} is saved only before offset {span.end}: it had no leader, "
                "or an open transaction"
            )
    if newest.notes.get(Notes.LACKS_SCHEMAS):
        yield "the newest restore point has no schemas"


def _shared_end(store: Store, before: Span, span: Span) -> int:
    """Return the offset after the last message that two copies of a partition share.

    Brokers that lost the end of a log, as in a power cut, have given its offsets to other messages.
    """
    if before.folder == span.folder:
        return before.end
    start = max(before.start, span.start)
    for piece in reversed(store.pieces(replace(span, start=start, end=min(before.end, span.end)))):
        earlier = store.pieces(replace(before, start=piece.first, end=piece.next))
        old = _messages(_log(store, earlier, piece.first, piece.next))
        if shared := old & _messages(_log(store, [piece], piece.first, piece.next)):
            return max(offset for offset, *_ in shared) + 1
    return span.start


def _messages(log: SavedLog) -> set[tuple[int, int, bytes | None, bytes | None]]:
    records = (record for batch in log.batches() for record in batch.records())
    return {(record.offset, record.timestamp, record.key, record.value) for record in records}


def _log(store: Store, pieces: Iterable[Piece], start: int, end: int) -> SavedLog:
    return SavedLog(start, end, chunks_of(store, pieces))


def _topics(store: Store, stranded: Stranded) -> list[dict[str, Any]]:
    """Return the last description of each topic with messages, also of a deleted one."""
    newest = stranded.newest
    widths: dict[str, int] = defaultdict(int)
    for name, number in stranded.logs:
        widths[name] = max(widths[name], number + 1)
    deleted = widths.keys() - {span.topic for span in newest.spans}
    numbers = sorted({last for last, span in newest.former_spans if span.topic in deleted})
    described = {
        name: {"name": name, "partitions": 1, "replicas": 1, "config": {}} for name in sorted(widths)
    }
    for point in (*store.readable(numbers), newest):
        for topic in store.document(point.documents["topics"]):
            if (name := topic["name"]) in widths:
                described[name] = topic
                widths[name] = max(widths[name], topic["partitions"])
    return [topic | {"partitions": widths[name]} for name, topic in described.items()]


def _copy(writer: ArchiveWriter, partition: PartitionId, logs: Sequence[SavedLog]) -> int:
    """Write the logs as one, with offsets from 0 because theirs may overlap. Return its end."""
    folder = f"{RECORDS}/{partition[0]}/{partition[1]}"
    first = end = 0
    member = bytearray()
    for batch in (batch for log in logs for batch in log.batches()):
        if len(member) >= MEMBER_BYTES:
            writer.add(f"{folder}/{first}-{end}", bytes(member))
            member.clear()
            first = end
        member += end.to_bytes(_OFFSET_BYTES, "big") + batch.data[_OFFSET_BYTES:]
        end += batch.head.next_offset - batch.head.base_offset
    if member:
        writer.add(f"{folder}/{first}-{end}", bytes(member))
    return end
