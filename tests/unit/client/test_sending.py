"""What a producer sends while Kafka throttles it, and after Kafka has refused a batch."""

import asyncio
import threading
import time
from contextlib import contextmanager
from random import Random

import pytest
from confluent_kafka import KafkaError

from messaging.client import Producer, Unavailable
from messaging.client.delivery import Delivery, Unseen
from messaging.client.placement import Placement
from messaging.client.sending import allowance, postponed, refused_batches, turns
from messaging.client.sending.allowance import (
    CALM_SECONDS,
    FIRST_BYTES,
    FIRST_CREDIT,
    PAUSE_SECONDS,
    Allowance,
    Credit,
)
from messaging.client.sending.message import Outgoing
from messaging.client.sending.refused_batches import Report
from messaging.client.sending.screen import Accepted, Screen
from messaging.client.threads import started
from tests.fakes.client_brokers import Broker
from tests.support import harness

HOUR = 3_600_000
PRODUCE = 0
BLAMELESS = KafkaError._INVALID_DIFFERENT_RECORD


def message(key=b"k", ahead=None, size=0):
    timestamp = None if ahead is None else time.time_ns() // 10**6 + ahead
    return Outgoing(Delivery("t", Unseen(), Placement(None, timestamp)), bytes(size), key, None)


def test_rounds_begin_after_a_pause_and_grow_only_when_they_are_full():
    rounds = Allowance(240, 0)
    assert rounds.begin_round(100, PAUSE_SECONDS - 1) == rounds.begin_round(10**6, 200) == 0

    assert rounds.begin_round(100, PAUSE_SECONDS) == FIRST_BYTES
    rounds.note_round(100)
    assert rounds.begin_round(100, 6) == FIRST_BYTES
    rounds.note_round(FIRST_BYTES)
    rounds.note_throttle(0.5, 7)
    assert rounds.begin_round(100, 7) > FIRST_BYTES
    rounds.note_throttle(2, 8)
    assert (rounds.begin_round(100, 9), rounds.begin_round(100, 10)) == (0, FIRST_BYTES)


def test_rounds_end_only_after_writes_without_a_throttle():
    rounds = Allowance(2, 0)
    assert not rounds.is_over(1000)

    rounds.begin_round(100, 1000)
    rounds.note_throttle(0.1, 1010)

    assert (rounds.is_over(1009 + CALM_SECONDS), rounds.is_over(1011 + CALM_SECONDS)) == (False, True)


def test_a_producer_does_not_wait_out_a_throttle_of_minutes(monkeypatch):
    monkeypatch.setattr(allowance, "PAUSE_SECONDS", 0.1)
    broker = Broker()
    broker.create("held")
    throttles = []
    values = [b"%d" % number for number in range(300)]
    with Producer(broker.kafka | {"throttle_cb": throttles.append}) as producer:
        broker.throttle(240_000)
        producer.send_bytes("held", values[0]).result(30)
        harness.wait_for(lambda: throttles, "the throttle", pause=0.01)

        deliveries = [producer.send_bytes("held", value) for value in values[1:]]

        assert deliveries[-1].result(30) == 299
    assert broker.values("held", 300) == values


@pytest.mark.parametrize(
    ("codes", "ahead", "expected"),
    [
        ([KafkaError.MSG_SIZE_TOO_LARGE], None, [0]),
        ([KafkaError.MSG_SIZE_TOO_LARGE] * 2, None, []),
        ([BLAMELESS, KafkaError.INVALID_TIMESTAMP], HOUR, [1]),
        ([KafkaError.INVALID_RECORD, BLAMELESS, KafkaError.INVALID_RECORD], None, [0, 2]),
        ([KafkaError.INVALID_RECORD, BLAMELESS, KafkaError.INVALID_RECORD], HOUR, []),
    ],
)
def test_a_message_of_a_refused_batch_is_refused_at_once_only_if_the_reason_is_known(codes, ahead, expected):
    batch = [Report(message(ahead=ahead), KafkaError(code), 0) for code in codes]

    assert refused_batches.guilty(batch) == [batch[number] for number in expected]


def test_few_messages_of_a_history_go_alone_and_a_refused_time_stays_in_doubt():
    accepted = Accepted()
    accepted.doubt_records()
    too_old = message(ahead=-25 * HOUR)
    too_old.delivery.error_code = KafkaError.INVALID_TIMESTAMP
    accepted.note_answer(too_old)
    alone = 0

    for each in (message(ahead=-age) for age in range(0, 24 * HOUR, 30_000)):
        if not accepted.covers(each):
            alone += 1
            each.delivery.set_result(0)
            accepted.note_answer(each)

    assert alone < 25
    assert not accepted.covers(too_old)


def test_no_message_overtakes_a_request_that_has_timed_out_on_a_throttled_connection(monkeypatch):
    monkeypatch.setattr(allowance, "PAUSE_SECONDS", 0.1)
    broker = Broker()
    broker.create("held")
    kafka = broker.kafka | {"delivery.timeout.ms": 1500, "batch.num.messages": 1}
    with Producer(kafka) as producer:
        harness.wait_for(lambda: not producer.send_bytes("held", b"").exception(), "a connection")
        broker.delay(100)
        broker.throttle(5000)
        began = time.monotonic()
        for each in [producer.send_bytes("held", b"") for _ in range(2)]:
            each.exception()

        harness.wait_for(lambda: not producer.send_bytes("held", b"").exception(), "a write", pause=0)

        assert time.monotonic() - began > 5


@pytest.mark.parametrize("seed", range(10))
def test_no_bad_message_joins_a_batch_and_each_key_keeps_its_order(seed):
    """Batches and lone messages are answered independently of each other, each in their order."""
    draw = Random(seed)  # noqa: S311
    screen = Screen()
    screen.accepted.doubt_records()
    screen.accepted.doubt_sizes()
    under_way = {False: [], True: []}
    sent, written, alone = [], [], 0

    def is_bad(each):
        ahead = each.delivery.placement.timestamp - each.delivery.created_ms
        return not -24 * HOUR < ahead < HOUR or each.size > 900 or each.key is None

    while len(sent) < 1000 or screen.parked or any(under_way.values()):
        if len(sent) < 1000:
            usual = {"key": b"%d" % draw.randrange(9), "ahead": -draw.randrange(9 * HOUR)}
            fault = draw.choice([{"key": None}, {"ahead": 2 * HOUR}, {"size": 1000, "ahead": 0}, *[{}] * 57])
            sent.append(message(**usual | {"size": draw.randrange(500)} | fault))
            if screen.lets_pass(sent[-1]):
                under_way[False].append(sent[-1])
                screen.note_sent(sent[-1])
            else:
                screen.park(sent[-1])
        for each, is_alone in screen.due():
            under_way[is_alone].append(each)
            alone += is_alone
        is_alone = draw.random() < 0.3
        for each in [under_way[is_alone].pop(0) for _ in under_way[is_alone][:3]]:
            assert is_alone or not is_bad(each)
            if is_bad(each):
                each.delivery.error_code = KafkaError.INVALID_TIMESTAMP if each.key else 0
                each.delivery.refuse(ValueError())
            else:
                written.append(each)
                each.delivery.set_result(0)

    valid = [each for each in sent if not is_bad(each)]
    assert sorted(written, key=lambda each: each.key) == sorted(valid, key=lambda each: each.key)
    assert alone < len(sent) - len(valid) + 40


def test_a_new_producer_earns_its_credit_and_gets_a_little_without_answers():
    credit = Credit()
    assert (credit.take(FIRST_CREDIT), credit.take(1)) == (True, False)

    credit.earn(1000)
    assert (credit.take(2000), credit.take(1000), credit.take(1)) == (True, True, False)
    credit.renew(5)
    assert (credit.bytes, credit.is_over) == (FIRST_CREDIT, False)


def test_no_message_of_its_line_passes_an_expired_one_that_may_still_be_written():
    screen = Screen()
    screen.accepted.doubt_sizes()
    first, second = message(), message()
    screen.park(first)
    assert [*screen.due()] == [(first, True)]
    screen.accepted = Accepted()
    screen.park(second)

    first.delivery.expire(TimeoutError())
    assert first.delivery.done()
    assert [*screen.due()] == []

    first.delivery.set_result(0)
    assert [*screen.due()] == [(second, False)]


def test_a_report_without_an_offset_is_no_acknowledgement(broker, topic):
    """The mock's answer makes librdkafka report as it does for a first batch that a second has overtaken."""
    broker.refuse(PRODUCE, KafkaError.DUPLICATE_SEQUENCE_NUMBER)

    with Producer(broker.kafka) as producer:
        assert isinstance(producer.send_bytes(topic, b"").exception(30), Unavailable)


def test_a_timeout_counts_from_send_also_for_a_message_that_waits_for_room(broker, topic):
    async def main():
        kafka = broker.kafka | {"queue.buffering.max.messages": 1, "delivery.timeout.ms": 300}
        async with Producer(kafka) as producer:
            sent = asyncio.gather(
                *(producer.send_bytes(topic, b"") for _ in range(100)), return_exceptions=True
            )
            return await asyncio.wait_for(sent, 25)

    broker.stop()

    assert all(isinstance(error, Unavailable) for error in asyncio.run(main()))


def test_an_event_loop_cannot_pile_up_messages_without_end(broker, topic, monkeypatch):
    async def main():
        async with Producer(broker.kafka | {"queue.buffering.max.messages": 1}) as producer:
            sent = [producer.send_bytes(topic, b"") for _ in range(30)]
            broker.start()
            return await asyncio.gather(*sent, return_exceptions=True)

    monkeypatch.setattr(postponed, "MOST_POSTPONED", 5)
    monkeypatch.setattr(postponed, "BEHIND_SECONDS", 0)
    broker.stop()

    results = asyncio.run(main())

    assert results[:6] == [*range(6)]
    assert all(isinstance(error, Unavailable) for error in results[6:])


@contextmanager
def amid_reports(broker, topic):
    """A producer whose thread stays in a delivery's callback until the event is set."""
    began, may_end = threading.Event(), threading.Event()
    with Producer(broker.kafka) as producer:
        broker.stop()
        producer.send_bytes(topic, b"").add_done_callback(lambda _: (began.set(), may_end.wait(30)))
        broker.start()
        assert began.wait(10)
        try:
            yield producer, may_end
        finally:
            may_end.set()


def test_a_busy_sender_pauses_until_the_reports_are_taken(broker, topic, monkeypatch):
    monkeypatch.setattr(turns, "PAUSE_SECONDS", 30)
    with amid_reports(broker, topic) as (producer, may_end):
        for _ in range(turns.MESSAGES_PER_PAUSE - 1):
            producer.send_bytes(topic, b"")
        last = started(lambda: producer.send_bytes(topic, b""))
        with pytest.raises(TimeoutError):
            last.result(0.05)

        may_end.set()

        assert last.result(10).result(10) == turns.MESSAGES_PER_PAUSE


def test_a_callback_that_waits_for_a_busy_sender_does_not_stop_it(broker, topic):
    with amid_reports(broker, topic) as (producer, _):
        sending = started(lambda: [producer.send_bytes(topic, b"") for _ in range(1000)])

        deliveries = sending.result(10)

    assert [delivery.result(0) for delivery in deliveries] == [*range(1, 1001)]
