"""Finds messages that releases up to 0.11.8 left out of a store, because their base offset was wrong.

Such a hole looks like one of compaction or of a transaction. But the store has each topic's cleanup policy,
and an idempotent producer numbers its messages. It does not know what the policy was earlier, so a hole is a
warning, and no damage.
"""

from collections.abc import Iterable, Iterator

from messaging.backup.store import layout
from messaging.backup.store.errors import DamagedError
from messaging.backup.store.layout import Piece, Point, Span
from messaging.backup.store.store import Store
from messaging.kafka import batches

_TRANSACTIONAL = 0x10


def warnings(store: Store, point: Point, spans: Iterable[Span]) -> Iterator[tuple[str, str]]:
    """Yields a topic and a warning for each hole in those spans whose topics are not compacted."""
    try:
        topics = store.document(point.documents["topics"]) if "topics" in point.documents else ()
    except DamagedError:
        return
    uncompacted = {
        topic["name"]
        for topic in topics
        if (topic.get("inherited", {}) | topic.get("config", {})).get("cleanup.policy") == "delete"
    }
    for span in spans:
        if span.topic not in uncompacted or span.start >= span.end:
            continue
        for hole in _holes(store, span):
            yield (
                span.topic,
                (
                    f"{span.topic}-{span.partition} was saved without offsets {hole[0]} to {hole[-1]}. "
                    "Unless the topic was once compacted, a batch was damaged in Kafka: check that with "
                    f"`messaging repair --replica {span.topic}-{span.partition} --dry-run`"
                ),
            )


def _holes(store: Store, span: Span) -> Iterator[range]:
    """Yields the offsets that are missing where a producer's sequence numbers jump, too."""
    chain = layout.cover(store.stored(span.folder), span.start, span.end)[0]
    sequences: dict[tuple[int, int], tuple[int, int]] = {}
    """By producer: the sequence number and the offset after its last batch."""
    gaps: list[range] = []
    following = None
    for index, piece in enumerate(chain):
        is_near_gap = any(map(_has_gap, chain[max(0, index - 1) : index + 2]))
        data = _intact(store, piece) if is_near_gap else b""
        if not data:
            sequences, gaps, following = {}, [], None
        for batch in batches.split(data):
            head = batch.head
            if head.attributes & _TRANSACTIONAL:
                return
            if following is not None and max(following, span.start) < head.base_offset <= span.end:
                gaps.append(range(max(following, span.start), head.base_offset))
            following = head.next_offset
            producer = (head.producer_id, head.producer_epoch)
            due, since = sequences.get(producer, (head.base_sequence, following))
            if head.producer_id >= 0 and head.base_sequence > due:
                yield from (gap for gap in gaps if gap.start >= since)
                gaps = [gap for gap in gaps if gap.start < since]
            sequences[producer] = (head.base_sequence + head.last_offset_delta + 1, following)


def _has_gap(piece: Piece) -> bool:
    return 0 < piece.records < piece.next - piece.first


def _intact(store: Store, piece: Piece) -> bytes:
    """Returns a piece's batches; nothing if it is damaged, which other checks report."""
    try:
        return store.read(piece)
    except DamagedError:
        return b""
