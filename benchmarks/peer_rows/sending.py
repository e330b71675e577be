"""The Python producer beside confluent-kafka's, which has idempotence and a delivery callback.

Both sides begin with a dict and a text key, and end when Kafka has acknowledged each message.
"""

import asyncio
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from functools import partial
from typing import Any

import confluent_kafka
from confluent_kafka.aio import AIOProducer
from confluent_kafka.schema_registry import AsyncSchemaRegistryClient, SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AsyncAvroSerializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import descriptor_pool, message_factory
from opentelemetry import propagate, trace
from opentelemetry.sdk.trace import ReadableSpan, SpanProcessor, TracerProvider

from benchmarks.peer_rows.bench import Bench, Row, Sides
from benchmarks.peer_rows.samples import SAMPLES, SMALL, Sample
from messaging import languages
from messaging.client import Producer, StreamHandle

type Messages = Sequence[tuple[Any, Any]]
"""Keys and values."""
type Job = Callable[[Messages], object]

_TASKS = 500
_FIRST_MESSAGES = [(b"key", bytes(20_000))] * 101
"""A new producer of ours sends only as Kafka answers, until it has written these 2 MB."""
_SERIALIZING = {"subject.name.strategy.type": "TOPIC"}
"""The fastest way to a subject's name."""


class _Peer:
    """confluent-kafka's producer, used as its documentation shows."""

    def __init__(self, bench: Bench, topic: str) -> None:
        self.producer = confluent_kafka.Producer(_peers_settings(bench))
        self.topic = topic
        self._acknowledged = 0

    def on_delivery(self, error: object, _: object) -> None:
        self._acknowledged += error is None

    def send(self, serialize: Callable[[Any, SerializationContext], Any], messages: Messages) -> None:
        producer, topic, on_delivery = self.producer, self.topic, self.on_delivery
        context = SerializationContext(topic, MessageField.VALUE)
        for key, value in messages:
            producer.produce(topic, serialize(value, context), key, on_delivery=on_delivery)
            producer.poll(0)
        self.flush(len(messages))

    def send_bytes(self, messages: Messages) -> None:
        producer, topic, on_delivery = self.producer, self.topic, self.on_delivery
        for key, value in messages:
            producer.produce(topic, value, key, on_delivery=on_delivery)
            producer.poll(0)
        self.flush(len(messages))

    def send_traced(self, serialize: Callable[[Any, SerializationContext], Any], messages: Messages) -> None:
        """The plainest spans like ours: they have the same attributes, and end with Kafka's answer."""
        producer, topic = self.producer, self.topic
        context = SerializationContext(topic, MessageField.VALUE)
        tracer = trace.get_tracer("peer")
        attributes = {
            "messaging.system": "kafka",
            "messaging.operation.name": "send",
            "messaging.operation.type": "send",
            "messaging.destination.name": topic,
        }

        def end(span: trace.Span, error: object, message: Any) -> None:
            span.set_attribute("messaging.kafka.offset", message.offset())
            span.end()
            self._acknowledged += error is None

        for key, value in messages:
            span = tracer.start_span(f"send {topic}", kind=trace.SpanKind.PRODUCER, attributes=attributes)
            headers: dict[str, Any] = {}
            propagate.inject(headers, trace.set_span_in_context(span))
            data = serialize(value, context)
            producer.produce(topic, data, key, headers=headers, on_delivery=partial(end, span))
            producer.poll(0)
        self.flush(len(messages))

    def flush(self, messages: int) -> None:
        self.producer.flush()
        _check(self._acknowledged, messages)
        self._acknowledged = 0


class _SpanCounter(SpanProcessor):
    def __init__(self) -> None:
        self._spans = 0

    def on_end(self, span: ReadableSpan) -> None:
        del span
        self._spans += 1

    def take(self, spans: int) -> None:
        """Checks their number. Our last ones end just after `flush`."""
        deadline = time.monotonic() + 10
        while self._spans < spans and time.monotonic() < deadline:
            time.sleep(0.001)
        _check(self._spans, spans)
        self._spans = 0


def _peers_settings(bench: Bench) -> dict[str, Any]:
    return {"bootstrap.servers": bench.brokers, "enable.idempotence": True}


def _producer(bench: Bench, *, tracing: bool = False) -> Producer:
    return Producer({"bootstrap.servers": bench.brokers}, {"url": bench.registry}, tracing=tracing)


def _serializer(sample: Sample, registry: Any) -> Any:
    if sample.language == "Avro":
        return AvroSerializer(registry, sample.schema, conf=_SERIALIZING)
    if sample.language == "JSON Schema":
        return JSONSerializer(sample.schema, registry, conf=_SERIALIZING)
    file: Any = languages.of_text(sample.schema).read(sample.schema)
    described = descriptor_pool.DescriptorPool().AddSerializedFile(file.descriptor.SerializeToString())
    generated = message_factory.GetMessageClass(described.message_types_by_name[file.messages[0]])
    serialize = ProtobufSerializer(generated, registry, _SERIALIZING)
    return lambda value, context: serialize(generated(**value), context)


def _send(producer: Producer, stream: Any, messages: Messages) -> None:
    for key, value in messages:
        producer.send(stream, value, key=key)
    producer.flush()  # raises unless each message is acknowledged


def _send_bytes(producer: Producer, topic: str, messages: Messages) -> None:
    for key, value in messages:
        producer.send_bytes(topic, value, key)
    producer.flush()


def _check(done: int, messages: int) -> None:
    if done != messages:
        raise RuntimeError(f"{done} of {messages} messages were done")


def _microseconds(job: Job, messages: Messages) -> float:
    began = time.process_time()
    job(messages)
    return (time.process_time() - began) / len(messages) * 1e6


def _sides(ours: Job, theirs: Job, messages: Messages, peer: str) -> Sides:
    for job in (ours, theirs):
        job(messages[:_TASKS])
    return Sides(partial(_microseconds, ours, messages), partial(_microseconds, theirs, messages), peer)


@contextmanager
def _clients(bench: Bench, sample: Sample, *, tracing: bool = False) -> Iterator[tuple[Producer, _Peer, Any]]:
    """Our producer, the peer, and its serializer."""
    with (
        bench.stream(sample) as topic,
        _producer(bench, tracing=tracing) as producer,
        SchemaRegistryClient({"url": bench.registry}) as registry,
    ):
        _send_bytes(producer, topic, _FIRST_MESSAGES)
        yield producer, _Peer(bench, topic), _serializer(sample, registry)


@contextmanager
def _by_name(sample: Sample, bench: Bench) -> Iterator[Sides]:
    messages = [*sample.keyed(bench.scaled(sample.messages // 2))]
    with _clients(bench, sample) as (producer, peer, serialize):
        ours, theirs = partial(_send, producer, peer.topic), partial(peer.send, serialize)
        yield _sides(ours, theirs, messages, "confluent-kafka with its serializer")


@contextmanager
def _by_handle(bench: Bench) -> Iterator[Sides]:
    messages = [*SMALL.keyed(bench.scaled(SMALL.messages // 2))]
    with _clients(bench, SMALL) as (producer, peer, serialize):
        schema = {"type": "AVRO", "schema": SMALL.schema}
        handle: StreamHandle = StreamHandle(
            {"name": peer.topic, "version": 1, "value": schema, "key": None, "queues": [], "settings": {}}
        )
        ours, theirs = partial(_send, producer, handle), partial(peer.send, serialize)
        yield _sides(ours, theirs, messages, "confluent-kafka with its serializer")


@contextmanager
def _new_producer(bench: Bench) -> Iterator[Sides]:
    messages = [*SMALL.keyed(bench.scaled(25_000))]

    def after_first(job: Job) -> float:
        job(messages[:1])
        return _microseconds(job, messages)

    with bench.stream(SMALL) as topic, SchemaRegistryClient({"url": bench.registry}) as registry:
        serialize = _serializer(SMALL, registry)

        def ours() -> float:
            with _producer(bench) as producer:
                return after_first(partial(_send, producer, topic))

        def theirs() -> float:
            return after_first(partial(_Peer(bench, topic).send, serialize))

        yield Sides(ours, theirs, "confluent-kafka with its serializer")


@contextmanager
def _bytes(bench: Bench) -> Iterator[Sides]:
    with _clients(bench, SMALL) as (producer, peer, serialize):
        data = serialize(SMALL.value(0), SerializationContext(peer.topic, MessageField.VALUE))
        messages = [(key.encode(), data) for key, _ in SMALL.keyed(bench.scaled(80_000))]
        ours = partial(_send_bytes, producer, peer.topic)
        yield _sides(ours, peer.send_bytes, messages, "confluent-kafka's bare produce")


@contextmanager
def _traced(bench: Bench) -> Iterator[Sides]:
    provider = trace.get_tracer_provider()
    if not isinstance(provider, TracerProvider):
        trace.set_tracer_provider(provider := TracerProvider())
    provider.add_span_processor(counter := _SpanCounter())

    def counted(job: Job, messages: Messages) -> None:
        job(messages)
        counter.take(len(messages))

    messages = [*SMALL.keyed(bench.scaled(20_000))]
    with _clients(bench, SMALL, tracing=True) as (producer, peer, serialize):
        counter.take(len(_FIRST_MESSAGES))
        ours, theirs = partial(_send, producer, peer.topic), partial(peer.send_traced, serialize)
        yield _sides(
            partial(counted, ours), partial(counted, theirs), messages, "the same spans, written by hand"
        )


@contextmanager
def _awaited(bench: Bench) -> Iterator[Sides]:
    """Each task awaits a message's acknowledgement before it sends its next one."""
    messages = [*SMALL.keyed(max(1, bench.scaled(40_000) // _TASKS) * _TASKS)]

    async def in_tasks(send: Callable[[Messages], Any], messages: Messages) -> None:
        await asyncio.gather(*(send(messages[task::_TASKS]) for task in range(_TASKS)))

    async def connect_peer(registry: Any) -> tuple[Any, Any]:
        serialize = await AsyncAvroSerializer(registry, SMALL.schema, conf=_SERIALIZING)
        return AIOProducer(_peers_settings(bench), batch_size=_TASKS), serialize

    with bench.stream(SMALL) as topic, _producer(bench) as producer, asyncio.Runner() as runner:
        _send_bytes(producer, topic, _FIRST_MESSAGES)
        registry = AsyncSchemaRegistryClient({"url": bench.registry})
        peer, serialize = runner.run(connect_peer(registry))
        context = SerializationContext(topic, MessageField.VALUE)

        async def our_task(messages: Messages) -> None:
            for key, value in messages:
                await producer.send(topic, value, key=key)

        async def peers_task(messages: Messages) -> None:
            for key, value in messages:
                await (await peer.produce(topic, await serialize(value, context), key))

        async def with_polls(messages: Messages) -> None:
            """By itself, the peer takes reports only with a new batch, or after a second without messages."""
            sending = asyncio.ensure_future(in_tasks(peers_task, messages))
            while not sending.done():
                await peer.poll(0.1)
            await sending

        try:
            yield _sides(
                lambda messages: runner.run(in_tasks(our_task, messages)),
                lambda messages: runner.run(with_polls(messages)),
                messages,
                "confluent-kafka's AIOProducer with its async serializer",
            )
        finally:
            runner.run(peer.close())
            runner.run(registry.aclose())


ROWS: dict[str, Row] = {
    **{f"Python send: {sample}": partial(_by_name, sample) for sample in SAMPLES},
    "Python send by a handle": _by_handle,
    "Python send, a new producer's first 2 MB": _new_producer,
    "Python send_bytes": _bytes,
    f"Python send, awaited by {_TASKS} tasks": _awaited,
    "Python send with tracing": _traced,
}
