"""One table of settings serves the Python client, the Node.js client and `messaging client-config`."""

import json
import subprocess

import pytest
from typer.testing import CliRunner

from messaging.cli.main import app
from messaging.client import settings
from messaging.conventions.client_settings import CONSUMER, PLAIN_PRODUCER, PRODUCER
from tests.support import harness
from tests.support.closed_port import CLOSED_ADDRESS
from tests.support.course import build_node_client

ONE_IN_FLIGHT = "max.in.flight.requests.per.connection"


def printed(client):
    return CliRunner().invoke(app, ["--brokers", CLOSED_ADDRESS, "client-config", "--for", client]).output


def evaluate(code, expression):
    command = ["node", "-p", f"{code}\nJSON.stringify({expression})"]
    return json.loads(subprocess.run(command, capture_output=True, text=True, check=True).stdout)


@harness.needs("node", "npm")
def test_both_clients_have_the_same_defaults():
    build_node_client()
    module = json.dumps(str(harness.ROOT / "clients" / "node" / "dist" / "settings.js"))

    producer, consumer = evaluate(
        f"const own = require({module});", "[own.ofProducer({}), own.ofConsumer({}, 'g')]"
    )

    assert producer.items() >= PRODUCER.items()
    assert producer == settings.producer({})
    assert consumer == settings.consumer({}, "g")


def test_confluent_kafka_gets_the_table_and_commits_only_what_was_processed():
    names = {}
    exec(printed("python"), names)  # noqa: S102 - as people do

    assert names["producer"].items() >= PLAIN_PRODUCER.items()
    assert names["producer"][ONE_IN_FLIGHT] == 1
    assert names["consumer"].items() >= CONSUMER.items()
    assert names["consumer"]["enable.auto.offset.store"] is False


@harness.needs("node")
def test_confluents_library_for_nodejs_gets_the_table():
    producer, consumer = evaluate(printed("nodejs"), "[producer, consumer]")

    assert producer.items() >= {**PLAIN_PRODUCER, "bootstrap.servers": CLOSED_ADDRESS}.items()
    assert consumer.items() >= {**CONSUMER, "bootstrap.servers": CLOSED_ADDRESS}.items()


@pytest.mark.parametrize(
    ("client", "lacks"),
    [
        ("kcat", {"message.max.bytes"}),
        ("java", {"message.max.bytes", "receive.message.max.bytes", "partitioner"}),
    ],
)
def test_a_file_for_both_roles_has_all_that_its_library_knows(client, lacks):
    lines = dict(line.split("=", 1) for line in printed(client).splitlines())

    table = {name: str(value).lower() for name, value in {**PLAIN_PRODUCER, **CONSUMER}.items()}
    assert {name for name, value in table.items() if lines.get(name) != value} == lacks


def test_the_original_modules_settings_are_accepted():
    original = {"acks": 1, "enable.idempotence": False, ONE_IN_FLIGHT: 5, "compression.type": "snappy"}
    kafka, registry = settings.complete(original, None)

    settings.check(kafka, registry)

    assert settings.producer(kafka).items() >= original.items()
