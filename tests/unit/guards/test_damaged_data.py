"""What `messaging repair` must not rebuild or remove on a broker with damaged data."""

from dataclasses import replace
from unittest.mock import Mock

import pytest

from messaging.cluster.data_folder import DataFolder, HeldSegment
from messaging.cluster.roll import NodeContainer, NodeFacts, Probe
from messaging.errors import CommandError
from messaging.kafka.model import Partition
from messaging.operations.health import diagnosis
from messaging.operations.health.answers import Answers, SurveyedNode
from messaging.operations.repair import damaged_files, plan, replica_order
from messaging.operations.repair.loss import Loss
from messaging.operations.repair.replica_choice import ReplicaCheck, choose
from messaging.stack.declared import NOTHING
from messaging.stack.state import StackState

ORDERS = Partition(topic="orders", number=0, leader=1, replicas=(1, 2, 3), in_sync=(1, 2, 3), min_in_sync=2)
GOOD = ReplicaCheck(node="kafka", first=0)
BAD = replace(GOOD, damaged=(range(7, 9),))


@pytest.mark.parametrize(
    ("partition", "checks", "broker"),
    [
        pytest.param(replace(ORDERS, replicas=(1,), in_sync=(1,)), [BAD], 1, id="the only one"),
        pytest.param(ORDERS, [BAD, BAD, BAD], None, id="all are damaged"),
        pytest.param(ORDERS, [BAD, BAD, GOOD], 3, id="the wrong broker is named"),
        pytest.param(replace(ORDERS, in_sync=(1, 2)), [BAD, BAD, GOOD], 1, id="the good one is behind"),
        pytest.param(ORDERS, [BAD, BAD, replace(GOOD, first=50)], 1, id="the good one begins later"),
    ],
)
def test_replica_is_not_rebuilt_without_a_complete_undamaged_one(partition, checks, broker):
    with pytest.raises(CommandError, match="nothing was rebuilt"):
        choose(partition, dict(enumerate(checks, 1)), broker, 0, accept_loss=False)


def test_source_of_a_rebuild_is_undamaged_and_other_damaged_replicas_are_rebuilt_too():
    assert choose(ORDERS, {1: BAD, 2: BAD, 3: GOOD}, 2, 0, accept_loss=False) == (3, [2, 1])


def test_index_stays_if_kafka_would_cut_its_segment_to_make_a_new_one(monkeypatch):
    files = Mock(node="kafka-1", **{"stream.return_value": [bytes(100)]})
    restart = Mock()
    monkeypatch.setattr(replica_order, "files_of", lambda *_: files)
    monkeypatch.setattr(damaged_files, "RollingRestart", restart)

    with pytest.raises(CommandError, match="was not replaced"):
        damaged_files.mend_in_restart("kafka-1", [f"orders-0/{0:020}.index"], Mock(), Mock())

    restart.assert_not_called()


def crashed(path, *voters, **container):
    down = NodeContainer(state="restarting", built_from="", **container)
    answers = Answers(
        stack="dev",
        declared=replace(NOTHING, voters=frozenset(voters)),
        nodes=[SurveyedNode(1, "a", broker=True)],
        facts={"a": NodeFacts(container=down, view="closed", quorum="closed")},
        folders={"a": DataFolder(unreadable=(path,))},
    )
    return diagnosis.judge(answers)


@pytest.mark.parametrize(("voters", "is_mended"), [("a", True), ("abc", False)])
def test_controller_forgets_its_vote_only_if_it_is_alone_or_the_others_have_a_leader(voters, is_mended):
    report = crashed("__cluster_metadata-0/quorum-state", *voters)

    assert report.findings[0].kind == "damaged-file"
    assert bool(plan.cures(report)) == is_mended


def test_advice_speaks_of_one_damaged_file_in_the_singular():
    assert "They" not in crashed("orders-0/partition.metadata").findings[0].text


def test_files_stay_while_the_disk_is_full():
    assert plan.cures(crashed("orders-0/partition.metadata", is_out_of_disk=True)) == []


def test_damaged_files_are_replaced_before_a_repair_waits_for_stopped_nodes():
    cures = plan.cures(crashed("orders-0/leader-epoch-checkpoint"))
    damage = plan.StackDamage(
        stack="dev", stopped={"b": "exited"}, missing=(), redo=(), loss=Loss(), cures=cures
    )

    steps = plan.plan_repair(StackState(), damage)

    assert [type(step) for step in steps] == [plan.MendFiles, plan.Start, plan.WaitUntilHealthy]


def test_a_node_that_waits_is_mended_before_the_stopped_ones_are_awaited_and_not_just_restarted():
    waiting = NodeContainer(state="running", built_from="", probe=Probe.HANGS)
    answers = Answers(
        stack="dev",
        declared=NOTHING,
        nodes=[SurveyedNode(1, "a", broker=True)],
        facts={"a": NodeFacts(container=waiting, view="closed", quorum="closed")},
        folders={"a": DataFolder(held=HeldSegment(partition="orders-0", base=0, cut_bytes=900))},
    )
    cures = plan.cures(diagnosis.judge(answers))
    damage = plan.StackDamage(
        stack="dev", stopped={"b": "exited"}, missing=(), redo=(), loss=Loss(), cures=cures
    )

    steps = plan.plan_repair(StackState(), damage)

    assert [type(step) for step in steps] == [plan.MendLogs, plan.Start, plan.WaitUntilHealthy]
