"""The consumer reads librdkafka's debug log, and passes on only the lines that the application asks for."""

import logging

import pytest

from messaging.client import Consumer, Producer
from tests.fakes.client_brokers import Broker

UNUSED = {"batch.size": 1000}
"""A setting of producers, about which librdkafka warns a consumer."""


@pytest.mark.parametrize(
    ("settings", "levels"),
    [({}, {"WARNING"}), ({"log_level": 3}, set()), ({"debug": "cgrp"}, {"WARNING", "DEBUG"})],
)
def test_an_applications_logger_gets_the_levels_of_its_settings(settings, levels, caplog):
    broker = Broker()
    broker.create("logged")
    with Producer(broker.kafka) as producer:
        producer.send_bytes("logged", b"x")
    caplog.set_level(logging.DEBUG, "application")
    kafka = {
        "bootstrap.servers": broker.kafka["bootstrap.servers"],
        "logger": logging.getLogger("application"),
        **UNUSED,
        **settings,
    }
    consumer = Consumer("logged", "g", lambda _: consumer.stop(), kafka=kafka, plain=True, dead_letters=False)

    consumer.run()

    lines = [line for line in caplog.records if line.name == "application" and "#consumer" in line.message]
    assert {line.levelname for line in lines} - {"INFO"} == levels
