"""The Python consumer beside a bare loop over confluent-kafka's, which handles no errors.

Each handler looks at one field of the value.
"""

import asyncio
import itertools
import time
import uuid
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager
from functools import partial
from typing import Any

import confluent_kafka
from confluent_kafka.aio import AIOConsumer
from confluent_kafka.schema_registry import AsyncSchemaRegistryClient, SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AsyncAvroDeserializer, AvroDeserializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import descriptor_pool, message_factory
from opentelemetry import propagate, trace
from opentelemetry.sdk.trace import TracerProvider

from benchmarks.peer_rows.bench import Bench, Row, Sides
from benchmarks.peer_rows.samples import SAMPLES, SMALL, Sample
from messaging import languages
from messaging.client import Consumer, Message, Producer, StreamHandle

_AT_ONCE = 500
_CONCURRENCY = 64
_DESERIALIZING = {"subject.name.strategy.type": "TOPIC"}
"""The fastest way to a subject's name."""
_PEER = "confluent-kafka with Confluent's deserializer"


class _Meter:
    """Times all messages but the first tenth, in which a consumer joins its group and fetches schemas."""

    def __init__(self, messages: int, clock: Callable[[], float] = time.process_time) -> None:
        self._numbers = itertools.count(1)
        self._first, self._last = messages // 10, messages
        self._clock = clock
        self._began = 0.0
        self.microseconds = 0.0
        """For a message; 0 until the last one is counted."""
        self.at_end: Callable[[], object] = lambda: None

    def count(self, sensor: object) -> None:
        if not sensor:
            raise SystemExit("a message has no sensor")
        number = next(self._numbers)
        if number == self._first:
            self._began = self._clock()
        elif number == self._last:
            self.microseconds = (self._clock() - self._began) / (self._last - self._first) * 1e6
            self.at_end()


def _consumer(bench: Bench, stream: Any, meter: _Meter, handle: Any, **options: Any) -> Consumer:
    consumer = Consumer(
        stream,
        uuid.uuid4().hex,
        handle,
        kafka={"bootstrap.servers": bench.brokers},
        registry={"url": bench.registry},
        dead_letters=False,
        **options,
    )
    meter.at_end = consumer.stop
    return consumer


def _ours(bench: Bench, stream: Any, messages: int, **options: Any) -> float:
    def handle(message: Message) -> None:
        meter.count(message.value["sensor_id"])

    meter = _Meter(messages)
    _consumer(bench, stream, meter, handle, **options).run()
    return meter.microseconds


def _peers_settings(bench: Bench) -> dict[str, Any]:
    return {
        "bootstrap.servers": bench.brokers,
        "group.id": uuid.uuid4().hex,
        "auto.offset.reset": "earliest",
        "fetch.queue.backoff.ms": 10,  # as our client has it
    }


def _deserializer(bench: Bench, sample: Sample) -> Any:
    registry = SchemaRegistryClient({"url": bench.registry})
    if sample.language == "Avro":
        return AvroDeserializer(registry, conf=_DESERIALIZING)
    if sample.language == "JSON Schema":
        return JSONDeserializer(None, schema_registry_client=registry, conf=_DESERIALIZING)
    file: Any = languages.of_text(sample.schema).read(sample.schema)
    described = descriptor_pool.DescriptorPool().AddSerializedFile(file.descriptor.SerializeToString())
    generated = message_factory.GetMessageClass(described.message_types_by_name[file.messages[0]])
    return ProtobufDeserializer(generated, _DESERIALIZING, registry)


def _records(bench: Bench, topic: str, meter: _Meter) -> Iterator[list[Any]]:
    """Takes many records at once, which is faster than the `poll` of confluent-kafka's examples."""
    with closing(confluent_kafka.Consumer(_peers_settings(bench))) as consumer:
        consumer.subscribe([topic])
        while not meter.microseconds:
            yield consumer.consume(_AT_ONCE, 0.1)


def _theirs(bench: Bench, sample: Sample, topic: str, messages: int) -> float:
    read, context = _deserializer(bench, sample), SerializationContext(topic, MessageField.VALUE)
    is_protobuf = sample.language == "Protobuf"
    meter = _Meter(messages)
    for records in _records(bench, topic, meter):
        for record in records:
            if record.error() is None:
                value = read(record.value(), context)
                meter.count(value.sensor_id if is_protobuf else value["sensor_id"])
    return meter.microseconds


@contextmanager
def _by_name(sample: Sample, bench: Bench) -> Iterator[Sides]:
    messages = bench.scaled(sample.messages)
    with bench.stream(sample, messages=messages) as topic:
        theirs = partial(_theirs, bench, sample, topic, messages)
        yield Sides(partial(_ours, bench, topic, messages), theirs, _PEER)


@contextmanager
def _by_handle(bench: Bench) -> Iterator[Sides]:
    messages = bench.scaled(SMALL.messages)
    with bench.stream(SMALL, messages=messages) as topic:
        value = {"type": "AVRO", "schema": SMALL.schema}
        handle: StreamHandle = StreamHandle(
            {"name": topic, "version": 1, "value": value, "key": None, "queues": [], "settings": {}}
        )
        theirs = partial(_theirs, bench, SMALL, topic, messages)
        yield Sides(partial(_ours, bench, handle, messages), theirs, _PEER)


@contextmanager
def _concurrent(bench: Bench) -> Iterator[Sides]:
    messages = bench.scaled(SMALL.messages)
    with bench.stream(SMALL, messages=messages) as topic:
        plain = partial(_ours, bench, topic, messages)
        yield Sides(partial(plain, concurrency=_CONCURRENCY), plain, "our consumer without the option")


@contextmanager
def _awaited(bench: Bench) -> Iterator[Sides]:
    messages = bench.scaled(SMALL.messages // 2)

    async def ours(topic: str) -> float:
        async def handle(message: Message) -> None:
            meter.count(message.value["sensor_id"])

        meter = _Meter(messages)
        await _consumer(bench, topic, meter, handle).run_async()
        return meter.microseconds

    async def theirs(topic: str) -> float:
        meter, context = _Meter(messages), SerializationContext(topic, MessageField.VALUE)
        consumer = AIOConsumer(_peers_settings(bench))
        async with AsyncSchemaRegistryClient({"url": bench.registry}) as registry:
            read = await AsyncAvroDeserializer(registry, conf=_DESERIALIZING)
            await consumer.subscribe([topic])
            while not meter.microseconds:
                for record in await consumer.consume(_AT_ONCE, 0.1):
                    if record.error() is None:
                        meter.count((await read(record.value(), context))["sensor_id"])
        await consumer.close()
        return meter.microseconds

    with bench.stream(SMALL, messages=messages) as topic:
        yield Sides(
            lambda: asyncio.run(ours(topic)),
            lambda: asyncio.run(theirs(topic)),
            "confluent-kafka's AIOConsumer with its async deserializer",
        )


@contextmanager
def _traced(bench: Bench) -> Iterator[Sides]:
    messages = bench.scaled(SMALL.messages // 5)
    if not isinstance(trace.get_tracer_provider(), TracerProvider):
        trace.set_tracer_provider(TracerProvider())

    def theirs(topic: str) -> float:
        read, context = _deserializer(bench, SMALL), SerializationContext(topic, MessageField.VALUE)
        tracer, meter = trace.get_tracer("peer"), _Meter(messages)
        for record in itertools.chain.from_iterable(_records(bench, topic, meter)):
            attributes = {
                "messaging.system": "kafka",
                "messaging.operation.name": "process",
                "messaging.operation.type": "process",
                "messaging.destination.name": topic,
                "messaging.destination.partition.id": str(record.partition()),
                "messaging.consumer.group.name": "peer",
                "messaging.kafka.offset": record.offset(),
            }
            sender = propagate.extract({name: value.decode() for name, value in record.headers() or ()})
            with tracer.start_as_current_span(
                f"process {topic}", sender, trace.SpanKind.CONSUMER, attributes
            ):
                meter.count(read(record.value(), context)["sensor_id"])
        return meter.microseconds

    with bench.stream(SMALL, messages=messages) as topic:
        ours = partial(_ours, bench, topic, messages, tracing=True)
        yield Sides(ours, partial(theirs, topic), "the same spans, written by hand")


@contextmanager
def _forwarding(bench: Bench) -> Iterator[Sides]:
    """The wait for acknowledgements is what counts here, so this row has the time on the clock."""
    messages = bench.scaled(SMALL.messages // 2)
    with (
        bench.stream(SMALL, partitions=1, messages=messages) as source,
        bench.stream(SMALL, partitions=1) as target,
        Producer({"bootstrap.servers": bench.brokers}) as producer,
    ):

        def forward(batch_size: int | None) -> float:
            def one(message: Message) -> object:
                meter.count(message.raw_key)
                return producer.send_bytes(target, message.value, message.raw_key)

            meter = _Meter(messages, time.perf_counter)
            handle = (lambda batch: [*map(one, batch)]) if batch_size else one
            _consumer(bench, source, meter, handle, plain=True, batch_size=batch_size).run()
            return meter.microseconds

        yield Sides(partial(forward, None), partial(forward, _AT_ONCE), f"our batches of {_AT_ONCE}")


ROWS: dict[str, Row] = {
    **{f"Python consumer: {sample}": partial(_by_name, sample) for sample in SAMPLES},
    "Python consumer by a handle": _by_handle,
    "Python consumer with an async handler": _awaited,
    "Python consumer with tracing": _traced,
    f"Python consumer with concurrency={_CONCURRENCY}": _concurrent,
    "Python forwarding, time on the clock": _forwarding,
}
