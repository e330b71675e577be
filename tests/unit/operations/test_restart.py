"""What keeps `restart` from stopping a node between its gate and the stop."""

from contextlib import nullcontext
from dataclasses import replace
from types import SimpleNamespace
from unittest.mock import MagicMock

import pytest

from messaging.cluster.roll import NodeContainer, NodeFacts, RollNode, Verdict
from messaging.conventions.naming import Owner
from messaging.errors import CommandError
from messaging.operations import restart
from messaging.stack.containers import StackContainers

NODES = [RollNode(id=number, name=f"kafka-{number}", broker=True, voter=True, wanted="") for number in (1, 2)]
RUNS = NodeFacts(container=NodeContainer(state="running", built_from=""), view="", quorum="")
REFUSED = CommandError("refused")


@pytest.mark.parametrize(
    ("waits", "has_turn", "state", "passes", "restarted"),
    [
        pytest.param([REFUSED], True, None, True, [], id="the gate refuses"),
        pytest.param([None, REFUSED], False, None, True, [], id="another restart has its turn"),
        pytest.param([None], True, REFUSED, True, [], id="an update has begun"),
        pytest.param([None, REFUSED], True, None, False, [], id="a node has stopped since the gate"),
        pytest.param([None, REFUSED], True, None, True, ["kafka-1"], id="the first does not come back"),
    ],
)
def test_refused_restart_stops_no_further_node_and_names_the_remaining_ones(
    monkeypatch, waits, has_turn, state, passes, restarted
):
    watcher = MagicMock()
    watcher.look.return_value = NODES, {node.name: RUNS for node in NODES}
    watcher.wait.side_effect = waits
    watcher.judge.return_value = Verdict(passes=passes)
    monkeypatch.setattr(restart, "NodeWatcher", lambda *_: watcher)
    monkeypatch.setattr(restart, "turn", lambda _: nullcontext(has_turn))
    stack = MagicMock(resources=())
    stack.read_unlocked.side_effect = [None, state]
    containers = MagicMock()
    rest = " ".join(node.name for node in NODES if node.name not in restarted)

    with pytest.raises(CommandError, match=f"messaging restart {rest} --stack"):
        restart.RollingRestart(stack, containers, ()).run()

    assert [call.args[0] for call in containers.engine().client.restart.call_args_list] == restarted


@pytest.mark.parametrize("given", ["kafka-2", "a-kafka-2"])
def test_restart_and_logs_take_a_name_with_or_without_the_instance(monkeypatch, given):
    nodes = [replace(node, name=f"a-{node.name}") for node in NODES]
    watcher = MagicMock()
    watcher.look.return_value = nodes, {node.name: RUNS for node in nodes}
    monkeypatch.setattr(restart, "NodeWatcher", lambda *_: watcher)
    containers = StackContainers([], Owner(project="messaging", stack="prod", instance="a"))
    items = [SimpleNamespace(kind="container", name=node.name, role="broker") for node in nodes]
    monkeypatch.setattr(containers, "items", lambda: items)
    monkeypatch.setattr(containers, "confirm", lambda _: None)

    assert restart.RollingRestart(MagicMock(resources=()), containers, [given]).order == ["a-kafka-2"]
    assert list(containers.logs([given], since=0, follow=False)) == ["a-kafka-2"]
