"""Reads the messages of a topic: the query, the search in the log, and the decoded result."""

import time
from collections import deque
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from operator import itemgetter
from typing import Any

from messaging.admin import missing_offsets, paging
from messaging.admin.cluster import KafkaReader
from messaging.admin.decode import MAX_TEXT, TopicSchemas, decode
from messaging.admin.model import Offsets, Record, Watermarks
from messaging.admin.page_schemas import page_schemas
from messaging.admin.paging import Edge
from messaging.admin.scan import LateError
from messaging.admin.search import Search, Texts
from messaging.admin.timed_reads import Deadline, NotFoundError, ReadError
from messaging.admin.topics import find
from messaging.kafka.model import PartitionId
from messaging.registry.client import RegistryClient

DEFAULT_LIMIT = 50
MAX_MESSAGES = 500
# Limit for all values of a page together: in HTML they need many times this memory.
MAX_PAGE_TEXT = 1024 * 1024
MAX_HEADERS = 50
MAX_HEADER_TEXT = 2_000
# Limits for a page with a single message.
MAX_WHOLE_TEXT = 8 * 1024 * 1024
MAX_WHOLE_HEADERS = 5_000

_GROWTH = 8
"""Factor by which the next range grows when a range had too few records."""

_Shown = dict[str, Any]


@dataclass(frozen=True, kw_only=True)
class Query:
    """Which messages to read: at most `limit` from each partition, or from a single `partition`.

    The mode ``newest`` reads the end of the range, others its beginning. The range begins at `offset` and
    `since`, and ends before `until`, both in ms since 1970 (UTC). `texts` filters messages; such a search
    continues at `rest`, which has offsets by partition.
    """

    mode: str = "newest"
    partition: int | None = None
    offset: int | None = None
    since: int | None = None
    until: int | None = None
    limit: int = DEFAULT_LIMIT
    texts: Texts | None = None
    rest: Mapping[int, int] | None = None
    empty: Mapping[int, int] | None = None
    """The empty slots at the offsets of `rest`: see `paging`."""
    order: str | None = None
    """``newest`` or ``earliest``: which messages are listed first, if not those that the mode reads first."""
    timestamp: int | None = None
    """The timestamp that a single message had when it was linked to."""

    @property
    def is_latest_first(self) -> bool:
        """Whether the list begins with its latest message."""
        return (self.order or self.mode) == "newest"

    @property
    def is_single(self) -> bool:
        """Whether it asks for the one message at an offset of a partition."""
        has_place = self.mode == "offset" and None not in (self.partition, self.offset)
        return has_place and self.limit == 1 and (self.texts, self.until, self.rest) == (None, None, None)

    def edge(self, partition: int, offset: int) -> Edge:
        """Return the edge of a page that begins at `offset`."""
        return Edge(offset, (self.empty or {}).get(partition, 0))

    @property
    def start(self) -> int | None:
        """The beginning of the range as a single number, for programs."""
        return {"offset": self.offset, "time": self.since}.get(self.mode)


def read(
    cluster: KafkaReader, registry: RegistryClient | None, name: str, query: Query, deadline: Deadline
) -> _Shown:
    """Return the messages of a `query` that a consumer gets, in its order.

    ``limit`` is the number of messages read from each partition at most, ``unread`` has partitions without an
    answer, and ``searched`` the progress of a search for texts. ``earlier`` and ``later`` are the `rest` of
    the neighbouring pages, in the modes ``newest`` and ``earliest``; None where the range has no more.
    ``here`` is the `rest` of this page, and ``gone`` says why the query's offset has no message.
    ``held`` has the offset of an open transaction for each partition whose range it cuts short.
    ``total`` counts the messages of the partitions that answered, also those outside the range.
    """
    topic = find(cluster, name, deadline)
    partitions = [partition for partition in topic.partitions if query.partition in (None, partition.id)]
    if not partitions:
        raise NotFoundError(f"{name} has no partition {query.partition}; it has {len(topic.partitions)}")
    partition_ids = [
        partition_id for partition_id in topic.online_partitions if query.partition in (None, partition_id[1])
    ]
    log_marks = cluster.watermarks(partition_ids, deadline)
    stable = cluster.stable_ends([*log_marks], deadline)
    log_marks = {key: mark for key, mark in log_marks.items() if key in stable}
    # The mode `offset` only says where a list begins: earlier pages lead out of it.
    is_open = query.mode == "offset" and not query.texts
    asked = _range(cluster, log_marks, replace(query, offset=None) if is_open else query, deadline)
    whole = {key: mark.before(stable[key]) for key, mark in asked.items()}
    share = max(1, min(query.limit, MAX_MESSAGES // max(1, len(whole))))
    max_text = min(MAX_TEXT, MAX_PAGE_TEXT // (share * max(1, len(whole))))
    is_newest = query.mode == "newest"
    marks = _rest_of(whole, query)
    start = {key: query.edge(key[1], mark.high if is_newest else mark.low) for key, mark in marks.items()}
    slots = {key: edge.slots(share, backwards=is_newest) for key, edge in start.items()}
    marks |= {
        key: Watermarks(low=edge.offset, high=edge.offset) for key, edge in start.items() if not slots[key]
    }
    # without a registry, the wire format has no meaning
    schemas = page_schemas(registry, deadline) if registry else TopicSchemas()
    search = Search(query.texts, schemas, marks, backwards=is_newest) if query.texts else None

    def read_range(begin: Offsets, end: Offsets, most: float = float("inf")) -> Iterator[_Shown]:
        records = cluster.scan(begin, end, deadline, float("inf") if search else most, committed=True)
        fitting = search.fitting(records, begin, end) if search else records
        return (_message(record, schemas, max_text, is_whole=query.is_single) for record in fitting)

    if is_newest:
        # Begins with the last record and its transaction marker: when time runs out, the newest are read.
        messages, late = newest(read_range, marks, share, at_once=2, deadline=deadline)
    else:
        messages, late = _earliest(read_range, marks, share, deadline, at_once=_GROWTH if search else None)
    shown = _by_partition(messages, slots, backwards=is_newest)
    messages = [message for own in shown.values() for message in own]
    searched = search.progress(messages, slots) if search else None
    if late and not (messages or (searched and searched["messages"])):
        raise ReadError("Kafka gave no records in time")
    reached = search.reached if search else _reached(shown, slots, marks, backwards=is_newest, is_late=late)
    end = {
        key: edge.after(share, len(shown[key]), reached[key], backwards=is_newest)
        for key, edge in start.items()
    }
    earlier, later = (end, start) if is_newest else (start, end)
    # Within a partition the offset gives the order: producers may set any timestamp.
    messages.sort(key=itemgetter("partition", "offset"))
    if len(marks) > 1:
        messages.sort(key=lambda message: message["timestamp"] or 0)
    gone = None
    if query.offset is not None and query.rest is None and log_marks:
        gone = missing_offsets.outside(query.offset, log_marks)
        if query.is_single and not gone:
            (key,) = log_marks
            gone = missing_offsets.inside(
                cluster, key, query.offset, query.timestamp, messages, stable[key], deadline
            )
    return {
        "messages": messages[::-1] if query.is_latest_first else messages,
        "limit": share,
        "stopped_by": "time" if late else None,
        "searched": searched,
        "unread": [partition.id for partition in partitions if (topic.name, partition.id) not in marks],
        "held": {key[1]: stable[key] for key, mark in asked.items() if mark.count > whole[key].count},
        "total": sum(mark.count for mark in log_marks.values()),
        "here": _rest_text(start, query) or None,
        "gone": gone,
        "earlier": _rest_text(earlier, query)
        if any(earlier[key].offset > whole[key].low for key in whole)
        else None,
        "later": _rest_text(later, query)
        if any(later[key].offset < whole[key].high for key in whole)
        else None,
    }


def _by_partition(
    messages: Sequence[_Shown], slots: Mapping[PartitionId, int], *, backwards: bool
) -> dict[PartitionId, list[_Shown]]:
    """Return the messages that fit into each partition's slots, in the direction of the read."""
    shown: dict[PartitionId, list[_Shown]] = {partition: [] for partition in slots}
    for message in sorted(messages, key=itemgetter("offset"), reverse=backwards):
        shown[message["topic"], message["partition"]].append(message)
    return {partition: own[: slots[partition]] for partition, own in shown.items()}


def _reached(
    shown: Mapping[PartitionId, Sequence[_Shown]],
    slots: Mapping[PartitionId, int],
    marks: Mapping[PartitionId, Watermarks],
    *,
    backwards: bool,
    is_late: bool,
) -> Offsets:
    """Return where the next page goes on in each partition."""
    reached = {}
    for partition, own in shown.items():
        mark = marks[partition]
        start, goal = (mark.high, mark.low) if backwards else (mark.low, mark.high)
        if len(own) < slots[partition] and not is_late:  # the remaining offsets hold no message
            reached[partition] = goal
        else:
            reached[partition] = own[-1]["offset"] + (not backwards) if own else start
    return reached


def _rest_text(edges: Mapping[PartitionId, Edge], query: Query) -> str:
    """A partition that gave no answer keeps its place, so that later pages do not skip it."""
    kept = {number: query.edge(number, offset) for number, offset in (query.rest or {}).items()}
    return paging.text(kept | {number: edge for (_, number), edge in edges.items()})


def _range(
    cluster: KafkaReader, marks: Mapping[PartitionId, Watermarks], query: Query, deadline: Deadline
) -> dict[PartitionId, Watermarks]:
    """Return first and last offset of the query in each partition."""

    def at(time: int | None) -> Offsets | None:
        return None if time is None else cluster.offsets_at([*marks], time, deadline)

    begin, end = at(query.since), at(query.until)
    ranges = {}
    for partition, mark in marks.items():
        high = mark.high if end is None else min(end.get(partition, mark.high), mark.high)
        low = mark.low if begin is None else begin.get(partition, mark.high)
        low = max(low, mark.low, query.offset or 0)
        ranges[partition] = Watermarks(low=min(low, high), high=high)
    return ranges


def _rest_of(whole: Mapping[PartitionId, Watermarks], query: Query) -> dict[PartitionId, Watermarks]:
    """Return the part of the query's range that earlier pages have left."""
    ranges = {}
    for partition, mark in whole.items():
        low = max(mark.low, query.offset or 0)
        high = mark.high
        if query.rest is not None:
            rest = query.rest.get(partition[1])
            if query.mode == "newest":
                high = low if rest is None else min(high, rest)
            else:
                low = high if rest is None else max(low, rest)
        ranges[partition] = Watermarks(low=min(low, high), high=high)
    return ranges


def newest(
    read: Callable[[Offsets, Offsets], Iterator[_Shown]],
    marks: Mapping[PartitionId, Watermarks],
    most: int,
    at_once: int,
    deadline: Deadline | None = None,
) -> tuple[list[_Shown], bool]:
    """Return the last `most` messages of each partition, and whether time ran out.

    Offsets do not tell how many records there are, or how large. So ranges are read backwards from the end,
    each longer than the last, beginning with `at_once` offsets and limited by the remaining time.
    """
    shown: dict[PartitionId, list[_Shown]] = {partition: [] for partition in marks}
    begin = {partition: mark.high for partition, mark in marks.items()}
    length = at_once
    late = False
    is_first = True
    while not late:
        started = time.monotonic()
        end = {key: begin[key] for key in marks if len(shown[key]) < most and begin[key] > marks[key].low}
        if not end:
            break
        begin |= {partition: max(marks[partition].low, last - length) for partition, last in end.items()}
        more: dict[PartitionId, deque[_Shown]] = {
            partition: deque(maxlen=most - len(shown[partition])) for partition in end
        }
        try:
            for message in read({partition: begin[partition] for partition in end}, end):
                more[message["topic"], message["partition"]].append(message)
        except LateError:
            late = True
        if not late or is_first:  # drop a later range that timed out: it lacks its newest records
            shown |= {partition: [*older, *shown[partition]] for partition, older in more.items()}
        is_first = False
        length = _longer(length, started, deadline)
    return [message for messages in shown.values() for message in messages], late


def _earliest(
    read: Callable[..., Iterator[_Shown]],
    marks: Mapping[PartitionId, Watermarks],
    most: int,
    deadline: Deadline,
    at_once: int | None,
) -> tuple[list[_Shown], bool]:
    """Return the first `most` messages of each partition, and whether time ran out.

    Partitions are read in ranges of at least `at_once` offsets, so that none gets far ahead of the others.
    """
    shown: dict[PartitionId, list[_Shown]] = {partition: [] for partition in marks}
    end = {partition: mark.low for partition, mark in marks.items()}
    length = at_once or max((mark.count for mark in marks.values()), default=0)
    late = False
    while not late:
        begin = {key: end[key] for key in marks if len(shown[key]) < most and end[key] < marks[key].high}
        if not begin:
            break
        started = time.monotonic()
        end |= {partition: min(marks[partition].high, first + length) for partition, first in begin.items()}
        try:
            for message in read(begin, {partition: end[partition] for partition in begin}, most):
                messages = shown[message["topic"], message["partition"]]
                messages += [message] if len(messages) < most else []
        except LateError:
            late = True
        length = _longer(length, started, deadline)
    return [message for messages in shown.values() for message in messages], late


def _longer(length: int, started: float, deadline: Deadline | None) -> int:
    """Return the length of the next range, from the time that the last one took since `started`."""
    has_time = deadline is None or (time.monotonic() - started) * _GROWTH < deadline.left()
    return length * _GROWTH if has_time else length


def _message(record: Record, schemas: TopicSchemas, most: int, *, is_whole: bool) -> _Shown:
    """Decode a record. Headers never have the registry's wire format; names may repeat."""
    most_headers = MAX_WHOLE_HEADERS if is_whole else MAX_HEADERS
    # A dead letter's own headers come after those of its message.
    of_failure = [header for header in record.headers[most_headers:] if header[0].startswith("dlq.")]
    headers = (*record.headers[:most_headers], *of_failure[-MAX_HEADERS:])
    header_text = MAX_HEADER_TEXT
    if is_whole:
        most = MAX_WHOLE_TEXT
        header_text = max(header_text, most // max(1, len(headers)))
    texts = (record.key, record.value, *(value for _, value in record.headers))
    return {
        "topic": record.topic,
        "partition": record.partition,
        "offset": record.offset,
        "timestamp": record.timestamp,
        "size": sum(len(text or b"") for text in texts) + sum(len(name) for name, _ in record.headers),
        "key": decode(record.key, schemas.of_key(record), most=most, is_key=True),
        "value": decode(record.value, schemas.of_values, most=most),
        "headers": [
            {
                "name": name[:header_text],
                "name_truncated": len(name) > header_text,
                "value": decode(value, most=header_text),
            }
            for name, value in headers
        ],
        "more_headers": len(record.headers) - len(headers),
    }
