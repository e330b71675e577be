"""A consumer goes on while a returned delivery is under way, and loses neither a message nor its order."""

import asyncio
import json
import queue
import random
import subprocess
import threading
import time
from concurrent.futures import Future
from unittest import mock

import pytest

from messaging.client import InvalidMessage, Producer, Unavailable, forwarding
from messaging.client.breaker import Breaker
from messaging.client.delivery import Delivery, Unseen
from messaging.client.partition import AssignedPartition
from messaging.client.reading import Reading
from messaging.client.results import Caller
from messaging.client.rules import Rules
from messaging.client.steps import Work
from messaging.client.testing.messages import FakeRecord
from tests.fakes.client_brokers import Broker
from tests.support import harness, seeds
from tests.support.course import build_node_client
from tests.support.harness import wait_for

PRODUCE = 0
TOPIC_REFUSED, UNKNOWN_ERROR, OUT_OF_ORDER = 29, -1, 45
"""Kafka refuses the request after a refused one as out of order; the mock has to be told."""


def records(count):
    fetched = [FakeRecord(b"x", None, [], ("t", 0, offset)) for offset in range(count)]
    for record in fetched:
        record.error = lambda: None
    return fetched


class Forwarder:
    """A partition whose handler returns deliveries that the test completes."""

    def __init__(self, result, **options):
        self.sent = queue.SimpleQueue()
        self.dead = []
        self.producer = Unseen()
        self.work = Work(
            rules=Rules(handle=print, group="g", retry_delay=0, **options),
            breaker=Breaker(1000),
            read=Reading(None, plain=True).message,
            begin=Caller("handle", lambda message: result(self, message), None, bool, "").begin,
            watch=lambda _: None,
            write_dead_letter=lambda record, *_: self.dead.append(record.offset()),
        )
        self.partition = AssignedPartition(self.work, threading.Event(), threading.Event())

    def send(self, message, producer=None):
        delivery = Delivery("out", producer or self.producer)
        self.sent.put((message.offset, delivery))
        return delivery

    def take(self, *offsets):
        """The deliveries of the next calls, which must be of these offsets."""
        calls = [self.sent.get(timeout=10) for _ in offsets]
        assert tuple(offset for offset, _ in calls) == offsets
        return [delivery for _, delivery in calls]

    def reaches(self, offset):
        wait_for(lambda: self.partition.next == offset, f"offset {offset}", pause=0.01)


@pytest.fixture
def forwarder(request, monkeypatch):
    """Starts with so many records, of which the first is acknowledged."""
    monkeypatch.setattr(forwarding, "LEAD_SECONDS", 600)

    def start(count, result=Forwarder.send, **options):
        started = Forwarder(result, **options)
        request.addfinalizer(started.partition.leave)
        started.partition.put(records(count))
        started.take(0)[0].set_result(0)
        return started

    return start


@pytest.mark.parametrize("result", [Forwarder.send, lambda to, message: [None, to.send(message)]])
def test_the_offset_stays_at_the_first_delivery_without_an_acknowledgement(forwarder, result):
    running = forwarder(4, result)
    first, second, third = running.take(1, 2, 3)

    third.set_result(3)
    first.set_result(1)
    running.reaches(2)
    second.set_result(2)

    running.reaches(4)
    assert running.work.breaker.worked == 4


def test_a_failed_delivery_is_repeated_alone_and_then_all_that_ran_ahead(forwarder):
    running = forwarder(4)
    first, second, third = running.take(1, 2, 3)

    second.refuse(Unavailable("no answer"))
    assert [each.is_behind_gap for each in (first, second, third)] == [False, False, True]
    first.set_result(1)
    third.set_result(3)
    (again,) = running.take(2)

    assert (running.partition.next, running.sent.empty()) == (2, True)
    again.set_result(4)
    running.take(3)[0].set_result(5)
    running.reaches(4)


def test_a_message_that_is_refused_for_its_content_becomes_a_dead_letter_and_repeats_no_other(forwarder):
    running = forwarder(3)
    first, second = running.take(1, 2)

    first.refuse(InvalidMessage("too large"))
    assert not second.is_behind_gap
    second.set_result(1)

    running.reaches(3)
    assert (running.dead, running.sent.empty()) == ([1], True)


def test_without_dead_letters_such_a_message_holds_back_the_later_ones(forwarder):
    running = forwarder(3, dead_letters=False)
    first, second = running.take(1, 2)

    first.refuse(error := InvalidMessage("too large"))
    assert second.is_behind_gap
    second.refuse(Unavailable("held back"))

    assert running.partition.join(10)
    assert (running.partition.next, running.partition.crash) == (1, error)


@pytest.mark.parametrize("fails", [False, True])
def test_a_partition_is_given_up_only_after_all_of_its_deliveries(forwarder, fails):
    """Otherwise they could land behind those of its next consumer."""
    running = forwarder(3)
    first, second = running.take(1, 2)

    running.partition.leave()
    first.refuse(Unavailable("no answer")) if fails else first.set_result(1)
    assert not running.partition.join(0.2)
    second.set_result(2)

    assert running.partition.join(10)
    assert running.partition.next == (1 if fails else 3)


@pytest.mark.parametrize("case", ["another future", "another producer", "too many", "too late"])
def test_the_next_call_waits(forwarder, monkeypatch, case):
    done = Future()
    done.set_result(None)
    results = {
        "another future": lambda to, message: [to.send(message), done],
        "another producer": lambda to, message: to.send(message, Unseen()),
    }
    if limit := {"too many": "MOST_CALLS", "too late": "LEAD_SECONDS"}.get(case):
        monkeypatch.setattr(forwarding, limit, 0)
    running = forwarder(3, results.get(case, Forwarder.send))
    (first,) = running.take(1)

    with pytest.raises(queue.Empty):
        running.sent.get(timeout=0.2)

    first.set_result(1)
    running.take(2)[0].set_result(2)
    running.reaches(3)


@pytest.mark.parametrize("seed", seeds.chosen(*range(5)))
def test_no_history_of_failures_commits_an_unwritten_message_or_writes_one_too_early(forwarder, seed):
    draw = random.Random(seed)  # noqa: S311 - repeatable test data
    count = 200
    dropped, invalid, unfit = (set(draw.sample(range(1, count), 10)) for _ in range(3))

    def handle(to, message):
        if message.offset in invalid:
            raise InvalidMessage("wrong")
        return None if message.offset in dropped else to.send(message)

    running = forwarder(count, handle, attempts=1000)
    expected = [offset for offset in range(count) if offset not in dropped | invalid | unfit]
    written, skipped = [0], set()

    def answer():
        while not running.sent.empty():
            offset, delivery = running.sent.get()
            wait_for(lambda delivery=delivery: delivery.chain or delivery._is_watched, "its turn", pause=0)
            skipped.update({each for each in expected if each < (running.partition.next or 0)} - {*written})
            if offset in unfit:
                delivery.refuse(InvalidMessage("too large"))
            elif delivery.is_behind_gap or draw.random() < 0.02:
                delivery.refuse(RuntimeError("refused"))
            else:
                written.append(offset)
                delivery.set_result(0)
        return running.partition.next == count

    wait_for(answer, "the last message", pause=0.001)

    assert (written, skipped) == (expected, set())
    assert running.dead == sorted(invalid | (unfit - dropped))


@pytest.mark.parametrize("is_async", [False, True])
def test_one_key_is_forwarded_in_order_although_kafka_refuses_a_batch(
    start, broker, topic, send_keys, is_async
):
    count = 3000
    send_keys([b"one"] * count)
    broker.create(target := f"{topic}-out")
    deliveries = {}
    most_under_way = 0

    def forward(message):
        nonlocal most_under_way
        if message.offset == count // 2 and message.offset not in deliveries:
            broker.refuse(PRODUCE, TOPIC_REFUSED, OUT_OF_ORDER)
        deliveries[message.offset] = producer.send_bytes(target, b"%d" % message.offset, b"one")
        recent = (deliveries[offset] for offset in range(max(0, message.offset - 9), message.offset + 1))
        most_under_way = max(most_under_way, sum(not each.done() for each in recent))
        return deliveries[message.offset]

    async def forward_in_loop(message):
        return forward(message)

    with Producer(broker.kafka) as producer:
        in_loop = {"run": lambda consumer: asyncio.run(consumer.run_async())} if is_async else {}
        consumer, running = start(forward_in_loop if is_async else forward, **in_loop)
        last = count - 1
        wait_for(lambda: last in deliveries and deliveries[last].is_written, "the last message")
        consumer.stop()
        running.result(20)

    assert first_copies(broker, target) == [*range(count)]
    assert most_under_way == 10


def test_no_message_gets_past_one_that_has_timed_out(start, broker, topic, send_keys):
    """The target comes back as soon as the first delivery has failed, with the later ones still waiting."""
    count = 40
    send_keys([b"one"] * count)
    target = Broker()
    target.create(topic)
    deliveries = {}

    def forward(message):
        is_first_of_outage = message.offset == count // 2 and message.offset not in deliveries
        if is_first_of_outage:
            deliveries[message.offset - 1].result(10)
            target.stop()
        deliveries[message.offset] = delivery = producer.send_bytes(topic, b"%d" % message.offset, b"one")
        if is_first_of_outage:
            delivery.add_done_callback(lambda _: target.start())
            wait_for(lambda: time.monotonic() > delivery.sent_at + 1, "a later timeout for the others")
        return delivery

    with (
        mock.patch.object(forwarding, "LEAD_SECONDS", 600),
        Producer(target.kafka | {"delivery.timeout.ms": 2000, "request.timeout.ms": 1000}) as producer,
    ):
        consumer, running = start(forward)
        wait_for(lambda: deliveries[count - 1].is_written and deliveries[count // 2].is_written, "the end")
        consumer.stop()
        running.result(20)

    assert first_copies(target, topic) == [*range(count)]


@harness.needs("node", "npm")
def test_node_js_does_the_same(broker, topic, send_keys):
    count = 6000
    send_keys([b"one"] * count)
    broker.create(target := f"{topic}-out")
    build_node_client()
    command = [
        "node",
        harness.ROOT / "tests/applications/forward.js",
        json.dumps([broker.kafka, topic, count]),
    ]

    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as node:
        try:
            assert node.stdout.readline()
            broker.refuse(PRODUCE, UNKNOWN_ERROR, OUT_OF_ORDER)
            node.communicate(b"\n", timeout=60)
        finally:
            node.kill()

    assert (node.returncode, first_copies(broker, target)) == (0, [*range(count)])


def first_copies(broker, topic):
    (written,) = broker.all_records(topic, 1)
    return [*dict.fromkeys(int(record.value()) for record in written)]
