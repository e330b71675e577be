"""Generated histories in a real store: a writer, and a model of what each of its points must restore."""

from dataclasses import replace

from kafka.record.default_records import DefaultRecordBatchBuilder

from messaging.backup.store import Gap, Point, Span, layout
from messaging.kafka import batches

MINUTE = 60_000


def batch(first, values, timestamp=1000):
    """A batch as a broker stores it, with one record for each value."""
    builder = DefaultRecordBatchBuilder(2, 0, False, -1, -1, -1, 1 << 30)
    for delta, value in enumerate(values):
        builder.append(delta, timestamp, None, value, [])
    return first.to_bytes(8, "big") + bytes(builder.build())[8:]


def restored(store, span):
    """The offsets and values that a restore gets for a span. Checks the counts in the pieces' names."""
    records = []
    at = span.start
    for piece in store.pieces(span):
        read = [
            (record.offset, record.value)
            for stored in batches.split(store.read(piece))
            for record in stored.records()
            if record.offset >= piece.first
        ]
        assert (piece.first, piece.records) == (at, len(read))
        records += read
        at = piece.next
    assert at == span.end
    return records


def steady(store, rounds, size=10):
    """Adds a point each minute, with two more records in orders-0. Returns the last point."""
    point = store.newest()
    for _ in range(rounds):
        number = point.number + 1 if point else 1
        span = Span("orders", 0, "", 1, 0, 2 * number, complete_at=number * MINUTE)
        data = batch(span.end - 2, [bytes([number % 256]) * size] * 2, number * MINUTE)
        store.add_piece(span.folder, span.end - 2, span.end, 2, data)
        documents = {"topics": store.add_document([{"name": "orders"}], point)}
        point = store.add_point(Point(number, number * MINUTE, [span], documents=documents), point)
    return point


class History:
    """Writes rounds of a cluster whose topics come, go, grow, lose their beginning and are read anew."""

    def __init__(self, random):
        self.random = random
        self.time = 0
        self.expected = {}
        self._logs = {}
        self._starts = {}

    def round(self, store):
        """Adds a point. It knows only the store, so it may be killed anywhere."""
        random = self.random
        previous = store.newest()
        number = previous.number + 1 if previous else 1
        self.time += MINUTE
        spans = {span.topic: span for span in previous.spans if random.random() > 0.06} if previous else {}
        pending = []
        gaps = []
        for span in previous.pending if previous else ():
            if random.random() < 0.3:
                spans[span.topic] = span
            elif random.random() < 0.9:
                pending.append(span)
        for topic in ("orders", "Orders", "metrics"):
            new = Span(topic, 0, "", number, 0, 0)
            if topic not in spans and random.random() < 0.5:
                spans[topic] = new
            elif random.random() < 0.1 and all(span.topic != topic for span in pending):
                pending.append(new)
        saved = [self._copy(store, span, gaps) for span in spans.values()]
        pending = [self._copy(store, span, []) for span in pending]
        content = [{"name": random.choice("aaab")}]
        documents = {"topics": store.add_document(content, previous)}
        point = Point(number, self.time, saved, documents=documents, gaps=gaps, pending=pending)
        self.expected[number] = content, {span.folder: self._records(span) for span in saved}
        return store.add_point(point, previous)

    def check(self, store, point):
        """Asserts that a point restores what it had when it was written."""
        content, records = self.expected[point.number]
        assert store.document(point.documents["topics"]) == content
        assert {span.folder: restored(store, span) for span in point.spans} == records

    def _records(self, span):
        log = self._logs[span.folder]
        return [
            (offset, value)
            for first, _, values in log
            for offset, value in enumerate(values, first)
            if span.start <= offset < span.end
        ]

    def _copy(self, store, span, gaps):
        random = self.random
        log = self._logs.setdefault(span.folder, [])
        for _ in range(random.choice((0, 1, 1, 2, 4))):
            first = log[-1][1] if log else 0
            count = random.randint(1, 4)
            is_aborted = random.random() < 0.15
            values = [] if is_aborted else [random.randbytes(random.choice((3, 60))) for _ in range(count)]
            log.append((first, first + count, values))
        end = log[-1][1] if log else 0
        start = self._starts.get(span.folder, 0)
        if random.random() < 0.15:  # retention, or somebody deletes records: also within a batch
            start = self._starts[span.folder] = random.randint(start, end)
        left = [*store.stored(span.folder, span.end)] if random.random() < 0.7 else []  # by a killed round
        at = layout.cover(left, span.end, end + 1)[1][0][0]
        if start > at:
            gaps.append(Gap(span.topic, 0, at, start))
            if random.random() < 0.5:
                store.add_piece(span.folder, at, start, 0, b"")
            at = start
        while at < end:
            part = [entry for entry in log if entry[1] > at][: random.randint(1, 3)]
            data = b"".join(batch(first, values) for first, _, values in part if values)
            count = sum(following - max(first, at) for first, following, values in part if values)
            at = store.add_piece(span.folder, at, part[-1][1], count, data).next
        return replace(span, start=start, end=end)
