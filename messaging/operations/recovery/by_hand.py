"""The first step of a recovery by hand: the stack forgets the lost platform, and gets another cluster id."""

import socket
from collections.abc import Mapping
from typing import Any

from messaging.conventions import cluster_ids, history
from messaging.operations.recovery import first_state, other_resources, remains, run, stack_file
from messaging.operations.recovery.own_program import Program
from messaging.stack import Stack, platforms, recovery, state_edits
from messaging.stack import state as states
from messaging.stack.containers import StackContainers
from messaging.stack.recovery import Recovery, RecoveryOptions


def without_store(
    program: Program, stack: Stack, containers: StackContainers, exported: Mapping[str, Any]
) -> tuple[Recovery, dict[str, Any]]:
    """Check a platform that has no continuous backup. Return the decisions, and the state to begin with."""
    deployment = exported.get("deployment") or {}
    resources = platforms.part(deployment.get("resources") or (), stack.component)
    remains.refuse_data(stack, containers, states.of(resources))
    lost = other_resources.lost(program, stack, containers, deployment)
    decided = Recovery(
        stack=stack.name,
        location="",
        options=RecoveryOptions(),
        point=0,
        to="",
        former_to="",
        machine=socket.gethostname(),
        cluster_id=cluster_ids.successor(stack.owner.cluster_id()),
        history=history.written(stack.recovered.history if stack.recovered else ()),
    )
    kept = state_edits.without_platform(deployment, stack.component, lost)
    return decided, first_state.export_of(exported, kept)


def begin(
    stack: Stack,
    containers: StackContainers,
    decided: Recovery,
    state: Mapping[str, Any],
    exported: Mapping[str, Any] | None,
) -> None:
    """Replace the state as a recovery does, but leave no record of one: the operator's updates must pass."""
    # The file comes first: after a kill between the two, no update may create the former cluster again.
    if exported is None:
        stack.create()
    stack_file.write(stack, decided)
    unrecorded = recovery.recorded(state["deployment"], stack.owner, None)
    run.begin(stack, containers, {**state, "deployment": unrecorded}, exported or {})
