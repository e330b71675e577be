"""`Table` beside the plainest script that fills a dict with confluent-kafka and Confluent's deserializer.

Each key has one message. A table keeps bytes, so that each lookup gets a value of its own: the peer of a
lookup does the same. A dict of decoded values answers in no time, but all callers share its values.
"""

import time
import uuid
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import partial
from typing import Any

import confluent_kafka
from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroDeserializer
from confluent_kafka.serialization import MessageField, SerializationContext

from benchmarks.peer_rows.bench import Bench, Row, Sides
from benchmarks.peer_rows.samples import SMALL, WIDE, Sample
from messaging.client import Producer, StreamHandle, Table

_PARTITIONS = 6
_BATCH = 500


@contextmanager
def _filled(bench: Bench, sample: Sample) -> Iterator[tuple[str, list[str], Callable[[bytes], Any]]]:
    """A stream, its keys, and Confluent's deserializer for it."""
    keys = [f"sensor-{number}" for number in range(bench.scaled(sample.messages))]
    with (
        bench.stream(sample, partitions=_PARTITIONS) as topic,
        SchemaRegistryClient({"url": bench.registry}) as registry,
    ):
        with Producer({"bootstrap.servers": bench.brokers}, {"url": bench.registry}) as producer:
            for key, (_, value) in zip(keys, sample.keyed(len(keys)), strict=True):
                producer.send(topic, value | {"sensor_id": key}, key=key)
        deserialize = AvroDeserializer(registry, conf={"subject.name.strategy.type": "TOPIC"})
        yield topic, keys, partial(deserialize, ctx=SerializationContext(topic, MessageField.VALUE))


def _table(bench: Bench, topic: str, sample: Sample, *, by_handle: bool) -> Table[Any, Any]:
    schema = {"type": "AVRO", "schema": sample.schema}
    handle: StreamHandle = StreamHandle(
        {"name": topic, "version": 1, "value": schema, "key": None, "queues": [], "settings": {}}
    )
    stream: Any = handle if by_handle else topic
    return Table(stream, kafka={"bootstrap.servers": bench.brokers}, registry={"url": bench.registry})


def _dict(bench: Bench, topic: str, convert: Callable[[bytes], Any]) -> dict[str, Any]:
    """Reads each partition to its end."""
    settings = {"group.id": uuid.uuid4().hex, "enable.auto.commit": False, "enable.partition.eof": True}
    consumer: Any = confluent_kafka.Consumer({"bootstrap.servers": bench.brokers, **settings})
    beginning = confluent_kafka.OFFSET_BEGINNING
    consumer.assign([confluent_kafka.TopicPartition(topic, each, beginning) for each in range(_PARTITIONS)])
    values: dict[str, Any] = {}
    ended: set[int] = set()
    while len(ended) < _PARTITIONS:
        for message in consumer.consume(_BATCH, 0.1):
            if message.error():
                ended.add(message.partition())
            elif (data := message.value()) is None:
                values.pop(message.key().decode(), None)
            else:
                values[message.key().decode()] = convert(data)
    consumer.close()
    return values


def _microseconds(job: Callable[[], int], keys: list[str]) -> float:
    began = time.process_time()
    done = job()
    busy = time.process_time() - began
    if done != len(keys):
        raise RuntimeError(f"{done} of {len(keys)} keys were there")
    return busy / len(keys) * 1e6


def _sides(ours: Callable[[], int], theirs: Callable[[], int], keys: list[str], peer: str) -> Sides:
    sides = Sides(partial(_microseconds, ours, keys), partial(_microseconds, theirs, keys), peer)
    sides.ours()
    sides.theirs()
    return sides


@contextmanager
def _load(sample: Sample, bench: Bench, *, by_handle: bool) -> Iterator[Sides]:
    with _filled(bench, sample) as (topic, keys, deserialize):

        def ours() -> int:
            with _table(bench, topic, sample, by_handle=by_handle) as table:
                return len(table)

        yield _sides(ours, lambda: len(_dict(bench, topic, deserialize)), keys, "a dict of decoded values")


@contextmanager
def _lookup(sample: Sample, bench: Bench, *, by_handle: bool) -> Iterator[Sides]:
    with (
        _filled(bench, sample) as (topic, keys, deserialize),
        _table(bench, topic, sample, by_handle=by_handle) as table,
    ):
        kept = _dict(bench, topic, bytes)
        yield _sides(
            lambda: sum(table[key]["sensor_id"] == key for key in keys),
            lambda: sum(deserialize(kept[key])["sensor_id"] == key for key in keys),
            keys,
            "a dict of bytes, and Confluent's deserializer",
        )


ROWS: dict[str, Row] = {
    "Python Table, load: small": partial(_load, SMALL, by_handle=False),
    "Python Table, load: wide": partial(_load, WIDE, by_handle=False),
    "Python Table, load by a handle": partial(_load, SMALL, by_handle=True),
    "Python Table, lookup: small": partial(_lookup, SMALL, by_handle=False),
    "Python Table, lookup: wide": partial(_lookup, WIDE, by_handle=False),
    "Python Table, lookup by a handle": partial(_lookup, SMALL, by_handle=True),
}
