"""Replays dead letters to their stream: each once, even if a replay is interrupted.

The messages and the ledger are written in one transaction.
"""

from __future__ import annotations

import time
from contextlib import suppress
from itertools import chain, islice
from typing import TYPE_CHECKING, Any

from confluent_kafka import KafkaException

from messaging.admin.cluster import error_text
from messaging.operations.replay import ledger
from messaging.operations.replay.ledger import ReplayError

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterable, Iterator, Mapping

    from confluent_kafka import Producer

    from messaging.admin.model import PartitionId, Record
    from messaging.operations.replay.compacted import CompactedStream
    from messaging.operations.replay.ledger import QueueLedger

COUNT_HEADER = "dlq.replays"
"""How often a message was replayed; clients keep it like any other header."""
OWN_HEADERS = "dlq."
TARGET_HEADERS = ("dlq.group", "dlq.source.topic")
"""Kept on a message for a single consumer group: the platform's clients of other groups skip it."""
GOES = "goes"
WENT_FOR_ALL = "done: replayed for all groups with another letter"
UNDECIDED = "stays: its key was just written"
DONE = (GOES, WENT_FOR_ALL)
"""The fates with which a letter counts as replayed."""
BATCH = 500
BATCH_BYTES = 32 * 1024 * 1024
TRANSACTION_SECONDS = 60.0
_FRAME, _HEADER_FRAME = 100, 10
"""Bytes that Kafka's format adds at most to a batch with one record, and to each of its headers."""


def header(record: Record, name: str) -> bytes | None:
    """The value of the last header with this name."""
    return dict(record.headers).get(name)


def replays(record: Record) -> int:
    """How often a message was replayed."""
    count = header(record, COUNT_HEADER) or b""
    return int(count) if count.isdigit() else 0


def group_of(record: Record, readers: Collection[str]) -> str:
    """The consumer group that gave a letter up, if it still reads the stream; only that one gets it again."""
    group = (header(record, "dlq.group") or b"").decode(errors="replace")
    return group if group in readers else ""


def message(record: Record, partitions: int, readers: Collection[str] = ()) -> dict[str, Any]:
    """The original message of a dead letter, with a count of replays instead of headers about its failure."""
    target = TARGET_HEADERS if group_of(record, readers) else ()
    kept = [
        (name, value) for name, value in record.headers if name in target or not name.startswith(OWN_HEADERS)
    ]
    source = header(record, "dlq.source.partition") or b""
    number = int(source) if source.isdigit() else partitions
    return {
        "key": record.key,
        "value": record.value,
        "headers": [*kept, (COUNT_HEADER, str(replays(record) + 1).encode())],
        **({"partition": number} if number < partitions else {}),
    }


def room_for(message: Mapping[str, Any], limit: int) -> int:
    """The `max.message.bytes` that a topic needs for a message: its present limit, or more.

    A replayed message has one header more than the original, and may be compressed differently.
    """
    headers = message["headers"]
    parts = [message["key"], message["value"], *(part for pair in headers for part in pair)]
    content = b"".join(part.encode() if isinstance(part, str) else part or b"" for part in parts)
    frame = _FRAME + _HEADER_FRAME * len(headers)
    if len(content) + frame <= limit:
        return limit
    import cramjam  # few replays need it

    packed = len(cramjam.snappy.compress_raw(content)) * 11 // 10  # libraries differ by a few percent
    size = min(len(content), packed) + frame
    return limit if size <= limit else -(-size // 1024) * 1024


def transactional_id(queue: str) -> str:
    """The transactional id for replays of a queue. The next one aborts what an interrupted one left open."""
    return f"messaging-replay.{queue}"


def begin(producer: Producer) -> None:
    """Aborts what an interrupted replay of the same queue left open. The ledger must be read after this."""
    try:
        producer.init_transactions(TRANSACTION_SECONDS)
    except KafkaException as error:
        raise ReplayError(f"nothing was replayed: {error_text(error)}") from None


def replay(
    producer: Producer,
    queue: str,
    letters: Iterable[tuple[Record, str]],
    book: QueueLedger,
    *,
    stream: str,
    partitions: int,
    readers: Collection[str] = (),
    compacted: CompactedStream | None = None,
    rate: float = 0,
    make_room: Callable[[Mapping[str, Any]], None] = lambda _: None,
    settled: Callable[[Record, str], None] = lambda *_: None,
    tell: Callable[[str], None] = lambda _: None,
) -> int:
    """Writes letters to their stream; returns how many.

    ``letters`` has the letters of one queue that were not replayed yet, in order, each with its fate;
    ``settled`` gets the final one. The producer is used for this queue only, after :func:`begin`. ``rate`` is
    in messages a second, 0 for no limit. A letter that one of the ``readers`` gave up is replayed for that
    group only, unless the stream is ``compacted``. ``make_room`` raises the stream's size limit if necessary.
    """
    count, sure, began = 0, 0, time.monotonic()
    # Every partition is written at first: the earlier releases' ledger is deleted after a week.
    touched: set[PartitionId] = set(book.partitions)
    waiting, is_open = iter(letters), False

    def write(record: Record) -> None:
        back = compacted.message(record) if compacted else message(record, partitions, readers)
        make_room(back)
        producer.produce(stream, **back)

    try:
        while (first := list(islice(waiting, 1))) or touched:
            producer.begin_transaction()
            is_open, batch = True, []
            for record, fate in _batch(chain(first, waiting)):
                batch.append((record, fate))
                if fate == GOES:
                    time.sleep(max(0.0, began + count / rate - time.monotonic()) if rate else 0)
                    write(record)
                    count += 1
            batch = _without_overtaken(producer, compacted, batch, write) if compacted else batch
            for record, fate in batch:
                book.partitions[record.topic, record.partition].mark(record.offset, done=fate in DONE)
                touched.add((record.topic, record.partition))
            while touched:
                producer.produce(ledger.TOPIC, **book.record(touched.pop()))
            producer.commit_transaction(TRANSACTION_SECONDS)
            is_open = False
            for record, fate in batch:
                sure += fate == GOES
                settled(record, fate)
            if sure:
                tell(f"{queue}: {sure} went")
    except KafkaException as error:
        raise ReplayError(f"{sure} went to {stream}, then: {error_text(error)}") from None
    finally:
        if is_open:
            with suppress(KafkaException):  # the next replay aborts it
                producer.abort_transaction(TRANSACTION_SECONDS)
    return sure


def _batch(letters: Iterable[tuple[Record, str]]) -> Iterator[tuple[Record, str]]:
    """The next letters for one transaction, which lasts about a second at most."""
    count, size, began = 0, 0, time.monotonic()
    for record, fate in letters:
        yield record, fate
        count += fate == GOES
        size += len(record.value or b"")
        if count >= BATCH or size >= BATCH_BYTES or time.monotonic() - began > 1:
            return


def _without_overtaken(
    producer: Producer,
    stream: CompactedStream,
    letters: list[tuple[Record, str]],
    write: Callable[[Record], None],
) -> list[tuple[Record, str]]:
    """Repeats the open transaction without letters whose key somebody else has written; returns all fates.

    Compaction ignores aborted records, and a record that arrives after the check follows the letter.
    """
    left = [(record, fate) for record, fate in letters if fate in DONE]
    while left:
        if producer.flush(TRANSACTION_SECONDS):
            raise ReplayError("Kafka did not acknowledge replayed messages in time. Run the command again")
        stream.catch_up()
        if stream.written.isdisjoint(record.key for record, _ in left):
            break
        producer.abort_transaction(TRANSACTION_SECONDS)
        producer.begin_transaction()
        left = [(record, fate) for record, fate in left if record.key not in stream.written]
        for record, fate in left:
            if fate == GOES:
                write(record)
    return [
        (record, UNDECIDED if fate in DONE and record.key in stream.written else fate)
        for record, fate in letters
    ]
