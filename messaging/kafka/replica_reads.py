"""Reads from the replica on one broker, whether that leads or follows."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import closing

from messaging.kafka import logs, segments
from messaging.kafka.protocol import Address, NodeConnection, import_library

Key = tuple[str, int]
Position = tuple[Key, int]
"""A partition, and an offset in it."""

_CORRUPT = (-1, 2)
"""Kafka's errors for a read that begins in the middle of a batch."""
_SPREAD = 8
_MOST_TRIES = 24


def ends(leader: Address, partition: Key) -> range:
    """Returns the offsets that consumers can read."""
    import_library()
    topic, number = partition
    offsets = []
    with closing(NodeConnection(leader)) as connection:
        for moment in (logs.EARLIEST, logs.LATEST):
            answer = logs.list_offsets(connection.node, [partition], moment)[partition]
            offsets.append(answer.checked(leader, f"has no offsets of {topic}-{number}"))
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
    answer = logs.fetch(
        connection.node, {partition: logs.FetchPosition(offset)}, most=most, most_of_each=most
    )
    for piece in answer.pieces.values():
        if piece.code in _CORRUPT:
            return b"", piece.high
        if not piece.code and not piece.is_redirected and offset < piece.high:
            return piece.records, piece.high
    return None, offset
