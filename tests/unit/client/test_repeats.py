"""An outage logs a line now and then."""

import logging

import pytest

from messaging.client import Producer, Undelivered
from messaging.client.repeats import QUIET_SECONDS, Repeats


def line(text, level=logging.ERROR):
    return logging.makeLogRecord({"msg": text, "levelno": level})


def test_a_line_passes_again_after_the_quiet_time_and_others_at_once():
    now = [5.0]
    repeats = Repeats(lambda: now[0])

    assert repeats.filter(line("a refused (after 0ms in state CONNECT)"))
    assert not repeats.filter(line("a refused (after 12ms in state CONNECT)"))
    assert repeats.filter(line("b refused (after 0ms in state CONNECT)"))
    assert all(repeats.filter(line("sent", logging.DEBUG)) for _ in range(2))
    now[0] += QUIET_SECONDS
    assert repeats.filter(line("a refused (after 1ms in state CONNECT)"))


def test_a_broker_that_refuses_connections_is_logged_once(broker, topic, caplog):
    broker.stop()
    producer = Producer(broker.kafka | {"delivery.timeout.ms": 1000})
    producer.send_bytes(topic, b"")

    with pytest.raises(Undelivered):
        producer.close()

    assert sum("Connection refused" in text for text in caplog.messages) == 1
