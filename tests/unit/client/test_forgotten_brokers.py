"""Both clients go on after Kafka has answered that it has no brokers, as it may while all shut down."""

import json
import subprocess
import sys

import pytest

from messaging.client import Producer
from tests.fakes.client_brokers import Broker
from tests.support import harness

APPLICATIONS = harness.ROOT / "tests" / "applications"
FORGETFUL = {
    # By default, librdkafka loses a race only now and then. With this, it always stays without brokers.
    "metadata.recovery.strategy": "none",
    "topic.metadata.refresh.interval.ms": 200,
    "session.timeout.ms": 3000,
    "heartbeat.interval.ms": 500,
}


@pytest.mark.parametrize(
    "program",
    [
        pytest.param((sys.executable, APPLICATIONS / "round_trip.py"), id="python"),
        pytest.param(("node", APPLICATIONS / "round_trip.js"), id="node", marks=harness.needs("node", "npm")),
    ],
)
def test_producer_and_consumer_connect_again_and_keep_all_messages_in_order(program, tmp_path):
    broker = Broker()
    broker.allow_missing_leaders()
    broker.create("echo")
    output = tmp_path / "output"
    sent = []

    def send_until(text):
        def is_printed():
            sent.append(str(len(sent)))
            print(sent[-1], file=echo.stdin, flush=True)
            return text in output.read_text()

        harness.wait_for(is_printed, text, 40, pause=0.02)

    command = [*program, json.dumps(broker.kafka | FORGETFUL)]
    with (
        output.open("w") as file,
        subprocess.Popen(command, stdin=subprocess.PIPE, stdout=file, stderr=file, text=True) as echo,
    ):
        try:
            send_until("read 0")
            broker.leave_metadata()
            send_until("another producer")
            send_until("another consumer")
            broker.add_successor(topic="echo", group="echo")
            send_until(f"read {len(sent)}\n")
            harness.wait_for(lambda: f"read {sent[-1]}\n" in output.read_text(), "the last message")
            echo.stdin.close()
            assert echo.wait(30) == 0
        except AssertionError as error:
            error.add_note(output.read_text()[-3000:])
            raise
        finally:
            echo.kill()

    read = [line.split()[1] for line in output.read_text().splitlines() if line.startswith("read ")]
    assert [*dict.fromkeys(read)] == sent


def test_an_applications_own_callback_still_gets_the_statistics():
    broker = Broker()
    received = []

    with Producer(broker.kafka | {"statistics.interval.ms": 50, "stats_cb": received.append}):
        harness.wait_for(lambda: received, "statistics")

    assert json.loads(received[0])["type"] == "producer"


def test_a_message_still_times_out_if_no_new_producer_has_a_broker_either():
    kafka = {"bootstrap.servers": "wrong://", "statistics.interval.ms": 50, "delivery.timeout.ms": 1000}

    with Producer(kafka) as producer:
        assert producer.send_bytes("echo", b"x").exception(30) is not None
