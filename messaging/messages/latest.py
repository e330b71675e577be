"""Reads the newest value of each key of a topic, by the rules of the clients' tables."""

import marshal
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from functools import cache
from typing import Any

from messaging.admin import lookup
from messaging.admin.cluster import KafkaReader
from messaging.admin.codec import TopicCodec
from messaging.admin.model import Record
from messaging.admin.positions import parse_range
from messaging.admin.record import Selection, documents
from messaging.admin.scan import scan
from messaging.errors import CommandError
from messaging.kafka.model import PartitionId
from messaging.kafka.newest_values import NewestValues
from messaging.registry import keys
from messaging.registry.wire import Coder, WireError, id_of

MAX_BYTES = 1024**3


def read_latest(
    cluster: KafkaReader,
    partitions: Sequence[PartitionId],
    codec: TopicCodec | None,
    match: Selection,
    note: Callable[[str], None],
    *,
    raw: bool = False,
    is_exact: bool = True,
) -> Iterator[dict[str, Any]]:
    """Yields the newest messages that match and are in these partitions, by partition and offset.

    It reads all partitions, because a key may have moved to another one.
    """
    topic = partitions[0][0]
    marks = lookup.readable(cluster, lookup.partitions(cluster, topic, ""))
    begin, end = (lookup.offsets(cluster, marks, position) for position in parse_range(""))
    newest = _newest(scan(cluster.client, begin, end), _Keys(topic, codec), note)
    wanted = {number for _, number in partitions}
    entries = sorted(entry for _, entry in newest.entries() if entry.partition in wanted)
    # `_newest` has packed the values.
    records = (Record(topic, entry.partition, entry.offset, *marshal.loads(entry.value)) for entry in entries)  # noqa: S302
    yield from documents(records, codec, match, raw=raw, is_exact=is_exact)


class _Keys:
    """Gives a key the same bytes under each version of its schema."""

    def __init__(self, topic: str, codec: TopicCodec | None) -> None:
        self._codec = codec
        self._newest: Callable[[], Coder | None] = cache(
            lambda: codec.newest(f"{topic}-key") if codec and codec.has_subject(topic, "key") else None
        )
        self._rewriter = cache(keys.rewriter)
        self._first: Coder | None = None
        """Stands in for the newest schema in a topic without a subject."""

    def of(self, record: Record, key: bytes) -> bytes:
        if self._codec and self._codec.has_key_schema(record):
            with suppress(WireError):
                writer = self._codec.schema(id_of(key) or 0)
                self._first = self._first or writer
                schema = self._newest() or self._first
                return self._rewriter(writer, schema)(key)
        return key


def _newest(records: Iterator[Record], identities: _Keys, note: Callable[[str], None]) -> NewestValues:
    newest = NewestValues()
    without_key = 0
    for record in records:
        if record.key is None:
            without_key += 1
            continue
        parts = (record.timestamp, record.key, record.value, record.headers)
        packed = None if record.value is None else marshal.dumps(parts)
        key = identities.of(record, record.key)
        newest.put(key, packed, record.partition, record.offset, record.timestamp or -1)
        if newest.size > MAX_BYTES:
            raise CommandError(
                f"the newest values of {record.topic} need more than {MAX_BYTES // 1024**2} MiB of memory, "
                "which is the limit of --latest. To see the messages of one key, use --key without --latest"
            )
    if without_key:
        note(f"--latest leaves out messages without a key: {without_key}")
    if newest.has_moved_keys:
        note("some keys are in several partitions: of these, the message with the latest timestamp counts")
    return newest
