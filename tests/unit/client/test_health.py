"""What a consumer tells a probe."""

import threading

import pytest
from confluent_kafka import KafkaError

from messaging.client import (
    Consumer,
    Health,
    Producer,
    Unavailable,
    assignment,
    health,
    log_ends,
    start_offsets,
)
from messaging.client.join_state import JoinState
from tests.fakes.client_brokers import Broker
from tests.support.harness import wait_for

FETCH, LIST_OFFSETS, OFFSET_FETCH, JOIN_GROUP, HEARTBEAT = 1, 2, 9, 11, 12
HEALTHY = Health(alive=True, ready=True, progressing=True)
KINDS = pytest.mark.parametrize(
    "options",
    [{}, {"batch_size": 5, "batch_wait": 0.01}, {"concurrency": 4}],
    ids=["single", "batches", "keys"],
)


def test_a_consumer_is_alive_only_between_its_start_and_its_end(start):
    assert not Consumer("topic", "group", print).health().alive
    consumer, running = start(print)
    wait_for(lambda: consumer.health(stalled_after=0) == HEALTHY, "an idle member")

    consumer.stop()

    assert not consumer.health().ready
    running.result(30)
    assert not consumer.health().alive


def test_a_consumer_that_has_failed_says_why(start, send_keys):
    send_keys(["key"])

    consumer, running = start(lambda _: 1 / 0, attempts=1, dead_letters=False)

    assert running.exception(30)
    assert not consumer.health().alive
    assert "ZeroDivisionError" in consumer.health().reason


def test_a_member_without_partitions_is_ready(start):
    members = [start(print)[0] for _ in range(2)]

    wait_for(lambda: all(member.health() == HEALTHY for member in members), "two members")


def test_a_consumer_without_its_broker_is_alive_and_not_ready(start, broker, monkeypatch):
    monkeypatch.setattr(health, "GRACE_SECONDS", 0.5)
    consumer, _ = start(print, kafka={"statistics.interval.ms": 100, "log_level": 0})
    wait_for(lambda: consumer.health() == HEALTHY, "a member")

    broker.stop()
    wait_for(lambda: not consumer.health().ready, "the loss of the broker")
    assert consumer.health().alive

    broker.start()
    wait_for(lambda: consumer.health() == HEALTHY, "the broker's return")


@KINDS
def test_a_hung_handler_is_alive_and_ready_but_makes_no_progress(start, send_keys, topic, options):
    release = threading.Event()
    send_keys(["key"])
    consumer, _ = start(lambda _: release.wait(60), **options)
    try:
        wait_for(lambda: topic in consumer.health(stalled_after=0.3).reason, "the standstill")
        stalled = consumer.health(stalled_after=0.3)
        assert (stalled.alive, stalled.ready, stalled.progressing) == (True, True, False)
        assert consumer.health() == HEALTHY
    finally:
        release.set()

    wait_for(lambda: consumer.health(stalled_after=0) == HEALTHY, "the progress")


@pytest.mark.parametrize(("down", "is_progressing"), [("a", True), ("abc", False)])
def test_one_waiting_key_is_no_standstill_but_an_outage_is(start, send_keys, down, is_progressing):
    events = []

    def handle(received):
        if received.raw_key.decode() in down:
            raise Unavailable
        wait_for(lambda: events, "the other key's outage")

    send_keys("abc")
    consumer, _ = start(handle, concurrency=4, watch=events.append)

    wait_for(lambda: len(events) >= 5, "outages")
    wait_for(lambda: consumer.health(stalled_after=0.5).progressing == is_progressing, "the verdict")


@pytest.fixture
def own_broker(topic, monkeypatch):
    """A broker whose unused errors reach no other test."""
    monkeypatch.setattr(assignment, "SETTLE_SECONDS", 0)
    broker = Broker()
    broker.create(topic)
    return broker


def test_a_consumer_without_its_offsets_says_so_and_is_replaced(own_broker, start, monkeypatch, caplog):
    monkeypatch.setattr(start_offsets, "ASK_SECONDS", 0.3)
    own_broker.refuse(OFFSET_FETCH, *[KafkaError.UNKNOWN] * 3)

    consumer, _ = start(print, kafka=own_broker.kafka, dead_letters=False)

    wait_for(lambda: "committed offsets" in consumer.health().reason, "the reason", pause=0.01)
    assert not consumer.health().progressing
    wait_for(lambda: consumer.health(stalled_after=0) == HEALTHY, "a successor that reads")
    assert "takes over" in caplog.text


def test_a_partition_without_a_position_is_not_progressing(own_broker, start, monkeypatch, caplog, topic):
    monkeypatch.setattr(health, "POSITION_SECONDS", 0.1)
    monkeypatch.setattr(log_ends, "QUIET_SECONDS", 0.1)
    own_broker.refuse(LIST_OFFSETS, *[KafkaError.UNKNOWN] * 10_000)

    consumer, _ = start(print, kafka=own_broker.kafka, dead_letters=False)

    wait_for(lambda: "Unknown broker error" in consumer.health(stalled_after=3600).reason, "the cause")
    assert f"{topic}-0 is not read" in caplog.text


def test_an_idle_consumer_that_gets_lag_and_no_records_is_not_progressing(
    own_broker, start, monkeypatch, topic
):
    monkeypatch.setattr(log_ends, "QUIET_SECONDS", 0.1)
    kafka = own_broker.kafka | {"fetch.wait.max.ms": 10}
    consumer, _ = start(print, kafka=kafka, dead_letters=False)
    wait_for(lambda: consumer.health(stalled_after=0) == HEALTHY, "an idle member")
    own_broker.refuse(FETCH, *[KafkaError.REQUEST_TIMED_OUT] * 10_000)

    with Producer(own_broker.kafka) as producer:
        producer.send_bytes(topic, b"unread")

    wait_for(lambda: "no records" in consumer.health(stalled_after=0.2).reason, "the standstill")


def test_a_member_that_cannot_rejoin_is_not_progressing(own_broker, start):
    consumer, _ = start(print, kafka=own_broker.kafka, dead_letters=False)
    wait_for(lambda: consumer.health(stalled_after=0) == HEALTHY, "an idle member")

    own_broker.refuse(JOIN_GROUP, *[KafkaError.NOT_COORDINATOR] * 10_000)
    own_broker.refuse(HEARTBEAT, KafkaError.UNKNOWN_MEMBER_ID)

    wait_for(lambda: "rejoining" in consumer.health(stalled_after=0.3).reason, "the standstill")


def test_a_loop_that_no_longer_polls_is_not_alive():
    now = 0
    vitals = health.Vitals({}, 300, JoinState(), lambda: now)
    vitals.note_start()
    vitals.note_turn({})

    now = 301

    assert not vitals.health(60, is_stopping=False).alive
