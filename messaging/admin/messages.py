"""Reads the messages of a topic: the query, the search in the log, and the decoded result."""

import time
from collections import deque
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cache
from operator import itemgetter
from typing import Any

from messaging.admin.cluster import KafkaReader
from messaging.admin.codec import TopicCodec
from messaging.admin.decode import MAX_TEXT, SchemaLookup, TopicSchemas, decode
from messaging.admin.model import Offsets, Record, Watermarks
from messaging.admin.scan import LateError
from messaging.admin.search import Search, Texts
from messaging.admin.timed_reads import Deadline, NotFoundError, ReadError, attempt
from messaging.admin.topics import find
from messaging.kafka.model import PartitionId
from messaging.registry.client import RegistryClient
from messaging.registry.wire import HEADER, Coder, id_of

DEFAULT_LIMIT = 50
MAX_MESSAGES = 500
# Limit for all values of a page together: in HTML they need many times this memory.
MAX_PAGE_TEXT = 1024 * 1024
MAX_HEADERS = 50
MAX_HEADER_TEXT = 2_000
# Limits for a page with a single message.
MAX_WHOLE_TEXT = 8 * 1024 * 1024
MAX_WHOLE_HEADERS = 5_000
REGISTRY_SECONDS = 2.0
"""Time limit of each request to a Schema Registry."""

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

    @property
    def start(self) -> int | None:
        """The beginning of the range as a single number, for programs."""
        return {"offset": self.offset, "time": self.since}.get(self.mode)


def read(
    cluster: KafkaReader, registry: RegistryClient | None, name: str, query: Query, deadline: Deadline
) -> _Shown:
    """Return the messages of a `query`, in its order.

    ``limit`` is the number of messages read from each partition at most, ``unread`` has partitions without an
    answer, and ``searched`` the progress of a search for texts. ``earlier`` and ``later`` are the `rest` of
    the neighbouring pages, in the modes ``newest`` and ``earliest``; None where the range has no more.
    ``here`` is the `rest` of this page, and ``gone`` says why a single message is not at its offset.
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
    # The mode `offset` only says where a page begins: earlier pages lead out of it.
    whole = _range(
        cluster, log_marks, replace(query, offset=None) if query.mode == "offset" else query, deadline
    )
    marks = _rest_of(whole, query)
    share = max(1, min(query.limit, MAX_MESSAGES // max(1, len(marks))))
    max_text = min(MAX_TEXT, MAX_PAGE_TEXT // (share * max(1, len(marks))))
    # without a registry, the wire format has no meaning
    schemas = _schemas(registry, deadline) if registry else TopicSchemas()
    is_newest = query.mode == "newest"
    search = Search(query.texts, schemas, marks, backwards=is_newest) if query.texts else None

    def read_range(begin: Offsets, end: Offsets, most: float = float("inf")) -> Iterator[_Shown]:
        records = cluster.scan(begin, end, deadline, float("inf") if search else most)
        fitting = search.fitting(records, begin, end) if search else records
        return (_message(record, schemas, max_text, is_whole=query.is_single) for record in fitting)

    if is_newest:
        # Begins with the last record and its transaction marker: when time runs out, the newest are read.
        messages, late = newest(read_range, marks, share, at_once=2, deadline=deadline)
    else:
        messages, late = _earliest(read_range, marks, share, deadline, at_once=_GROWTH if search else None)
    searched = search.progress(messages, share) if search else None
    if late and not (messages or (searched and searched["messages"])):
        raise ReadError("Kafka gave no records in time")
    # Within a partition the offset gives the order: producers may set any timestamp.
    messages.sort(key=itemgetter("partition", "offset"))
    if len(marks) > 1:
        messages.sort(key=lambda message: message["timestamp"] or 0)
    start = {key: mark.high if is_newest else mark.low for key, mark in marks.items()}
    return {
        "messages": messages[::-1] if query.is_latest_first else messages,
        "limit": share,
        "stopped_by": "time" if late else None,
        "searched": searched,
        "unread": [partition.id for partition in partitions if (topic.name, partition.id) not in marks],
        "total": sum(mark.count for mark in log_marks.values()),
        "here": _rest_text(start) or None,
        "gone": _gone(query, messages, *log_marks.values()) if query.is_single and log_marks else None,
        **_neighbours(messages, start, whole),
    }


def _gone(query: Query, messages: Sequence[_Shown], log: Watermarks) -> str | None:
    """Return why the single message of a query is not the first of `messages`; None if it is."""
    offset = query.offset or 0
    if offset < log.low:
        return f"Retention or a purge has deleted it: the partition now begins at offset {log.low}"
    if offset >= log.high:
        return f"The partition ends before offset {log.high}: the topic may have been created again"
    if not messages or messages[0]["offset"] != offset:
        return "Compaction has removed it, or the offset belongs to a transaction marker"
    if query.timestamp not in (None, messages[0]["timestamp"]):
        return "A message with another timestamp has this offset now: the topic may have been created again"
    return None


def _rest_text(offsets: Offsets) -> str:
    return ",".join(f"{number}:{offset}" for (_, number), offset in offsets.items())


def _neighbours(
    messages: Sequence[_Shown], start: Offsets, whole: Mapping[PartitionId, Watermarks]
) -> dict[str, str | None]:
    """Return the offsets at which the previous and the next page continue. This page began at `start`."""
    firsts = dict(start)
    ends = dict(start)
    for message in messages:
        key = message["topic"], message["partition"]
        firsts[key] = min(firsts[key], message["offset"])
        ends[key] = max(ends[key], message["offset"] + 1)

    has_earlier = any(offset > whole[key].low for key, offset in firsts.items())
    has_later = any(offset < whole[key].high for key, offset in ends.items())
    return {
        "earlier": _rest_text(firsts) if has_earlier else None,
        "later": _rest_text(ends) if has_later else None,
    }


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


def _schemas(registry: RegistryClient, deadline: Deadline) -> TopicSchemas:
    codec = TopicCodec(registry)

    @cache
    def look_up(number: int) -> tuple[Coder | None, str | None]:
        # Start no registry request that could outlast the page's deadline.
        if deadline.left() < REGISTRY_SECONDS:
            return None, f"schema {number} could not be read in time"
        return attempt(lambda: codec.schema(number))

    looked_up: set[bytes] = set()
    problem = None

    def of_key(record: Record) -> SchemaLookup | None:
        nonlocal problem
        if not (record.key and id_of(record.key)):
            return None
        if problem is None and deadline.left() < REGISTRY_SECONDS and record.key[:HEADER] not in looked_up:
            problem = "the schema of the key could not be read in time"
        looked_up.add(record.key[:HEADER])
        if problem is None:  # after a failure, further requests would only take time
            has_schema, problem = attempt(lambda: codec.has_key_schema(record))
            if problem is None:
                return look_up if has_schema else None
        return lambda _: (None, problem)

    return TopicSchemas(of_key=of_key, of_values=look_up)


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
