"""The fake producers of both clients pass the tests of the real ones, and follow a topic's own limits."""

import pytest
import yaml

from tests.support import contract, harness
from tests.support.contract import HOUR, Stored

pytestmark = harness.needs("node", "npm")


@pytest.fixture(params=contract.COMMANDS)
def send(request):
    def send(bursts, topic="sensor-data", schemas=harness.ROOT / "schemas", **options):
        job = contract.sending(topic, bursts, schemas=schemas, **options)
        outcome = contract.run(request.param, "send", job)
        return outcome["results"], [Stored(*record) for record in outcome["records"]]

    return send


class TestFakeProducer(contract.ProducerContract):
    pass


def catalogue(folder, settings):
    sizes = {"dev": {"partitions": 1, "retention": "7d"}, "prod": {"partitions": 2, "retention": "7d"}}
    entry = {"owner": "tests", "purpose": "Tests.", "settings": settings, "environments": sizes}
    (folder / "streams.yaml").write_text(yaml.safe_dump({"topics": {"plain": entry}}))
    return folder


def test_fake_follows_the_topics_limits_for_timestamps(send, tmp_path):
    limits = {"message.timestamp.after.max.ms": 5 * HOUR, "message.timestamp.before.max.ms": HOUR}
    messages = [
        {"bytes": "x", "partition": 1, "timestamp": contract.now() + hours * HOUR}
        for hours in (4, 6, -0.5, -2)
    ]

    results, records = send([messages], "plain", catalogue(tmp_path, limits))

    assert contract.errors_of(results) == [None, "InvalidMessage", None, "InvalidMessage"]
    assert [record[:2] for record in records] == [(1, 0), (1, 1)]


def test_fake_refuses_a_message_that_is_past_the_retention_of_every_stack(send):
    messages = [{"timestamp": contract.now() - days * 24 * HOUR} for days in (29, 31)]

    results, _ = send([messages])

    assert contract.errors_of(results) == [None, "InvalidMessage"]
    assert "retention" in results[1]["text"]


def test_fake_replaces_the_timestamp_in_a_topic_with_log_append_time(send, tmp_path):
    began = contract.now()
    schemas = catalogue(tmp_path, {"message.timestamp.type": "LogAppendTime"})

    _, (record,) = send([[{"bytes": "x", "timestamp": began + 2 * HOUR}]], "plain", schemas)

    assert began <= record.timestamp <= contract.now()
