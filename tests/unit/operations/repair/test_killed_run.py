"""What a repair does about the things that a killed run was creating."""

import json

import pytest

from messaging.operations.repair import killed_run
from tests.fakes.lost_kafka import Kafka
from tests.fakes.pulumi_cli import CONTAINER, TOPIC, docker, resource
from tests.support.repairs import names, repair


@pytest.fixture
def killed(engine, pulumi, monkeypatch):
    """A run that was killed while it created a container, which exists, and two topics, of which one does."""
    kafka = Kafka(monkeypatch, 1)
    kafka.have("readings", 1, in_sync=(1,))
    pending = [
        docker(CONTAINER, "kafka-ui-dev", "ui"),
        resource(TOPIC, "readings", partitions=1),
        resource(TOPIC, "new"),
    ]
    pulumi.knows(docker(CONTAINER, "kafka-dev", "broker"), pending=pending)
    return engine


def test_a_topic_is_added_to_the_state_and_a_container_removed(killed, pulumi):
    (planned,) = repair(killed, dry_run=True)
    assert (names(planned), planned.topics) == (["kafka-ui-dev"], ["readings"])
    assert (killed.calls, pulumi.commands) == ([], [])

    assert repair(killed) == [planned]

    assert [call[:2] for call in killed.calls] == [("stop", "kafka-ui-dev"), ("remove", "kafka-ui-dev")]
    assert [command.partition(" --file")[0] for command in pulumi.commands] == ["stack import"]


def test_the_topic_is_in_the_state_as_if_its_run_had_gone_on(killed, pulumi):
    before = json.loads((pulumi.folder / "state").read_text())["deployment"]

    after = killed_run.with_topics(before, ["readings"])

    (added,) = [one for one in after["resources"] if one not in before["resources"]]
    assert (added["id"], added["outputs"]) == ("readings", {"name": "readings", "partitions": 1})
    assert [one["resource"]["urn"] for one in after["pending_operations"]] == ["urn:kafka-ui-dev", "urn:new"]


def test_what_a_later_run_has_created_is_left_alone(killed, pulumi):
    topic = resource(TOPIC, "readings")
    pulumi.knows(docker(CONTAINER, "kafka-dev", "broker"), topic, pending=[topic])

    assert repair(killed) == []
