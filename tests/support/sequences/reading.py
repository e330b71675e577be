"""Reads what Kafka and the backup hold, without the platform's client and without its restore."""

import io
import time
from contextlib import closing
from typing import TYPE_CHECKING

import crc32c
import fastavro
from confluent_kafka import Consumer, KafkaError, TopicPartition

from messaging.backup.store import Location, Store
from messaging.kafka import batches
from tests.support import cluster, harness
from tests.support.sequences.messages import TOPIC, name_of
from tests.support.sequences.record import Claim, Stored
from tests.support.sequences.site import READER

if TYPE_CHECKING:
    from collections.abc import Iterator

    from tests.support.sequences.site import Site

SILENT_SECONDS = 60
WIRE_HEADER = 5
CHECKSUMMED_FROM = 21
"""The byte of a batch from which on its checksum covers it."""
_SCHEMA = fastavro.schema.load_schema(harness.ROOT / "schemas" / f"{TOPIC}.avsc")


def leaders(site: Site) -> dict[int, int]:
    """Returns the leader of each partition."""
    with _consumer(site) as consumer:
        partitions = consumer.list_topics(TOPIC, timeout=60).topics[TOPIC].partitions
    return {number: partition.leader for number, partition in partitions.items()}


def in_kafka(site: Site) -> list[Stored]:
    """Returns the topic as its leaders serve it. It lacks what they do not hand out within a minute."""
    unfinished = set(leaders(site))
    messages = []
    with _consumer(site) as consumer:
        consumer.assign([TopicPartition(TOPIC, number, 0) for number in unfinished])
        deadline = time.monotonic() + SILENT_SECONDS
        while unfinished and time.monotonic() < deadline:
            for record in consumer.consume(5000, 0.5):
                if record.error() is None:
                    messages.append(_stored(record.partition(), record.offset(), record.value()))
                    deadline = time.monotonic() + SILENT_SECONDS
                elif record.error().code() == KafkaError._PARTITION_EOF:
                    unfinished.discard(record.partition())
    return messages


def saved_until(site: Site) -> float:
    """Returns the time up to which the newest restore point claims to have the whole topic."""
    point = _store(site).newest()
    spans = [span for span in point.spans if span.topic == TOPIC] if point else []
    return min((span.complete_at / 1000 for span in spans), default=0)


def in_backup(site: Site) -> Iterator[Stored]:
    """Yields the topic as the newest restore point has it."""
    store = _store(site)
    for span in store.point_at().spans:
        for piece in store.pieces(span) if span.topic == TOPIC else ():
            for batch in batches.split(store.read(piece)):
                if crc32c.crc32c(batch.data[CHECKSUMMED_FROM:]) != batch.head.crc:
                    yield Stored(span.partition, batch.head.base_offset, None)
                    continue
                for record in batch.records():
                    if piece.first <= record.offset < piece.next:
                        yield _stored(span.partition, record.offset, record.value)


def claims(site: Site, *, since: float) -> Iterator[Claim]:
    """Yields what the restore points since a time say about the topic's partitions."""
    store = _store(site)
    for point in store.readable(store.numbers()[::-1]):
        if point.time < since * 1000:
            return
        for span in point.spans:
            if span.topic == TOPIC:
                yield Claim(point.number, span.partition, span.complete_at / 1000, span.end)


def _store(site: Site) -> Store:
    return Store.open(Location(str(site.store)))


def _consumer(site: Site) -> closing[Consumer]:
    own = {
        "group.id": f"{READER}-check",
        "enable.auto.commit": False,
        "enable.partition.eof": True,
        "auto.offset.reset": "earliest",
        "check.crcs": True,
    }
    return closing(Consumer(site.settings(READER) | cluster.QUIET | own))


def _stored(partition: int, offset: int, data: bytes) -> Stored:
    try:
        value = fastavro.schemaless_reader(io.BytesIO(data[WIRE_HEADER:]), _SCHEMA)
    except EOFError, IndexError, TypeError, ValueError:
        value = None
    return Stored(partition, offset, name_of(value))
