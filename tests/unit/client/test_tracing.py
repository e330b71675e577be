"""With `tracing=True`, a handler runs in its sender's trace. The spans are those of OpenTelemetry's SDK."""

import asyncio
import subprocess
import sys

import pytest
from confluent_kafka import KafkaError
from opentelemetry import baggage, context, trace
from opentelemetry.sdk.trace import TracerProvider
from opentelemetry.sdk.trace.export import SimpleSpanProcessor
from opentelemetry.sdk.trace.export.in_memory_span_exporter import InMemorySpanExporter
from opentelemetry.trace import SpanKind, StatusCode

from messaging.client import InvalidMessage, Producer, SettingsError, tracing
from messaging.client.testing import FakeProducer, deliver, message
from messaging.streams.dead_letters import DeadLetterClass, queue_name
from tests.support.harness import wait_for
from tests.unit.client.conftest import ROOT

READING = {"sensor_id": "s1", "timestamp": 1, "value": 21.5, "unit": "celsius"}
PRODUCE = 0


@pytest.fixture
def spans(monkeypatch):
    """Returns the finished spans of a kind. A process can set its provider only once, so this does not."""
    exporter = InMemorySpanExporter()
    provider = TracerProvider(shutdown_on_exit=False)
    provider.add_span_processor(SimpleSpanProcessor(exporter))
    monkeypatch.setattr(tracing, "_tracer", provider.get_tracer("test"))
    return lambda kind: [span for span in exporter.get_finished_spans() if span.kind == kind]


@pytest.mark.parametrize("concurrency", [None, 4])
@pytest.mark.parametrize("is_async", [False, True])
def test_each_call_is_a_child_of_its_send_and_a_dead_letter_keeps_the_trace(
    spans, start, broker, schemas, topic, *, concurrency, is_async
):
    seen = {}

    def handle(received):
        seen[received.offset] = (
            trace.get_current_span().get_span_context().span_id,
            baggage.get_baggage("site"),
        )
        if received.offset == 1:
            raise InvalidMessage

    async def handle_later(received):
        await asyncio.sleep(0)
        handle(received)

    token = context.attach(baggage.set_baggage("site", "north"))
    with Producer(broker.kafka, {"url": schemas.url}, tracing=True) as producer:
        for _ in range(3):
            producer.send(topic, READING, key="s1")
    context.detach(token)
    start(
        handle_later if is_async else handle,
        run=lambda consumer: asyncio.run(consumer.run_async()),
        concurrency=concurrency,
        tracing=True,
    )

    wait_for(lambda: len(spans(SpanKind.CONSUMER)) == 3, "three calls")
    sends, calls = spans(SpanKind.PRODUCER), spans(SpanKind.CONSUMER)
    assert [call.parent.span_id for call in calls] == [send.context.span_id for send in sends]
    assert [seen[offset] for offset in range(3)] == [(call.context.span_id, "north") for call in calls]
    assert [call.status.status_code == StatusCode.ERROR for call in calls] == [False, True, False]
    (letter,) = broker.records(queue_name(topic, DeadLetterClass.VALIDATION_ERROR), 1)
    assert f"{sends[1].context.span_id:016x}" in dict(letter.headers())["traceparent"].decode()


def test_a_batch_links_to_its_senders(spans):
    producer = FakeProducer(ROOT / "schemas", tracing=True)
    for _ in range(3):
        producer.send("sensor-data", READING, headers={"traceparent": b"stale"})

    deliver(lambda _: None, producer.messages("sensor-data"), batch_size=3, tracing=True)

    (call,) = spans(SpanKind.CONSUMER)
    assert [link.context.span_id for link in call.links] == [
        send.context.span_id for send in spans(SpanKind.PRODUCER)
    ]


def test_only_the_span_of_a_single_message_has_an_offset(spans):
    for batch_size in (None, 2):
        deliver(lambda _: None, [message(1)], batch_size=batch_size, tracing=True)

    assert ["messaging.kafka.offset" in call.attributes for call in spans(SpanKind.CONSUMER)] == [True, False]


@pytest.mark.parametrize("convert", [str, str.encode])
def test_a_traceparent_of_the_caller_stays_and_the_span_links_to_it(spans, convert):
    given = f"00-{7:032x}-{9:016x}-01"
    producer = FakeProducer(ROOT / "schemas", tracing=True)

    producer.send("sensor-data", READING, headers={"traceparent": convert(given)})

    assert producer.messages("sensor-data")[0].headers == [("traceparent", given.encode())]
    (send,) = spans(SpanKind.CLIENT)
    assert [link.context.span_id for link in send.links] == [9]


def test_a_refused_message_marks_its_span_and_is_still_reported_by_close(spans, broker, topic):
    producer = Producer(broker.kafka, tracing=True)
    broker.refuse(PRODUCE, KafkaError.TOPIC_AUTHORIZATION_FAILED)
    producer.send_bytes(topic, b"value")

    with pytest.raises(SettingsError):
        producer.close()

    assert [send.status.status_code for send in spans(SpanKind.PRODUCER)] == [StatusCode.ERROR]


def test_opentelemetry_is_needed_only_with_the_option():
    program = """
import sys
sys.modules["opentelemetry"] = None
from messaging.client.testing import deliver, message
deliver(print, [message(1)])
deliver(print, [message(1)], tracing=True)
"""
    done = subprocess.run(
        [sys.executable, "-c", program], cwd=ROOT, capture_output=True, text=True, check=False
    )

    assert done.stdout.count("<Message") == 1
    assert "pip install opentelemetry-api" in done.stderr
    assert "Traceback" not in done.stderr
