"""Refuses a change that needs a container which does not run, and which the update would not start."""

import os
from collections.abc import Mapping, Sequence
from typing import Any, Final

from messaging.conventions.naming import REPAIRING
from messaging.docker.docker_engine import DockerEngineError, connected

KEPT: Final = "kept"
"""A check-only input: groups of containers that the update leaves alone. A change needs one of each group.

A group has its ``containers`` as references, and says whether one that restarts ``mayRecover`` meanwhile.
"""
_RESTARTING = "restarting"


def refusals(change: str, groups: Sequence[Mapping[str, Any]]) -> list[str]:
    """Refuse a change, such as ``the topic orders``, if a whole group is down."""
    if os.environ.get(REPAIRING):
        return []  # a repair previews before it starts the containers
    for group in groups:
        states = {item["container"]: _fault(item) for item in group["containers"]}
        is_restarting = _RESTARTING in states.values()
        if not all(states.values()) or (is_restarting and group.get("mayRecover")):
            continue
        listed = ", ".join(f"{name} is {state}" for name, state in states.items())
        advice = "`messaging health` says why" if is_restarting else "Run `messaging repair` first"
        return [f"this update changes {change}, but {listed}. {advice}"]
    return []


def _fault(reference: Mapping[str, Any]) -> str:
    """Why a container serves nobody; empty if it may, or if Docker cannot tell."""
    try:
        with connected(reference["dockerHost"]) as client:
            details = client.inspect_container(reference["container"])
    except DockerEngineError:
        return ""  # the preflight check reports a silent engine, and a container that is gone
    if details["State"]["Status"] != "running":
        return {"exited": "stopped"}.get(details["State"]["Status"], str(details["State"]["Status"]))
    return "" if details["NetworkSettings"]["Networks"] else "off its network"
