"""Reads from the replica on one broker, whether that leads or follows."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import closing

from messaging.kafka import segments
from messaging.kafka.protocol import Address, NodeConnection, NodeError, error_name, import_library

Key = tuple[str, int]
Position = tuple[Key, int]
"""A partition, and an offset in it."""

_CORRUPT = (-1, 2)
"""Kafka's errors for a read that begins in the middle of a batch."""
_BY_NAME = 12
"""The last version of Fetch that names topics."""
_EARLIEST = -2
_LATEST = -1
_SPREAD = 8
_MOST_TRIES = 24


def ends(leader: Address, partition: Key) -> range:
    """Returns the offsets that consumers can read."""
    import_library()
    from kafka.protocol.consumer import ListOffsetsRequest, ListOffsetsResponse

    topic, number = partition
    kind = ListOffsetsRequest.ListOffsetsTopic
    offsets = []
    with closing(NodeConnection(leader)) as connection:
        for moment in (_EARLIEST, _LATEST):
            asked = [kind.ListOffsetsPartition(partition_index=number, timestamp=moment)]
            request = ListOffsetsRequest(
                replica_id=-1, isolation_level=0, topics=[kind(name=topic, partitions=asked)], version=5
            )
            answer = connection.ask(request, ListOffsetsResponse).topics[0].partitions[0]
            if answer.error_code:
                raise NodeError(
                    f"{leader} has no offsets of {topic}-{number}: {error_name(answer.error_code)}"
                )
            offsets.append(answer.offset)
    return range(*offsets)


def failing_indexes(broker: Address, suspects: Mapping[str, Sequence[int]]) -> list[str]:
    """Returns the offset indexes, given by their paths, through which a read at a suspect offset fails.

    With several suspects, it also reads at offsets all over the segment: theirs may be nonsense.
    """
    failing = []
    with closing(NodeConnection(broker)) as connection:
        for path, offsets in suspects.items():
            folder, _, file = path.partition("/")
            topic, _, number = folder.rpartition("-")
            partition = (topic, int(number))
            tries = offsets
            if len(offsets) > 1:
                base = int(file.partition(".")[0])
                _, end = _fetch(connection, partition, base)
                spread = range(end - 1, base, -max(1, (end - base) // _SPREAD))
                tries = [*spread, *(offset for offset in offsets if base <= offset < end)][:_MOST_TRIES]
            answers = (_fetch(connection, partition, offset)[0] for offset in tries)
            if any(records is not None and not segments.scan([records], 0).end for records in answers):
                failing.append(path)
    return failing


def damaged_batches(
    broker: Address, positions: Iterable[Position], most: int
) -> Iterator[tuple[Position, range | None]]:
    """Yields each position with the first damaged batch that begins within `most` bytes from it, or None.

    A position for which the broker returns nothing is left out.
    """
    with closing(NodeConnection(broker)) as connection:
        for partition, offset in positions:
            records, end = _fetch(connection, partition, offset, most)
            scan = segments.scan([records or b""], 0, committed=end)
            if scan.is_cut and not scan.damaged and offset < scan.end < end:  # only a first batch comes whole
                records, end = _fetch(connection, partition, scan.end)
                scan = segments.scan([records or b""], 0, committed=end)
            if scan.damaged:
                first = scan.damaged[0]
                is_plausible = first.stop > offset and first.start < end
                yield (partition, offset), first if is_plausible else range(offset, offset + 1)
            elif records is not None:
                yield (partition, offset), None


def intact_batch(broker: Address, partition: Key, offset: int) -> bytes:
    """Returns the stored batch that begins at an offset; nothing if the broker has no intact one."""
    with closing(NodeConnection(broker)) as connection:
        batch = segments.intact_batch(_fetch(connection, partition, offset)[0] or b"")
    # No checksum covers the base offset, and after a wrong one the broker returns another batch.
    return batch if int.from_bytes(batch[:8], signed=True) == offset else b""


def _fetch(
    connection: NodeConnection, partition: Key, offset: int, most: int = 1
) -> tuple[bytes | None, int]:
    """Returns at least the batch at an offset, and the high watermark; None if the broker does not say."""
    from kafka.protocol.consumer import FetchRequest, FetchResponse

    topic, number = partition
    kind = FetchRequest.FetchTopic
    asked = [kind.FetchPartition(partition=number, fetch_offset=offset, partition_max_bytes=most)]
    request = FetchRequest(
        max_wait_ms=0,
        min_bytes=1,
        max_bytes=most,
        isolation_level=0,
        topics=[kind(topic=topic, partitions=asked)],
        version=_BY_NAME,
    )
    # A throttled answer has no partitions.
    for answer in (
        part for each in connection.ask(request, FetchResponse).responses for part in each.partitions
    ):
        if answer.error_code in _CORRUPT:
            return b"", answer.high_watermark
        if not answer.error_code and answer.preferred_read_replica < 0 and offset < answer.high_watermark:
            return bytes(answer.records or b""), answer.high_watermark
    return None, offset
