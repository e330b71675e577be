"""Each message is delivered or reported as refused, and a caller's failure does not affect other messages."""

import asyncio
import os
import signal
import subprocess
import sys
import threading
import time

import pytest
from confluent_kafka import KafkaError, KafkaException

from messaging.client import InvalidMessage, Producer, SettingsError, Unavailable, Undelivered
from messaging.client.testing import FakeProducer
from tests.fakes.client_brokers import fail
from tests.unit.client.conftest import ROOT

SHORT_TIMEOUT = {"delivery.timeout.ms": 300}
"""Settings for messages that should time out."""
READING = {"sensor_id": "s-1", "timestamp": 1, "value": 21.5, "unit": "celsius"}
PRODUCE = 0
TOO_LARGE = 10
INVALID_RECORD = 87


def wait_until(condition):
    """Waits up to 10 seconds for the condition to hold."""
    deadline = time.monotonic() + 10
    while not condition():
        assert time.monotonic() < deadline
        time.sleep(0.01)


def test_leaving_the_with_block_waits_until_a_stopped_broker_is_back(broker, topic):
    broker.stop()
    with Producer(broker.kafka) as producer:
        delivery = producer.send_bytes(topic, b"1")
        threading.Timer(0.2, broker.start).start()

    assert delivery.result(0) == 0
    assert broker.values(topic, 1) == [b"1"]


def test_close_reports_only_refused_messages_whose_results_nobody_read(broker, topic):
    broker.stop()
    producer = Producer(broker.kafka | SHORT_TIMEOUT)
    deliveries = [producer.send_bytes(name, b"") for name in ("one", "two", "two", "seen")]
    with pytest.raises(KafkaException):
        deliveries[-1].result()

    with pytest.raises(Undelivered) as raised:
        producer.close()

    text = str(raised.value)
    assert text.startswith("3 ")
    assert "two" in text
    assert "seen" not in text


def test_close_does_not_raise_if_the_result_was_read_after_the_refusal(broker, topic):
    broker.stop()
    with Producer(broker.kafka | SHORT_TIMEOUT) as producer:
        delivery = producer.send_bytes(topic, b"")
        wait_until(delivery.done)
        assert isinstance(delivery.exception(), KafkaException)


def test_an_error_in_the_with_block_is_raised_and_undelivered_messages_are_logged(broker, topic, caplog):
    def work():
        with Producer(broker.kafka | SHORT_TIMEOUT) as producer:
            producer.send_bytes(topic, b"")
            raise ZeroDivisionError

    broker.stop()
    with pytest.raises(ZeroDivisionError):
        work()

    assert topic in caplog.text


def test_an_interrupted_close_logs_the_undelivered_messages(broker, topic, caplog):
    broker.stop()
    producer = Producer(broker.kafka)
    delivery = producer.send_bytes(topic, b"")
    threading.Timer(0.2, os.kill, (os.getpid(), signal.SIGINT)).start()

    with pytest.raises(KeyboardInterrupt):
        producer.close()

    assert topic in caplog.text
    broker.start()
    delivery.result(10)  # or it would take an answer that is meant for the next test


def test_messages_are_delivered_at_exit_if_the_program_does_not_call_close(broker, topic):
    program = f"from messaging.client import Producer; Producer({broker.kafka}).send_bytes({topic!r}, b'1')"

    subprocess.run([sys.executable, "-c", program], cwd=ROOT, check=True)

    assert broker.values(topic, 1) == [b"1"]


def test_all_messages_are_delivered_despite_timeouts_cancellations_and_a_failing_callback(broker, topic):
    async def impatient(producer):
        with pytest.raises(TimeoutError):
            await asyncio.wait_for(producer.send_bytes(topic, b"1"), 0.05)
        waiting = asyncio.ensure_future(producer.send_bytes(topic, b"2"))
        await asyncio.sleep(0)
        waiting.cancel()

    broker.stop()
    with Producer(broker.kafka) as producer:
        asyncio.run(impatient(producer))
        third = producer.send_bytes(topic, b"3")
        third.cancel()
        third.add_done_callback(lambda _: sys.exit())
        broker.start()

        assert asyncio.run(asyncio.wait_for(producer.send_bytes(topic, b"4"), 10)) == 3

    assert broker.values(topic, 4) == [b"1", b"2", b"3", b"4"]


def test_send_does_not_block_the_event_loop_while_the_registry_is_slow(broker, schemas, topic):
    async def main():
        async with Producer(broker.kafka, {"url": schemas.url}) as producer:
            reading = dict(READING)
            began = time.monotonic()
            first = producer.send("sensor-data", reading)
            reading["sensor_id"] = "changed"
            second = producer.send("sensor-data", reading)
            raw = producer.send_bytes("sensor-data", b"raw")
            blocked = time.monotonic() - began
            schemas.ready.set()
            return blocked, [await first, await second, await raw]

    schemas.ready.clear()
    blocked, offsets = asyncio.run(main())

    assert blocked < 0.5
    assert offsets == sorted(offsets)
    first, second, _ = broker.values("sensor-data", offsets[-1] + 1)[-3:]
    assert b"s-1" in first
    assert b"changed" in second


def test_send_does_not_block_the_event_loop_while_the_queue_is_full(broker, topic):
    async def main():
        async with Producer(broker.kafka | {"queue.buffering.max.messages": 2}) as producer:
            sent = [producer.send_bytes(topic, b"%d" % number) for number in range(9)]
            broker.start()
            return await asyncio.gather(*sent)

    broker.stop()

    assert asyncio.run(main()) == list(range(9))
    assert broker.values(topic, 9) == [b"%d" % number for number in range(9)]


@pytest.mark.parametrize("code", [KafkaError.OUT_OF_ORDER_SEQUENCE_NUMBER, KafkaError._INCONSISTENT])
def test_after_a_fatal_error_another_producer_takes_over(broker, topic, code):
    topic = f"{topic}{code}"
    broker.create(topic)
    with Producer(broker.kafka) as producer:
        producer.send_bytes(topic, b"1").result()
        broker.stop()
        in_flight = producer.send_bytes(topic, b"2")
        fail(producer._poller._direct._producer, code, "lost count")
        with pytest.raises(KafkaException) as refused:
            in_flight.result(10)
        broker.start()

        assert producer.send_bytes(topic, b"3").result(10) == 1

    assert topic in str(refused.value)
    assert "lost count" in str(refused.value)
    assert isinstance(refused.value, Unavailable)
    assert broker.values(topic, 2) == [b"1", b"3"]


@pytest.mark.parametrize("reason", [TOO_LARGE, INVALID_RECORD])
def test_the_messages_of_a_refused_batch_are_sent_again_and_delivered(broker, topic, reason):
    broker.refuse(PRODUCE, reason)
    with Producer(broker.kafka | {"linger.ms": 100}) as producer:
        deliveries = [
            producer.send_bytes(topic, b"%d" % number, headers=[("a", b"1")]) for number in range(3)
        ]

        assert len({delivery.result(10) for delivery in deliveries}) == 3


@pytest.mark.parametrize("reason", [TOO_LARGE, INVALID_RECORD])
@pytest.mark.parametrize("is_first", [False, True], ids=["a later batch", "the first batch"])
def test_a_key_keeps_its_order_after_a_refused_batch(broker, topic, reason, is_first, caplog):
    values = [b"%d" % number for number in range(200)]
    with Producer(broker.kafka | {"batch.num.messages": 50}) as producer:
        if not is_first:
            producer.send_bytes(topic, b"first", b"key").result(10)
        broker.refuse(PRODUCE, reason)
        deliveries = [producer.send_bytes(topic, value, b"key") for value in values]

    offsets = [delivery.result(0) for delivery in deliveries]
    assert offsets == sorted(offsets)
    assert broker.values(topic, offsets[-1] + 1)[-200:] == values
    assert not [
        line for line in caplog.records if line.name == "messaging.client.kafka" and "gap" in line.message
    ]


def test_a_callback_may_send_while_a_refused_batch_is_sent_again(broker, topic):
    later = []
    broker.refuse(PRODUCE, TOO_LARGE)
    with Producer(broker.kafka | {"linger.ms": 100}) as producer:
        first = producer.send_bytes(topic, b"1")
        first.add_done_callback(lambda _: later.append(producer.send_bytes(topic, b"3")))
        producer.send_bytes(topic, b"2")
        wait_until(lambda: later)

    assert broker.values(topic, 3) == [b"1", b"2", b"3"]


def test_a_message_that_is_too_large_is_invalid(broker, topic):
    broker.refuse(PRODUCE, TOO_LARGE)
    with Producer(broker.kafka) as producer, pytest.raises(InvalidMessage, match=topic):
        producer.send_bytes(topic, b"").result(10)


def test_a_message_without_a_key_for_a_compacted_topic_is_invalid(broker, topic):
    broker.refuse(PRODUCE, INVALID_RECORD)
    with Producer(broker.kafka) as producer, pytest.raises(InvalidMessage, match=f"{topic}.* key"):
        producer.send_bytes(topic, b"").result(10)


@pytest.mark.filterwarnings("ignore:This process .* is multi-threaded:DeprecationWarning")
def test_send_after_a_fork_is_refused_with_advice_and_the_parent_can_still_send(broker, schemas, topic):
    with Producer(broker.kafka, {"url": schemas.url}) as producer:
        producer.send_bytes(topic, b"1").result()
        reading, writing = os.pipe()
        if (child := os.fork()) == 0:
            try:
                with producer:
                    producer.send("sensor-data", READING)
            except BaseException as error:  # noqa: BLE001 - the parent process checks the error
                os.write(writing, f"{type(error).__name__}: {error}".encode())
            os._exit(0)
        os.close(writing)
        with os.fdopen(reading) as pipe:
            text = pipe.read()
        os.waitpid(child, 0)

        assert text.startswith("SettingsError")
        assert "post_fork" in text
        assert producer.send_bytes(topic, b"2").result(10) == 1


def test_send_is_refused_also_after_a_fork_that_skips_the_hooks_of_python():
    program = """
import ctypes, os
from messaging.client.testing import FakeProducer
producer = FakeProducer()
if ctypes.PyDLL(None).fork():
    os.wait()
else:
    producer.send_bytes("readings", b"")
"""
    ended = subprocess.run([sys.executable, "-c", program], cwd=ROOT, check=True, capture_output=True)

    assert b"post_fork" in ended.stderr


def test_close_does_not_wait_for_a_message_whose_send_raised(broker, topic):
    with Producer(broker.kafka) as producer, pytest.raises(TypeError):
        producer.send_bytes(topic, b"", headers=[("number", 7)])


def test_send_after_close_is_refused(broker, topic):
    producer = Producer(broker.kafka)
    producer.close()
    producer.close()

    with pytest.raises(SettingsError, match="closed"):
        producer.send_bytes(topic, b"")


def test_send_succeeds_once_a_missing_schema_is_registered(broker, schemas):
    versions = dict(schemas.versions)
    schemas.versions.clear()
    with Producer(broker.kafka, {"url": schemas.url}) as producer:
        with pytest.raises(SettingsError, match="sensor-data-value"):
            producer.send("sensor-data", READING)
        schemas.versions |= versions

        assert producer.send("sensor-data", READING).result(10) >= 0


def test_send_waits_until_an_unavailable_registry_recovers(broker, schemas, caplog):
    schemas.instead[""] = 503, b""
    threading.Timer(0.5, schemas.instead.clear).start()
    with Producer(broker.kafka, {"url": schemas.url}) as producer:
        assert producer.send("sensor-data", READING).result(10) >= 0


@pytest.mark.parametrize(
    "call",
    [
        lambda producer, topic: producer.send(topic, READING, "k1"),
        lambda producer, topic: producer.send(topic, READING, offset=3),
        lambda producer, topic: producer.send(READING, topic),
        lambda producer, topic: producer.send_bytes(topic, READING),
        lambda producer, topic: producer.send_bytes(topic, b"1", on_delivery=print),
    ],
)
def test_send_with_wrong_arguments_raises_a_type_error_that_shows_the_correct_call(broker, topic, call):
    with Producer(broker.kafka) as producer:
        with pytest.raises(TypeError, match=r"Call send(_bytes)?\(topic, value, key"):
            call(producer, topic)

        offset = producer.send_bytes(topic, b"right", headers={"as": b"a mapping"}).result()

    assert {*broker.values(topic, offset + 1)} == {b"right"}


def test_flush_waits_for_earlier_messages_and_leaves_the_producer_open(broker, topic):
    broker.stop()
    with Producer(broker.kafka) as producer:
        first = producer.send_bytes(topic, b"1")
        with pytest.raises(TimeoutError):
            producer.flush(0.05)
        broker.start()

        producer.flush()

        assert first.result(0) == 0
        assert producer.send_bytes(topic, b"2").result(10) == 1


def test_flush_reports_each_refused_message_once(broker, topic):
    broker.stop()
    with Producer(broker.kafka | SHORT_TIMEOUT) as producer:
        for _ in range(2):
            delivery = producer.send_bytes(topic, b"")
            with pytest.raises(Undelivered, match=r"^1 "):
                producer.flush()
            assert delivery.exception()


@pytest.mark.parametrize("method", ["flush", "close"])
def test_waiting_for_the_producer_in_a_deliverys_callback_is_refused(broker, topic, method):
    errors = []

    def flush(_):
        with pytest.raises(SettingsError, match="callback") as refused:
            getattr(producer, method)()
        errors.append(refused.value)

    broker.stop()
    with Producer(broker.kafka) as producer:
        producer.send_bytes(topic, b"").add_done_callback(flush)
        broker.start()
        wait_until(lambda: errors)


def test_an_injected_header_replaces_those_of_its_name():
    producer = FakeProducer(ROOT / "schemas", inject=lambda carrier: carrier.update(traceparent="new"))

    producer.send("sensor-data", READING, headers=[("traceparent", b"old"), ("a", b"1"), ("a", b"2")])

    assert producer.sent[0].headers == [("a", b"1"), ("a", b"2"), ("traceparent", b"new")]
