"""Reads, decodes and filters the messages of a topic, without committing offsets."""

from collections.abc import Callable, Iterator, Sequence
from typing import Any

from messaging.admin import following, lookup
from messaging.admin.cluster import KafkaReader
from messaging.admin.codec import TopicCodec
from messaging.admin.messages import newest
from messaging.admin.model import Offsets, Record
from messaging.admin.positions import parse_range
from messaging.admin.record import KeyScreen, Selection, documents
from messaging.admin.scan import scan
from messaging.kafka.model import PartitionId


def read(
    cluster: KafkaReader,
    partitions: Sequence[PartitionId],
    codec: TopicCodec | None,
    match: Selection,
    *,
    offset: str = "",
    group: str = "",
    tail: int = 0,
    follow: bool = False,
    added: bool = False,
    raw: bool = False,
    is_exact: bool = True,
    before_waiting: Callable[[], None] = lambda: None,
) -> Iterator[dict[str, Any]]:
    """Yield matching messages: from an `offset`, from a `group`'s offsets, or the newest `tail`.

    With `added`, `follow` also reads the partitions that the topic gets meanwhile. `raw` and `is_exact` are
    as for `document`. It calls `before_waiting` whenever the next message may take a while.
    """
    is_by_key = partitions and set(match.parts) == {"key"}
    keys = KeyScreen(partitions[0][0], codec, match, raw=raw) if is_by_key else None

    def matching(records: Iterator[Record]) -> Iterator[dict[str, Any]]:
        return documents(records, codec, match, raw=raw, is_exact=is_exact)

    def between(begin: Offsets, end: Offsets) -> Iterator[dict[str, Any]]:
        return matching(scan(cluster.client, begin, end, before_waiting=before_waiting, keys=keys))

    marks = lookup.readable(cluster, partitions)
    begin, end = (lookup.offsets(cluster, marks, position) for position in parse_range(offset))
    if group:
        committed = lookup.group(cluster, group).committed
        begin = {partition: committed.get(partition) or first for partition, first in begin.items()}
    if tail:
        latest, _ = newest(between, marks, tail, at_once=tail)  # this many of each partition
        yield from sorted(latest, key=lambda message: str(message["timestamp"]))[-tail:]
    else:
        yield from between(begin, end)
    if follow:
        before_waiting()
        yield from matching(following.follow(cluster, end, added=added, before_waiting=before_waiting))
