"""`messaging restart` stops a node only in its turn, and never reports a restart that did not work."""

from http import HTTPStatus
from unittest.mock import MagicMock, Mock

import pytest
from docker.errors import APIError

from messaging.cluster.roll import NodeContainer, NodeFacts, RollNode, Verdict
from messaging.conventions.naming import Owner
from messaging.errors import CommandError
from messaging.operations import restart

STATES = {"kafka-1": "running", "kafka-2": "exited"}


@pytest.fixture
def watcher(monkeypatch):
    """Passes the first gate, and refuses at the next wait."""
    nodes = [RollNode(id=int(name[-1]), name=name, broker=True, voter=True, wanted="") for name in STATES]
    facts = {
        name: NodeFacts(container=NodeContainer(state=state, built_from=""), view="", quorum="")
        for name, state in STATES.items()
    }
    watcher = Mock(look=lambda: (nodes, facts), judge=lambda *_: Verdict(passes=True))
    watcher.wait.side_effect = [None, CommandError("not in sync")]
    monkeypatch.setattr(restart, "NodeWatcher", lambda *_: watcher)


@pytest.fixture
def containers(watcher):
    return MagicMock(kafka_nodes=lambda: STATES, owner=Owner(project="messaging", stack="prod", instance=""))


def run(containers, name):
    restart.RollingRestart(MagicMock(resources=()), containers, [name]).run()


@pytest.mark.parametrize(
    ("name", "reason"), [("kafka-3", "no Kafka node"), ("kafka-2", "do not run"), ("kafka-1", "not in sync")]
)
def test_restart_fails_for_a_node_that_is_unknown_stopped_or_not_back(containers, name, reason):
    with pytest.raises(CommandError, match=reason):
        run(containers, name)


@pytest.mark.parametrize(
    ("status", "error"), [(HTTPStatus.CONFLICT, CommandError), (HTTPStatus.INTERNAL_SERVER_ERROR, APIError)]
)
def test_restart_without_the_lock_stops_no_node(containers, status, error):
    client = containers.engine().client
    client.create_container.side_effect = APIError("refused", Mock(status_code=status))

    with pytest.raises(error):
        run(containers, "kafka-1")

    client.restart.assert_not_called()
