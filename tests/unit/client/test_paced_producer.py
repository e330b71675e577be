"""A producer whose broker answers slowly opens more connections, and keeps all its promises on them."""

import itertools
import sys
import threading
import time
from contextlib import suppress

import pytest
from confluent_kafka import KafkaError

from messaging.client import InvalidMessage, Producer, SettingsError, Undelivered
from messaging.client.delivery import Delivery, Unseen
from messaging.client.pacing import flood, pacer
from tests.fakes.client_brokers import Broker

PARTITIONS = 7
PRODUCE = 0


def is_paced(delivery):
    return delivery.chosen_partition >= 0


class Sender:
    """Sends numbered messages steadily."""

    def __init__(self, producer):
        self.producer = producer
        self.deliveries = []

    def send(self, **more):
        number = len(self.deliveries)
        self.deliveries.append(
            self.producer.send_bytes("slow", b"%d" % number, b"key-%d" % (number % 50), **more)
        )
        return self.deliveries[-1]

    def until(self, condition):
        deadline = time.monotonic() + 30
        while not condition():
            assert time.monotonic() < deadline
            self.send()
            time.sleep(0.004)

    def until_paced(self):
        self.until(lambda: self.deliveries and is_paced(self.deliveries[-1]))
        paced = self.deliveries[-1]
        self.until(paced.done)


@pytest.fixture
def slow():
    broker = Broker()
    broker.create("slow", PARTITIONS)
    broker.delay(80)
    return broker


def numbers_by_partition(broker):
    broker.delay(0)
    return [[int(record.value()) for record in records] for records in broker.all_records("slow", PARTITIONS)]


def test_each_partition_keeps_its_order_when_pacing_begins_and_ends(slow):
    with Producer(slow.kafka) as producer:
        sender = Sender(producer)
        sender.until_paced()
        producer.flush()
        assert all(delivery.done() for delivery in sender.deliveries)

        for _ in range(3):
            sender.send().result(10)
        assert not all(map(is_paced, sender.deliveries[-3:]))

    partitions = numbers_by_partition(slow)
    assert all(numbers == sorted(numbers) for numbers in partitions)
    assert sorted(itertools.chain(*partitions)) == [*range(len(sender.deliveries))]
    assert not [thread for thread in threading.enumerate() if thread.name.startswith("messaging-pacing")]


def test_held_messages_outlast_an_outage_and_a_refused_batch(slow):
    """If the batch happens to have only one message, that one is rightly refused as too large."""
    with suppress(Undelivered), Producer(slow.kafka) as producer:
        sender = Sender(producer)
        sender.until_paced()
        slow.refuse(PRODUCE, KafkaError.MSG_SIZE_TOO_LARGE)
        sender.until(sender.send().done)
        slow.stop()
        before = len(sender.deliveries)
        sender.until(lambda: len(sender.deliveries) > before + 100)
        slow.start()

    errors = {number: error for number, each in enumerate(sender.deliveries) if (error := each.exception(0))}
    assert len(errors) <= 1
    assert all(isinstance(error, InvalidMessage) for error in errors.values())
    assert {*itertools.chain(*numbers_by_partition(slow))} == {*range(len(sender.deliveries))} - {*errors}


def test_a_held_message_has_the_time_and_the_content_of_its_call(slow):
    with Producer(slow.kafka) as producer:
        Sender(producer).until_paced()
        content = bytearray(b"-1")
        before = time.time_ns() // 10**6
        delivery = producer.send_bytes("slow", content, partition=0)
        after = time.time_ns() // 10**6
        content[1:] = b"2"

    slow.delay(0)
    record = slow.records("slow", delivery.result() + 1)[-1]
    assert record.value() == b"-1"
    assert before <= record.timestamp()[1] <= after


def test_a_held_message_that_cannot_be_sent_fails_alone(slow):
    with Producer(slow.kafka) as producer:
        sender = Sender(producer)
        sender.until_paced()

        with pytest.raises(SettingsError):
            producer.send_bytes("slow", b"", partition=PARTITIONS).result(10)
        with pytest.raises(TypeError):
            producer.send_bytes("slow", b"", b"k", [("name", 5)])

        assert sender.send().result(10) >= 0


def test_callbacks_run_one_at_a_time(slow):
    running = threading.Lock()
    overlaps = []

    def callback(_):
        if not running.acquire(blocking=False):
            overlaps.append(threading.current_thread())
            return
        time.sleep(0.002)
        running.release()

    with Producer(slow.kafka) as producer:
        sender = Sender(producer)
        sender.until_paced()
        for _ in range(200):
            sender.send().add_done_callback(callback)

    assert not overlaps


@pytest.mark.parametrize("ending", ["flush", "close"])
@pytest.mark.parametrize(("own", "within"), [({}, "_hold"), ({"linger.ms": 5}, "_produce")])
def test_a_signal_handler_that_interrupts_a_send_can_wait_for_the_earlier_messages(slow, own, within, ending):
    """A tracing function runs in the midst of its thread's work, as a signal handler does."""

    def handler(frame, *_):
        if frame.f_code.co_name == within:
            getattr(producer, ending)()
            sys.exit()

    with Producer(slow.kafka | own) as producer:
        sender = Sender(producer)
        if not own:
            sender.until_paced()
        for _ in range(50):
            sender.send()
        before = sys.gettrace()
        sys.settrace(handler)
        try:
            with pytest.raises(SystemExit):
                sender.send()
        finally:
            sys.settrace(before)

        assert all(delivery.done() for delivery in sender.deliveries)


def test_a_flood_ends_the_pacing_in_order(slow, monkeypatch):
    with Producer(slow.kafka) as producer:
        sender = Sender(producer)
        sender.until_paced()
        monkeypatch.setattr(flood, "MOST_PER_SECOND", 10)

        sender.until(lambda: not is_paced(sender.deliveries[-1]))

    assert all(numbers == sorted(numbers) for numbers in numbers_by_partition(slow))


def test_pacing_stays_off_while_too_many_producers_of_the_process_are_slow(slow, monkeypatch):
    monkeypatch.setattr(pacer, "MOST_PRODUCERS", 0)
    with Producer(slow.kafka) as producer:
        sender = Sender(producer)
        sender.until(lambda: len(sender.deliveries) > 600)
        assert not any(map(is_paced, sender.deliveries))

        monkeypatch.setattr(pacer, "MOST_PRODUCERS", 1)
        sender.until_paced()


def test_a_buffer_is_sent_also_without_pacing(slow):
    with Producer(slow.kafka) as producer:
        producer.send_bytes("slow", bytearray(b"1"), memoryview(b"k"), partition=0)

    assert slow.values("slow", 1) == [b"1"]


def test_no_message_is_taken_while_too_many_paced_ones_wait(slow, monkeypatch):
    with Producer(slow.kafka) as producer:
        sender = Sender(producer)
        sender.until_paced()
        slow.stop()
        sender.send()
        monkeypatch.setattr(pacer, "MOST_MESSAGES", 1)

        is_taken = producer._poller.offer(Delivery("slow", Unseen()), b"0")
        slow.start()

        assert not is_taken
        assert sender.send().result(30) >= 0
