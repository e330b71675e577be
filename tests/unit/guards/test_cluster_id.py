"""Commands change nothing in a cluster that answers at the stack's address, but has another id."""

import shlex
from unittest.mock import Mock

import pytest
from typer.testing import CliRunner

from messaging.cli import context
from messaging.cli.main import app
from messaging.errors import CommandError
from messaging.operations import topic_settings
from messaging.stack import connection
from messaging.stack.connection import ClusterAccess, ClusterConnection


@pytest.fixture
def run(kafka, monkeypatch):
    """Runs a command for a stack whose cluster has an id. The cluster that answers has the id `cluster`."""
    kafka.produce("orders", b"first")
    kafka.client = {}
    kafka.delete_topics = Mock(side_effect=AssertionError("the topic is deleted"))
    monkeypatch.setattr(connection, "AdminClient", lambda _: kafka)
    monkeypatch.setattr(topic_settings, "limit_of_new", lambda *_: {})

    def run(line, cluster_id):
        access = ClusterAccess(name="the stack prod", brokers="kafka-1:9092", cluster_id=cluster_id)
        monkeypatch.setattr(context, "connect", lambda _: ClusterConnection(access, kafka))
        return CliRunner().invoke(app, shlex.split(line), catch_exceptions=False)

    return run


@pytest.mark.parametrize(
    "line",
    [
        "topic create new -p 1 -r 1",
        "topic delete orders --yes",
        "topic config orders --set retention.ms=1h --yes",
        "group reset-offsets billing --to end -t orders --execute",
    ],
)
def test_a_change_to_a_cluster_with_another_id_is_refused_with_both_ids(run, kafka, line):
    with pytest.raises(CommandError, match=r"cluster,.* the-stacks-id"):
        run(line, "the-stacks-id")

    assert [*kafka.topics] == ["orders"]
    assert (kafka.settings["orders"], kafka.offsets) == ({}, {})


@pytest.mark.parametrize("cluster_id", ["cluster", ""], ids=["the same id", "no id is known"])
def test_a_change_to_the_stacks_own_cluster_goes_ahead(run, kafka, cluster_id):
    run("topic create new -p 1 -r 1", cluster_id)

    assert "new" in kafka.topics
