"""The steps of a repair, their order, and their text."""

from dataclasses import replace

import pytest

from messaging.conventions import tokens
from messaging.errors import CommandError
from messaging.operations.repair import plan
from messaging.operations.repair.changes import describe
from messaging.operations.repair.loss import Loss
from messaging.stack import declared, state_edits
from messaging.stack.state import DockerObject, StackState

BROKER = DockerObject(kind="container", name="kafka-2", role="broker", id="2", urn="urn:kafka-2", host="b")
UI = DockerObject(kind="container", name="ui", role="ui", id="ui", urn="urn:ui")
STOPPED = {"kafka-1": "exited"}
NONE = plan.StackDamage(stack="dev", stopped={}, missing=[], redo=[], loss=Loss())
LOSS = Loss(volumes=("kafka-2-data",), topics=("readings",))


def steps(*, accept_loss=False, **damage):
    return plan.plan_repair(StackState(there=True), replace(NONE, **damage), accept_loss=accept_loss)


def test_stopped_nodes_are_awaited_only_after_missing_nodes_are_recreated():
    assert steps() == []
    assert steps(stopped=STOPPED, missing=[UI]) == [plan.Start(STOPPED, wait=True), plan.Recreate([UI], [])]
    assert steps(stopped=STOPPED, missing=[BROKER]) == [
        plan.Start(STOPPED, wait=False),
        plan.Recreate([BROKER], []),
        plan.WaitUntilHealthy(["kafka-1"]),
    ]


def test_a_new_loss_needs_consent_and_an_earlier_one_does_not_block_a_start():
    with pytest.raises(CommandError, match="--accept-loss"):
        steps(stopped=STOPPED, loss=LOSS)

    assert steps(stopped=STOPPED, loss=Loss(missing_topics=("a",))) == [plan.Start(STOPPED, wait=True)]
    assert steps(missing=[BROKER], loss=LOSS, accept_loss=True) == [
        plan.ElectLeaders(LOSS, during=[plan.Recreate([BROKER], [])]),
        plan.RecreateLostData([], (), ["readings"], ()),
    ]


def test_plan_is_described_with_one_line_for_each_change():
    lines = describe(
        plan.CleanUp([UI], ["events"]),
        plan.ElectLeaders(LOSS, during=[plan.Start(STOPPED, wait=False), plan.Recreate([BROKER])]),
        plan.WaitUntilHealthy(["kafka-1"]),
        plan.RecreateLostData(["registry"], (), ["readings"], ["a", "b"]),
    )

    assert list(lines) == [
        "remove the container ui, which a killed run left",
        "add the topic events, which a killed run left, to the state",
        "start kafka-1 (exited)",
        "make the container kafka-2 again on host b",
        "restart registry, which answers from memory",
        "make available again, without the lost data: 1 topic (readings) and 2 subjects (a, b)",
    ]


def test_acls_leave_the_state_before_lost_nodes_are_created_again():
    acl = {"type": tokens.ACL, "urn": "urn:acl"}
    registry = {"type": "other", "urn": "urn:registry", "dependencies": ["urn:acl", "urn:network"]}
    state = StackState(there=True, declared=declared.read([acl, registry]))

    first, *_ = plan.plan_repair(state, replace(NONE, missing=[BROKER], loss=LOSS), accept_loss=True)

    assert first == plan.ForgetAcls(("urn:acl",))
    (left,) = state_edits.without({"resources": [acl, registry]}, first.urns)["resources"]
    assert (left["urn"], left["dependencies"]) == ("urn:registry", ["urn:network"])
    assert plan.plan_repair(state, replace(NONE, missing=[BROKER])) == [plan.Recreate([BROKER], [])]
