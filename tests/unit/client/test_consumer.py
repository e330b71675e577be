"""A consumer skips no message, repeats as few as it can, and says why if it cannot continue."""

import asyncio
import contextvars
import hashlib
import math
import os
import signal
import threading
from contextlib import contextmanager
from dataclasses import replace

import confluent_kafka
import pytest
from confluent_kafka import KafkaException

from messaging.client import Consumer, InvalidMessage, Producer, SettingsError
from tests.support import signals
from tests.support.harness import wait_for
from tests.unit.client.conftest import BROKEN, SENSOR_DATA, record

READING = record(BROKEN["good"])
JOIN_GROUP = 11
HEARTBEAT = 12
GROUP_REFUSED = 30
FENCED = 82


@pytest.fixture
def make_consumer(broker, schemas, topic):
    """Makes consumers of the test's stream."""

    def make_consumer(handle, **kafka):
        timeouts = {"session.timeout.ms": 6000, "heartbeat.interval.ms": 100}
        return Consumer(
            topic, topic, handle, kafka=broker.kafka | timeouts | kafka, registry={"url": schemas.url}
        )

    return make_consumer


@pytest.fixture
def send(broker, topic):
    """Returns a function that writes one message and returns its offset."""
    with Producer(broker.kafka) as producer:
        yield lambda: producer.send_bytes(topic, READING).result(10)


def test_on_commit_is_told_of_the_offset_after_the_last_message(make_consumer, send):
    committed = []
    consumer = make_consumer(lambda _: consumer.stop(), on_commit=lambda _, places: committed.extend(places))
    offset = send()

    consumer.run()

    assert offset + 1 in [place.offset for place in committed]


def test_run_raises_if_another_member_has_the_same_group_instance_id(make_consumer, send, broker):
    consumer = make_consumer(lambda _: broker.refuse(HEARTBEAT, FENCED), **{"group.instance.id": "box-1"})
    send()

    with pytest.raises(SettingsError, match="box-1") as refused:
        consumer.run()

    assert isinstance(refused.value, KafkaException)


def test_run_names_group_and_user_if_group_authorization_fails(make_consumer, broker, topic):
    consumer = make_consumer(print)
    consumer._reader._kafka["sasl.username"] = "alerting"  # this broker has no logins
    broker.refuse(JOIN_GROUP, GROUP_REFUSED)

    with pytest.raises(SettingsError) as refused:
        consumer.run()

    for part in (topic, "alerting", "alerting-"):
        assert part in str(refused.value)


def test_async_calls_that_never_suspend_keep_order_and_contexts_and_leave_the_loop_to_others(
    start, send_keys
):
    count = 300
    send_keys([b"one"] * count)
    of_message = contextvars.ContextVar("of_message", default=None)
    calls, ticks = [], []

    async def handle(message):
        calls.append((message.offset, message.attempt, of_message.get()))
        of_message.set(message.offset)
        hashlib.pbkdf2_hmac("sha256", b"work", b"", 1000)
        if (message.offset, message.attempt) == (7, 1):
            raise ValueError

    async def run(consumer):
        running = asyncio.create_task(consumer.run_async())
        while len(calls) <= count and not running.done():
            ticks.append(len(calls))
            await asyncio.sleep(0)
        consumer.stop()
        await running

    start(handle, run=lambda consumer: asyncio.run(run(consumer)))[1].result(60)

    assert calls == sorted([(7, 2, None), *((offset, 1, None) for offset in range(count))])
    assert len({*ticks}) > 10


@contextmanager
def errors_in(path):
    """pytest's `capfd` empties its file after each look, and loses what is written just then."""
    with path.open("wb") as file, os.fdopen(os.dup(2), "wb") as before:
        os.dup2(file.fileno(), 2)
        try:
            yield
        finally:
            os.dup2(before.fileno(), 2)


def test_stopping_takes_a_waiting_assignment_before_it_closes(make_consumer, send, monkeypatch, tmp_path):
    """Otherwise librdkafka's `close` hangs for good, about once in a hundred times."""
    assigned_at_close = []
    log = tmp_path / "stderr"

    class Watched(confluent_kafka.Consumer):
        def __init__(self, settings, **_):
            del settings["logger"]  # without one, librdkafka logs at once, not at the next poll
            super().__init__(settings)

        def subscribe(self, *arguments, **callbacks):
            super().subscribe(*arguments, **callbacks)
            wait_for(lambda: b"-> wait-assign-call" in log.read_bytes(), "a waiting assignment")
            consumer.stop()

        def close(self):
            assigned_at_close.extend(self.assignment())
            super().close()

    send()
    monkeypatch.setattr(confluent_kafka, "Consumer", Watched)
    consumer = make_consumer(print, debug="cgrp")

    with errors_in(log):
        consumer.run()

    assert assigned_at_close


def test_stopping_keeps_the_partition_until_the_handler_returns(make_consumer, send):
    """Otherwise another member would process the same message at the same time."""
    done = threading.Event()

    def handle(_):
        consumer.stop()
        done.wait(1)
        done.set()

    send()
    consumer = make_consumer(handle)
    consumer.run()

    assert done.is_set()


@pytest.mark.parametrize(
    ("seconds", "error"), [(-1, SettingsError), (math.nan, SettingsError), ("7", TypeError)]
)
def test_a_wrong_stop_timeout_is_refused(seconds, error):
    with pytest.raises(error, match="stop_timeout"):
        Consumer("topic", "group", print, stop_timeout=seconds)


def test_a_message_that_was_replayed_for_another_group_is_skipped(make_consumer, broker, topic):
    mine = ("dlq.group", topic.encode())
    theirs = ("dlq.group", b"other")
    source = ("dlq.source.topic", b"other")
    with Producer(broker.kafka) as producer:
        for headers in ([theirs], [mine], [theirs, source], [theirs, ("dlq.error.class", b"poison")], []):
            producer.send_bytes(topic, READING, headers=headers).result(10)
    handled = []

    def handle(message):
        handled.append(message.offset)
        if message.offset == 4:
            consumer.stop()

    consumer = make_consumer(handle)
    consumer.run()

    assert handled == [1, 2, 3, 4]


def test_a_second_signal_stops_the_consumer_while_the_handler_hangs(make_consumer, send):
    send()
    handling = threading.Event()
    stopped = threading.Event()

    def handle(_):
        handling.set()
        stopped.wait()

    def interrupt():
        handling.wait()
        os.kill(os.getpid(), signal.SIGINT)
        consumer._stop.requested.wait()
        os.kill(os.getpid(), signal.SIGINT)

    consumer = make_consumer(handle)
    threading.Thread(target=interrupt).start()

    consumer.run()
    stopped.set()


def test_run_refuses_a_returned_coroutine_and_does_not_commit_its_message(make_consumer, send):
    send()
    with pytest.raises(SettingsError, match="run_async"):
        make_consumer(lambda _: asyncio.sleep(0)).run()

    handled = []
    consumer = make_consumer(lambda message: (handled.append(message.offset), consumer.stop()))
    consumer.run()
    assert handled == [0]


def test_cancelling_run_async_waits_for_the_current_message(make_consumer, send):
    send()
    handled = []

    async def main():
        begun = asyncio.Event()

        async def handle(message):
            begun.set()
            await asyncio.sleep(0.2)
            handled.append(message.offset)

        running = asyncio.create_task(make_consumer(handle).run_async())
        await begun.wait()
        running.cancel()
        with pytest.raises(asyncio.CancelledError):
            await running

    asyncio.run(main())

    assert handled == [0]


def test_run_async_ends_at_a_sigterm_that_reaches_another_thread(make_consumer):
    consumer = make_consumer(lambda _: None)

    def signal_when_the_loop_is_idle():
        wait_for(
            lambda: consumer._reader._partitions and signals.main_thread_is_in("select"), "an idle event loop"
        )
        signal.pthread_kill(threading.get_ident(), signal.SIGTERM)

    threading.Thread(target=signal_when_the_loop_is_idle).start()

    asyncio.run(asyncio.wait_for(consumer.run_async(), 60))


def test_closing_the_event_loop_redelivers_the_current_message_without_a_dead_letter(make_consumer, send):
    send()
    attempts = []
    events = []

    async def main():
        begun = asyncio.Event()

        async def handle(message):
            attempts.append(message.attempt)
            begun.set()
            await asyncio.sleep(60)

        consumer = make_consumer(handle)
        consumer._reader._rules = replace(consumer._reader._rules, watch=events.append)
        running = asyncio.create_task(consumer.run_async())
        await begun.wait()
        return running

    asyncio.run(main())

    assert attempts == [1]
    assert not [event for event in events if event.kind in {"retry", "dead letter"}]
    handled = []
    consumer = make_consumer(lambda message: (handled.append(message.offset), consumer.stop()))
    consumer.run()
    assert handled == [0]


def test_dead_letters_go_to_the_general_queue_if_it_is_the_only_one(broker, schemas):
    name = "one-queue"
    for topic_name in (name, f"{name}.dlq"):
        broker.create(topic_name)
    schemas.versions[f"{name}-value"] = [SENSOR_DATA]
    event_kinds = []

    def refuse(_):
        raise InvalidMessage("no")

    def watch(event):
        event_kinds.append(event.kind)
        consumer.stop()

    with Producer(broker.kafka) as producer:
        producer.send_bytes(name, READING).result(10)
    consumer = Consumer(name, name, refuse, kafka=broker.kafka, registry={"url": schemas.url}, watch=watch)
    consumer.run()

    assert event_kinds == ["dead letter"]
    assert broker.values(f"{name}.dlq", 1) == [READING]


def test_run_without_queues_needs_dead_letters_off_and_then_raises_the_handlers_error(broker, schemas):
    name = "no-queue"
    broker.create(name)
    schemas.versions[f"{name}-value"] = [SENSOR_DATA]
    offsets = []

    def refuse(message):
        offsets.append(message.offset)
        raise InvalidMessage("colder than possible")

    def run(**options):
        # This broker admits a new member only after the previous one's session has expired, even if it left.
        kafka = broker.kafka | {"session.timeout.ms": 3000, "heartbeat.interval.ms": 300}
        Consumer(name, name, refuse, kafka=kafka, registry={"url": schemas.url}, **options).run()

    with Producer(broker.kafka) as producer:
        producer.send_bytes(name, READING).result(10)
    with pytest.raises(SettingsError, match=r"deadLetters\.queues") as refused:
        run()
    assert f"{name}.dlq" in str(refused.value)
    for _ in range(2):
        with pytest.raises(InvalidMessage, match="colder"):
            run(dead_letters=False)
    assert offsets == [0, 0], "the message is not passed over"


@pytest.mark.parametrize(
    "mistake",
    [
        {"handle": lambda key, value: (key, value)},
        {"handle": "print"},
        {"group": print},
        {"watch": 1},
        {"attempts": "3"},
        {"dead_letters": "false"},
        {"outages": "x"},
        pytest.param({"outages": ConnectionError}, id="outages-class"),
        {"kafka": "localhost:9092"},
    ],
    ids=lambda mistake: next(iter(mistake)),
)
def test_creating_a_consumer_with_an_argument_of_the_wrong_type_names_the_argument(mistake):
    with pytest.raises(TypeError, match=next(iter(mistake))):
        Consumer(**{"topics": "orders", "group": "billing", "handle": print} | mistake)


@pytest.mark.parametrize("batches", [{}, {"batch_size": 5, "batch_wait": 60}], ids=["singly", "in batches"])
def test_no_message_is_handled_or_committed_after_stop(broker, batches):
    name = f"stopped-{len(batches)}"
    broker.create(name)
    with Producer(broker.kafka) as producer:
        for number in range(500):
            producer.send_bytes(name, b"", str(number).encode())
    keys = []

    def handle(given):
        keys.extend(message.raw_key for message in (given if batches else [given]))
        if len(keys) == 10:
            consumer.stop()

    consumer = Consumer(name, name, handle, kafka=broker.kafka, plain=True, dead_letters=False, **batches)
    consumer.run()

    assert keys == [str(number).encode() for number in range(10)]
    other = confluent_kafka.Consumer(broker.kafka | {"group.id": name})
    (committed,) = other.committed([confluent_kafka.TopicPartition(name, 0)], 10)
    other.close()
    assert committed.offset == 10


def test_a_paused_partition_is_read_although_one_resume_is_lost(make_consumer, send, monkeypatch):
    """librdkafka drops a `resume` if a rebalance begins at the same moment."""
    paused = threading.Event()
    lost = threading.Event()
    offsets = [send()]

    class Losing(confluent_kafka.Consumer):
        def pause(self, partitions):
            super().pause(partitions)
            paused.set()

        def resume(self, partitions):
            if paused.is_set() and not lost.is_set():
                lost.set()
            else:
                super().resume(partitions)

    def handle(message):
        if message.offset == offsets[0]:
            assert paused.wait(30)
            offsets.append(send())
        else:
            handled.append(message.offset)
            consumer.stop()

    monkeypatch.setattr(confluent_kafka, "Consumer", Losing)
    monkeypatch.setattr("messaging.client.partition.MOST_HELD", 1)
    handled = []
    consumer = make_consumer(handle)
    watchdog = threading.Timer(30, consumer.stop)
    watchdog.start()

    consumer.run()

    watchdog.cancel()
    assert lost.is_set()
    assert handled == offsets[1:]
