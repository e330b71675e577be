"""A rejected login or a wrong setting is reported in one line, and an outage does not count as either."""

import subprocess
import sys

import pytest
from confluent_kafka import KafkaError

from messaging.client import Producer, SettingsError
from messaging.client.login import LoginWatcher
from tests.support.closed_port import CLOSED_ADDRESS
from tests.unit.client.conftest import ROOT

PASSWORD = KafkaError(KafkaError._AUTHENTICATION, "Authentication failed")
CERTIFICATE = KafkaError(KafkaError._SSL, "SSL handshake failed: certificate verify failed")
UNREACHABLE = KafkaError(KafkaError._TRANSPORT, "Connection refused")
HANDSHAKE = KafkaError(KafkaError._SSL, "SSL handshake failed: Disconnected")
BROKEN_OFF = KafkaError(KafkaError._AUTHENTICATION, "SASL PLAIN mechanism handshake failed: Local: Timed out")
ALL_DOWN = KafkaError(KafkaError._ALL_BROKERS_DOWN, "3/3 brokers are down")


@pytest.mark.parametrize(
    ("errors", "is_refused"),
    [
        ([PASSWORD, PASSWORD, ALL_DOWN], True),
        ([CERTIFICATE, ALL_DOWN], True),
        ([PASSWORD], False),
        ([PASSWORD, UNREACHABLE, ALL_DOWN], False),
        ([HANDSHAKE, ALL_DOWN], False),
        ([BROKEN_OFF, ALL_DOWN], False),
        ([UNREACHABLE, ALL_DOWN, PASSWORD], False),
        ([PASSWORD, ALL_DOWN, UNREACHABLE], True),
    ],
    ids=str,
)
def test_a_login_counts_as_refused_only_if_all_brokers_reject_it(errors, is_refused):
    forwarded = []
    login = LoginWatcher(
        {"bootstrap.servers": "kafka:9092", "sasl.username": "alerting", "error_cb": forwarded.append}
    )
    for error in errors:
        login.settings()["error_cb"](error)

    assert (login.refusal is not None) == is_refused
    assert forwarded == errors


def test_send_raises_a_settings_error_if_the_registry_rejects_the_login(broker, schemas):
    schemas.instead[""] = 401, {"error_code": 401, "message": "who are you?"}
    with (
        Producer(broker.kafka, {"url": schemas.url}) as producer,
        pytest.raises(SettingsError, match="who are you"),
    ):
        producer.send("sensor-data", {})


@pytest.mark.parametrize(
    ("program", "words"),
    [
        ("Producer(misspelled)", "error: No such configuration property"),
        ("1 / 0", "Traceback"),
        ("sys.excepthook = lambda *_: print('mine', file=sys.stderr); Producer(misspelled)", "mine"),
    ],
)
def test_an_uncaught_settings_error_prints_one_line_unless_the_program_has_its_own_hook(program, words):
    misspelled = {"bootstrap.servers": CLOSED_ADDRESS, "lingr.ms": 5}
    code = f"import sys; from messaging.client import Producer; misspelled = {misspelled}; {program}"

    process = subprocess.run(
        [sys.executable, "-c", code], cwd=ROOT, capture_output=True, text=True, check=False
    )

    assert process.returncode == 1
    assert process.stderr.startswith(words)
    assert process.stderr.count("\n") == 1 or words == "Traceback"
